/**
 * The archive worker's link to its broker: it gives the archive its metadata, rings, stores and clock.
 * Runs on: the archive worker. Touches: the port to main, timers.
 */
import { randomBytes } from 'node:crypto'
import { statSync } from 'node:fs'
import { setTimeout as delay } from 'node:timers/promises'
import { type MessagePort, receiveMessageOnPort } from 'node:worker_threads'
import type { ObjectStore } from '#core/archive/object-store.js'
import { PortCalls } from '#core/archive/port-calls.js'
import type * as messages from '#core/archive/worker-messages.js'
import { type Uuid, uuidFromRandom } from '#core/base/bytes/uuid.js'
import type { BrokerConfig } from '#core/base/config/broker-config.js'
import { decodeChanges } from '#core/cluster/metadata/metadata-change.js'
import type { MetadataCommand } from '#core/cluster/metadata/metadata-command.js'
import { MetadataImage } from '#core/cluster/metadata/metadata-image.js'
import { type Holder, replicaRoleOf } from '#core/cluster/placement/replica-role.js'
import type { BackgroundBudget } from '#core/threads/mailbox/background-budget.js'
import { openBackgroundBudget } from '../shared/background-budget.js'
import { openBrokerClock } from '../shared/broker-clock.js'
import { ArchiveNode } from './archive-node.js'
import { ChunkCache } from './chunk-cache.js'
import type { ArchiveClock, ArchiveHost } from './host.js'
import { type Rings, ShardLogs } from './shard-logs.js'
import { type OnRequest, openStore } from './stores/open-store.js'
import { TieredReads } from './tiered-reads.js'
import type { RegistryCopies, RegistryCopy } from '#core/wire/schemas/registry-rows.js'

export class ArchiveThread implements ArchiveHost {
  readonly config: BrokerConfig
  readonly clock: ArchiveClock
  readonly logs: ShardLogs
  readonly budget: BackgroundBudget
  readonly key: Uint8Array | undefined
  private readonly port: MessagePort
  private readonly holder: Holder
  private readonly dataDevice: number
  private readonly calls: PortCalls<messages.MainTask, messages.WorkerCall>
  private readonly node: ArchiveNode
  private readonly cache: ChunkCache
  private readonly tiers: TieredReads
  private readonly counters: messages.ArchiveCounters = {
    requests: {},
    requestMs: 0,
    bytes: { up: 0, down: 0 },
    cacheReads: { hit: 0, miss: 0, failed: 0 },
  }
  /** A step that is retried may fail in the same way many times a second. */
  private readonly reportedBugs = new Set<string>()
  private current: MetadataImage
  private leads = false
  private isReviewDue = false

  constructor(settings: messages.ArchiveSettings & Rings, port: MessagePort) {
    const { config, dataFolder } = settings
    const clock = openBrokerClock(settings.clock)
    this.config = config
    this.port = port
    this.holder = settings.holder
    this.current = MetadataImage.parse(new Uint8Array(settings.image))
    this.key = settings.key
    this.dataDevice = statSync(dataFolder).dev
    this.budget = openBackgroundBudget(settings.backgroundBudget)
    this.clock = {
      timeMs: () => clock.timeMs(),
      trustedMs: () => clock.forExpiry(clock.timeMs()),
      steadyMs: () => performance.now(),
      sleep: (durationMs) => delay(durationMs),
    }
    this.logs = new ShardLogs(
      settings,
      (message) => this.post(message),
      (id) => this.newestImage().partitionById(id) !== undefined,
    )
    this.calls = new PortCalls(
      (message) => this.post(message),
      ({ call, args }) => this.node.serve(call, args),
    )
    this.node = new ArchiveNode(this)
    this.cache = new ChunkCache(this, this.node.archives.own.objects, `${dataFolder}/cache`, this.counters.cacheReads)
    this.tiers = new TieredReads(this, this.node.archives, this.cache)
    this.node.onCatalog = (catalog) => (this.tiers.catalog = catalog)
    this.node.readProblems = () => this.tiers.problems()
  }

