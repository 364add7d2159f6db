/**
 * The HTTP API through any of three broker processes, while one of them is killed.
 * Runs on: the test process. Touches: child processes, a temporary folder.
 */
import { expect } from 'chai'
import type { LocalCluster } from '#src/tools/local-cluster/local-cluster.js'
import { until } from '../support/cluster-fixture.js'
import { HttpClient, valuesOf } from '../support/http-client.js'
import { startLocalCluster } from '../support/test-clusters.js'

describe('HTTP on a cluster', () => {
  let cluster: LocalCluster
  let clients: HttpClient[]
  let turn = 0

  /** Tries one broker after another, as a client behind a load balancer would. */
  async function anywhere(...request: Parameters<HttpClient['send']>): Promise<any> {
    let body: any
    await until(request[0], async () => {
      body = await clients[turn++ % 3]!.send(...request)
        .then((answer) => answer.json())
        .catch(() => ({ retriable: true }))
      expect(body.retriable, JSON.stringify(body)).not.to.equal(false)
      return body.retriable === undefined
    })
    return body
  }

  before(async () => {
    cluster = await startLocalCluster()
    clients = cluster.brokers.map(({ port }) => new HttpClient(port))
  })
  after(() => cluster?.close())

  it('reads a write at once through every broker, also one without a copy', async () => {
    await anywhere('POST /v1/topics', { name: 'single', replicationFactor: 1 })
    const path = '/v1/topics/single/records'
    await anywhere(`POST ${path}`, 'hello')
    for (const query of ['from=-1', 'before=latest', 'filter=hello']) {
      for (const _ of clients) expect(valuesOf((await anywhere(`GET ${path}?${query}`)).items)).to.deep.equal(['hello'])
    }
    for (const [id, client] of clients.entries()) {
      const configs = { 'retention.ms': `${id + 1}000000` }
      expect((await client.ok('PATCH /v1/topics/single', { configs })).configs).to.include(configs)
    }
  })

  it('stores repeats once, and resumes without a gap, when a leader is killed', async () => {
    await anywhere('POST /v1/topics', { name: 'copied', partitions: 3, replicationFactor: 3 })
    const path = '/v1/topics/copied/records'
    const { producerId } = await anywhere('POST /v1/producers')
    const [sent, paged, live]: [unknown[], unknown[], unknown[]] = [[], [], []]
    let events: ReturnType<HttpClient['events']> | undefined
    let next = ''
    for (let seq = 0; seq < 12; seq++) {
      const records = 'abcdef'.split('').map((key) => ({ key, value: `${key}${seq}` }))
      const post = () => anywhere(`POST ${path}`, records, { 'producer-id': producerId, 'producer-seq': `${seq}` })
      const first = await post()
      if (seq === 5) {
        const { leader } = (await anywhere('GET /v1/topics/copied/partitions')).items[first.items[0].partition]
        events = clients[(leader + 1) % 3]!.events(`GET ${path}?live=sse`)
        await events.next()
        await cluster.brokers[leader]!.kill()
      }
      expect(await post()).to.deep.equal(first)
      sent.push(...valuesOf(records))
      for (let page; !page?.upToDate; next = page.next) {
        page = await anywhere(`GET ${path}?after=${next}`)
        paged.push(...valuesOf(page.items))
      }
      expect(paged).to.have.members(sent)
    }
    for await (const { data } of events!) if (live.push(...valuesOf(data)) >= sent.length) break
    expect(live).to.have.members(sent)
  })
})
