/**
 * The short path of `write` builds the same batches as the general one, which `send` takes, and loses no check.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { RecordBatchBuilder } from '#core/storage/log/record-batch-builder.js'
import { type Random, seedOfRun, withSeed, withSeedAsync } from '../../../bench/support/random.js'
import { broker, client, useFakePair } from '../../support/fake-pair.js'
import { withStoppedClock } from '../../support/stopped-clock.js'

const replay = 'npm test -- test/unit/client/short-path.test.ts'
const bytesOf = (random: Random): Uint8Array => random.bytes(random.below(70) + (random.chance(0.01) ? 8140 : 0))

describe('the short path of a record', () => {
  useFakePair('test')

  it('writes the same bytes into a builder', () => {
    withSeed(seedOfRun(), replay, (random) => {
      const [short, general] = [new RecordBatchBuilder(64), new RecordBatchBuilder(64)]
      let shortCount = 0
      for (const recordsPerMs of [200, 100]) {
        for (let index = 0; index < 9000; index++) {
          const [key, value] = [random.chance(0.5) ? null : bytesOf(random), bytesOf(random)]
          const timestampMs = 1e12 + Math.floor(index / recordsPerMs) - (index % 50 === 7 ? 70 : 0)
          if (short.appendSmall(key, value, timestampMs) > 0) shortCount++
          else short.append(key, value, timestampMs)
          general.append(key, value, timestampMs)
        }
        expect(Buffer.compare(short.finish(), general.finish())).to.equal(0)
        for (const builder of [short, general]) builder.reset()
      }
      expect(shortCount).to.be.above(12_000)
    })
  })

  it('sends the same batches', () =>
    withSeedAsync(seedOfRun(), replay, (random) =>
      withStoppedClock(async (passMs) => {
        const topics = ['short', 'general'].map((name) => broker.addTopic(name, 3))
        const options = { idempotent: false, lingerMs: 60_000, batchBytes: random.between(500, 20_000) }
        const [short, general] = [client.producer(options), client.producer(options)]
        for (let index = 0; index < 2000; index++) {
          const place = random.pick([{ key: bytesOf(random) }, { partition: random.below(3) }])
          const unusual = random.pick([{ value: null }, { value: 'text' }, { timestampMs: 5 }, { headers: { a: 'b' } }])
          const record = { value: bytesOf(random), ...place, ...(random.chance(0.1) ? unusual : {}) }
          short.write({ topic: 'short', ...record })
          void general.send({ topic: 'general', ...record })
          if (index % 100 > 0) continue
          await Promise.all([short.ready(), general.ready()])
          await nextTurn()
          passMs(random.below(30))
        }
        await Promise.all([short.close(), general.close()])
        const [actual, expected] = topics.map(({ partitions }) => partitions.map(({ batches }) => batches))
        expect(actual).to.deep.equal(expected)
      }),
    ))

  it('refuses a wrong record while a batch is open', async () => {
    broker.addTopic('t')
    const producer = client.producer()
    const record = { topic: 't', value: new Uint8Array(1) }
    await producer.send(record)
    producer.write(record)
    for (const [wrong, words] of [
      [{ kye: 'a' }, 'has no option "kye"'],
      [{ key: 7 }, 'the key of a record is a number'],
      [{ value: new Uint16Array(1) }, 'the value of a record is an object'],
      [{ headers: { a: 7 } }, 'the header a of a record is a number'],
      [{ timestampMs: 0.5 }, 'timestampMs is 0.5'],
      [{ partition: -1 }, 'has no partition -1'],
      [{ topic: undefined }, 'the topic of a record is undefined'],
    ] as const) {
      expect(() => producer.write({ ...record, ...wrong } as never)).to.throw(words)
    }
    await producer.close()
    expect(() => producer.write(record)).to.throw('the producer is closed')
  })
})
