/**
 * A front end in a worker thread: reads a partition from its segments, appends to it, and reads that from the journal.
 * Runs on: a worker of second-front-end.test.ts. Imports the core only, as a worker of the product would.
 */
import { parentPort, workerData } from 'node:worker_threads'
import type { Block } from '#core/base/bytes/block-pool.js'
import type { EventLoop } from '#core/frontend/event-loop.js'
import { FrontEndMetrics } from '#core/frontend/figures/front-end-metrics.js'
import type { ReadRings } from '#core/frontend/reads/read-proxy.js'
import { Router } from '#core/frontend/router.js'
import type { ProduceOutcome } from '#core/frontend/shards/produce-target.js'
import { RecordBatchBuilder } from '#core/storage/log/record-batch-builder.js'
import { RecordBatchView, RecordReader } from '#core/storage/log/record-batch.js'
import type { ShardChannel } from '#core/threads/mailbox/control.js'
import { createMetricsMemory } from '#core/threads/metrics/shared-metrics.js'

export interface FrontEndRun {
  readonly shards: readonly ShardChannel[]
  readonly doorbell: SharedArrayBuffer
  readonly reader: ReadRings
  readonly partitionId: number
}

export interface FrontEndReport {
  readonly settled: readonly string[]
  readonly coldReads: number
  readonly producedOffset: number
  readonly recent: readonly string[]
}

const { shards, doorbell, reader, partitionId } = workerData as FrontEndRun
let coldReads = 0
const loop: EventLoop = {
  nowMs: () => performance.now(),
  timeMs: () => Date.now(),
  nextTurn: (task) => void setImmediate(task),
  after: (delayMs, task) => void setTimeout(task, delayMs),
  every: (intervalMs, task) => {
    const timer = setInterval(task, intervalMs)
    return () => clearInterval(timer)
  },
}
const router = new Router({
  loop,
  config: { maxInFlightBytes: 1 << 20, maxFetchWaitMs: 10_000 },
  shards,
  doorbell,
  startReader: () => {
    coldReads++
    return reader
  },
  dataFolderBytes: 1000,
  metrics: new FrontEndMetrics(createMetricsMemory('frontEnd'), 'frontEnd'),
  isKnown: () => true,
})

function valuesIn({ bytes, start, end }: Block): string[] {
  const values: string[] = []
  const batch = new RecordBatchView()
  const records = new RecordReader()
  for (let at = start; at < end; at += batch.sizeBytes) {
    batch.over(bytes, at)
    records.over(batch)
    while (records.next()) values.push(new TextDecoder().decode(records.value ?? undefined))
  }
  return values
}

function fetch(offset: number): Promise<string[]> {
  return new Promise((resolve, reject) => {
    const options = { partitionId, offset, maxBytes: 1 << 20, minBytes: 1, maxWaitMs: 10_000, client: undefined }
    router.fetches.start(options, {
      canTake: () => true,
      keepBack: () => undefined,
      onBatches: (block) => resolve(block === undefined ? [] : valuesIn(block)),
      onFetchError: (code) => reject(new Error(`the fetch at offset ${offset} failed with code ${code}`)),
    })
  })
}

function produce(value: string): Promise<number> {
  const builder = new RecordBatchBuilder()
  builder.append(null, new TextEncoder().encode(value), 1000)
  const batch = builder.finish()
  return new Promise((resolve, reject) => {
    const produced = ({ code, baseOffset }: ProduceOutcome): void => {
      if (code === 0) resolve(baseOffset)
      else reject(new Error(`the produce request failed with code ${code}`))
    }
    const request = { token: 0, partitionId, acks: -1, bytes: batch, start: 0, length: batch.length, startedMs: 0 }
    router.shardFor(partitionId).proxy.produce({ produced }, request)
    router.flushShards()
  })
}

router.start()
const settled = await fetch(0)
const producedOffset = await produce('from the worker')
const recent = await fetch(producedOffset)
router.stop()
parentPort!.postMessage({ settled, coldReads, producedOffset, recent } satisfies FrontEndReport)
