/**
 * Messages about transactions. Their records come with Produce.
 * Runs on: front-end threads. Touches: the coordinators through FrontEndServices.
 */
import { encodeUtf8 } from '#core/base/bytes/utf8.js'
import * as codecs from '#core/wire/protocol/codecs.generated.js'
import * as inspection from '../transactions/inspection.js'
import { audited } from '../auth/audit.js'
import { checkOffsets } from '../admission/offset-checks.js'
import { type Operation, writeNothing } from './operation.js'

export const initTransactions: Operation<codecs.InitTransactionsRequest, codecs.InitTransactionsResponse> = {
  name: 'InitTransactions',
  read: codecs.readInitTransactionsRequest,
  write: codecs.writeInitTransactionsResponse,
  async run(services, caller, { transactionalId: id, timeoutMs, producerId, producerEpoch: epoch }) {
    services.admission.admit(caller, 'InitTransactions', id)
    const next = await services.transactions.init(caller, { id, timeoutMs, producerId, epoch })
    return { producerId: next.producerId, producerEpoch: next.epoch }
  },
}

export const commitInTransaction: Operation<codecs.CommitInTransactionRequest, codecs.CommitInTransactionResponse> = {
  name: 'CommitInTransaction',
  read: codecs.readCommitInTransactionRequest,
  write: codecs.writeCommitInTransactionResponse,
  async run(services, caller, { producerId, producerEpoch: epoch, ...commit }) {
    services.admission.admit(caller, 'CommitInTransaction', commit.group)
    await checkOffsets(services, caller, commit.offsets)
    const { transactions } = services
    const { partitionId, serial } = await transactions.joinGroup(caller, { producerId, epoch }, commit.group, true)
    return transactions.ask(caller, partitionId, 'commitOffsets', {
      producerId,
      serial,
      isKafka: false,
      instanceId: '',
      commit,
    })
  },
}

export const endTransaction: Operation<codecs.EndTransactionRequest, codecs.EndTransactionResponse> = {
  name: 'EndTransaction',
  read: codecs.readEndTransactionRequest,
  write: codecs.writeEndTransactionResponse,
  async run(services, caller, { transactionalId: id, producerId, producerEpoch: epoch, commit: isCommit }) {
    services.admission.admit(caller, 'EndTransaction', id)
    const next = await services.transactions.end(caller, { id, producerId, epoch, isCommit, raisesEpoch: true })
    return { producerId: next.producerId, producerEpoch: next.epoch }
  },
}

export const listTransactions: Operation<codecs.ListTransactionsRequest, codecs.ListTransactionsResponse> = {
  name: 'ListTransactions',
  read: codecs.readListTransactionsRequest,
  write: codecs.writeListTransactionsResponse,
  async run(services, caller, { transactionalId }) {
    services.admission.admit(caller, 'ListTransactions', '')
    // Run as a search, because it asks every partition.
    const list = await services.inspections.run(caller.account, () =>
      inspection.listTransactions(services, caller, transactionalId),
    )
    return { json: encodeUtf8(JSON.stringify(list)) }
  },
}

export const abortTransaction: Operation<codecs.AbortTransactionRequest, Record<string, never>> = {
  name: 'AbortTransaction',
  read: codecs.readAbortTransactionRequest,
  write: writeNothing,
  run(services, caller, request) {
    const what = {
      operation: 'AbortTransaction',
      resource: 'cluster',
      resourceName: '',
      details: { ...request },
    } as const
    return audited(services.context.audit, caller, what, async () => {
      services.admission.admit(caller, 'AbortTransaction')
      await inspection.abortTransaction(services, caller, {
        producerId: request.producerId,
        epoch: request.producerEpoch,
      })
      return {}
    })
  },
}
