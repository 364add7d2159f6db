/**
 * Connects a metadata node to its peers: addresses its messages and, on the leader, keeps the voters in line with the
 * image.
 * Runs on: the metadata worker. Touches: the node. Never: a clock, a disk, a socket. Little-endian.
 *
 *  0                  8                  16
 *  +------------------+------------------+- - - - - - - - -+
 *  | to: raft id u64  | from: raft id    | raft's message  |
 *  +------------------+------------------+- - - - - - - - -+
 *
 * A frame without a message is a leader's offer to go quiet, or a follower's acceptance. If `to` is 0, it is a
 * follower's wake-up call.
 */
import { readUint64LE, writeUint64LE } from '#core/base/bytes/int64.js'
import { brokerOfCopy } from '../placement/cluster-image.js'
import { clusterHeartbeatTicks, type MetadataNode } from '../metadata/metadata-node.js'
import { MessageType, type RaftMessage, type RaftProgress } from '../metadata/raft/raft-types.js'
import { Quiescence } from '../replica-set/quiescence.js'
import { readRaftMessage } from '../replica-set/raft-message.js'
import type { QuorumStatus } from './quorum-control.js'
import type { Contact } from './quorum-progress.js'
import { nextVoterChange, type QuorumMember } from './voters.js'

export const ticksPerElection = 10
/** A learner takes the place of a voter that has been silent for this long. */
const goneTicks = 25 * ticksPerElection
/** A snapshot that is not answered by then is sent again. */
const snapshotTicks = 5 * ticksPerElection
const closeEntries = 64
const headerBytes = 16
const noMessage = new Uint8Array(0)

export class Quorum {
  private readonly node: MetadataNode
  private readonly post: (brokerId: number, bytes: Uint8Array) => void
  /** Tick numbers by raft id, kept only while this node leads. */
  private readonly lastContactAt = new Map<number, number>()
  private readonly caughtUpAt = new Map<number, number>()
  private readonly snapshotSentAt = new Map<number, number>()
  private now = 0
  private leadsSince = 0
  private campaignAt = -1
  private isLeaving = false
  private readonly quiescence = new Quiescence()
  /** The other members if, at the leader's last tick, it was idle and they had all caught up. */
  private idleWith: readonly number[] | undefined
  private lastEntry = { index: 0, at: 0 }

  constructor(node: MetadataNode, post: (brokerId: number, bytes: Uint8Array) => void) {
    this.node = node
    this.post = post
  }

  get status(): QuorumStatus {
    const { leaderId, voters, isCaughtUp } = this.node
    return { leader: leaderId === 0 ? -1 : brokerOfCopy(leaderId), voters, isCaughtUp }
  }

  /** A quiet node needs no tick until it renews its offer as a leader, or its lease ends as a follower. */
  get isQuiet(): boolean {
    return this.quiescence.isQuiet && !this.node.hasProposals
  }

  send(messages: readonly RaftMessage[]): void {
    for (const { to, type, bytes } of messages) {
      if (type === MessageType.snapshot) this.snapshotSentAt.set(to, this.now)
      if (type === MessageType.append) this.idleWith = undefined
      if (this.node.isLeader) this.quiescence.end()
      this.post(brokerOfCopy(to), this.frame(to, bytes))
    }
    if (this.idleWith === undefined || !messages.some(({ type }) => type === MessageType.heartbeat)) return
    this.quiescence.offer(this.idleWith)
    for (const id of this.idleWith) this.post(brokerOfCopy(id), this.frame(id, noMessage))
  }

  private frame(to: number, message: Uint8Array): Uint8Array {
    const framed = new Uint8Array(headerBytes + message.length)
    const view = new DataView(framed.buffer)
    writeUint64LE(view, 0, to)
    writeUint64LE(view, 8, this.node.raft.id)
    framed.set(message, headerBytes)
    return framed
  }

  /** Drops messages that were meant for an earlier disk of this broker. */
  receive(brokerId: number, bytes: Uint8Array): void {
    if (bytes.length < headerBytes) return
    const view = new DataView(bytes.buffer, bytes.byteOffset, headerBytes)
    const from = readUint64LE(view, 8)
    const to = readUint64LE(view, 0)
    if (brokerOfCopy(from) !== brokerId) return
    if (to === 0 && this.node.isLeader) return this.wake(clusterHeartbeatTicks)
    if (to !== this.node.raft.id) return
    if (bytes.length === headerBytes) return this.takeQuiesce(from)
    const message = bytes.subarray(headerBytes)
    const type = readRaftMessage(message)?.type
    if (type === undefined) return
    // A follower that woke up for another's pre-vote would lose track of how long its leader has been silent.
    const shouldWake = type !== MessageType.heartbeatReply && (this.node.isLeader || type !== MessageType.preVote)
    if (shouldWake) this.wake(0)
    if (this.node.voters.includes(from) || this.registered.includes(from)) this.lastContactAt.set(from, this.now)
    this.node.step([message])
  }

