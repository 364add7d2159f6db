/**
 * An upload reads each byte once, and only a backlog pays for it.
 * Runs on: the test process.
 */
import { statSync } from 'node:fs'
import { expect } from 'chai'
import { emptyEntry } from '#core/archive/catalog.js'
import { topicConfigOf } from '#core/base/config/topic-config.js'
import { RecordBatchBuilder } from '#core/storage/log/record-batch-builder.js'
import { Objects } from '#workers/archive/objects.js'
import { PartitionUpload } from '#workers/archive/partition-upload.js'
import { openStore } from '#workers/archive/stores/open-store.js'
import { temporaryFolder } from '../../support/temporary-folder.js'

describe('the upload of a large gain', () => {
  let folder: string
  beforeEach(() => (folder = temporaryFolder()))

  for (const isBacklog of [true, false]) {
    it(`reads each batch once, and ${isBacklog ? 'paces a backlog' : 'never pauses for new records'}`, async () => {
      const batches = Array.from({ length: 100 }, (_, offset) => {
        const builder = new RecordBatchBuilder()
        builder.append(null, Buffer.alloc(100_000, offset), 1)
        return Buffer.from(builder.finish()).fill(offset, 7, 8)
      })
      const [offsets, prices]: number[][] = [[], []]
      const read = async (_id: number, offset: number) => {
        offsets.push(offset, offset + 1)
        return Buffer.concat(batches.slice(offset, offset + 2))
      }
      const objects = new Objects(openStore(folder, 'archiveUrl', undefined, statSync(folder).dev), undefined)
      const round: any = {
        logs: { read },
        objects,
        number: 1,
        timeMs: 1,
        throttle: async (bytes) => prices.push(bytes),
      }
      const cut: any = { start: 0, stable: 100, end: 100, highWatermark: 100, cleanOffset: 0, leaderEpoch: 0 }
      const partition = { partitionId: 0, config: topicConfigOf({}), cut, archiveStart: -1 }
      const upload = new PartitionUpload(round, partition, isBacklog ? emptyEntry : { ...emptyEntry, leaderEpoch: 0 })
      await upload.run(() => false)
      const stored = Buffer.concat(await Promise.all(upload.entry.chunks.map((row) => objects.payload(row))))
      expect(stored.equals(Buffer.concat(batches))).to.equal(true)
      expect(offsets).to.deep.equal([...batches.keys()])
      expect(prices.reduce((sum, price) => sum + price, 0)).to.be.closeTo(isBacklog ? stored.length : 0, 100)
      expect(Math.max(...prices)).to.be.at.most(128 << 10)
    })
  }
})
