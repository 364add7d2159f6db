/**
 * The workers of one broker: spawned together, started in order, notified of new metadata, and stopped in order.
 * Runs on: main. Touches: worker threads, the shared memory that they are given.
 *
 *   metadata worker says what the folder holds -> the first shard or, after a crash, the sync worker recovers it
 *   -> shards start -> the gateway listens
 *   stop: shards settle everything -> sync worker -> read worker -> metadata worker
 *
 * A worker that dies or sends 'fatal' stops the broker (fail-stop). Acknowledged records are in the journals.
 */
import { peerRingBytes } from '#core/base/config/buffer-sizes.js'
import type { Uuid } from '#core/base/bytes/uuid.js'
import {
  type BrokerConfig,
  readBlockBytes,
  readReplyRingBytes,
  readRequestRingBytes,
} from '#core/base/config/broker-config.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { pageAlignedMemory } from '#core/base/bytes/page-aligned-memory.js'
import { journalPositionsBytes } from '#core/storage/journal/journal-reader.js'
import { createAppendCounter } from '#core/threads/mailbox/append-counter.js'
import type { NeedsReport } from '#core/coordinators/common/holds.js'
import type { ArchiveQuestion, FromArchive, PrimaryHold } from '#core/threads/mailbox/archive-messages.js'
import type { FromCompaction, ToCompaction } from '#core/threads/mailbox/compaction-messages.js'
import { createDeletionProgress } from '#core/threads/mailbox/deletion-progress.js'
import { createRewriteCounter } from '#core/threads/mailbox/rewrite-counter.js'
import type { ShardReport } from '#core/cluster/reports/shard-report.js'
import { largestPeerFrameBytes, type PeerRings } from '#core/threads/mailbox/peer-frames.js'
import { createBoard } from '#core/threads/mailbox/partition-board.js'
import type {
  FromRead,
  FromShard,
  FromSync,
  ReadSettings,
  RecoveryReport,
  RingPair,
  ShardChannel,
  ShardMemory,
  ShardSettings,
  SyncSettings,
  ToRead,
  ToShard,
  ToSync,
  WorkerSettings,
} from '#core/threads/mailbox/control.js'
import { batchWrappingBytes, journalShapeOf, largestBatchBytes } from '#core/base/config/batch-limits.js'
import type { SocketLoan } from '#core/threads/mailbox/socket-loans.js'
import { syncRingBytes } from '#core/threads/mailbox/sync-frames.js'
import type { ReadRings } from '#core/frontend/reads/read-proxy.js'
import type { ThreadMetrics } from '#core/threads/metrics/prometheus.js'
import { createMetricsMemory, MetricsReader, MetricsWriter } from '#core/threads/metrics/shared-metrics.js'
import { createDoorbell, Doorbell } from '#core/threads/ring/doorbell.js'
import { createRing } from '#core/threads/ring/ring.js'
import type { StartWorker, WorkerThread } from '../test-hooks.js'
import { SocketPassing } from './socket-passing.js'
import { workerExecArgv } from './worker-exec-argv.js'

/** What shards need in a cluster. */
export interface FleetCluster {
  readonly storageId: string
  readonly peerDoorbell: SharedArrayBuffer
  onReport(report: ShardReport): void
}

export interface FleetOptions {
  readonly cluster?: FleetCluster | undefined
  readonly config: BrokerConfig
  /** Absolute. */
  readonly dataFolder: string
  readonly shardCount: number
  /** The core to pin each shard to, or undefined for no pinning. */
  readonly cores: readonly number[] | undefined
  readonly startWorker: StartWorker
  readonly diskModule: string | undefined
  /** The process's limit on open files. */
  readonly openFiles: number
  /** How long traces of a deleted topic may remain when little is written. */
  readonly clearAfterMs: number
  /** The newest metadata. */
  shareImage(): SharedArrayBuffer
  /** The main thread's doorbell, which shards and the read thread ring after a reply. */
  readonly mainDoorbell: SharedArrayBuffer
  readonly backgroundBudget?: SharedArrayBuffer
  onFatal(error: StreamBusError): void
  /** Called when a shard stops accepting writes. */
  onOffline(shard: number, error: StreamBusError): void
  /** Called when no shard still refers to a topic deleted in an image up to `version`. */
  onCleared(version: number): void
  onCompaction?(shard: number, message: ToCompaction, reply: (answer: FromCompaction) => void): void
  onArchiveQuestion?(question: ArchiveQuestion): void
  /** Called when a segment read fails. That can be ignored if the partition was deleted. */
  onReadFailed(partitionId: number, message: string): void
  onLog(level: 'debug' | 'info' | 'warn' | 'error', message: string): void
}

