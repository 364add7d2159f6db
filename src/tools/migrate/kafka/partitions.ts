/**
 * Requests about partitions, sent to their leaders: offsets, deletions and writes.
 * Runs on: main. Touches: a cluster's connections.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { zeroUuid } from '#core/wire/kafka/kafka-wire.js'
import { expected, orThrow, type Outcome, retriableFailure } from '../failure.js'
import { groupedBy, slicesOf } from '../tasks.js'
import type { KafkaCluster, Place } from './cluster.js'
import { refusal } from './refusal.js'

export interface Bounds {
  readonly startOffset: number
  /** The offset at which the oldest open transaction begins. */
  readonly stableOffset: number
  readonly endOffset: number
}

export interface Write extends Place {
  readonly bytes: Uint8Array
}

type Answers<Value> = (readonly [topic: string, partition: number, outcome: Outcome<Value>])[]

export const timeoutMs = 30_000
const partitionsPerRequest = 4096
const [latest, earliest] = [-1, -2]

export function placeText({ topic, partition }: Place): string {
  return `${topic}-${partition}`
}

/**
 * Sends each leader its places, grouped by topic. The outcomes are in the order of `places`, which may contain
 * duplicates.
 */
async function askLeaders<Item extends Place, Value>(
  cluster: KafkaCluster,
  places: readonly Item[],
  send: (leaderId: number, topics: [string, Item[]][]) => Promise<Answers<Value>>,
): Promise<Outcome<Value>[]> {
  const outcomes = new Map<Item, Outcome<Value>>()
  const byLeader = groupedBy(places, (place) => {
    try {
      return cluster.leaderOf(place).leaderId
    } catch (error) {
      outcomes.set(place, expected(error))
      return -1
    }
  })
  byLeader.delete(-1)
  const askOne = async (leaderId: number, items: Item[]): Promise<void> => {
    try {
      const answers = await send(leaderId, [...groupedBy(items, ({ topic }) => topic)])
      const byPlace = groupedBy(answers.reverse(), ([topic, partition]) => placeText({ topic, partition }))
      for (const item of items) {
        outcomes.set(
          item,
          byPlace.get(placeText(item))?.pop()?.[2] ?? retriableFailure(`${cluster.name} left out the partition`),
        )
      }
    } catch (error) {
      for (const item of items) outcomes.set(item, expected(error))
    }
  }
  const requests = [...byLeader].flatMap(([id, items]) =>
    slicesOf(items, partitionsPerRequest).map((some) => askOne(id, some)),
  )
  await Promise.all(requests)
  return places.map((place) => outcomes.get(place)!)
}

function listOffsets(cluster: KafkaCluster, places: readonly Place[], timestamp: number, isolationLevel: number) {
  return askLeaders<Place, number>(cluster, places, async (leaderId, asked) => {
    const topics = asked.map(([name, items]) => ({
      name,
      partitions: items.map(({ partition }) => ({ partitionIndex: partition, currentLeaderEpoch: -1, timestamp })),
    }))
    const response = await cluster.ask(leaderId, 'ListOffsets', { replicaId: -1, isolationLevel, topics })
    return response.topics.flatMap(({ name, partitions }) =>
      partitions.map(({ partitionIndex, errorCode, offset }) => {
        if (errorCode !== 0) return [name, partitionIndex, refusal(cluster.name, 'to list offsets', errorCode)] as const
        return [
          name,
          partitionIndex,
          offset >= 0 ? offset : retriableFailure(`${cluster.name} named no offset`),
        ] as const
      }),
    )
  })
}

/** The three offsets are read in this order on one connection, so they ascend. */
export async function boundsOf(cluster: KafkaCluster, places: readonly Place[]): Promise<Outcome<Bounds>[]> {
  const [starts, stables, ends] = await Promise.all([
    listOffsets(cluster, places, earliest, 0),
    listOffsets(cluster, places, latest, 1),
    listOffsets(cluster, places, latest, 0),
  ])
  return places.map((_, index) => {
    const [startOffset, stableOffset, endOffset] = [starts[index]!, stables[index]!, ends[index]!]
    if (StreamBusError.is(startOffset)) return startOffset
    if (StreamBusError.is(stableOffset)) return stableOffset
    return StreamBusError.is(endOffset) ? endOffset : { startOffset, stableOffset, endOffset }
  })
}

/** Retries across leader changes, and throws if any partition's bounds remain unknown. */
export function allBoundsOf(cluster: KafkaCluster, places: readonly Place[]): Promise<Bounds[]> {
  return cluster.withRetries(async () => (await boundsOf(cluster, places)).map(orThrow))
}

/** Returns the new log start offsets. */
export function deleteRecords(cluster: KafkaCluster, places: readonly (Place & { readonly offset: number })[]) {
  return askLeaders<(typeof places)[number], number>(cluster, places, async (leaderId, asked) => {
    const topics = asked.map(([name, items]) => ({
      name,
      partitions: items.map(({ partition, offset }) => ({ partitionIndex: partition, offset })),
    }))
    const response = await cluster.ask(leaderId, 'DeleteRecords', { topics, timeoutMs })
    return response.topics.flatMap(({ name, partitions }) =>
      partitions.map(({ partitionIndex, errorCode, lowWatermark }) => {
        const outcome = errorCode === 0 ? lowWatermark : refusal(cluster.name, 'to delete records', errorCode)
        return [name, partitionIndex, outcome] as const
      }),
    )
  })
}

/** Returns the offset of each batch. Only StreamBus accepts several batches for one partition. */
export function produce(cluster: KafkaCluster, writes: readonly Write[], channel: string): Promise<Outcome<number>[]> {
  return askLeaders<Write, number>(cluster, writes, async (leaderId, asked) => {
    const topicData = asked.map(([name, items]) => ({
      name,
      topicId: zeroUuid,
      partitionData: items.map(({ partition, bytes }) => ({ index: partition, records: bytes })),
    }))
    const request = { transactionalId: null, acks: -1, timeoutMs, topicData }
    const { responses } = await cluster.ask(leaderId, 'Produce', request, channel)
    return responses.flatMap(({ name, partitionResponses }) =>
      partitionResponses.map(({ index, errorCode, errorMessage, baseOffset }) => {
        return [
          name,
          index,
          errorCode === 0 ? baseOffset : refusal(cluster.name, 'a batch', errorCode, errorMessage),
        ] as const
      }),
    )
  })
}

export async function newProducerId(cluster: KafkaCluster): Promise<number> {
  const { errorCode, producerId } = await cluster.askAny('InitProducerId', { transactionalId: null })
  if (errorCode !== 0) throw refusal(cluster.name, 'a producer id', errorCode)
  return producerId
}
