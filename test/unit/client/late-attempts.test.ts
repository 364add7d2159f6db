/**
 * A partition's producer against the broker's real rules for sequences, while frozen brokers hold its attempts and pass
 * them on at any later time, batches time out, and the rules for records change.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { BatchRefusalError } from '#core/base/errors/batch-refusal-error.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { PartitionProducer } from '#core/client/partition-producer.js'
import { BuilderPool, type ProduceBatch } from '#core/client/produce-batch.js'
import { ProducerState } from '#core/storage/log/producer-state.js'
import { RecordBatchView, RecordReader } from '#core/storage/log/record-batch.js'
import { type Random, seedOfRun, withSeed } from '../../../bench/support/random.js'

interface Weather {
  /** The chance that a record's verdict changes between two requests. */
  readonly change: number
  /** A broker before release 0.27 skips no gap. */
  readonly isOld?: boolean
}

type Attempt = readonly [batch: ProduceBatch, bytes: Uint8Array]

const count = 60
const lost = new StreamBusError('NETWORK_EXCEPTION', 'lost')
const full = new StreamBusError('DISK_RESERVE_REACHED', 'full')

/** A record's timestamp is its number. */
class Partition {
  readonly log: number[] = []
  readonly bad = new Set<number>()
  readonly state = new ProducerState()
  isOld = false
  /** A shard recognises a repeat whatever its records are. A front end checks schemas before that. */
  looksForRepeatFirst = false

  take(bytes: Uint8Array): number | StreamBusError {
    const batch = new RecordBatchView(bytes)
    const numbers: number[] = []
    for (const record = new RecordReader().over(batch); record.next();) numbers.push(record.timestamp)
    const bad = numbers.flatMap((n, index) => (this.bad.has(n) ? { index, message: 'bad' } : []))
    const { producerId, baseSequence, partitionLeaderEpoch: mark } = batch
    const verdict = this.state.check(producerId, 0, baseSequence, numbers.length, this.isOld ? -1 : mark)
    const isRepeat = this.looksForRepeatFirst && verdict.kind === 'duplicate'
    if (bad.length > 0 && !isRepeat) return new BatchRefusalError('INVALID_RECORD', 'bad', bad)
    if (verdict.kind === 'error') return new BatchRefusalError(verdict.error, '', [], verdict.expected)
    if (verdict.kind === 'duplicate') return verdict.baseOffset
    this.state.append(producerId, 0, baseSequence, numbers.length, this.log.length, 0)
    return this.log.push(...numbers) - numbers.length
  }
}

function newProducer(deliveryTimeoutMs: number): PartitionProducer {
  const options = { batchBytes: 1000, deliveryTimeoutMs, maxInFlight: 5, backoff: { firstMs: 1, maxMs: 1 } }
  return new PartitionProducer('t', 0, options, new BuilderPool(), () => {})
}