/** The channel of a front end in its own thread: its rings to every shard and to the read thread, and its doorbell. */
export interface FrontEndChannel {
  readonly id: number
  readonly doorbell: SharedArrayBuffer
  readonly shards: readonly ShardChannel[]
  readonly reader: ReadRings
  /** The memory for its FrontEndMetrics. */
  readonly metrics: SharedArrayBuffer
}

const largestFrameBytes = largestBatchBytes + batchWrappingBytes

/** The sizes of a front end's rings to each shard, which are powers of two. */
export interface FrontEndRings {
  readonly requestBytes: number
  /** Whether its requests may be as large as the largest batch. */
  readonly writesBatches?: boolean
  readonly replyBytes: number
  /** How many blocks it shares with the read thread. */
  readonly readBlockCount?: number
  /** Heap in addition to what every front end gets. */
  readonly moreHeapBytes?: number
}

/** The worker of a front end. */
export interface FrontEndWorker {
  post(message: unknown): void
  /** Passes one of the worker's sockets to a shard. The worker gets a LoanEnd. */
  lend(loan: SocketLoan): void
  /** Ends the thread, whatever it is doing. */
  close(): void
  /** Like `close`, but notifies the listener as if the thread had crashed. */
  kill(): void
}

export interface FleetStart {
  readonly recovery: RecoveryReport
  /** Median over the shards, in ms. */
  readonly commitLatencyMs: number
}

interface ShardHandle {
  readonly channel: ShardChannel
  readonly worker: WorkerThread
  appliedVersion: number
  clearedVersion: number
}

/** One worker's response to a ping. It never resolves if the worker is stuck. */
export interface WorkerProbe {
  readonly worker: string
  readonly answered: Promise<void>
}

interface VersionWaiter {
  readonly version: number
  resolve(): void
}

/** Small, because a shard keeps its long-lived data in typed arrays and shared memory. */
const maxYoungGenerationSizeMb = 8
/** The young generation of front ends in workers, which hold records briefly. */
const frontEndYoungMb = 16
const frontEndOldMb = 256
const MiB = 1 << 20

export class WorkerFleet {
  readonly channels: readonly ShardChannel[]
  /** Indexed by shard. Empty for a standalone broker. */
  readonly peerRings: PeerRings[] = []
  private readonly options: FleetOptions
  private readonly shards: ShardHandle[] = []
  private readonly syncDoorbell = createDoorbell()
  private readonly appendCounter = createAppendCounter()
  private readonly rewriteCounter = createRewriteCounter()
  private readonly deletionProgress: SharedArrayBuffer
  private readonly syncSettings: SyncSettings
  private sync: WorkerThread | undefined
  private recoveryEnded = Promise.resolve()
  private read: { readonly worker: WorkerThread; readonly doorbell: SharedArrayBuffer } | undefined
  private nextFrontEnd = 1
  readonly sockets: SocketPassing = new SocketPassing({
    channels: () => this.channels,
    send: (shard, message) => this.sendToShard(this.shards[shard]!, message),
    newFrontEnd: () => ({ id: this.nextFrontEnd++, metrics: this.takeMetrics() }),
    hasKafka: () => this.options.config.kafkaPort >= 0,
  })
  /** The metrics of front ends in their own threads, including those that have exited. */
  readonly frontEndMetrics: ThreadMetrics[] = []
  /** The metrics memory of exited front ends. New front ends continue their counters. */
  private readonly freeMetrics: SharedArrayBuffer[] = []
  private readonly frontEnds = new Map<number, WorkerThread>()
  private waiters: VersionWaiter[] = []
  private readonly pings = new Map<number, () => void>()
  private nextPing = 1
  /** Workers that exited on request. */
  private readonly dismissed = new WeakSet<WorkerThread>()
  private readonly causesOfDeath = new WeakMap<WorkerThread, StreamBusError>()
  private stopping = false
  private isTerminated = false

