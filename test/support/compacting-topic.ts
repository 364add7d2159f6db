/**
 * A compacted partition whose shard, compactor and job all run inline, on a disk in memory.
 * Runs on: the test process. Touches: memory only.
 */
import { ok, strictEqual } from 'node:assert'
import { forEachBatch } from '#core/storage/log/record-batch.js'
import { type BatchOptions, RecordBatchBuilder } from '#core/storage/log/record-batch-builder.js'
import { compact, type Compaction } from '#workers/jobs/compaction/compact.js'
import { Compactor } from '#workers/shard/compaction/compactor.js'
import type { FetchAnswer } from '../../bench/support/inline-shard.js'
import { KeyedHistory, type KeyedRecord, recordsIn } from './keyed-history.js'
import { PowerCut } from '../../bench/support/memory-disk.js'
import { OneTopic, startMs } from '../../bench/support/one-topic.js'

export type Pair = readonly [key: string | null, value: string | null]

export const minuteMs = 60_000
const builder = new RecordBatchBuilder()
const bytesOf = (text: string | null) => (text === null ? null : Buffer.from(text))

export class CompactingTopic extends OneTopic {
  history = new KeyedHistory()
  readonly warnings: string[] = []
  readonly configs: Record<string, string>
  compactor!: Compactor
  /** So little that a few dozen keys need runs on disk. */
  memoryBytes = 2000
  private job: Compaction | undefined
  /** What the job continues with; undefined: it waits for the shard. */
  private answer: boolean | undefined

  constructor(seed: number, configs: Record<string, string> = {}) {
    super(seed)
    this.configs = {
      'cleanup.policy': 'compact',
      'segment.ms': `${minuteMs}`,
      'min.cleanable.dirty.ratio': '0',
      ...configs,
    }
    this.restart(startMs + seed)
  }

  restart(nowMs = this.broker.nowMs): void {
    this.start(this.configs, nowMs)
    this.job = undefined
    this.compactor = new Compactor(this.broker.shards[0]!.shard, {
      say: (message) => {
        if (message.kind === 'compact') this.job = compact(this.disk, message.plan, this.memoryBytes)
        if (message.kind !== 'log') this.answer = message.kind === 'compact' || message.isDone
        else if (message.level === 'warn') this.warnings.push(message.message)
      },
    })
  }

  batchOf(pairs: readonly Pair[], options?: BatchOptions): Uint8Array {
    builder.reset()
    for (const [key, value] of pairs) builder.append(bytesOf(key), bytesOf(value), this.broker.nowMs)
    return builder.finish(options).slice()
  }

  write(pairs: readonly Pair[], options?: BatchOptions): void {
    strictEqual(this.send(this.batchOf(pairs, options)).code, 0)
    for (const [key, value] of pairs) this.history.add(key, value)
  }

  /** Each is old enough to be sealed afterwards. */
  writeSegments(count: number, keyCount = 20, recordsPerBatch = 5): void {
    const { random } = this
    const pair = (): Pair => [`key-${random.below(keyCount)}`, random.chance(0.2) ? null : random.hex(120)]
    for (let segment = 0; segment < count; segment++) {
      for (let batch = 0; batch < 3; batch++) this.write(Array.from({ length: recordsPerBatch }, pair))
      this.age(2)
    }
  }

  /** Moves the records into segments, where they begin to age. */
  settle(): void {
    const { settler, journal } = this.broker.shards[0]!.shard
    settler.settleUpTo(journal.committedPosition)
    this.turns(80)
  }

  age(minutes: number): void {
    this.broker.nowMs += minutes * minuteMs
  }

  /** Enough checks to settle, seal, compact, and drop the tombstones that expire at once. */
  compact(afterStep: () => void = () => undefined): void {
    for (let checks = 0; checks < 3; checks++) {
      this.compactor.check(this.broker.nowMs)
      // The first steps are for the settler.
      for (let steps = 0; steps < 80 || !this.compactor.isIdle; steps++) {
        ok(steps < 100_000, 'compaction does not end')
        this.turns(1)
        this.compactor.step()
        this.stepJob()
        afterStep()
      }
    }
  }

  private stepJob(): void {
    if (this.job === undefined || this.answer === undefined) return
    let step: ReturnType<Compaction['next']>
    try {
      step = this.job.next(this.answer)
    } catch (error) {
      if (this.disk.powerIsOff) throw new PowerCut('the job was running')
      this.job = undefined
      return this.compactor.receive({ kind: 'compactionFailed', message: String(error) })
    }
    if (step.done) {
      this.job = undefined
      this.compactor.receive({ kind: 'compacted', result: step.value })
    } else if (typeof step.value !== 'number') {
      this.answer = undefined
      this.compactor.receive({ kind: 'staged', segment: step.value })
    }
  }

  /** Reads the whole log while turns go on. */
  beginRead(done: (records: KeyedRecord[]) => void, offset = 0, records: KeyedRecord[] = []): void {
    this.broker.fetch(this.partitionId, offset, ({ code, bytes, highWatermark }: FetchAnswer) => {
      strictEqual(code, 0)
      let next = offset
      forEachBatch(bytes, 0, bytes.length, ({ lastOffset }) => (next = lastOffset + 1))
      records.push(...recordsIn(bytes))
      if (next < highWatermark) this.beginRead(done, next, records)
      else done(records)
    })
  }

  read(offset = 0): KeyedRecord[] {
    let all: KeyedRecord[] | undefined
    this.beginRead((records) => (all = records), offset)
    this.broker.until(() => all !== undefined, 'read')
    return all!
  }

  filesLike(pattern: RegExp): string[] {
    return this.files().filter((name) => pattern.test(name))
  }
}
