/**
 * Mistakes that the histories of transactions must find.
 * Runs on: the process that simulates. Touches: prototypes of the product's classes, which it puts back afterwards.
 */
import { TransactionRequests } from '#core/coordinators/group/transaction-requests.js'
import { PendingOffsets } from '#core/coordinators/group/pending-offsets.js'
import { SnapshotWriter } from '#core/storage/log/producer-snapshot.js'
import { ProducerState } from '#core/storage/log/producer-state.js'
import { Transaction } from '#core/coordinators/transaction/transaction.js'
import { TransactionCoordinator } from '#core/coordinators/transaction/transaction-coordinator.js'
import { CoordinatorHost } from '#workers/shard/coordinator-host.js'
import { ReplacedFiles } from '#workers/shared/segmented-log/replaced-files.js'
import { patchGetter } from '../canaries.js'
import { around } from '../sets/set-canaries.js'

/** Each puts its mistake in, and returns what takes it out. */
export const transactionCanaries: Readonly<Record<string, () => () => void>> = {
  'readers-pass-open-transactions': () =>
    patchGetter(ProducerState.prototype, 'firstOpenOffset', () => Number.POSITIVE_INFINITY),
  'decision-is-told-before-it-is-agreed': around(CoordinatorHost, 'flush', (host, real) => {
    if (host.partition.identity.topicName === '__transaction_state')
      host['answer']({ replies: host['held'].replies.splice(0), events: [], notes: [] })
    return real()
  }),
  'one-marker-is-enough': around(Transaction, 'marked', (transaction, real, partitionIds: number[]) =>
    real(partitionIds.length > 0 ? [...transaction.partitionIds] : []),
  ),
  'errands-are-lost-in-a-restart': around(TransactionCoordinator, 'finishLoading', (coordinator, real, ...times) => {
    real(...times)
    for (const ending of coordinator['endings']['endings'].values()) ending.dueMs = Number.POSITIVE_INFINITY
  }),
  'late-writes-are-taken': around(ProducerState, 'fitsTransactions', () => true),
  'late-markers-are-taken': around(ProducerState, 'isStale', () => false),
  'late-offsets-are-taken': around(
    PendingOffsets,
    'add',
    (pending, real, transaction: { producerId: number }, ...rest) => {
      pending['put'](transaction.producerId, undefined)
      return real(transaction, ...rest)
    },
  ),
  'zombies-are-not-fenced': around(
    Transaction,
    'isCurrent',
    (transaction, _real, asker: { producerId: number }) => asker.producerId === transaction.producer.producerId,
  ),
  'aborted-offsets-count': around(TransactionRequests, 'endOffsets', (_requests, real, asked: object) =>
    real({ ...asked, isCommit: true }),
  ),
  'aborts-are-forgotten-in-a-restart': around(SnapshotWriter, 'addAborts', (_writer, real, count) => real(count, -1)),
  'aborts-are-not-synced': around(ReplacedFiles, 'replace', (_files, real, name, bytes, whenThere) =>
    real(name, bytes, whenThere),
  ),
}
