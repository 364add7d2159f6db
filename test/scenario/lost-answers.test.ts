/**
 * What each kind of write reports when the broker has stored it, but the answer is lost.
 * Runs on: the test process, with a broker in it.
 */
import { expect } from 'chai'
import { type Broker, type Client, connect, startBroker, type StreamBusError } from '#src/index.js'
import { HttpClient, valuesOf } from '../support/http-client.js'
import { LossyRelay } from '../support/lossy-relay.js'
import { type CliResult, runCli } from '../support/run-cli.js'
import { until } from '../support/until.js'

const outcomeOf = (write: Promise<unknown>): Promise<StreamBusError> => write.catch((error) => error) as Promise<never>

describe('a write whose answer is lost', () => {
  let broker: Broker
  let direct: Client
  let client: Client
  let relay: LossyRelay
  let http: HttpClient
  let topic = ''

  before(async () => {
    broker = await startBroker({ temporary: true, port: 0, shards: 1 })
    direct = await connect(broker.url)
    http = new HttpClient(broker.port)
  })
  beforeEach(async () => {
    topic += 't'
    await direct.admin().createTopic({ name: topic })
    relay = await LossyRelay.start(broker.port)
    client = await connect(relay.address)
  })
  afterEach(async () => {
    await client.close({ timeoutMs: 0 }).catch(() => {})
    relay.stop()
  })
  after(async () => {
    await direct?.close()
    await broker?.close()
  })

  const stored = async () => valuesOf((await http.ok(`GET /v1/topics/${topic}/records`)).items)
  const alter = (configs: Record<string, string>) => direct.admin().alterTopicConfig(topic, configs)
  const checkSchemas = () => alter({ 'schema.validation': 'value' })

  async function losing(
    write: () => Promise<unknown>,
    meanwhile = async (): Promise<unknown> => 0,
  ): Promise<StreamBusError> {
    relay.isLosing = true
    const outcome = outcomeOf(write())
    await until('the answer is lost', () => relay.lost !== '')
    await meanwhile()
    relay.isLosing = false
    relay.cut()
    return outcome
  }

  function expectDoubt(error: StreamBusError, name: string): void {
    expect(error).to.include({ name, mayBeStored: true })
    expect(error.message).to.contain('may be stored')
  }

  for (const configs of [{ 'max.message.bytes': '1000' }, { 'cleanup.policy': 'compact' }]) {
    it(`is acknowledged although the topic now has ${JSON.stringify(configs)}`, async () => {
      const producer = client.producer()
      await producer.send({ topic, value: 'first' })
      const record = { topic, value: 'x'.repeat(2000) }
      expect(
        await losing(
          () => producer.send(record),
          () => alter(configs),
        ),
      ).to.include({ offset: 1 })
      const refusal = await outcomeOf(producer.send(record))
      expect(refusal).to.be.an('error').that.has.not.property('mayBeStored')
      expect(await stored()).to.have.length(2)
    })
  }

  it('may be stored if its repeat is refused', async () => {
    const producer = client.producer()
    await producer.send({ topic, value: 'first' })
    expectDoubt(await losing(() => producer.send({ topic, value: 'second' }), checkSchemas), 'INVALID_RECORD')
    expect(await outcomeOf(producer.send({ topic, value: 'third' })))
      .to.be.an('error')
      .that.has.not.property('mayBeStored')
    expect(await stored()).to.deep.equal(['first', 'second'])
  })

  it('may be stored if it is a job', async () => {
    const queue = client.queue(topic, { value: { encode: String, decode: String } })
    await queue.add('first')
    expectDoubt(await losing(() => queue.add('second'), checkSchemas), 'INVALID_RECORD')
  })

  it('may be stored if it is a put, unlike a put that is refused', async () => {
    await alter({ 'key.index': 'latest' })
    const table = client.topic<number>(topic)
    await table.put('k', 1)
    expectDoubt(await losing(() => table.put('k', 2)), 'NETWORK_EXCEPTION')
    expect(await outcomeOf(table.put('k', 3, { ifOffset: 0 })))
      .to.include({ name: 'KEY_CHANGED' })
      .and.not.have.property('mayBeStored')
    expect(await table.get('k')).to.equal(2)
  })

  it('may be stored if it is an append to a stream that is closed meanwhile', async () => {
    const stream = client.stream(topic)
    await stream.create()
    await stream.append(1)
    expectDoubt(
      await losing(
        () => stream.append(2),
        () => direct.stream(topic).close(),
      ),
      'STREAM_CLOSED',
    )
    expect(await outcomeOf(stream.append(3)))
      .to.include({ name: 'STREAM_CLOSED' })
      .and.not.have.property('mayBeStored')
    expect(await http.ok(`GET /v1/stream/${topic}`)).to.deep.equal([1, 2])
  })

  it('may be stored if it is a commit, but not if it is a record of a transaction', async () => {
    const producer = client.producer({ transactionalId: topic })
    const aborted = await outcomeOf(
      producer.transaction(async (tx) => {
        await tx.send({ topic, value: 'first' })
        const big = { topic, value: 'x'.repeat(2 << 20) }
        await tx.sendBatch([{ topic, value: 'second' }, big])
      }),
    )
    expect(aborted).to.include({ name: 'MESSAGE_TOO_LARGE' }).and.not.have.property('mayBeStored')
    const committing = outcomeOf(
      producer.transaction(async (tx) => {
        await tx.send({ topic, value: 'third' })
        relay.isLosing = true
      }),
    )
    await until('the answer is lost', () => relay.lost !== '')
    client.connection.close()
    expect(await committing).to.include({ name: 'TRANSACTION_OUTCOME_UNKNOWN', mayBeStored: true })
    await until('it is visible', async () => (await stored()).join() === 'third')
  })

  it('may be stored if it is a commit, and another producer takes over meanwhile', async () => {
    const producer = client.producer({ transactionalId: topic })
    const committing = outcomeOf(
      producer.transaction(async (tx) => {
        await tx.send({ topic, value: 'first' })
        relay.isLosing = true
      }),
    )
    await until('the answer is lost', () => relay.lost !== '')
    await direct.producer({ transactionalId: topic }).transaction((tx) => tx.send({ topic, value: 'second' }))
    relay.isLosing = false
    relay.cut()
    expect(await committing).to.include({ name: 'PRODUCER_FENCED', mayBeStored: true })
    expect(await outcomeOf(producer.transaction(async () => {}))).to.not.have.property('mayBeStored')
    await until('both are visible', async () => (await stored()).join() === 'first,second')
  })

  it('may be stored if the client closes', async () => {
    const producer = client.producer()
    await producer.send({ topic, value: 'first' })
    const closing = async () => expectDoubt(await outcomeOf(client.close({ timeoutMs: 1 })), 'REQUEST_TIMED_OUT')
    expectDoubt(await losing(() => producer.send({ topic, value: 'second' }), closing), 'NETWORK_EXCEPTION')
  })

  it('is named by the command line, unlike a line that is refused', async () => {
    const summaryOf = ({ stderr }: CliResult) => JSON.parse(/^{"summary".*/m.exec(stderr)![0]).summary
    relay.loseFromBytes = 2000
    const input = 'x'.repeat(2000)
    const lost = await runCli(['produce', topic, '--json', '--timeout', '2', '--server', relay.address], {
      stdin: input,
    })
    expect(summaryOf(lost)).to.include({ failed: 1, mayBeStored: '1' })
    await alter({ 'max.message.bytes': '1000' })
    const refused = await runCli(['produce', topic, '--json', '--server', broker.url], { stdin: input })
    expect(summaryOf(refused)).to.include({ failed: 1 }).and.not.have.property('mayBeStored')
  })

  describe('over HTTP', () => {
    const post = async (path: string, body: unknown, headers = {}) => {
      const answer = await http.send(`POST ${path}`, body, headers)
      return { ...JSON.parse((await answer.text()) || '{}'), status: answer.status }
    }
    const first = async () => ({ 'producer-id': (await http.ok('POST /v1/producers')).producerId, 'producer-seq': '0' })

    it('is told apart from another request with the same Producer-Seq', async () => {
      const records = `/v1/topics/${topic}/records`
      const lines = { 'content-type': 'application/x-ndjson' }
      const nowMs = Date.now()
      for (const [path, body, otherPath, other, type] of [
        [records, { value: 'a' }, records, { value: 'b' }, {}],
        [records, { value: 'c', timestamp: nowMs }, records, { value: 'c', timestamp: nowMs - 1 }, {}],
        [records, '{"value":"d"}', records, '{"value":"e"}', lines],
        [`${records}?key=k`, 'f', `${records}?key=l`, 'f', {}],
        [`/v1/queues/${topic}/jobs`, { value: 'g' }, `/v1/queues/${topic}/jobs`, { value: 'h' }, {}],
      ] as const) {
        const headers = { ...(await first()), ...type }
        const answer = await post(path, body, headers)
        const refusal = await post(otherPath, other, headers)
        expect(refusal).to.include({ status: 409, detail: 'Producer-Seq 0 was used for other records' })
        expect(refusal).to.not.have.property('mayBeStored')
        expect(await post(path, body, headers)).to.deep.equal({ ...answer, status: 200 })
      }
      expect((await stored()).join('')).to.equal('acdfg')
    })

    it('may be stored if its repeat is refused, or if another partition has stored its share', async () => {
      const [path, headers] = [`/v1/topics/${topic}/records`, await first()]
      await post(path, 'text', headers)
      await checkSchemas()
      expect(await post(path, 'text', headers)).to.include({ name: 'INVALID_RECORD', mayBeStored: true })
      expect(await post(path, 'text'))
        .to.include({ name: 'INVALID_RECORD' })
        .and.not.have.property('mayBeStored')
      await direct.admin().createTopic({ name: 'table', partitions: 64, configs: { 'cleanup.policy': 'compact' } })
      const records = [{ value: 0 }, ...['a', 'b', 'c'].map((key) => ({ key, value: 1 }))]
      expect(await post('/v1/topics/table/records', records)).to.include({ name: 'INVALID_RECORD', mayBeStored: true })
    })

    it("is told apart from other data with a stream's first or latest sequence", async () => {
      const path = `/v1/stream/${topic}`
      await http.send(`PUT ${path}`, [])
      const append = async (seq: number, item: string) =>
        (await post(path, [item], { 'producer-id': 'p', 'producer-epoch': '0', 'producer-seq': `${seq}` })).status
      for (const seq of [0, 1, 2]) expect(await append(seq, `${seq}`)).to.equal(200)
      for (const seq of [0, 2])
        expect([await append(seq, 'other'), await append(seq, `${seq}`)]).to.deep.equal([409, 204])
      expect(await post(`${path}?closed=true`, ['misspelt'])).to.include({ status: 400 })
      expect(await http.ok(`GET ${path}?unknown=1`)).to.deep.equal(['0', '1', '2'])
    })
  })
})
