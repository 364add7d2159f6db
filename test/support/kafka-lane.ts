/**
 * Gets a Kafka connection onto a shard's thread, and invents the Produce requests that the lane must get right.
 * Runs on: the test's main thread.
 */
import { setTimeout as delay } from 'node:timers/promises'
import { zeroUuid } from '#core/wire/kafka/kafka-wire.js'
import { nodePacker } from '#src/client/platform/node-packers.js'
import type { Random } from '../../bench/support/random.js'
import { batchAround, faultyPlainBatches, recordsOf } from './faulty-batches.js'
import type { KafkaClient } from './kafka-client.js'
import { batchOf, type KafkaFixture } from './kafka-fixture.js'
import { until } from './until.js'

export const onShards = 'kafka_lane_requests_total{reader="shard"}'
export const lentSockets = 'kafka_shard_sockets'
export const hasLoans = process.platform === 'linux'

/** More requests in a row than a socket needs to move. */
export function burst(client: KafkaClient, topic: string, count = 520) {
  return Promise.all(Array.from({ length: count }, () => client.produce(topic, batchOf(['filler']))))
}

/** Produces to the topic until a shard has served the client. No other client may be on a shard. */
export async function moveToShard(fixture: KafkaFixture, client: KafkaClient, topic: string): Promise<void> {
  const before = await fixture.metric(onShards)
  await until('a shard serves the client', async () => {
    await Promise.all([burst(client, topic), delay(30)])
    return (await fixture.metric(onShards)) > before && (await fixture.metric(lentSockets)) === 1
  })
}

export const inventedTopics = ['a', 'sixteen-letters_', 'long'.repeat(40)]
export const inventedId = 1
export const inventedPartitions = 4

/** Idempotent and plain producers, whose requests are wrong or unusual as often as `oddness` says. */
export class InventedProducers {
  private readonly sequences = new Map<string, number>()
  private readonly random: Random

  constructor(random: Random) {
    this.random = random
  }

  request(oddness: number) {
    const { random } = this
    const topicData = Array.from({ length: random.between(1, 2) }, () => {
      const name = random.chance(oddness / 8) ? 'missing' : random.pick(inventedTopics)
      const partitionData = Array.from(
        { length: oddness === 0 && random.chance(0.005) ? 130 : random.between(1, 3) },
        () => {
          const index = random.chance(oddness / 8)
            ? random.pick([-1, inventedPartitions])
            : random.below(inventedPartitions)
          const isKnown = name !== 'missing' && index >= 0 && index < inventedPartitions
          return { index, records: isKnown ? this.batch(`${name} ${index}`, oddness) : batchOf(['lost']) }
        },
      )
      return { name, topicId: zeroUuid, partitionData }
    })
    return { version: random.between(3, 13), fields: { acks: random.pick([1, -1]), topicData } }
  }

  private batch(place: string, oddness: number): Uint8Array | null {
    const { random, sequences } = this
    const next = sequences.get(place) ?? 0
    const at = (baseSequence: number) =>
      batchOf([`${baseSequence}`], { producerId: inventedId, producerEpoch: 0, baseSequence })
    if (next > 0 && random.chance(oddness)) {
      return random.pick([
        () => at(next - 1),
        () => at(next + 5),
        () => random.pick(faultyPlainBatches).bytes,
        () => batchOf(['flipped']).fill(1, -3),
        () => batchOf(['x'.repeat(5000)]),
        () => batchOf(['old format']).fill(1, 16, 17),
        () => batchAround(nodePacker('lz4')!.pack(recordsOf([{}, {}])), { count: random.between(2, 3), codec: 3 }),
        () => null,
      ])()
    }
    if (random.chance(0.5)) return batchOf([random.hex(random.below(300)), 'second'])
    sequences.set(place, next + 1)
    return at(next)
  }
}
