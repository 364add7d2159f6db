/**
 * A partition's producer against the broker's real rules for sequences, while answers get lost and the rules for
 * records change between attempts.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { BatchRefusalError } from '#core/base/errors/batch-refusal-error.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { PartitionProducer } from '#core/client/partition-producer.js'
import { BuilderPool, type ProduceBatch } from '#core/client/produce-batch.js'
import { ProducerState } from '#core/storage/log/producer-state.js'
import { RecordBatchView, RecordReader } from '#core/storage/log/record-batch.js'
import { type Random, seedOfRun, withSeed } from '../../../bench/support/random.js'

interface Weather {
  /** The chance that the connection breaks instead of bringing an answer. */
  readonly loss: number
  /** The chance that a record's verdict changes between two requests. */
  readonly change: number
  readonly namesNone?: boolean
}

const count = 60

/** A record's timestamp is its number. Returns how many producer ids were used. */
function play(random: Random, { loss, change, namesNone }: Weather): number {
  const state = new ProducerState()
  const log: number[] = []
  const isBad = Array.from({ length: count }, () => random.chance(0.25))
  const wasBad = [...isBad]
  const answerTo = (bytes: Uint8Array): number | StreamBusError => {
    const batch = new RecordBatchView(bytes)
    const numbers: number[] = []
    for (const record = new RecordReader().over(batch); record.next();) numbers.push(record.timestamp)
    for (const n of numbers) if (random.chance(change)) wasBad[n] = (isBad[n] = !isBad[n]) || wasBad[n]!
    const bad = numbers.flatMap((n, index) => (isBad[n] ? { index, message: `${n}` } : [])).slice(0, 2)
    if (bad.length > 0) return new BatchRefusalError('INVALID_RECORD', bad[0]!.message, namesNone ? [] : bad)
    const { producerId, baseSequence } = batch
    const verdict = state.check(producerId, 0, baseSequence, numbers.length, batch.partitionLeaderEpoch)
    if (verdict.kind === 'error') return new BatchRefusalError(verdict.error, '', [], verdict.expected)
    if (verdict.kind === 'duplicate') return verdict.baseOffset
    state.append(producerId, 0, baseSequence, numbers.length, log.length, 0)
    return log.push(...numbers) - numbers.length
  }

  const options = { batchBytes: 1000, deliveryTimeoutMs: 1000, maxInFlight: 5, backoff: { firstMs: 1, maxMs: 1 } }
  const producer = new PartitionProducer('t', 0, options, new BuilderPool(), () => {})
  const places: [ProduceBatch, number][] = []
  const answers: [ProduceBatch, number | StreamBusError][] = []
  let idCount = 0
  for (let step = 0; places.length < count || !producer.isIdle; step++) {
    expect(step, 'steps').to.be.below(5000)
    for (let left = random.below(5); left > 0 && places.length < count; left--) {
      const batch = producer.append(null, null, places.length, [], 0)
      places.push([batch, batch.recordCount - 1])
    }
    producer.seal()
    if (producer.needsIdentity) producer.setIdentity({ producerId: idCount++, producerEpoch: 0 })
    for (let batch = producer.nextToSend(step); batch !== undefined; batch = producer.nextToSend(step)) {
      producer.sent(batch)
      answers.push([batch, answerTo(batch.bytes!)])
    }
    if (answers.length === 0 || random.chance(0.4)) continue
    const [batch, answer] = answers.shift()!
    if (random.chance(loss)) {
      answers.length = 0
      producer.disconnected(new StreamBusError('NETWORK_EXCEPTION', 'lost'))
    } else if (typeof answer === 'number') producer.acknowledged(batch, answer)
    else producer.refused(batch, answer, step, 0)
  }

  expect(log, 'each record is stored once and in order').to.deep.equal([...new Set(log)].sort((a, b) => a - b))
  places.forEach(([batch, index], n) => {
    const error = batch.errorOf(index)
    if (error === undefined) {
      expect(log, 'an acknowledged record is stored').to.include(n)
      expect(batch.offsetOf(index)).to.be.oneOf(change > 0 ? [-1, log.indexOf(n)] : [log.indexOf(n)])
    } else {
      const message = error.mayBeStored ? `${n}; what was sent may be stored` : `${n}`
      expect([wasBad[n], error.message.replace('t-0: ', '')]).to.deep.equal([true, message])
      if (change === 0 || !error.mayBeStored) expect(log).not.to.include(n)
    }
  })
  return idCount
}

describe('records that the broker refuses', () => {
  const run = (weather: Weather): number[] =>
    withSeed(seedOfRun(), 'npm test -- test/unit/client/refused-records.test.ts', (random) =>
      Array.from({ length: 100 }, () => play(random, weather)),
    )

  it('fail alone, and cost no new producer id', () => {
    expect(new Set(run({ loss: 0, change: 0 }))).to.deep.equal(new Set([1]))
  })

  it('fail alone if the error names none', () => {
    expect(new Set(run({ loss: 0, change: 0, namesNone: true }))).to.deep.equal(new Set([1]))
  })

  it('fail alone when answers get lost', () => {
    expect(Math.max(...run({ loss: 0.15, change: 0 }))).to.be.above(1)
  })

  it('make no other record get lost or repeated when the rules change between attempts', () => {
    expect(Math.max(...run({ loss: 0.15, change: 0.1 }))).to.be.above(1)
  })
})
