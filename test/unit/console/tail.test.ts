/**
 * A tail shows the newest records, counts all others, and stops at none that can't be read.
 * Runs on: the test process, on real batches.
 */
import { expect } from 'chai'
import { gzipSync } from 'node:zlib'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { RecordBatchView } from '#core/storage/log/record-batch.js'
import { RecordBatchBuilder } from '#core/storage/log/record-batch-builder.js'
import { ConsumedBatch } from '#src/client/consumed-batch.js'
import { nodePlatform } from '#src/client/platform/node-platform.js'
import { pageOf } from '../../../console/topic/field-text.js'
import { keptBytes, type Line, type ShownRecord } from '../../../console/topic/records.js'
import { maxWaitingRecords, Tail } from '../../../console/topic/tail.js'

const refused = new StreamBusError('UNSUPPORTED_COMPRESSION_TYPE', "this client can't handle zstd here")

function batchOf(
  baseOffset: number,
  count: number,
  { partition = 0, isPacked = false, value = 'x', timeMs = 1000 } = {},
) {
  const builder = new RecordBatchBuilder()
  for (let index = 0; index < count; index++) {
    builder.append(Buffer.from('k'), Buffer.from(value), timeMs + index, [
      { key: Buffer.from('h'), value: Buffer.from('v') },
    ])
  }
  const compress = (_codec: number, bytes: Uint8Array, start: number, end: number) =>
    gzipSync(bytes.subarray(start, end))
  const bytes = builder.finish(isPacked ? { codec: 1, compress } : {})
  const view = new RecordBatchView(bytes, 0)
  view.view.setBigInt64(0, BigInt(baseOffset))
  const lastOffset = baseOffset + count - 1
  const delivered = {
    bytes,
    position: 0,
    sizeBytes: bytes.length,
    firstOffset: baseOffset,
    lastOffset,
    maxTimestampMs: timeMs,
  }
  const decompress = () => {
    throw refused
  }
  return new ConsumedBatch('t', partition, lastOffset + 1, delivered, { platform: nodePlatform, decompress })
}

const recordsIn = (lines: readonly Line[]) => lines.filter((line): line is ShownRecord => line.kind === 'record')

describe('Tail', () => {
  it('gives the records of all partitions in order of time, once', () => {
    const tail = new Tail()
    tail.add(batchOf(10, 3, { partition: 1, timeMs: 2000 }))
    tail.add(batchOf(5, 2, { timeMs: 2001 }))
    const lines = tail.take(100)
    expect(lines.map((line) => (line.kind === 'record' ? `${line.partition}:${line.offset}` : line))).to.deep.equal([
      '1:10',
      '0:5',
      '1:11',
      '0:6',
      '1:12',
    ])
    expect(tail.take(100)).to.deep.equal([])
  })

  it('keeps the newest records when older ones of another partition arrive after them', () => {
    const tail = new Tail()
    tail.add(batchOf(0, 1, { partition: 1, timeMs: 9000 }))
    for (const offset of [0, 1000, 2000]) tail.add(batchOf(offset, 1000, { timeMs: offset }))
    const [gap, ...records] = tail.take(2)
    expect(gap).to.include({ kind: 'gap', count: 2999 })
    expect(recordsIn(records).map(({ timestampMs }) => timestampMs)).to.deep.equal([2999, 9000])
  })

  it('leaves out only the start of a partition whose times go back', () => {
    const tail = new Tail()
    for (const offset of [0, 1000, 2000]) tail.add(batchOf(offset, 1000, { timeMs: 9000 - offset }))
    const [gap, record] = tail.take(1)
    expect(gap).to.deep.include({ count: 2999, spans: [{ topic: 't', partition: 0, startOffset: 0, endOffset: 2999 }] })
    expect(record).to.include({ offset: 2999 })
  })

  it('shows the newest of too many, and says how many it left out', () => {
    const tail = new Tail()
    for (let batch = 0; batch < 200; batch++) tail.add(batchOf(batch * 1000, 1000, { timeMs: batch * 1000 }))
    expect(tail.newCount).to.equal(200_000)
    const lines = tail.take(20)
    expect(recordsIn(lines).map(({ offset }) => offset)).to.deep.equal(
      Array.from({ length: 20 }, (_, index) => 199_980 + index),
    )
    const spans = [{ topic: 't', partition: 0, startOffset: 0, endOffset: 199_980 }]
    expect(lines[0]).to.deep.equal({ kind: 'gap', count: 199_980, spans, timestampMs: 199_980, error: undefined })
  })

  it('keeps the order of a partition whose times run backwards, and leaves out its beginning', () => {
    const tail = new Tail()
    for (let offset = 0; offset < 6; offset++) tail.add(batchOf(offset, 1, { timeMs: 9000 - offset }))
    tail.add(batchOf(0, 2, { partition: 1, timeMs: 8999 }))
    const offsets = recordsIn(tail.take(6)).map(({ partition, offset }) => `${partition}:${offset}`)
    expect(offsets).to.deep.equal(['0:1', '0:2', '0:3', '0:4', '0:5', '1:1'])
  })

  it('marks what a reader skips as one gap with what waited before it', () => {
    const tail = new Tail()
    tail.add(batchOf(0, 3))
    tail.leaveOut({ topic: 't', partition: 0, startOffset: 3, endOffset: 900 })
    tail.add(batchOf(900, 1))
    const [gap, record] = tail.take(100)
    expect(gap).to.include({ kind: 'gap', count: 900 })
    expect((gap as { spans: unknown }).spans).to.deep.equal([
      { topic: 't', partition: 0, startOffset: 0, endOffset: 900 },
    ])
    expect(record).to.include({ offset: 900 })
  })

  it('leaves out nothing of what it may keep', () => {
    const tail = new Tail()
    for (let offset = 0; offset < maxWaitingRecords; offset++) tail.add(batchOf(offset, 1))
    expect(recordsIn(tail.take(maxWaitingRecords))).to.have.length(maxWaitingRecords)
  })

  it('says what it can not unpack, and goes on', () => {
    const tail = new Tail()
    tail.add(batchOf(0, 2, { timeMs: 1000 }))
    tail.add(batchOf(2, 3, { timeMs: 2000, isPacked: true }))
    tail.add(batchOf(5, 4, { timeMs: 2000, isPacked: true }))
    tail.add(batchOf(9, 1, { timeMs: 3000 }))
    const lines = tail.take(100)
    expect(lines.map((line) => (line.kind === 'record' ? line.offset : line))).to.deep.equal([
      0,
      1,
      {
        kind: 'gap',
        count: 7,
        spans: [{ topic: 't', partition: 0, startOffset: 2, endOffset: 9 }],
        timestampMs: 2000,
        error: refused,
      },
      9,
    ])
  })

  it('keeps the beginning of a large value', () => {
    const tail = new Tail()
    tail.add(batchOf(0, 1, { value: 'ü'.repeat(keptBytes) }))
    const { value } = recordsIn(tail.take(1))[0]!
    expect(value).to.include({ sizeBytes: 2 * keptBytes })
    expect(value!.bytes.length).to.equal(keptBytes)
    expect(pageOf(value!).look).to.equal('text')
  })
})