  private takeQuiesce(from: number): void {
    const { node, quiescence } = this
    if (node.isLeader) return void quiescence.acceptedBy(from)
    if (from !== node.leaderId || !node.isCaughtUp || node.hasProposals) return
    quiescence.accept()
    this.post(brokerOfCopy(from), this.frame(from, noMessage))
  }

  /** If the node was quiet, it runs `ticks` ticks at once. */
  private wake(ticks: number): void {
    if (this.quiescence.end()) for (let left = ticks; left > 0; left--) this.node.raft.tick()
  }

  /** Call this when the broker has shown no sign of life for `ticks` ticks. */
  brokerSilent(brokerId: number, ticks: number): void {
    if (this.node.isLeader) {
      const silent = this.idleWith?.find((id) => brokerOfCopy(id) === brokerId)
      if (silent === undefined) return
      this.lastContactAt.set(silent, this.now - ticksPerElection)
      this.idleWith = undefined
      this.wake(clusterHeartbeatTicks)
    } else if (this.quiescence.isQuiet && this.status.leader === brokerId) {
      this.post(brokerId, this.frame(0, noMessage))
      this.wake(Math.min(ticks, ticksPerElection))
    }
  }

  /** If that broker was the leader, the other voters campaign one after another, without waiting for the timeout. */
  brokerDown(brokerId: number): void {
    const { raft, voters, leaderId } = this.node
    this.brokerSilent(brokerId, 0)
    if (this.status.leader !== brokerId) return
    raft.forgetLeader()
    const rank = voters.filter((id) => id !== leaderId).indexOf(raft.id)
    if (rank >= 0) this.campaignAt = this.now + 1 + 2 * rank
  }

  handOver(): void {
    this.isLeaving = true
    this.idleWith = undefined
    this.wake(0)
  }

  /** Call it before each tick of the node. */
  tick(): void {
    const { node } = this
    // Together with the node's tick that follows, this triggers a leader's heartbeat.
    if (this.quiescence.isQuiet) this.wake(clusterHeartbeatTicks - 1)
    this.idleWith = undefined
    // A new cluster has no leader to wait for. Its founder tries at every other tick, since the others may start later.
    const isFounding = ++this.now < ticksPerElection && this.now % 2 === 1 && node.isFounder
    if ((isFounding || this.now === this.campaignAt) && node.leaderId === 0) node.campaign()
    if (node.isLeader) return this.lead()
    this.leadsSince = this.now
    this.lastContactAt.clear()
    this.caughtUpAt.clear()
    this.snapshotSentAt.clear()
  }

  contactWith(raftId: number, tickMs: number): Contact {
    const agoMs = (tick: number | undefined): number =>
      tick === undefined ? -1 : Math.round((this.now - tick) * tickMs)
    return { heardAgoMs: agoMs(this.lastContactAt.get(raftId)), caughtUpAgoMs: agoMs(this.caughtUpAt.get(raftId)) }
  }

  private get registered(): number[] {
    return this.node.image.brokers.map(({ raftId }) => raftId ?? 0).filter((id) => id !== 0)
  }

  private lead(): void {
    const { raft } = this.node
    this.expireSnapshots()
    const { progress, commit, lastIndex, transferee } = raft.status()
    for (const { id, match } of progress) {
      if (match >= commit && this.lastContactAt.has(id)) this.caughtUpAt.set(id, this.lastContactAt.get(id)!)
    }
    if (lastIndex !== this.lastEntry.index) this.lastEntry = { index: lastIndex, at: this.now }
    if (transferee !== 0) return
    const { image } = this.node
    const members = progress.map((one) => ({
      id: one.id,
      isVoter: !one.isLearner,
      health: this.healthOf(one, commit),
      rack: image.brokerById(brokerOfCopy(one.id))?.rack ?? '',
    }))
    if (this.isLeaving || !this.registered.includes(raft.id)) {
      const heir = members.find(({ id, isVoter, health }) => id !== raft.id && isVoter && health === 'active')
      if (heir !== undefined) return raft.transferLeader(heir.id)
    }
    if (this.node.appliedIndex < lastIndex) return
    const change = nextVoterChange(members, image.brokers, raft.id)
    if (change !== undefined) return raft.proposeConfChange({ changes: [change] })
    const isLevel =
      members.every(({ health }) => health === 'active') && progress.every(({ match }) => match === lastIndex)
    if (!isLevel || this.isLeaving || this.now - this.lastEntry.at < ticksPerElection) return
    this.idleWith = members.map(({ id }) => id).filter((id) => id !== raft.id)
  }

  private expireSnapshots(): void {
    for (const [id, sentAt] of this.snapshotSentAt) {
      if (this.now - sentAt < snapshotTicks) continue
      this.snapshotSentAt.delete(id)
      this.node.raft.reportSnapshot(id, false)
    }
  }

  private healthOf({ id, match }: RaftProgress, commit: number): QuorumMember['health'] {
    if (id === this.node.raft.id) return 'active'
    const silentTicks = this.now - (this.lastContactAt.get(id) ?? this.leadsSince)
    if (silentTicks > goneTicks) return 'gone'
    return silentTicks < ticksPerElection && match > 0 && match + closeEntries >= commit ? 'active' : 'behind'
  }
}
