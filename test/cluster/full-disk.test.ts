/**
 * A broker whose disk is too full for its copies to follow their leaders.
 * Runs on: the test process. Touches: three brokers in it, a temporary folder.
 */
import { expect } from 'chai'
import { readdirSync } from 'node:fs'
import { type Client, connect } from '#src/client/index.js'
import { TestCluster, until } from '../support/cluster-fixture.js'
import { HttpClient } from '../support/http-client.js'

const topic = 'large'
const full = 2

describe('a broker with a full disk', () => {
  let cluster: TestCluster
  let client: Client
  const http = (id: number): HttpClient => new HttpClient(Number(new URL(cluster.url(id)).port))
  const answers = (id: number, path: string, status: number): Promise<void> =>
    until(`${path} answers ${status}`, async () => (await http(id).send(`GET ${path}`)).status === status)
  const segmentsOf = (id: number): string[] =>
    readdirSync(`${cluster.folder(id)}/topics/${topic}-0`).filter((name) => name.endsWith('.log'))

  async function setReserve(id: number, diskReserveBytes: string): Promise<void> {
    await http(id).ok(`PATCH /v1/brokers/${id}/config`, { configs: { diskReserveBytes } })
    const isFull = async () => (await http(id).ok('GET /v1/cluster')).problem?.name === 'DISK_RESERVE_REACHED'
    await until('the reserve counts', async () => (await isFull()) === (diskReserveBytes !== '0'))
  }

  async function write(count: number): Promise<void> {
    const producer = client.producer()
    for (; count > 0; count--) await producer.send({ topic, partition: 0, value: new Uint8Array(900_000) })
  }

  before(async () => {
    cluster = await TestCluster.start({ config: { journalMemoryBytes: 16 << 20 } })
    client = await connect({ servers: cluster.urls })
    await client.admin().createTopic({ name: topic, partitions: 1, configs: { 'segment.bytes': 2 << 20 } })
    await write(12)
    await until('it has several segments', () => segmentsOf(full).length >= 3)
    await until('it is in sync', () => cluster.broker(full).member!.control.isInSync())
    await setReserve(full, '1TiB')
    await write(1)
  })

  after(async () => {
    await client.close()
    await cluster.close()
  })

  it('is not ready once a copy falls behind, and says why', async () => {
    await answers(full, '/health/ready', 503)
    await answers(full, '/health/serving', 503)
    expect((await http(full).ok('GET /v1/cluster')).problem.message).to.include("its copies can't catch up")
    await until('the others report it', async () =>
      JSON.stringify(await http(0).ok('GET /v1/cluster')).includes('Broker 2 has a full disk. Its copies are behind'),
    )
  })

  it('is not ready after a restart either', async () => {
    await cluster.stop(full)
    await cluster.start(full, { diskReserveBytes: 2 ** 40 })
    await until('it knows its disk', () => cluster.broker(full).member!.stuckOnFullDisk())
    for (const path of ['/health/ready', '/health/serving'])
      expect((await http(full).send(`GET ${path}`)).status).to.equal(503)
  })

  it('serves clients when no other broker has room, so that they can free some', async () => {
    for (const id of [0, 1]) await setReserve(id, '1TiB')
    await answers(full, '/health/serving', 200)
    await answers(full, '/health/ready', 503)
    for (const id of [0, 1]) await setReserve(id, '0')
  })

  it('deletes the records that its leader has deleted', async () => {
    await client.admin().deleteRecords(topic, 0, 'latest')
    // Its last records may still be in the journal.
    await until('its segments are gone', () => segmentsOf(full).length === 1)
  })

  it('catches up by itself once there is room', async () => {
    await write(1)
    await setReserve(full, '0')
    await until('it is in sync', () => cluster.broker(full).member!.control.isInSync())
    await answers(full, '/health/ready', 200)
  })
})
