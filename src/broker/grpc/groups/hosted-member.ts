/**
 * The state machine that takes part in a group for one Consume call: it joins, syncs, commits and leaves.
 * Runs on: main. Touches: its host. Never: sockets, clocks.
 *
 * The client may already have moved to another broker, so two machines can speak for one member. Both may commit,
 * because commits only go forward. But the coordinator frees a partition only for a sync that has the member's current
 * epoch, and a machine sends that epoch only if its client has released the partition since it learned the epoch.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { HeldPartitions } from './held-partitions.js'
import type { MemberApi, MemberHost, MemberOptions, RequestOf, ResponseOf } from './member-host.js'

/** Older than any epoch, so a sync with it frees nothing. */
const noEpoch = -1
const retryMs = 200
/** The share of the session for which the member relies on the coordinator's last answer. */
const sureShare = 0.8

type Lane = 'membership' | 'heartbeat' | 'commit'

export class HostedMember {
  readonly partitions: HeldPartitions
  memberId: string
  /** Whether the last sync found nothing left to move. */
  isStable = false
  private readonly host: MemberHost
  private readonly options: MemberOptions
  /** A new member joins only after a heartbeat, which shows that the client has its id and can come back with it. */
  private state: 'resuming' | 'new' | 'joining' | 'joined' | 'ended' = 'resuming'
  private isClosing = false
  private isSyncDue = true
  private heardMs: number
  private confirmedMs: number
  /** When each lane may send its next request. */
  private readonly freeMs: Record<Lane, number> = { membership: 0, heartbeat: 0, commit: 0 }

  /** Call `tick` to start. */
  constructor(host: MemberHost, options: MemberOptions) {
    this.host = host
    this.options = options
    this.memberId = options.join.memberId
    this.partitions = new HeldPartitions(host, options, () => this.advance())
    this.heardMs = this.confirmedMs = host.nowMs()
  }

  /** Call it about ten times a second. Acks are committed at this pace. */
  tick(): void {
    this.advance()
    if (this.state === 'joined') this.commit()
  }

  groupChanged(): void {
    this.isSyncDue = true
    this.advance()
  }

  heartbeat(busyMs: number): void {
    this.heardMs = this.host.nowMs()
    if (this.state === 'new') {
      this.confirmedMs = this.heardMs
      // A program that still hangs would block the partitions that it gets.
      if (busyMs <= this.options.join.leaseMs) this.state = 'joining'
      return this.advance()
    }
    if (this.state !== 'joined' || !this.isFree('heartbeat')) return
    this.ask('heartbeat', 'GroupHeartbeat', { ...this.identity, idleMs: busyMs }, ({ mustSync }) => {
      // The coordinator notifies only the call that synced last, which may be the member's old one.
      this.isSyncDue ||= mustSync || !this.isStable
    })
  }

  /** The client has closed its side. */
  close(): void {
    this.isClosing = true
    this.advance()
  }

  /** The call has broken. Ends the member, and returns the commits that note what its client has left unfinished. */
  lastCommits(): RequestOf<'AdvanceOffsets'>[] {
    const wasJoined = this.state === 'joined'
    this.state = 'ended'
    return wasJoined ? this.partitions.lastOffsets().map((offsets) => ({ ...this.identity, offsets })) : []
  }

  private get identity(): RequestOf<'LeaveGroup'> {
    return { group: this.options.join.group, memberId: this.memberId, memberEpoch: this.partitions.epoch }
  }

  private advance(): void {
    if (this.memberId === '') this.becomeNew()
    this.checkSession()
    if (this.state === 'new' && this.isClosing) this.end()
    if (this.state === 'ended' || this.state === 'new') return
    if (!this.isClosing) this.partitions.advance()
    if (this.isClosing || this.partitions.waitsForCommit) this.commit()
    if (!this.isFree('membership')) return
    if (this.state === 'joining') this.join()
    else if (this.state === 'joined' && this.isClosing) this.leave()
    else if (this.isSyncDue || this.partitions.hasReleased) this.sync()
  }

