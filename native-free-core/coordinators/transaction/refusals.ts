/**
 * The messages with which a transaction coordinator refuses requests.
 * Runs on: front-end threads and shard workers. Touches: nothing.
 */
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { isTooLong, shown } from '../common/names.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { ProducerEpoch, Transaction } from './transaction.js'

/** Throws INVALID_REQUEST. */
export function checkTransactionalId(id: string): void {
  if (id !== '' && !isTooLong(id)) return
  const message = `the transactional id is ${shown(id)}; use 1 to ${fixedLimits.nameBytes} bytes`
  throw new StreamBusError('INVALID_REQUEST', message)
}

export const refusals = {
  timeout: (timeoutMs: number, maxMs: number) =>
    new StreamBusError(
      'INVALID_TRANSACTION_TIMEOUT',
      `the transaction timeout is ${timeoutMs} ms; use 1 to ${maxMs}, or raise the broker's maxTransactionTimeoutMs`,
    ),
  unknownProducer: (producerId: number) =>
    new StreamBusError(
      'INVALID_PRODUCER_ID_MAPPING',
      `producer id ${producerId} belongs to no transactional id of yours; an id expires when it has been idle for long`,
    ),
  unknownId: (id: string) =>
    new StreamBusError('TRANSACTIONAL_ID_NOT_FOUND', `there is no transactional id ${shown(id)}`),
  fenced: ({ id, producer }: Transaction, { epoch }: ProducerEpoch) =>
    new StreamBusError(
      'PRODUCER_FENCED',
      `another producer has taken over transactional id ${shown(id)}: its epoch is ${producer.epoch}, not ${epoch}`,
    ),
  abortedByBroker: ({ id, abortReason }: Transaction) =>
    new StreamBusError('TRANSACTION_ABORTABLE', `the transaction of ${shown(id)} was aborted, because ${abortReason}`),
  state: ({ id, state }: Transaction, what: string) =>
    new StreamBusError('INVALID_TXN_STATE', `the transaction of ${shown(id)} is ${state}, so ${what}`),
  notJoined: ({ id }: Transaction, partitionId: number) =>
    new StreamBusError(
      'INVALID_TXN_STATE',
      `partition id ${partitionId} was not added to the transaction of ${shown(id)}`,
    ),
  stillEnding: ({ id, state }: Transaction) =>
    new StreamBusError('CONCURRENT_TRANSACTIONS', `the last transaction of ${shown(id)} is still ${state}`),
  overtaken: ({ id }: Transaction) =>
    new StreamBusError('CONCURRENT_TRANSACTIONS', `transactional id ${shown(id)} changed while this producer started`),
  tooManyPartitions: ({ id }: Transaction) =>
    new StreamBusError(
      'TRANSACTION_ABORTABLE',
      `the transaction of ${shown(id)} would write to more than ${fixedLimits.partitionsPerTransaction} partitions`,
    ),
  budgetExceeded: (capacityBytes: number) =>
    new StreamBusError(
      'TOO_MANY_PRODUCERS',
      `open transactions have used up their ${Math.round(capacityBytes / 2 ** 20)} MiB on this shard, ` +
        'or your half of it. End some of them, or raise shardHeapBytes',
    ),
}
