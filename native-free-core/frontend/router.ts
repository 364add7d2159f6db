/**
 * One thread's access to the shards. It puts requests into their rings, takes answers out, runs fetches and
 * subscriptions on top, and drives all of that in turns.
 * Runs on: front-end threads. Touches: this thread's rings, journals' memory (reads). Never: the disk.
 */
import type { BrokerConfig } from '#core/base/config/broker-config.js'
import { JournalReader } from '#core/storage/journal/journal-reader.js'
import { type ShardChannel, shardOf } from '#core/threads/mailbox/control.js'
import { threadBlocks } from '#core/base/bytes/block-pool.js'
import type { EventLoop } from './event-loop.js'
import { FetchService, type FetchShard } from './reads/fetch.js'
import type { Forwarder } from './forwarding/forwarder.js'
import type { FrontEndMetrics } from './figures/front-end-metrics.js'
import { ThreadGate } from './fair/thread-gate.js'
import type { ProduceStages } from './shards/produce-stages.js'
import { ReadProxy, type ReadRings } from './reads/read-proxy.js'
import { ReplyPump } from './shards/reply-pump.js'
import type { WaitingBudget } from './shards/waiting-budget.js'
import { ShardProxy } from './shards/shard-proxy.js'
import { Subscriptions } from './reads/subscriptions.js'
import type { StoreTracer } from './tracing/store-tracer.js'

/** A session that has something to send. */
export interface Flushable {
  flush(): void
}

export interface RouterOptions {
  readonly loop: EventLoop
  /** The broker's configuration, which may change; see `reconfigure`. */
  readonly config: Pick<BrokerConfig, 'maxInFlightBytes' | 'maxFetchWaitMs'>
  /** By shard; the rings are this thread's own. */
  readonly shards: readonly ShardChannel[]
  /** This thread's doorbell, which shards and the read thread ring. */
  readonly doorbell: SharedArrayBuffer
  /** Called at the first read of a segment. */
  readonly startReader: () => ReadRings
  /** The size of the data folder's absolute path. */
  readonly dataFolderBytes: number
  readonly metrics: FrontEndMetrics
  /** If absent, no request is timed. */
  readonly stages?: ProduceStages
  readonly tracer?: StoreTracer | undefined
  /** Whether the metadata still has the partition. */
  readonly isKnown: (partitionId: number) => boolean
  /** Called at the start of each turn. */
  readonly onTurn?: (nowMs: number) => void
}

/** The longest part of a segment's path after the data folder: topics/NAME-PARTITION/OFFSET.log. */
const longestNameBytes = 300

export class Router {
  readonly blocks = threadBlocks
  /** The gate of this thread. */
  readonly turns: ThreadGate
  readonly fetches: FetchService
  readonly subscriptions: Subscriptions
  /** By shard. */
  readonly proxies: readonly ShardProxy[]
  /** The budget for requests that wait outside the rings. */
  readonly waitingBudget: WaitingBudget
  /** In a cluster, requests go through it. Only it knows which partitions the shards here serve. */
  forwarder: Forwarder | undefined
  /** Undefined while tracing is off. */
  readonly tracer: StoreTracer | undefined
  private readonly config: RouterOptions['config']
  private readonly shards: readonly FetchShard[]
  private readonly stages: ProduceStages | undefined
  private readonly pump: ReplyPump
  private readonly unflushed = new Set<Flushable>()
  private readonly loop: EventLoop
  private isFlushDue = false

  constructor(options: RouterOptions) {
    const { config, loop, metrics, stages } = options
    const { nowMs } = loop
    this.config = config
    this.stages = stages
    this.tracer = options.tracer
    this.loop = loop
    this.turns = new ThreadGate(loop, (kind) => metrics.longStep(kind))
    const budget = { usedBytes: 0, maxBytes: config.maxInFlightBytes }
    this.waitingBudget = budget
    this.shards = options.shards.map((shard) => ({
      proxy: new ShardProxy({
        ...shard,
        budget,
        nowMs,
        tracer: this.tracer,
        onWaiting: () => this.kick(),
        ...(stages === undefined ? {} : { stages }),
      }),
      // In the order of FetchRing.
      rings: [
        new JournalReader(shard.journalMemory, shard.journalPositions),
        new JournalReader(shard.volatileMemory, shard.volatilePositions),
      ],
    }))
    this.proxies = this.shards.map(({ proxy }) => proxy)
    const reads = new ReadProxy(options.startReader, nowMs)
    this.fetches = new FetchService({
      shardFor: (partitionId) => this.shardFor(partitionId),
      reads,
      turns: this.turns,
      blocks: this.blocks,
      maxPathBytes: options.dataFolderBytes + longestNameBytes,
      metrics,
      isKnown: options.isKnown,
      after: (delayMs, task) => loop.after(delayMs, task),
      nowMs,
    })
    this.subscriptions = new Subscriptions({
      turns: this.turns,
      fetches: this.fetches,
      blocks: this.blocks,
      metrics,
      maxWaitMs: () => config.maxFetchWaitMs,
      nowMs,
      kick: () => this.kick(),
    })
    this.pump = new ReplyPump(loop, options.doorbell, [...this.proxies, reads], {
      onTurn: (turnMs) => options.onTurn?.(turnMs),
      afterDrain: () => this.flushSessions(),
      fanOut: (deadlineMs) => this.fanOut(deadlineMs),
    })
  }

  start(): void {
    this.pump.start()
  }

  stop(): void {
    this.forwarder?.stop()
    this.pump.stop()
  }

  /** Call this after the configuration's values have changed. */
  reconfigure(): void {
    this.waitingBudget.maxBytes = this.config.maxInFlightBytes
  }

  shardNumberOf(partitionId: number): number {
    return shardOf(partitionId, this.shards.length)
  }

  shardFor(partitionId: number): FetchShard {
    return this.shards[this.shardNumberOf(partitionId)]!
  }

  /** Asks for a turn soon. */
  kick(): void {
    if (!this.pump.isRunning) this.pump.kick()
  }

  /** Wakes the shards that got requests. */
  flushShards(): void {
    for (const proxy of this.proxies) proxy.flush()
    // The shard may have made room since the last turn.
    for (const proxy of this.proxies) if (proxy.hasWaiting) return this.kick()
  }

  /**
   * Like `flushShards`, but once for all sockets of this turn. It is for transports that deliver one request at a time.
   */
  flushShardsSoon(): void {
    if (this.isFlushDue) return
    this.isFlushDue = true
    this.loop.nextTurn(() => {
      this.isFlushDue = false
      this.flushShards()
    })
  }

  /** `session.flush()` is called at the end of the turn. */
  flushLater(session: Flushable): void {
    this.unflushed.add(session)
    this.kick()
  }

  /** Call this when the session has ended. */
  delete(session: Flushable): void {
    this.unflushed.delete(session)
  }

  private fanOut(deadlineMs: number): boolean {
    const hasMore = this.subscriptions.fanOut(deadlineMs)
    if (this.unflushed.size > 0) this.flushSessions()
    return hasMore
  }

  private flushSessions(): void {
    // A flush may ask for another.
    if (this.unflushed.size > 0)
      for (const session of this.unflushed) if (this.unflushed.delete(session)) session.flush()
    this.stages?.sent()
  }
}
