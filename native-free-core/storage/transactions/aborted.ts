/**
 * Aborted transactions: finds those that affect a read, and removes their records from it.
 * Runs on: shards, front-end threads, jobs. Touches: the bytes it is given.
 */
import {
  BatchAttribute,
  batchHeaderBytes,
  BatchLayout,
  batchPrefixBytes,
  correctMaxTimestamp,
  RecordBatchView,
} from '../log/record-batch.js'

/** Every transactional batch of the producer between the two offsets is aborted. */
export interface AbortedRange {
  readonly producerId: number
  readonly firstOffset: number
  readonly markerOffset: number
}

export interface AbortedTransaction extends AbortedRange {
  /** The partition's last stable offset after the marker. No transaction that ends later begins below it. */
  readonly stableOffset: number
}

/** All aborted transactions that have records in a range of the log that ends at `endOffset`. */
export interface AbortedWindow {
  readonly aborted: readonly AbortedRange[]
  readonly endOffset: number
}

/** Counts the transactions whose marker is below `offset`. `all` must be in marker order. */
export function countAbortedBelow(all: Pick<readonly AbortedRange[], 'length' | 'at'>, offset: number): number {
  let [low, high] = [0, all.length]
  while (low < high) {
    const middle = Math.floor((low + high) / 2)
    if (all.at(middle)!.markerOffset < offset) low = middle + 1
    else high = middle
  }
  return low
}

/**
 * Ends the window early if it would hold more than `most` transactions. `candidates` must be in marker order, starting
 * with the first whose marker is at or after the window's start.
 */
export function abortedWindow(
  candidates: Iterable<AbortedTransaction>,
  endOffset: number,
  most: number,
): AbortedWindow {
  let window = { aborted: [] as AbortedRange[], endOffset }
  for (const one of candidates) {
    if (one.firstOffset < window.endOffset && window.aborted.push(one) > 2 * most) window = earliest(window, most)
    if (one.stableOffset >= window.endOffset) break
  }
  return window.aborted.length > most ? earliest(window, most) : window
}

function earliest({ aborted }: AbortedWindow, count: number): { aborted: AbortedRange[]; endOffset: number } {
  const sorted = [...aborted].sort((one, other) => one.firstOffset - other.firstOffset)
  return { aborted: sorted.slice(0, count), endOffset: sorted[count]!.firstOffset }
}

export function isAbortedBy(range: AbortedRange, batch: RecordBatchView): boolean {
  const { baseOffset } = batch
  const isWithin = baseOffset >= range.firstOffset && baseOffset < range.markerOffset
  return isWithin && batch.producerId === range.producerId && batch.isTransactional
}

/**
 * Leaves only a header of each aborted batch in bytes[start, end), as compaction does, so that readers still step over
 * its offsets. Returns the new end.
 */
export function emptyAborted(bytes: Uint8Array, start: number, end: number, aborted: readonly AbortedRange[]): number {
  const batch = new RecordBatchView(bytes)
  let into = start
  for (let at = start; at < end;) {
    const { sizeBytes, isTransactional } = batch.over(bytes, at)
    const isAborted = isTransactional && aborted.some((range) => isAbortedBy(range, batch))
    const keptBytes = isAborted ? batchHeaderBytes : sizeBytes
    if (into < at) bytes.copyWithin(into, at, at + keptBytes)
    if (isAborted) empty(batch.over(bytes, into))
    into += keptBytes
    at += sizeBytes
  }
  return into
}

function empty({ bytes, view, position, attributes, maxTimestamp }: RecordBatchView): void {
  view.setInt32(position + BatchLayout.lengthAt, batchHeaderBytes - batchPrefixBytes)
  view.setUint16(
    position + BatchLayout.attributesAt,
    attributes & ~(BatchAttribute.codecMask | BatchAttribute.transactional),
  )
  view.setInt32(position + BatchLayout.recordCountAt, 0)
  correctMaxTimestamp(bytes, view, position, maxTimestamp)
}
