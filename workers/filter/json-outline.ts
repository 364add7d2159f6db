/**
 * Finds, in slices, where the long arrays, objects and strings of a batch's values end. A filter can't be interrupted
 * within a record, but with this outline it jumps over them.
 * Runs on: filter worker. Touches: the bytes it is given.
 */
import { type Sliced, sliceBytes } from '#core/base/queues/sliced.js'
import { closeBrace, closeBracket, openBrace, openBracket } from '#core/base/text/json-scanner.js'
import { batchHeaderBytes, type RecordBatchView, RecordReader } from '#core/storage/log/record-batch.js'

/** The end of each long part by its start. Positions count from the batch's first record. */
export type JsonOutline = ReadonlyMap<number, number>

const hugeRecordBytes = 256 * 1024
const maxLevels = 8
const quote = 0x22
const backslash = 0x5c

export function needsOutline({ codec, sizeBytes, recordCount }: RecordBatchView): boolean {
  return codec === 0 && sizeBytes > recordCount * hugeRecordBytes
}

export function* outlineOf(batch: RecordBatchView): Sliced<JsonOutline> {
  const outline = new Map<number, number>()
  const base = batch.position + batchHeaderBytes
  try {
    for (const reader = new RecordReader().over(batch); reader.next();) {
      if (reader.valueStart < 0) continue
      const scan = new ValueScan(batch.bytes.subarray(base, reader.valueEnd), reader.valueStart - base, outline)
      while (scan.advance()) yield
    }
  } catch {
    // The search reports a damaged batch.
  }
  return outline
}

/** Reads brackets and strings as json-field.ts does, so the two agree on malformed JSON too. */
class ValueScan {
  private readonly bytes: Uint8Array
  private readonly outline: Map<number, number>
  private readonly starts = new Int32Array(maxLevels)
  private position: number
  private depth = 0
  private stringStart = -1

  constructor(bytes: Uint8Array, position: number, outline: Map<number, number>) {
    this.bytes = bytes
    this.position = position
    this.outline = outline
  }

  /** Reads one slice, and returns whether there is more. */
  advance(): boolean {
    const { bytes } = this
    const end = Math.min(bytes.length, this.position + sliceBytes)
    let at = this.position
    for (; at < end; at++) {
      const byte = bytes[at]!
      if (byte === quote) this.toggleString(at)
      else if (this.stringStart >= 0) at += byte === backslash ? 1 : 0
      else if (byte === openBrace || byte === openBracket) this.open(at)
      else if (byte === closeBrace || byte === closeBracket) this.close(at)
    }
    this.position = at
    return at < bytes.length
  }

  private toggleString(at: number): void {
    if (this.stringStart >= 0) this.add(this.stringStart, at + 1)
    this.stringStart = this.stringStart < 0 ? at : -1
  }

  private open(at: number): void {
    if (this.depth < maxLevels) this.starts[this.depth] = at
    this.depth++
  }

  private close(at: number): void {
    if (this.depth > 0 && --this.depth < maxLevels) this.add(this.starts[this.depth]!, at + 1)
  }

  private add(start: number, end: number): void {
    if (end - start > sliceBytes) this.outline.set(start, end)
  }
}
