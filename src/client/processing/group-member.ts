/**
 * A consumer as a member of its group. It reads the partitions that the coordinator assigns, hands over those that are
 * revoked, and commits its offsets.
 * Runs on: main thread of clients, browsers. Touches: the consumer's feed, the connection.
 *
 *   join -----> partitions with their positions: they are read at once
 *   sync -----> "I hold these"; answer: new ones, and those to give up
 *                 to give up: finish current work -> onRevoked -> store the position -> sync without them
 *   fenced ---> the group removed this member: onLost -> finish current work -> join again
 *
 * The member syncs whenever the coordinator signals a change, by a push or in a heartbeat response. It keeps reading
 * the partitions that it retains throughout.
 */
import { uuidFromRandom } from '#core/base/bytes/uuid.js'
import type { ErrorName } from '#core/base/errors/error-table.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import {
  Api,
  type AssignedPartition,
  type CommitOffsetsResponse,
  readGroupChangedPush,
} from '#core/wire/protocol/codecs.generated.js'
import type { Call, ConnectionUser } from '../connection.js'
import type { FeedPart, FeedPlace, Taken, TransactionalMember } from '../consumer-feed.js'
import type { ConsumedPlace, TopicPartition } from '../consumer-options.js'
import { CallTimes } from './call-times.js'
import { type ConsumerDriver, type DrivenConsumer, warn } from './consumer-driver.js'
import { advanceOffsets, commitOffsets, joinGroup, leaveGroup, rewindOffsets, syncGroup } from './group-calls.js'
import { GroupPartitions, keyOf } from './group-partitions.js'
import { type GroupSettings, settingsOf } from './group-settings.js'
import {
  callbackWarning,
  fencedWarning,
  notLeftWarning,
  notStoredWarning,
  replacedError,
  topicGoneWarning,
} from './group-warnings.js'
import { Heartbeat } from './heartbeat.js'
import { OffsetCommits } from './offset-commits.js'
import { finishedAhead } from './offset-metadata.js'
import { continueInRange } from './out-of-range.js'
import { RetryingRequests } from './retrying-requests.js'

/** These errors mean that the group has removed this member. */
const fencedErrors: ReadonlySet<ErrorName> = new Set(['UNKNOWN_MEMBER_ID', 'FENCED_MEMBER_EPOCH'])
/** How long to wait for a topic that the coordinator knows but the metadata doesn't. */
const unknownTopicMs = 2000
/** Leaving is best effort, because the session times out otherwise. */
const leaveTimeoutMs = 5000
const settledPollMs = 100
/**
 * The share of the session timeout that the member relies on. The coordinator starts counting before its response
 * arrives.
 */
const sureShare = 0.8

export class GroupMember implements ConsumerDriver {
  readonly callTimes = new CallTimes()
  private readonly consumer: DrivenConsumer
  private settings: GroupSettings
  private readonly requests: RetryingRequests
  private readonly partitions: GroupPartitions
  private readonly commits: OffsetCommits
  private readonly heartbeat: Heartbeat
  private readonly user: ConnectionUser
  /** Cancels waits when the consumer ends. */
  private readonly ending = new AbortController()
  /** Cancels the remaining shutdown work after a timeout. */
  private readonly gone = new AbortController()
  private readonly sureForMs: number
  private memberId = newMemberId()
  private memberEpoch = 0
  /** The epoch after the last commit backwards. It is for commits only: a sync's epoch says which answer was seen. */
  private rewoundEpoch = 0
  private confirmedAtMs = 0
  /** The clock is read once per record, when the feed asks whether it may hand the record out. */
  private nowMs = 0
  /** The partitions that the group considers ours. */
  private held = new Map<string, FeedPart>()
  /** The revoked or lost partitions that the program is still working on. */
  private readonly leaving = new Map<string, Promise<void>>()
  private joining: Promise<void> | undefined
  /** The response to the last join request. */
  private joined: Promise<unknown> | undefined
  private left: Promise<void> | undefined
  private fencedBy: StreamBusError | undefined
  private isSyncDue = false
  private isSteering = false
  private isSubscriptionNew = false
  /** Topics to read in addition to those in the options. */
  private readonly moreTopics = new Set<string>()
  private isReplaced = false

