/**
 * Errors as gRPC's status and trailers. The status follows from the error's row, with a few exceptions.
 * Runs on: main. Touches: nothing.
 */
import { type ErrorName, errorTable } from '#core/base/errors/error-table.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { Headers } from '#core/frontend/http/call.js'

export const Status = {
  OK: '0',
  INVALID_ARGUMENT: '3',
  DEADLINE_EXCEEDED: '4',
  NOT_FOUND: '5',
  ALREADY_EXISTS: '6',
  PERMISSION_DENIED: '7',
  RESOURCE_EXHAUSTED: '8',
  FAILED_PRECONDITION: '9',
  ABORTED: '10',
  OUT_OF_RANGE: '11',
  UNIMPLEMENTED: '12',
  INTERNAL: '13',
  UNAVAILABLE: '14',
  DATA_LOSS: '15',
  UNAUTHENTICATED: '16',
} as const

type StatusName = keyof typeof Status

const byName: Partial<Record<ErrorName, StatusName>> = {
  UNKNOWN_TOPIC_OR_PARTITION: 'NOT_FOUND',
  UNKNOWN_TOPIC_ID: 'NOT_FOUND',
  TOPIC_ALREADY_EXISTS: 'ALREADY_EXISTS',
  KEY_CHANGED: 'ABORTED',
  TRANSACTION_ABORTABLE: 'ABORTED',
  UNKNOWN_ROUTE: 'UNIMPLEMENTED',
  UNSUPPORTED_COMPRESSION_TYPE: 'UNIMPLEMENTED',
  CORRUPT_MESSAGE: 'DATA_LOSS',
  SEGMENT_DAMAGED: 'DATA_LOSS',
  ARCHIVE_DAMAGED: 'DATA_LOSS',
  PARTITION_LOST: 'DATA_LOSS',
}

const byHttpStatus: Partial<Record<number, StatusName>> = {
  400: 'INVALID_ARGUMENT',
  401: 'UNAUTHENTICATED',
  403: 'PERMISSION_DENIED',
  404: 'NOT_FOUND',
  410: 'NOT_FOUND',
  413: 'RESOURCE_EXHAUSTED',
  416: 'OUT_OF_RANGE',
  429: 'RESOURCE_EXHAUSTED',
  500: 'INTERNAL',
  507: 'RESOURCE_EXHAUSTED',
}

/** Java's client refuses trailers above 8 KiB in all. */
const maxTextLength = 2500

export function statusOf({ name, retriable }: Pick<StreamBusError, 'name' | 'retriable'>): StatusName {
  return byName[name] ?? (retriable ? 'UNAVAILABLE' : byHttpStatus[errorTable[name].http]) ?? 'FAILED_PRECONDITION'
}

export function trailersOf(error: StreamBusError): Headers {
  const remedy = percentEncoded(error.remedy)
  return {
    'grpc-status': Status[statusOf(error)],
    'grpc-message': `${error.name}: ${percentEncoded(error.message.replace(/\.$/, ''))}. ${remedy}`.trimEnd(),
    'streambus-error': error.name,
    'streambus-remedy': remedy,
  }
}

/** A shard may lack a new topic for a moment. If the topic is really gone, the next call reports that. */
export function asTemporary(thrown: unknown): unknown {
  const isUnknown = StreamBusError.is(thrown) && byName[thrown.name] === 'NOT_FOUND'
  return isUnknown ? new StreamBusError('NOT_LEADER_OR_FOLLOWER', thrown.message) : thrown
}

/** A partition only knows that the epoch is stale. The answer to the abort says whether the producer was fenced. */
export function asAborted(thrown: unknown): unknown {
  if (!StreamBusError.is(thrown) || thrown.name !== 'INVALID_PRODUCER_EPOCH') return thrown
  const what = 'the broker has aborted the transaction: at its timeout, for an operator, or for a newer producer'
  return new StreamBusError('TRANSACTION_ABORTABLE', what)
}

function percentEncoded(text: string): string {
  let encoded = ''
  for (const character of text.trim()) {
    if (encoded.length >= maxTextLength) return `${encoded}...`
    const isPlain = character >= ' ' && character <= '~' && character !== '%'
    encoded += isPlain ? character : Buffer.from(character).toString('hex').toUpperCase().replace(/../g, '%$&')
  }
  return encoded
}
