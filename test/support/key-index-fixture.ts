/**
 * The keys worker in this thread, on a log and a disk in memory. The seed decides the order in which things happen.
 * Runs on: the test process. Touches: nothing.
 */
import { gzipSync } from 'node:zlib'
import { errorTable } from '#core/base/errors/error-table.js'
import type { FetchResult } from '#core/frontend/reads/fetch.js'
import type { FrontEndServices } from '#core/frontend/front-end-services.js'
import { KeyIndex, type KeyTarget, type OnKeyAnswer } from '#core/frontend/keys/key-index.js'
import { RecordBatchBuilder } from '#core/storage/log/record-batch-builder.js'
import { RecordBatchView, RecordReader } from '#core/storage/log/record-batch.js'
import type { IndexedPartition } from '#core/frontend/workers/key-messages.js'
import { createMetricsMemory, MetricsWriter } from '#core/threads/metrics/shared-metrics.js'
import { ThreadGate } from '#core/frontend/fair/thread-gate.js'
import { KeysThread } from '#workers/keys/keys-thread.js'
import type { Logs, PendingFetch } from '#workers/keys/logs.js'
import type { Budget } from '#workers/keys/index-maintenance.js'
import { WriteConditions } from '#workers/shard/write-conditions.js'
import { unpack } from '#workers/shared/unpack.js'
import { type Fault, MemoryDisk } from '../../bench/support/memory-disk.js'
import type { Random } from '../../bench/support/random.js'

export type Pair = readonly [key: string | null, value: string | null]

export interface LogRecord {
  readonly offset: number
  readonly key: string | null
  readonly value: string | null
}

export const bytesOf = (text: string): Buffer => Buffer.from(text, 'latin1')
const textOf = (bytes: Uint8Array | null): string | null => bytes && Buffer.from(bytes).toString('latin1')
let timestamp = 0

export function batchOf(pairs: readonly Pair[], codec = 0): Uint8Array<ArrayBuffer> {
  const builder = new RecordBatchBuilder(256)
  for (const [key, value] of pairs) {
    builder.append(key === null ? null : bytesOf(key), value === null ? null : bytesOf(value), ++timestamp)
  }
  return builder.finish({ codec, compress: (_, bytes, start, end) => gzipSync(bytes.subarray(start, end)) }).slice()
}

export function recordsIn(bytes: Uint8Array): LogRecord[] {
  const records: LogRecord[] = []
  for (const batch = new RecordBatchView(bytes); batch.position < bytes.length; batch.position += batch.sizeBytes) {
    const reader = new RecordReader().over(batch, unpack)
    while (reader.next()) records.push({ offset: reader.offset, key: textOf(reader.key), value: textOf(reader.value) })
  }
  return records
}

export class KeyIndexFixture implements Logs, KeyTarget {
  readonly folder = '/topics/t-0'
  readonly disk: MemoryDisk
  // The index needs no more of a guard than this.
  turns!: ThreadGate
  readonly keys = new KeyIndex({ context: { router: {}, localKeys: this } } as unknown as FrontEndServices)
  readonly metrics = new MetricsWriter(createMetricsMemory('frontEnd'), 'frontEnd')
  readonly warnings: string[] = []
  readonly servingEpoch = 0
  batches: { readonly view: RecordBatchView; readonly records: LogRecord[] }[] = []
  logStartOffset = 0
  fetchedBytes = 0
  writeFault: Fault
  mode: IndexedPartition['mode'] = 'all'
  /** Called between any two steps. */
  meanwhile = (): void => undefined
  thread!: KeysThread
  private readonly random: Random
  private readonly budget: Budget
  private readonly answers = new Map<number, OnKeyAnswer>()
  private conditions = new WriteConditions()
  private tasks: (() => void)[] = []
  private timers = new Map<() => void, number>()
  private parked: (() => void)[] = []
  private tick = (): void => undefined
  private nowMs = 0

  constructor(random: Random, budget: Partial<Budget> = {}) {
    this.random = random
    this.budget = { memoryBytes: 1 << 20, partitionBytes: 2000, unstoredLogBytes: 1 << 20, reserveBytes: 0, ...budget }
    this.disk = new MemoryDisk({ random, fault: (operation) => (operation === 'write' ? this.writeFault : undefined) })
    this.disk.makeFolder(this.folder)
    for (const folder of ['/', '/topics']) this.disk.syncFolder(folder)
    this.restart()
  }

  get logEndOffset(): number {
    return (this.batches.at(-1)?.view.lastOffset ?? -1) + 1
  }

  get runPaths(): string[] {
    return this.disk.list(this.folder).flatMap((name) => (name.endsWith('.keys') ? `${this.folder}/${name}` : []))
  }

  recordsBelow(endOffset: number): LogRecord[] {
    const all = this.batches.flatMap(({ records }) => records)
    return all.filter(({ offset }) => offset >= this.logStartOffset && offset < endOffset)
  }

