/**
 * A deleted topic and one made anew under its name, in one image or seen at different times by different shards.
 * Runs on: the test process, shards inline on a disk in memory.
 */
import { expect } from 'chai'
import { topicConfigOf } from '#core/base/config/topic-config.js'
import { MetadataImage, type TopicImage } from '#core/cluster/metadata/metadata-image.js'
import { RecordBatchBuilder } from '#core/storage/log/record-batch-builder.js'
import { PartitionFolders } from '#workers/shared/partition-folders.js'
import { InlineBroker } from '../../../bench/support/inline-shard.js'
import { MemoryDisk, type MemoryDiskOptions } from '../../../bench/support/memory-disk.js'
import { Random } from '../../../bench/support/random.js'

const [firstId, secondId] = ['7'.repeat(32), '8'.repeat(32)]

function topic(topicId: string, partitionId: number): TopicImage {
  const partition = { partition: 0, partitionId, leader: 0, leaderEpoch: 0, replicas: [0], isr: [0] }
  return { topicId, name: 'one', configs: { 'segment.bytes': '65536' }, partitions: [partition] }
}

/** The first topic, or the second in its place, or neither. */
function image(version: number, made: TopicImage | undefined): MetadataImage {
  const deletedTopics = made?.topicId === secondId ? [{ topicId: firstId, version }] : []
  const ids = { clusterId: 'c1'.repeat(16), nextPartitionId: 10, nextProducerId: 1 }
  return new MetadataImage({ version, ...ids, brokers: [], topics: made === undefined ? [] : [made], deletedTopics })
}

function diskWithFolders(random: Random, fault: MemoryDiskOptions['fault'] = () => undefined): MemoryDisk {
  const disk = new MemoryDisk({ random, fault })
  for (const name of ['journals', 'topics']) disk.makeFolder(`/data/${name}`)
  return disk
}

function brokerWith(
  shardCount: number,
  made: TopicImage | undefined,
  random = new Random(5),
  disk = diskWithFolders(random),
): { broker: InlineBroker; disk: MemoryDisk } {
  const options = { disk, random, image: image(1, made), shardCount, journalBytes: 256 * 1024 }
  return { broker: new InlineBroker(options, 1_700_000_000_000), disk }
}

/** Returns the base offset. */
function produce(broker: InlineBroker, partitionId: number): number {
  const builder = new RecordBatchBuilder()
  builder.append(null, new Uint8Array(10), broker.nowMs)
  let offset = Number.NaN
  broker.produce(partitionId, builder.finish().slice(), (answer) => (offset = answer.code === 0 ? answer.offset : -1))
  broker.until(() => !Number.isNaN(offset), 'produce')
  return offset
}

/** Shard 1 hears of the first topic, and shard 0 that the second has replaced it. */
const steps = {
  behind: ({ shards: [, one] }: InlineBroker) =>
    one!.placement.apply(image(2, topic(firstId, 1)), one!.shard, [firstId]),
  ahead: ({ shards: [one] }: InlineBroker) =>
    one!.placement.apply(image(4, topic(secondId, 2)), one!.shard, [firstId, secondId]),
}

/** Both shards hear that the second topic has the name, and a record in it outlives a restart. */
function expectSecondToLast(broker: InlineBroker, disk: MemoryDisk, when: string): void {
  const second = topic(secondId, 2)
  broker.apply(image(4, second))
  expect(broker.failure?.message, when).to.equal(undefined)
  expect(produce(broker, 2), when).to.equal(0)
  broker.stop()
  for (const { placement } of broker.shards) placement.freeDeleted()
  expect(disk.list('/data/topics'), when).to.deep.equal(['one-0'])
  expect(produce(brokerWith(2, second, new Random(6), disk).broker, 2), when).to.equal(1)
}

