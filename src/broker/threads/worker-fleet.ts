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
import type { BrokerConfig } from '#core/base/config/broker-config.js'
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
  ShardChannel,
  ShardMemory,
  ShardSettings,
  SyncSettings,
  ToRead,
  ToShard,
  ToSync,
  WorkerSettings,
} from '#core/threads/mailbox/control.js'
import { journalShapeOf } from '#core/base/config/batch-limits.js'
import { syncRingBytes } from '#core/threads/mailbox/sync-frames.js'
import { createMetricsMemory } from '#core/threads/metrics/shared-metrics.js'
import { createDoorbell } from '#core/threads/ring/doorbell.js'
import { createRing } from '#core/threads/ring/ring.js'
import { FrontEndWorkers, largestFrameBytes } from './front-end-workers.js'
import { WorkerHandle, type WorkerHost } from './worker-handle.js'

/** What shards need in a cluster. */
export interface FleetCluster {
  readonly storageId: string
  readonly peerDoorbell: SharedArrayBuffer
  onReport(report: ShardReport): void
}

export interface FleetOptions extends Omit<WorkerHost, 'onDeath'> {
  readonly cluster?: FleetCluster | undefined
  /** Absolute. */
  readonly dataFolder: string
  readonly shardCount: number
  /** The core to pin each shard to, or undefined for no pinning. */
  readonly cores: readonly number[] | undefined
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
  /** Called when a shard stops accepting writes. */
  onOffline(shard: number, error: StreamBusError): void
  /** Called when no shard still refers to a topic deleted in an image up to `version`. */
  onCleared(version: number): void
  onCompaction?(shard: number, message: ToCompaction, reply: (answer: FromCompaction) => void): void
  onArchiveQuestion?(question: ArchiveQuestion): void
  /** Called when a segment read fails. That can be ignored if the partition was deleted. */
  onReadFailed(partitionId: number, message: string): void
}

export interface FleetStart {
  readonly recovery: RecoveryReport
  /** Median over the shards, in ms. */
  readonly commitLatencyMs: number
}

interface ShardHandle {
  readonly channel: ShardChannel
  readonly worker: WorkerHandle<ToShard>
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

export class WorkerFleet {
  readonly channels: readonly ShardChannel[]
  /** Indexed by shard. Empty for a standalone broker. */
  readonly peerRings: PeerRings[] = []
  readonly frontEnds: FrontEndWorkers
  private readonly options: FleetOptions & WorkerHost
  private readonly shards: ShardHandle[] = []
  private readonly syncDoorbell = createDoorbell()
  private readonly appendCounter = createAppendCounter()
  private readonly rewriteCounter = createRewriteCounter()
  private readonly deletionProgress: SharedArrayBuffer
  private readonly syncSettings: SyncSettings
  private sync: WorkerHandle<ToSync> | undefined
  private recoveryEnded = Promise.resolve()
  private read: WorkerHandle<ToRead> | undefined
  private waiters: VersionWaiter[] = []
  private readonly pings = new Map<number, () => void>()
  private nextPing = 1
  private stopping = false
  private isTerminated = false

  /** Spawns the shards; they load in parallel and wait for `start`. */
  constructor(options: FleetOptions) {
    const onDeath = (cause: StreamBusError): void => {
      if (!this.stopping) options.onFatal(cause)
    }
    this.options = { ...options, onDeath }
    this.deletionProgress = createDeletionProgress(options.shardCount)
    const mailboxes = Array.from({ length: options.shardCount }, () => ({
      requests: createRing(syncRingBytes),
      replies: createRing(syncRingBytes),
      shardDoorbell: createDoorbell(),
    }))
    this.syncSettings = { ...this.commonSettings(), kind: 'sync', doorbell: this.syncDoorbell, shards: mailboxes }
    for (const [shard, mailbox] of mailboxes.entries()) this.shards.push(this.spawnShard(shard, mailbox))
    this.channels = this.shards.map((handle) => handle.channel)
    this.frontEnds = new FrontEndWorkers({
      ...options,
      channels: this.channels,
      sendToShard: (shard, message) => this.shards[shard]!.worker.send(message),
      reader: () => this.reader(),
    })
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
    const handle: ShardHandle = { channel, worker: new WorkerHandle(this.options, settings), ...versions }
    handle.worker.thread.on('message', (message: FromShard) => this.onShardMessage(shard, handle, message))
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
    this.sendToAll({ kind: 'handOver' })
  }