  private checkSession(): void {
    const { sessionTimeoutMs } = this.options.join
    const nowMs = this.host.nowMs()
    if (nowMs - this.confirmedMs <= sureShare * sessionTimeoutMs) return
    const silentMs = Math.round(nowMs - this.heardMs)
    const remedy = 'Send a heartbeat every heartbeat_ms.'
    if (this.state !== 'resuming' && silentMs > sessionTimeoutMs / 2)
      this.end(new StreamBusError('IDLE_TIMEOUT', `no heartbeat came for ${silentMs} ms`, { remedy }))
    else this.end(new StreamBusError('COORDINATOR_NOT_AVAILABLE', "the group's coordinator doesn't answer"))
  }

  private becomeNew(): void {
    this.memberId = this.options.newMemberId
    this.state = 'new'
    // An operator may have reset the group since.
    this.partitions.forgetFinished()
    this.announce()
  }

  private announce(): void {
    this.host.joined(this.memberId, Math.min(2000, Math.floor(this.options.join.sessionTimeoutMs / 5)))
  }

  /** A sync follows, because only its answer says what to give up. */
  private join(): void {
    this.ask('membership', 'JoinGroup', { ...this.options.join, memberId: this.memberId }, () => {
      this.state = 'joined'
    })
  }

  private sync(): void {
    const { partitions } = this
    const memberEpoch = partitions.hasReleased ? partitions.epoch : noEpoch
    this.isSyncDue = false
    this.ask('membership', 'SyncGroup', { ...this.identity, memberEpoch, owned: partitions.owned() }, (answer) => {
      if (this.state === 'resuming') this.announce()
      this.state = 'joined'
      this.isStable = answer.isStable
      if (!partitions.update(answer)) this.isSyncDue = true
    })
  }

  private commit(): void {
    if (!this.isFree('commit')) return
    const { offsets, goesBack } = this.partitions.uncommitted()
    if (offsets.length === 0) return
    this.ask('commit', goesBack ? 'CommitOffsets' : 'AdvanceOffsets', { ...this.identity, offsets }, ({ problems }) => {
      this.partitions.committed(offsets)
      for (const { code, message } of problems) {
        const problem = StreamBusError.fromCode(code, message)
        // The partition is no longer ours, or its topic was deleted.
        if (['STALE_MEMBER_EPOCH', 'UNKNOWN_TOPIC_OR_PARTITION', 'UNKNOWN_TOPIC_ID'].includes(problem.name))
          this.isSyncDue = true
        else this.end(problem)
      }
    })
  }

  private leave(): void {
    if (this.partitions.isSettled) this.ask('membership', 'LeaveGroup', this.identity, () => this.end())
  }

  private isFree(lane: Lane): boolean {
    return this.host.nowMs() >= this.freeMs[lane]
  }

  private ask<Name extends MemberApi>(
    lane: Lane,
    name: Name,
    request: RequestOf<Name>,
    onAnswer: (answer: ResponseOf<Name>) => void,
  ): void {
    const askedMs = this.host.nowMs()
    this.freeMs[lane] = Number.POSITIVE_INFINITY
    this.host.ask(name, request, (outcome) => {
      if (this.state === 'ended') return
      this.freeMs[lane] = 0
      if (StreamBusError.is(outcome)) this.failed(lane, outcome)
      else {
        this.confirmedMs = Math.max(this.confirmedMs, askedMs)
        onAnswer(outcome)
      }
      this.advance()
    })
  }

  private failed(lane: Lane, error: StreamBusError): void {
    const { name, message } = error
    const isOut = name === 'UNKNOWN_MEMBER_ID' || name === 'FENCED_MEMBER_EPOCH'
    this.isSyncDue = true
    if (isOut && this.state === 'resuming') {
      this.becomeNew()
      this.host.warn(new StreamBusError(name, message, { remedy: 'It joins again. Some records may come twice.' }))
    } else if (isOut) this.end(new StreamBusError(name, message, { retriable: true }))
    else if (error.retriable && name !== 'SHUTTING_DOWN') this.freeMs[lane] = this.host.nowMs() + retryMs
    else this.end(error)
  }

  private end(error?: StreamBusError): void {
    if (this.state === 'ended') return
    this.state = 'ended'
    this.host.end(error)
  }
}
