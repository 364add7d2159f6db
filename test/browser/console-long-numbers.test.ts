/**
 * The console finds one record by its 64-bit id, in JSON, Avro and Protobuf.
 * Runs on: the test process, with a broker in it; Chromium.
 */
import { BinaryWriter, WireType } from '@bufbuild/protobuf/wire'
import { expect } from 'chai'
import { chromiumPath } from './chromium.js'
import { ConsoleRoom } from './console-room.js'

const ids = Array.from({ length: 9 }, (_, index) => 1234567890123450771n + BigInt(index))
const formats = {
  JSON: { schema: undefined, encode: (id: bigint) => Buffer.from(`{"id":${id}}`) },
  AVRO: {
    schema: '{"type":"record","name":"Order","fields":[{"name":"id","type":"long"}]}',
    encode: (id: bigint) => new BinaryWriter().sint64(id).finish(),
  },
  PROTOBUF: {
    schema: 'syntax = "proto3"; message Order { uint64 id = 1; }',
    // The first byte is the index of the message.
    encode: (id: bigint) => new BinaryWriter().uint32(0).tag(1, WireType.Varint).uint64(id).finish(),
  },
}

describe('64-bit ids in the console', () => {
  let room: ConsoleRoom

  before(async function () {
    if (chromiumPath === undefined) return this.skip()
    room = await ConsoleRoom.start()
  })
  after(() => room?.stop())
  afterEach(() => room.leave())

  const row = (id: string) => room.page.locator('.messages .body .row', { hasText: id })

  /** Returns the bytes with which a record names the schema. */
  async function register(topic: string, schemaType: string, schema: string): Promise<Buffer> {
    const url = `http://127.0.0.1:${room.broker.port}/v1/registry/subjects/${topic}-value/versions`
    const headers = { 'content-type': 'application/json' }
    const answer = await fetch(url, { method: 'POST', headers, body: JSON.stringify({ schemaType, schema }) })
    const prefix = Buffer.alloc(5)
    prefix.writeUInt32BE((await answer.json()).id, 1)
    return prefix
  }

  for (const [topic, { schema, encode }] of Object.entries(formats)) {
    it(`find one record of ${topic}, typed or clicked`, async () => {
      await room.client.admin().createTopic({ name: topic })
      const prefix = schema === undefined ? Buffer.alloc(0) : await register(topic, topic, schema)
      await room.client.producer().sendBatch(ids.map((id) => ({ topic, value: Buffer.concat([prefix, encode(id)]) })))
      await room.open(`/topics/${topic}`)
      await row('1234567890123450777').click()
      const field = room.page.locator('.pane li', { hasText: '1234567890123450777' })
      await field.hover()
      await field.getByText('only these').click()
      await room.see('Scanned all 9, 1 found')
      expect(await room.page.inputValue('#filter')).to.match(/^value.id == "?1234567890123450777"?$/)
      await room.page.fill('#filter', 'value.id > 1234567890123450777')
      await room.see('Scanned all 9, 2 found')
      await room.page.fill('#filter', 'value.id == 1234567890123450775')
      await room.see('Scanned all 9, 1 found')
      await row('1234567890123450775').waitFor()
    })
  }
})
