/**
 * MirrorMaker 2 as in examples/kafka/mirror-maker, between two clusters of three brokers.
 * Runs on: the test process, six broker processes, a JVM.
 */
import { expect } from 'chai'
import { readFileSync, writeFileSync } from 'node:fs'
import { freePort } from '#src/tools/bench/free-port.js'
import { threeBrokers } from '../kafka/brokers.js'
import { jarsOf, java } from '../kafka/installed.js'
import { Program, skipWithout } from '../kafka/program.js'
import { follow, killEachBroker, underLoad, untilCount } from './under-load.js'

describe('MirrorMaker 2', () => {
  let east: Awaited<ReturnType<typeof threeBrokers>>
  let west: typeof east
  let mirror: Program
  let copies: ReturnType<typeof follow>
  let count = 0

  before(async function () {
    skipWithout(this, 'java', 'mvn')
    const jars = await jarsOf('examples/kafka/mirror-maker/pom.xml')
    east = await threeBrokers()
    west = await threeBrokers()
    await east.client.admin().createTopic({ name: 'orders', partitions: 3, configs: { 'retention.ms': 123_456_789 } })
    await east.client.admin().resetOffsets('billing', 'earliest', { topic: 'orders' })
    const file = `${east.cluster.folder}/mirror.properties`
    const example = readFileSync('examples/kafka/mirror-maker/mirror.properties', 'utf8')
    writeFileSync(
      file,
      example
        .replace(':8084', `:${await freePort()}`)
        .replace('127.0.0.1:9092', east.bootstrap)
        .replace('127.0.0.1:9192', west.bootstrap),
    )
    mirror = new Program(java(jars, 'org.apache.kafka.connect.mirror.MirrorMaker', file))
    await mirror.until('it creates the topic', () =>
      west.client
        .admin()
        .describeTopic('east.orders')
        .catch(() => false),
    )
    copies = follow(west.client, 'east.orders')
  })
  after(() => Promise.all([east?.close(), west?.close()]))

  it('copies the settings of a topic', async () => {
    const { configs, partitions } = await west.client.admin().describeTopic('east.orders')
    expect([configs['retention.ms'], partitions.length]).to.deep.equal(['123456789', 3])
  })

  for (const side of ['source', 'target']) {
    it(`copies each record once and in order, while each broker of the ${side} is killed`, async () => {
      const producer = east.client.producer()
      const next = () => ({ topic: 'orders', partition: count % 3, value: `${count++}` })
      const catchUp = () => untilCount(mirror, copies, count + 100)
      await underLoad(
        () => producer.sendBatch(Array.from({ length: 21 }, next)),
        () => catchUp().then(() => killEachBroker((side === 'source' ? east : west).cluster, catchUp)),
      )
      await untilCount(mirror, copies, count)
      for (const partition of [0, 1, 2]) {
        const copied = copies.filter((copy) => copy.partition === partition).map((copy) => copy.json())
        expect(copied).to.deep.equal([...Array(count).keys()].filter((value) => value % 3 === partition))
      }
    })
  }

  it('translates the position of a group, and skips nothing that the group has yet to read', async () => {
    const offset = count / 3 - 10
    await east.client.admin().resetOffsets('billing', offset, { topic: 'orders' })
    let next: number[] = []
    await mirror.until('the group has moved in the target', async () => {
      const group = await west.client
        .admin()
        .describeGroup('billing')
        .catch(() => undefined)
      next = (group?.partitions ?? []).map(
        ({ partition, committedOffset }) =>
          copies.filter((copy) => copy.partition === partition && copy.offset < committedOffset).length,
      )
      return next.length === 3 && Math.min(...next) > offset / 2
    })
    expect(Math.max(...next)).to.be.at.most(offset)
  })
})
