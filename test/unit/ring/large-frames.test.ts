/**
 * Rings and journals with room for large frames beyond their usual lap.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { crc32cOf } from '#core/storage/log/crc32c.js'
import { createRing, RingConsumer, RingProducer } from '#core/threads/ring/ring.js'
import { Journal } from '#workers/shared/journal.js'
import { seedOfRun, withSeed } from '../../../bench/support/random.js'

describe('a ring with room for large frames', () => {
  const [lapBytes, largeBytes] = [4096, 9000]

  it('touches and counts only its lap while frames are small', () => {
    const memory = createRing(lapBytes, largeBytes)
    const [producer, consumer] = [new RingProducer(memory), new RingConsumer(memory)]
    for (let count = 0; count < 100; count++) {
      expect(producer.claim(1, 1000) + 1000).to.be.within(1008, lapBytes)
      producer.publish()
      expect(producer.usedBytes()).to.be.within(1008, 2 * 1008)
      consumer.next()
      consumer.release()
    }
    expect(producer.claim(1, largeBytes + 8)).to.equal(-1)
  })

  it('keeps frames of any size whole, and takes the largest whenever it is empty', () => {
    withSeed(seedOfRun(), 'npm test -- test/unit/ring/large-frames.test.ts', (random) => {
      const memory = createRing(lapBytes, largeBytes)
      const [producer, consumer] = [new RingProducer(memory), new RingConsumer(memory)]
      const sent: Buffer[] = []
      for (let step = 0; step < 5000; step++) {
        const body = Buffer.alloc(random.pick([random.below(500), random.below(largeBytes), largeBytes]), step)
        let at = producer.claim(1, body.length)
        for (; at < 0; at = producer.claim(1, body.length)) {
          expect(consumer.next()).to.equal(true)
          const { bytes, bodyPosition, bodyBytes } = consumer
          expect(sent.shift()!.equals(bytes.subarray(bodyPosition, bodyPosition + bodyBytes))).to.equal(true)
          consumer.release()
        }
        producer.bytes.set(body, at)
        producer.publish()
        sent.push(body)
      }
    })
  })
})

describe('a journal with room for large entries', () => {
  const shape = { lapBytes: 64 * 1024, capacityBytes: 160 * 1024, largestEntryBytes: 68 * 1024 }
  const newJournal = () =>
    new Journal({ store: undefined, crc: crc32cOf, memory: new ArrayBuffer(160 * 1024), positions: undefined, shape })

  it('touches and counts only its lap while entries are small', () => {
    const journal = newJournal()
    for (let count = 0; count < 100; count++) {
      expect(journal.indexOf(journal.reserve(10_000)) + 10_000).to.be.within(10_000, shape.lapBytes)
      journal.commit()
      expect(journal.usedBytes).to.be.within(10_000, 2 * 12_288)
      journal.advanceHead(journal.positionAfterHead(journal.unsettledBytes))
      expect(journal.usedBytes).to.equal(0)
    }
  })

  it('takes any entry once it is settled', () => {
    withSeed(seedOfRun(), 'npm test -- test/unit/ring/large-frames.test.ts', (random) => {
      const journal = newJournal()
      for (let step = 0; step < 5000; step++) {
        const sizeBytes = random.pick([
          800,
          8 * random.between(1, shape.largestEntryBytes / 8),
          shape.largestEntryBytes,
        ])
        if (journal.reserve(sizeBytes) >= 0) continue
        journal.commit()
        journal.advanceHead(journal.committedPosition)
        expect(journal.indexOf(journal.reserve(sizeBytes)) + sizeBytes).to.be.within(sizeBytes, shape.capacityBytes)
      }
    })
  })
})
