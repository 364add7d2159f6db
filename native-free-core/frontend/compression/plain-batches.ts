/**
 * Batches for clients that lack their codec: the same batches, uncompressed.
 * Runs on: front-end threads; codecs on threads of their own. Touches: the bytes it is given.
 *
 * A batch is left as it is if it is damaged, uses a codec that the broker lacks, or would be too large. The client then
 * reports the problem.
 */
import { crc32cOf } from '#core/storage/log/crc32c.js'
import {
  BatchAttribute,
  BatchLayout,
  batchHeaderBytes,
  batchPrefixBytes,
  batchSizeBytes,
  codecNames,
  RecordBatchView,
} from '#core/storage/log/record-batch.js'
import { openStoredBatch, type Unpacking } from './stored-batch.js'

/** A mask with one bit per codec id. */
export const everyCodec = 0xff

/** Ignores unknown names, because no batch here uses those codecs. */
export function codecBits(names: readonly string[]): number {
  return names.reduce((bits, name) => {
    const codec = (codecNames as readonly string[]).indexOf(name)
    return codec < 0 ? bits : bits | (1 << codec)
  }, 1)
}

function isReadable(view: DataView, at: number, readable: number): boolean {
  return (readable & (1 << (view.getUint16(at + BatchLayout.attributesAt) & BatchAttribute.codecMask))) !== 0
}

/** Returns whether any batch in [from, to) uses a codec that is not in `readable`. */
export function hasUnreadable(view: DataView, from: number, to: number, readable: number): boolean {
  if (readable === everyCodec) return false
  for (let at = from; at < to; at += batchSizeBytes(view, at)) if (!isReadable(view, at, readable)) return true
  return false
}

export interface PlainOptions extends Unpacking {
  readonly readable: number
}

/** Some whole batches, one after another. */
export interface PlainPart {
  readonly chunks: readonly Uint8Array[]
  readonly sizeBytes: number
  /** Their size in the log. */
  readonly packedBytes: number
}

const fullPartBytes = 256 * 1024

export class PlainBatches {
  private readonly bytes: Uint8Array
  private readonly view: DataView
  private readonly options: PlainOptions
  private at = 0
  private opened: PlainPart | undefined

  /** `bytes` must stay as they are. */
  constructor(bytes: Uint8Array, options: PlainOptions) {
    this.bytes = bytes
    this.view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
    this.options = options
  }

  /** Returns undefined after the last part. */
  async next(): Promise<PlainPart | undefined> {
    const chunks: Uint8Array[] = []
    let [sizeBytes, packedBytes] = [0, 0]
    for (let batch = await this.open(); batch !== undefined; batch = await this.open()) {
      // A part is either a single batch or at most `fullPartBytes`.
      if (sizeBytes > 0 && sizeBytes + batch.sizeBytes > fullPartBytes) break
      this.opened = undefined
      chunks.push(...batch.chunks)
      sizeBytes += batch.sizeBytes
      packedBytes += batch.packedBytes
    }
    return chunks.length === 0 ? undefined : { chunks, sizeBytes, packedBytes }
  }

  /** Returns the next batch, and keeps returning it until `opened` is cleared. */
  private async open(): Promise<PlainPart | undefined> {
    if (this.opened !== undefined || this.at === this.bytes.length) return this.opened
    const packedBytes = batchSizeBytes(this.view, this.at)
    const batch = this.bytes.subarray(this.at, this.at + packedBytes)
    const isPlain = isReadable(this.view, this.at, this.options.readable)
    this.at += packedBytes
    const chunks = (isPlain ? undefined : await this.unpack(batch)) ?? [batch]
    const sizeBytes = chunks.reduce((sum, chunk) => sum + chunk.length, 0)
    this.opened = { chunks, sizeBytes, packedBytes }
    return this.opened
  }

  /** Returns the header and the records, or undefined if the batch must stay compressed. */
  private async unpack(batch: Uint8Array): Promise<[Uint8Array, Uint8Array] | undefined> {
    const stored = new RecordBatchView(batch)
    // The client gets such a batch as it is stored, and reports the damage or the missing codec itself.
    const records = await openStoredBatch(stored, this.options)?.catch(() => undefined)
    if (records === undefined) return undefined
    // This copies even a Buffer, whose `slice` would return a view.
    const head = Uint8Array.from(batch.subarray(0, batchHeaderBytes))
    const view = new DataView(head.buffer)
    view.setUint16(BatchLayout.attributesAt, stored.attributes & ~BatchAttribute.codecMask)
    view.setInt32(BatchLayout.lengthAt, batchHeaderBytes + records.length - batchPrefixBytes)
    const crc = crc32cOf(head, BatchLayout.attributesAt, batchHeaderBytes)
    view.setUint32(BatchLayout.crcAt, crc32cOf(records, 0, records.length, crc))
    return [head, records]
  }
}
