/**
 * The errors of transactions as Kafka's clients expect them. Older versions of an API lack the newer codes.
 * Runs on: Kafka worker. Touches: nothing.
 */
import { errorNameOf, errorTable } from '#core/base/errors/error-table.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { kafkaCodeOf } from '../kafka-errors.js'

const { INVALID_PRODUCER_EPOCH, NOT_ENOUGH_REPLICAS, COORDINATOR_NOT_AVAILABLE, ILLEGAL_GENERATION } = errorTable

/** The first versions of an API that have these two codes. */
export interface FirstVersions {
  readonly fenced: number
  readonly abortable: number
}

export function transactionCodeOf(error: unknown, version: number, since: FirstVersions): number {
  const { name, code, retriable } = StreamBusError.from(error)
  const fenced = version < since.fenced ? INVALID_PRODUCER_EPOCH : errorTable.PRODUCER_FENCED
  if (name === 'PRODUCER_FENCED' || (name === 'TRANSACTION_ABORTABLE' && version < since.abortable)) return fenced.code
  // The response has no message field, and COORDINATOR_NOT_AVAILABLE would hide the cause.
  if (name === 'TOO_MANY_PRODUCERS') return errorTable.THROTTLING_QUOTA_EXCEEDED.code
  if (name === 'STALE_MEMBER_EPOCH') return ILLEGAL_GENERATION.code
  if (name === 'FENCED_MEMBER_EPOCH') return errorTable.UNKNOWN_MEMBER_ID.code
  const isExpected = name === 'CONCURRENT_TRANSACTIONS' || name === 'NOT_COORDINATOR'
  return retriable && !isExpected ? COORDINATOR_NOT_AVAILABLE.code : kafkaCodeOf(code, 'group')
}

/**
 * As in Kafka: a producer retries NOT_ENOUGH_REPLICAS, but doesn't understand coordinator errors in a Produce response.
 */
export function codeInProduce(code: number, version: number): number {
  const name = errorNameOf(code)
  if (name === 'PRODUCER_FENCED') return INVALID_PRODUCER_EPOCH.code
  if (name === 'DUPLICATE_SEQUENCE_NUMBER') return errorTable.OUT_OF_ORDER_SEQUENCE_NUMBER.code
  if (name === 'TRANSACTION_ABORTABLE') return version < 11 ? INVALID_PRODUCER_EPOCH.code : code
  // The partition wasn't added to the transaction. From version 12 on, a write adds it.
  if (name === 'INVALID_TXN_STATE' && version === 11) return errorTable.TRANSACTION_ABORTABLE.code
  const mayPass = ['CONCURRENT_TRANSACTIONS', 'COORDINATOR_NOT_AVAILABLE', 'NOT_COORDINATOR'].includes(name)
  return mayPass ? NOT_ENOUGH_REPLICAS.code : kafkaCodeOf(code, 'produce')
}