  /** Spawns the shards; they load in parallel and wait for `start`. */
  constructor(options: FleetOptions) {
    this.options = options
    this.deletionProgress = createDeletionProgress(options.shardCount)
    const mailboxes = Array.from({ length: options.shardCount }, () => ({
      requests: createRing(syncRingBytes),
      replies: createRing(syncRingBytes),
      shardDoorbell: createDoorbell(),
    }))
    this.syncSettings = { ...this.commonSettings(), kind: 'sync', doorbell: this.syncDoorbell, shards: mailboxes }
    for (const [shard, mailbox] of mailboxes.entries()) this.shards.push(this.spawnShard(shard, mailbox))
    this.channels = this.shards.map((handle) => handle.channel)
  }

  get backgroundBudget(): SharedArrayBuffer | undefined {
    return this.options.backgroundBudget
  }

  private commonSettings(): WorkerSettings {
    const { config, dataFolder, shardCount, diskModule, openFiles } = this.options
    // Half of the open files are for connections, and each partition with unsynced records needs one.
    const maxOpenFiles = Math.floor(openFiles / 4 / shardCount)
    const storageId = this.options.cluster?.storageId
    return {
      config: { ...config, shards: shardCount },
      dataFolder,
      clusterId: '',
      storageId,
      diskModule,
      maxOpenFiles,
      rewriteCounter: this.rewriteCounter,
    }
  }

  private spawn(name: string, settings: WorkerSettings): WorkerThread {
    const worker = this.options.startWorker(name, {
      name,
      workerData: settings,
      resourceLimits: { maxYoungGenerationSizeMb, maxOldGenerationSizeMb: this.options.config.shardHeapBytes / MiB },
      ...workerExecArgv(),
    })
    // An error comes before the exit that it causes.
    worker.on('error', (error: Error) => this.workerEnded(worker, this.causeOfDeath(name, error)))
    worker.on('exit', (code) => {
      const message = `the ${name} thread ended with code ${code}`
      this.workerEnded(worker, new StreamBusError('UNKNOWN_SERVER_ERROR', message))
    })
    worker.on('message', (message: FromShard | FromSync) => {
      if (message.kind === 'fatal')
        this.options.onFatal(StreamBusError.fromCode(message.code, message.message, message.remedy))
      else if (message.kind === 'log') this.options.onLog(message.level, message.message)
    })
    return worker
  }

  private workerEnded(worker: WorkerThread, cause: StreamBusError): void {
    if (this.causesOfDeath.has(worker)) return
    this.causesOfDeath.set(worker, cause)
    if (!this.stopping && !this.dismissed.has(worker)) this.options.onFatal(cause)
  }

  private causeOfDeath(name: string, error: Error): StreamBusError {
    if ((error as { code?: string }).code !== 'ERR_WORKER_OUT_OF_MEMORY') {
      return new StreamBusError('UNKNOWN_SERVER_ERROR', `the ${name} thread failed: ${error.stack ?? error.message}`)
    }
    const heapMiB = Math.round(this.options.config.shardHeapBytes / MiB)
    return new StreamBusError('OUT_OF_MEMORY', `the ${name} thread ran out of memory: shardHeapBytes is ${heapMiB} MiB`)
  }

