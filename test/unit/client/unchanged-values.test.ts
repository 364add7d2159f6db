/**
 * Generated values pass through codecs and flows unchanged, or fail with the reason.
 * test/schemas compares with other serializers.
 * Runs on: the test process. Touches: test/vectors/flow-v1-values.tsv, which never changes.
 */
import { deepStrictEqual } from 'node:assert'
import { readFileSync } from 'node:fs'
import { expect } from 'chai'
import { AvroReader } from '#core/wire/schemas/avro-reader.js'
import { parseAvro } from '#core/wire/schemas/avro-schema.js'
import { AvroWriter } from '#core/wire/schemas/avro-writer.js'
import { testFlow } from '#src/client/flow/index.js'
import { textOfValue, valueOfText } from '#src/client/flow/state/stored-value.js'
import { bytes, float64, int32, int64, json, string } from '#src/client/index.js'
import { ExactNumber } from '#src/client/schemas/index.js'
import { type Random, seedOfRun, withSeed } from '../../../bench/support/random.js'
import { CopyingFlow } from '../../support/copying-flow.js'
import { AvroSamples, jsonNumber, jsonText, meaningOf, plainData } from '../../support/generated-values.js'

const read = (text: string): any => json().decode(Buffer.from(text))

function repeat(count: number, check: (random: Random) => void): void {
  withSeed(seedOfRun(), 'npm test -- test/unit/client/unchanged-values.test.ts', (random) => {
    for (let round = 0; round < count; round++) check(random)
  })
}

