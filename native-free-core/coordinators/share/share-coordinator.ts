/**
 * The part of a group coordinator that keeps work queues, which Kafka calls share groups.
 * Runs on: shard workers, tests. Touches: nothing outside. It follows the contract in ../common/machine.ts.
 *
 * What a scan has found is not stored at once. It can be found again, so it waits for the next change that must be
 * stored, which is usually the take of those jobs. That saves a job one synced write on its way to a worker.
 */
import { alignedWaitMs } from '#core/base/clock/long-wait.js'
import { ByteReader } from '#core/base/bytes/byte-reader.js'
import { queueLimits } from '#core/base/config/queue-limits.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { regionOf } from '#core/cluster/metadata/archive-image.js'
import type { TopicImage } from '#core/cluster/metadata/metadata-image.js'
import type { GroupInfo } from '#core/wire/protocol/codecs.generated.js'
import { Grant } from '../common/grant.js'
import type { MachineRecord, MachineReply, MachineRequest, TopicView } from '../common/machine.js'
import { shown } from '../common/names.js'
import { encode } from '../common/shapes.js'
import type { SharedBudget } from '../common/shared-budget.js'
import { Deadlines } from '../group/deadlines.js'
import { refusals } from '../group/refusals.js'
import { AdminRequests, requireIdle } from './admin-requests.js'
import { Descriptions } from './descriptions.js'
import { FeedOrders } from './feed-orders.js'
import { hasWork, Locks } from './locks.js'
import { Members } from './members.js'
import { type Answered, type Asked, type ShareMessageName, shareMessages } from './messages.js'
import { restoreApis, RestoreRequests } from './restore-requests.js'
import { never, ShareGroup } from './share-group.js'
import type { ShareParts } from './share-parts.js'
import { StoredQueues } from './share-records.js'
import { Watchers } from './watchers.js'

/** A handler returns undefined if it answers later. */
type Handlers = {
  readonly [Name in ShareMessageName]: (asked: Asked<Name>, request: MachineRequest) => Answered<Name> | undefined
}

export interface ShareHost {
  readonly topics: TopicView
  readonly clock: ShareParts['clock']
  readonly budget: SharedBudget
  isConsumerGroup(id: string): boolean
  reply(reply: MachineReply): void
}

const names = new Map(Object.entries(shareMessages).map(([name, { api }]) => [api, name as ShareMessageName]))
/** These change nothing that must be stored before their answer. */
const deferring = new Set<ShareMessageName>(['scanned', 'orders', 'watch', 'renew', 'describe', 'list', 'explain'])
/** The messages that a standby and a fenced cluster answer. */
export const shareApisOutsidePrimary = (
  ['describe', 'list', 'explain', 'settings', 'configured', 'orders', 'scanned', 'lettersStored'] as const
)
  .map((name) => shareMessages[name].api)
  .concat(restoreApis)
const storeAfterMs = 1000
const storeAfterBytes = 64 * 1024
/** A tick ends once it has looked at this many windows, which takes a few milliseconds. */
const windowsPerTick = 1000
/** The wall clock may jump, so times that depend on it are looked at this often. */
const longestSleepMs = 5000
const listedPerPage = 200

export class ShareCoordinator implements ShareParts {
  readonly topics: TopicView
  readonly clock: ShareParts['clock']
  readonly budget: SharedBudget
  private readonly host: ShareHost
  private readonly groups = new Map<string, ShareGroup>()
  /** The queues that the current call concerns. */
  private readonly active = new Set<ShareGroup>()
  private readonly unstored = new Set<ShareGroup>()
  /** The queues that have yet to look at the metadata. */
  private readonly outdated = new Set<ShareGroup>()
  private readonly deadlines = new Deadlines<ShareGroup>()
  private readonly locks = new Locks(this)
  private readonly orders = new FeedOrders(this, this.locks)
  private readonly watchers = new Watchers(this)
  private readonly members = new Members(this)
  private readonly admin = new AdminRequests(this)
  private readonly descriptions = new Descriptions(this)
  private readonly restores = new RestoreRequests(this, this.groups)
  private stored = new StoredQueues()
  private notes: string[] = []
  private storeAtMs = never
  private mustStore = false

