/**
 * The stream client on three broker processes, while the one that it talks to is killed or falls silent.
 * Runs on: the test process, three broker processes.
 */
import { expect } from 'chai'
import { connect, streamClient } from '#src/index.js'
import { until } from '../support/cluster-fixture.js'
import { collect, numbers } from '../support/stream-client-tools.js'
import { TcpProxy } from '../support/tcp-proxy.js'
import { startLocalCluster } from '../support/test-clusters.js'

describe('the client in a cluster', () => {
  it('continues its streams and live maps on another broker, and loses or repeats nothing', async () => {
    const cluster = await startLocalCluster({ failover: true })
    const { servers } = cluster
    // This one has to discover the others.
    const main = await connect(servers[0]!)
    const clients = [main, streamClient({ servers }), streamClient({ servers, transport: 'http' })]
    try {
      await main.admin().createTopic({ name: 'counts', partitions: 3, configs: { 'key.index': 'latest' } })
      const counts = main.topic<number>('counts')
      const map = await counts.liveMap()
      const seen = numbers(12).map((): number[] => [])
      let endsAt = Number.POSITIVE_INFINITY
      const runs = seen.map(async (items, index) => {
        const stream = clients[index % 3]!.stream<number>(`jobs/${index}`)
        const write = async () => {
          for (let count = 0; count < endsAt; count++) await stream.append(count)
          await stream.close()
        }
        await stream.create()
        await Promise.all([write(), collect(stream.read(), items)])
        await counts.producer().send({ key: stream.path, value: items.length })
      })
      const kill = async () => {
        await until('all streams flow', () => seen.every((items) => items.length > 3))
        await cluster.brokers[0]!.kill()
        endsAt = Math.max(...seen.map((items) => items.length)) + 50
      }
      await Promise.all([kill(), ...runs])
      for (const items of seen) expect(items).to.deep.equal(numbers(Math.max(endsAt, items.length)))
      await until('the map has all keys', () => map.size === seen.length)
      expect(await counts.get('jobs/1')).to.equal(seen[1]!.length)
    } finally {
      await Promise.allSettled(clients.map((client) => client.close()))
      await cluster.close()
    }
  })

  it('leaves a broker that is silent to it alone, and says why', async () => {
    const cluster = await startLocalCluster()
    const proxy = await TcpProxy.start(cluster.brokers[0]!.port)
    const servers = [proxy.address, ...cluster.servers.slice(1)]
    const transports = ['websocket', 'http'] as const
    const reasons: string[] = []
    const onStateChange = (_: string, error?: Error) => void (error && reasons.push(error.message))
    const writers = transports.map((transport) => streamClient({ servers, transport, onStateChange }))
    const readers = transports.map((transport) => streamClient({ servers, transport, onStateChange }))
    try {
      const streams = writers.map((writer, index) => writer.stream<number>(`jobs/${index}`))
      for (const stream of streams) await stream.create().then(() => stream.append(0))
      const seen = streams.map((): number[] => [])
      const reads = readers.map((reader, index) => collect(reader.stream(`jobs/${index}`).read(), seen[index]))
      await until('both are read', () => seen.every((items) => items.length === 1))
      reasons.length = 0
      proxy.freeze()
      await Promise.all([...streams.map((stream) => stream.append(1).then(() => stream.close())), ...reads])
      expect(seen).to.deep.equal([numbers(2), numbers(2)])
      expect(reasons.filter((reason) => reason.includes('while another broker does'))).to.have.length(4)
    } finally {
      await Promise.allSettled([...writers, ...readers].map((client) => client.close()))
      await proxy.stop()
      await cluster.close()
    }
  })
})