  private spawnShard(
    shard: number,
    mailbox: { requests: SharedArrayBuffer; replies: SharedArrayBuffer; shardDoorbell: SharedArrayBuffer },
  ): ShardHandle {
    const { config, shardCount, cores, mainDoorbell, clearAfterMs } = this.options
    const journalShape = journalShapeOf(config, 'journalMemoryBytes', shardCount)
    const volatileShape = journalShapeOf(config, 'volatileMemoryBytes', shardCount)
    const memory: ShardMemory = {
      doorbell: mailbox.shardDoorbell,
      journalMemory: pageAlignedMemory(journalShape.capacityBytes),
      journalPositions: new SharedArrayBuffer(journalPositionsBytes),
      volatileMemory: new SharedArrayBuffer(volatileShape.capacityBytes),
      volatilePositions: new SharedArrayBuffer(journalPositionsBytes),
      metrics: createMetricsMemory('shard'),
      board: createBoard(),
    }
    const requests = createRing(config.requestRingBytes, largestFrameBytes)
    const replies = createRing(config.replyRingBytes)
    const settings: ShardSettings = {
      ...this.commonSettings(),
      ...memory,
      kind: 'shard',
      shard,
      shardCount,
      journalShape,
      volatileShape,
      frontEnds: [{ requests, replies, doorbell: mainDoorbell }],
      appendCounter: this.appendCounter,
      backgroundBudget: this.backgroundBudget,
      deletionProgress: this.deletionProgress,
      syncRequests: mailbox.requests,
      syncReplies: mailbox.replies,
      syncDoorbell: this.syncDoorbell,
      core: cores?.[shard],
      clearAfterMs,
      peerRings: this.createPeerRings(memory.doorbell),
    }
    const versions = { appliedVersion: -1, clearedVersion: -1 }
    const channel = { ...memory, requests, replies }
    const handle: ShardHandle = { channel, worker: this.spawn('shard', settings), ...versions }
    handle.worker.on('message', (message: FromShard) => this.onShardMessage(shard, handle, message))
    return handle
  }

  private createPeerRings(shardDoorbell: SharedArrayBuffer): PeerRings | undefined {
    const peerDoorbell = this.options.cluster?.peerDoorbell
    if (peerDoorbell === undefined) return undefined
    const rings = {
      toPeers: createRing(peerRingBytes, largestPeerFrameBytes),
      fromPeers: createRing(peerRingBytes, largestPeerFrameBytes),
      shardDoorbell,
      peerDoorbell,
    }
    this.peerRings.push(rings)
    return rings
  }

  /** Asks the shards to hand leadership to other brokers. Their reports show when that has happened. */
  handOver(): void {
    for (const handle of this.shards) this.sendToShard(handle, { kind: 'handOver' })
  }

  private onShardMessage(shard: number, handle: ShardHandle, message: FromShard): void {
    if (message.kind === 'applied') {
      handle.appliedVersion = message.version
      this.resolveWaiters()
    } else if (message.kind === 'report') {
      this.options.cluster?.onReport(message.report)
    } else if (message.kind === 'needImage') {
      this.sendToShard(handle, { kind: 'image', image: this.options.shareImage() })
    } else if (message.kind === 'cleared') {
      handle.clearedVersion = message.version
      this.options.onCleared(Math.min(...this.shards.map(({ clearedVersion }) => clearedVersion)))
    } else if (message.kind === 'pong') {
      this.pings.get(message.token)?.()
      this.pings.delete(message.token)
    } else if (message.kind === 'compact' || message.kind === 'swapped') {
      this.options.onCompaction?.(shard, message, (answer) => this.sendToShard(handle, answer))
    } else if (message.kind === 'archiveQuestion') {
      this.options.onArchiveQuestion?.(message)
    } else if (message.kind === 'readPull') {
      if (!this.stopping) this.read ??= this.spawnReader()
      this.sendToReader(message)
    } else if (message.kind === 'loanEnded') {
      this.frontEnds.get(message.frontEnd)?.postMessage(message)
    } else if (message.kind === 'produceSocketEnded') {
      this.sockets.ended(message)
    } else if (message.kind === 'needSync') {
      void this.startSync()
    } else if (message.kind === 'offline') {
      this.options.onOffline(shard, StreamBusError.fromCode(message.code, message.message, message.remedy))
    }
  }

