/**
 * The raft log of one copy of a set, kept in the journal that it shares with everything else on its shard.
 * Runs on: shard worker. Touches: the journal's memory.
 *
 *        base                            applied index                     last index
 *   segments |  applied: in the journal       |  tail: in the journal or the    |
 *            |                                |  recovery point                 |
 *
 * A set may lack a majority for hours while other sets keep cycling through the journal, so the journal's head may pass
 * the tail. Those entries go into the recovery point, and are carried back into the journal once they are agreed.
 *
 * Invariant: entries are applied at increasing positions, never below a target of the settler. Every method that writes
 * returns false, without changing anything, if the journal is full.
 */
import { ByteReader } from '#core/base/bytes/byte-reader.js'
import { assert } from '#core/base/errors/assert.js'
import { emptyBody, memberChangeOf } from './entry-body.js'
import { type Membership, readMembership } from './membership.js'
import { foundingEntry, type SetBase, type SetPoint } from './set-point.js'
import { type SetEntry, type SetRecordKind, setRecordHeaderBytes, writeSetRecord } from './set-record.js'

/** What a set reads of its shard's journal. */
export interface SetJournal {
  readonly bytes: Uint8Array
  readonly committedPosition: number
  readonly floorPosition: number
  indexOf(position: number): number
}

export interface PlacedEntry extends SetEntry {
  readonly serial: number
  /** The position of the body in the journal, or -1 if the entry is only in the recovery point. */
  readonly position: number
}

interface AppliedEntry extends SetBase {
  readonly position: number
  readonly lengthBytes: number
}

export class SetLog {
  private readonly journal: SetJournal
  private readonly reserve: (payloadBytes: number) => number
  private point: SetPoint
  private serial: number
  private hardState: Pick<SetPoint, 'term' | 'vote'>
  private lastApplied: SetBase
  /** Applied entries, kept for as long as the journal's memory holds them. */
  private readonly applied: AppliedEntry[] = []
  private readonly tail: PlacedEntry[]
  /** An entry at or below this position has to be carried before it is applied. */
  private passedPosition = 0

  /** `reserve` reserves space in the open commit and returns its position, or -1 if there is none. */
  constructor(point: SetPoint, journal: SetJournal, reserve: (payloadBytes: number) => number) {
    this.journal = journal
    this.reserve = reserve
    this.point = point
    this.hardState = { term: point.term, vote: point.vote }
    this.serial = point.base.serial
    this.lastApplied = point.base
    this.tail = point.entries.map((entry) => ({ ...entry, serial: 0, position: -1 }))
  }

  /** Marks this copy as one of the set's founders. */
  found(): void {
    if (this.appliedIndex > 0) return
    this.lastApplied = { ...this.lastApplied, ...foundingEntry }
    this.point = { ...this.point, base: this.lastApplied }
  }

  /** What raft starts from. */
  get state(): Pick<SetPoint, 'term' | 'vote' | 'base' | 'entries'> {
    return { ...this.hardState, base: this.lastApplied, entries: this.tail }
  }

  get raftId(): number {
    return this.point.raftId
  }

  get members(): Membership {
    return this.lastApplied.members
  }

  get appliedIndex(): number {
    return this.lastApplied.index
  }

  get lastTerm(): number {
    return (this.tail.at(-1) ?? this.lastApplied).term
  }

  get lastIndex(): number {
    return this.appliedIndex + this.tail.length
  }

  // ---- writing

  writeVote(term: number, vote: number): boolean {
    if (term === this.hardState.term && vote === this.hardState.vote) return true
    return this.write('vote', { index: 0, term: 0, body: emptyBody }, { term, vote }) !== undefined
  }

  /** Appends the entry, replacing any entry at its index and all later ones. */
  append(entry: SetEntry): boolean {
    assert(entry.index > this.appliedIndex, 'an applied entry is replaced')
    assert(entry.index <= this.lastIndex + 1, 'an entry leaves a gap')
    const placed = this.write('entry', entry)
    if (placed === undefined) return false
    this.tail.length = entry.index - this.appliedIndex - 1
    this.tail.push(placed)
    return true
  }

  /** Rewrites the tail entries that can't be applied from their current position, as far as space allows. */
  carry(): void {
    let passed = this.passedPosition
    for (const [index, entry] of this.tail.entries()) {
      const placed = entry.position > passed ? entry : this.write('carried', entry)
      if (placed === undefined) return
      this.tail[index] = placed
      passed = placed.position
    }
  }

