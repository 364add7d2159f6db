/**
 * The lane's oracle: a broker without the lane gives the same answers, and stores the same bytes.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { seedOfRun, withSeedAsync } from '../../../bench/support/random.js'
import { readResponse, requestFrame } from '../../support/kafka-client.js'
import { KafkaFixture } from '../../support/kafka-fixture.js'
import {
  hasLoans,
  inventedId,
  inventedPartitions,
  InventedProducers,
  inventedTopics,
  onShards,
} from '../../support/kafka-lane.js'
import { until } from '../../support/until.js'

type Request = ReturnType<InventedProducers['request']>

/** Each connection begins with this many requests that succeed. */
const usualCount = 80

async function play(options: object, rounds: Request[][], usedMetric: string) {
  const fixture = await KafkaFixture.start(options)
  try {
    const admin = await fixture.connect()
    await until(async () => (await admin.ask('InitProducerId', { transactionalId: null })).producerId >= inventedId)
    const ids = new Map<string, string>()
    for (const name of inventedTopics) {
      ids.set(name, (await admin.createTopic(name, inventedPartitions, { 'max.message.bytes': '4096' })).topicId)
    }
    // Each broker chooses its own ids.
    const textOf = (frame?: Uint8Array) =>
      [...ids].reduce((text, [name, id]) => text.replaceAll(id, `(${name[0]})`), Buffer.from(frame!).toString('hex'))
    const answers: string[] = []
    for (const requests of rounds) {
      const client = await fixture.connect()
      const frames = requests.map(({ version, fields }, index) => {
        const topicData = fields.topicData.map((one) => ({ ...one, topicId: ids.get(one.name) ?? 'f'.repeat(32) }))
        return requestFrame('Produce', { ...fields, topicData }, version, index)
      })
      const responses = await Promise.all(frames.map((frame) => client.exchange(frame)))
      for (const [index, frame] of responses.slice(0, usualCount).entries()) {
        expect(JSON.stringify(readResponse('Produce', requests[index].version, frame!))).not.to.match(/errorCode":[^0]/)
      }
      answers.push(...responses.map(textOf))
      client.close()
    }
    const stored: string[] = []
    for (const name of inventedTopics) stored.push(...(await storedIn(admin, name)))
    await until(`${usedMetric} counts`, async () => (await fixture.metric(usedMetric)) > 0)
    expect(fixture.logs.filter((line) => line.includes('report this bug'))).to.deep.equal([])
    return { answers, stored }
  } finally {
    await fixture.broker.close()
  }
}

async function storedIn(client: Awaited<ReturnType<KafkaFixture['connect']>>, topic: string): Promise<string[]> {
  const offsets = Array<number>(inventedPartitions).fill(0)
  const logs = offsets.map(() => '')
  for (let hasMore = true; hasMore;) {
    hasMore = false
    for (const [partition, { records, highWatermark }] of (await client.fetch(topic, offsets)).entries()) {
      const bytes = Buffer.from(records!)
      for (let at = 0; at < bytes.length; at += 12 + bytes.readInt32BE(at + 8)) {
        offsets[partition] = Number(bytes.readBigInt64BE(at)) + bytes.readInt32BE(at + 23) + 1
      }
      logs[partition] += bytes.toString('hex')
      hasMore ||= offsets[partition] < highWatermark
    }
  }
  return logs
}

describe("the lane for Kafka's Produce", () => {
  for (const shards of [1, 4]) {
    it(`gives the answers and stores the bytes of the general handler, with ${shards} shards`, () =>
      withSeedAsync(seedOfRun(), 'npm test -- test/slow/kafka/lane-oracle.test.ts', async (random) => {
        const producers = new InventedProducers(random)
        // Each connection is on a shard when its requests turn odd. Only 16 refusals of a request are explained, in the
        // order of their arrival, so odd requests stay small.
        const round = () => Array.from({ length: 100 }, (_, index) => producers.request(index < usualCount ? 0 : 0.15))
        const rounds = Array.from({ length: 20 }, round)
        const sizes = { shards, journalMemoryBytes: 32 << 20 }
        const expected = await play({ ...sizes, produceLane: false }, rounds, 'kafka_refused_batches_total')
        expect(expected.stored).not.to.include('')
        const onListener = 'kafka_lane_requests_total{reader="listener"}'
        for (const maxSocketsPerShard of hasLoans ? [0, 32] : [0]) {
          const found = await play({ ...sizes, maxSocketsPerShard }, rounds, maxSocketsPerShard ? onShards : onListener)
          for (const [index, answer] of expected.answers.entries())
            expect(found.answers[index], `${index}`).to.equal(answer)
          expect(found.stored.map((log, index) => log === expected.stored[index])).not.to.include(false)
        }
      }))
  }
})