  private readonly handlers: Handlers = {
    open: (asked, { principal }) => this.admin.open(asked, principal),
    configure: (asked, { principal }) => ({
      entries: this.admin.configure(this.findOrMake(asked.group, principal), asked),
    }),
    settings: ({ group }) => ({ entries: this.find(group)?.facts.entries ?? {}, exists: this.has(group) }),
    take: (asked) => {
      const answer = this.locks.take(asked)
      if (asked.watcher !== 0) this.watchers.add(asked.watcher, this.named(asked.group))
      // An empty take must not store what a scan for another queue has just found.
      this.mustStore = answer.taken.length > 0 || answer.stale.length < asked.settlements.length
      return answer
    },
    renew: (asked) => this.locks.renew(asked),
    leave: (asked) => this.locks.leave(asked),
    watch: ({ watcher }, { callId }) => {
      this.watchers.await(watcher, callId)
      return undefined
    },
    heartbeat: (asked, { principal }) => this.members.heartbeat(asked, principal),
    orders: (asked, { callId }) => {
      this.orders.await(asked, callId, this.groups.values())
      return undefined
    },
    scanned: (asked) => {
      this.mustStore = this.orders.scanned(asked)
      return {}
    },
    lettersStored: (asked) => {
      this.orders.lettersStored(asked)
      return {}
    },
    describe: ({ group, visible }) => this.descriptions.describe(this.named(group), visible.requireIn(this.topics)),
    configured: () =>
      [...this.groups.values()].flatMap(({ id, facts }) => (Object.keys(facts.entries).length > 0 ? id : [])),
    list: (asked) => this.list(asked),
    explain: (asked) => this.descriptions.explain(asked),
    reset: (asked, { principal }) => this.admin.reset(asked, principal),
    forget: (asked) => this.admin.forget(asked),
    sendBack: (asked) => this.orders.sendBack(asked),
    reopen: (asked) => this.admin.reopen(asked),
  }

  constructor(host: ShareHost) {
    this.host = host
    this.topics = host.topics
    this.clock = host.clock
    this.budget = host.budget
  }

  // ---- for the group coordinator

  /** Returns the encoded response, or undefined if it is sent later. */
  answer(request: MachineRequest): Uint8Array | undefined {
    if (restoreApis.includes(request.api)) {
      this.mustStore = true
      return this.restores.answer(request)
    }
    const name = names.get(request.api)
    if (name === undefined) throw new StreamBusError('INVALID_REQUEST', `no coordinator serves message ${request.api}`)
    return this.handle(name, request)
  }

  private handle<Name extends ShareMessageName>(name: Name, request: MachineRequest): Uint8Array | undefined {
    const message = shareMessages[name]
    const asked = message.request.read(new ByteReader(request.body))
    this.mustStore = !deferring.has(name)
    const answer = this.handlers[name](asked, request)
    return answer === undefined ? undefined : encode(message.response, answer)
  }

  all(): Iterable<ShareGroup> {
    return this.groups.values()
  }

  has(id: string): boolean {
    return this.groups.get(id)?.facts.exists === true
  }

  /** The first `count` queues by name. An empty `after` comes before all names. */
  infos(prefix: string, after: string, count: number, visible: Grant): GroupInfo[] {
    return this.sorted(prefix, after, count, visible).map((group) => {
      return {
        group: group.id,
        state: group.hasWorkers ? 'Stable' : 'Empty',
        members: group.workerCount,
        kind: 'share',
      }
    })
  }

  delete(id: string): void {
    const group = this.named(id)
    requireIdle(group)
    group.delete()
    this.mustStore = true
  }

  get nextDeadlineMs(): number {
    if (this.outdated.size > 0) return this.clock.steadyMs
    return Math.min(this.deadlines.nextMs, this.watchers.deadlineMs, this.storeAtMs)
  }

  /** Serves queues until one has much to store. */
  tick(): void {
    const { nowMs, steadyMs } = this.clock
    if (this.watchers.deadlineMs <= steadyMs) this.watchers.tick()
    let left = windowsPerTick
    for (const group of this.outdated) {
      this.outdated.delete(group)
      left -= 1 + group.windowCount
      if (this.follow(group) || left <= 0) return
    }
    while (left > 0) {
      const group = this.deadlines.takeDue(steadyMs)?.subject
      if (group === undefined) return
      left -= 1 + group.windowCount
      group.deadlineMs = never
      if (this.find(group.id) !== group) continue
      for (const window of group.windows()) {
        window.endBackoffs(nowMs)
        group.touched.add(window)
      }
      // Its review may order letters, which can be much to store.
      if (group.letters.ticket === 0 && group.hasDying) left = 0
      // Workers can't reach a cluster that isn't the primary, so their silence means nothing.
      if (group.expiryMs > steadyMs || !this.isPrimary) continue
      const { unstoredBytes, members } = group
      const memberCount = members.size
      this.members.expire(group)
      this.locks.expireLocks(group)
      this.mustStore = group.unstoredBytes > unstoredBytes || members.size < memberCount
      if (this.mustStore) return
    }
  }

