/**
 * A log with gaps between its offsets, as compaction leaves them: opened, read, searched and checked.
 * Runs on: the test process, on a disk in memory.
 */
import { expect } from 'chai'
import { forEachBatch, RecordBatchView, RecordReader } from '#core/storage/log/record-batch.js'
import type { DurablePoint } from '#workers/shared/segmented-log/durable-point.js'
import { SegmentedLog } from '#workers/shared/segmented-log/segmented-log.js'
import { compacted } from '../../support/compaction.js'
import {
  appendSingles,
  damagesOn,
  fileBytes,
  logFolder,
  makeBatch,
  memoryDisk,
  newLog,
  readAll,
  readFrom,
  smallConfig,
} from '../../support/log-fixture.js'
import type { MemoryDisk } from '../../../bench/support/memory-disk.js'

const recordCount = 120
const isKept = (offset: number): boolean => offset % 7 === 3 || offset > 110

interface Compacted {
  readonly disk: MemoryDisk
  readonly point: DurablePoint
  readonly segmentCount: number
}

/** All sealed segments are compacted; their indexes have to be made from them. */
function compactedLog(): Compacted {
  const disk = memoryDisk()
  const log = newLog(disk)
  for (let baseOffset = 0; baseOffset < recordCount; baseOffset += 3) {
    const producer = { id: 1, epoch: 0, sequence: baseOffset }
    log.append([makeBatch({ baseOffset, count: 3, producer })])
  }
  log.syncAll()
  log.close()
  const names = disk.list(logFolder).filter((name) => name.endsWith('.log'))
  for (const name of names.slice(0, -1)) {
    const path = `${logFolder}/${name}`
    const bytes = compacted(fileBytes(disk, path), isKept)
    const file = disk.open(path, 'read-write')
    disk.truncate(file, 0)
    disk.write(file, bytes, 0)
    disk.sync(file)
    disk.close(file)
    for (const kind of ['index', 'timeindex']) disk.remove(path.replace(/log$/, kind))
  }
  return { disk, point: log.durablePoint, segmentCount: names.length }
}

function offsetsIn(bytes: Uint8Array): number[] {
  const offsets: number[] = []
  forEachBatch(bytes, 0, bytes.length, (batch) => {
    const reader = new RecordReader().over(batch)
    while (reader.next()) {
      expect(new TextDecoder().decode(reader.key!)).to.equal(`k${reader.offset}`)
      offsets.push(reader.offset)
    }
  })
  return offsets
}

describe('a log with gaps', () => {
  for (const knows of ['with a recovery point', 'without one'] as const) {
    it(`is opened as it is, ${knows}`, () => {
      const { disk, point, segmentCount } = compactedLog()
      const log = SegmentedLog.open(disk, logFolder, smallConfig, knows === 'without one' ? undefined : point)
      expect([log.endOffset, log.segmentCount, log.recovery.reason]).to.deep.equal([
        recordCount,
        segmentCount,
        undefined,
      ])
      const offsets = offsetsIn(readAll(disk, log))
      const active = Number(
        disk
          .list(logFolder)
          .filter((name) => name.endsWith('.log'))
          .at(-1)!
          .slice(0, 20),
      )
      const expected = Array.from({ length: recordCount }, (_, offset) => offset)
      expect(offsets).to.deep.equal(expected.filter((offset) => offset >= active || isKept(offset)))
      log.syncAll()
      expect(damagesOn(disk)).to.deep.equal([])
    })
  }

  it('gives the next record for an offset or a time without one', () => {
    const { disk, point } = compactedLog()
    const log = SegmentedLog.open(disk, logFolder, smallConfig, point)
    const all = offsetsIn(readAll(disk, log))
    for (let offset = 0; offset < recordCount; offset++) {
      const next = all.find((one) => one >= offset)!
      const [first] = offsetsIn(readFrom(disk, log, offset, 1e6)).filter((one) => one >= offset)
      // A segment may end with a gap.
      if (first !== undefined) expect(first).to.equal(next)
      else expect(new RecordBatchView(readFrom(disk, log, offset, 1)).lastOffset).to.be.within(offset, next - 1)
      // The times of a batch's records begin with 1000 and its first offset.
      const found = log.offsetForTimestamp(1000 + offset)!
      expect(found).to.deep.equal({ offset: next, timestamp: 1000 + next })
    }
  })

  it('knows the sequences of a batch whose records are gone in part', () => {
    const { disk, point } = compactedLog()
    for (const name of disk.list(logFolder)) if (name.endsWith('snapshot')) disk.remove(`${logFolder}/${name}`)
    const log = SegmentedLog.open(disk, logFolder, smallConfig, point)
    // The records 99 and 100 are gone, and all of the two batches behind it.
    const [first] = log.producers.batchesOf(1)
    expect(first).to.deep.equal({
      baseSequence: 99,
      lastSequence: 101,
      baseOffset: 99,
      lastOffset: 101,
      timestamp: 1101,
    })
  })

  it('ends before a gap above the recovery point, where compaction has not been', () => {
    const disk = memoryDisk()
    const log = newLog(disk)
    appendSingles(log, 4)
    log.syncAll()
    const point = log.durablePoint
    log.append([makeBatch({ baseOffset: 4 }), makeBatch({ baseOffset: 6 })])
    log.close()
    const again = SegmentedLog.open(disk, logFolder, smallConfig, point)
    expect([again.endOffset, again.recovery.reason]).to.deep.equal([5, 'starts at offset 6, not 5'])
  })
})
