/**
 * Searches batches, one at a time, for records that match a filter.
 * Runs on: filter worker. Touches: the bytes it is given.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { RecordBatchView } from '#core/storage/log/record-batch.js'
import { Candidate } from './candidate.js'
import type { Filter } from './filter.js'
import type { Sliced } from '#core/base/queues/sliced.js'
import { useOutline } from './json-field.js'
import { type JsonOutline, needsOutline, outlineOf } from './json-outline.js'
import type { FoundBatches } from './found-batches.js'
import type { UnpackedBatches } from './unpacked-batches.js'
import { assert } from '#core/base/errors/assert.js'
import { RecordSchema } from '#core/frontend/schemas/record-schema.js'

/** The number of records between checks of the clock. A large record triggers a check on its own. */
const recordsPerLook = 64
const largeBytes = 1024

const [keySchema, valueSchema] = [new RecordSchema('key'), new RecordSchema('value')]
/** Follows the candidate through the batch as it is stored. */
const stored = new Candidate()

export interface Place {
  readonly partitionId: number
  /** The partition's number in its topic. */
  readonly partition: number
}

export class BatchSearch {
  private readonly filter: Filter
  private readonly place: Place
  private readonly unpacked: UnpackedBatches
  private readonly candidate = new Candidate()
  /** The last batch in which no record names a schema. */
  private plainOffset = -1
  private outlined: { readonly baseOffset: number; readonly crc: number; readonly outline: JsonOutline } | undefined

  constructor(filter: Filter, place: Place, unpacked: UnpackedBatches) {
    this.filter = filter
    this.place = place
    this.unpacked = unpacked
  }

  /** Whether the batch has to be decoded first. `search` reports one that can't be read. */
  namesSchemas(batch: RecordBatchView): boolean {
    if (batch.isControl || batch.recordCount === 0 || batch.baseOffset === this.plainOffset) return false
    try {
      if (batch.codec !== 0 && !batch.crcMatches()) return false
      this.begin(stored, batch)
      while (stored.next()) if ((valueSchema.keyOf(stored) ?? keySchema.keyOf(stored)) !== undefined) return true
      this.plainOffset = batch.baseOffset
      return false
    } catch {
      return false
    } finally {
      stored.release()
    }
  }

  private begin(record: Candidate, batch: RecordBatchView): void {
    record.begin(batch, this.unpacked.recordsOf(batch, this.place.partitionId), this.place.partition)
  }

  /** Whether `prepare` would shorten the search's longest step. */
  isUnprepared(batch: RecordBatchView): boolean {
    return needsOutline(batch) && this.outlineFor(batch) === undefined
  }

  /** The batch's bytes must stay valid until it is done. */
  *prepare(batch: RecordBatchView): Sliced<void> {
    this.outlined = { baseOffset: batch.baseOffset, crc: batch.crc, outline: yield* outlineOf(batch) }
  }

  private outlineFor({ baseOffset, crc }: RecordBatchView): JsonOutline | undefined {
    const { outlined } = this
    return outlined?.baseOffset === baseOffset && outlined.crc === crc ? outlined.outline : undefined
  }

  /**
   * Adds the matches from `fromOffset` on to `found`. Returns the offset to resume at: the end of the batch, or earlier
   * if `isOver` returns true. With `original`, the matches are taken from there. Throws FilterError or
   * UNSUPPORTED_COMPRESSION_TYPE.
   */
  search(
    batch: RecordBatchView,
    fromOffset: number,
    found: FoundBatches,
    isOver: () => boolean,
    original?: RecordBatchView,
  ): number {
    const { lastOffset } = batch
    if (batch.isControl || batch.recordCount === 0) return lastOffset + 1
    const { candidate } = this
    let nextOffset = fromOffset
    useOutline(this.outlineFor(batch))
    try {
      // A damaged batch must be reported, because its records might have matched.
      if (!batch.crcMatches()) throw new StreamBusError('CORRUPT_MESSAGE', 'a batch fails its check')
      this.begin(candidate, batch)
      if (original !== undefined) this.begin(stored, original)
      for (let count = 1; this.findNext(); count++) {
        if (candidate.offset < fromOffset) continue
        if (this.filter.matches(candidate))
          found.add(batch, original === undefined ? candidate : storedAt(candidate.offset))
        nextOffset = candidate.offset + 1
        const isLookDue = count % recordsPerLook === 0 || candidate.sizeBytes >= largeBytes || candidate.isLongWork
        if (isLookDue && isOver()) {
          found.close(batch, candidate.offset)
          return nextOffset
        }
      }
    } catch (error) {
      if (!StreamBusError.is(error) || error.name === 'UNSUPPORTED_COMPRESSION_TYPE') throw error
      if (nextOffset > fromOffset) found.close(batch, nextOffset - 1)
      found.addUnreadable(nextOffset, lastOffset)
      return lastOffset + 1
    } finally {
      useOutline(undefined)
      candidate.release()
      stored.release()
      this.filter.release()
    }
    found.close(batch, lastOffset)
    return lastOffset + 1
  }

  /** Moves to the next record that may match. */
  private findNext(): boolean {
    const { candidate } = this
    const { nextHint } = this.filter
    if (nextHint === undefined) return candidate.next()
    const position = nextHint(candidate.buffer, candidate.end)
    if (position < 0) return false
    candidate.skipTo(position)
    return candidate.next()
  }
}

function storedAt(offset: number): Candidate {
  while (stored.next() && stored.offset < offset);
  assert(stored.offset === offset, 'a decoded record has no original')
  return stored
}
