/**
 * Reads the committed records of one partition between two offsets.
 * Runs on: main. Touches: a cluster's connections.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { RecordBatchView } from '#core/storage/log/record-batch.js'
import { orThrow, retriableFailure } from './failure.js'
import type { KafkaCluster } from './kafka/cluster.js'
import { fetchCommitted, type Position } from './kafka/fetch.js'
import { boundsOf } from './kafka/partitions.js'
import { Records } from './records.js'
import { pause } from './tasks.js'
import type { Throttle } from './throttle.js'

export type Log = Pick<Position, 'topic' | 'partition' | 'topicId' | 'isCompacted' | 'hasCompactedEnd'>

/** Options for a long read, which has its own connection, is throttled, and retries across leader changes. */
export interface LongRead {
  readonly channel: string
  readonly throttle: Throttle
}

const shortFetchBytes = 64 << 10
const maxIdleFetches = 5

export class LogReader {
  /** The log start offset, as far as this reader has noticed. */
  startOffset = 0
  /** The current record, after `step` or `advance`; undefined at the end. */
  record: Records | undefined
  private readonly cluster: KafkaCluster
  private readonly position: Position
  private readonly endOffset: number
  private readonly long: LongRead | undefined
  /** In reverse order, so the next batch is last. */
  private batches: RecordBatchView[] = []
  private fromOffset = 0
  private idleCount = 0

  constructor(cluster: KafkaCluster, log: Log, fromOffset: number, endOffset: number, long?: LongRead) {
    this.cluster = cluster
    this.position = { ...log, leaderEpoch: -1, offset: fromOffset, emptyEnds: [] }
    this.endOffset = endOffset
    this.long = long
  }

  async nextBatch(): Promise<RecordBatchView | undefined> {
    while (this.batches.length === 0 && this.position.offset < this.endOffset) {
      await (this.long === undefined ? this.fetch() : this.cluster.withRetries(() => this.fetch()))
    }
    return this.batches.pop()
  }

  /** Moves to the next record without waiting. If it returns false, call `advance`. */
  step(): boolean {
    for (;;) {
      while (this.record?.next() === true) {
        if (this.record.offset >= this.endOffset) break
        if (this.record.offset >= this.fromOffset) return true
      }
      const batch = this.batches.pop()
      this.record = batch && new Records(batch)
      if (batch === undefined) return false
    }
  }

  async advance(): Promise<void> {
    for (let batch = await this.nextBatch(); batch !== undefined; batch = await this.nextBatch()) {
      this.record = new Records(batch)
      if (this.step()) return
    }
  }

  private async fetch(): Promise<void> {
    const { cluster, position, long } = this
    const options = {
      maxBytes: long?.throttle.fetchBytes ?? shortFetchBytes,
      maxWaitMs: 0,
      channel: long?.channel ?? 'control',
    }
    const { outcomes, sizeBytes } = await fetchCommitted(
      cluster,
      cluster.leaderOf(position).leaderId,
      [position],
      options,
    )
    await long?.throttle.pay(sizeBytes)
    const [outcome] = outcomes
    if (StreamBusError.is(outcome) && outcome.name === 'OFFSET_OUT_OF_RANGE') {
      this.startOffset = orThrow((await boundsOf(cluster, [position]))[0]!).startOffset
      if (this.startOffset > position.offset) return void (position.offset = this.startOffset)
    }
    const { batches, nextOffset } = orThrow(outcome!)
    this.idleCount = nextOffset > position.offset ? 0 : this.idleCount + 1
    if (this.idleCount > maxIdleFetches)
      throw retriableFailure(`${cluster.name} returns no records at offset ${position.offset}`)
    if (this.idleCount > 0) await pause(10 * this.idleCount)
    this.batches = batches.filter(({ baseOffset }) => baseOffset < this.endOffset).reverse()
    this.fromOffset = position.offset
    position.offset = nextOffset
  }
}
