/**
 * For operators: which transactions hold up readers, and how to end one. It compares what partitions have open with
 * what coordinators know.
 * Runs on: front-end threads. Touches: the rings, and other brokers through the forwarder.
 */
import { shown } from '#core/coordinators/common/names.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { CoordinatorCaller } from '../groups/group-proxy.js'
import type { BaseServices } from '../front-end-services.js'
import type { ProducerFacts } from '#core/storage/log/producer-state.js'
import { producerFields, ProducersReply, producersReplyBytes, RequestType } from '#core/threads/mailbox/shard-frames.js'
import { brokerCaller } from '../groups/broker-caller.js'
import { writeMarker } from './write-marker.js'
import type { TransactionDescription } from '#core/coordinators/transaction/messages.js'
import type { ProducerEpoch } from '#core/coordinators/transaction/transaction.js'
import type {
  TransactionList,
  TransactionPartition,
  UnfinishedTransaction,
} from '#core/coordinators/transaction/transaction-list.js'
import { Grant } from '#core/coordinators/common/grant.js'

type Producer = Pick<ProducerFacts, (typeof producerFields)[number]>

/** A transaction that is open in one partition. */
interface Opening extends Producer {
  readonly partitionId: number
}

const questionsAtOnce = 32
const maxListed = 1000
const maxListedPartitions = 10_000
const everything = { id: '', producerId: -1, visible: Grant.all, onlyUnfinished: true }

/** Returns the partition's producers, those in a transaction first. */
export function producersOf({ questions }: BaseServices, partitionId: number): Promise<Producer[]> {
  const read = (view: DataView, at: number): Producer[] =>
    Array.from({ length: view.getUint32(at + ProducersReply.countAt, true) }, (_, index) => {
      const from = at + ProducersReply.producersAt + index * ProducersReply.producerBytes
      // Each field gets its number.
      return Object.fromEntries(
        producerFields.map((name, field) => [name, view.getFloat64(from + 8 * field, true)]),
      ) as Producer
    })
  return questions.ask(RequestType.producers, partitionId, 8, producersReplyBytes, () => undefined, read)
}

async function openingsIn(services: BaseServices, partitionIds: readonly number[]) {
  const openings: Opening[] = []
  let isComplete = true
  for (let first = 0; first < partitionIds.length && openings.length < maxListedPartitions; first += questionsAtOnce) {
    const asking = partitionIds.slice(first, first + questionsAtOnce).map(async (partitionId) => {
      const open = (await producersOf(services, partitionId)).filter((one) => one.transactionFirstOffset >= 0)
      openings.push(...open.map((one) => ({ ...one, partitionId })))
    })
    if ((await Promise.allSettled(asking)).some(({ status }) => status === 'rejected')) isComplete = false
  }
  return { openings, isComplete: isComplete && openings.length < maxListedPartitions }
}

/** Returns the partitions that the caller may see and that have a reachable leader. */
function partitionsFor({ context }: BaseServices, { principal }: CoordinatorCaller): number[] {
  return context.cluster
    .image()
    .topics.filter(
      ({ name, isInternal }) => isInternal !== true && context.authorize(principal, 'describe', 'topic', name),
    )
    .flatMap(({ partitions }) => partitions.map(({ partitionId }) => partitionId))
    .filter((partitionId) => context.router.forwarder?.obstacleOf(partitionId) === undefined)
}

/** The producer's unfinished transaction, as its coordinator knows it. */
async function unfinishedOf(
  { transactions }: BaseServices,
  producerId: number,
): Promise<TransactionDescription | undefined> {
  const coordinatorId = transactions.partitionOfProducer(producerId)
  const found = await transactions.ask(
    brokerCaller,
    coordinatorId,
    'describe',
    { ...everything, producerId },
    transactions.relay,
  )
  return found.transactions[0]
}

/** An empty `id` means all. */
export async function listTransactions(
  services: BaseServices,
  caller: CoordinatorCaller,
  id: string,
): Promise<TransactionList> {
  const { topic } = services.transactions
  if (topic === undefined) return { transactions: [], isComplete: true }
  const { openings, isComplete } = await openingsIn(services, partitionsFor(services, caller))
  const answers = await Promise.allSettled(
    topic.partitions.map(({ partitionId }) =>
      services.transactions.ask(brokerCaller, partitionId, 'describe', { ...everything, id }),
    ),
  )
  const isKnown = answers.map((answer) => answer.status === 'fulfilled' && answer.value.isComplete)
  const known = answers.flatMap((answer) => (answer.status === 'fulfilled' ? answer.value.transactions : []))
  const explained = new Set(
    known.flatMap(({ producerId, partitionIds }) => partitionIds.map((id) => `${producerId} ${id}`)),
  )
  const suspects = openings.filter(
    ({ producerId, partitionId }) =>
      id === '' && isKnown[producerId % isKnown.length]! && !explained.has(`${producerId} ${partitionId}`),
  )
  // Most of them have merely ended between the two queries.
  const again = await openingsIn(services, [...new Set(suspects.map(({ partitionId }) => partitionId))])
  const stillOpen = new Set(again.openings.map((one) => `${one.partitionId} ${one.transactionFirstOffset}`))
  const hanging = suspects.filter((one) => stillOpen.has(`${one.partitionId} ${one.transactionFirstOffset}`))
  const all = [...describeHanging(services, hanging), ...describeKnown(services, caller, known, openings)]
  const rankOf = ({ partitions }: UnfinishedTransaction) =>
    Number(partitions.some(({ firstOffset }) => firstOffset >= 0))
  const transactions = all
    .sort((one, other) => rankOf(other) - rankOf(one) || other.ageMs - one.ageMs)
    .slice(0, maxListed)
  return {
    transactions,
    isComplete: isComplete && again.isComplete && !isKnown.includes(false) && all.length <= maxListed,
  }
}

