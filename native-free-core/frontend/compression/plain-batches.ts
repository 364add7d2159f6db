/**
 * Batches for clients that lack their codec: the same batches, uncompressed.
 * Runs on: front-end threads; codecs on threads of their own. Touches: the bytes it is given.
 *
 * What is damaged, has a codec that the broker lacks, or would be too large stays as it is: the client says so then.
 */
import { crc32cOf } from '#core/storage/log/crc32c.js'
import {
  BatchAttribute,
  BatchLayout,
  batchHeaderBytes,
  batchPrefixBytes,
  batchSizeBytes,
  codecNames,
} from '#core/storage/log/record-batch.js'
import { maxUnpackedBytes } from '#core/storage/log/unpacked-size.js'
import type { Codecs } from './packed-batches.js'
import type { UnpackingBudget } from './unpacking-budget.js'

/** Bits by codec id. */
export const everyCodec = 0xff

/** Unknown names are of codecs that no batch here has. */
export function codecBits(names: readonly string[]): number {
  return names.reduce((bits, name) => {
    const codec = (codecNames as readonly string[]).indexOf(name)
    return codec < 0 ? bits : bits | (1 << codec)
  }, 1)
}

function isReadable(view: DataView, at: number, readable: number): boolean {
  return (readable & (1 << (view.getUint16(at + BatchLayout.attributesAt) & BatchAttribute.codecMask))) !== 0
}

/** Whether some of the batches in [from, to) have other codecs. */
export function hasUnreadable(view: DataView, from: number, to: number, readable: number): boolean {
  if (readable === everyCodec) return false
  for (let at = from; at < to; at += batchSizeBytes(view, at)) if (!isReadable(view, at, readable)) return true
  return false
}

export interface PlainOptions {
  readonly readable: number
  readonly codecs: Codecs
  readonly unpackingBudget: UnpackingBudget
  /** As `senderOf` returns it. */
  readonly sender: unknown
  /** The largest batch. */
  readonly maxBytes: number
}

/** Some whole batches, one after another. */
export interface PlainPart {
  readonly chunks: readonly Uint8Array[]
  readonly sizeBytes: number
  /** What they took in the log. */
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

  /** Undefined: there are no more. */
  async next(): Promise<PlainPart | undefined> {
    const chunks: Uint8Array[] = []
    let [sizeBytes, packedBytes] = [0, 0]
    for (let batch = await this.open(); batch !== undefined; batch = await this.open()) {
      // A part is one batch, or not much.
      if (sizeBytes > 0 && sizeBytes + batch.sizeBytes > fullPartBytes) break
      this.opened = undefined
      chunks.push(...batch.chunks)
      sizeBytes += batch.sizeBytes
      packedBytes += batch.packedBytes
    }
    return chunks.length === 0 ? undefined : { chunks, sizeBytes, packedBytes }
  }

  /** The next batch; the same again until it is taken out of `opened`. */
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

  /** Head and records; undefined: it has to stay packed. */
  private async unpack(batch: Uint8Array): Promise<[Uint8Array, Uint8Array] | undefined> {
    const { codecs, unpackingBudget, sender, maxBytes } = this.options
    // A copy, also of a Buffer, whose slice is a view.
    const head = Uint8Array.from(batch.subarray(0, batchHeaderBytes))
    const view = new DataView(head.buffer)
    const attributes = view.getUint16(BatchLayout.attributesAt)
    const codec = attributes & BatchAttribute.codecMask
    const packed = batch.subarray(batchHeaderBytes)
    const unpacker = codecs.unpackerOf(codec)
    const unpackedBytes = unpackedBytesOf(codec, packed, maxBytes)
    if (unpacker === undefined || unpackedBytes < 0 || unpackedBytes > maxBytes) return undefined
    codecs.prepare()
    await unpackingBudget.enter(sender, unpackedBytes)
    try {
      const records = await unpacker(packed, unpackedBytes)
      view.setUint16(BatchLayout.attributesAt, attributes & ~BatchAttribute.codecMask)
      view.setInt32(BatchLayout.lengthAt, batchHeaderBytes + records.length - batchPrefixBytes)
      const crc = crc32cOf(head, BatchLayout.attributesAt, batchHeaderBytes)
      view.setUint32(BatchLayout.crcAt, crc32cOf(records, 0, records.length, crc))
      return [head, records]
    } catch {
      return undefined
    } finally {
      unpackingBudget.leave(unpackedBytes)
    }
  }
}

/** At most; -1: the codec's own head is wrong. */
function unpackedBytesOf(codec: number, packed: Uint8Array, maxBytes: number): number {
  try {
    return maxUnpackedBytes(codec, packed, maxBytes + 1)
  } catch {
    return -1
  }
}
