/**
 * streambus.json.v1: every operation, encodings of values, deliveries, errors that name the field.
 * Runs on: the test process, over a fake shard.
 */
import { expect } from 'chai'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { codecNames } from '#core/storage/log/record-batch.js'
import { RecordBatchBuilder } from '#core/storage/log/record-batch-builder.js'
import { nodePacker } from '#src/client/platform/node-packers.js'
import type { PackerName } from '#src/client/platform/platform.js'
import { jsonFields } from '#src/broker/gateway/json-requests.js'
import { codeOf, GatewayFixture, type RawClient } from '../../support/gateway-fixture.js'
import { readText } from '../../tidy/source-tree.js'

describe('streambus.json.v1', () => {
  let fixture: GatewayFixture
  let client: RawClient

  beforeEach(async () => {
    fixture = await GatewayFixture.open({ config: { maxFrameBytes: 1 << 20 } })
    client = await fixture.connect('streambus.json.v1')
  })

  afterEach(() => fixture.close())

  async function valuesOf(records: readonly object[], encoding?: string): Promise<any[]> {
    await client.json({ op: 'produce', topic: 't', partition: 0, records })
    const answer = await client.json({
      op: 'fetch',
      topic: 't',
      partition: 0,
      offset: 0,
      ...(encoding ? { encoding } : {}),
    })
    return answer['records'] as any[]
  }

  it('gives values back in the encoding that fits them', async () => {
    const records = await valuesOf([
      { key: 'k', value: { a: [1, 2] }, headers: { h: 'x', n: null } },
      { value: 'plain', encoding: 'text' },
      { value: '/wD+', encoding: 'base64' },
      { value: null },
      { value: null, encoding: 'json' },
      { key: '/wA=', keyEncoding: 'base64', value: 7, timestamp: 5 },
    ])
    expect(records.map(({ value, encoding }) => [value, encoding])).to.deep.equal([
      [{ a: [1, 2] }, 'json'],
      ['plain', 'text'],
      ['/wD+', 'base64'],
      [null, 'text'],
      [null, 'json'],
      [7, 'json'],
    ])
    expect(records[0]).to.deep.include({ offset: 0, key: 'k', headers: { h: 'x', n: null } })
    expect(records[5]).to.include({ key: '/wA=', keyEncoding: 'base64', timestamp: 5 })
  })

  it('gives values as text or base64 to those who ask for that', async () => {
    expect((await valuesOf([{ value: { a: 1 } }], 'text'))[0]).to.include({ value: '{"a":1}', encoding: 'text' })
    const fetched = await client.json({ op: 'fetch', topic: 't', partition: 0, offset: 0, encoding: 'base64' })
    expect((fetched['records'] as any[])[0]).to.include({ value: 'eyJhIjoxfQ==', encoding: 'base64' })
  })

  it('puts a key where every other client puts it, and spreads records without one', async () => {
    const partitions = new Set<number>()
    for (let index = 0; index < 4; index++)
      partitions.add((await client.json({ op: 'produce', topic: 't', value: index }))['partition'] as number)
    expect(partitions.size).to.equal(4)
    const first = await client.json({ op: 'produce', topic: 't', key: 'same', value: 1 })
    const second = await client.json({ op: 'produce', topic: 't', key: 'same', value: 2 })
    expect(first['partition']).to.equal(second['partition'])
  })

  it('delivers from an offset on, trimmed, without counting credit when none is given', async () => {
    await client.json({ op: 'produce', topic: 't', partition: 1, records: [{ value: 0 }, { value: 1 }, { value: 2 }] })
    const answer = await client.json({ op: 'subscribe', topic: 't', partition: 1, from: 1 })
    await client.json({ op: 'produce', topic: 't', partition: 1, value: 3 })
    const records = (): any[] =>
      client.texts.filter((text) => text['op'] === 'delivery').flatMap((text) => text['records'] as any[])
    await client.until(() => records().length === 3)
    expect(records().map((record) => record.value)).to.deep.equal([1, 2, 3])
    expect(answer).to.include({ subscription: 1, offset: 1, highWatermark: 3 })
    expect(await client.json({ op: 'unsubscribe', subscription: 1 })).to.include({ ok: true })
  })

  it('gives back a text that begins with a byte order mark as it was', async () => {
    await client.json({
      op: 'produce',
      topic: 't',
      partition: 2,
      value: '\ufeffmarked',
      encoding: 'text',
      key: '\ufeffk',
    })
    const fetch = { op: 'fetch', topic: 't', partition: 2, offset: 0, encoding: 'text' }
    const { records } = (await client.json(fetch)) as { records: any[] }
    expect(records[0]).to.include({ value: '\ufeffmarked', key: '\ufeffk' })
  })

  /** A batch of equal records, compressed. */
  function packed(count: number, value: Uint8Array, codec = 1): Uint8Array {
    const builder = new RecordBatchBuilder()
    for (let index = 0; index < count; index++) builder.append(null, value, 1)
    const { pack } = nodePacker(codecNames[codec] as PackerName)!
    const compress = (_codec: number, bytes: Uint8Array, start: number, end: number): Uint8Array =>
      pack(bytes.subarray(start, end))
    return builder.finish({ codec, compress }).slice()
  }

  /** Sends a request as it is written. */
  async function answerTo(text: string): Promise<Record<string, any>> {
    const count = client.texts.length
    client.ws.send(text)
    await client.until(() => client.texts.length > count)
    return client.texts[count]!
  }

  const deliveredRecords = (): any[] =>
    client.texts.filter((text) => text['op'] === 'delivery').flatMap((text) => text['records'] as any[])

  for (const [codec, name] of codecNames.entries()) {
    if (name === 'none') continue
    it(`unpacks ${name}, within a bound`, async () => {
      const binary = await fixture.connect()
      for (const count of [10, 2 << 20]) await binary.produce(0, packed(1, Buffer.alloc(count, 'a'), codec))
      await binary.produce(0, packed(1, Buffer.from('"b"'), codec))
      const { records } = await client.json({ op: 'fetch', topic: 't', partition: 0, offset: 0 })
      expect(records[0]).to.include({ offset: 0, value: 'aaaaaaaaaa' })
      expect(records[1]).to.deep.include({ offset: 1, lastOffset: 1 })
      expect(records[1].error.name).to.equal('MESSAGE_TOO_LARGE')
      expect(records[2]).to.include({ offset: 2, value: 'b' })
    })
  }

  it('gives a value with too many levels as text, to fetches and subscriptions', async () => {
    const binary = await fixture.connect()
    const nested = (levels: number): string => '['.repeat(levels) + ']'.repeat(levels)
    for (const levels of [fixedLimits.jsonValueLevels, fixedLimits.jsonValueLevels + 1, 100_000]) {
      await binary.produce(0, packed(1, Buffer.from(nested(levels))))
    }
    const { records } = await client.json({ op: 'fetch', topic: 't', partition: 0, offset: 0 })
    await client.json({ op: 'subscribe', topic: 't', partition: 0, from: 'earliest' })
    await client.until(() => deliveredRecords().length === 3)
    for (const found of [records, deliveredRecords()]) {
      expect(found.map((record: any) => record.encoding)).to.deep.equal(['json', 'text', 'text'])
      expect(found[2].value).to.equal(nested(100_000))
    }
  })

  it('puts as many records into an answer as a frame may hold, and says where to go on', async () => {
    const count = 30_000
    await (await fixture.connect()).produce(0, packed(count, Buffer.alloc(0)))
    let offset = 0
    let answers = 0
    while (offset < count) {
      const { records, nextOffset } = await client.json({ op: 'fetch', topic: 't', partition: 0, offset })
      expect([records[0].offset, records.at(-1).offset]).to.deep.equal([offset, nextOffset - 1])
      offset = nextOffset
      answers++
    }
    expect(answers).to.be.within(2, 10)
  })

  it('answers others while the batches of a subscriber are unpacked', async () => {
    const binary = await fixture.connect()
    for (let index = 0; index < 40; index++) await binary.produce(0, packed(1, Buffer.alloc(1_000_000, 'a')))
    client.sendJson({ op: 'subscribe', topic: 't', partition: 0, from: 'earliest' })
    await client.until(() => deliveredRecords().length > 0)
    await binary.ask('Ping')
    expect(deliveredRecords().length).to.be.lessThan(40)
    await client.until(() => deliveredRecords().length === 40)
  })

  it('delivers nothing of a batch that is being written after Unsubscribe', async () => {
    const binary = await fixture.connect()
    for (let index = 0; index < 10; index++) await binary.produce(0, packed(1, Buffer.alloc(1_000_000, 'a')))
    await client.json({ op: 'subscribe', topic: 't', partition: 0, from: 'earliest' })
    await client.json({ op: 'unsubscribe', subscription: 1 })
    const count = deliveredRecords().length
    await client.json({ op: 'fetch', topic: 't', partition: 0, offset: 9 })
    expect(deliveredRecords().length).to.equal(count)
  })

  it('stores JSON as it was sent', async () => {
    const sent = '{ "n": 1234567890123456789, "price": 1.10, "half": "\\ud800", "n": 2 }'
    await answerTo(`{"op":"produce","topic":"t","partition":0,"value":${sent} , "key":"k"}`)
    await answerTo(`{"op":"produce","topic":"t","partition":0,"records":[{"value" : ${sent}}]}`)
    const { records } = await client.json({ op: 'fetch', topic: 't', partition: 0, offset: 0, encoding: 'text' })
    expect(records.map((record: any) => record.value)).to.deep.equal([sent, sent])
  })

  it('reads field names and texts that are written with escapes', async () => {
    const text = '"\\u0074\\/\\ud83d\\ude00"'
    await answerTo(`{"op":"produce","topic":"t","partition":0,"records":[{"\\u0076alue":${text},"encoding":"text"}]}`)
    const { records } = await client.json({ op: 'fetch', topic: 't', partition: 0, offset: 0 })
    expect(records[0]).to.include({ value: 't/\u{1f600}', encoding: 'text' })
  })

  const produce = '{"op":"produce","topic":"t","partition":0'
  it('gives an error in place of a record with more than 10000 headers', async () => {
    const headers = Array.from({ length: 10_001 }, () => ({ key: Buffer.from('h'), value: null }))
    const builder = new RecordBatchBuilder()
    builder.append(null, Buffer.from('1'), 1, headers)
    builder.append(null, Buffer.from('2'), 1)
    await (await fixture.connect()).produce(0, builder.finish())
    const { records, nextOffset } = await client.json({ op: 'fetch', topic: 't', partition: 0, offset: 0 })
    expect(records[0]).to.deep.include({ offset: 0, lastOffset: 0 })
    expect(records[0].error.name).to.equal('MESSAGE_TOO_LARGE')
    expect([records[1].value, nextOffset]).to.deep.equal([2, 2])
  })

  const moreThan = (limit: number, text: string): string => `${text},`.repeat(limit) + text
  // A title for each that would be too long to read.
  const titles: Readonly<Record<string, string>> = {
    'more than 100000 records': `{"op":"produce","topic":"t","records":[${moreThan(100_000, '{"value":1}')}]}`,
    'more than 10000 headers': `{"op":"produce","topic":"t","value":1,"headers":{${moreThan(10_000, '"h":null')}}}`,
  }
  const refused: readonly (readonly [string, string])[] = [
    ...Object.entries(titles).map(([title, text]) => [text, title.slice(0, 14)] as const),
    [`${produce},"key":"K","records":[{"value":"B"}]}`, 'key comes beside records'],
    [`${produce},"records":[]}`, 'at least one'],
    [`${produce},"records":[{"value":1},{"valeu":1}]}`, 'records[1]."valeu"'],
    [`${produce},"records":[{"value":1,"value":2}]}`, 'records[0].value occurs twice'],
    [`${produce},"value":1,"value":2}`, 'value occurs twice'],
    [`${produce},"value":"\\ud800","encoding":"text"}`, 'surrogate'],
    [`${produce},"value":1,"key":"\\udc00"}`, 'surrogate'],
    [`${produce},"value":${'['.repeat(101)}${']'.repeat(101)}}`, 'value has more than 100'],
    [`${produce},"value":1,"timestamp":1.5}`, 'timestamp is 1.5'],
    [`${produce},"value":1,"headers":{"a":1}}`, 'headers holds 1'],
    [`${produce},"value":1,"__proto__":{"key":"K"}}`, '__proto__'],
    ['{"op":"deleteRecords","topic":"t","partition":0,"__proto__":{"beforeOffset":0}}', '__proto__'],
    ['{"op":"createTopic","topic":"x","configs":{"__proto__":"a"}}', 'configs'],
    ['{"id":{},"op":"ping"}', 'a string of at most 200 characters, or an integer'],
    [`{"op":"ping","x":[${'{},'.repeat(400_000)}1]}`, 'expected at most 1048576'],
  ]
  for (const [text, problem] of refused) {
    it(`refuses ${text.slice(0, 100)}`, async () => {
      // Above the 1 MiB that other tests have.
      if (text.length > 1 << 20) {
        await fixture.close()
        fixture = await GatewayFixture.open()
        client = await fixture.connect('streambus.json.v1')
      }
      const { error } = await answerTo(text)
      expect(error).to.include({ name: 'INVALID_REQUEST' })
      expect(error.message).to.contain(problem)
      expect(error.remedy).to.be.a('string').and.not.contain('docs/reference/protocol.md')
      expect(fixture.shards[0]!.producedCount).to.equal(0)
    })
  }

  it('ends a connection that sends a frame above 4 MiB', async () => {
    await fixture.close()
    fixture = await GatewayFixture.open()
    client = await fixture.connect('streambus.json.v1')
    expect(await client.json({ op: 'hello' })).to.include({ maxFrameBytes: 4 << 20 })
    client.ws.send(`{"op":"ping","x":[${'{},'.repeat(1_400_000)}1]}`)
    expect((await client.closed).code).to.equal(4413)
  })

  it('has every operation and field on its page', () => {
    const rows = readText('docs/reference/protocol-json.md').split('\n')
    const missing = Object.entries(jsonFields).flatMap(([op, fields]) => {
      const row = rows.find((line) => line.startsWith(`| \`${op}\` |`)) ?? ''
      return row === ''
        ? [op]
        : fields.filter((field) => !row.includes(`\`${field}\``)).map((field) => `${op}: ${field}`)
    })
    expect(missing).to.deep.equal([])
  })

  const wrong: [object, string, string][] = [
    [{ op: 'nonsense' }, 'INVALID_REQUEST', 'nonsense'],
    [{ op: 'produce', topic: 't' }, 'INVALID_REQUEST', 'value is missing'],
    [{ op: 'produce', topic: 't', value: 5, encoding: 'text' }, 'INVALID_REQUEST', 'value is 5'],
    [{ op: 'produce', topic: 't', value: '@', encoding: 'base64' }, 'INVALID_REQUEST', 'base64'],
    [{ op: 'produce', topic: 'none', value: 1 }, 'UNKNOWN_TOPIC_OR_PARTITION', 'none'],
    [{ op: 'produce', topic: 't', partition: 9, value: 1 }, 'UNKNOWN_TOPIC_OR_PARTITION', '0 to 3'],
    [{ op: 'fetch', topic: 't', partition: 0, offset: 99 }, 'OFFSET_OUT_OF_RANGE', '99; there is 0 to 0'],
    [{ op: 'fetch', topic: 't', partition: 0, offset: 0.5 }, 'INVALID_REQUEST', '0.5'],
    [{ op: 'fetch', topic: 't', partition: 0, offset: 0, wrong: 1 }, 'INVALID_REQUEST', 'wrong'],
    [{ op: 'credit', subscription: 5, creditBytes: 1 }, 'UNKNOWN_SUBSCRIPTION', '5'],
    [{ op: 'subscribe', topic: 't', partition: 0, creditBytes: 4e9 }, 'INVALID_CREDIT', '4000000000'],
  ]
  for (const [request, name, text] of wrong) {
    it(`answers ${name} to ${JSON.stringify(request)}`, async () => {
      const { error } = (await client.json(request as Record<string, unknown>)) as { error: any }
      expect(error).to.include({ name, code: codeOf(name as 'INVALID_REQUEST') })
      expect(JSON.stringify(error)).to.contain(text)
      expect(error.remedy).to.be.a('string')
    })
  }
})
