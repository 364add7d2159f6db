/**
 * `produce` for topics with a schema: refused lines, encoding, and the types of CSV's cells.
 * Runs on: the test process with a broker in it. Touches: a temporary folder.
 */
import { readFileSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'chai'
import { type Client, connect } from '#src/client/index.js'
import { KafkaFixture } from '../support/kafka-fixture.js'
import { runCli } from '../support/run-cli.js'
import { BareRegistry } from '../support/schema-fixture.js'
import { temporaryFolder } from '../support/temporary-folder.js'

const big = '9007199254740993'
const recordOf = (name: string, fields: Record<string, unknown>) => ({
  type: 'record',
  name,
  fields: Object.entries(fields).map(([field, type]) => ({ name: field, type })),
})

describe('produce with a schema', () => {
  let fixture: KafkaFixture
  let client: Client
  let folder: string
  let topic: string
  let topicCount = 0

  before(async () => {
    folder = temporaryFolder()
    fixture = await KafkaFixture.start({ kafkaPort: -1 })
    client = await connect({ server: fixture.broker.url })
  })
  after(async () => {
    await client.close()
    await fixture.broker.close()
  })

  async function topicWith(schemaType: string, schema: unknown, partitions = 1, references?: object[]): Promise<void> {
    topic = `topic-${++topicCount}`
    await client.admin().createTopic({ name: topic, partitions, configs: { 'schema.validation': 'value' } })
    const added = await new BareRegistry(fixture.broker.port).add(`${topic}-value`, schema, { schemaType, references })
    expect(added).to.have.property('id')
  }
  const run = (command: string, words: string, stdin = '') =>
    runCli([command, topic, ...words.split(' ').filter(Boolean)], {
      stdin,
      cwd: folder,
      env: { STREAMBUS_SERVER: `127.0.0.1:${fixture.broker.port}`, XDG_CONFIG_HOME: folder },
    })
  const decoded = async () => (await run('consume', '--decode --until-end -q')).stdout.split('\n').slice(0, -1)
  /** Returns the reason for each refused line, by its number. */
  async function refusals(words: string, lines: string[]): Promise<Record<number, string>> {
    const { stderr } = await run('produce', `--json ${words}`, lines.join('\n'))
    const { summary } = JSON.parse(stderr.split('\n')[0]!)
    expect(summary, stderr).to.be.an('object')
    return Object.fromEntries(
      (summary.refused ?? []).map(({ line, message }) => [line, message.split(/-value: /).pop()]),
    )
  }

  it('names each refused line, stores the others, and writes the refused ones in their order', async () => {
    await topicWith('JSON', { properties: { cents: { minimum: 0 } } }, 6)
    const lines = Array.from({ length: 900 }, (_, index) => `k${index}|{"cents":${index % 100 === 16 ? -1 : 1}}\r\n`)
    lines[500] = 'no separator\r\n'
    const rejects = join(folder, 'rejects')
    const { exitCode, stderr } = await run('produce', `-k | --rejects ${rejects}`, lines.join(''))
    expect(exitCode).to.equal(1)
    const numbers = [...stderr.matchAll(/^line (\d+): /gm)].map(([, number]) => Number(number))
    expect(numbers).to.have.members([17, 117, 217, 317, 417, 501, 517, 617, 717, 817])
    expect(stderr).to.match(/^error: line 17: .*cents: -1 is less than 0/m)
    expect(readFileSync(rejects, 'utf8')).to.equal(lines.filter((line) => !line.includes(':1}')).join(''))
    expect(statSync(rejects).mode & 0o007).to.equal(0)
    expect(await decoded()).to.have.length(890)
    expect((await run('produce', `${rejects} --rejects ${rejects}`)).stderr).to.include('is the input itself')
  })

  it('takes cells as the types of a JSON Schema, and writes refused rows with their header', async () => {
    const properties = {
      id: { $ref: '#/definitions/id' },
      zip: { type: 'string' },
      price: { type: ['number', 'null'] },
      paid: { type: 'boolean' },
      tags: { type: 'array' },
    }
    await topicWith('JSON', { properties, definitions: { id: { type: 'integer' } } })
    const rows = ['id,zip,price,paid,tags', `${big},007,+.50,TRUE,"[1,2]"`, 'x,"a\r\nb",1,true,', '02,,,,', '1,2']
    const rejects = join(folder, 'rejects.csv')
    writeFileSync(rejects, 'older content', { mode: 0o644 })
    expect(await refusals(`--format csv --rejects ${rejects}`, rows)).to.have.keys(3, 6)
    expect(statSync(rejects).mode & 0o007).to.equal(0)
    expect(readFileSync(rejects, 'utf8')).to.equal(`${rows[0]}\n${rows[2]}\n${rows[4]}\n`)
    expect(await refusals('--encode', [`{"id":${big}}`, '{"id":"1"}', '{'])).to.have.keys(2, 3)
    expect(await decoded()).to.deep.equal([
      `{"id":${big},"zip":"007","price":0.50,"paid":true,"tags":[1,2]}`,
      '{"id":2,"zip":"","price":null}',
      `{"id":${big}}`,
    ])
  })

  it('encodes Avro with every digit, and guesses nothing', async () => {
    const price = { type: 'bytes', logicalType: 'decimal', precision: 22, scale: 2 }
    const event = ['null', recordOf('Paid', { n: 'int' }), recordOf('Refunded', { n: 'int' })]
    await topicWith('AVRO', recordOf('Order', { id: 'long', price, rate: 'double', event }))
    const line = (changes: Record<string, string>): string => {
      const fields = Object.entries({ id: '1', price: '0', rate: '0.1', event: 'null', ...changes })
      return `{${fields.map(([name, json]) => `"${name}":${json}`).join()}}`
    }
    expect(
      await refusals('--encode', [
        line({ id: big, price: `-${big}.25` }),
        line({ id: '9223372036854775808' }),
        line({ price: '0.125' }),
        line({ rate: big }),
        line({ event: '{"n":1}' }),
        line({ extra: '1' }),
        '',
        line({ event: '{"Refunded":{"n":1}}' }),
      ]),
    ).to.deep.equal({
      2: 'id: it is 9223372036854775808; expected long',
      3: 'price: it is 0.125; expected a decimal of 22 digits, with 2 after the point',
      4: `rate: it is ${big}; expected a number that a double can hold`,
      5: 'event: it fits both Paid and Refunded; write {"Paid": VALUE} to choose',
      6: 'Order has no field "extra"',
    })
    expect((await decoded())[0]).to.equal(`{"id":"${big}","price":"-${big}.25","rate":0.1,"event":null}`)
    const values = []
    for await (const { value } of client.consumer({ topic, from: 'earliest', untilEnd: true }).records())
      values.push(value)
    expect([...values[1].subarray(-2)], 'the third branch, and 1').to.deep.equal([4, 2])
  })

  it("takes cells as Avro's types", async () => {
    const at = { type: 'long', logicalType: 'timestamp-micros' }
    await topicWith('AVRO', recordOf('Row', { id: 'long', zip: 'string', n: ['null', 'int'], at }))
    const rows = ['id;zip;n;at', `${big};007;;1970-01-01T01:00:01.000002+01:00`, '2;;5;7', '3;;1,5;7']
    expect(await refusals('--format csv', rows)).to.deep.equal({ 4: 'n: it is "1,5"; expected int' })
    expect(await decoded()).to.deep.equal([
      `{"id":"${big}","zip":"007","n":null,"at":1000002}`,
      '{"id":2,"zip":"","n":5,"at":7}',
    ])
  })

  it('refuses an id that a spreadsheet has rounded, whatever the format', async () => {
    const schemas = {
      AVRO: recordOf('Row', { id: 'long', size: 'double' }),
      JSON: { properties: { id: { type: 'integer' }, size: { type: 'number' } } },
      PROTOBUF: 'syntax = "proto3"; message Row { int64 id = 1; double size = 2; }',
    }
    for (const [type, schema] of Object.entries(schemas)) {
      await topicWith(type, schema)
      expect(
        await refusals(`--format csv --rejects ${type}.csv`, ['id,size', '1,1.85E+18', '1.85E+11,1']),
        type,
      ).to.have.keys(3)
    }
  })

  it("doesn't take a spreadsheet's day number for a date", async () => {
    await topicWith('AVRO', recordOf('Row', { id: 'int', day: { type: 'int', logicalType: 'date' } }))
    expect(await refusals('--format csv', ['id,day', '1,1970-01-03', '2,45325', '3,2023-02-30'])).to.have.keys(3, 4)
    expect(await decoded()).to.deep.equal(['{"id":1,"day":2}'])
  })

  it('encodes the chosen Protobuf message with every digit, from JSON and from CSV', async () => {
    const kinds = 'syntax = "proto3"; enum Kind { NEW = 0; OLD = 1; }'
    await new BareRegistry(fixture.broker.port).add('kinds', kinds, { schemaType: 'PROTOBUF' })
    const file = `syntax = "proto3"; import "kinds.proto"; import "google/protobuf/timestamp.proto";
      import "confluent/meta.proto"; message First { string name = 1; }
      message Order { int64 order_id = 1; double rate = 2; Kind kind = 3; google.protobuf.Timestamp at = 4; }`
    await topicWith('PROTOBUF', file, 1, [{ name: 'kinds.proto', subject: 'kinds', version: 1 }])
    const lines = [`{"order_id":${big},"kind":"OLD"}`, `{"rate":${big}}`, '{"name":"x"}']
    expect(await refusals('--message Order', lines)).to.have.keys(2, 3)
    const rows = ['order_id,rate,kind,at', `${big},1.5,,2020-01-01T00:00:00Z`]
    expect(await refusals('--message Order --format csv', rows)).to.deep.equal({})
    expect(await refusals('--encode', ['{"name":"x"}'])).to.deep.equal({})
    expect((await decoded()).map((json) => JSON.parse(json))).to.deep.equal([
      { order_id: big, rate: 0, kind: 'OLD' },
      { order_id: big, rate: 1.5, kind: 'NEW', at: '2020-01-01T00:00:00Z' },
      { name: 'x' },
    ])
  })
})
