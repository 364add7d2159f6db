/**
 * Producer-Id and Producer-Seq, which make it safe to repeat a POST.
 * Runs on: front-end threads. Touches: nothing.
 *
 * A partition counts a producer's records, but an HTTP client doesn't know which partitions its keys go to. So the
 * number of the request becomes the producer's epoch, and a checksum of the request becomes each batch's sequence. A
 * partition then stores a higher number, recognises the same request, and refuses a lower number or another request
 * with the same one, also after a restart or a failover.
 */
import { encodeUtf8 } from '#core/base/bytes/utf8.js'
import type { ErrorName } from '#core/base/errors/error-table.js'
import { mayBeStored } from '#core/base/errors/may-be-stored.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { crc32cOf } from '#core/storage/log/crc32c.js'
import type { Call } from '../call.js'
import { invalid, shown } from '../../validation/problem.js'

export interface Producer {
  readonly producerId: number
  readonly producerEpoch: number
}

export const lastProducerSeq = 32_767

/**
 * The name includes a checksum, because an invented id, or one from another cluster, would belong to some other
 * program.
 */
export function producerName(call: Call, producerId: number): string {
  const { clusterId } = call.services.context.cluster.image()
  return `${producerId}-${crc32cOf(encodeUtf8(`${clusterId} ${producerId}`), 0).toString(36)}`
}

export function producerOf(call: Call): Producer | undefined {
  const [name, seq] = [call.header('producer-id'), call.header('producer-seq')]
  if (name === undefined && seq === undefined) return undefined
  const producerId = Number(/^\d{1,15}/.exec(name ?? '')?.[0] ?? 0)
  if (name !== producerName(call, producerId)) {
    const remedy = 'Get an id with POST /v1/producers.'
    throw new StreamBusError('UNKNOWN_PRODUCER_ID', `Producer-Id is ${shown(name)}`, { remedy })
  }
  if (!/^\d+$/.test(seq ?? '') || Number(seq) > lastProducerSeq) {
    throw invalid(`Producer-Seq is ${shown(seq)}; expected 0 to ${lastProducerSeq}, and then a new Producer-Id`)
  }
  if ((call.header('producer-epoch') ?? '0') !== '0')
    throw invalid('Producer-Epoch is only for streams; get a new Producer-Id')
  return { producerId, producerEpoch: Number(seq) }
}

/** Rewords a partition's refusal in terms of the HTTP headers. */
export function explained(error: StreamBusError, producer: Producer | undefined): StreamBusError {
  const isOld = error.name === 'INVALID_PRODUCER_EPOCH'
  if (producer === undefined || !(isOld || error.name === 'OUT_OF_ORDER_SEQUENCE_NUMBER')) return error
  const why = isOld ? 'came after a higher one' : 'was used for other records'
  const what = `Producer-Seq ${producer.producerEpoch} ${why}`
  const remedy = 'Send one request at a time with each Producer-Id, and raise Producer-Seq for each new request.'
  const refusal = new StreamBusError('OUT_OF_ORDER_SEQUENCE_NUMBER', what, { remedy })
  return isOld ? mayBeStored(refusal) : refusal
}

/** An earlier attempt was refused as well, or the broker has looked for it. */
const finalRefusals: readonly ErrorName[] = [
  'INVALID_REQUEST',
  'UNKNOWN_PRODUCER_ID',
  'OUT_OF_ORDER_SEQUENCE_NUMBER',
  'STREAM_CONFLICT',
]

/** Returns true if the request may be a repeat whose first attempt was stored, before the rules or rights changed. */
export function mayBeStoredRepeat(call: Call, { name }: StreamBusError): true | undefined {
  return (call.header('producer-seq') !== undefined && !finalRefusals.includes(name)) || undefined
}
