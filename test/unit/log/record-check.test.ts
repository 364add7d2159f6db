/**
 * The check of records at arrival: it refuses what no reader can read, and nothing else.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import * as fc from 'fast-check'
import { isUtf8 } from '#core/base/bytes/utf8.js'
import { batchHeaderBytes, RecordBatchView, RecordReader } from '#core/storage/log/record-batch.js'
import { RecordBatchBuilder } from '#core/storage/log/record-batch-builder.js'
import { RecordCheck } from '#core/storage/log/record-check.js'
import { anyText } from '../../support/any-text.js'
import { batchAround, faultyPlainBatches, type RawRecord, recordsOf } from '../../support/faulty-batches.js'

const check = new RecordCheck()

function problemOf(bytes: Uint8Array): string {
  return check.check(bytes, batchHeaderBytes, bytes.length, new RecordBatchView(bytes).recordCount)
}

/** The timestamps that a reader gets, or undefined if it can't read the records. */
function readTimes(bytes: Uint8Array): number[] | undefined {
  const times: number[] = []
  try {
    const reader = new RecordReader().over(new RecordBatchView(bytes))
    while (reader.next()) {
      expect(reader.headers).to.have.length(reader.headerCount)
      times.push(reader.timestamp)
    }
    return times
  } catch (error) {
    expect((error as Error).name).to.be.oneOf(['CORRUPT_MESSAGE', 'MALFORMED_FRAME'])
    return undefined
  }
}

describe('the check of records', () => {
  for (const { name, bytes, problem } of faultyPlainBatches) {
    if (problem === 'number') continue
    it(`refuses ${name}`, () => {
      expect(problemOf(bytes)).to.equal(problem)
    })
  }

  it('says which record has the problem', () => {
    problemOf(batchAround(recordsOf([{}, {}, { offsetDelta: 7 }]), { count: 3 }))
    expect(check.index).to.equal(2)
  })

  it('takes varints with more bytes than they need, as readers do', () => {
    const records: RawRecord[] = [
      { offsetDelta: [0x80, 0], timestampDelta: [0x80, 0x80, 0x80, 0x80, 0] },
      {
        length: (right) => [(right * 2) | 0x80, 0x80, 0x80, 0x80, 0],
        value: { text: 'four', length: [0x88, 0x80, 0] },
      },
    ]
    const bytes = batchAround(recordsOf(records), { count: 2 })
    expect([problemOf(bytes), readTimes(bytes)?.length]).to.deep.equal(['ok', 2])
  })

  it('passes what the builder makes, and finds the least and the largest timestamp', async () => {
    const text = fc.oneof(fc.constant(null), fc.uint8Array({ maxLength: 300 }), fc.constant(new Uint8Array(20_000)))
    const header = fc.record({ key: fc.string().map((name) => Buffer.from(name)), value: text })
    const time = fc.oneof(fc.nat(100), fc.integer(), fc.integer({ min: -(2 ** 51), max: 2 ** 51 }))
    const record = fc.tuple(text, text, time, fc.array(header, { maxLength: 3 }))
    const property = fc.property(fc.array(record, { minLength: 1, maxLength: 20 }), (records) => {
      const builder = new RecordBatchBuilder()
      for (const [key, value, timeMs, headers] of records) builder.append(key, value, timeMs, headers)
      const bytes = builder.finish()
      expect(problemOf(bytes)).to.equal('ok')
      const { baseTimestamp, maxTimestamp } = new RecordBatchView(bytes)
      expect(baseTimestamp + check.largestDelta).to.equal(maxTimestamp)
      expect(baseTimestamp + check.minDelta).to.equal(Math.min(...records.map(([, , timeMs]) => timeMs)))
    })
    await fc.assert(property, { numRuns: 200 })
  })

  it('passes 10,000 headers, and ends early after many', () => {
    const headers = Array.from({ length: 10_000 }, () => ({ name: { text: 'n' } }))
    const records = recordsOf([{ headers }, { headers }, {}])
    const walk = new RecordCheck()
    const indexes: number[] = []
    for (let from = 0; from < 3; from = walk.index + 1) {
      walk.headersLeft = 10_000
      expect(walk.walk(records, walk.position, records.length, from, 3)).to.equal('ok')
      indexes.push(walk.index)
    }
    expect(indexes).to.deep.equal([0, 1, 2])
    expect(walk.position).to.equal(records.length)
  })

  it('refuses record attributes other than 0, which readers ignore', () => {
    const records = recordsOf([{}])
    records[1] = 1
    expect(problemOf(batchAround(records, { count: 1 }))).to.equal('recordAttributes')
  })

  it('passes batches of many records', () => {
    const builder = new RecordBatchBuilder()
    for (let index = 0; index < 20_000; index++) builder.append(null, Uint8Array.of(1), index * 1000)
    expect(problemOf(builder.finish())).to.equal('ok')
  })

  it('passes no damaged batch that a reader can not read', async () => {
    const headers = [{ name: { text: 'näme' }, value: { text: 'v' } }]
    const whole = recordsOf([{ key: { text: 'key' }, headers }, { timestampDelta: 500 }, { headers }])
    const damage = fc.array(fc.tuple(fc.nat(whole.length - 1), fc.nat(255)), { minLength: 1, maxLength: 3 })
    let passedCount = 0
    const property = fc.property(damage, fc.nat(3), (changes, cut) => {
      const records = whole.slice(0, whole.length - cut)
      for (const [at, byte] of changes) if (at < records.length) records[at] = byte
      // Nothing follows the batch: the check must not look beyond its end.
      const bytes = batchAround(records, { count: 3 })
      if (problemOf(bytes) !== 'ok') return
      passedCount++
      expect(readTimes(bytes)).to.have.length(3)
    })
    await fc.assert(property, { numRuns: 5000 })
    expect(passedCount).to.be.above(100)
  })
})

describe('isUtf8', () => {
  const decoder = new TextDecoder('utf-8', { fatal: true })
  const isDecoded = (bytes: Uint8Array): boolean => {
    try {
      decoder.decode(bytes)
      return true
    } catch {
      return false
    }
  }

  it('agrees with the decoder', async () => {
    const edges = fc.constantFrom(
      0x7f,
      0x80,
      0x8f,
      0x90,
      0x9f,
      0xa0,
      0xbf,
      0xc0,
      0xc2,
      0xe0,
      0xed,
      0xef,
      0xf0,
      0xf4,
      0xf5,
    )
    const bytes = fc.oneof(
      fc.uint8Array({ maxLength: 6 }),
      fc.array(edges, { maxLength: 5 }).map((some) => Uint8Array.from(some)),
      anyText.map((text) => new Uint8Array(Buffer.from(text))),
    )
    const property = fc.property(bytes, (some) => {
      expect(isUtf8(some, 0, some.length)).to.equal(isDecoded(some))
    })
    await fc.assert(property, { numRuns: 5000 })
  })
})
