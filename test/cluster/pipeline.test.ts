/**
 * Every broker of a cluster describes the whole pipeline.
 * Runs on: the test process, with three brokers in it.
 */
import { expect } from 'chai'
import { type Client, connect } from '#src/client/index.js'
import { TestCluster, until } from '../support/cluster-fixture.js'
import { askBroker } from '../support/console-client.js'
import { edgesAround, flowReport, pipelineOf, refusalsIn } from '../support/pipeline.js'

describe('the pipeline in a cluster', () => {
  let cluster: TestCluster
  let clients: Client[]
  const names = Array.from({ length: 8 }, (_, index) => `jobs-${index}`)
  const reported = () =>
    Promise.all(
      cluster.running.map(async ({ port }) => {
        const text = await (await fetch(`http://127.0.0.1:${port}/metrics`)).text()
        return text.match(/(?<=^streambus_queue_workers\{queue=")[^"]+/gm) ?? []
      }),
    )
  const untilReportedOnce = () =>
    until('each queue is reported once', async () => (await reported()).flat().sort().join() === names.join())

  before(async () => {
    cluster = await TestCluster.start()
    clients = await Promise.all([0, 1, 2].map((id) => connect({ server: cluster.url(id), clientName: `c${id}` })))
    for (const name of names) await clients[0]!.queue(name, { partitions: 1 }).add(1)
  })
  after(async () => {
    await Promise.all(clients.map((client) => client.close()))
    await cluster.close()
  })

  it('has the queues of all brokers, each of which is in the metrics of one', async () => {
    for (const client of clients)
      for (const name of names) await edgesAround(client, name, `topic:${name} > queue:${name}`)
    await untilReportedOnce()
  })

  it('has the writers, refusals, readers and flows of all brokers, and names one that is missing', async () => {
    const admin = clients[0]!.admin()
    await admin.createTopic({ name: 'in', partitions: 3, configs: { 'cleanup.policy': 'compact' } })
    for (const client of clients) {
      await until(() =>
        client
          .producer()
          .send({ topic: 'in', key: 'a', value: 'a' })
          .catch(() => false),
      )
      for (const partition of [0, 1, 2]) {
        await client
          .producer()
          .send({ topic: 'in', partition, value: 'no key' })
          .catch(() => {})
      }
    }
    const reader = clients[1]!.consumer({ topic: 'in', group: 'shop' })
    const reading = reader.run({ eachRecord: () => {}, endOnSignal: false })
    await askBroker(clients[2]!, 'ReportFlow', { group: 'f', json: JSON.stringify(flowReport()) })

    for (const client of clients) {
      const refusals = await refusalsIn(client, 'in', 3)
      const finals = () => refusalsIn(client, 'in', 3).then((all) => all.every(({ isFinal }) => isFinal) && all)
      expect((await until(finals)).map((one) => one.client)).to.have.members(['c0', 'c1', 'c2'])
      const writers = refusals.map(({ user, client: name }) => `producer:${user}/${name} > topic:in`)
      const edges = await edgesAround(client, 'in', ...writers, 'topic:in > group:shop', 'topic:in > flow:f')
      expect(Object.keys(edges)).to.have.length(5)
    }
    await reader.close()
    await reading
    await clients.pop()!.close()
    await cluster.stop(2)
    await until(async () => (await pipelineOf(clients[0]!, 'summary')).missingBrokers.join() === '2')
    await untilReportedOnce()
  })
})
