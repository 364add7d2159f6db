/**
 * Batches with an epoch and a sequence but no producer id, as kafkajs sends them.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { RecordBatchBuilder } from '#core/storage/log/record-batch-builder.js'
import { clearUnusedSequence } from '#workers/shared/kafka-lane/plain-producer.js'

function batchOf(producerId: number, number: number): Uint8Array {
  const builder = new RecordBatchBuilder(256)
  builder.append(null, Buffer.from('apples'), 1)
  return builder.finish({ producerId, producerEpoch: number, baseSequence: number }).slice()
}

function cleared(batch: Uint8Array): Uint8Array {
  const copy = batch.slice()
  clearUnusedSequence(copy)
  return copy
}

describe('the epoch and sequence of a Kafka batch', () => {
  it('become -1 if it has no producer id', () => {
    expect(batchOf(-1, 0)).not.to.deep.equal(batchOf(-1, -1))
    expect(cleared(batchOf(-1, 0))).to.deep.equal(batchOf(-1, -1))
  })

  it('stay if it has one, or is damaged', () => {
    for (const batch of [batchOf(7, 0), batchOf(-1, 0).fill(9, -2), batchOf(-1, 0).slice(0, 50)]) {
      expect(cleared(batch)).to.deep.equal(batch)
    }
  })
})
