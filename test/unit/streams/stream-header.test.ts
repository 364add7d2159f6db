/**
 * The header of a stream's batch with its producers' checksums, as release 0.27 stored it.
 * Runs on: the test process.
 */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'chai'
import { readStreamHeader, streamHeaderIn, writeStreamBatch } from '#core/coordinators/streams/stream-record.js'
import { RecordBatchView, RecordReader } from '#core/storage/log/record-batch.js'
import { RecordBatchBuilder } from '#core/storage/log/record-batch-builder.js'
import { root } from '../../tidy/source-tree.js'

describe("a stream's header with checksums", () => {
  const stored = Buffer.from(readFileSync(join(root, 'test/vectors/stream-checksums-v1.hex'), 'utf8').trim(), 'hex')

  it('is read from the stored bytes', () => {
    expect(readStreamHeader(stored).producers).to.deep.equal([
      { id: 'old', epoch: 1, seq: 2, writtenMs: 1_800_000_000_000, hasClosed: false, checksums: undefined },
      {
        id: 'new',
        epoch: 0,
        seq: 5,
        writtenMs: 1_800_000_000_001,
        hasClosed: false,
        checksums: { first: 7, last: 2 ** 32 + 1 },
      },
    ])
  })

  it('is written as it was', () => {
    const batch = writeStreamBatch(new RecordBatchBuilder(0), Uint8Array.of(97), [], readStreamHeader(stored))
    const record = new RecordReader().over(new RecordBatchView(batch))
    record.next()
    expect(Buffer.from(streamHeaderIn(record.headers)!)).to.deep.equal(stored)
  })
})
