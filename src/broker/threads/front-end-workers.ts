/**
 * The front ends outside the main thread: their threads, their rings to the shards and the read worker, their metrics.
 * Runs on: main. Touches: worker threads, the shared memory that they are given.
 */
import { closeSync } from 'node:fs'
import {
  type BrokerConfig,
  readBlockBytes,
  readReplyRingBytes,
  readRequestRingBytes,
} from '#core/base/config/broker-config.js'
import type { FromShard, RingPair, ShardChannel, ToRead, ToShard } from '#core/threads/mailbox/control.js'
import { batchWrappingBytes, largestBatchBytes } from '#core/base/config/batch-limits.js'
import { type PassedSocket, takeDescriptor } from '#core/threads/mailbox/passed-socket.js'
import type { SocketLoan } from '#core/threads/mailbox/socket-loans.js'
import type { ReadRings } from '#core/frontend/reads/read-proxy.js'
import type { ThreadMetrics } from '#core/threads/metrics/prometheus.js'
import { createMetricsMemory, MetricsReader, MetricsWriter } from '#core/threads/metrics/shared-metrics.js'
import { createDoorbell } from '#core/threads/ring/doorbell.js'
import { createRing } from '#core/threads/ring/ring.js'
import type { StartWorker, WorkerThread } from '../test-hooks.js'
import { SocketPassing } from './socket-passing.js'
import { workerExecArgv } from './worker-exec-argv.js'
import type { WorkerHandle } from './worker-handle.js'

/** The channel of a front end in its own thread: its rings to every shard and to the read thread, and its doorbell. */
export interface FrontEndChannel {
  readonly id: number
  readonly doorbell: SharedArrayBuffer
  readonly shards: readonly ShardChannel[]
  readonly reader: ReadRings
  /** The memory for its FrontEndMetrics. */
  readonly metrics: SharedArrayBuffer
}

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
  /** Posts the message with a PassedSocket as its `socket`. */
  pass(message: object, descriptor: number): void
  /** Passes one of the worker's sockets to a shard. The worker gets a LoanEnd. */
  lend(loan: SocketLoan): void
  /** Ends the thread, whatever it is doing. */
  close(): void
  /** Like `close`, but notifies the listener as if the thread had crashed. */
  kill(): void
}

/** What front ends need of the fleet. */
interface Fleet {
  readonly config: BrokerConfig
  readonly startWorker: StartWorker
  readonly channels: readonly ShardChannel[]
  sendToShard(shard: number, message: ToShard): void
  /** Starts the read worker if it isn't running. */
  reader(): WorkerHandle<ToRead>
  onLog(level: 'error', message: string): void
}

export const largestFrameBytes = largestBatchBytes + batchWrappingBytes
/** The young generation of front ends in workers, which hold records briefly. */
const frontEndYoungMb = 16
const frontEndOldMb = 256
const MiB = 1 << 20

export class FrontEndWorkers {
  readonly sockets: SocketPassing
  /** The metrics of front ends in their own threads, including those that have exited. */
  readonly metrics: ThreadMetrics[] = []
  private readonly fleet: Fleet
  /** The metrics memory of exited front ends. New front ends continue their counters. */
  private readonly freeMetrics: SharedArrayBuffer[] = []
  private readonly threads = new Map<number, WorkerThread>()
  /** Main is front end 0. */
  private nextId = 1
  private isStopping = false

  constructor(fleet: Fleet) {
    this.fleet = fleet
    this.sockets = new SocketPassing({
      channels: () => fleet.channels,
      send: (shard, message) => fleet.sendToShard(shard, message),
      newFrontEnd: () => ({ id: this.nextId++, metrics: this.takeMetrics() }),
      hasKafka: () => fleet.config.kafkaPort >= 0,
    })
  }

  /** Returns a front end's rings to the read worker. */
  openReader(id: number, frontEndDoorbell: SharedArrayBuffer, blockCount = 0): ReadRings {
    const requests = createRing(readRequestRingBytes)
    const replies = createRing(readReplyRingBytes(this.fleet.config.requestRingBytes), largestFrameBytes)
    const blocks = Array.from({ length: blockCount }, () => new SharedArrayBuffer(readBlockBytes))
    const rings: RingPair = { requests, replies, blocks, doorbell: frontEndDoorbell }
    const reader = this.fleet.reader()
    reader.send({ kind: 'openFrontEnd', id, rings })
    return { requests, replies, blocks, doorbell: reader.doorbell }
  }