describe('placement', () => {
  for (const [first, second] of [
    ['behind', 'ahead'],
    ['ahead', 'behind'],
  ] as const) {
    it(`gives a name to one topic when the shard ${second} acts at any moment of the shard ${first}`, () => {
      for (let moment = 0, isReached = true; isReached; moment++) {
        const random = new Random(5)
        let callsLeft = -1
        const disk = diskWithFolders(random, () => {
          if (callsLeft-- === 0) steps[second](broker)
          return undefined
        })
        const { broker } = brokerWith(2, undefined, random, disk)
        callsLeft = moment
        steps[first](broker)
        isReached = callsLeft < 0
        callsLeft = -1
        if (!isReached) steps[second](broker)
        expectSecondToLast(broker, disk, `before call ${moment} of the disk`)
      }
    })
  }

  it('takes no folder from a topic that was on the disk before it was in the image', () => {
    const random = new Random(5)
    const { broker: before, disk } = brokerWith(2, undefined, random)
    before.stop()
    new PartitionFolders(disk, '/data/topics').openOrCreate(firstId, 'one', 0, topicConfigOf({}), undefined).close()
    const { broker } = brokerWith(2, undefined, random, disk)
    broker.apply(image(2, topic(firstId, 1)))
    expect(produce(broker, 1)).to.equal(0)
    steps.ahead(broker)
    expectSecondToLast(broker, disk, 'made anew')
  })

  it('does not wait for a shard whose disk refuses to move a deleted folder', () => {
    const random = new Random(5)
    let refusals = 0
    const disk = diskWithFolders(random, (operation) => (operation === 'rename' && refusals-- > 0 ? 'EIO' : undefined))
    const { broker } = brokerWith(2, topic(firstId, 1), random, disk)
    expect(produce(broker, 1)).to.equal(0)
    refusals = 1
    const [one, other] = [broker.shards[0]!, broker.shards[1]!]
    other.placement.apply(image(4, topic(secondId, 2)), other.shard)
    expect(other.shard.failure?.message).to.match(/EIO/)
    expect(one.placement.apply(image(4, topic(secondId, 2)), one.shard)).to.equal(true)
    expect(produce(broker, 2)).to.equal(0)
  })

  it('takes the end of a topic and the making of another of its name in one image', () => {
    const { broker, disk } = brokerWith(1, topic(firstId, 1))
    expect(produce(broker, 1)).to.equal(0)
    const { placement, shard } = broker.shards[0]!
    expect(placement.apply(image(3, topic(secondId, 2)), shard)).to.equal(true)
    expect(produce(broker, 2)).to.equal(0)
    placement.freeDeleted()
    expect(disk.list('/data/topics')).to.deep.equal(['one-0'])
    broker.stop()
  })

  it('opens no folder in which another shard still has the deleted topic', () => {
    // Partition 1 is shard 1's, partition 2 is shard 0's.
    const { broker, disk } = brokerWith(2, topic(firstId, 1))
    expect(produce(broker, 1)).to.equal(0)
    const [one, other] = [broker.shards[0]!, broker.shards[1]!]
    const next = image(3, topic(secondId, 2))
    expect(one.placement.apply(next, one.shard), 'the folder is not free').to.equal(false)
    expect(produce(broker, 1), 'the other shard has not heard of it').to.equal(1)
    expect(other.placement.apply(next, other.shard)).to.equal(true)
    expect(one.placement.apply(next, one.shard), 'now it is').to.equal(true)
    expect(produce(broker, 2)).to.equal(0)
    // What the other shard removes is the first topic, not the second.
    one.placement.freeDeleted()
    expect(disk.list('/data/topics')).to.have.lengthOf(2)
    other.placement.freeDeleted()
    expect(disk.list('/data/topics')).to.deep.equal(['one-0'])
    expect(produce(broker, 2)).to.equal(1)
    broker.stop()
  })

  it('waits for a shard that has yet to hear of a topic that is already deleted', () => {
    const { broker, disk } = brokerWith(2, undefined)
    const [one, other] = [broker.shards[0]!, broker.shards[1]!]
    const newest = image(4, topic(secondId, 2))
    expect(one.placement.apply(newest, one.shard, [firstId, secondId])).to.equal(false)
    expect(other.placement.apply(image(2, topic(firstId, 1)), other.shard, [firstId])).to.equal(true)
    expect(one.placement.apply(newest, one.shard, []), 'the other is still behind').to.equal(false)
    expect(other.placement.apply(newest, other.shard, [firstId, secondId])).to.equal(true)
    expect(one.placement.apply(newest, one.shard, [])).to.equal(true)
    expectSecondToLast(broker, disk, 'both have heard')
  })

  it('waits for nobody if nothing was deleted', () => {
    const { broker } = brokerWith(2, undefined)
    const { placement, shard } = broker.shards[1]!
    expect(placement.apply(image(2, topic(firstId, 1)), shard, [firstId])).to.equal(true)
    expect(produce(broker, 1)).to.equal(0)
    broker.stop()
  })

  it('moves the folder of a topic away that no image knows', () => {
    const random = new Random(5)
    const { broker: before, disk } = brokerWith(2, undefined, random)
    before.stop()
    new PartitionFolders(disk, '/data/topics').openOrCreate('9'.repeat(32), 'one', 0, topicConfigOf({}), undefined)
    const { broker } = brokerWith(2, undefined, random, disk)
    const other = broker.shards[1]!
    expect(other.placement.apply(image(2, topic(firstId, 1)), other.shard, [firstId])).to.equal(true)
    expect(produce(broker, 1)).to.equal(0)
    broker.stop()
  })
})
