/**
 * The registry on three broker processes, while each of them is killed in turn.
 */
import { expect } from 'chai'
import { connect } from '#src/client/index.js'
import type { LocalCluster } from '#src/tools/local-cluster/local-cluster.js'
import { avroValue, BareRegistry, order, record, textOf } from '../support/schema-fixture.js'
import { until } from '../support/until.js'
import { startLocalCluster } from '../support/test-clusters.js'

describe('the registry of a cluster', () => {
  let cluster: LocalCluster
  let registries: BareRegistry[]

  before(async () => {
    cluster = await startLocalCluster({ failover: true, config: { shards: 1 } })
    registries = cluster.servers.map((server) => new BareRegistry(Number(server.split(':')[1])))
  })
  after(() => cluster.close())

  it('lets every broker check and decode with a schema that another has just registered', async () => {
    const client = await connect({ servers: cluster.servers })
    await client.admin().createTopic({ name: 'orders', configs: { 'schema.validation': 'value' } })
    await client.close()
    for (let total = 0; total < 9; total++) {
      const { id } = await registries[total % 3].add('orders-value', { ...order, doc: `${total}` })
      const [writer, reader] = [1, 2].map(
        (next) => `http://${cluster.servers[(total + next) % 3]}/v1/topics/orders/records`,
      )
      const body = avroValue(id, { id: 'a', total })
      expect((await fetch(writer, { method: 'POST', body: body.subarray(0, 8) })).status).to.equal(400)
      expect((await fetch(writer, { method: 'POST', body })).status).to.equal(200)
      const { items } = await (await fetch(`${reader}?decode=true&from=${total}`)).json()
      expect(items.map(({ value }) => value.total)).to.deep.equal([total])
    }
  })

  it('keeps every acknowledged id through kills, and gives none out twice', async () => {
    const acknowledged: [number, string][] = []
    const ending = new AbortController()
    const writers = registries.map(async (registry, index) => {
      for (let count = 0; !ending.signal.aborted; count++) {
        await until('a broker', () => ending.signal.aborted || cluster.brokers[index].state === 'ready')
        const schema = textOf(record(`R${index}_${count}`))
        const { id } = await registry.add(`s${index}-${count}`, schema).catch(() => ({}))
        if (id !== undefined) acknowledged.push([id, schema])
      }
    })
    const progress = (count = acknowledged.length + 30) => until('registrations', () => acknowledged.length >= count)
    try {
      for (const broker of cluster.brokers) {
        await progress()
        await broker.kill()
        await progress()
        await broker.start()
      }
    } finally {
      ending.abort()
    }
    await Promise.all(writers)
    for (const registry of registries) {
      const stored = new Map((await registry.ask('GET /schemas')).map(({ id, schema }) => [id, schema]))
      expect(acknowledged.filter(([id, schema]) => stored.get(id) !== schema)).to.deep.equal([])
    }
  })

  it('trims its topic through any broker, and reads it again after a restart', async () => {
    const before = await registries[0].ask('GET /schemas')
    const client = await connect({ servers: cluster.servers })
    const partition = async () => (await client.admin().describeTopic('__streambus_schemas')).partitions[0]
    const follower = registries[((await partition()).leader + 1) % 3]
    await until('the topic is trimmed', async () => {
      await follower.add('large', { ...order, doc: 'x'.repeat(1_000_000) })
      for (const query of ['', '?permanent=true']) await follower.ask(`DELETE /subjects/large${query}`)
      return (await partition()).logStartOffset > 0
    })
    await client.close()
    await cluster.brokers[0].kill()
    await cluster.brokers[0].start()
    for (const registry of registries) expect(await registry.ask('GET /schemas')).to.deep.equal(before)
  })

  it('serves known ids without a majority, but never claims that an id is unknown', async () => {
    await Promise.all(cluster.brokers.slice(1).map((broker) => broker.kill()))
    const isRefused = async () => (await registries[0].code('GET /schemas/ids/999999')) !== 40403
    await until('the broker notices', isRefused)
    expect((await registries[0].ask('GET /schemas/ids/1')).schema).to.include('shop.Order')
  })
})
