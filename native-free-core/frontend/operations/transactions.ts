/**
 * Messages about transactions. Their records come with Produce.
 * Runs on: front-end threads. Touches: the coordinators through the guard.
 */
import { encodeUtf8 } from '#core/base/bytes/utf8.js'
import * as codecs from '#core/wire/protocol/codecs.generated.js'
import * as inspection from '../transactions/inspection.js'
import { audited } from '../auth/audit.js'
import { rowOf } from '../auth/authorize.js'
import type { Caller } from '../requests/caller.js'
import type { Guard } from '../requests/guard.js'
import { senderOf } from '../auth/principal.js'
import { checkOffsets } from '../groups/offset-checks.js'
import { type Operation, writeNothing } from './operation.js'

function admit(guard: Guard, caller: Caller, message: codecs.ApiName, name = ''): void {
  guard.requireRight(caller, rowOf(message), name)
  guard.refuseTooMany(caller)
  guard.refuseWhenStopping()
}

export const initTransactions: Operation<codecs.InitTransactionsRequest, codecs.InitTransactionsResponse> = {
  name: 'InitTransactions',
  read: codecs.readInitTransactionsRequest,
  write: codecs.writeInitTransactionsResponse,
  async run(guard, caller, { transactionalId: id, timeoutMs, producerId, producerEpoch: epoch }) {
    admit(guard, caller, 'InitTransactions', id)
    const next = await guard.transactions.init(caller, { id, timeoutMs, producerId, epoch })
    return { producerId: next.producerId, producerEpoch: next.epoch }
  },
}

export const commitInTransaction: Operation<codecs.CommitInTransactionRequest, codecs.CommitInTransactionResponse> = {
  name: 'CommitInTransaction',
  read: codecs.readCommitInTransactionRequest,
  write: codecs.writeCommitInTransactionResponse,
  async run(guard, caller, { producerId, producerEpoch: epoch, ...commit }) {
    admit(guard, caller, 'CommitInTransaction', commit.group)
    await checkOffsets(guard, caller, commit.offsets)
    const { transactions } = guard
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
  async run(guard, caller, { transactionalId: id, producerId, producerEpoch: epoch, commit: isCommit }) {
    admit(guard, caller, 'EndTransaction', id)
    const next = await guard.transactions.end(caller, { id, producerId, epoch, isCommit, raisesEpoch: true })
    return { producerId: next.producerId, producerEpoch: next.epoch }
  },
}

export const listTransactions: Operation<codecs.ListTransactionsRequest, codecs.ListTransactionsResponse> = {
  name: 'ListTransactions',
  read: codecs.readListTransactionsRequest,
  write: codecs.writeListTransactionsResponse,
  async run(guard, caller, { transactionalId }) {
    admit(guard, caller, 'ListTransactions')
    // It asks every partition.
    const list = await guard.inspections.run(senderOf(caller), () =>
      inspection.listTransactions(guard, caller, transactionalId),
    )
    return { json: encodeUtf8(JSON.stringify(list)) }
  },
}

export const abortTransaction: Operation<codecs.AbortTransactionRequest, Record<string, never>> = {
  name: 'AbortTransaction',
  read: codecs.readAbortTransactionRequest,
  write: writeNothing,
  run(guard, caller, request) {
    const what = {
      operation: 'AbortTransaction',
      resource: 'cluster',
      resourceName: '',
      details: { ...request },
    } as const
    return audited(guard.context.audit, caller, what, async () => {
      admit(guard, caller, 'AbortTransaction')
      await inspection.abortTransaction(guard, caller, { producerId: request.producerId, epoch: request.producerEpoch })
      return {}
    })
  },
}