  /** Throws USAGE. */
  constructor(consumer: DrivenConsumer) {
    this.consumer = consumer
    this.settings = settingsOf(consumer)
    this.sureForMs = this.settings.request.sessionTimeoutMs * sureShare
    const { connection, feed } = consumer
    this.requests = new RetryingRequests(connection, (error) => this.warn(error))
    this.partitions = new GroupPartitions(consumer, this.settings.group, (callOf) => this.ask(callOf))
    this.commits = new OffsetCommits(
      (offsets, direction) => this.sendOffsets(offsets, direction),
      (part, problem) => this.notStored(part, problem),
    )
    this.heartbeat = new Heartbeat(connection, {
      confirmed: (askedAtMs) => this.confirmed(askedAtMs),
      mustSync: () => this.syncSoon(),
      failed: (error) => this.handleError(error),
    })
    this.user = {
      // Pushes go to the connection that the last sync came from.
      ready: () => {
        this.heartbeat.reconnected()
        this.syncSoon()
      },
      lost: () => {},
      refused: () => {},
      tick: (nowMs) => {
        this.nowMs = nowMs
        this.heartbeat.tick(nowMs, !feed.parts.some((part) => part.isInHand))
        const longestMs = this.callTimes.longestMs(performance.now())
        if (longestMs > this.settings.request.leaseMs) this.heartbeat.reportHanging(longestMs)
        this.storeSometimes(nowMs)
      },
      pushed: (api, body) => {
        // A new coordinator doesn't know where to push until the member syncs.
        if (api === Api.Leaders) this.syncSoon()
        if (api !== Api.GroupChanged) return
        const { position } = body
        if (readGroupChangedPush(body).memberId === this.memberId) this.syncSoon()
        // Rewind, because the other members on this connection get the same reader.
        body.window(position, body.position + body.remainingBytes)
      },
    }
  }

  async start(): Promise<void> {
    this.consumer.feed.driver = this
    this.consumer.connection.addUser(this.user)
    await this.join()
  }

  // Records that the program is making progress.

  taking(): void {
    this.heartbeat.progress(this.nowMs)
  }

  /**
   * A process that was frozen or could not reach the broker may have lost its partitions. It then syncs before it hands
   * out more records.
   */
  isSure(): boolean {
    // Commit first, because the program may compute for a long time. Read the clock afterwards, because committing
    // takes a while.
    this.storeSometimes(this.nowMs)
    this.nowMs = Date.now()
    if (this.confirmedAtMs === 0 || this.nowMs - this.confirmedAtMs <= this.sureForMs) return true
    this.consumer.feed.hold(true)
    this.syncSoon()
    return false
  }

  /** Takes the time of the request, because the response may have been waiting while the process was frozen. */
  private confirmed(askedAtMs: number): void {
    this.confirmedAtMs = Math.max(this.confirmedAtMs, askedAtMs)
    if (Date.now() - this.confirmedAtMs <= this.sureForMs) this.consumer.feed.hold(false)
    else this.syncSoon()
  }

  private storeSometimes(nowMs: number): void {
    if (this.settings.commit === 'finished' && this.commits.isDue(nowMs))
      this.commits.storeSome(this.held.values(), nowMs)
  }

  async commitAhead({ part, batch }: Taken): Promise<void> {
    // The feed hands out no records of a lost partition.
    await this.storeAt(part, batch.lastOffset + 1)
  }

  async commit(item?: ConsumedPlace): Promise<void> {
    if (item === undefined) return this.commits.storeAll([...this.held.values()])
    const { topic, partition, nextOffset } = item
    const part = [...this.held.values()].find((one) => one.topic === topic && one.partition === partition)
    if (part !== undefined && (await this.storeAt(part, nextOffset))) return
    const message = `the position of ${topic}-${partition} was not stored: another consumer of the group has it now`
    throw new StreamBusError('STALE_MEMBER_EPOCH', message)
  }

  leaveCommitsToTransactions(): TransactionalMember {
    this.settings = { ...this.settings, commit: 'manual' }
    return { identity: () => this.committer, holds: (part) => this.held.get(keyOf(part)) === part }
  }

  private storeAt(part: FeedPart, position: number): Promise<boolean> {
    return this.commits.storeAt(part, position, () => this.held.get(keyOf(part)) === part)
  }

  // Requests.

  private ask<Response>(callOf: () => Call<Response>, signal = this.ending.signal): Promise<Response> {
    return this.requests.ask(callOf, signal)
  }

  private get identity(): { group: string; memberId: string; memberEpoch: number } {
    return { group: this.settings.group, memberId: this.memberId, memberEpoch: this.memberEpoch }
  }

  private get committer(): GroupMember['identity'] {
    return { ...this.identity, memberEpoch: Math.max(this.memberEpoch, this.rewoundEpoch) }
  }