  private onShardMessage(shard: number, handle: ShardHandle, message: FromShard): void {
    if (message.kind === 'applied') {
      handle.appliedVersion = message.version
      this.resolveWaiters()
    } else if (message.kind === 'report') {
      this.options.cluster?.onReport(message.report)
    } else if (message.kind === 'needImage') {
      handle.worker.send({ kind: 'image', image: this.options.shareImage() })
    } else if (message.kind === 'cleared') {
      handle.clearedVersion = message.version
      this.options.onCleared(Math.min(...this.shards.map(({ clearedVersion }) => clearedVersion)))
    } else if (message.kind === 'pong') {
      this.pings.get(message.token)?.()
      this.pings.delete(message.token)
    } else if (message.kind === 'compact' || message.kind === 'swapped') {
      this.options.onCompaction?.(shard, message, (answer) => handle.worker.send(answer))
    } else if (message.kind === 'archiveQuestion') {
      this.options.onArchiveQuestion?.(message)
    } else if (message.kind === 'readPull') {
      const reader = this.stopping ? this.read : this.reader()
      reader?.send(message)
    } else if (message.kind === 'loanEnded') {
      this.frontEnds.endLoan(message)
    } else if (message.kind === 'produceSocketEnded') {
      this.frontEnds.sockets.ended(message)
    } else if (message.kind === 'needSync') {
      void this.startSync()
    } else if (message.kind === 'offline') {
      this.options.onOffline(shard, StreamBusError.fromCode(message.code, message.message, message.remedy))
    }
  }

  private sendToAll(message: ToShard): void {
    for (const { worker } of this.shards) worker.send(message)
  }

  /** Waits for the sync worker that ran recovery to exit, because the rings support only one sync worker. */
  private async startSync(): Promise<void> {
    await this.recoveryEnded
    // A worker spawned after the shards are gone would keep the process from exiting.
    if (this.isTerminated) return
    this.sync ??= new WorkerHandle(this.options, this.syncSettings)
  }

  /** The first shard prepares a folder that was closed cleanly, so no other thread has to be started for it. */
  private async recover(clusterId: Uuid, image: SharedArrayBuffer): Promise<RecoveryReport> {
    const first = this.shards[0]!
    const recovered = first.worker.expect<FromShard, 'recovered'>('recovered')
    first.worker.send({ kind: 'recover', clusterId, image })
    const { report } = await recovered
    return report ?? this.replay(clusterId, image)
  }

  /** The sync worker replays the journals and then exits, because a broker that writes nothing doesn't need it. */
  private async replay(clusterId: Uuid, image: SharedArrayBuffer): Promise<RecoveryReport> {
    const worker = new WorkerHandle<ToSync>(this.options, this.syncSettings)
    this.sync = worker
    const recovered = worker.expect<FromSync, 'recovered'>('recovered')
    worker.send({ kind: 'recover', clusterId, image })
    const { report } = await recovered
    this.recoveryEnded = worker.stop()
    this.sync = undefined
    return report
  }

  /** Recovers the folder, then starts all shards with `image`. Throws if recovery or a shard fails. */
  async start(clusterId: Uuid, image: SharedArrayBuffer): Promise<FleetStart> {
    const report = await this.recover(clusterId, image)
    const ready = this.shards.map((handle) => handle.worker.expect<FromShard, 'ready'>('ready'))
    this.sendToAll({ kind: 'start', clusterId, image })
    const latencies = (await Promise.all(ready)).map((message) => message.commitLatencyMs).sort((a, b) => a - b)
    return { recovery: report, commitLatencyMs: latencies[latencies.length >> 1]! }
  }

  tellOfArchive(shard: number, message: FromArchive | PrimaryHold): void {
    this.shards[shard]!.worker.send(message)
  }

  sendNeeds(report: NeedsReport): void {
    this.sendToAll({ kind: 'needs', report })
  }

  /** Sends changes of the metadata to all shards. */
  sendChanges(changes: string): void {
    this.sendToAll({ kind: 'changes', changes })
  }

  /** Sends the whole metadata to all shards. */
  sendImage(): void {
    this.sendToAll({ kind: 'image', image: this.options.shareImage() })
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
    this.sendToAll({ kind: 'settings', settings })
  }

  /** Pings every shard's loop. */
  probe(): WorkerProbe[] {
    return this.shards.map((handle, shard) => {
      const token = this.nextPing++
      const answered = new Promise<void>((resolve) => this.pings.set(token, resolve))
      handle.worker.send({ kind: 'ping', token })
      return { worker: `shard ${shard}`, answered }
    })
  }

  /** Returns the read worker, which starts when it is first needed. */
  private reader(): WorkerHandle<ToRead> {
    if (this.read !== undefined) return this.read
    const settings: ReadSettings = { ...this.commonSettings(), kind: 'read', doorbell: createDoorbell(), frontEnds: [] }
    this.read = new WorkerHandle(this.options, settings)
    this.read.thread.on('message', (message: FromRead) => {
      if (message.kind === 'pullRead') this.shards[message.shard]!.worker.send(message)
      else this.options.onReadFailed(message.partitionId, message.message)
    })
    return this.read
  }

  /** Everything is settled, synced and marked clean when this resolves. */
  async stop(): Promise<void> {
    this.stopping = true
    await this.frontEnds.terminate()
    await Promise.all(this.shards.map(({ worker }) => worker.stop()))
    await this.sync?.stop()
    await this.read?.stop()
  }

  /** Ends all workers without settling, after a failure. */
  async terminate(): Promise<void> {
    this.stopping = true
    this.isTerminated = true
    const workers = [...this.shards.map(({ worker }) => worker), this.sync, this.read].filter(
      (one) => one !== undefined,
    )
    await Promise.all([this.frontEnds.terminate(), ...workers.map(({ thread }) => thread.terminate())])
  }
}