  /** Rings for a front end in a thread of its own. All shards must have started. */
  private open({ requestBytes, writesBatches, replyBytes, readBlockCount }: FrontEndRings): FrontEndChannel {
    const id = this.nextId++
    const doorbell = createDoorbell()
    const shards = this.fleet.channels.map((channel, shard) => {
      const requests = createRing(requestBytes, writesBatches === true ? largestFrameBytes : 0)
      const rings = { requests, replies: createRing(replyBytes) }
      this.fleet.sendToShard(shard, { kind: 'openFrontEnd', id, rings: { ...rings, doorbell } })
      return { ...channel, ...rings }
    })
    return { id, doorbell, shards, reader: this.openReader(id, doorbell, readBlockCount), metrics: this.takeMetrics() }
  }

  private takeMetrics(): SharedArrayBuffer {
    const free = this.freeMetrics.pop()
    if (free !== undefined) return free
    const memory = createMetricsMemory('frontEnd')
    this.metrics.push({ owner: 'frontEnd', reader: new MetricsReader(memory) })
    return memory
  }

  /**
   * Starts a front end in a worker, which may end at any time without harm to the broker. `settingsOf` returns the
   * worker's data.
   */
  start(
    name: string,
    rings: FrontEndRings,
    settingsOf: (channel: FrontEndChannel) => object,
    listener: { received(message: unknown): void; ended(): void },
  ): FrontEndWorker {
    const channel = this.open(rings)
    const maxOldGenerationSizeMb = frontEndOldMb + Math.ceil((rings.moreHeapBytes ?? 0) / MiB)
    const resourceLimits = { maxYoungGenerationSizeMb: frontEndYoungMb, maxOldGenerationSizeMb }
    const workerData = settingsOf(channel)
    const worker = this.fleet.startWorker(name, { name, workerData, resourceLimits, ...workerExecArgv() })
    this.threads.set(channel.id, worker)
    let isClosing = false
    const passed: PassedSocket[] = []
    worker.on('message', (message) => listener.received(message))
    worker.on('error', (error: Error) => this.fleet.onLog('error', `the ${name} thread failed: ${error.message}`))
    worker.once('exit', () => {
      this.threads.delete(channel.id)
      this.close(channel)
      for (const socket of passed) if (takeDescriptor(socket) !== undefined) closeSync(socket.descriptor)
      if (!isClosing && !this.isStopping) listener.ended()
    })
    const close = (): void => {
      isClosing = true
      void worker.terminate()
    }
    const lend = (loan: SocketLoan): void => this.sockets.lend(channel.id, loan)
    const pass: FrontEndWorker['pass'] = (message, descriptor) => {
      while (passed.length > 0 && Atomics.load(passed[0]!.isTaken, 0) === 1) passed.shift()
      const socket = { descriptor, isTaken: new Int32Array(new SharedArrayBuffer(4)) }
      passed.push(socket)
      worker.postMessage({ ...message, socket })
    }
    return { post: (message) => worker.postMessage(message), pass, lend, close, kill: () => void worker.terminate() }
  }

  /** Call it once the front end's thread has exited. */
  private close({ id, metrics }: FrontEndChannel): void {
    new MetricsWriter(metrics, 'frontEnd').clearGauges()
    this.freeMetrics.push(metrics)
    for (const shard of this.fleet.channels.keys()) this.fleet.sendToShard(shard, { kind: 'closeFrontEnd', id })
    this.fleet.reader().send({ kind: 'closeFrontEnd', id })
  }

  /** Returns a socket to the front end that lent it, if that is still running. */
  endLoan(message: Extract<FromShard, { kind: 'loanEnded' }>): void {
    this.threads.get(message.frontEnd)?.postMessage(message)
  }

  async terminate(): Promise<void> {
    this.isStopping = true
    await Promise.all(Array.from(this.threads.values(), (worker) => worker.terminate()))
  }
}
