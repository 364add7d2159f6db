/**
 * The client's schema codecs against a broker's registry, wherever a codec can be used. avsc judges Avro's bytes.
 * Runs on: the test process, with a broker in it; buf, Chromium.
 */
import { execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { resolve } from 'node:path'
import { create } from '@bufbuild/protobuf'
import avsc from 'avsc'
import { expect } from 'chai'
import { build } from 'esbuild'
import { startBroker } from '#src/broker/start-broker.js'
import { flow } from '#src/client/flow/index.js'
import { type Codec, connect, nullable, type TypedTopic } from '#src/client/index.js'
import { schemaRegistry } from '#src/client/schemas/index.js'
import { launchChromium, TestSite } from '../browser/chromium.js'
import { root, rootEntry } from '../support/access-fixture.js'
import { Authority } from '../support/certificates.js'
import { until } from '../support/until.js'
import { failureOf, OneBroker } from './one-broker.js'

const first = { type: 'record', name: 'Order', fields: [{ name: 'total', type: 'int' }] }
const second = {
  ...first,
  fields: [
    { name: 'note', type: ['null', 'string'], default: null },
    { name: 'total', type: 'long' },
  ],
}
const both = [
  { note: null, total: 1 },
  { note: 'süß', total: 2 },
]

async function valuesOf<Key>(topic: TypedTopic<unknown, Key>): Promise<unknown[]> {
  const values: unknown[] = []
  const onDecodeError = ({ cause }: Error) => {
    values.push((cause as Error).message)
    return 'skip' as const
  }
  for await (const { value } of topic.consumer({ untilEnd: true, onDecodeError })) values.push(value)
  return values
}

describe('schema codecs', () => {
  const at = new OneBroker()
  const registry = () => schemaRegistry(at.client)
  const topicOf = <Value>(value: Codec<Value>, name = 'in') => at.client.topic(name, { value })
  /** Its codec knows no writer's schema yet. */
  const fresh = async () => topicOf(nullable(await registry().avro({ schema: second })))
  const write = async (schema: object, key: string, value: unknown) =>
    topicOf(await registry().avro({ subject: 'in-value', schema })).put(key, value)

  beforeEach(async () => {
    await at.create({ out: 1 })
    await at.client.admin().createTopic({ name: 'in', configs: { 'key.index': 'latest' } })
    await write(first, 'a', { total: 1 })
    await write(second, 'b', both[1])
  })

  it('read and write the schema "bytes" with a length only on request, as 0.18 did', async () => {
    for (const [bytesHaveLength, body] of [
      [false, [120]],
      [true, [2, 120]],
    ] as const) {
      const codec = await registry().avro({ subject: 'raw-value', schema: '"bytes"', bytesHaveLength })
      const encoded = Buffer.from(codec.encode(Uint8Array.of(120))!)
      expect([[...encoded.subarray(5)], [...codec.decode(encoded)]]).to.eql([body, [120]])
    }
  })

  it("write the same bytes as avsc, behind the schema's id", async () => {
    const codec = await registry().avro({ subject: 'in-value' })
    expect([...Buffer.from(codec.encode(both[1])!)]).to.eql([
      0,
      0,
      0,
      0,
      2,
      ...avsc.Type.forSchema(second as never).toBuffer(both[1]),
    ])
  })

  it("fetch the writers' schemas in loops, run, get and liveMap", async () => {
    expect(await valuesOf(await fresh())).to.eql(both)
    expect(await valuesOf(topicOf(await registry().avro()))).to.eql([{ total: 1 }, both[1]])
    const seen: unknown[] = []
    await (await fresh()).consumer({ untilEnd: true }).run({ eachRecord: ({ value }) => void seen.push(value) })
    expect(seen).to.eql(both)
    expect(await (await fresh()).get('a')).to.eql(both[0])
    const map = await (await fresh()).liveMap()
    expect([...map.values()]).to.eql(both)
    await write({ ...second, doc: 'third' }, 'c', { total: 3 })
    expect(await until(() => map.get('c'))).to.eql({ note: null, total: 3 })
  })

  it('work in transform and in flows, also for keys', async () => {
    const input = await fresh()
    const key = await registry().avro<string>({ subject: 'out-key', schema: 'string' })
    const out = at.client.topic('out', { key, value: await registry().avro({ subject: 'out-value', schema: second }) })
    const consumer = at.client.consumer({ topic: 'in', group: 'g', untilEnd: true })
    await at.client.producer({ transactionalId: 'g' }).transform(consumer, async (record, tx) => {
      const order = await input.decode(record)
      tx.write(out.encode({ key: order.key, value: order.value }))
    })
    await until(async () => (await valuesOf(out)).length === 2)
    const app = flow(at.client, 'app')
    app.from({ name: 'out', key: await registry().avro(), value: await registry().avro() }).toTable('latest')
    await app.run(at.toEnd)
    expect(await at.entries('app.latest')).to.eql([
      ['a', both[0]],
      ['b', both[1]],
    ])
  })

  it("aren't needed with decode: true, with or without a filter", async () => {
    for (const [filter, totals] of [
      [undefined, [1, 2]],
      ['value.total > 1', [2]],
    ] as const) {
      const seen: unknown[] = []
      await at.client
        .consumer({ topic: 'in', decode: true, filter, untilEnd: true })
        .run({ eachRecord: (record) => seen.push(record.json<{ total: number }>().total) })
      expect(seen).to.eql(totals)
    }
  })

  it('blame the record for a missing, unknown or foreign id', async () => {
    const json = await registry().json({ subject: 'other', schema: {} })
    const ids = [[0, 0, 0, 0, 99], [0, 0, 0, 0, 0], [0, 127, 255, 255, 255], [0, 255, 0, 0, 0], Array(17).fill(1)]
    const values = ['{"total":1}', json.encode(1), ...ids.map((id) => Uint8Array.from(id))]
    await at.client.producer().sendBatch(values.map((value) => ({ topic: 'in', value })))
    const problems = (await valuesOf(await fresh())).slice(2)
    expect(problems).to.have.length(values.length)
    expect(problems.join()).to.match(/begin with a schema's id.*is JSON, not AVRO.*99, which the registry doesn't have/)
  })

  it('blame no record for an outage of the registry', async () => {
    let refusals = Number.POSITIVE_INFINITY
    const proxy = createServer(({ url }, response) => {
      if (refusals-- > 0) return void response.writeHead(503).end('down')
      void fetch(`http://127.0.0.1:${at.broker.port}/v1/registry${url}`).then(async (answer) =>
        response.end(await answer.text()),
      )
    })
    await once(proxy.listen(0, '127.0.0.1'), 'listening')
    try {
      const url = `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`
      const topic = topicOf(await schemaRegistry({ url, timeoutMs: 300 }).avro({ schema: second }))
      expect((await failureOf(valuesOf(topic))).name).to.equal('NETWORK_EXCEPTION')
      refusals = 12
      const app = flow(at.client, 'app', { deadLetters: 'dead' })
      app.from(topic).to('out')
      await app.run(at.toEnd)
      expect(await at.values('out')).to.eql(both)
    } finally {
      proxy.close().closeAllConnections()
    }
  })

  it('say why a schema is refused', async () => {
    const refused = {
      "isn't valid": { schema: { type: 'recrod' } },
      'UTF-16': { schema: Buffer.from('"int"', 'utf16le').toString() },
      'answers 409': { subject: 'in-value', schema: first.fields[0]!.type },
      "doesn't have this schema": { subject: 'new', schema: first, register: false },
      'has no schema': { subject: 'new' },
    }
    for (const [text, options] of Object.entries(refused))
      expect((await failureOf(registry().avro(options))).message).to.contain(text)
    expect((await failureOf((await fresh()).put('a', both[0]))).message).to.contain('no subject')
    await registry().avro({ subject: 'in-value', schema: `\ufeff${JSON.stringify(first)}\r\n`, register: false })
  })

  it("follow Avro's references", async () => {
    const references = [{ name: 'Order', subject: 'in-value', version: 1 }]
    const codec = await registry().avro({ subject: 'a/b c', schema: { type: 'array', items: 'Order' }, references })
    await topicOf(codec, 'out')
      .producer()
      .send({ value: [{ total: 5 }] })
    expect(await valuesOf(topicOf(await registry().avro(), 'out'))).to.eql([[{ total: 5 }]])
  })

  it('check JSON on both sides, through references', async () => {
    await registry().json({ subject: 'cents', schema: { type: 'integer', minimum: 0 } })
    const references = [{ name: 'cents.json', subject: 'cents', version: 1 }]
    const schema = Object.freeze({ type: 'object', properties: { total: { $ref: 'cents.json' } } })
    const out = topicOf(await registry().json({ subject: 'out-value', schema, references }), 'out')
    await out.producer().send({ value: { total: 1, absent: undefined } })
    expect(() => out.encode({ value: { total: 'a' } })).to.throw('#/total')
    expect(() => out.encode({ value: { total: Number.NaN } })).to.throw('total: JSON has no NaN')
    await at.send('out', [
      ['plain', { total: 2 }],
      ['bad', { total: -1 }],
    ])
    expect(await valuesOf(out)).to.eql([{ total: 1 }, { total: 2 }, '#/total: -1 is less than 0'])
  })

  it("refuse a library's own object as a schema, and read keywords as the broker does", async () => {
    const schema = { type: 'object', def: {}, parse: (value) => value }
    expect(
      await registry()
        .json({ subject: 'zod', schema })
        .catch(({ remedy }) => remedy),
    ).to.include('z.toJSONSchema')
    const codec = await registry().json({ subject: 'span', schema: { format: 'duration', pattern: '^\\-' } })
    expect(codec.decode(codec.encode('-PT1.5S'))).to.equal('-PT1.5S')
  })

  it('take the types of protoc-gen-es, with imports and nested messages', async () => {
    const out = resolve('node_modules/.cache/flow-protos')
    const plugins = [{ local: 'node_modules/.bin/protoc-gen-es', out, opt: 'target=js,import_extension=js' }]
    execFileSync('node_modules/.bin/buf', [
      'generate',
      'test/flow/protos',
      '--template',
      JSON.stringify({ version: 'v2', plugins }),
    ])
    writeFileSync(`${out}/package.json`, '{"type":"module"}')
    const { Order_LineSchema: schema, RefundSchema } = await import(`${out}/order_pb.js`)
    const line = create(schema, {
      itemName: 'pear',
      price: { cents: 2n ** 60n },
      at: { seconds: 1n },
      code: Buffer.of(1),
    })
    const lines = topicOf(await registry().protobuf({ subject: 'out-value', schema }), 'out')
    const refunds = topicOf(await registry().protobuf({ subject: 'out-value', schema: RefundSchema }), 'out')
    await at.client.admin().alterTopicConfig('out', { 'schema.validation': 'value' })
    await lines.producer().send({ value: line })
    await refunds.producer().send({ value: { orderId: 'x' } })
    expect(() => refunds.encode({ value: line })).to.throw('expected shop.Refund')
    const reading = topicOf(await registry().protobuf({ schema }), 'out')
    expect(await valuesOf(reading)).to.eql([line, 'it is shop.Refund; expected shop.Order.Line'])
    const { value: decoded } = await at.client.consumer({ topic: 'out', decode: true }).records().next()
    expect(decoded!.text()).to.contain('"cents":"1152921504606846976"')

    await at.create({ copy: 1 })
    const copy = topicOf(lines.codecs.value, 'copy')
    const app = flow(at.client, 'app', { deadLetters: 'dead' })
    app
      .from(reading)
      .keyBy('by', () => 1)
      .to(copy)
    await app.run(at.toEnd)
    expect(await valuesOf(copy)).to.eql([line])
  })

  it("use the client's token and certificates", async () => {
    const folder = mkdtempSync(`${tmpdir()}/streambus-codecs-`)
    const authority = await Authority.make()
    const { cert, key } = await authority.issue()
    for (const [name, text] of Object.entries({ cert, key, tokens: rootEntry }))
      writeFileSync(`${folder}/${name}`, text, { mode: 0o600 })
    const files = { tlsCertificateFile: `${folder}/cert`, tlsKeyFile: `${folder}/key`, tokensFile: `${folder}/tokens` }
    const broker = await startBroker({ temporary: true, port: 0, shards: 1, ...files })
    try {
      const [tls, url] = [{ ca: authority.cert }, `https://127.0.0.1:${broker.port}/v1/registry`]
      const client = await connect({ server: broker.url, token: root.token, tls })
      await schemaRegistry(client)
        .avro({ subject: 's', schema: first })
        .finally(() => void client.close())
      expect((await failureOf(schemaRegistry({ url, tls }).avro({ subject: 's' }))).message).to.contain('answers 401')
      const distrusting = schemaRegistry({ url, tls: { rejectUnauthorized: undefined }, timeoutMs: 1000 })
      expect((await failureOf(distrusting.avro({ subject: 's' }))).message).to.contain('certificate')
    } finally {
      await broker.close()
      rmSync(folder, { recursive: true })
    }
  })

  it('work in a page', async () => {
    const contents = `
      import { connect } from 'streambus-client'
      import { schemaRegistry } from './dist/client/schemas.js'
      globalThis.read = async () => {
        const client = await connect('${at.broker.url}')
        const value = await schemaRegistry(client).avro({ subject: 'in-value', schema: ${JSON.stringify(second)} })
        return [...(await client.topic('in', { value }).liveMap()).values()]
      }`
    const alias = { 'streambus-client': './dist/client/browser.js' }
    const { outputFiles } = await build({
      stdin: { contents, resolveDir: '.' },
      alias,
      bundle: true,
      write: false,
      format: 'esm',
    })
    const [site, browser] = await Promise.all([TestSite.start(), launchChromium()])
    try {
      const { page } = await site.open(await browser.newContext())
      await page.addScriptTag({ content: outputFiles[0]!.text, type: 'module' })
      await page.waitForFunction("'read' in globalThis")
      expect(await page.evaluate('read()')).to.eql(both)
    } finally {
      await Promise.all([browser.close(), site.stop()])
    }
  })
})
