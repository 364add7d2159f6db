/**
 * The partitions of a hosted member: their leases, positions, retries and hand-overs.
 * Runs on: main. Touches: the member's host.
 *
 *   waiting --> leased --Nack--> waiting --last attempt--> busy (stores the letter) --> waiting, or stopped
 *   revoked, in any state but busy --> releasing --Release--> released --commit, sync--> gone
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { backoffMs } from '#core/client/backoff.js'
import type { GroupPartition, OffsetToCommit, SyncGroupResponse } from '#core/wire/protocol/codecs.generated.js'
import { finishedAhead, metadataOf } from '#src/client/processing/offset-metadata.js'
import type { Done, Failure, Lease, MemberHost, MemberOptions } from './member-host.js'

export interface HeldPartition extends GroupPartition {
  /** The member's epoch when this call got the partition. A transaction that commits with it fails after any gap. */
  readonly sinceEpoch: number
  state: 'waiting' | 'busy' | 'leased' | 'stopped' | 'releasing' | 'released'
  dueMs: number
  leaseId: number
  /** Everything below it is finished. -1 until the start is known. */
  position: number
  ahead: Lease['ahead']
  stopReason?: string
  stored: { readonly offset: number; readonly metadata: string }
  failure?: Failure & { readonly isFinal: boolean }
  isRevoked: boolean
  /** The member's epoch when the client was asked to release it. */
  askedEpoch: number
}

const retryMs = 500
/** So many fit into one request, however long the group's name is. */
const offsetsPerCommit = 200
const keyOf = ({ topicId, partition }: GroupPartition): string => `${topicId} ${partition}`
const isStored = (held: HeldPartition): boolean =>
  held.position === held.stored.offset && textOf(held) === held.stored.metadata

function textOf({ position, ahead, stopReason }: Pick<HeldPartition, 'position' | 'ahead' | 'stopReason'>): string {
  const stillAhead = ahead.size === 0 ? ahead : new Set([...ahead].filter((offset) => offset > position))
  return metadataOf(position, stillAhead, stopReason)
}

export class HeldPartitions {
  /** The member's epoch in the last sync. */
  epoch = -1
  private readonly host: MemberHost
  private readonly options: MemberOptions
  private readonly onChange: () => void
  private readonly finished: Map<string, number>
  private readonly byKey = new Map<string, HeldPartition>()
  private readonly byLease = new Map<number, HeldPartition>()
  private lastLeaseId = 0

  constructor(host: MemberHost, options: MemberOptions, onChange: () => void) {
    this.host = host
    this.options = options
    this.onChange = onChange
    this.finished = new Map(options.finished.map((one) => [keyOf(one), one.nextOffset]))
  }

  // ---- from the client. The host has checked that each offset was delivered.

  leased(leaseId: number): HeldPartition | undefined {
    return this.byLease.get(leaseId)
  }

  ack(leaseId: number, nextOffset: number): void {
    const held = this.byLease.get(leaseId)
    if (held !== undefined && nextOffset > held.position) held.position = nextOffset
  }

  nack(leaseId: number, offset: number, reason: string, isPermanent: boolean): void {
    const held = this.endLease(leaseId, offset)
    if (held === undefined) return
    const { topicId, partition, failure } = held
    const attempts = failure?.offset === offset ? failure.attempts + 1 : 1
    const isFinal = isPermanent || attempts >= this.options.attempts
    held.failure = { topicId, partition, offset, attempts, reason, isFinal }
    this.wait(held, isFinal ? 0 : backoffMs(attempts - 1, this.options.backoff, this.host.random()))
    this.onChange()
  }

  release(leaseId: number, nextOffset: number): void {
    const held = this.endLease(leaseId, nextOffset)
    if (held === undefined) return
    held.state = held.state === 'releasing' ? 'released' : 'waiting'
    this.onChange()
  }

  /** Continues at an earlier offset, because the log has lost its end. */
  rewind(leaseId: number, offset: number): void {
    const held = this.endLease(leaseId, -1)
    if (held === undefined) return
    this.host.revoke(leaseId)
    held.position = offset
    held.ahead = new Set()
    this.wait(held, 0)
  }

  // ---- from the member

  forgetFinished(): void {
    this.finished.clear()
  }

  /** Returns false if another sync is needed. */
  update({ memberEpoch, assigned, revoked }: SyncGroupResponse): boolean {
    const [kept, leaving] = [new Set(assigned.map(keyOf)), new Set(revoked.map(keyOf))]
    let isComplete = true
    this.epoch = memberEpoch
    for (const one of assigned) this.adopt(one, one.offset, one.metadata)
    for (const one of revoked) this.adopt(one, -1, '').isRevoked = true
    for (const [key, held] of this.byKey) {
      if ((held.isRevoked ? leaving : kept).has(key)) continue
      // It went and came back. Its offset is final only in the answer to a sync that doesn't list it.
      if (kept.has(key)) isComplete = false
      if (held.state === 'leased') this.host.revoke(held.leaseId)
      this.byLease.delete(held.leaseId)
      this.byKey.delete(key)
    }
    return isComplete
  }

  advance(): void {
    const nowMs = this.host.nowMs()
    for (const held of this.byKey.values()) {
      if (held.isRevoked) this.askForRelease(held)
      else if (held.state === 'waiting' && nowMs >= held.dueMs && this.host.knows(held)) this.proceed(held)
    }
  }

