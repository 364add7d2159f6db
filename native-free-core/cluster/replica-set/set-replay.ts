/**
 * Rebuilds a set's log after a crash, from its recovery point and the journal's records in their order.
 * Runs on: recovery. Touches: nothing; it hands over what was applied before the crash.
 */
import { ByteReader } from '#core/base/bytes/byte-reader.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { memberChangeOf } from './entry-body.js'
import { type Membership, readMembership } from './membership.js'
import { foundingEntry, type SetPoint } from './set-point.js'
import type { SetEntry, SetRecord } from './set-record.js'

export class SetReplay {
  private readonly start: SetPoint
  private readonly apply: (body: Uint8Array) => void
  private newest: Pick<SetRecord, 'serial' | 'term' | 'vote'>
  private base: Pick<SetEntry, 'index' | 'term'>
  private members: Membership
  /** By index. It has gaps until the replay has reached every entry that was carried. */
  private readonly entries = new Map<number, SetEntry>()
  private highestIndex = 0

  constructor(start: SetPoint, apply: (body: Uint8Array) => void) {
    this.start = start
    this.apply = apply
    this.newest = { serial: start.base.serial, term: start.term, vote: start.vote }
    this.base = start.base
    this.members = start.base.members
    for (const entry of start.entries) this.keep(entry)
  }

  replay(record: SetRecord): void {
    const { base } = this.start
    if (record.serial <= base.serial) return
    this.newest = record
    if (this.base.index === 0 && record.appliedIndex > 0) this.base = foundingEntry
    while (this.base.index < record.appliedIndex) this.applyNext()
    const { entry } = record
    switch (record.kind) {
      case 'vote':
        return
      case 'entry':
        for (; this.highestIndex >= entry.index; this.highestIndex--) this.entries.delete(this.highestIndex)
        return this.keep(entry)
      case 'carried':
        return this.keep(entry)
      case 'pulled':
        return this.apply(entry.body)
      case 'snapshot':
        this.entries.clear()
        this.base = entry
        this.members = readMembership(new ByteReader(entry.body))
    }
  }

  private keep({ index, term, body }: SetEntry): void {
    if (index <= this.base.index) throw this.damaged(`replaces entry ${index}, which was applied`)
    this.entries.set(index, { index, term, body: new Uint8Array(body) })
    this.highestIndex = Math.max(this.highestIndex, index)
  }

  private applyNext(): void {
    const entry = this.entryAfter(this.base)
    this.apply(entry.body)
    this.members = memberChangeOf(entry.body)?.result ?? this.members
    this.entries.delete(entry.index)
    this.base = entry
  }

  private entryAfter({ index, term }: Pick<SetEntry, 'index' | 'term'>): SetEntry {
    const entry = this.entries.get(index + 1)
    if (entry === undefined) throw this.damaged(`lacks entry ${index + 1}`)
    if (entry.term < term) throw this.damaged(`goes back from term ${term} to ${entry.term} at entry ${entry.index}`)
    return entry
  }

  /** Returns the point that replaces the journal once the applied entries are in synced segments. */
  finish(): SetPoint {
    const { start, base, members } = this
    const { serial, term, vote } = this.newest
    const entries: SetEntry[] = []
    while (entries.length < this.entries.size) entries.push(this.entryAfter(entries.at(-1) ?? base))
    const generation = start.generation + 1
    return { ...start, generation, term, vote, base: { index: base.index, term: base.term, serial, members }, entries }
  }

  private damaged(what: string): StreamBusError {
    return new StreamBusError('JOURNAL_DAMAGED', `the log of replica set ${this.start.setId} ${what}`)
  }
}
