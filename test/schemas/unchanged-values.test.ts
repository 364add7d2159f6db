/**
 * Generated values keep their meaning in the schema codecs and in flows, and on a trip through Confluent's serializers.
 * Runs on: the test process, with a broker in it; Python. Touches: a temporary folder.
 */
import { deepStrictEqual } from 'node:assert'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { tmpdir } from 'node:os'
import { expect } from 'chai'
import type { Codec } from '#src/client/index.js'
import { schemaRegistry } from '#src/client/schemas/index.js'
import { type Random, seedOfRun, withSeedAsync } from '../../bench/support/random.js'
import { OneBroker } from '../flow/one-broker.js'
import { installed } from '../kafka/installed.js'
import { CopyingFlow } from '../support/copying-flow.js'
import * as generated from '../support/generated-values.js'
import { BareRegistry, record } from '../support/schema-fixture.js'
import { python, serializers } from './python.js'

const { AvroSamples, jsonText, meaningOf, protobufDescriptor, protobufMessage, protobufType } = generated
const hexOf = (bytes: any): string => Buffer.from(bytes).toString('hex')
const seeded = (body: (random: Random) => Promise<void>) =>
  withSeedAsync(seedOfRun(), 'npm test -- test/schemas/unchanged-values.test.ts', body)

interface Case {
  readonly topic: string
  /** Of Avro. */
  readonly schema?: string
  readonly records: string[]
  readonly codec: Codec<any>
}