  owned(): GroupPartition[] {
    return this.all.filter((held) => !this.mayGo(held)).map(({ topicId, partition }) => ({ topicId, partition }))
  }

  get hasReleased(): boolean {
    return this.all.some((held) => this.mayGo(held))
  }

  get waitsForCommit(): boolean {
    return this.all.some((held) => (held.state === 'released' || held.stored.offset < 0) && !isStored(held))
  }

  get isSettled(): boolean {
    return this.all.every((held) => held.state !== 'busy' && isStored(held))
  }

  uncommitted(): { offsets: OffsetToCommit[]; goesBack: boolean } {
    const back = this.all.filter(({ position, stored }) => position < stored.offset)
    const due = (back.length > 0 ? back : this.all.filter((held) => !isStored(held))).slice(0, offsetsPerCommit)
    const offsets = due.map((held) => {
      const { topicId, partition, position: offset } = held
      return { topicId, partition, offset, leaderEpoch: -1, metadata: textOf(held) }
    })
    return { offsets, goesBack: back.length > 0 }
  }

  committed(offsets: readonly OffsetToCommit[]): void {
    for (const one of offsets) {
      const held = this.byKey.get(keyOf(one))
      if (held === undefined) continue
      held.stored = one
      // The others come first in the next commit.
      this.byKey.delete(keyOf(one))
      this.byKey.set(keyOf(one), held)
    }
  }

  private get all(): HeldPartition[] {
    return [...this.byKey.values()]
  }

  private mayGo(held: HeldPartition): boolean {
    return held.state === 'released' && held.askedEpoch === this.epoch && isStored(held)
  }

  private adopt({ topicId, partition }: GroupPartition, offset: number, metadata: string): HeldPartition {
    const key = keyOf({ topicId, partition })
    const ahead = metadata === '' ? new Set<number>() : finishedAhead(offset, metadata)
    const held = this.byKey.get(key) ?? {
      topicId,
      partition,
      sinceEpoch: this.epoch,
      state: 'waiting',
      dueMs: 0,
      leaseId: 0,
      position: Math.max(offset, this.finished.get(key) || -1),
      ahead,
      stored: { offset: Math.max(offset, -1), metadata: textOf({ position: offset, ahead }) },
      isRevoked: false,
      askedEpoch: -1,
    }
    this.finished.delete(key)
    this.byKey.set(key, held)
    return held
  }

  /** The client is asked even if it has no lease, because a handler from an earlier call may still run. */
  private askForRelease(held: HeldPartition): void {
    const { state } = held
    if (state === 'busy' || state === 'releasing' || (state === 'released' && held.askedEpoch === this.epoch)) return
    if (state !== 'leased') this.grant(held)
    held.state = 'releasing'
    held.askedEpoch = this.epoch
    this.host.revoke(held.leaseId)
  }

  private proceed(held: HeldPartition): void {
    const { host } = this
    const { position, failure } = held
    if (position < 0)
      host.findStart(
        held,
        this.work(
          held,
          (offset) => offset,
          (error) => host.end(error),
        ),
      )
    else if (failure?.offset === position && failure.isFinal) this.giveUp(held, failure)
    // The start is committed first. Otherwise the next member would find a later one, and miss records.
    else if (held.stored.offset >= 0) host.read(this.grant(held))
  }

  private giveUp(held: HeldPartition, failure: Failure): void {
    const stop = (reason: string): void => {
      held.state = 'stopped'
      held.stopReason = reason
      this.host.stopped({ ...failure, reason })
    }
    if (this.host.storeLetter === undefined) return stop(failure.reason)
    const refused = ({ name, message }: StreamBusError): void =>
      stop(`its dead letter was refused with ${name}: ${message}`)
    this.host.storeLetter(
      failure,
      this.work(held, () => failure.offset + 1, refused),
    )
  }

  /** Keeps the partition busy until the returned function gets the outcome of work that moves its position. */
  private work<Result>(
    held: HeldPartition,
    positionOf: (result: Result) => number,
    onRefusal: (error: StreamBusError) => void,
  ): Done<Result> {
    held.state = 'busy'
    return (outcome) => {
      this.wait(held, StreamBusError.is(outcome) ? retryMs : 0)
      if (!StreamBusError.is(outcome)) held.position = positionOf(outcome)
      else if (!outcome.retriable) onRefusal(outcome)
      this.onChange()
    }
  }

  private wait(held: HeldPartition, delayMs: number): void {
    held.state = 'waiting'
    held.dueMs = this.host.nowMs() + delayMs
  }

  private grant(held: HeldPartition): Lease {
    const { topicId, partition, position, failure } = held
    const attempt = failure?.offset === position ? failure.attempts + 1 : 1
    const lease = {
      id: ++this.lastLeaseId,
      topicId,
      partition,
      offset: Math.max(position, 0),
      attempt,
      ahead: held.ahead,
    }
    held.state = 'leased'
    held.leaseId = lease.id
    this.byLease.set(lease.id, held)
    this.host.grant(lease)
    return lease
  }

  private endLease(leaseId: number, nextOffset: number): HeldPartition | undefined {
    const held = this.byLease.get(leaseId)
    this.ack(leaseId, nextOffset)
    this.byLease.delete(leaseId)
    return held
  }
}