  /**
   * The caller must apply the changes right after the journal's next write. Returns undefined if the journal is full.
   */
  writePulled(body: Uint8Array): PlacedEntry | undefined {
    const placed = this.write('pulled', { index: 0, term: 0, body })
    if (placed !== undefined) this.passedPosition = placed.position
    return placed
  }

  /** Restarts the log after this entry. The partitions must already hold everything up to it. */
  restartAfter(index: number, term: number, members: Uint8Array): boolean {
    if (index <= this.appliedIndex) return true
    const placed = this.write('snapshot', { index, term, body: members })
    if (placed === undefined) return false
    this.tail.length = 0
    this.noteApplied(placed, readMembership(new ByteReader(members)))
    return true
  }

  private write(kind: SetRecordKind, entry: SetEntry, hardState = this.hardState): PlacedEntry | undefined {
    const position = this.reserve(setRecordHeaderBytes + entry.body.length)
    if (position < 0) return undefined
    const { journal, appliedIndex } = this
    const { setId, raftId } = this.point
    const serial = ++this.serial
    this.hardState = hardState
    const at = journal.indexOf(position)
    const { term, vote } = hardState
    writeSetRecord({ kind, setId, raftId, serial, appliedIndex, entry, term, vote }, journal.bytes, at)
    const body = journal.bytes.subarray(at + setRecordHeaderBytes, at + setRecordHeaderBytes + entry.body.length)
    return { index: entry.index, term: entry.term, body, serial, position: position + setRecordHeaderBytes }
  }

  // ---- applying

  get firstUnapplied(): PlacedEntry | undefined {
    return this.tail[0]
  }

  /** Whether the entry is written, at a position that the settler hasn't reached yet. */
  isInPlace({ position }: PlacedEntry): boolean {
    return position > this.passedPosition && position <= this.journal.committedPosition
  }

  /** Call this once the partitions have applied `firstUnapplied`. */
  advance(): void {
    const entry = this.tail.shift()!
    this.noteApplied(entry, memberChangeOf(entry.body)?.result ?? this.members)
  }

  private noteApplied({ index, term, serial, position, body }: PlacedEntry, members: Membership): void {
    const applied = { index, term, serial, position, members, lengthBytes: body.length }
    this.applied.push(applied)
    this.lastApplied = applied
    this.passedPosition = position
  }

  // ---- reading

  /**
   * The result is valid until the next write to the journal. Returns undefined if the entry was replaced or its memory
   * overwritten.
   */
  bodyOf(index: number, term: number): Uint8Array | undefined {
    const { journal, appliedIndex } = this
    if (index > appliedIndex) {
      const entry = this.tail[index - appliedIndex - 1]
      return entry?.term === term ? entry.body : undefined
    }
    const entry = this.applied.at(index - appliedIndex - 1)
    if (entry?.index !== index || entry.term !== term || entry.position < journal.floorPosition) return undefined
    const at = journal.indexOf(entry.position)
    return journal.bytes.subarray(at, at + entry.lengthBytes)
  }

  /** Drops the entries whose memory was overwritten. Returns the index of the last one, or 0 if there were none. */
  forgetOverwritten(): number {
    const kept = this.applied.findIndex(({ position }) => position >= this.journal.floorPosition)
    return this.applied.splice(0, kept < 0 ? this.applied.length : kept).at(-1)?.index ?? 0
  }

  // ---- settling

  /** How far the settler can go without making this set write anything twice. */
  get settleLimit(): number {
    const first = this.tail[0]
    return first !== undefined && this.isInPlace(first) ? first.position - 1 : Number.POSITIVE_INFINITY
  }

  /** Call this when the settler starts on everything below `target`. Returns the set's part of the recovery point. */
  pointAt(target: number): SetPoint {
    const { point } = this
    const settled = this.applied.filter(({ position, lengthBytes }) => position + lengthBytes <= target).at(-1)
    const base = settled !== undefined && settled.index > point.base.index ? settled : point.base
    this.passedPosition = Math.max(this.passedPosition, target)
    // A target may be lower than the previous one, but this point must still keep whatever an earlier point had to
    // keep.
    const entries: PlacedEntry[] = []
    for (const [at, entry] of this.tail.entries()) {
      if (entry.position > this.passedPosition) continue
      // Copy the body, because its memory in the journal may be overwritten from here on.
      if (entry.body.buffer === this.journal.bytes.buffer) this.tail[at] = { ...entry, body: entry.body.slice() }
      entries.push(this.tail[at]!)
    }
    this.point = { ...point, ...this.hardState, generation: point.generation + 1, base, entries }
    return this.point
  }
}
