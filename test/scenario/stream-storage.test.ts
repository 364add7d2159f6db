/**
 * Topics of streams on a real broker. It starts from test/vectors/streams-v1, a folder that a killed broker of release
 * 0.8 left behind and that every later build must read.
 * Runs on: the test process with a broker in it. Touches: a temporary folder.
 */
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'chai'
import { describeKafkaSettings } from '#core/base/config/kafka-topic-config.js'
import { type Broker, startBroker } from '#src/broker/start-broker.js'
import { type Client, connect } from '#src/client/index.js'
import { until } from '../support/cluster-fixture.js'
import { unpack } from '../support/stored-folder.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { root } from '../tidy/source-tree.js'

const json = { 'content-type': 'application/json' }
const messageOf = (call: Promise<unknown>) => call.then(String, ({ message }: Error) => message)

describe('a stored folder with streams', () => {
  let dataFolder: string
  let broker: Broker
  let client: Client

  before(async () => {
    dataFolder = temporaryFolder()
    unpack(join(root, 'test/vectors/streams-v1'), dataFolder)
    const small = { shards: 1, journalMemoryBytes: 4 << 20, diskReserveBytes: 0 }
    const onlySweeps = { retentionCheckIntervalMs: 20, compactionCheckIntervalMs: 3_600_000 }
    broker = await startBroker({ ...small, ...onlySweeps, dataFolder, port: 0 })
    client = await connect(`127.0.0.1:${broker.port}`)
  })

  after(async () => {
    await client?.close()
    await broker?.close()
  })

  async function send(path: string, init: RequestInit = {}) {
    const response = await fetch(`http://127.0.0.1:${broker.port}/v1/stream/${path}`, init)
    return { status: response.status, text: await response.text(), ...Object.fromEntries(response.headers) }
  }

  it('loses the segments of expired streams that nobody asks for', async () => {
    const files = () => readdirSync(join(dataFolder, 'topics/streams-0'))
    await until('the first segment is deleted', () => !files().includes('00000000000000000000.log'))
    const metrics = async () => (await fetch(`http://127.0.0.1:${broker.port}/metrics`)).text()
    await until('the streams are counted', async () => (await metrics()).includes('streambus_streams{shard="0"} 4'))
    expect(await metrics()).to.contain('streambus_streams_expired_total{shard="0"} 2')
  })

  it('has the data, producers and lifetimes of its streams', async () => {
    const append = (headers: object) => send('room', { method: 'POST', headers: { ...json, ...headers }, body: '9' })
    for (const id of ['p0', 'p4']) {
      expect(await append({ 'producer-id': id, 'producer-epoch': '1', 'producer-seq': '0' })).to.include({
        status: 204,
      })
    }
    expect(await append({ 'stream-seq': '4' })).to.include({ status: 409 })
    expect(await send('room')).to.include({ text: '[0,1.50,1,1.50,2,1.50,3,1.50,4,1.50]' })
    expect(await send('closed', { method: 'HEAD' })).to.include({ 'stream-closed': 'true', 'stream-ttl': '2000000000' })
    expect(await send('deleted')).to.include({ status: 404 })
  })

  it('keeps a deleted source until its fork goes', async () => {
    expect(await send('fork')).to.include({ text: 'inherited, and its own' })
    expect(await send('source')).to.include({ status: 410 })
    await send('fork', { method: 'DELETE' })
    expect(await send('source')).to.include({ status: 404 })
  })

  it('refuses whatever would damage streams', async () => {
    const admin = client.admin()
    const harmful = { 'retention.ms': '1d', 'retention.bytes': '1', flush: 'os', 'cleanup.policy': 'compact' }
    for (const [name, value] of Object.entries({ ...harmful, 'key.index': 'none' })) {
      const configs = { kind: 'streams', [name]: value }
      expect(await messageOf(admin.alterTopicConfig('streams', configs))).to.contain(`${name} must be`)
      expect(await messageOf(admin.createTopic({ name: 'other', configs }))).to.contain(`${name} must be`)
    }
    expect(await messageOf(admin.alterTopicConfig('streams', { kind: '' }))).to.contain("can't be changed")
    expect(await messageOf(admin.addPartitions('streams', { partitions: 2 }))).to.contain('could no longer be found')
    expect(await messageOf(client.producer().send({ topic: 'streams', value: 'x' }))).to.contain('holds streams')
  })

  it('shows that the topic has no retention', async () => {
    const { configs } = await client.admin().describeTopic('streams')
    expect(configs).to.include({ 'retention.ms': '-1', 'key.index': 'all' })
    expect(describeKafkaSettings({ kind: 'streams' }).find(({ name }) => name === 'retention.ms')?.value).to.equal('-1')
  })
})
