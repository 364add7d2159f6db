/**
 * Records that are encoded in reused memory get the same bytes and errors as those with memory of their own.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { type Producer } from '#src/client/index.js'
import { RecordEncoder } from '#src/client/record-encoder.js'
import { bytesOrNull, headersToBytes } from '#src/client/text-bytes.js'
import { RecordBatchBuilder } from '#core/storage/log/record-batch-builder.js'
import { type Random, seedOfRun, withSeed } from '../../../bench/support/random.js'
import { broker, client, useFakePair } from '../../support/fake-pair.js'

function textOf(random: Random): string {
  const length = random.pick([0, 1, 1, 5, 32, 33, 128, 129, 2048, 2049])
  return ''.padEnd(length, random.pick(['a', 'bc', 'aü', '☃', '𝒳', '\ud800']))
}

function fieldOf(random: Random): unknown {
  if (random.chance(0.03)) return random.pick([undefined, 7, {}, ['a', null], new Uint16Array(1)])
  return random.pick([textOf(random), textOf(random), random.bytes(random.below(70)), null])
}

function headersOf(random: Random): unknown {
  if (random.chance(0.05)) return random.pick([null, 'ab', 7, [null], [[7, 'a']], new Map(), Object.create({ a: 'b' })])
  const pairs = Array.from({ length: random.below(11) }, () => [textOf(random), fieldOf(random)])
  return random.pick([pairs, Object.fromEntries(pairs), pairs.map(([key, value]) => ({ key, value }))])
}

describe('encoding a record', () => {
  it('makes no new list for empty headers', () => {
    const encoder = new RecordEncoder()
    expect(encoder.headers({})).to.equal(encoder.headers([]))
    expect(encoder.headers(null)).to.deep.equal([])
  })

  it('keeps the headers of any iterable', () => {
    const pairs = [['a', 'b']]
    for (const headers of [new Map(pairs), new Set(pairs), new Headers(pairs), pairs.values()]) {
      expect(new RecordEncoder().headers(headers)).to.deep.equal(headersToBytes({ a: 'b' }))
    }
  })

  it('refuses a header whose name is not text', () => {
    for (const headers of [['a', 'b'], [null], [{ name: 'a', value: 'b' }], new Map([[7, 'b']])]) {
      expect(() => new RecordEncoder().headers(headers))
        .to.throw("header's name")
        .with.property('name', 'USAGE')
    }
  })

  it('gives the same batch or error with reused memory as without', () => {
    withSeed(seedOfRun(), 'npm test -- test/unit/client/record-encoder.test.ts', (random) => {
      const builder = new RecordBatchBuilder()
      const plain = { key: (key: never) => bytesOrNull(key, 'key'), value: bytesOrNull, headers: headersToBytes }
      const encoders = [new RecordEncoder(), plain]
      for (let count = 0; count < 2000; count++) {
        const [key, value, headers] = [fieldOf(random), fieldOf(random), headersOf(random)] as [never, never, never]
        const [actual, expected] = encoders.map((encoder) => {
          try {
            builder.reset().append(encoder.key(key), encoder.value(value), 0, encoder.headers(headers))
            return Buffer.from(builder.finish()).toString('latin1')
          } catch (error) {
            return String(error)
          }
        })
        expect(actual).to.equal(expected)
      }
    })
  })

  describe('in a producer', () => {
    useFakePair('test')
    beforeEach(() => void broker.addTopic('t'))

    it('survives another record that is written meanwhile', async () => {
      const producer: Producer = client.producer()
      await producer.send({ topic: 't', value: 'first' })
      const headers = {
        get name(): string {
          return String(producer.write({ topic: 't', value: 'inner' }))
        },
      }
      await producer.send({ topic: 't', value: 'outer', headers })
      expect(broker.values('t')).to.deep.equal(['first', 'inner', 'outer'])
    })

    it('gives a partitioner bytes that it may keep', async () => {
      const kept: Uint8Array[] = []
      const producer = client.producer({ partitioner: ({ key, value }) => kept.push(key!, value!) % 2 })
      await producer.send({ topic: 't', key: 'a', value: 'b' })
      await producer.send({ topic: 't', key: 'c', value: 'd' })
      expect(Buffer.concat(kept).toString()).to.equal('abcd')
    })
  })
})
