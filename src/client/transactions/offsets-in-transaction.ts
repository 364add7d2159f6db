/**
 * Commits a group's offsets within a transaction, for `transform` and for flows.
 * Runs on: main thread of clients, browsers. Touches: the connection.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import {
  Api,
  type OffsetToCommit,
  readCommitInTransactionResponse,
  writeCommitInTransactionRequest,
} from '#core/wire/protocol/codecs.generated.js'
import { call } from '../call.js'
import type { Call } from '../connection.js'
import type { FeedPart, TransactionalMember } from '../consumer-feed.js'
import type { OpenTransaction } from './open-transaction.js'

export interface Runner {
  runOpen<Result>(act: (open: OpenTransaction) => Promise<Result>): Promise<Result>
  ask<Response>(request: Call<Response>): Promise<Response>
}

const commit = call(Api.CommitInTransaction, writeCommitInTransactionRequest, readCommitInTransactionResponse)

/** How long a transaction keeps taking records while they keep arriving. */
export const gatherMs = 100
/** The offsets of this many partitions fit into one transaction, however long the group's name is. */
export const maxPartitions = 200
export const rebalances = ['STALE_MEMBER_EPOCH', 'UNKNOWN_MEMBER_ID', 'FENCED_MEMBER_EPOCH']
const passing = ['TRANSACTION_ABORTABLE', 'INVALID_TXN_STATE', ...rebalances]

/** Whether the transaction was aborted, and the next may succeed. */
export function mayPass(error: unknown): error is StreamBusError {
  return StreamBusError.is(error) && (error.retriable || passing.includes(error.name))
}

export async function commitOffsets(
  runner: Runner,
  open: OpenTransaction,
  member: TransactionalMember,
  parts: readonly FeedPart[],
  offsets: readonly OffsetToCommit[],
): Promise<void> {
  if (parts.length === 0) return
  const lost = parts.find((part) => !member.holds(part))
  if (lost !== undefined) {
    throw new StreamBusError(
      'STALE_MEMBER_EPOCH',
      `another consumer of the group has ${lost.topic}-${lost.partition} now`,
    )
  }
  const request = commit({ ...open.identity, ...member.identity(), offsets })
  const { problems } = await open.use(() => runner.ask(request))
  if (problems[0] !== undefined) throw StreamBusError.fromCode(problems[0].code, problems[0].message)
}
