/**
 * Records of up to 16 MiB by every way in and out, and the refusals of a broker that is too small for them.
 * Runs on: the test process, with brokers in it. Touches: temporary data folders.
 */
import { rejects } from 'node:assert/strict'
import { expect } from 'chai'
import { errorNameOf } from '#core/base/errors/error-table.js'
import type { BrokerOptions } from '#src/broker/start-broker.js'
import { type Client, connect } from '#src/client/index.js'
import { until } from '../support/cluster-fixture.js'
import { JsonSocket } from '../support/json-socket.js'
import { batchOf, KafkaFixture, valuesOf } from '../support/kafka-fixture.js'
import { largestLimit, largestValue, summariesIn, summaryOf } from '../support/large-records.js'
import { temporaryFolder } from '../support/temporary-folder.js'

const MiB = 1 << 20

describe('large records', () => {
  const dataFolder = temporaryFolder()
  let fixture: KafkaFixture
  let client: Client
  let server: string

  /** With eight shards, each gets the smallest part of the default memory. */
  async function start(options: BrokerOptions = { shards: 8, journalMemoryBytes: 128 * MiB }): Promise<void> {
    fixture = await KafkaFixture.start({ temporary: false, dataFolder, ...options })
    server = `127.0.0.1:${fixture.broker.port}`
    client = await connect(server)
  }

  async function reserveBytes(): Promise<number> {
    const text = await (await fetch(`http://${server}/metrics`)).text()
    return Number(/^streambus_disk_reserve_bytes\S* (\S+)$/m.exec(text)?.[1])
  }

  before(() => start())
  after(async () => {
    await client.close()
    await fixture.broker.close()
  })

  it('are written and read by our client and by Kafka clients, and survive a crash', async () => {
    const kafka = await fixture.connect()
    await kafka.createTopic('synced', 1, largestLimit)
    await kafka.createTopic('unsynced', 1, { ...largestLimit, flush: 'os' })
    const values = [Buffer.from('a'), largestValue('b'), largestValue('c'), Buffer.from('d')]
    for (const topic of ['synced', 'unsynced']) {
      expect((await kafka.produce(topic, batchOf(['a']))).errorCode).to.equal(0)
      expect((await kafka.produce(topic, batchOf([String(values[1])]))).errorCode).to.equal(0)
      for (const value of values.slice(2)) await client.producer().send({ topic, key: 'k', value })
      expect(summaryOf(valuesOf((await kafka.fetch(topic, [2]))[0])[0])).to.equal(summaryOf(values[2]))
    }
    await client.close()
    await fixture.broker.abandon()
    await start()
    expect(await summariesIn(client, 'synced')).to.deep.equal(values.map(summaryOf))
    expect(await summariesIn(client, 'unsynced')).to.deep.equal(values.map(summaryOf))
    expect(await summariesIn(client, 'synced', 'offset == 2')).to.deep.equal([summaryOf(values[2])])
  })

  it('add nothing to the disk space that has to stay free for ordinary writes', async () => {
    await until('it is measured', async () => (await reserveBytes()) > 0)
    expect(await reserveBytes()).to.equal(128 * MiB + 1)
  })

  it('are written and read as JSON, over HTTP and by key', async () => {
    await client.admin().createTopic({ name: 'web', configs: { ...largestLimit, 'key.index': 'latest' } })
    const url = `http://${server}/v1/topics/web`
    const json = await JsonSocket.open(server)
    const [text, zeros] = [String(largestValue('t')), largestValue('\0')]
    expect(await json.ask({ op: 'produce', topic: 'web', value: text, encoding: 'text' })).to.include({ offset: 0 })
    const body = JSON.stringify({ value: zeros.toString('base64'), encoding: 'base64' })
    const headers = { 'content-type': 'application/json' }
    expect((await fetch(`${url}/records`, { method: 'POST', headers, body })).status).to.equal(200)
    expect((await fetch(`${url}/keys/k`, { method: 'PUT', body: text })).status).to.equal(200)
    expect(summaryOf(await (await fetch(`${url}/keys/k`)).text())).to.equal(summaryOf(text))

    type Page = { value: string; encoding: string }[]
    const firstOf = ([first]: Page) =>
      summaryOf(first!.encoding === 'base64' ? Buffer.from(first!.value, 'base64') : first!.value)
    const answers = await Promise.all(
      [0, 1].map((offset) => json.ask({ op: 'fetch', topic: 'web', partition: 0, offset })),
    )
    expect(answers.map(({ records }) => firstOf(records as Page))).to.deep.equal([text, zeros].map(summaryOf))
    const page = (await (await fetch(`${url}/records?partition=0&from=1&limit=1`)).json()) as { items: Page }
    expect(firstOf(page.items)).to.equal(summaryOf(zeros))
    json.close()
  })

  describe('on a broker with little memory', () => {
    before(async () => {
      await client.close()
      await fixture.broker.close()
      await start({ shards: 2, journalMemoryBytes: 8 * MiB })
    })

    it('stay readable, and their topics can be altered', async () => {
      expect(await summariesIn(client, 'synced')).to.include(summaryOf(largestValue('c')))
      await client.admin().alterTopicConfig('synced', { ...largestLimit, 'retention.ms': '30d' })
    })

    it('are refused with the setting that is too low', async () => {
      const value = 'x'.repeat(2_000_000)
      const error = await client
        .producer()
        .send({ topic: 'synced', value })
        .catch((thrown) => thrown)
      expect(error.message).to.contain('journalMemoryBytes').and.to.contain('raise it to 128MiB')
      expect(error.remedy).not.to.contain('max.message.bytes')
      const answer = await (await fixture.connect()).produce('synced', batchOf([value]))
      expect(errorNameOf(answer.errorCode)).to.equal('MESSAGE_TOO_LARGE')
      expect(answer.errorMessage).to.contain('journalMemoryBytes')
    })

    it('are not promised by a new max.message.bytes', async () => {
      const configs = { 'max.message.bytes': '3000000' }
      const refusal = { name: 'INVALID_CONFIG', message: /journalMemoryBytes .* raise it to 23MiB/ }
      await rejects(client.admin().createTopic({ name: 'new', configs }), refusal)
      await client.admin().createTopic({ name: 'new', configs: { 'max.message.bytes': '1048588' } })
      await rejects(client.admin().alterTopicConfig('new', configs), refusal)
      await rejects(client.admin().alterTopicConfig('unsynced', { flush: 'commit' }), { name: 'INVALID_CONFIG' })
      const answer = await (await fixture.connect()).createTopic('other', 1, configs)
      expect(errorNameOf(answer.errorCode)).to.equal('INVALID_CONFIG')
      expect(answer.errorMessage).to.match(refusal.message)
    })

    it('never keep a consumer from creating its topic of dead letters', async () => {
      await client.producer().send({ topic: 'new', value: 'bad' })
      const eachRecord = () => Promise.reject(new Error('on purpose'))
      const consumer = client.consumer({ topic: 'new', group: 'g', untilEnd: true })
      await consumer.run({ eachRecord, deadLetters: 'dead', retry: { attempts: 1 } })
      expect(await summariesIn(client, 'dead')).to.have.length(1)
    })
  })
})
