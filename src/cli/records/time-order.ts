/**
 * Reads the partitions of a topic to their end, and merges them by timestamp. Each partition keeps its own order.
 * Runs on: main. Touches: one consumer for each partition.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { RecordReader } from '#core/storage/log/record-batch.js'
import type { BatchReader } from '#src/client/batch-reader.js'
import type { Client, ConsumedBatch, Consumer, ConsumerOptions, ConsumerProgress } from '#src/client/index.js'
import type { PrintedBatch } from './record-printer.js'

interface Cursor {
  readonly partition: number
  readonly consumer: Consumer
  readonly batches: AsyncIterator<ConsumedBatch, undefined>
  /** It is at the partition's next record. Undefined between two batches, and at the end. */
  reader: BatchReader | undefined
}

/** All partitions are read at once, so each gets only this much memory. */
const creditBytes = 256 * 1024

export class TimeOrder implements AsyncIterable<PrintedBatch> {
  private readonly cursors: readonly Cursor[]
  private readonly isDone: () => boolean

  /** Once `isDone` is true, no further record is passed on, and the positions stay where they are. */
  constructor(client: Client, options: ConsumerOptions, partitions: readonly number[], isDone: () => boolean) {
    this.isDone = isDone
    const failure = new AbortController()
    // A partition that waits for a subscription would wait for the others, and those wait for its first record.
    const onWarning = (warning: StreamBusError): void => {
      if (warning.name === 'THROTTLING_QUOTA_EXCEEDED') failure.abort(tooManyPartitions(partitions.length))
      else options.onWarning?.(warning)
    }
    const shared = { ...options, untilEnd: true, creditBytes, onWarning, signal: failure.signal }
    this.cursors = partitions.map((partition) => {
      const consumer = client.consumer({ ...shared, partitions: [partition] })
      return { partition, consumer, batches: consumer[Symbol.asyncIterator](), reader: undefined }
    })
  }

  async *[Symbol.asyncIterator](): AsyncIterator<PrintedBatch> {
    await Promise.all(this.cursors.map(fill))
    // The oldest comes last.
    const line = this.cursors.filter(({ reader }) => reader).sort((one, other) => timeOf(other) - timeOf(one))
    for (let cursor = line.pop(); cursor !== undefined && !this.isDone(); cursor = line.pop()) {
      yield this.runOf(cursor, line.length === 0 ? Number.POSITIVE_INFINITY : timeOf(line.at(-1)!))
      await fill(cursor)
      if (cursor.reader === undefined) continue
      const timeMs = timeOf(cursor)
      line.splice(line.findLastIndex((other) => timeOf(other) >= timeMs) + 1, 0, cursor)
    }
  }

  /** The cursor's next records, up to this time or the end of their batch. */
  private runOf(cursor: Cursor, untilMs: number): PrintedBatch {
    const forEach = (onRecord: (record: RecordReader) => void): void => {
      while (cursor.reader !== undefined && cursor.reader.timestamp <= untilMs && !this.isDone()) {
        onRecord(cursor.reader)
        if (!cursor.reader.next()) cursor.reader = undefined
      }
    }
    return { topic: cursor.consumer.topic, partition: cursor.partition, forEach }
  }

  positions(): Record<number, number> {
    const all = this.cursors.map(({ partition, reader, consumer }) =>
      reader === undefined ? consumer.positions() : { [partition]: reader.offset },
    )
    return Object.fromEntries(all.flatMap(Object.entries))
  }

  progress(): ConsumerProgress {
    const all = this.cursors.map(({ consumer }) => consumer.progress())
    const sumOf = (field: keyof ConsumerProgress): number => all.reduce((sum, one) => sum + one[field], 0)
    return { scanned: sumOf('scanned'), total: sumOf('total') }
  }

  async close(): Promise<void> {
    await Promise.all(this.cursors.map(({ consumer }) => consumer.close()))
  }
}

function tooManyPartitions(count: number): StreamBusError {
  const message = `--by-time reads ${count} partitions at once, and the broker refuses so many subscriptions`
  const remedy = "Raise the broker's maxSubscriptionsPerConnection, leave out any filter, or choose partitions with -p."
  return new StreamBusError('THROTTLING_QUOTA_EXCEEDED', message, { remedy })
}

function timeOf({ reader }: Cursor): number {
  return reader!.timestamp
}

async function fill(cursor: Cursor): Promise<void> {
  while (cursor.reader === undefined) {
    const { done, value } = await cursor.batches.next()
    if (done) return
    const reader = value.reader()
    if (reader.next()) cursor.reader = reader
  }
}
