/**
 * Damage to a batch's base offset, which no checksum covers: every reader reports it, and none takes it for a gap.
 * Runs on: the test process, on a disk in memory.
 */
import { mkdtempSync, rmSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { expect } from 'chai'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { forEachBatch, type RecordBatchView, RecordReader } from '#core/storage/log/record-batch.js'
import { writeSegment } from '#workers/archive/chunk-cache.js'
import { scrub } from '#workers/jobs/scrub.js'
import { SegmentReader } from '#workers/read/segment-reader.js'
import { createDisk, type Disk } from '#workers/shared/disk.js'
import { writeWhole } from '#workers/shared/segmented-log/replaced-files.js'
import { SegmentedLog } from '#workers/shared/segmented-log/segmented-log.js'
import { CompactingTopic } from '../../support/compacting-topic.js'
import {
  appendSingles,
  damagesOn,
  fileBytes,
  logFolder,
  makeBatch,
  memoryDisk,
  newLog,
  readFrom,
  smallConfig,
} from '../../support/log-fixture.js'

function write(disk: Disk, path: string, position: number, bytes: Uint8Array): void {
  const file = disk.open(path, 'read-write')
  disk.write(file, bytes, position)
  disk.close(file)
}

/** Moves each batch of the folder by each distance in turn, and repairs it after `check`. */
function withEachDamage(disk: Disk, folder: string, check: (offset: number, what: string) => void): void {
  for (const name of disk.list(folder).filter((one) => one.endsWith('.log'))) {
    const path = `${folder}/${name}`
    const bytes = fileBytes(disk, path)
    forEachBatch(bytes, 0, bytes.length, ({ baseOffset, position }) => {
      for (const distance of [-2, -1, 1, 2, 64]) {
        const field = Buffer.alloc(8)
        field.writeBigInt64BE(BigInt(baseOffset + distance))
        write(disk, path, position, field)
        check(baseOffset, `offset ${baseOffset} moved by ${distance}`)
      }
      write(disk, path, position, bytes.subarray(position, position + 8))
    })
  }
}

/** Each record's value is its offset. */
function expectTrueOffsets(batch: RecordBatchView): void {
  for (const records = new RecordReader().over(batch); records.next();)
    expect(records.value![0]).to.equal(records.offset)
}

/** Each reads from `offset`, and returns where to continue. */
const readers: Record<string, (disk: Disk, log: SegmentedLog, offset: number) => number> = {
  'a consumer'(disk, log, offset) {
    const bytes = readFrom(disk, log, offset, 250)
    forEachBatch(bytes, 0, bytes.length, (batch) => {
      expectTrueOffsets(batch)
      offset = batch.lastOffset + 1
    })
    return offset
  },
  'a copy or a coordinator'(_disk, log, offset) {
    log.readFrom(offset, (batch) => {
      expectTrueOffsets(batch)
      offset = batch.lastOffset + 1
      return true
    })
    return offset
  },
}

function plainLog() {
  const disk = memoryDisk()
  const log = newLog(disk, { ...smallConfig, segmentBytes: 1000 })
  appendSingles(log, 25)
  log.syncAll()
  return { disk, log }
}

/** Compaction leaves batches with a gap before them, behind them, on both sides and on neither. */
function compactedLog(kept: readonly number[]) {
  const topic = new CompactingTopic(1)
  for (let offset = 0; offset < 24; offset++) {
    topic.write([[kept.includes(offset) ? `own-${offset}` : 'shared', String.fromCharCode(offset)]])
  }
  topic.age(2)
  topic.compact()
  expect(topic.read().map(({ offset }) => offset)).to.deep.equal([...kept, 23])
  return { topic, disk: topic.disk, log: topic.broker.shards[0]!.shard.partitions.get(topic.partitionId)!.log }
}

describe("damage to a batch's base offset", () => {
  const logs = {
    'a log without gaps': plainLog,
    'a compacted log': () => compactedLog([0, 5, 9, 10, 11, 13, 20]),
    'a compacted log that begins with a gap': () => compactedLog([3, 4, 8, 22]),
    'a log that was compacted without entries beside its gaps, after a scrub'() {
      const { disk, log } = compactedLog([0, 5, 9, 10, 11, 13, 20])
      const path = log.segmentFor(0)!.path.replace(/log$/, 'index')
      const entries = fileBytes(disk, path)
      writeWhole(disk, path, entries.subarray(8, 16))
      expect(scrub(disk, '/data', Infinity)).to.deep.include({ segments: 1, damages: [] })
      expect(fileBytes(disk, path)).to.deep.equal(entries)
      return { disk, log }
    },
  }
  for (const [kind, make] of Object.entries(logs)) {
    for (const [who, read] of Object.entries(readers)) {
      it(`stops ${who} in ${kind}`, () => {
        const { disk, log } = make()
        const readOn = (offset: number): void => void (offset < log.endOffset && readOn(read(disk, log, offset)))
        readOn(0)
        withEachDamage(disk, log.folder, (offset, what) => {
          for (const start of [0, offset]) expect(() => readOn(start), what).to.throw(StreamBusError, '.log')
        })
      })
    }
  }

  it('stops a consumer in a tiered chunk, whose cached file other users cannot read', () => {
    const [disk, cache, first] = [createDisk(), mkdtempSync(`${tmpdir()}/streambus-cache-`), 5e9]
    const bytes = Buffer.concat([0, 5, 6, 20].map((offset) => makeBatch({ baseOffset: first + offset })))
    const path = writeSegment(`${cache}/1`, bytes)
    const read = (offset: number): number => {
      const reader = new SegmentReader(disk)
      const wanted = { offset, maxBytes: 4096, endPosition: bytes.length, endOffset: 0, highWatermark: 2 * first }
      try {
        return reader.read(reader.find(path, 1, wanted), new DataView(new ArrayBuffer(4096)), 0)
      } finally {
        for (const nowMs of [0, 1e4, 2e4]) reader.tidy(nowMs)
      }
    }
    try {
      expect([path, `${cache}/1`].map((one) => statSync(one).mode & 0o007)).to.deep.equal([0, 0])
      expect(read(first)).to.equal(bytes.length)
      withEachDamage(disk, `${cache}/1`, (offset, what) => expect(() => read(offset), what).to.throw(StreamBusError))
    } finally {
      rmSync(cache, { recursive: true })
    }
  })

  it('gives no wrong offset for a time', () => {
    const { disk, log } = plainLog()
    withEachDamage(disk, logFolder, (offset, what) => {
      expect(() => log.offsetForTimestamp(1000 + offset), what).to.throw(StreamBusError, '.log')
    })
  })

  it('is not made permanent by compaction', () => {
    const { topic, disk, log } = compactedLog([0, 5, 9])
    const { path } = log.segmentFor(0)!
    const second = new DataView(fileBytes(disk, path).buffer).getInt32(8) + 12
    write(disk, path, second + 7, Uint8Array.of(7))
    topic.write([['shared', 'new']])
    topic.age(2)
    topic.compact()
    expect(topic.warnings.join()).to.include(`${path}: the record batch at byte ${second} has a damaged base offset`)
  })

  it('is blamed on the segment by the scrubber', () => {
    const { disk, log } = plainLog()
    const { path } = log.segmentFor(0)!
    write(disk, path, 7, Uint8Array.of(1))
    expect(damagesOn(disk)).to.deep.equal([{ path, position: 0, what: 'has a damaged base offset' }])
  })

  it('ends a log without a recovery point before that batch', () => {
    for (let offset = 0; offset < 25; offset++) {
      const { disk, log } = plainLog()
      const { path, baseOffset } = log.segmentFor(offset)!
      log.close()
      let position = 0
      for (let one = baseOffset; one < offset; one++) position += makeBatch({ baseOffset: one }).length
      write(disk, path, position + 7, Uint8Array.of(offset + 1))
      const { endOffset, recovery } = SegmentedLog.open(disk, logFolder, smallConfig, undefined)
      expect(endOffset).to.equal(offset)
      expect(recovery.reason).to.include('offset')
    }
  })

  it('is not suspected where only the index is wrong', () => {
    const { disk, log } = plainLog()
    const path = log.segmentFor(0)!.path.replace(/log$/, 'index')
    const listed = fileBytes(disk, path)[3]!
    write(disk, path, 3, Uint8Array.of(listed + 1))
    for (let offset = 0; offset < 25; offset++) expect(readers['a consumer']!(disk, log, offset)).to.be.above(offset)
  })
})