  /** As after kill -9: the old thread never runs again. */
  restart(): void {
    this.disk.restartProcess()
    this.tasks = []
    this.timers = new Map()
    this.parked = []
    this.conditions = new WriteConditions()
    const loop = {
      nowMs: () => this.nowMs++,
      timeMs: () => this.nowMs,
      nextTurn: (task: () => void) => void this.tasks.push(task),
      after: (delayMs: number, task: () => void) => {
        this.timers.set(task, this.nowMs + delayMs)
        return () => this.timers.delete(task)
      },
      every: (_: number, task: () => void) => (this.tick = task),
    }
    this.turns = new ThreadGate(loop)
    this.thread = new KeysThread({
      logs: this,
      disk: this.disk,
      loop,
      metrics: this.metrics,
      budget: this.budget,
      send: (sent) =>
        sent.kind === 'warning' ? this.warnings.push(sent.message) : this.answers.get(sent.id)!(sent.code, sent.bytes),
    })
    this.index(this.mode)
  }

  index(mode: IndexedPartition['mode'], partitionId = 0, folder = this.folder): void {
    this.mode = mode
    this.thread.receive({ kind: 'index', partition: { partitionId, topic: 't', name: 't-0', folder, mode, copy: '' } })
  }

  produce(bytes: Uint8Array<ArrayBuffer>): number {
    const view = new RecordBatchView(bytes)
    view.baseOffset = this.logEndOffset
    this.batches.push({ view, records: recordsIn(bytes) })
    this.conditions.appended(this, { bytes, at: 0 }, view.baseOffset)
    this.tasks.push(...this.parked.splice(0))
    return view.baseOffset
  }

  async step(): Promise<void> {
    this.meanwhile()
    if (this.tasks.length > 0) this.tasks.splice(this.random.below(this.tasks.length), 1)[0]!()
    else {
      this.nowMs += 100
      for (const [task, atMs] of this.timers) if (atMs <= this.nowMs && this.timers.delete(task)) this.tasks.push(task)
      this.tick()
    }
    await new Promise(setImmediate)
  }

  /** Steps until only queries with a distant deadline are left. */
  async settle(): Promise<void> {
    while (this.tasks.length > 0 || Math.min(...this.timers.values()) <= this.nowMs + 1000) await this.step()
    await this.step()
  }

  async finish<Result>(work: Promise<Result>): Promise<Result> {
    let isDone = false
    void Promise.allSettled([work]).then(() => (isDone = true))
    while (!isDone) await this.step()
    return work
  }

  askKeys(partitionId: number, bytes: Uint8Array, onAnswer: OnKeyAnswer): () => void {
    const id = this.answers.size
    this.answers.set(id, onAnswer)
    this.thread.receive({ kind: 'query', id, partitionId, bytes })
    return () => this.thread.receive({ kind: 'cancel', id })
  }

  describe(): ReturnType<Logs['describe']> {
    return this.later(() => ({ logStartOffset: this.logStartOffset, highWatermark: this.logEndOffset }))
  }

  agreedEnd(): Promise<number> {
    return this.later(() => this.logEndOffset)
  }

  fetch(_: number, offset: number, maxBytes: number, maxWaitMs: number): PendingFetch {
    let cancel = (): void => undefined
    const result = new Promise<FetchResult>((resolve) => {
      const line = maxWaitMs > 0 && offset === this.logEndOffset ? this.parked : this.tasks
      line.push(() => resolve(this.read(offset, maxBytes)))
      cancel = () => resolve(this.read(this.logEndOffset, 0))
    })
    return { result, cancel }
  }

  append(_: number, batch: Uint8Array, sinceOffset: number): ReturnType<Logs['append']> {
    const bytes = new Uint8Array(batch)
    return this.later(() =>
      sinceOffset >= 0 && this.conditions.mayHaveChanged(this, { bytes, at: 0 }, sinceOffset)
        ? { code: errorTable.KEY_CHANGED.code, offset: this.logEndOffset }
        : { code: 0, offset: this.produce(bytes) },
    )
  }

  private read(offset: number, maxBytes: number): FetchResult {
    const { logStartOffset, logEndOffset: highWatermark } = this
    const code = offset < logStartOffset || offset > highWatermark ? errorTable.OFFSET_OUT_OF_RANGE.code : 0
    const rest = this.batches.filter(({ view }) => code === 0 && view.lastOffset >= offset)
    let leftBytes = maxBytes
    const taken = rest.filter(({ view }, index) => (leftBytes -= view.sizeBytes) >= 0 || index === 0)
    const bytes = Buffer.concat(taken.slice(0, this.random.between(1, 20)).map(({ view }) => view.bytes))
    this.fetchedBytes += bytes.length
    return { code, highWatermark, logStartOffset, bytes }
  }

  private later<Result>(act: () => Result): Promise<Result> {
    return new Promise((resolve) => this.tasks.push(() => resolve(act())))
  }
}
