/**
 * Opens a stored batch for a front end that reads its records: the checksum, the size limit, the budget and the codec.
 * Runs on: front-end threads; the codecs of large batches on threads of their own. Touches: the budget for unpacking.
 */
import { defaultMaxDecompressedBytes } from '#core/base/config/buffer-sizes.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { batchError, batchHeaderBytes, codecNames, type RecordBatchView } from '#core/storage/log/record-batch.js'
import { maxUnpackedBytes } from '#core/storage/log/unpacked-size.js'
import type { Account } from '../fair/account.js'
import type { ThreadGate } from '../fair/thread-gate.js'
import type { BaseServices } from '../front-end-services.js'
import type { Codecs } from './packed-batches.js'
import type { UnpackingBudget } from './unpacking-budget.js'

export interface Unpacking {
  readonly codecs: Codecs
  readonly unpackingBudget: UnpackingBudget
  readonly turns: ThreadGate
  readonly account: Account
  /** The most that one batch may unpack to. */
  readonly maxBytes: number
}

export function unpackingFor(
  services: BaseServices,
  account: Account,
  maxBytes = defaultMaxDecompressedBytes,
): Unpacking {
  const { codecs, router } = services.context
  return { codecs, unpackingBudget: services.packed.unpackingBudget, turns: router.turns, account, maxBytes }
}

/**
 * Returns undefined if the batch is sound and uncompressed. Otherwise it resolves with the unpacked records, or rejects
 * with CORRUPT_MESSAGE, MESSAGE_TOO_LARGE or UNSUPPORTED_COMPRESSION_TYPE. `partition` is a name for messages.
 */
export function openStoredBatch(
  batch: RecordBatchView,
  unpacking: Unpacking,
  partition?: string,
): Promise<Uint8Array> | undefined {
  unpacking.codecs.prepare()
  // Readers get the records without this checksum, or with a new one, so they couldn't notice damage themselves.
  const isSound = batch.crcMatches()
  if (isSound && batch.codec === 0) return undefined
  const where = `the batch at offset ${batch.baseOffset}${partition === undefined ? '' : ` of ${partition}`}`
  return isSound ? unpack(batch, unpacking, where) : Promise.reject(batchError('crc', where))
}

async function unpack(batch: RecordBatchView, unpacking: Unpacking, where: string): Promise<Uint8Array> {
  const { codec, position } = batch
  const { codecs, unpackingBudget, account, maxBytes } = unpacking
  const name = codecNames[codec] ?? `codec ${codec}`
  const packed = batch.bytes.subarray(position + batchHeaderBytes, position + batch.sizeBytes)
  await unpacking.turns.turn(account, 'records')
  const atOnce = codecs.unpackAtOnce?.(codec, packed)
  if (atOnce !== undefined && atOnce.length <= maxBytes) return atOnce.slice()
  const unpacker = codecs.unpackerOf(codec)
  if (unpacker === undefined) {
    const what = `${where} is compressed with ${name}, and the broker lacks the package for it`
    throw new StreamBusError('UNSUPPORTED_COMPRESSION_TYPE', what)
  }
  try {
    const boundBytes = maxUnpackedBytes(codec, packed, maxBytes + 1)
    if (boundBytes <= maxBytes) {
      const records = await unpackingBudget.run(account, boundBytes, () => unpacker(packed, boundBytes))
      // Codecs return a Buffer, whose `slice` doesn't copy.
      return new Uint8Array(records.buffer, records.byteOffset, records.length)
    }
  } catch (cause) {
    throw new StreamBusError('CORRUPT_MESSAGE', `${where} can't be unpacked as ${name}`, { cause })
  }
  throw new StreamBusError('MESSAGE_TOO_LARGE', `${where} unpacks to more than ${maxBytes} bytes`)
}
