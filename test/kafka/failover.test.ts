/**
 * The programs of examples/kafka, in pairs on three brokers. Each pair shares a group's work. Then the broker that
 * coordinates all of them is killed, and stays down.
 * Runs on: the test process, three broker processes, the programs.
 */
import { expect } from 'chai'
import { groupPartitionOf } from '#core/coordinators/common/group-partition.js'
import { internalTopicTable } from '#core/cluster/metadata/internal-topics.js'
import type { GroupDescription } from '#src/index.js'
import { type KafkaBrokers, threeBrokers } from './brokers.js'
import { type Example, examples, withKip848 } from './examples.js'
import { isInstalled, skipWithout } from './program.js'
import { coordinatorOf, createTopics, ordersOf, placeOrders, Team } from './shop.js'

type Pair = readonly [title: string, one: Example, other?: Example, kind?: GroupDescription['kind']]

const { java, confluent } = examples

describe('Kafka clients on a cluster', () =>
  testPairs([
    ['kafkajs', examples.kafkajs],
    ['@platformatic/kafka', examples.platformatic],
    ['kafka-python', examples.kafkaPython],
    ['aiokafka', examples.aiokafka],
    ['confluent-kafka with both protocols', confluent, withKip848(confluent), 'consumer'],
    ['Java 4.4 beside Java 2.0 of 2018', java, examples.javaOf2018],
    ['kcat', examples.kcat],
  ]))

describe('more Kafka clients on a cluster', () =>
  testPairs([
    ['franz-go', examples.franzGo],
    ['kafka-go', examples.kafkaGo],
    ['Sarama', examples.sarama],
    ['confluent-kafka', confluent],
    ['Java with KIP-848', withKip848(java), withKip848(java), 'consumer'],
    ['franz-go beside KIP-848', examples.franzGo, withKip848(confluent), 'consumer'],
    ['kafkajs beside KIP-848', examples.kafkajs, withKip848(confluent), 'consumer'],
    ['kafka-python beside KIP-848', examples.kafkaPython, withKip848(confluent), 'consumer'],
  ]))

/** Not broker 0: @platformatic/kafka takes that id for "unknown", and only then looks for its coordinator again. */
async function groupsOfOneCoordinator(brokers: KafkaBrokers): Promise<string[]> {
  const names = Array.from({ length: 1000 }, (_, number) => `billing-${number}`)
  const partitionOf = (group: string): number =>
    groupPartitionOf(group, internalTopicTable.__consumer_offsets.partitions)
  for (const name of names) {
    if ((await coordinatorOf(brokers, name)) > 0) return names.filter((it) => partitionOf(it) === partitionOf(name))
  }
  throw new Error('broker 0 coordinates all groups')
}

const needsOf = ([, one, other = one]: Pair): string[] => [...one.needs, ...other.needs]

function testPairs(pairs: readonly Pair[]): void {
  let brokers: Awaited<ReturnType<typeof threeBrokers>>
  const teams = new Map<Pair, Team>()
  const orders: string[] = []
  let groups: string[]

  before(async () => {
    const possible = pairs.filter((pair) => needsOf(pair).every(isInstalled))
    await Promise.all(possible.flatMap(([, one, other = one]) => [one.build(), other.build()]))
    brokers = await threeBrokers()
    await createTopics(brokers)
    groups = await groupsOfOneCoordinator(brokers)
    for (const pair of possible) {
      const [, one, other = one] = pair
      const team = new Team(brokers, groups[teams.size]!)
      teams.set(pair, team)
      await Promise.all([team.add(one), team.add(other)])
    }
  })

  after(() => brokers?.close())

  function eachPair(check: (team: Team, pair: Pair) => Promise<void>): void {
    for (const pair of pairs) {
      it(pair[0], function () {
        skipWithout(this, ...needsOf(pair))
        return check(teams.get(pair)!, pair)
      })
    }
  }

  describe('form a group', () => eachPair((team, [, , , kind = 'classic consumer']) => team.untilShared(kind)))

  describe('share its work', () => {
    before(async () => orders.push(...(await placeOrders(brokers, 'early'))))
    eachPair(async (team) => {
      await team.untilRead(orders)
      for (const program of team.programs) expect(ordersOf(program), program.report).not.to.be.empty
    })
  })

  describe('outlive their coordinator', () => {
    before(async () => {
      const coordinator = brokers.cluster.brokers[await coordinatorOf(brokers, groups[0]!)]!
      orders.push(...(await placeOrders(brokers, 'during')))
      await coordinator.kill()
      orders.push(...(await placeOrders(brokers, 'late')))
    })

    eachPair(async (team, [title]) => {
      await team.untilRead(orders)
      await team.untilCommitted()
      if (title === 'kcat') return
      const receipts: unknown[] = []
      for await (const receipt of brokers.client.consumer({ topic: 'receipts', untilEnd: true }).records()) {
        if (Buffer.from(receipt.key!).toString() === team.group) receipts.push(receipt.text())
      }
      expect(receipts).to.include.members(orders)
    })
  })
}