describe('values', () => {
  it('keep the meaning of their JSON in a flow', () => {
    const flow = new CopyingFlow(json())
    repeat(500, (random) => {
      const text = jsonText(random)
      for (const copy of flow.copiesOf(text)) deepStrictEqual(meaningOf(String(copy)), meaningOf(text))
    })
  })

  it('stay numbers wherever a number is right', () => {
    repeat(500, (random) => {
      const value = Buffer.from(random.bytes(8)).readDoubleBE() || 0
      const rounded = Number.isFinite(value) ? [value, random.word() * 2 ** random.below(45)] : []
      deepStrictEqual(read(JSON.stringify([...rounded, '1e400'])), [...rounded, '1e400'])
      expect(json().encode(rounded)).to.equal(JSON.stringify(rounded))
      expect(read(`[${(value % 1 || 0.1).toPrecision(17)}]`)).to.eql([value % 1 || 0.1])
    })
    expect(read('[1.50,1.0000000000000000000,9007199254740992,9007199254740993]')).to.eql([
      1.5,
      1,
      2 ** 53,
      2n ** 53n + 1n,
    ])
    const total = read('12345678901234567.89')
    expect([total instanceof ExactNumber, `${total}`, total + 0]).to.eql([
      true,
      '12345678901234567.89',
      12345678901234568,
    ])
    expect(json().encode([total, 2n ** 64n])).to.equal('[12345678901234567.89,18446744073709551616]')
    expect(() => new ExactNumber('1,"a":2')).to.throw("use text such as '12.50'")
  })

  it('are different keys if they are different integers', () => {
    const test = testFlow((app) =>
      app
        .from<any>('in')
        .keyBy('by', ({ id }) => id)
        .count('n'),
    )
    const ids = new Set(['1850000000000000000', '1850000000000000001', '1850000000000000002'])
    repeat(300, (random) => void ids.add(/^-?[1-9]\d{0,20}/.exec(jsonNumber(random))?.[0] ?? '0'))
    for (const id of ids) test.send({ name: 'in', value: string }, { value: `{"id":${id}}` })
    expect([...test.state('n')]).to.eql(Array.from(ids, (id) => [id, 1]))
  })

  it('are no keys once they are rounded, or if UTF-8 would merge them', () => {
    for (const [parse, keyOf, reason] of [
      [JSON.parse, ({ id }) => id, 'may be rounded'],
      [read, ({ id }) => Number(id), 'may be rounded'],
      [read, () => 2 ** 60, 'may be rounded'],
      [read, () => '😀'.slice(0, 1), 'half of a surrogate pair'],
    ] as const) {
      const topic = { name: 'in', value: string }
      const test = testFlow((app) =>
        app
          .from(topic)
          .map((text) => parse(text))
          .keyBy('by', keyOf),
      )
      expect(() => test.send(topic, { value: '{"id":1850000000000000001}' })).to.throw(reason)
    }
  })

  it('keep their types as state, behind keyBy, and in each branch', () => {
    let sent: unknown
    const seen: unknown[] = []
    const test = testFlow((app) => {
      const values = app.from('in').map(() => sent)
      const table = values.map((value) => [value]).toTable('kept')
      const streams = [values, values.keyBy('by', () => 'k'), values.join(table, (_, [row]) => row)]
      for (const stream of streams) stream.map((value) => seen.push(value))
    })
    repeat(500, (random) => {
      sent = plainData(random)
      test.send('in', { key: 'k', value: 1 })
      deepStrictEqual(seen.splice(0), [sent, sent, sent])
    })
  })

  it('are written as JSON with all their contents, or refused', () => {
    const isJson = (value: any): boolean =>
      typeof value === 'number'
        ? Number.isFinite(value)
        : ![Set, Map, Uint8Array].some((one) => value instanceof one) &&
          Object.values(Object(value)).every((one) => typeof one === 'string' || isJson(one))
    const asRead = (value: any): unknown => {
      if (typeof value === 'bigint' && Number.isSafeInteger(Number(value))) return Number(value)
      if (value instanceof Date) return value.toISOString()
      if (typeof value !== 'object' || value === null) return value ?? null
      if (Array.isArray(value)) return value.map(asRead)
      return Object.fromEntries(Object.entries(value).map(([name, one]) => [name, asRead(one)]))
    }
    repeat(1000, (random) => {
      const value = plainData(random)
      if (isJson(value)) deepStrictEqual(read(json().encode(value) as string), asRead(value))
      else expect(() => json().encode(value)).to.throw(/JSON has no (Set|Map|bytes|NaN|-?Infinity); \w+/)
    })
    for (const value of [new Date(Number.NaN), new Error('a'), /a/, Promise.resolve(), new Float32Array(1)])
      expect(() => json().encode({ field: value })).to.throw(/^field: /)
    class Order {
      readonly at = new URL('http://localhost/')
      readonly note = undefined
    }
    expect(json().encode(new Order())).to.equal('{"at":"http://localhost/"}')
  })

  it('come back from the simple codecs, or are refused', () => {
    const takenCounts = new Map([string, int32, int64, float64].map((codec: any) => [codec, 0]))
    repeat(500, (random) => {
      const value = plainData(random, 0)
      for (const [codec, count] of takenCounts) {
        let encoded: Buffer
        try {
          encoded = Buffer.from(codec.encode(value))
        } catch {
          continue
        }
        // Integers have only one zero.
        deepStrictEqual(codec.decode(encoded), value === 0 && codec !== float64 ? 0 : value)
        takenCounts.set(codec, count + 1)
      }
    })
    expect([...takenCounts.values()]).not.to.include(0)
    for (const codec of [string, json()]) expect(() => codec.decode(Buffer.of(34, 255, 34))).to.throw('not UTF-8')
  })

  it('keep the bytes of their headers', () => {
    const headers = { text: '\uFEFFa', binary: Uint8Array.of(255) }
    const test = testFlow((app) =>
      app
        .records({ name: 'in', value: bytes })
        .keyBy('by', () => 1)
        .map((record) => record.headers)
        .to({ name: 'out', value: { encode: () => '', decode: () => ({}) } }, { headers: (all) => all }),
    )
    test.send('in', { value: Uint8Array.of(1), headers })
    expect(test.read('out')[0].headers).to.eql(headers)
  })

  it('keep their bytes as Avro, whatever branches their unions have', () => {
    const [reader, writer] = [new AvroReader(), new AvroWriter()]
    repeat(300, (random) => {
      const samples = new AvroSamples(random, 'all')
      const schema = samples.schema()
      const [type, twin] = [0, 1].map(() => parseAvro(JSON.stringify(schema)).root)
      const flow = new CopyingFlow({
        encode: (value) => writer.write(type, value),
        decode: (given) => reader.read(random.pick([type, twin]), type, given ?? expect.fail()),
      })
      for (let round = 0; round < 5; round++) {
        const sent = Buffer.from(samples.bytes(schema))
        for (const copy of flow.copiesOf(sent))
          expect(copy.toString('hex'), JSON.stringify(schema)).to.equal(sent.toString('hex'))
      }
    })
  })

  it('are stored as in the vector', () => {
    const lines = readFileSync('test/vectors/flow-v1-values.tsv', 'utf8').trim().split('\n')
    const stored = Object.fromEntries(lines.map((line) => line.split('\t')))
    const values = Object.entries<string>(stored).map(([kind, text]) => [kind, valueOfText(text)])
    deepStrictEqual(Object.fromEntries(values), {
      decimal: { total: new ExactNumber('12345678901234567.89') },
      huge: new ExactNumber('1e400'),
      short: [new ExactNumber('12.50')],
      zero: -0,
      double: [0.1],
      bigint: 1850000000000000001n,
      branch: { n: 5 },
      date: new Date(5),
      bytes: Uint8Array.of(255),
      number: Number.NaN,
      set: new Set([undefined]),
      map: new Map([[1, 2]]),
      object: { $flow: 1 },
    })
    expect(Object.fromEntries(values.map(([kind, value]) => [kind, textOfValue(value)]))).to.eql(stored)
  })
})
