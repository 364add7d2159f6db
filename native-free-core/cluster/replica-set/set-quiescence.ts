/**
 * Decides when one copy of a set goes quiet and when it wakes. quiescence.ts describes the protocol.
 * Runs on: shard worker. Touches: the copy's ticker, and how long it and its followers count as in sync.
 */
import { brokerOfCopy } from '../placement/cluster-image.js'
import type { InSyncLease } from './in-sync-lease.js'
import type { LeaderDuties } from './leader-duties.js'
import type { Quiesce, FollowerStatus } from './peer-message.js'
import { leaseMsOf } from './quiescence.js'
import { heartbeatTicks, type SetNode, type SetNodeOptions, tickMs } from './set-node.js'
import type { SetTicker } from './set-ticker.js'

export interface QuietCopy {
  readonly node: Pick<SetNode, 'leader'>
  readonly ticker: SetTicker
  readonly inSync: InSyncLease
  /** Undefined if the copy isn't the leader. */
  duties(): LeaderDuties | undefined
  isCatchingUp(): boolean
  wish(nowMs: number): FollowerStatus['wish']
  standing(nowMs: number): FollowerStatus
}

export class SetQuiescence {
  private readonly copy: QuietCopy
  private readonly options: SetNodeOptions
  /** The copy's `wish` when it went quiet. A different value wakes it. */
  private quietWish: FollowerStatus['wish'] = 'accepts'
  private isPlanNew = false
  /** Ticks that this copy has skipped since a peer stopped answering pings. It is 0 while all peers answer. */
  private missedTicks = 0

  constructor(copy: QuietCopy, options: SetNodeOptions) {
    this.copy = copy
    this.options = options
  }

  /** True until the next `review`. */
  get hasNewPlan(): boolean {
    return this.isPlanNew
  }

  planChanged(): void {
    this.isPlanNew = true
  }

  brokerSilent(brokerId: number, silentMs: number): void {
    const { copy } = this
    if (!copy.ticker.quiescence.isQuiet) return
    const watched = copy.duties()?.others ?? [copy.node.leader]
    if (!watched.some((raftId) => brokerOfCopy(raftId) === brokerId)) return
    this.missedTicks = Math.ceil(Math.min(silentMs, this.options.electionTimeoutMs) / tickMs)
  }

  /** Wakes the copy if it has a reason. Call it before each round. */
  review(isLeaderDown: boolean, nowMs: number): void {
    const { copy, missedTicks, isPlanNew } = this
    const { ticker } = copy
    this.missedTicks = 0
    this.isPlanNew = false
    if (isPlanNew) ticker.worked(nowMs)
    if (!ticker.quiescence.isQuiet) return
    if (missedTicks === 0 && !isPlanNew && nowMs < ticker.dueMs && copy.wish(nowMs) === this.quietWish) return
    // Enough ticks to send a leader's heartbeat or a follower's status, which wakes the others.
    const ticks = Math.max(heartbeatTicks, copy.duties() === undefined ? missedTicks : 0)
    // When the leader is down, the voters campaign in turns that are counted in ticks, so run only one.
    this.wake(isLeaderDown ? 1 : ticks, nowMs, missedTicks * tickMs)
  }

  /** Makes `ticks` ticks due at once. If the copy is already awake, this only withdraws any offer. */
  wake(ticks: number, nowMs: number, silentMs = 0): void {
    const { copy } = this
    if (!copy.ticker.quiescence.end()) return
    copy.ticker.resume(ticks, nowMs)
    copy.duties()?.followers.limitTo(nowMs - silentMs)
    copy.inSync.limitTo(nowMs - silentMs)
  }

  /** Offers to go quiet. An idle leader does this with each heartbeat. */
  offer(nowMs: number): void {
    const { copy } = this
    const { quiescence } = copy.ticker
    this.wake(0, nowMs)
    const duties = copy.duties()
    if (duties === undefined || !this.isIdle(nowMs)) return
    const { others } = duties
    quiescence.offer(others)
    for (const raftId of others) this.options.send(raftId, { ...copy.standing(nowMs), kind: 'quiesce' })
    if (quiescence.isQuiet) this.goQuiet(nowMs)
  }

  /** Handles a leader's offer or a follower's acceptance. */
  receive(from: number, theirs: Quiesce, nowMs: number): void {
    const { copy } = this
    const { quiescence } = copy.ticker
    const own = copy.standing(nowMs)
    const duties = copy.duties()
    duties?.followers.note(from, theirs, own, nowMs)
    if (theirs.appliedIndex !== own.appliedIndex || !this.isIdle(nowMs)) return
    if (duties !== undefined) {
      if (quiescence.acceptedBy(from)) this.goQuiet(nowMs)
    } else if (from === copy.node.leader) {
      quiescence.accept()
      this.options.send(from, { ...own, kind: 'quiesce' })
      this.goQuiet(nowMs)
    }
  }

  private isIdle(nowMs: number): boolean {
    const { copy } = this
    const { log } = this.options
    if (!copy.ticker.isIdle(nowMs) || log.appliedIndex < log.lastIndex) return false
    return copy.duties()?.isDone(copy.wish(nowMs), nowMs) ?? (copy.inSync.holds(nowMs) && !copy.isCatchingUp())
  }

  private goQuiet(nowMs: number): void {
    const { copy } = this
    const { ticker } = copy
    const duties = copy.duties()
    this.quietWish = copy.wish(nowMs)
    if (duties === undefined) {
      ticker.dueMs = nowMs + leaseMsOf(this.options.electionTimeoutMs)
      copy.inSync.extendTo(ticker.dueMs)
    } else {
      ticker.pauseAsLeader(nowMs)
      duties.followers.extendTo(ticker.dueMs)
    }
  }
}