  private async sendOffsets(
    ...[offsets, direction]: Parameters<OffsetCommits['send']>
  ): ReturnType<OffsetCommits['send']> {
    const { memberId } = this
    const { connection } = this.consumer
    let sentEpoch = 0
    try {
      const sent = this.ask<CommitOffsetsResponse & { readonly memberEpoch?: number }>(() => {
        // These offsets belong to the previous member id.
        if (this.memberId !== memberId) throw new StreamBusError('STALE_MEMBER_EPOCH', 'the member has joined again')
        const request = { ...this.committer, offsets }
        sentEpoch = request.memberEpoch
        // A frozen broker may forward this commit long after later commits have arrived through another broker.
        if (direction === 'back') return rewindOffsets(request)
        return (connection.isInCluster ? advanceOffsets : commitOffsets)(request)
      }, this.gone.signal)
      connection.flush()
      const { problems, memberEpoch = 0 } = await sent
      if (memberEpoch <= sentEpoch || this.memberId !== memberId) return problems
      this.rewoundEpoch = memberEpoch
      // An attempt whose answer was lost has raised the epoch, or the group has. Other refusals just come again.
      const refused = new Set(problems.map(keyOf))
      const again = offsets.filter((one) => refused.has(keyOf(one)))
      return again.length > 0 ? this.sendOffsets(again, direction) : problems
    } catch (error) {
      if (this.memberId === memberId) this.handleError(StreamBusError.from(error))
      throw error
    }
  }

  private warn(warning: StreamBusError): void {
    warn(this.consumer.options, warning)
  }

  /** Handles an error that any request may return, such as the group having removed this member. */
  private handleError(error: StreamBusError): void {
    if (error.name === 'FENCED_INSTANCE_ID') this.consumer.feed.fail(this.explained(error))
    if (!fencedErrors.has(error.name)) return
    this.fencedBy = error
    this.syncSoon()
  }

  private explained(cause: unknown): unknown {
    if (!StreamBusError.is(cause) || cause.name !== 'FENCED_INSTANCE_ID') return cause
    this.isReplaced = true
    return replacedError(this.settings, cause)
  }

  // Membership.

  private join(): Promise<void> {
    this.joining = this.joinNow()
    return this.joining
  }

  /** Adds a topic to the subscription, whether the member has joined or is still joining. */
  alsoRead(topic: string): void {
    if (this.settings.request.topics.includes(topic) || this.moreTopics.has(topic)) return
    this.moreTopics.add(topic)
    this.isSubscriptionNew = true
    this.consumer.feed.setMayEnd(false)
    this.syncSoon()
  }

  private async joinNow(): Promise<void> {
    const { settings, moreTopics } = this
    const topics = [...settings.request.topics, ...moreTopics]
    const request = { ...settings.request, topics, memberId: this.memberId }
    this.isSubscriptionNew = false
    // The topics that the response will name are looked up in parallel.
    const askedAtMs = Date.now()
    const joined = this.ask(() => joinGroup(request), this.gone.signal).then((answer) => {
      this.memberEpoch = answer.memberEpoch
      return answer
    })
    this.joined = joined
    const [{ heartbeatMs, assigned }] = await Promise.all([
      joined,
      this.partitions.requireTopics([...moreTopics]),
      this.heartbeat.prepare(),
    ])
    if (this.ending.signal.aborted) return this.heartbeat.end()
    this.heartbeat.stop()
    this.heartbeat.start(this.identity, heartbeatMs)
    this.confirmed(askedAtMs)
    await this.adopt(assigned)
    // The join response doesn't say whether more partitions will follow.
    if (this.consumer.feed.isUntilEnd) this.syncSoon()
  }

  private syncSoon(): void {
    this.isSyncDue = true
    if (!this.isSteering) void this.steer()
  }

  private syncLater(timeMs: number): void {
    setTimeout(() => {
      if (!this.ending.signal.aborted) this.syncSoon()
    }, timeMs)
  }

  /** Applies membership changes one at a time. Never rejects. */
  private async steer(): Promise<void> {
    this.isSteering = true
    try {
      await this.joining
      while (this.isSyncDue && !this.ending.signal.aborted) {
        this.isSyncDue = false
        if (this.fencedBy !== undefined) await this.joinAgain(this.fencedBy)
        else if (this.isSubscriptionNew) await this.join()
        else await this.syncOrBeFenced()
      }
    } catch (error) {
      if (!this.ending.signal.aborted) this.consumer.feed.fail(this.explained(error))
    } finally {
      this.isSteering = false
    }
  }

  private async syncOrBeFenced(): Promise<void> {
    try {
      await this.sync()
    } catch (error) {
      if (!StreamBusError.is(error) || !fencedErrors.has(error.name)) throw error
      this.handleError(error)
    }
  }