  /** Resolves with the next message of that kind. Rejects if the worker reports a fatal error or exits. */
  private expect<Of extends Message, Kind extends Of['kind']>(
    worker: WorkerThread,
    kind: Kind,
  ): Promise<Extract<Of, { kind: Kind }>> {
    return new Promise((resolve, reject) => {
      const onMessage = (message: Of): void => {
        if (message.kind === kind) finish(() => resolve(message as Extract<Of, { kind: Kind }>))
        else if (message.kind === 'fatal')
          finish(() => reject(StreamBusError.fromCode(message.code, message.message, message.remedy)))
      }
      const onExit = (): void => finish(() => reject(this.causesOfDeath.get(worker)))
      const finish = (settle: () => void): void => {
        worker.off('message', onMessage)
        worker.off('exit', onExit)
        settle()
      }
      worker.on('message', onMessage)
      worker.on('exit', onExit)
      // The worker may have exited before this call.
      if (this.causesOfDeath.has(worker)) onExit()
    })
  }

  private sendToShard(handle: ShardHandle, message: ToShard): void {
    handle.worker.postMessage(message)
    new Doorbell(handle.channel.doorbell).ring()
  }

  /** Waits for the sync worker that ran recovery to exit, because the rings support only one sync worker. */
  private async startSync(): Promise<void> {
    await this.recoveryEnded
    // A worker spawned after the shards are gone would keep the process from exiting.
    if (this.isTerminated) return
    this.sync ??= this.spawn('sync', this.syncSettings)
  }

  private sendToSync(worker: WorkerThread, message: ToSync): void {
    worker.postMessage(message)
    new Doorbell(this.syncDoorbell).ring()
  }

  /** The first shard prepares a folder that was closed cleanly, so no other thread has to be started for it. */
  private async recover(clusterId: Uuid, image: SharedArrayBuffer): Promise<RecoveryReport> {
    const first = this.shards[0]!
    const recovered = this.expect<FromShard, 'recovered'>(first.worker, 'recovered')
    this.sendToShard(first, { kind: 'recover', clusterId, image })
    const { report } = await recovered
    return report ?? this.replay(clusterId, image)
  }

  /** The sync worker replays the journals and then exits, because a broker that writes nothing doesn't need it. */
  private async replay(clusterId: Uuid, image: SharedArrayBuffer): Promise<RecoveryReport> {
    const worker = this.spawn('sync', this.syncSettings)
    this.sync = worker
    const recovered = this.expect<FromSync, 'recovered'>(worker, 'recovered')
    this.sendToSync(worker, { kind: 'recover', clusterId, image })
    const { report } = await recovered
    this.dismissed.add(worker)
    this.recoveryEnded = ended(worker)
    this.sync = undefined
    this.sendToSync(worker, { kind: 'stop' })
    return report
  }

  /** Recovers the folder, then starts all shards with `image`. Throws if recovery or a shard fails. */
  async start(clusterId: Uuid, image: SharedArrayBuffer): Promise<FleetStart> {
    const report = await this.recover(clusterId, image)
    const ready = this.shards.map((handle) => this.expect<FromShard, 'ready'>(handle.worker, 'ready'))
    for (const handle of this.shards) this.sendToShard(handle, { kind: 'start', clusterId, image })
    const latencies = (await Promise.all(ready)).map((message) => message.commitLatencyMs).sort((a, b) => a - b)
    return { recovery: report, commitLatencyMs: latencies[latencies.length >> 1]! }
  }

  tellOfArchive(shard: number, message: FromArchive | PrimaryHold): void {
    this.sendToShard(this.shards[shard]!, message)
  }

  sendNeeds(report: NeedsReport): void {
    for (const handle of this.shards) this.sendToShard(handle, { kind: 'needs', report })
  }

