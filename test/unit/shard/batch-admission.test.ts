/**
 * What a shard takes of a produced batch: faulty ones are refused with what is wrong, wrong max timestamps corrected.
 * Runs on: the test process, a shard inline on a disk in memory.
 */
import { expect } from 'chai'
import { crc32cOf } from '#core/storage/log/crc32c.js'
import { errorNameOf } from '#core/base/errors/error-table.js'
import { errorCodeIn, problemIn } from '#core/storage/log/batch-refusal.js'
import { BatchLayout, batchProblems, RecordBatchView } from '#core/storage/log/record-batch.js'
import type { Answer, FetchAnswer } from '../../../bench/support/inline-shard.js'
import { batchAround, baseTimestamp, faultyPlainBatches, recordsOf } from '../../support/faulty-batches.js'
import { OneTopic, startMs } from '../../../bench/support/one-topic.js'

const partitionId = 1
const hourMs = 3_600_000

describe('a produced batch', () => {
  let topic: OneTopic

  beforeEach(() => {
    topic = new OneTopic(1)
    const near = { 'message.timestamp.before.max.ms': `${hourMs}`, 'message.timestamp.after.max.ms': `${hourMs}` }
    topic.start(near)
  })
  afterEach(() => topic.broker.stop())

  function stored(): RecordBatchView {
    let answer: FetchAnswer | undefined
    topic.broker.fetch(partitionId, 0, (given) => (answer = given))
    topic.broker.until(() => answer !== undefined, 'fetch')
    return new RecordBatchView(answer!.bytes)
  }

  function firstOffsetFrom(timestamp: number): number {
    let answer: Answer | undefined
    topic.broker.listOffsets(partitionId, timestamp, (given) => (answer = given))
    topic.broker.until(() => answer !== undefined, 'list offsets')
    return answer!.offset
  }

  it('is refused with its problem when a reader could not read it', () => {
    for (const { name, bytes, problem } of faultyPlainBatches) {
      const { code } = topic.send(bytes)
      expect(problemIn(code), name).to.equal(problem)
      expect(errorNameOf(errorCodeIn(code)), name).to.equal(batchProblems[problem][0])
    }
    expect(topic.bounds()).to.deep.equal([0, 0])
  })

  it('is refused with the number of the record that is wrong', () => {
    expect(topic.send(batchAround(recordsOf([{}, { offsetDelta: 5 }]), { count: 2 })).offset).to.equal(1)
  })

  it('is refused with a producer id of -2, which means nothing', () => {
    const batch = Buffer.from(batchAround(recordsOf([{}]), { count: 1 }))
    batch.writeBigInt64BE(-2n, BatchLayout.producerIdAt)
    batch.writeUInt32BE(crc32cOf(batch, BatchLayout.attributesAt), BatchLayout.crcAt)
    expect(problemIn(topic.send(new Uint8Array(batch)).code)).to.equal('producer')
  })

  it('gets the latest timestamp of its records as max timestamp, whatever its producer left there', () => {
    const records = recordsOf([{}, { timestampDelta: 5000 }, { timestampDelta: 10 }])
    expect(topic.send(batchAround(records, { count: 3, maxTimestamp: 0 })).code).to.equal(0)
    const batch = stored()
    expect(batch.maxTimestamp).to.equal(baseTimestamp + 5000)
    expect(batch.validate()).to.equal('ok')
    expect(firstOffsetFrom(baseTimestamp + 1)).to.equal(1)
  })

  it('is refused for any record that is too far from the clock, whatever its header says', () => {
    for (const timestampDelta of [2 * hourMs, -2 * hourMs]) {
      const { code, offset } = topic.send(batchAround(recordsOf([{}, { timestampDelta }]), { count: 2 }))
      expect(errorNameOf(code)).to.equal('INVALID_TIMESTAMP')
      expect(offset).to.equal(startMs + timestampDelta)
    }
  })
})