  private async sync(): Promise<void> {
    const { feed } = this.consumer
    const owned = Array.from(this.held.values(), ({ topicId, partition }) => ({ topicId, partition }))
    const askedAtMs = Date.now()
    const answer = await this.ask(() => syncGroup({ ...this.identity, owned }))
    // After a commit backwards, the coordinator frees nothing until a sync has the new epoch.
    if (this.rewoundEpoch > this.memberEpoch && answer.revoked.length > 0) this.syncSoon()
    this.memberEpoch = answer.memberEpoch
    this.heartbeat.setEpoch(answer.memberEpoch)
    this.confirmed(askedAtMs)
    const revoked = new Set(answer.revoked.map(keyOf))
    const ours = new Set([...answer.assigned.map(keyOf), ...revoked])
    await this.lose([...this.held].filter(([key]) => !ours.has(key)))
    const toGive = [...this.held].filter(([key]) => revoked.has(key) && !this.leaving.has(key))
    if (toGive.length > 0) void this.handOver(toGive)
    await this.adopt(answer.assigned.filter((one) => !revoked.has(keyOf(one))))
    if (!feed.isUntilEnd) return
    // The response says nothing about a topic that was added in the meantime.
    const hasAll = answer.isStable && this.leaving.size === 0 && !this.isSubscriptionNew
    feed.setMayEnd(hasAll)
    // Poll, because there is no notification when the group becomes stable without a change for this member.
    if (!hasAll) this.syncLater(settledPollMs)
  }

  /** Gives partitions to others when the program is done with them. Never rejects. */
  private async handOver(given: readonly (readonly [string, FeedPart])[]): Promise<void> {
    const parts = given.map(([, part]) => part)
    await this.letGo(given)
    const isOurs = given.every(([key, part]) => this.held.get(key) === part)
    if (this.ending.signal.aborted || !isOurs) return
    try {
      await this.invokeCallback('onRevoked', parts)
    } catch (error) {
      return this.consumer.feed.fail(error)
    }
    try {
      if (this.settings.commit !== 'manual') await this.commits.storeAll(parts)
    } catch {
      // The member was fenced or the consumer has ended. The next owner starts at the last committed offset.
    }
    for (const [key, part] of given) if (this.held.get(key) === part) this.held.delete(key)
    this.syncSoon()
  }

  private async letGo(given: readonly (readonly [string, FeedPart])[]): Promise<void> {
    const { feed } = this.consumer
    await Promise.all(
      given.map(async ([key, part]) => {
        const isFree = this.leaving.get(key) ?? feed.letGo(part)
        this.leaving.set(key, isFree)
        await isFree
        this.leaving.delete(key)
      }),
    )
  }

  /**
   * Drops partitions that other members may already own. They will repeat any work that the program still does on them.
   */
  private async lose(lost: readonly (readonly [string, FeedPart])[]): Promise<void> {
    if (lost.length === 0) return
    for (const [key] of lost) this.held.delete(key)
    void this.letGo(lost)
    await this.invokeCallback(
      'onLost',
      lost.map(([, part]) => part),
    )
  }

  private async joinAgain(error: StreamBusError): Promise<void> {
    const { feed } = this.consumer
    // Without partitions, the feed would otherwise appear to have read everything.
    feed.setMayEnd(false)
    this.heartbeat.stop()
    this.warn(fencedWarning(this.settings.group, error))
    await this.lose([...this.held])
    // Clear this only here, because more requests of the old member may have failed in the meantime.
    this.fencedBy = undefined
    this.memberId = newMemberId()
    this.memberEpoch = this.rewoundEpoch = 0
    // Wait first, because a program that still hangs would block the partitions that it is assigned next.
    await Promise.all(this.leaving.values())
    await (feed.isClosed ? this.leave() : this.join())
  }

  private async invokeCallback(
    what: 'onAssigned' | 'onRevoked' | 'onLost',
    parts: readonly TopicPartition[],
  ): Promise<void> {
    const callback = this.consumer.options[what]
    if (callback === undefined || parts.length === 0) return
    await callback(parts.map(({ topic, partition }) => ({ topic, partition })))
  }

  // New partitions.