  start(): void {
    this.port.on('message', (message: messages.ToArchiveWorker) => this.receive(message))
    setInterval(() => this.everySecond(), 1000)
    this.everySecond()
  }

  private everySecond(): void {
    this.node.review()
    this.cache.shrink()
    this.post({ kind: 'counters', counters: this.counters })
  }

  private receive(message: messages.ToArchiveWorker): void {
    switch (message.kind) {
      case 'archiveQuestion':
        return void this.tiers.answer(message)
      case 'config':
        return void Object.assign(this.config, message.config)
      case 'changes':
        for (const change of decodeChanges(message.changes)) this.current.apply(change)
        return this.reviewSoon()
      case 'image':
        this.current = MetadataImage.parse(new Uint8Array(message.image))
        return this.reviewSoon()
      case 'leader':
        this.leads = message.isLeader
        return this.node.review()
      case 'call':
      case 'answer':
      case 'refusal':
        return this.calls.receive(message)
    }
  }

  /** A review looks at all topics, so changes are gathered. */
  private reviewSoon(): void {
    if (this.isReviewDue) return
    this.isReviewDue = true
    setTimeout(
      () => {
        this.isReviewDue = false
        this.node.review()
      },
      2 + this.current.topics.length / 100,
    )
  }

  private newestImage(): MetadataImage {
    for (let next = receiveMessageOnPort(this.port); next !== undefined; next = receiveMessageOnPort(this.port)) {
      const message = next.message as messages.ToArchiveWorker
      if (message.kind === 'changes' || message.kind === 'image') this.receive(message)
      else queueMicrotask(() => this.receive(message))
    }
    return this.current
  }

  private post(message: messages.FromArchiveWorker): void {
    this.port.postMessage(message)
  }

  // ---- ArchiveHost

  // Main answers with the results of the registry's own methods.
  readonly schemas = {
    read: (known: string | undefined) => this.calls.call({ task: 'readSchemas', known }),
    write: (copy: RegistryCopy) => this.calls.call({ task: 'writeSchemas', copy }),
  } as RegistryCopies

  image(): MetadataImage {
    return this.current
  }

  isLeader(): boolean {
    return this.leads
  }

  holds(partitionId: number): boolean {
    const place = this.current.partitionById(partitionId)
    const role = place && replicaRoleOf(this.current, place, this.holder)
    return role === 'only' || role === 'member'
  }

  newId(): Uuid {
    return uuidFromRandom(randomBytes(16))
  }

  async change(command: MetadataCommand): Promise<void> {
    await this.calls.call({ task: 'change', command })
  }

  ask(brokerId: number, call: string, args: unknown, timeoutMs: number): Promise<unknown> {
    return this.calls.call({ task: 'ask', brokerId, call, args, timeoutMs })
  }

  coordinate(partitionId: number, api: number, body: Uint8Array): Promise<Uint8Array> {
    return this.calls.call({ task: 'coordinate', partitionId, api, body }) as Promise<Uint8Array>
  }

  async createGroupsTopic(): Promise<void> {
    await this.calls.call({ task: 'createGroupsTopic' })
  }

  openStore(url: string, setting: string): ObjectStore {
    const { counters } = this
    const count: OnRequest = (method, isOk, sizeBytes, durationMs) => {
      const key = `${method} ${isOk ? 'ok' : 'failed'}`
      counters.requests[key] = (counters.requests[key] ?? 0) + 1
      counters.requestMs += durationMs
      counters.bytes[method === 'put' ? 'up' : 'down'] += sizeBytes
    }
    return openStore(url, setting, count, this.dataDevice, (message) => this.log('warn', `archive: ${message}`))
  }

  publish(report: messages.ArchiveReport): void {
    this.post({ kind: 'report', report })
  }

  log(level: 'info' | 'warn', message: string): void {
    this.post({ kind: 'log', level, message })
  }

  /** The thread keeps running, because tiered reads and the operator's commands need it. */
  reportBug({ message, stack }: Error): void {
    if (this.reportedBugs.has(message)) return
    this.reportedBugs.add(message)
    this.post({ kind: 'log', level: 'error', message: `archive: a bug has stopped a step; please report it: ${stack}` })
  }
}
