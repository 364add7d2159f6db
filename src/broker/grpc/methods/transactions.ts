/**
 * TransactionService, and the text that stands for a producer's id and epoch.
 * Runs on: main. Touches: the coordinators through the operations.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { noIdentity, type ProducerIdentity } from '#core/client/partition-producer.js'
import { shown } from '#core/frontend/validation/problem.js'
import { producerName } from '#core/frontend/http/records/producer-headers.js'
import { run } from '#core/frontend/http/run-operation.js'
import { endTransaction, initTransactions } from '#core/frontend/operations/transactions.js'
import { TransactionService } from '../generated/streambus.generated.js'
import type { GrpcCall } from '../grpc-call.js'
import { type GrpcMethod, numberOf, unary } from '../method.js'

export function producerText(call: GrpcCall, { producerId, producerEpoch, isTransactional }: ProducerIdentity): string {
  return `${producerName(call, producerId)}${isTransactional ? `.${producerEpoch}` : ''}`
}

export function identityOf(call: GrpcCall, text: string): ProducerIdentity {
  const [, id = 0, epoch] = /^(\d{1,15})-\w+(?:\.(\d{1,5}))?$/.exec(text) ?? []
  const identity = {
    producerId: Number(id),
    producerEpoch: Number(epoch ?? 0) & 0x7fff,
    isTransactional: epoch !== undefined,
  }
  if (text === producerText(call, identity)) return identity
  const remedy = 'Use one that this cluster has returned. All addresses of a client must belong to one cluster.'
  throw new StreamBusError('UNKNOWN_PRODUCER_ID', `producer is ${shown(text)}`, { remedy })
}

export const transactionMethods: readonly GrpcMethod[] = [
  unary(TransactionService.method.initTransactions, async (call, { transactionalId, timeoutMs, producer }) => {
    const last = producer === '' ? noIdentity : identityOf(call, producer)
    const request = { ...last, transactionalId, timeoutMs: numberOf('timeout_ms', timeoutMs, 2 ** 31 - 1) || 30_000 }
    return { producer: producerText(call, { ...(await run(call, initTransactions, request)), isTransactional: true }) }
  }),
  unary(TransactionService.method.endTransaction, async (call, { transactionalId, producer, commit }) => {
    call.require('EndTransaction', transactionalId)
    const next = await run(call, endTransaction, { ...identityOf(call, producer), transactionalId, commit })
    return { producer: producerText(call, { ...next, isTransactional: true }) }
  }),
]