  private async adopt(assigned: readonly AssignedPartition[]): Promise<void> {
    const { feed } = this.consumer
    const added = assigned.filter((one) => !this.held.has(keyOf(one)) && this.isFree(one))
    if (added.length === 0) return
    const places = await this.partitions.placesOf(added)
    // A partition that is not known yet is not held, so the next sync response assigns it again.
    if (places.length < added.length) this.syncLater(unknownTopicMs)
    const stored = new Map(added.map((one) => [keyOf(one), one]))
    await this.storeStarts(places, stored)
    await this.invokeCallback(
      'onAssigned',
      places.map(({ info, partition }) => ({ topic: info.name, partition })),
    )
    for (const part of feed.add(places)) {
      const key = keyOf(part)
      const { offset, metadata } = stored.get(key)!
      part.ahead = finishedAhead(offset, metadata)
      this.commits.isStored(part, offset, metadata)
      this.held.set(key, part)
    }
  }

  /**
   * Commits the offsets that `from` resolves to now. Otherwise the next consumer would resolve it differently and miss
   * the records in between.
   */
  private async storeStarts(
    places: readonly FeedPlace[],
    stored: ReadonlyMap<string, AssignedPartition>,
  ): Promise<void> {
    const starts = places
      .map(({ info: { topicId }, partition, startOffset: offset }) => ({
        topicId,
        partition,
        offset,
        leaderEpoch: -1,
        metadata: '',
      }))
      .filter((start) => start.offset >= 0 && stored.get(keyOf(start))!.offset < 0)
    if (starts.length === 0) return
    // This fails if the member was fenced or has ended, which `sendOffsets` has already handled.
    await this.sendOffsets(starts, 'forward').catch(() => {})
  }

  /**
   * Returns false if the program is still working on the partition from an earlier assignment. A sync follows when it
   * is done.
   */
  private isFree(one: AssignedPartition): boolean {
    const busy = this.leaving.get(keyOf(one))
    if (busy !== undefined) void busy.then(() => this.syncSoon())
    return busy === undefined
  }

  // Partition failures.

  topicGone(topic: string, error: StreamBusError): void {
    const gone = [...this.held].filter(([, part]) => part.topic === topic)
    if (gone.length === 0) return
    this.warn(topicGoneWarning(error))
    this.lose(gone).then(
      () => this.syncSoon(),
      (thrown: unknown) => this.consumer.feed.fail(thrown),
    )
  }

  /** Called when retention removed records before the group read them, or the partition lost its tail. */
  outOfRange(part: FeedPart): void {
    if (part.isSeeking) return
    part.isSeeking = true
    continueInRange(this.consumer.feed, part, this.settings.group)
      .then(
        (warning) => this.warn(warning),
        // The broker's next response leads here again.
        () => {},
      )
      .finally(() => {
        part.isSeeking = false
      })
  }

  private notStored(part: FeedPart, problem: StreamBusError): void {
    if (problem.name === 'STALE_MEMBER_EPOCH') this.syncSoon()
    else this.warn(notStoredWarning(part, problem))
  }

  // Leaving.

  leave(): Promise<void> {
    this.left ??= this.leaveNow()
    return this.left
  }

  private async leaveNow(): Promise<void> {
    const { connection } = this.consumer
    const { signal } = this.gone
    const ended = new StreamBusError('USAGE', 'the consumer has ended', { remedy: 'Make another.' })
    const limit = setTimeout(() => this.gone.abort(ended), leaveTimeoutMs)
    this.ending.abort(ended)
    try {
      // Wait for a join in flight, because the coordinator may already have registered the member.
      await this.joined?.catch(() => {})
      const parts = [...this.held.values()]
      await this.invokeFinalCallback(parts)
      // Another member has taken this one's place.
      if (this.isReplaced) return
      if (this.settings.commit !== 'manual') await this.commits.storeAll(parts)
      await this.sayGoodbye(signal)
    } catch (error) {
      if (this.memberEpoch > 0 && connection.state !== 'closed') this.warn(notLeftWarning(this.settings.group, error))
    } finally {
      clearTimeout(limit)
      this.heartbeat.end()
      connection.removeUser(this.user)
    }
  }

  private async sayGoodbye(signal: AbortSignal): Promise<void> {
    try {
      await this.consumer.connection.request(leaveGroup(this.identity), { signal })
    } catch (error) {
      // The request was resent after a lost response, and the member has already left.
      if (!StreamBusError.is(error) || !fencedErrors.has(error.name)) throw error
    }
  }

  /** An error from the program's callback must not prevent the final commit. */
  private async invokeFinalCallback(parts: readonly FeedPart[]): Promise<void> {
    try {
      await this.invokeCallback(this.isReplaced ? 'onLost' : 'onRevoked', parts)
    } catch (error) {
      this.warn(callbackWarning(error))
    }
  }
}

function newMemberId(): string {
  return uuidFromRandom(crypto.getRandomValues(new Uint8Array(16)))
}
