/**
 * The schema registry of one broker: its API, its rights, and records that are checked and decoded.
 * Runs on: the test process with a broker in it. Touches: a temporary folder.
 */
import { gzipSync } from 'node:zlib'
import { expect } from 'chai'
import { RecordBatchBuilder } from '#core/storage/log/record-batch-builder.js'
import { type Client, connect } from '#src/client/index.js'
import { failureOf } from '../support/archive-fixture.js'
import { GrpcClient } from '../support/grpc-client.js'
import { JsonSocket } from '../support/json-socket.js'
import { KafkaFixture } from '../support/kafka-fixture.js'
import { avroValue, BareRegistry, order, orderWith, orderWithNote, record, textOf } from '../support/schema-fixture.js'

describe('the schema registry', () => {
  let fixture: KafkaFixture
  let registry: BareRegistry
  let client: Client
  const http = async (path: string, init?: RequestInit): Promise<any> =>
    (await fetch(`http://127.0.0.1:${fixture.broker.port}/v1/topics/${path}`, init)).json()

  async function topicWith(name: string, validation: string, schema: unknown = order, more = {}): Promise<any> {
    await client.admin().createTopic({ name, configs: { 'schema.validation': validation, 'key.index': 'latest' } })
    return registry.add(`${name}-value`, schema, more)
  }

  function batchOf(values: readonly (Uint8Array | null)[], codec = 0, headers = []): Uint8Array {
    const builder = new RecordBatchBuilder()
    for (const value of values) builder.append(Buffer.from('k'), value, Date.now(), headers)
    return builder.finish({ codec, compress: (_codec, bytes, start, end) => gzipSync(bytes.subarray(start, end)) })
  }

  before(async () => {
    fixture = await KafkaFixture.start({ grpcPort: 0 })
    registry = new BareRegistry(fixture.broker.port)
    client = await connect({ server: fixture.broker.url })
  })
  after(async () => {
    await client.close()
    await fixture.broker.close()
  })

  it('stores nothing until it is written to, and then decodes for filters that were already open', async () => {
    expect(await registry.ask('GET /subjects?unknown=1')).to.deep.equal([])
    expect(await registry.code('GET /associations/resources/-/orders')).to.equal(404)
    expect(fixture.broker.image().topicByName('__streambus_schemas')).to.equal(undefined)
    await client.admin().createTopic({ name: 'early' })
    await http('early/records', { method: 'POST', body: '{"total":101}' })
    const batches = client
      .consumer({ topic: 'early', from: 'earliest', filter: 'value.total > 100' })
      [Symbol.asyncIterator]()
    await batches.next()
    const value = avroValue((await registry.add('early-value', order)).id, { id: 'a', total: 102 })
    await client.producer().send({ topic: 'early', value })
    expect((await batches.next()).value.baseOffset).to.equal(1)
    await batches.return()
  })

  it('gives a schema one id, and each subject its own versions', async () => {
    const [first, again] = await Promise.all([
      registry.add('a/b', order),
      registry.add('a/b', JSON.stringify(order, null, 2)),
    ])
    expect(again).to.deep.equal(first)
    expect(await registry.add('a/b', orderWithNote)).to.include({ version: 2 })
    expect(await registry.add('c', order)).to.include({ version: 1, id: first.id })
    expect(await registry.ask('POST /subjects/a%2Fb', { schema: textOf(order) })).to.deep.equal(first)
    expect(await registry.ask(`GET /schemas/guids/${first.guid}`)).to.include({ schema: textOf(order) })
    const { lines } = await registry.ask('GET /subjects/a%2Fb/versions/latest/difference')
    expect(lines.filter((line) => !line.startsWith(' '))).to.deep.equal([
      '+    {"name": "note", "type": ["null", "string"], "default": null}',
    ])
  })

  it('sends old Java clients only the fields that they know', async () => {
    const fieldsOf = async (path: string, schema?: string, more = {}): Promise<string> => {
      const request = schema === undefined ? {} : { method: 'POST', body: JSON.stringify({ schema }) }
      const answer = await fetch(registry.url + path, {
        ...request,
        headers: { 'user-agent': 'Java/1.8.0_292', ...more },
      })
      return Object.keys(await answer.json()).join()
    }
    const { id } = await registry.add('java', '"long"')
    expect(await fieldsOf('/subjects/java/versions', '"long"')).to.equal('id')
    expect(await fieldsOf('/subjects/java', '"long"')).to.equal('subject,version,id,schemaType,schema')
    expect(await fieldsOf(`/schemas/ids/${id}`)).to.equal('schemaType,schema')
    expect(await fieldsOf('/compatibility/subjects/java/versions/1', '"int"')).to.equal('is_compatible')
    expect(await fieldsOf('/compatibility/subjects/java/versions/1?verbose=true', '"int"')).to.include('messages')
    expect(await fieldsOf('/schemas/ids/9999')).to.equal('error_code,message')
    expect(await fieldsOf('/subjects/java/versions?normalize=false', '"long"')).to.include('guid')
    for (const more of [{ 'confluent-accept-unknown-properties': 'true' }, { 'user-agent': 'curl/8' }])
      expect(await fieldsOf(`/schemas/ids/${id}`, undefined, more)).to.include('guid')
  })

  it('applies each of the seven levels', async () => {
    const [fieldOf, ofInt] = [(type) => orderWith({ n: { type, default: 0 } }), orderWith({ m: 'int' })]
    for (const schema of [fieldOf('long'), order]) await registry.add('levels', schema)
    const candidates = [record('shop.Order'), ofInt, fieldOf('int'), fieldOf('double')]
    const expected = {
      BACKWARD: 'y-yy',
      BACKWARD_TRANSITIVE: 'y--y',
      FORWARD: '-yyy',
      FORWARD_TRANSITIVE: '-yy-',
      FULL: '--yy',
      FULL_TRANSITIVE: '----',
      NONE: 'yyyy',
    }
    for (const [compatibility, verdicts] of Object.entries(expected)) {
      await registry.ask('PUT /config/levels', { compatibility })
      const answers = await Promise.all(
        candidates.map((one) => registry.ask('POST /compatibility/subjects/levels/versions', { schema: textOf(one) })),
      )
      expect(answers.map((one) => (one.is_compatible ? 'y' : '-')).join(''), compatibility).to.equal(verdicts)
    }
    await registry.ask('DELETE /config/levels')
    expect((await registry.add('levels', ofInt)).message).to.include("can't read version 2: Order.m: the writer lacks")
  })

  it('lets only one of two racing schemas in if they conflict', async () => {
    const answers = await Promise.all(['"int"', '"string"'].map((schema) => registry.add('race', schema)))
    expect(answers.map((one) => one.error_code ?? one.version)).to.have.members([1, 409])
  })

  it('lists no live subject among the deleted, however the flag is spelt', async () => {
    for (const flag of ['deletedOnly=true', 'deleted_only=True'])
      expect(await registry.ask(`GET /subjects?${flag}`)).to.deep.equal([])
  })

  it('names its address to a client that leaves the path out', async () => {
    const answer = await fetch(`http://127.0.0.1:${fixture.broker.port}/subjects/a/versions`, { method: 'POST' })
    expect((await answer.json()).message).to.include('/v1/registry')
  })

  it('deletes in two steps, keeps what is referred to, and never uses an id again', async () => {
    await registry.add('address', record('Address'))
    const references = [{ name: 'Address', subject: 'address', version: -1 }]
    const { id } = await registry.add('person', record('Person', { at: 'Address' }), { references })
    for (const [line, code] of [
      ['DELETE /subjects/address', 42206],
      ['DELETE /subjects/person?permanent=true', 40405],
      ['DELETE /subjects/person/versions/2', 40402],
      ['DELETE /subjects/person', undefined],
      ['GET /subjects/person/versions/1', 40401],
      ['DELETE /subjects/address', undefined],
      ['DELETE /subjects/address?permanent=true', 42206],
      [`GET /schemas/ids/${id}`, undefined],
      ['DELETE /subjects/person?permanent=true', undefined],
      [`GET /schemas/ids/${id}`, 40403],
    ])
      expect(await registry.code(line), line).to.equal(code)
    expect(await registry.add('person', record('Person'))).to.include({ id: id + 1, version: 1 })
  })

  it('refuses a misspelt field of a change, unless it is empty or false', async () => {
    expect((await registry.add('typo', order, { schematype: 'JSON' })).message).to.include('"schematype"')
    expect(await registry.add('typo', order, { unknown: null })).to.include({ version: 1 })
    expect((await registry.ask('PUT /mode/typo', { mode: 'READONLY', force: true })).message).to.include('"force"')
    expect((await registry.ask('DELETE /subjects/typo?dryRun=true')).message).to.include('"dryRun"')
    expect(await registry.ask('DELETE /subjects/typo?recursive=false')).to.deep.equal([1])
  })

  it('refuses by name what it lacks, and what is too large', async () => {
    expect((await registry.add(':.dev:a', order)).message).to.include('context')
    expect((await registry.add('a', order, { ruleSet: { domainRules: [{ name: 'encrypt' }] } })).message).to.include(
      '"ruleSet"',
    )
    expect((await registry.add('a', { ...order, doc: 'x'.repeat(1 << 20) })).message).to.include('at most 1048576')
    const references = Array(101).fill({ name: 'a', subject: 'c', version: 1 })
    expect((await registry.add('a', order, { references })).message).to.include('at most 100')
    expect(await registry.add('a', { ...order, doc: 'é'.repeat(500_000) })).to.include({ version: 1 })
  })

  it('refuses a value that does not fit on every protocol, with its field', async () => {
    const topic = 'checked'
    await topicWith(topic, 'value', { properties: { total: { type: 'number' } } }, { schemaType: 'JSON' })
    const [kafka, grpc] = [await fixture.connect(), new GrpcClient(fixture.broker.grpcAddress)]
    const socket = await JsonSocket.open(`127.0.0.1:${fixture.broker.port}`)
    const [producer, transactional] = [client.producer(), client.producer({ transactionalId: 'checked' })]
    const ways = {
      client: (value) => failureOf(producer.send({ topic, value })),
      transaction: (value) => failureOf(transactional.transaction((one) => one.send({ topic, value }))),
      json: (value) => socket.ask({ op: 'produce', topic, records: [{ value: JSON.parse(value) }] }),
      http: (body) => http(`${topic}/records`, { method: 'POST', body }),
      key: (body) => http(`${topic}/keys/k`, { method: 'PUT', body }),
      condition: (body) => http(`${topic}/keys/k`, { method: 'PUT', body, headers: { 'if-match': '*' } }),
      kafka: (value) => kafka.produce(topic, batchOf([Buffer.from(value)])),
      gzip: (value) => kafka.produce(topic, batchOf([Buffer.from(value)], 1)),
      grpc: (value) => failureOf(grpc.fill(topic, [value])),
    }
    for (const [name, send] of Object.entries(ways)) {
      expect(JSON.stringify(await send('{"total":"1"}')), name).to.include(
        'version 1 of checked-value: total: the type',
      )
      await send(`{"total":1,"by":"${name}"}`)
    }
    expect((await http(`${topic}/records`)).items.map(({ value }) => value.by)).to.deep.equal(Object.keys(ways))
    for (const one of [kafka, grpc, socket]) one.close()
    // Many of Kafka's clients drop the message, so the log has the 1st, 2nd, 4th and 8th.
    expect(fixture.logs.filter((line) => line.includes('checked-value: total'))).to.have.length(4)
  })

  it('checks the id of every record, also once the first is known, and lets tombstones pass', async () => {
    const { id, guid } = await topicWith('ids', 'id')
    const kafka = await fixture.connect()
    const [good, foreign] = [id, id + 1].map((one) => avroValue(one, { id: 'a', total: 1 }))
    for (const codec of [0, 1]) {
      expect(await kafka.produce('ids', batchOf([good, null, good.subarray(0, 6)], codec))).to.include({ errorCode: 0 })
      const refused = await kafka.produce('ids', batchOf([good, foreign], codec))
      expect(refused).to.nested.include({ errorCode: 87, 'recordErrors[0].batchIndex': 1 })
      expect((await kafka.produce('ids', batchOf([good, Buffer.from('{}')], codec))).errorMessage).to.include(
        'names no schema',
      )
    }
    await client.admin().alterTopicConfig('ids', { 'schema.validation': 'value' })
    expect((await kafka.produce('ids', batchOf([good.subarray(0, 9)]))).errorMessage).to.include(
      'total: the value ends too early',
    )
    const headers = [
      { key: Buffer.from('__value_schema_id'), value: Buffer.from(`01${guid.replaceAll('-', '')}`, 'hex') },
    ]
    expect(await kafka.produce('ids', batchOf([good.subarray(5)], 0, headers))).to.include({ errorCode: 0 })
    expect(await http('ids/keys/k?decode=true')).to.deep.equal({ id: 'a', total: 1 })
    kafka.close()
  })

  it('stops taking an id once its version is deleted, though the topic never pauses', async () => {
    const { id } = await topicWith('busy', 'id')
    const kafka = await fixture.connect()
    const produce = () => kafka.produce('busy', batchOf([avroValue(id, { id: 'a', total: 1 })]))
    let answer = await produce()
    expect(answer).to.include({ errorCode: 0 })
    await registry.ask('DELETE /subjects/busy-value')
    for (const endMs = Date.now() + 5000; answer.errorCode === 0 && Date.now() < endMs;) answer = await produce()
    expect(answer).to.include({ errorCode: 87 })
    kafka.close()
  })

  it('filters by decoded fields among other records, and returns JSON only when asked', async () => {
    const { id } = await topicWith('mixed', 'none')
    const kafka = await fixture.connect()
    const values = Array.from({ length: 2000 }, (_, total) => avroValue(id, { id: 'x'.repeat(300), total }))
    const others = [Buffer.from('{"total":7}'), null, avroValue(9999, { id: '', total: 7 }), values[7].subarray(0, 9)]
    for (const batch of [batchOf(values, 1), batchOf(others), batchOf(values.slice(0, 9))])
      await kafka.produce('mixed', batch)
    kafka.close()
    const search = `mixed/records?filter=${encodeURIComponent('value.total == 7 || value.total == 1999')}`
    const all = async (query: string) => {
      const items = []
      for (let page = { next: '', upToDate: false, items }; !page.upToDate; items.push(...page.items))
        page = await http(`${query}&after=${page.next}`)
      return items
    }
    const decoded = await all(`${search}&decode=true`)
    expect(decoded.map(({ offset, value }) => `${offset}:${value.total}`)).to.deep.equal([
      '7:7',
      '1999:1999',
      '2000:7',
      '2011:7',
    ])
    expect(JSON.stringify(decoded[0].headers)).to.include('streambus-value-schema')
    const stored = await all(`${search}&encoding=base64`)
    expect(JSON.stringify(stored[1])).to.include(Buffer.from(values[1999]).toString('base64'))
    expect((await all('mixed/records?decode=true&limit=1000')).map(({ offset }) => offset)).to.deep.equal([
      ...Array(2013).keys(),
    ])
  })
})