  /** Sends changes of the metadata to all shards. */
  sendChanges(changes: string): void {
    for (const handle of this.shards) this.sendToShard(handle, { kind: 'changes', changes })
  }

  /** Sends the whole metadata to all shards. */
  sendImage(): void {
    const image = this.options.shareImage()
    for (const handle of this.shards) this.sendToShard(handle, { kind: 'image', image })
  }

  /** Resolves when every shard has applied that version or a later one. */
  whenApplied(version: number): Promise<void> {
    if (this.shards.every((handle) => handle.appliedVersion >= version)) return Promise.resolve()
    return new Promise((resolve) => this.waiters.push({ version, resolve }))
  }

  private resolveWaiters(): void {
    const least = Math.min(...this.shards.map((handle) => handle.appliedVersion))
    const done = this.waiters.filter((waiter) => waiter.version <= least)
    this.waiters = this.waiters.filter((waiter) => waiter.version > least)
    for (const waiter of done) waiter.resolve()
  }

  /** Sends the settings that can change at run time to the shards, which keep their own copy. */
  reconfigure(config: BrokerConfig): void {
    const { diskReserveBytes, retentionCheckIntervalMs, producerIdExpirationMs, catchUpBytesPerSecond } = config
    const settings = {
      diskReserveBytes,
      retentionCheckIntervalMs,
      producerIdExpirationMs,
      catchUpBytesPerSecond,
      compactionCheckIntervalMs: config.compactionCheckIntervalMs,
    }
    for (const handle of this.shards) this.sendToShard(handle, { kind: 'settings', settings })
  }

  /** Pings every shard's loop. */
  probe(): WorkerProbe[] {
    return this.shards.map((handle, shard) => {
      const token = this.nextPing++
      const answered = new Promise<void>((resolve) => this.pings.set(token, resolve))
      this.sendToShard(handle, { kind: 'ping', token })
      return { worker: `shard ${shard}`, answered }
    })
  }

  /** Returns the main thread's rings to the read worker, which starts when it is first needed. */
  startReader(): ReadRings {
    return this.openReader(0, this.options.mainDoorbell)
  }

  private openReader(id: number, frontEndDoorbell: SharedArrayBuffer, blockCount = 0): ReadRings {
    const requests = createRing(readRequestRingBytes)
    const replies = createRing(readReplyRingBytes(this.options.config.requestRingBytes), largestFrameBytes)
    const blocks = Array.from({ length: blockCount }, () => new SharedArrayBuffer(readBlockBytes))
    const rings: RingPair = { requests, replies, blocks, doorbell: frontEndDoorbell }
    this.read ??= this.spawnReader()
    this.sendToReader({ kind: 'openFrontEnd', id, rings })
    return { requests, replies, blocks, doorbell: this.read.doorbell }
  }

  private spawnReader(): { readonly worker: WorkerThread; readonly doorbell: SharedArrayBuffer } {
    const doorbell = createDoorbell()
    const settings: ReadSettings = { ...this.commonSettings(), kind: 'read', doorbell, frontEnds: [] }
    const worker = this.spawn('read', settings)
    worker.on('message', (message: FromRead) => {
      if (message.kind === 'pullRead') this.sendToShard(this.shards[message.shard]!, message)
      else this.options.onReadFailed(message.partitionId, message.message)
    })
    return { worker, doorbell }
  }

  private sendToReader(message: ToRead): void {
    if (this.read === undefined) return
    this.read.worker.postMessage(message)
    new Doorbell(this.read.doorbell).ring()
  }

  /** Rings for a front end in a thread of its own. All shards must have started. */
  private openFrontEnd({ requestBytes, writesBatches, replyBytes, readBlockCount }: FrontEndRings): FrontEndChannel {
    const id = this.nextFrontEnd++
    const doorbell = createDoorbell()
    const shards = this.shards.map((handle) => {
      const requests = createRing(requestBytes, writesBatches === true ? largestFrameBytes : 0)
      const rings = { requests, replies: createRing(replyBytes) }
      this.sendToShard(handle, { kind: 'openFrontEnd', id, rings: { ...rings, doorbell } })
      return { ...handle.channel, ...rings }
    })
    return { id, doorbell, shards, reader: this.openReader(id, doorbell, readBlockCount), metrics: this.takeMetrics() }
  }

