/**
 * The coordinators of a shard: one for each partition of the topics that hold coordinators' state.
 * Runs on: shard worker. Touches: its hosts, reply ports.
 */
import { encodeUtf8 } from '#core/base/bytes/utf8.js'
import type { Machine, TopicView } from '#core/coordinators/common/machine.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { InternalTopicName } from '#core/cluster/metadata/internal-topics.js'
import { regionOf } from '#core/cluster/metadata/archive-image.js'
import type { MetadataImage, TopicImage } from '#core/cluster/metadata/metadata-image.js'
import { type CoordinatorClock, CoordinatorHost, type HostRequest } from './coordinator-host.js'
import { MemberEvents } from './member-events.js'
import type { Partition, PartitionHost } from './partition.js'
import { ReaderHolds } from './reader-holds.js'

/** Creates the machine for one partition of a topic. `topics` returns the current topics. */
export type MachineMaker = (topics: () => TopicView, largestBatchBytes: () => number) => Machine
export type MachineMakers = Partial<Readonly<Record<InternalTopicName, MachineMaker>>>

/**
 * The shard sleeps for at most a second, and wakes a little late on a busy machine. A longer pause means that the
 * process was stopped or the disk hung. Heartbeats couldn't arrive then, so the excess doesn't count.
 */
const longestPauseMs = 1500

class AwakeClock implements CoordinatorClock {
  nowMs = 0
  steadyMs = 0
  private lastMs = Number.NaN

  turn(nowMs: number, steadyMs: number): void {
    const passedMs = steadyMs - (Number.isNaN(this.lastMs) ? steadyMs : this.lastMs)
    this.steadyMs += Math.min(passedMs, longestPauseMs)
    this.lastMs = steadyMs
    this.nowMs = nowMs
  }

  /** Converts a deadline to the clock that the shard sleeps by. */
  wakeMs(deadlineMs: number): number {
    return this.lastMs + deadlineMs - this.steadyMs
  }
}

/** Rate-limits log lines that clients can cause. */
class NoteLog {
  private static readonly linesPerMinute = 20
  private readonly write: (line: string) => void
  private count = 0
  private untilMs = 0

  constructor(write: (line: string) => void) {
    this.write = write
  }

  add(line: string, nowMs: number): void {
    if (nowMs >= this.untilMs) {
      this.untilMs = nowMs + 60_000
      this.count = 0
    }
    if (++this.count < NoteLog.linesPerMinute) this.write(line)
    else if (this.count === NoteLog.linesPerMinute)
      this.write(`${line} (more of these are left out for up to a minute)`)
  }
}

export class Coordinators {
  readonly events = new MemberEvents()
  /** What the coordinators of the whole cluster need of this shard's partitions. */
  readonly holds = new ReaderHolds(() => this.image)
  private readonly shard: Pick<PartitionHost, 'commit' | 'gate'>
  private readonly makers: MachineMakers
  private readonly log: (level: 'info' | 'error', message: string) => void
  private readonly hosts = new Map<number, CoordinatorHost>()
  /** The other hosts have nothing to do before `restUntilMs`, unless they get a request or a new leader. */
  private readonly active = new Set<CoordinatorHost>()
  private restUntilMs = Number.POSITIVE_INFINITY
  private readonly clock = new AwakeClock()
  private readonly notes = new NoteLog((line) => this.log('info', line))
  private image: MetadataImage | undefined
  private aclVersion = 0
  /** Minus infinity while the wall clock isn't trusted, so that nothing counts as old. */
  private trustedMs = Number.NEGATIVE_INFINITY
  /** Deadlines are deferred while requests are pending, since those requests trigger another turn anyway. */
  private isCaughtUp = true

  constructor(
    shard: Pick<PartitionHost, 'commit' | 'gate'>,
    makers: MachineMakers,
    log: (level: 'info' | 'error', message: string) => void,
  ) {
    this.shard = shard
    this.makers = makers
    this.log = log
  }

  // ---- partitions

