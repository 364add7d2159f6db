/**
 * Ranges of a segment as consumers read them: one after the other, and never above the high watermark.
 * Runs on: the test process, on a disk in memory.
 */
import { expect } from 'chai'
import { forEachBatch } from '#core/storage/log/record-batch.js'
import { SegmentReader } from '#workers/read/segment-reader.js'
import type { SegmentRange } from '#workers/shared/segmented-log/segmented-log.js'
import { appendSingles, newLog, smallConfig } from '../../support/log-fixture.js'
import { MemoryDisk } from '../../../bench/support/memory-disk.js'
import { Random } from '../../../bench/support/random.js'

const recordCount = 200

describe('the segment reader', () => {
  let indexOpens: number
  let batches: Uint8Array[]
  let segment: SegmentRange
  let reader: SegmentReader

  beforeEach(() => {
    const disk = new MemoryDisk({
      random: new Random(1),
      fault: (operation, path) => {
        if (operation === 'open' && path.endsWith('.index')) indexOpens++
        return undefined
      },
    })
    const log = newLog(disk, { ...smallConfig, segmentBytes: 1e6 })
    batches = appendSingles(log, recordCount)
    segment = log.segmentFor(0)!
    reader = new SegmentReader(disk)
    indexOpens = 0
  })

  function read(offset: number, maxBytes: number, highWatermark = recordCount): Uint8Array {
    const wanted = { offset, highWatermark, endPosition: segment.sizeBytes, endOffset: segment.endOffset, maxBytes }
    const range = reader.find(segment.path, 1, wanted)
    const bytes = new Uint8Array(range.lengthBytes)
    return bytes.subarray(0, reader.read(range, new DataView(bytes.buffer), 0))
  }

  it('looks into the index once for a reader that goes on where it ended', () => {
    const parts: Uint8Array[] = []
    for (let offset = 0; offset < recordCount;) {
      const bytes = read(offset, 1000)
      parts.push(bytes)
      forEachBatch(bytes, 0, bytes.length, (batch) => (offset = batch.lastOffset + 1))
    }
    expect(parts).to.have.length.above(10)
    expect(Buffer.concat(parts)).to.deep.equal(Buffer.concat(batches))
    expect(indexOpens).to.equal(1)
  })

  it('finds every batch through an index of several pages', () => {
    const disk = new MemoryDisk({ random: new Random(1) })
    const log = newLog(disk, { ...smallConfig, segmentBytes: 1e6, segmentIndexBytes: 1e5, indexIntervalBytes: 1 })
    batches = appendSingles(log, 1200)
    segment = log.segmentFor(0)!
    reader = new SegmentReader(disk)
    expect(disk.sizeOf(segment.path.replace(/log$/, 'index'))).to.be.above(4096)
    for (let offset = 1199; offset >= 0; offset--)
      expect(Buffer.compare(read(offset, 1, 1200), batches[offset]!)).to.equal(0)
  })

  it('ends at the high watermark, though the file holds more', () => {
    expect(Buffer.from(read(45, 1e6, 50))).to.deep.equal(Buffer.concat(batches.slice(45, 50)))
    expect(() => read(50, 1e6, 50)).to.throw('no record batch')
  })
})
