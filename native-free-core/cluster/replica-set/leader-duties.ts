/**
 * What a leader does besides writing: it changes the members one step at a time, and hands the lead over.
 * It lives for one term.
 * Runs on: shard worker. Touches: the raft node, the set's log (reads).
 */
import type { SetImage } from '../placement/cluster-image.js'
import type { LeadReport, MemberProgress } from '../reports/shard-report.js'
import { ConfChangeType } from '../metadata/raft/raft-types.js'
import { Followers } from './followers.js'
import { changeOf, type MemberChange, nextMemberStep } from './membership.js'
import type { FollowerStatus } from './peer-message.js'
import type { SetLog } from './set-log.js'
import type { SetNode } from './set-node.js'

/** How long a handover waits for the last entries to be agreed. */
const drainMs = 200
/** Writes pause during a handover, so one that failed isn't repeated at once. */
const retryMs = 2000

export class LeaderDuties {
  readonly followers = new Followers()
  private readonly node: SetNode
  private readonly log: SetLog
  private readonly recordsAtStart: number
  private handover: { readonly to: number; readonly untilMs: number; isBegun: boolean } | undefined
  private nextHandoverMs = 0
  private lastChangeIndex = 0
  /** An entry that comes after the removal of these members, and so proves it. */
  private proof: { readonly index: number; readonly removed: readonly number[] } | undefined

  constructor(node: SetNode, log: SetLog, records: number) {
    this.node = node
    this.log = log
    this.recordsAtStart = records
  }

  /** Nothing may be proposed during a handover, because raft would refuse it. */
  get isHandingOver(): boolean {
    return this.handover !== undefined
  }

  /** Hands over to a copy that claims the lead, or to any that accepts it if this one declines. */
  considerHandover(wish: FollowerStatus['wish'], nowMs: number): void {
    if (this.handover !== undefined || nowMs < this.nextHandoverMs) return
    const to = this.heirOf(wish, nowMs)
    if (to !== undefined) this.handover = { to, untilMs: nowMs + drainMs, isBegun: false }
  }

  private heirOf(wish: FollowerStatus['wish'], nowMs: number): number | undefined {
    if (wish === 'claims') return undefined
    const best = (theirs: FollowerStatus['wish']) => this.followers.bestWith(theirs, this.node.members.voters, nowMs)
    return best('claims') ?? (wish === 'declines' ? best('accepts') : undefined)
  }

  get others(): number[] {
    const { voters, learners } = this.node.members
    return [...voters, ...learners].filter((id) => id !== this.log.raftId)
  }

  /** Whether every copy has applied everything and no handover is due. */
  isDone(wish: FollowerStatus['wish'], nowMs: number): boolean {
    if (this.isHandingOver || this.heirOf(wish, nowMs) !== undefined) return false
    return this.others.every((id) => this.followers.isLevel(id, this.log.lastIndex, nowMs))
  }

  /** Raft starts the transfer only once all entries are agreed, so that no producer is left in doubt. */
  continueHandover(nowMs: number): void {
    const { handover, node, log } = this
    if (handover === undefined) return
    if (!handover.isBegun && log.appliedIndex === log.lastIndex) {
      handover.isBegun = true
      node.transferTo(handover.to)
    } else if (handover.isBegun ? node.status().transferee === 0 : nowMs > handover.untilMs) {
      this.handover = undefined
      this.nextHandoverMs = nowMs + retryMs
    }
  }

  /** Returns the next membership change, if any. The caller proposes it as entry `index`. */
  takeMemberChange(index: number, plan: SetImage, placementVersion: number, nowMs: number): MemberChange | undefined {
    const { node, log } = this
    if (log.appliedIndex < this.lastChangeIndex) return undefined
    let step = nextMemberStep(node.members, plan.members, log.raftId, (id) => this.isInSync(id, nowMs))
    if (step === undefined) {
      const present = [...node.members.voters, ...node.members.learners]
      const removed = plan.members.map(({ raftId }) => raftId).filter((id) => !present.includes(id))
      if (removed.every((id) => this.proof?.removed.includes(id))) return undefined
      // A voter that has written a later change knows that the removal is agreed, even after a power cut.
      this.proof = { index, removed }
      step = { type: ConfChangeType.updateNode, id: log.raftId }
    }
    this.lastChangeIndex = index
    return changeOf(node.members, step, placementVersion)
  }

  private isInSync(raftId: number, nowMs: number): boolean {
    return raftId === this.log.raftId || this.followers.isInSync(raftId, nowMs)
  }

  report(records: number, nowMs: number): LeadReport {
    const { voters, learners } = this.node.members
    const members = [...voters, ...learners].map((raftId): MemberProgress => {
      const isVoter = voters.includes(raftId)
      const level = { raftId, isVoter, isInSync: this.isInSync(raftId, nowMs), behindRecords: 0, behindMs: 0 }
      if (raftId === this.log.raftId) return level
      const follower = this.followers.of(raftId, this.log.appliedIndex, nowMs)
      // A voter that has been silent since the election is only known to lack what was written since then.
      const theirs = follower.standing?.records ?? (isVoter ? this.recordsAtStart : 0)
      const behindRecords = level.isInSync ? follower.behindRecords : Math.max(0, records - theirs)
      const behindMs = level.isInSync && behindRecords === 0 ? 0 : Math.max(0, Math.round(nowMs - follower.caughtUpMs))
      return { ...level, behindRecords, behindMs }
    })
    return { members, removed: this.removedForGood() }
  }

  private removedForGood(): readonly number[] {
    const { proof } = this
    if (proof === undefined || this.log.appliedIndex < proof.index) return []
    const isKnownToAll = this.node.status().progress.every(({ isLearner, match }) => isLearner || match >= proof.index)
    return isKnownToAll ? proof.removed : []
  }
}