  topicsChanged(): void {
    for (const group of this.groups.values()) this.outdated.add(group)
  }

  /** Drops deleted topics, and adds new partitions and subscribed topics. Returns true if that changed anything. */
  private follow(group: ShareGroup): boolean {
    if (this.find(group.id) !== group) return false
    const before = [...group.topics.keys(), group.windowCount].join()
    for (const [topicId, [first]] of group.topics) {
      const topic = this.topics.topicById(topicId)
      if (topic !== undefined) group.addTopic(topic, this.clock.nowMs)
      // Ids are never reused, so it was deleted. An id that this broker doesn't know yet belongs to a newer topic.
      else if (first!.partitionId < (this.topics.nextPartitionId ?? never)) group.dropTopic(topicId)
    }
    for (const topic of this.members.topicsOf(group)) group.addTopic(topic, this.clock.nowMs)
    for (const window of group.windows()) group.touched.add(window)
    return (this.mustStore = before !== [...group.topics.keys(), group.windowCount].join())
  }

  /** Returns false if the record belongs to no queue. */
  load(key: Uint8Array, value: Uint8Array | null): boolean {
    return this.stored.load(key, value)
  }

  finishLoading(): void {
    for (const [id, stored] of this.stored.queues) {
      if (stored.facts === undefined) continue
      const group = new ShareGroup(id, stored.facts)
      group.load(stored, this.clock.steadyMs)
      this.groups.set(id, group)
      this.active.add(group)
    }
    this.stored = new StoredQueues()
    this.topicsChanged()
  }

  /** Ends a call: sends notices and orders, and returns what to store. */
  finishCall(): { records: MachineRecord[]; notes: string[] } | undefined {
    if (this.active.size === 0 && this.unstored.size === 0) {
      this.orders.send()
      return undefined
    }
    for (const group of this.active) this.finishWith(group)
    this.active.clear()
    this.orders.send()
    let unstoredBytes = 0
    for (const group of this.unstored) unstoredBytes += group.unstoredBytes
    const { steadyMs } = this.clock
    const isDue = this.mustStore || unstoredBytes >= storeAfterBytes || this.storeAtMs <= steadyMs
    this.mustStore = false
    if (!isDue && this.unstored.size > 0) this.storeAtMs = Math.min(this.storeAtMs, steadyMs + storeAfterMs)
    return isDue ? { records: this.takeRecords(), notes: this.notes.splice(0) } : undefined
  }

  private finishWith(group: ShareGroup): void {
    const { nowMs, steadyMs } = this.clock
    // A refused request leaves a new queue without a record.
    if (group.hasUnstored && !group.isDeleted) this.groups.set(group.id, group)
    if (this.groups.get(group.id) !== group) return
    let dueMs = this.isPrimary ? this.orders.review(group) : never
    for (const { backoffs } of group.touched)
      dueMs = Math.min(dueMs, steadyMs + (backoffs.first?.atMs ?? never) - nowMs)
    const lookMs = dueMs === never ? never : Math.min(dueMs, steadyMs + alignedWaitMs(steadyMs, longestSleepMs))
    const nextMs = Math.min(lookMs, this.isPrimary ? group.expiryMs : never)
    group.touched.clear()
    if (group.hasUnstored) this.unstored.add(group)
    if ((group.hasNewWork && hasWork(group)) || group.isDeleted) this.watchers.notify(group)
    group.hasNewWork = false
    const heapBytes = group.isDeleted ? 0 : group.heapBytes
    this.budget.take(group.facts.payer, heapBytes - group.chargedBytes)
    group.chargedBytes = heapBytes
    if (group.isDeleted) this.groups.delete(group.id)
    else if (nextMs < group.deadlineMs) {
      group.deadlineMs = nextMs
      this.deadlines.watch(group, group.id)
    }
  }

  /** Returns the records of all changes. A checkpoint's slice must follow them, because it shows their result. */
  takeRecords(): MachineRecord[] {
    const records = [...this.unstored].flatMap((group) => group.takeRecords())
    this.unstored.clear()
    this.storeAtMs = never
    return records
  }

  *liveRecords(): Generator<MachineRecord> {
    for (const group of this.groups.values()) yield* group.liveRecords()
  }

