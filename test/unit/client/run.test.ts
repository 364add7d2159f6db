/**
 * What `run` does when the program's function fails, and in which order it calls; consumers of several topics.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { type ConsumedRecord, type Producer } from '#src/client/index.js'
import { errorOf } from '../../support/failures.js'
import { broker, client, useFakePair } from '../../support/fake-pair.js'
import { Random, seedOfRun } from '../../../bench/support/random.js'

const turn = () => new Promise((resolve) => setImmediate(resolve))
const quickly = { attempts: 3, backoff: '1ms..2ms' }
const placeOf = ({ topic, partition, offset }: ConsumedRecord) => `${topic}-${partition}/${offset}`

describe('run', () => {
  let producer: Producer

  useFakePair('test')
  beforeEach(() => void (producer = client.producer()))

  const send = (topic: string, keys: readonly string[], partition = 0) =>
    producer.sendBatch(keys.map((key, index) => ({ topic, key, value: `${key}${index}`, partition })))

  it('numbers the attempts, and retries a call that exceeds timeoutMs', async () => {
    broker.addTopic('orders')
    await send('orders', ['a', 'b'])
    const seen: string[] = []
    await client.consumer({ topic: 'orders', untilEnd: true }).run({
      retry: quickly,
      timeoutMs: 5,
      eachRecord({ offset }, { attempt, signal }) {
        seen.push(`${offset}/${attempt}`)
        signal!.addEventListener('abort', () => seen.push('aborted'))
        return offset === 0 && attempt === 2 ? undefined : new Promise(() => {})
      },
      onError(error) {
        seen.push((error as Error).message)
        return 'skip'
      },
    })
    expect(seen.join()).to.equal(
      '0/1,aborted,0/2,1/1,aborted,1/2,aborted,1/3,aborted,the handler took longer than timeoutMs (5)',
    )
    const refused = client.consumer({ topic: 'orders' }).run({ timeoutMs: 0, eachRecord() {} })
    expect((await errorOf(refused)).message).to.contain('timeoutMs is 0')
  })

  describe('over several topics', () => {
    it('reads all partitions of all of them', async () => {
      broker.addTopic('orders', 2)
      broker.addTopic('refunds')
      await send('orders', ['a', 'b'])
      await send('orders', ['c'], 1)
      await send('refunds', ['d', 'e'])
      const consumer = client.consumer({ topics: ['orders', 'refunds', 'orders'], untilEnd: true })
      const seen: string[] = []
      await consumer.run({ eachRecord: (record) => void seen.push(placeOf(record)) })
      expect(seen.sort()).to.deep.equal(['orders-0/0', 'orders-0/1', 'orders-1/0', 'refunds-0/0', 'refunds-0/1'])
      expect(consumer.positions('orders')).to.deep.equal({ 0: 2, 1: 1 })
      expect(consumer.position(0, 'refunds')).to.equal(2)
      expect(() => consumer.positions()).to.throw('several topics')
      expect(consumer.assigned()).to.have.length(3)
    })

    it('gives the newest records of all together', async () => {
      broker.addTopic('orders')
      broker.addTopic('refunds')
      for (const [index, topic] of ['orders', 'refunds', 'orders', 'refunds'].entries()) {
        await producer.send({ topic, value: String(index), timestampMs: 1000 + index })
      }
      const seen: string[] = []
      const consumer = client.consumer({ topics: ['orders', 'refunds'], from: { last: 3 }, untilEnd: true })
      for await (const record of consumer.records()) seen.push(record.text()!)
      expect(seen.sort()).to.deep.equal(['1', '2', '3'])
    })

    it('reads topics by a pattern, also those that are created later', async () => {
      broker.addTopic('orders.de')
      broker.addTopic('other')
      await send('orders.de', ['a'])
      await send('other', ['x'])
      const consumer = client.consumer({ topics: /^orders\./g })
      const seen: string[] = []
      for await (const record of consumer.records()) {
        seen.push(placeOf(record))
        if (seen.length === 2) break
        broker.addTopic('orders.fr')
        await send('orders.fr', ['b'])
        // It looks every five seconds, and when it is connected again.
        broker.dropAll()
      }
      expect(seen).to.deep.equal(['orders.de-0/0', 'orders.fr-0/0'])
    })

    it('refuses no topic, and both forms', () => {
      for (const wrong of [{}, { topics: [] }, { topics: [''] }, { topic: 't', topics: ['u'] }, { topic: '' }]) {
        expect(() => client.consumer(wrong)).to.throw('expected the name of a topic')
      }
    })
  })

  describe('when the function fails', () => {
    it('calls it again, while other partitions go on', async () => {
      broker.addTopic('t', 2)
      await send('t', ['a', 'b', 'c'])
      await send('t', ['d', 'e', 'f'], 1)
      const seen: string[] = []
      let failures = 0
      await client.consumer({ topic: 't', untilEnd: true }).run({
        retry: { attempts: 9, backoff: '1ms..1ms' },
        eachRecord: async (record) => {
          await turn()
          const isFirst = record.partition === 0 && record.offset === 0
          // Until the other partition is done, though one call runs at a time.
          if (isFirst && seen.filter((place) => place.startsWith('t-1')).length < 3 && failures++ < 8) {
            throw new Error('not now')
          }
          seen.push(placeOf(record))
        },
      })
      expect(failures).to.be.greaterThan(0)
      expect(seen.filter((place) => place.startsWith('t-0'))).to.deep.equal(['t-0/0', 't-0/1', 't-0/2'])
      expect(seen.indexOf('t-1/2')).to.be.lessThan(seen.indexOf('t-0/1'))
    })

    it('gives up after all attempts, and at once where trying again is no use', async () => {
      broker.addTopic('t')
      await send('t', ['a'])
      const calls = { plain: 0, final: 0 }
      const run = (eachRecord: () => void) =>
        errorOf(client.consumer({ topic: 't' }).run({ retry: quickly, eachRecord }))
      const plain = await run(() => {
        calls.plain++
        throw new Error('no')
      })
      expect(plain.message).to.equal('no')
      const final = await run(() => {
        calls.final++
        throw new StreamBusError('INVALID_RECORD', 'never')
      })
      expect(final.message).to.equal('never')
      expect(calls).to.deep.equal({ plain: 3, final: 1 })
    })

    it('tries a batch again as a whole', async () => {
      broker.addTopic('t')
      await send('t', ['a', 'b'])
      let calls = 0
      const consumer = client.consumer({ topic: 't', untilEnd: true })
      await consumer.run({
        retry: quickly,
        eachBatch: (batch) => {
          expect(batch.recordCount).to.equal(2)
          if (++calls < 3) throw new Error('not now')
        },
      })
      expect(calls).to.equal(3)
      expect(consumer.positions()).to.deep.equal({ 0: 2 })
    })

    it('stops waiting when the consumer is closed, and leaves the record unfinished', async () => {
      broker.addTopic('t')
      await send('t', ['a', 'b'])
      const consumer = client.consumer({ topic: 't' })
      await consumer.run({
        retry: { backoff: '1h..1h' },
        eachRecord: async ({ offset }) => {
          if (offset === 0) return
          setImmediate(() => void consumer.close())
          throw new Error('no')
        },
      })
      expect(consumer.positions()).to.deep.equal({ 0: 1 })
    })

    it('tries a paused record again after the resume', async () => {
      broker.addTopic('t')
      await send('t', ['a', 'b'])
      const consumer = client.consumer({ topic: 't', untilEnd: true })
      const seen: number[] = []
      await consumer.run({
        retry: { backoff: '1h..1h' },
        eachRecord: ({ offset }) => {
          seen.push(offset)
          if (seen.length > 1) return
          setImmediate(() => {
            consumer.pause()
            setImmediate(() => consumer.resume())
          })
          throw new Error('no')
        },
      })
      expect(seen).to.deep.equal([0, 0, 1])
    })

    it('moves the record to the dead letters, with its origin and the reason, and goes on', async () => {
      broker.addTopic('t')
      const given = { own: '1', '__dlq.errors.group': 'of a queue', 'dead-letter-reason': 'old' }
      await producer.send({ topic: 't', key: 'k', value: 'bad', headers: given })
      await producer.send({ topic: 't', value: 'good' })
      const seen: unknown[] = []
      const consumer = client.consumer({ topic: 't', untilEnd: true })
      await consumer.run({
        retry: quickly,
        deadLetters: 't.dead',
        eachRecord: (record) => {
          if (record.text() === 'bad') throw new Error('no such account')
          seen.push(record.text())
        },
      })
      expect(seen).to.deep.equal(['good'])
      expect(consumer.positions()).to.deep.equal({ 0: 2 })
      const dead = client.consumer({ topic: 't.dead', untilEnd: true })
      const letters: Record<string, unknown>[] = []
      for await (const letter of dead.records()) letters.push(letter.toJSON())
      expect(letters).to.have.length(1)
      expect(letters[0]).to.include({ key: 'k', value: 'bad' })
      const headers = Object.fromEntries(letters[0]!['headers'] as [string, string][])
      expect(headers).to.include({
        own: '1',
        '__dlq.errors.group': 'of a queue',
        'dead-letter-topic': 't',
        'dead-letter-partition': '0',
        'dead-letter-offset': '0',
        'dead-letter-attempts': '3',
        'dead-letter-reason': 'Error: no such account',
      })
    })

    it('does not move on while the dead letter is not stored', async () => {
      broker.addTopic('t')
      broker.addTopic('t.dead')
      await send('t', ['a', 'b'])
      broker.checkBatch = () => {
        throw new StreamBusError('MESSAGE_TOO_LARGE', 'the batch is too large')
      }
      const consumer = client.consumer({ topic: 't' })
      const running = consumer.run({
        deadLetters: 't.dead',
        eachRecord: () => {
          throw new Error('no')
        },
      })
      expect((await errorOf(running)).name).to.equal('MESSAGE_TOO_LARGE')
      expect(consumer.positions()).to.deep.equal({ 0: 0 })
    })

    it('refuses to take a topic that it reads for its dead letters', async () => {
      for (const topic of ['t', 't.dead']) broker.addTopic(topic)
      const wrong = [
        [{ topic: 't' }, 't'],
        [{ topics: ['t'], name: 'one' }, 't'],
        [{ topics: ['t', 't.dead'], group: 'g' }, 't.dead'],
        [{ topics: /^t/g, group: 'g' }, 't.dead'],
      ] as const
      for (const [options, deadLetters] of wrong) {
        const consumer = client.consumer(options)
        const error = await errorOf(consumer.run({ deadLetters, eachRecord: () => {} }))
        expect(error.name).to.equal('USAGE')
        expect(error.message).to.equal(`deadLetters is "${deadLetters}", which the consumer reads itself`)
        expect(error.remedy).to.include('Name a topic that it does not read')
        await consumer.close()
      }
      const outside = client.consumer({ topics: /^t$/, untilEnd: true })
      await outside.run({ deadLetters: 't.dead', eachRecord: () => {} })
    })

    it('refuses options that say nothing', async () => {
      broker.addTopic('t')
      const consumer = client.consumer({ topic: 't' })
      const eachRecord = () => {}
      const wrong = [
        [{ eachRecord, retry: { attempts: 0 } }, 'attempts is 0'],
        [{ eachRecord, retry: { backoff: '1m..1s' } }, 'backoff is "1m..1s"'],
        [{ eachRecord, orderBy: 'value' as 'key' }, 'orderBy is "value"'],
        [{ eachBatch: eachRecord, orderBy: 'key' as const }, 'eachRecord only'],
        [{ eachRecord, deadLetters: '' }, 'deadLetters is ""'],
      ] as const
      for (const [options, message] of wrong) {
        expect((await errorOf(consumer.run(options))).message).to.include(message)
      }
      expect((await errorOf(consumer.commit())).message).to.include('there is none')
    })
  })

  describe("orderBy: 'key'", () => {
    it('goes on with other keys while one is tried again', async () => {
      broker.addTopic('t')
      await send('t', ['a', 'b', 'a', 'c', 'b'])
      const seen: unknown[] = []
      const consumer = client.consumer({ topic: 't', untilEnd: true })
      await consumer.run({
        orderBy: 'key',
        retry: { attempts: 99, backoff: '1ms..1ms' },
        eachRecord: async (record) => {
          await turn()
          if (record.offset === 0 && seen.length < 3) {
            expect(consumer.positions()).to.deep.equal({ 0: 0 })
            throw new Error('not before the others')
          }
          seen.push(record.text())
        },
      })
      expect(seen).to.deep.equal(['b1', 'c3', 'b4', 'a0', 'a2'])
      expect(consumer.positions()).to.deep.equal({ 0: 5 })
    })

    it('is at most 1,000 records ahead', async () => {
      broker.addTopic('t')
      await send(
        't',
        Array.from({ length: 3000 }, (_, index) => String(index)),
      )
      let count = 0
      const consumer = client.consumer({ topic: 't' })
      await consumer.run({
        orderBy: 'key',
        concurrency: 10,
        retry: { backoff: '1h..1h' },
        eachRecord: ({ offset }) => {
          if (offset === 0) throw new Error('no')
          if (++count === 999) setTimeout(() => void consumer.close(), 20)
        },
      })
      expect(count).to.equal(999)
      expect(consumer.positions()).to.deep.equal({ 0: 0 })
    })

    it('keeps the order of each key and calls once for each record, whatever fails and is paused', async () => {
      const seed = seedOfRun()
      const random = new Random(seed)
      broker.addTopic('t', 2)
      const count = 600
      for (const partition of [0, 1]) {
        await send(
          't',
          Array.from({ length: count }, () => `k${random.below(9)}-`),
          partition,
        )
      }
      const consumer = client.consumer({ topic: 't', untilEnd: true, creditBytes: 4000 })
      const last = new Map<string, number>()
      const done = new Set<string>()
      const inWork = new Set<string>()
      let most = 0
      const running = consumer.run({
        orderBy: 'key',
        concurrency: 5,
        retry: { attempts: 1000, backoff: '1ms..3ms' },
        eachRecord: async (record) => {
          const lane = `${record.partition} ${record.keyText()}`
          expect(inWork.has(lane), `two of ${lane} at once; seed ${seed}`).to.equal(false)
          inWork.add(lane)
          most = Math.max(most, inWork.size)
          if (random.chance(0.5)) await turn()
          inWork.delete(lane)
          if (random.chance(0.05)) throw new Error('not now')
          if (random.chance(0.02)) {
            consumer.pause([record.partition])
            setTimeout(() => consumer.resume(), random.below(3))
          }
          const place = placeOf(record)
          expect(done.has(place), `${place} twice; seed ${seed}`).to.equal(false)
          done.add(place)
          expect(record.offset, `${lane}; seed ${seed}`).to.be.greaterThan(last.get(lane) ?? -1)
          last.set(lane, record.offset)
        },
      })
      await running
      expect(done.size, `seed ${seed}`).to.equal(2 * count)
      expect(most).to.equal(5)
      expect(consumer.positions()).to.deep.equal({ 0: count, 1: count })
    })
  })
})
