/**
 * Where retention lets a tiered partition begin, also with pages, and with chunks that 0.18 wrote.
 * Runs on: the test process. Touches: a store in memory.
 */
import { expect } from 'chai'
import { emptyEntry, type PartitionEntry, type Row } from '#core/archive/catalog.js'
import { topicConfigOf } from '#core/base/config/topic-config.js'
import { unheld } from '#core/coordinators/common/holds.js'
import { RecordBatchBuilder } from '#core/storage/log/record-batch-builder.js'
import { gapCopies } from '#workers/archive/batches.js'
import { sealBatches } from '#workers/archive/blob-format.js'
import { Objects } from '#workers/archive/objects.js'
import { tieredStartOf } from '#workers/archive/tiered-retention.js'

describe('the retention of a tiered partition', () => {
  const stored = new Map<string, Buffer>()
  const store = {
    put: async (key: string, parts: Uint8Array[]) => void stored.set(key, Buffer.concat(parts)),
    get: async (key: string) => stored.get(key),
  }
  const objects = new Objects(store, undefined)

  function chunk(baseOffset: number, endOffset: number, fields: Partial<Row> = {}): Row {
    return { name: 'objects/1-0', baseOffset, endOffset, sizeBytes: 1000, maxTimeMs: 0, records: 1, ...fields }
  }

  function startOf(configs: Record<string, string>, rows: Partial<PartitionEntry>, nowMs = 0, more = {}) {
    const entry = { ...emptyEntry, ...rows }
    const config = topicConfigOf({ 'remote.storage.enable': 'true', 'retention.ms': '-1', ...configs })
    const cut = {
      start: [...entry.pages, ...entry.chunks].at(-1)!.endOffset,
      heldOffset: unheld,
      heldMs: unheld,
      ...more,
    }
    return tieredStartOf(objects, { config, cut, archiveStart: entry.start }, entry, nowMs)
  }

  describe('by size', () => {
    const limit = { 'retention.bytes': '2000' }
    const chunks = [chunk(0, 10), chunk(10, 20), chunk(20, 30)]

    it('does not count the segments that have left the log, but are still on the disk', async () => {
      expect(await startOf(limit, { chunks }, 0, { sizeBytes: 3000 })).to.equal(10)
    })

    it('keeps its limit in a page whose offsets are spread unevenly', async () => {
      const pages = [await objects.putPage(1, [...chunks, chunk(30, 1e9)])]
      for (const start of [0, 10, 15, 20]) expect(await startOf(limit, { pages, start })).to.equal(20)
    })

    it('counts the tail, but not what a chunk has replaced of it', async () => {
      expect(await startOf(limit, { chunks, chunkedEnd: 30, tail: [chunk(25, 31), chunk(31, 40)] })).to.equal(20)
    })
  })

  describe('by time', () => {
    const limit = { 'retention.ms': '100' }
    const untimed = new RecordBatchBuilder()
    untimed.append(null, null, -1)

    /** 0.18 stored neither counts nor the times of uploads. */
    async function oldChunk(batches: Uint8Array[]): Promise<Row> {
      const { name } = await objects.put(1, sealBatches(batches, undefined))
      return chunk(0, 10, { name, maxTimeMs: -1, records: undefined })
    }

    const startsAt = (times: number[], rows: Partial<PartitionEntry>) =>
      Promise.all(times.map((nowMs) => startOf(limit, rows, nowMs)))

    it('goes by the latest of the records, the markers, and the upload', async () => {
      for (const field of ['maxTimeMs', 'markerMs', 'untimedMs', 'uploadedMs']) {
        const chunks = [chunk(0, 10, { [field]: 500 })]
        expect(await startsAt([-Infinity, 600, 601], { chunks }), field).to.deep.equal([0, 0, 10])
      }
    })

    it('keeps the chunks that a queue needs', async () => {
      const rows = { chunks: [chunk(0, 10), chunk(10, 20), chunk(20, 30, { maxTimeMs: 50 })] }
      const holds = [{}, { heldOffset: 19 }, { heldMs: 50 }]
      expect(await Promise.all(holds.map((hold) => startOf(limit, rows, 1000, hold)))).to.deep.equal([30, 10, 20])
    })

    it('passes a chunk of 0.18 that has no records', async () => {
      const chunks = [await oldChunk(gapCopies(0, 10, 0)), chunk(10, 20), chunk(20, 30, { maxTimeMs: 500 })]
      expect(await startOf(limit, { chunks, tailSinceMs: 500 }, 501)).to.equal(20)
    })

    it('counts the untimed records of 0.18 from the next upload whose time is known', async () => {
      const old = await oldChunk([untimed.finish()])
      const chunks = [old, chunk(10, 20), chunk(20, 30, { uploadedMs: 500 }), chunk(30, 40, { uploadedMs: 590 })]
      expect(await startsAt([600, 601], { chunks, tailSinceMs: 590 })).to.deep.equal([0, 30])
      const pages = [await objects.putPage(1, chunks)]
      expect(await startsAt([600, 601], { pages, tailSinceMs: 590 })).to.deep.equal([0, 30])
      expect(await startsAt([600, 601], { chunks: [old], tailSinceMs: 500 })).to.deep.equal([0, 10])
      expect(await startsAt([601], { chunks: [old] })).to.deep.equal([0])
    })

    it("takes a chunk of 0.18 that can't be read for one with untimed records", async () => {
      const chunks = [chunk(0, 10, { maxTimeMs: -1, records: undefined })]
      expect(await startsAt([600, 601], { chunks, tailSinceMs: 500 })).to.deep.equal([0, 10])
    })
  })
})
