/**
 * Topics with very many partitions: neither their creation nor their deletion holds up a shard, or fills the disk.
 * Runs on: the test process, a shard inline on a disk in memory.
 */
import { expect } from 'chai'
import { RecordBatchBuilder } from '#core/storage/log/record-batch-builder.js'
import { MetadataImage } from '#core/cluster/metadata/metadata-image.js'
import { InlineBroker } from '../../../bench/support/inline-shard.js'
import { MemoryDisk } from '../../../bench/support/memory-disk.js'
import { Random } from '../../../bench/support/random.js'

function imageWith(version: number, partitionCount: number): MetadataImage {
  const partitions = Array.from({ length: partitionCount }, (_, partition) => {
    const partitionId = version * 10_000 + partition
    return { partition, partitionId, leader: 0, leaderEpoch: 0, replicas: [0], isr: [0] }
  })
  const topic = { topicId: String(version % 10).repeat(32), name: `topic${version}`, configs: {}, partitions }
  return new MetadataImage({
    version,
    clusterId: 'c1'.repeat(16),
    brokers: [],
    topics: partitionCount === 0 ? [] : [topic],
    nextPartitionId: 1e6,
    nextProducerId: 1,
    deletedTopics: [],
  })
}

const builder = new RecordBatchBuilder()

describe('a topic with many partitions', () => {
  it('is created and deleted a few partitions at a time, and leaves a limited number of folders', () => {
    const random = new Random(1)
    const disk = new MemoryDisk({ random })
    for (const name of ['journals', 'topics']) disk.makeFolder(`/data/${name}`)
    const options = { disk, random, image: imageWith(1, 0), shardCount: 1, journalBytes: 1 << 20 }
    const broker = new InlineBroker(options, 1_700_000_000_000)
    const { placement, shard } = broker.shards[0]!

    function follow(image: MetadataImage): void {
      for (let isDone = false; !isDone;) {
        const before = shard.partitions.size
        isDone = placement.apply(image, shard)
        expect(Math.abs(shard.partitions.size - before)).to.be.at.most(32)
        broker.turn()
      }
    }

    for (let version = 2; version < 6; version += 2) {
      follow(imageWith(version, 600))
      broker.until(() => shard.unopened.size === 0, 'all are open')
      expect(shard.partitions.size).to.equal(600)
      follow(imageWith(version + 1, 0))
    }
    expect(disk.list('/data/topics').length).to.be.within(500, 1001)
    while (!placement.freeDeleted());
    expect(disk.list('/data/topics')).to.deep.equal([])
    broker.stop()
  })

  it('needs no open files while nobody writes to it, also after a restart', () => {
    const random = new Random(1)
    const disk = new MemoryDisk({ random })
    for (const name of ['journals', 'topics']) disk.makeFolder(`/data/${name}`)
    const image = imageWith(1, 300)
    const ids = image.topics[0]!.partitions.map(({ partitionId }) => partitionId)
    const openSegments = (): string[] => disk.openPaths.filter((path) => path.includes('/topics/'))
    const start = (): InlineBroker =>
      new InlineBroker({ disk, random, image, shardCount: 1, journalBytes: 1 << 20 }, 1_700_000_000_000)

    function produceToAll(broker: InlineBroker): void {
      const codes: number[] = []
      for (const id of ids) {
        builder.reset()
        builder.append(null, new Uint8Array(100), broker.nowMs)
        broker.produce(id, builder.finish().slice(), ({ code }) => codes.push(code))
        if (id % 10 === 0) broker.turn()
      }
      broker.until(() => codes.length === ids.length, 'every answer')
      expect(codes.filter((code) => code !== 0)).to.deep.equal([])
    }

    function settle({ shards }: InlineBroker, until: () => void): void {
      const { shard, files } = shards[0]!
      shard.settler.settleUpTo(shard.journal.committedPosition)
      until()
      // Files with records that are not synced stay open, and no others.
      expect(openSegments().length).to.be.at.most(ids.length)
      // Those that were used since the last look, and then these.
      for (let look = 0; look < 2; look++) while (!files.closeIdle());
      expect(openSegments()).to.deep.equal([])
    }

    for (let life = 1; life <= 3; life++) {
      const broker = start()
      const { shard, files } = broker.shards[0]!
      expect(openSegments().length).to.be.at.most(4)
      produceToAll(broker)
      settle(broker, () => broker.until(() => shard.journal.usedBytes === 0, 'everything is settled'))
      expect(files.count).to.equal(0)
      for (const id of ids) expect(shard.partitions.get(id)!.log.endOffset).to.equal(life)
      broker.stop()
    }
  })
})