function partitionOf({ context }: BaseServices, partitionId: number, firstOffset: number): TransactionPartition[] {
  const place = context.cluster.image().partitionById(partitionId)
  return place === undefined ? [] : [{ topic: place.topic.name, partition: place.partition.partition, firstOffset }]
}

function describeKnown(
  services: BaseServices,
  { principal }: CoordinatorCaller,
  known: readonly TransactionDescription[],
  openings: readonly Opening[],
): UnfinishedTransaction[] {
  const { authorize, loop } = services.context
  const firstOffsets = new Map(
    openings.map((one) => [`${one.producerId} ${one.partitionId}`, one.transactionFirstOffset]),
  )
  let partitionCount = 0
  return known.flatMap(({ id, producerId, epoch, state, startedMs, timeoutMs, partitionIds }) => {
    const partitions = partitionIds
      .slice(0, partitionCount < maxListedPartitions ? undefined : 1)
      .flatMap((partitionId) =>
        partitionOf(services, partitionId, firstOffsets.get(`${producerId} ${partitionId}`) ?? -1),
      )
      .filter(({ topic }) => authorize(principal, 'describe', 'topic', topic))
    partitionCount += partitions.length
    const maySee = authorize(principal, 'describe', 'transaction', id)
    if (!maySee && partitions.length === 0) return []
    return {
      transactionalId: maySee ? id : null,
      producerId,
      producerEpoch: epoch,
      state: state === 'committing' || state === 'aborting' ? state : 'open',
      ageMs: Math.max(0, Math.floor(loop.timeMs()) - startedMs),
      timeoutMs,
      partitions,
    }
  })
}

function describeHanging(services: BaseServices, hanging: readonly Opening[]): UnfinishedTransaction[] {
  const found = new Map<string, UnfinishedTransaction & { readonly partitions: TransactionPartition[] }>()
  for (const { producerId, epoch: producerEpoch, partitionId, transactionFirstOffset, lastTimestamp } of hanging) {
    const key = `${producerId} ${producerEpoch}`
    const ageMs = lastTimestamp < 0 ? 0 : Math.max(0, Math.floor(services.context.loop.timeMs()) - lastTimestamp)
    const nameless = { transactionalId: null, state: 'hanging', timeoutMs: -1 } as const
    if (!found.has(key)) found.set(key, { ...nameless, producerId, producerEpoch, ageMs, partitions: [] })
    found.get(key)!.partitions.push(...partitionOf(services, partitionId, transactionFirstOffset))
  }
  return [...found.values()]
}

/**
 * Aborts the producer's transaction of this epoch. If the coordinator knows the transaction, it aborts all of it.
 * Otherwise markers go directly to the given partitions, or to all. Rejects with INVALID_TXN_STATE.
 */
export async function abortTransaction(
  services: BaseServices,
  caller: CoordinatorCaller,
  { producerId, epoch }: ProducerEpoch,
  partitionIds: readonly number[] = partitionsFor(services, caller),
): Promise<void> {
  const { transactions } = services
  const none = new StreamBusError(
    'INVALID_TXN_STATE',
    `producer ${producerId} has no open transaction with epoch ${epoch}`,
  )
  if (transactions.topic === undefined || producerId < 0) throw none
  // Ask the partitions first: a transaction that is still open there after the coordinator has dropped it will never
  // get a marker.
  const { openings } = await openingsIn(services, partitionIds)
  const known = await unfinishedOf(services, producerId)
  const own = openings.filter((one) => one.producerId === producerId && one.epoch === epoch)
  const isKnown = known?.state === 'open' && known.epoch === epoch
  const hanging = own.filter(({ partitionId }) => known?.partitionIds.includes(partitionId) !== true)
  if (isKnown) {
    const asked = { id: known.id, producerId, epoch }
    await transactions.ask(caller, transactions.partitionOfProducer(producerId), 'abort', asked, transactions.relay)
  } else if (hanging.length === 0) {
    if (known === undefined || known.state === 'open') throw none
    const message = `the transaction of ${shown(known.id)} is ${known.state} already, and waits for partitions`
    throw new StreamBusError('INVALID_TXN_STATE', message)
  }
  const marker = { producerId, epoch, serial: 0, isCommit: false }
  for (const one of hanging) await writeMarker(services, one.partitionId, marker, one.transactionFirstOffset)
}