  /** A backoff that has ended is not stored again, so it counts as ready here. */
  dump(): string[] {
    return Array.from(this.groups.values(), (group) => {
      const windows = Array.from(group.windows(), ({ topicId, partition, cursors, runs }) => {
        const rows = runs.all().map(({ state, worker, lock, takeNumber, ...run }) => {
          const { offset, count, rank, timeMs, atMs, attempts, losses, keyHash, isBatch, isAlone, reason } = run
          const held = state === 'locked' ? [worker, lock, takeNumber] : state === 'dying'
          return [offset, count, rank, timeMs, atMs, attempts, losses, keyHash, isBatch, isAlone, reason, held]
        })
        return JSON.stringify([topicId, partition, sorted(cursors), rows])
      })
      const members = Array.from(group.members, ([id, { facts }]) => JSON.stringify([id, sorted(facts)]))
      return JSON.stringify([group.id, sorted(group.facts), sorted(group.totals), windows.sort(), members.sort()])
    })
  }

  close(): void {
    for (const group of this.groups.values()) this.budget.take(group.facts.payer, -group.chargedBytes)
  }

  private get isPrimary(): boolean {
    return regionOf(this.topics).role === 'primary'
  }

  private sorted(prefix: string, after: string, count: number, visible: Grant): ShareGroup[] {
    const ids = [...this.groups.keys()].filter((id) => id > after && id.startsWith(prefix) && this.has(id))
    const found: ShareGroup[] = []
    for (const id of ids.sort()) if (found.length < count && visible.allows(id)) found.push(this.groups.get(id)!)
    return found
  }

  private list({ prefix, after, limit, groups, visible }: Asked<'list'>): Answered<'list'> {
    const count = Math.min(limit, listedPerPage)
    const found = this.sorted(prefix, after, count + 1, groups.requireIn(this.topics))
    const topics = visible.requireIn(this.topics)
    return {
      queues: found.slice(0, count).map((one) => this.descriptions.summary(one, topics)),
      hasMore: found.length > count,
    }
  }

  // ---- for the handlers

  find(id: string): ShareGroup | undefined {
    const group = this.groups.get(id)
    if (group !== undefined) this.active.add(group)
    return group
  }

  named(id: string): ShareGroup {
    const group = this.find(id)
    if (group?.facts.exists === true) return group
    this.refuseConsumerGroup(id)
    throw new StreamBusError('GROUP_ID_NOT_FOUND', `there is no queue ${shown(id)}`, {
      remedy: 'Check the name with `streambus queue list`. Opening a queue creates it.',
    })
  }

  prepare(id: string, principal: string): ShareGroup {
    this.refuseConsumerGroup(id)
    return this.findOrMake(id, principal)
  }

  private refuseConsumerGroup(id: string): void {
    if (!this.host.isConsumerGroup(id)) return
    throw new StreamBusError('GROUP_ID_NOT_FOUND', `${shown(id)} is a consumer group, not a queue or share group`, {
      remedy: 'Choose another name for the queue, or delete the consumer group.',
    })
  }

  private findOrMake(id: string, principal: string): ShareGroup {
    const known = this.find(id)
    if (known !== undefined) return known
    if (this.budget.isFullFor(principal)) throw this.budgetExceeded()
    const facts = {
      exists: false,
      hadWorker: false,
      payer: principal,
      epoch: 0,
      entries: {},
      letterSources: Grant.none,
    }
    const group = new ShareGroup(id, facts)
    this.active.add(group)
    return group
  }

  checkSpace(group: ShareGroup, topics: readonly TopicImage[]): void {
    const added = topics.filter(({ topicId }) => !group.topics.has(topicId))
    if (added.length === 0) return
    const count = added.reduce((sum, { partitions }) => sum + partitions.length, group.windowCount)
    if (count > queueLimits.partitions)
      throw refusals.tooMany(`partitions of a queue: ${count}`, queueLimits.partitions)
    if (this.budget.isFullFor(group.facts.payer)) throw this.budgetExceeded()
  }

  private budgetExceeded(): StreamBusError {
    const message = `bytes of queues on this shard: at most ${this.budget.size}, and half of that for one principal`
    return new StreamBusError('GROUP_MAX_SIZE_REACHED', message, {
      remedy: 'Delete unused queues, let workers catch up, or raise shardHeapBytes.',
    })
  }

  reply<Name extends ShareMessageName>(callId: number, name: Name, answer: Answered<Name>): void {
    this.host.reply({ callId, code: 0, message: '', body: encode(shareMessages[name].response, answer) })
  }

  note(line: string): void {
    if (this.notes.length < 10) this.notes.push(line)
  }
}

function sorted(fields: object): [string, unknown][] {
  return Object.entries(fields).sort(([one], [other]) => (one < other ? -1 : 1))
}
