/**
 * A running group moves from the classic protocol to KIP-848 and back, one member at a time, and shares its work with
 * our own client. Orders arrive during every change.
 * Runs on: the test process, a broker in it, Java programs.
 */
import { expect } from 'chai'
import type { GroupDescription } from '#src/index.js'
import { type KafkaBrokers, oneBroker } from './brokers.js'
import { examples, withKip848 } from './examples.js'
import { skipWithout } from './program.js'
import { createTopics, placeOrders, Team } from './shop.js'

describe('a running group of Java consumers', () => {
  let brokers: KafkaBrokers
  let team: Team
  const orders: string[] = []

  before(async function () {
    skipWithout(this, ...examples.java.needs)
    brokers = await oneBroker()
    await createTopics(brokers)
    team = new Team(brokers, 'billing')
    await team.add(examples.java)
    await team.untilShared('classic consumer')
  })

  after(() => brokers?.close())

  async function expectEachOrderOnce(kind: GroupDescription['kind'], memberCount: number): Promise<void> {
    const placed: Promise<string[]>[] = []
    const place = () => placed.push(placeOrders(brokers, `${orders.length}.${placed.length}`))
    const timer = setInterval(place, 500)
    await team.untilShared(kind, memberCount).finally(() => clearInterval(timer))
    place()
    orders.push(...(await Promise.all(placed)).flat())
    await team.untilRead(orders)
    expect(team.read.sort()).to.deep.equal(orders.sort())
  }

  it('moves to KIP-848', async () => {
    await team.add(withKip848(examples.java))
    await expectEachOrderOnce('consumer', 2)
    await team.stopOldest()
    await expectEachOrderOnce('consumer', 1)
  })

  it('moves back', async () => {
    await team.add(examples.java)
    await expectEachOrderOnce('consumer', 2)
    await team.stopOldest()
    await expectEachOrderOnce('classic consumer', 1)
  })

  it('shares its work with our own client', async () => {
    const consumer = brokers.client.consumer({ topic: 'orders', group: team.group })
    const running = consumer.run({ eachRecord: (record) => void team.readByOthers.push(String(record.text())) })
    await expectEachOrderOnce('consumer', 2)
    await consumer.close()
    await running
    await expectEachOrderOnce('classic consumer', 1)
  })
})
