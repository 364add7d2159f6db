/**
 * What most handlers need: topics and partitions that the caller may use, and long requests worked off in turns.
 * Runs on: Kafka worker. Touches: the audit log.
 */
import { errorTable } from '#core/base/errors/error-table.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { senderOf } from '#core/frontend/auth/principal.js'
import { zeroUuid } from '#core/wire/kafka/kafka-wire.js'
import type { TopicImage } from '#core/cluster/metadata/metadata-image.js'
import type { MessageRow } from '#core/wire/protocol/message-table.js'
import type { KafkaCall, ListenerCall } from '../api.js'
import type { KafkaOutcome } from '../kafka-errors.js'

export const unknownTopic = errorTable.UNKNOWN_TOPIC_OR_PARTITION.code

/** Each request logs one refusal, however many topics it names. */
const refusedCalls = new WeakSet<KafkaCall>()
const itemsAtOnce = 64

export function isAuthorized({ broker, caller }: KafkaCall, row: MessageRow, name = ''): boolean {
  return broker.services.admission.rights.allows(caller, row, name)
}

/** Undefined: the caller has that right to the cluster. A refusal goes to the audit log. */
export function clusterRefusal(call: KafkaCall, row: MessageRow): KafkaOutcome | undefined {
  if (isAuthorized(call, row)) return undefined
  call.broker.services.admission.rights.logRefusal(call.caller, row, '')
  const errorMessage = `the token lacks the right to ${row.operation} the cluster`
  return { errorCode: errorTable.CLUSTER_AUTHORIZATION_FAILED.code, errorMessage }
}

/** The answer names the partition. A message with its name would let a short request ask for a long response. */
export const noSuchPartition: KafkaOutcome = {
  errorCode: unknownTopic,
  errorMessage: 'there is no such topic or partition',
}

/** The topic, or Kafka's error code. A caller without the right doesn't learn whether a name exists. */
export function findTopic(call: KafkaCall, row: MessageRow, name: string, topicId = zeroUuid): TopicImage | number {
  const { broker, caller } = call
  const topic = topicId === zeroUuid ? broker.image().topicByName(name) : broker.image().topicById(topicId)
  if (topic === undefined && topicId !== zeroUuid) return errorTable.UNKNOWN_TOPIC_ID.code
  // Principals remember the names that they were asked about. No topic has a longer one.
  const checked = topic?.name ?? (name.length > 249 ? '' : name)
  if (isAuthorized(call, row, checked)) return topic ?? unknownTopic
  if (!refusedCalls.has(call)) broker.services.admission.rights.logRefusal(caller, row, checked)
  refusedCalls.add(call)
  return errorTable.TOPIC_AUTHORIZATION_FAILED.code
}

/** `map` with a few items in progress at a time. It gives way to other clients, and ends with the connection. */
export async function mapWithYields<Item, Result>(
  { broker, caller }: ListenerCall,
  items: readonly Item[],
  map: (item: Item) => Result | Promise<Result>,
): Promise<Result[]> {
  const results: (Result | Promise<Result>)[] = []
  for (const item of items) {
    if (results.length >= itemsAtOnce) await results.at(-itemsAtOnce)
    if (results.length > 0 && broker.turns.isOver()) await broker.turns.next(senderOf(caller))
    if (caller.isClosed) throw new StreamBusError('NETWORK_EXCEPTION', 'the client has left')
    const result = map(item)
    // It is awaited later, unless the client leaves first.
    if (result instanceof Promise) result.catch(() => undefined)
    results.push(result)
  }
  return Promise.all(results)
}

/** The same for the partitions of several topics. */
export async function mapPartitions<Topic extends { readonly partitions: readonly unknown[] }, Result>(
  call: ListenerCall,
  topics: readonly Topic[],
  map: (topic: Topic, partition: Topic['partitions'][number]) => Promise<Result>,
): Promise<(Omit<Topic, 'partitions'> & { partitions: Result[] })[]> {
  const pairs = topics.flatMap((topic) => topic.partitions.map((partition) => ({ topic, partition })))
  const results = await mapWithYields(call, pairs, ({ topic, partition }) => map(topic, partition))
  let end = 0
  return topics.map((topic) => ({ ...topic, partitions: results.slice(end, (end += topic.partitions.length)) }))
}

/** Without this, a short request could name one large topic thousands of times. */
export function distinct<Item>(items: readonly Item[], keyOf: (item: Item) => unknown): Item[] {
  return [...new Map(items.map((item) => [keyOf(item), item])).values()]
}
