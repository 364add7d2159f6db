/**
 * Consumers and batches that they can't read: the default is an error that says how to go on, and each way to read can
 * step over them.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { RecordBatchView } from '#core/storage/log/record-batch.js'
import { type Consumer, type ConsumerOptions, type FailedAt } from '#src/client/index.js'
import { errorOf } from '../../support/failures.js'
import { broker, client, useFakePair } from '../../support/fake-pair.js'
import { faultyPlainBatches } from '../../support/faulty-batches.js'
import {
  batchOfUnreadable,
  batchWithOneUnreadable,
  faultyPackedBatches,
  soundBatch,
} from '../../support/unreadable-batches.js'

/** Each reads to the end and returns the offsets that it got. */
const ways: Readonly<Record<string, (consumer: Consumer) => Promise<number[]>>> = {
  records: async (consumer) => {
    const offsets: number[] = []
    for await (const { offset } of consumer.records()) offsets.push(offset)
    return offsets
  },
  iteration: async (consumer) => {
    const offsets: number[] = []
    for await (const batch of consumer) for (const { offset } of batch) offsets.push(offset)
    return offsets
  },
  eachRecord: async (consumer) => {
    const offsets: number[] = []
    await consumer.run({ eachRecord: ({ offset }) => offsets.push(offset) })
    return offsets
  },
  eachBatch: async (consumer) => {
    const offsets: number[] = []
    await consumer.run({ eachBatch: (batch) => batch.forEach(({ offset }) => offsets.push(offset)) })
    return offsets
  },
}

describe('records that can not be read', () => {
  useFakePair('suite')

  const consumerOf = (options: Partial<ConsumerOptions> = {}) =>
    client.consumer({ topic: 't', untilEnd: true, ...options })

  /** Offsets 0 to 2 are sound, then come the batch's, then three more. */
  function store(batch: Uint8Array): void {
    broker.addTopic('t')
    for (const stored of [soundBatch(), batch, soundBatch()]) broker.store('t', stored)
  }

  const faulty = [...faultyPlainBatches.map(({ name, bytes }) => ({ name, make: () => bytes })), ...faultyPackedBatches]

  for (const { name, make } of faulty) {
    it(`are stepped over: ${name}`, async () => {
      const batch = make()
      store(batch)
      const end = 6 + new RecordBatchView(batch).recordCount
      let first: readonly number[] | undefined
      for (const [way, read] of Object.entries(ways)) {
        const skipped = new Set<number>()
        const onError: ConsumerOptions['onError'] = (_, { offset, lastOffset }) => {
          for (let at = offset; at <= lastOffset; at++) skipped.add(at)
          return 'skip'
        }
        const consumer = consumerOf({ onError })
        const given = await read(consumer)
        expect(consumer.positions(), way).to.deep.equal({ 0: end })
        expect(given, way).to.include.members([0, 1, 2, end - 3, end - 2, end - 1])
        expect(new Set([...given, ...skipped]).size, `${way}: given or reported`).to.equal(end)
        expect(given, way).to.deep.equal((first ??= given))
      }
    })
  }

  it('are left out alone if the others can be found', async () => {
    store(batchWithOneUnreadable())
    expect(await ways['records']!(consumerOf({ onError: () => 'skip' }))).to.deep.equal([0, 1, 2, 3, 5, 6, 7, 8])
  })

  it('end the consumer by default, with an error that says where they are and how to go on', async () => {
    store(batchOfUnreadable(3))
    for (const way of ['records', 'eachRecord']) {
      const consumer = consumerOf()
      const error = await errorOf(ways[way]!(consumer))
      expect(error.name).to.equal('CORRUPT_MESSAGE')
      expect(error.message).to.include("t-0 can't be read at offset 3: ")
      expect(error.remedy).to.include("onError: () => 'skip'").and.to.include('{ ...consumer.positions(), 0: 4 }')
      expect(error.retriable).to.equal(false)
      expect(consumer.positions()).to.deep.equal({ 0: 3 })
      const again = consumerOf({ from: { offsets: consumer.positions() } })
      expect((await errorOf(ways[way]!(again))).message).to.equal(error.message)
      const behind = consumerOf({ from: { offsets: { ...consumer.positions(), 0: 6 } } })
      expect(await ways[way]!(behind)).to.deep.equal([6, 7, 8])
    }
  })

  it('are not asked about again by a consumer that begins behind them in their batch', async () => {
    store(batchWithOneUnreadable())
    expect(await ways['records']!(consumerOf({ from: 5 }))).to.deep.equal([5, 6, 7, 8])
  })

  it('are a question for the onError of run, too, which may take its time', async () => {
    store(batchOfUnreadable(3))
    const asked: FailedAt[] = []
    const offsets: number[] = []
    await consumerOf().run({
      eachRecord: ({ offset }) => offsets.push(offset),
      onError: async (_, at) => {
        await new Promise((resolve) => setImmediate(resolve))
        asked.push(at)
        return 'skip' as const
      },
    })
    expect(offsets).to.deep.equal([0, 1, 2, 6, 7, 8])
    expect(asked).to.deep.equal([3, 4, 5].map((offset) => ({ topic: 't', partition: 0, offset, lastOffset: offset })))
  })

  it('of a hostile batch cost a bounded number of errors', async () => {
    store(batchOfUnreadable(50_000))
    const asked: FailedAt[] = []
    const onError: ConsumerOptions['onError'] = (_, at) => {
      asked.push(at)
      return 'skip'
    }
    expect(await ways['records']!(consumerOf({ onError }))).to.have.length(6)
    expect(asked).to.have.length(101)
    expect(asked.at(-1)).to.deep.include({ offset: 103, lastOffset: 50_002 })
  })

  it('of a damaged batch are stepped over by its header', async () => {
    const damaged = new Uint8Array(soundBatch())
    damaged[damaged.length - 3]! ^= 1
    store(damaged)
    expect((await errorOf(ways['records']!(consumerOf()))).message).to.include('offsets 3 to 5')
    expect(await ways['records']!(consumerOf({ onError: () => 'skip' }))).to.deep.equal([0, 1, 2, 6, 7, 8])
  })

  it('need an answer at once from the consumer', async () => {
    store(batchOfUnreadable(3))
    const onError = (() => Promise.resolve('skip')) as unknown as () => 'skip'
    expect((await errorOf(ways['records']!(consumerOf({ onError })))).message).to.include('not a promise')
  })

  it('pass on what the onError of the consumer throws', async () => {
    store(batchOfUnreadable(3))
    for (const read of Object.values(ways)) {
      const onError = () => {
        throw new Error('no idea')
      }
      expect((await errorOf(read(consumerOf({ onError })))).message).to.equal('no idea')
    }
  })
})
