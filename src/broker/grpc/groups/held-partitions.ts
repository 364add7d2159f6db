/**
 * The partitions of a hosted member: their leases, positions, retries and hand-overs.
 * Runs on: main. Touches: the member's host.
 *
 *   waiting --> leased --Nack--> waiting --last attempt--> busy (stores the letter) --> waiting, or stopped
 *   leased --a suspect of another partition must run alone--> pausing --Release--> waiting
 *   revoked, in any state but busy and pausing --> releasing --Release--> released --commit, sync--> gone
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { backoffMs } from '#core/client/backoff.js'
import type { GroupPartition, OffsetToCommit, SyncGroupResponse } from '#core/wire/protocol/codecs.generated.js'
import { finishedAhead } from '#src/client/processing/offset-metadata.js'
import { maxSuspects, notesFor } from './attempt-notes.js'
import { hasLease, hasOneSuspect, type HeldPartition, isStored, singlyUntilOf, textOf } from './held-partition.js'
import type { Done, Failure, Lease, MemberHost, MemberOptions } from './member-host.js'

const retryMs = 500
const aloneDeliveryMs = 5000
/** So many fit into one request, however long the group's name is. */
const offsetsPerCommit = 200
const keyOf = ({ topicId, partition }: GroupPartition): string => `${topicId} ${partition}`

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
  /** The last lease that began with one suspect, while the member had no other. */
  private aloneLeaseId = -1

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

  delivered(leaseId: number, nextOffset: number): void {
    const held = this.byLease.get(leaseId)
    if (held !== undefined) held.deliveredUntil = nextOffset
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
    this.host.interrupt(leaseId)
    held.position = offset
    held.suspects = undefined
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
    const [isFirst, earlierCount] = [this.epoch < 0, this.byKey.size]
    const lost: HeldPartition[] = []
    let isComplete = true
    this.epoch = memberEpoch
    for (const one of assigned) this.adopt(one, one.offset, one.metadata)
    for (const one of revoked) this.adopt(one, -1, '').isRevoked = true
    for (const [key, held] of this.byKey) {
      if ((held.isRevoked ? leaving : kept).has(key)) continue
      // It went and came back. Its offset is final only in the answer to a sync that doesn't list it.
      if (kept.has(key)) isComplete = false
      lost.push(held)
      this.byLease.delete(held.leaseId)
      this.byKey.delete(key)
    }
    if (isFirst || lost.length > 0 || this.byKey.size > earlierCount)
      this.host.assigned(this.all.map(({ topicId, partition }) => ({ topicId, partition })))
    for (const held of lost) if (held.state === 'leased') this.host.revoke(held.leaseId)
    return isComplete
  }

  advance(): void {
    const nowMs = this.host.nowMs()
    const alone = this.nextAlone(nowMs)
    for (const held of this.byKey.values()) {
      if (held.isRevoked) this.askForRelease(held)
      else if (this.isDue(held, nowMs)) this.proceed(held, alone)
      else if (held.state === 'leased' && alone !== undefined && held !== alone) this.pause(held)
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

  /** Returns what to commit when the call has broken, in lists that each fit into a request. */
  lastOffsets(): OffsetToCommit[][] {
    const lists: OffsetToCommit[][] = []
    for (const held of this.byKey.values()) {
      const { topicId, partition, position: offset, deliveredUntil } = held
      const isUnfinished = hasLease(held) && offset >= 0 && deliveredUntil > offset
      if (!isUnfinished && (isStored(held) || offset < held.stored.offset)) continue
      const until = Math.min(deliveredUntil, offset + maxSuspects)
      const broken = { program: this.options.program, until, wasAlone: this.runsAlone(held) && until === offset + 1 }
      if ((lists.at(-1)?.length ?? offsetsPerCommit) === offsetsPerCommit) lists.push([])
      lists.at(-1)!.push({
        topicId,
        partition,
        offset,
        leaderEpoch: -1,
        metadata: textOf(held, isUnfinished ? broken : undefined),
      })
    }
    return lists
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
    const known = this.byKey.get(key)
    if (known !== undefined) return known
    const ahead = metadata === '' ? new Set<number>() : finishedAhead(offset, metadata)
    const notes = notesFor(this.options.program, metadata)
    const held: HeldPartition = {
      topicId,
      partition,
      sinceEpoch: this.epoch,
      state: 'waiting',
      dueMs: 0,
      leaseId: 0,
      position: Math.max(offset, this.finished.get(key) || -1),
      deliveredUntil: 0,
      suspects: notes?.suspects,
      ahead,
      stored: { offset: Math.max(offset, -1), metadata: notes ? metadata : textOf({ position: offset, ahead }) },
      isRevoked: false,
      askedEpoch: -1,
    }
    const { attempts = 0, reason = 'it has failed in another member' } = notes ?? {}
    if (attempts > 0)
      held.failure = { topicId, partition, offset, attempts, reason, isFinal: attempts >= this.options.attempts }
    this.finished.delete(key)
    this.byKey.set(key, held)
    return held
  }

  /** The client is asked even if it has no lease, because a handler from an earlier call may still run. */
  private askForRelease(held: HeldPartition): void {
    const { state } = held
    if (state === 'busy' || state === 'pausing' || state === 'releasing') return
    if (state === 'released' && held.askedEpoch === this.epoch) return
    if (state !== 'leased') this.grant(held)
    held.state = 'releasing'
    held.askedEpoch = this.epoch
    this.host.revoke(held.leaseId)
  }

  private isDue(held: HeldPartition, nowMs: number): boolean {
    return held.state === 'waiting' && nowMs >= held.dueMs && this.host.knows(held)
  }

  private runsAlone(held: HeldPartition): boolean {
    return hasLease(held) && held.leaseId === this.aloneLeaseId && hasOneSuspect(held)
  }

  /** Returns the partition for whose suspect all others must wait. */
  private nextAlone(nowMs: number): HeldPartition | undefined {
    const running = this.byLease.get(this.aloneLeaseId)
    if (running !== undefined && this.runsAlone(running)) {
      if (running.deliveredUntil > running.position || nowMs < running.dueMs) return running
      // A partition without a leader must not hold up the others.
      running.suspects = undefined
    }
    this.aloneLeaseId = -1
    return this.all.find((held) => !held.isRevoked && hasOneSuspect(held) && this.isDue(held, nowMs))
  }

  private pause(held: HeldPartition): void {
    held.state = 'pausing'
    this.host.interrupt(held.leaseId)
  }

  private readAlone(held: HeldPartition): void {
    if (this.byLease.size > 0) return
    const lease = this.grant(held)
    this.aloneLeaseId = lease.id
    held.dueMs = this.host.nowMs() + aloneDeliveryMs
    this.host.read(lease)
  }

  private proceed(held: HeldPartition, alone: HeldPartition | undefined): void {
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
    else if (held.stored.offset >= 0 && alone === undefined) host.read(this.grant(held))
    else if (held === alone) this.readAlone(held)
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
      endsAtOnce: held.isRevoked,
      singlyUntil: singlyUntilOf(held),
      ahead: held.ahead,
    }
    held.state = 'leased'
    held.leaseId = lease.id
    held.deliveredUntil = 0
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