  /** The partition's coordinator runs whenever this broker leads the partition. */
  opened(partition: Partition, { name, isInternal }: TopicImage): void {
    // A user's topic of the same name holds ordinary records.
    const maker = isInternal === true ? this.makers[name as InternalTopicName] : undefined
    if (maker === undefined) return
    const largestBatchBytes = (): number =>
      Math.min(partition.ring.largestEntryBytes, this.shard.gate.largestBatchBytes)
    const host = new CoordinatorHost({
      partition,
      shard: this.shard,
      clock: this.clock,
      makeMachine: () => maker(() => this.topics, largestBatchBytes),
      onEvents: (events) => this.events.push(events),
      onNote: (line) => this.notes.add(line, this.clock.steadyMs),
      log: this.log,
    })
    this.hosts.set(partition.identity.partitionId, host)
    host.followLeader()
    this.active.add(host)
  }

  closed(partition: Partition): void {
    const host = this.hostOf(partition.identity.partitionId)
    if (host === undefined) return
    host.unlead()
    this.active.delete(host)
    this.hosts.delete(partition.identity.partitionId)
  }

  hostOf(partitionId: number): CoordinatorHost | undefined {
    return this.hosts.get(partitionId)
  }

  private get topics(): TopicView {
    if (this.image === undefined) throw new Error('invariant broken: a coordinator runs before there is metadata')
    return this.image
  }

  get isPrimary(): boolean {
    return regionOf(this.image ?? {}).role === 'primary'
  }

  /** Sets the current metadata, which the machines read on demand. */
  follow(image: MetadataImage): void {
    this.image = image
    if (image.rows.acls.version === this.aclVersion) return
    this.aclVersion = image.rows.acls.version
    // A pattern matches only the topics that its member may read.
    this.topicsChanged()
  }

  topicsChanged(): void {
    for (const host of this.hosts.values()) host.topicsChanged()
    this.wakeAll()
  }

  // ---- requests

  /** Returns false if the request must wait for journal space. */
  take(partitionId: number, request: HostRequest): boolean {
    const host = this.hostOf(partitionId)
    if (host !== undefined) {
      this.active.add(host)
      return host.take(request)
    }
    const { failure } = this.shard.gate
    const { code, message } =
      failure === undefined
        ? new StreamBusError('NOT_COORDINATOR', 'this broker does not coordinate the group')
        : new StreamBusError('COORDINATOR_NOT_AVAILABLE', failure.message)
    request.port.coordinated(request.requestId, code, encodeUtf8(message))
    return true
  }

  // ---- turns

  /** Sets the time of a turn. Call it before the turn's requests. */
  begin(nowMs: number, steadyMs: number): void {
    this.clock.turn(nowMs, steadyMs)
    if (this.clock.steadyMs >= this.restUntilMs) this.wakeAll()
    for (const host of this.hosts.values()) if (host.followLeader()) this.active.add(host)
  }

  private wakeAll(): void {
    this.restUntilMs = Number.POSITIVE_INFINITY
    for (const host of this.hosts.values()) this.active.add(host)
  }

  /** Call it after the requests and before the commit. `isCaughtUp` means that all pending requests were served. */
  beforeCommit(isCaughtUp: boolean): void {
    this.isCaughtUp = isCaughtUp
    this.busiest()?.work()
    for (const host of this.active) {
      if (isCaughtUp) host.tick(this.trustedMs)
      host.flush()
      if (!host.mayRest) continue
      this.active.delete(host)
      this.restUntilMs = Math.min(this.restUntilMs, host.nextDeadlineMs)
    }
  }

  /** Only one host works per turn, so that other records don't wait long. A host with waiting requests goes first. */
  private busiest(): CoordinatorHost | undefined {
    let busy: CoordinatorHost | undefined
    for (const host of this.active) {
      if (host.hasWaiting) return host
      if (host.hasWork) busy ??= host
    }
    return busy
  }

  /** True if there is work to do right away, even without a request. */
  get hasWork(): boolean {
    for (const host of this.active) if (host.hasWork) return true
    return false
  }

  /** Measured on the clock that the shard sleeps by. */
  get nextDeadlineMs(): number {
    if (!this.isCaughtUp) return Number.POSITIVE_INFINITY
    let nextMs = this.restUntilMs
    for (const host of this.active) nextMs = Math.min(nextMs, host.nextDeadlineMs)
    return this.clock.wakeMs(nextMs)
  }

  /** Fails all waiting requests because the broker is stopping. */
  beginStop(): void {
    for (const host of this.hosts.values()) host.unlead('SHUTTING_DOWN', 'the broker is being stopped')
  }

  /** Call it periodically with the wall-clock time, as far as that is trusted. */
  trustClock(trustedMs: number): void {
    this.trustedMs = trustedMs
  }
}