describe('values in the schema codecs', function () {
  this.timeout(400_000)
  const at = new OneBroker()
  const url = () => new BareRegistry(at.broker.port).url
  const protobuf = () => schemaRegistry(at.client).protobuf<any>({ subject: 'all-value', schema: protobufType })

  async function casesOf(random: Random, likeRecords: object[], strings?: string[]): Promise<Case[]> {
    const samples = new AvroSamples(random, 'portable')
    const decimal = { type: 'bytes', logicalType: 'decimal', precision: 9, scale: 2 }
    // Python refuses a value without bytes, so each record has a boolean.
    const records = Array.from({ length: 25 }, (_, index) =>
      record(`R${index}`, { a: samples.schema(), b: samples.schema(), last: 'boolean' }),
    )
    const cases: Case[] = []
    for (const [index, given] of ['bytes', decimal, 'string', 'double', ...likeRecords, ...records].entries()) {
      const [topic, schema] = [`t${index}`, JSON.stringify(given)]
      const codec = await schemaRegistry(at.client).avro({ subject: `${topic}-value`, schema })
      const { id } = await new BareRegistry(at.broker.port).add(`${topic}-value`, schema)
      const data = () => (index < 2 ? random.bytes(random.between(1, 4)) : samples.bytes(given))
      const sent = Array.from({ length: 8 }, () => Buffer.of(0, 0, 0, 0, id, ...data()))
      expect(sent.map((one) => hexOf(codec.encode(codec.decode(one))))).to.eql(sent.map(hexOf))
      cases.push({ topic, schema, codec, records: sent.map(hexOf) })
    }
    const codec = await protobuf()
    const messages = Array.from({ length: 100 }, () => hexOf(codec.encode(protobufMessage(random, strings))))
    return [...cases, { topic: 'all', codec, records: messages }]
  }

  async function compare({ codec, records }: Case, echoes: string[]): Promise<void> {
    const [sent, returned] = [records, echoes].map((all) => all.map((hex) => Buffer.from(hex, 'hex')))
    for (const bytes of returned) await codec.prepare!(bytes)
    deepStrictEqual(
      returned.map((bytes) => codec.decode(bytes)),
      sent.map((bytes) => codec.decode(bytes)),
    )
  }

  const events = record('Event', { what: ['Paid', 'Refunded'].map((name) => record(name, { order: 'long' })) })

  it('return from Python as they went', () =>
    seeded(async (random) => {
      const cases = await casesOf(random, [events])
      const folder = mkdtempSync(`${tmpdir()}/streambus-echo-`)
      try {
        writeFileSync(`${folder}/cases`, JSON.stringify(cases.map((one) => ({ ...one, codec: undefined }))))
        const echoes = JSON.parse(await python('echo', url(), protobufDescriptor, `${folder}/cases`))
        for (const [index, one] of cases.entries()) await compare(one, echoes[index])
      } finally {
        rmSync(folder, { recursive: true })
      }
    }))

  it('return from JavaScript as they went', () =>
    seeded(async (random) => {
      const install = ['npm', 'install', '--prefix=.', '--no-audit', '--no-fund', '--ignore-scripts'] as const
      const load = createRequire(`${await installed([`${serializers}/package.json`], install)}/`)
      const confluent = load('@confluentinc/schemaregistry')
      const client = new confluent.SchemaRegistryClient({ baseURLs: [url()] })
      const registry = load('@bufbuild/protobuf').createMutableRegistry(protobufType)
      // Its Protobuf runtime drops a leading U+FEFF.
      for (const one of await casesOf(random, [events], ['', 'a', 'süß 😀', '\0'])) {
        const open = (role: string) =>
          new confluent[(one.schema ? 'Avro' : 'Protobuf') + role](client, confluent.SerdeType.VALUE, {
            ...(role === 'Serializer' && (one.schema ? { useLatestVersion: true } : { registry })),
          })
        const [reader, writer] = [open('Deserializer'), open('Serializer')]
        const echoes: string[] = []
        for (const hex of one.records)
          echoes.push(
            hexOf(await writer.serialize(one.topic, await reader.deserialize(one.topic, Buffer.from(hex, 'hex')))),
          )
        await compare(one, echoes)
      }
    }))

  it('pass through a flow as Protobuf and as JSON with a schema', () =>
    seeded(async (random) => {
      const codec = await protobuf()
      const json = await schemaRegistry(at.client).json({ subject: 'json-value', schema: { maxLength: 99 } })
      const [messages, texts] = [new CopyingFlow(codec), new CopyingFlow(json)]
      for (let round = 0; round < 300; round++) {
        const [message, text] = [protobufMessage(random), jsonText(random)]
        for (const copy of messages.copiesOf(codec.encode(message)!))
          deepStrictEqual(codec.decode(new Uint8Array(copy)), message)
        for (const copy of texts.copiesOf(text)) deepStrictEqual(meaningOf(String(copy.subarray(5))), meaningOf(text))
      }
    }))

  it("are refused where Protobuf's runtime would change them", async () => {
    const codec = await protobuf()
    for (const [value, reason] of [
      [{ bigId: 2 ** 60 }, 'bigId: it is 1152921504606847000; expected a bigint'],
      [{ big_id: 1n }, 'big_id would be left out; use bigId'],
      [{ paid: { order: 1n } }, 'use what: { case, value }'],
      [{ what: { case: 'payed', value: {} } }, 'expected paid or refunded'],
      [{ what: { case: 'paid', value: new Date() } }, 'what: it is a Date'],
      [{ labels: new Map([['a', 'b']]) }, 'labels: it is a Map'],
      [{ labels: JSON.parse('{"__proto__":"a"}') }, 'would lose the key __proto__'],
      [{ list: new Set([1n]) }, 'expected an array'],
      [{ text: '\ud800' }, 'half of a surrogate pair'],
      [{ flag: 'false' }, 'expected boolean'],
      [{ data: [256] }, 'expected bytes'],
      [{ single: 1e300 }, 'float32'],
      [{ small: 1.5 }, 'int32'],
    ] as const)
      expect(() => codec.encode(value), reason).to.throw(reason)
    const encoded = hexOf(codec.encode({ labels: { __other__: 'a' } }))
    const forged = Buffer.from(encoded.replace(hexOf('other'), hexOf('proto')), 'hex')
    expect(Object.entries(codec.decode(forged).labels)).to.deep.equal([['__proto__', 'a']])
    expect(codec.decode(codec.encode({ text: '__proto__' }) as Uint8Array).text).to.equal('__proto__')
  })
})