  private takeMetrics(): SharedArrayBuffer {
    const free = this.freeMetrics.pop()
    if (free !== undefined) return free
    const memory = createMetricsMemory('frontEnd')
    this.frontEndMetrics.push({ owner: 'frontEnd', reader: new MetricsReader(memory) })
    return memory
  }

  /**
   * Starts a front end in a worker, which may end at any time without harm to the broker. `settingsOf` returns the
   * worker's data.
   */
  startFrontEnd(
    name: string,
    rings: FrontEndRings,
    settingsOf: (channel: FrontEndChannel) => object,
    listener: { received(message: unknown): void; ended(): void },
  ): FrontEndWorker {
    const channel = this.openFrontEnd(rings)
    const maxOldGenerationSizeMb = frontEndOldMb + Math.ceil((rings.moreHeapBytes ?? 0) / MiB)
    const resourceLimits = { maxYoungGenerationSizeMb: frontEndYoungMb, maxOldGenerationSizeMb }
    const workerData = settingsOf(channel)
    const worker = this.options.startWorker(name, { name, workerData, resourceLimits, ...workerExecArgv() })
    this.frontEnds.set(channel.id, worker)
    let isClosing = false
    worker.on('message', (message) => listener.received(message))
    worker.on('error', (error: Error) => this.options.onLog('error', `the ${name} thread failed: ${error.message}`))
    worker.once('exit', () => {
      this.frontEnds.delete(channel.id)
      this.closeFrontEnd(channel)
      if (!isClosing && !this.stopping) listener.ended()
    })
    const close = (): void => {
      isClosing = true
      void worker.terminate()
    }
    const lend = (loan: SocketLoan): void => this.sockets.lend(channel.id, loan)
    return { post: (message) => worker.postMessage(message), lend, close, kill: () => void worker.terminate() }
  }

  /** Call it once the front end's thread has exited. */
  private closeFrontEnd({ id, metrics }: FrontEndChannel): void {
    new MetricsWriter(metrics, 'frontEnd').clearGauges()
    this.freeMetrics.push(metrics)
    for (const handle of this.shards) this.sendToShard(handle, { kind: 'closeFrontEnd', id })
    this.sendToReader({ kind: 'closeFrontEnd', id })
  }

  /** Everything is settled, synced and marked clean when this resolves. */
  async stop(): Promise<void> {
    this.stopping = true
    await this.endFrontEnds()
    const stopped = this.shards.map((handle) => ended(handle.worker))
    for (const handle of this.shards) this.sendToShard(handle, { kind: 'stop' })
    await Promise.all(stopped)
    if (this.sync !== undefined) {
      const syncEnded = ended(this.sync)
      this.sendToSync(this.sync, { kind: 'stop' })
      await syncEnded
    }
    if (this.read === undefined) return
    const readEnded = ended(this.read.worker)
    this.sendToReader({ kind: 'stop' })
    await readEnded
  }

  private async endFrontEnds(): Promise<void> {
    await Promise.all(Array.from(this.frontEnds.values(), (worker) => worker.terminate()))
  }

  /** Ends all workers without settling, after a failure. */
  async terminate(): Promise<void> {
    this.stopping = true
    this.isTerminated = true
    const workers = [...this.frontEnds.values(), ...this.shards.map((handle) => handle.worker)]
    if (this.sync !== undefined) workers.push(this.sync)
    if (this.read !== undefined) workers.push(this.read.worker)
    await Promise.all(workers.map((worker) => worker.terminate()))
  }
}

function ended(worker: WorkerThread): Promise<void> {
  // A worker that has already exited has no thread id, and emits no more events.
  if (worker.threadId === -1) return Promise.resolve()
  return new Promise((resolve) => worker.once('exit', () => resolve()))
}

type Message = FromShard | FromSync