/** Returns the errors of the records that failed. */
function play(random: Random, { change, isOld = false }: Weather): StreamBusError[] {
  const partition = Object.assign(new Partition(), { isOld, looksForRepeatFirst: random.chance(0.5) })
  const producer = newProducer(12)
  const places: [ProduceBatch, number][] = []
  const frozen: Attempt[][] = []
  let link: Attempt[] = []
  let idCount = 0
  for (let nowMs = 0; places.length < count || !producer.isIdle; nowMs++) {
    for (let left = random.below(4) - 1; left > 0 && places.length < count; left--) {
      if (random.chance(0.1)) partition.bad.add(places.length)
      const batch = producer.append(null, null, places.length, [], nowMs)
      places.push([batch, batch.recordCount - 1])
    }
    for (const n of places.keys()) if (random.chance(change) && !partition.bad.delete(n)) partition.bad.add(n)
    producer.seal()
    producer.expire(nowMs)
    if (producer.needsIdentity) producer.setIdentity({ producerId: idCount++, producerEpoch: 0 })
    for (let batch = producer.nextToSend(nowMs); batch !== undefined; batch = producer.nextToSend(nowMs)) {
      producer.sent(batch)
      link.push([batch, batch.bytes!.slice()])
    }
    if (random.chance(0.15)) {
      frozen.push(link)
      link = []
      producer.disconnected(lost)
    }
    for (const held of frozen) if (random.chance(0.03)) for (const [, bytes] of held.splice(0)) partition.take(bytes)
    for (const [batch, bytes] of link.splice(0, random.below(3))) {
      const answer = random.chance(0.05) ? full : partition.take(bytes)
      if (typeof answer === 'number') producer.acknowledged(batch, answer)
      else producer.refused(batch, answer, nowMs, 0)
    }
  }
  partition.bad.clear()
  for (const [, bytes] of [...link, ...frozen.flat()]) partition.take(bytes)

  const { log } = partition
  expect(log, 'no record is stored twice').to.deep.equal([...new Set(log)])
  const errors = places.map(([batch, index]) => batch.errorOf(index))
  const acknowledged = [...errors.keys()].filter((n) => errors[n] === undefined)
  const stored = log.filter((n) => errors[n]?.mayBeStored !== true)
  expect(stored, 'what is stored was acknowledged in order, or reported as in doubt').to.deep.equal(acknowledged)
  for (const n of acknowledged) expect(places[n]![0].offsetOf(places[n]![1])).to.be.oneOf([-1, log.indexOf(n)])
  return errors.filter((error) => error !== undefined)
}

describe('a producer whose attempts arrive late', () => {
  const run = (weather: Weather): Set<string> =>
    withSeed(seedOfRun(), 'npm test -- test/unit/client/late-attempts.test.ts', (random) => {
      const errors = Array.from({ length: 300 }, () => play(random, weather)).flat()
      for (const { message, mayBeStored = false } of errors) expect(/may be stored/.test(message)).to.equal(mayBeStored)
      return new Set(errors.map(({ name, mayBeStored }) => (mayBeStored ? `${name}?` : name)))
    })
  const usual = ['REQUEST_TIMED_OUT', 'REQUEST_TIMED_OUT?', 'INVALID_RECORD', 'INVALID_RECORD?']

  it('stores nothing twice, and fails no record for the timeout of another', () => {
    expect(run({ change: 0 })).to.deep.equal(new Set(usual))
  })

  it('answers truly when the rules change between attempts', () => {
    expect(run({ change: 0.01 })).to.deep.equal(new Set(usual))
  })

  it("gives up the batches in doubt if the broker can't skip a gap", () => {
    expect(run({ change: 0.01, isOld: true })).to.deep.equal(new Set([...usual, 'OUT_OF_ORDER_SEQUENCE_NUMBER?']))
  })

  for (const [name, waitMs, log] of [
    ['continues if the partition had forgotten it before the batch', fixedLimits.activeProducerMs - 1, [0, 1]],
    ['gives up a batch that the partition may have stored and forgotten', fixedLimits.activeProducerMs, [0]],
  ] as const) {
    it(name, () => {
      const [partition, producer] = [new Partition(), newProducer(3_600_000)]
      producer.setIdentity({ producerId: 1, producerEpoch: 0 })
      const deliver = (nowMs: number): void => {
        for (let batch = producer.nextToSend(nowMs); batch !== undefined; batch = producer.nextToSend(nowMs)) {
          producer.sent(batch)
          const answer = partition.take(batch.bytes!)
          if (typeof answer === 'number') producer.acknowledged(batch, answer)
          else producer.refused(batch, answer, nowMs, 0)
        }
      }
      producer.append(null, null, 0, [], 0)
      producer.seal()
      deliver(0)
      const batch = producer.append(null, null, 1, [], 0)
      producer.seal()
      producer.sent(producer.nextToSend(0)!)
      producer.disconnected(lost)
      partition.state.clear()
      deliver(waitMs)
      expect([partition.log, batch.error?.mayBeStored ?? false]).to.deep.equal([log, log.length === 1])
    })
  }
})
