/**
 * Every client reads a compacted topic: gaps within batches, empty batches at the ends of segments and of the log.
 * Runs on: the test process, the programs of examples/kafka.
 */
import { expect } from 'chai'
import { until } from '../support/cluster-fixture.js'
import { consumeAll } from '../support/keyed-history.js'
import { type KafkaBrokers, oneBroker } from './brokers.js'
import { examples } from './examples.js'
import { skipWithout } from './program.js'
import { createTopics, Team } from './shop.js'

const topic = 'orders'
const orders = ['first', 'second', 'third']

describe('Kafka clients on a compacted topic', () => {
  let brokers: KafkaBrokers

  before(async () => {
    brokers = await oneBroker({ compactionCheckIntervalMs: 50 })
    const { client } = brokers
    await createTopics(brokers)
    await client.admin().alterTopicConfig(topic, { 'segment.bytes': '64KiB' })
    const producer = client.producer()
    const send = (key: string, value: string | null) => producer.send({ topic, partition: 0, key, value })
    for (const order of orders) {
      // So large that each has a segment of its own, and they aren't merged.
      await Promise.all([send(order.padEnd(200_000), order), send('gone', 'old')])
      await send('gone', null)
    }
    const configs = { 'cleanup.policy': 'compact', 'max.compaction.lag.ms': 1, 'delete.retention.ms': 0 }
    await client.admin().alterTopicConfig(topic, configs)
    await until('it is compacted', async () => (await consumeAll(client, { topic })).length === orders.length)
  })

  after(() => brokers?.close())

  for (const [name, example] of Object.entries(examples)) {
    it(name, async function () {
      skipWithout(this, ...example.needs)
      const team = new Team(brokers, name)
      await team.add(example)
      await team.untilRead(orders)
      await team.stopOldest()
      expect(team.read).to.deep.equal(orders)
    })
  }
})
