/**
 * A shard starts before its logs are open, and answers as if they were.
 * Runs on: the test process, shards inline on a disk in memory.
 */
import { expect } from 'chai'
import { errorTable } from '#core/base/errors/error-table.js'
import { RecordBatchBuilder } from '#core/storage/log/record-batch-builder.js'
import { MetadataImage, type TopicImage } from '#core/cluster/metadata/metadata-image.js'
import { EarlySettling } from '#workers/shard/early-settling.js'
import { ExtentIndex } from '#workers/shard/extent-index.js'
import { type Answer, InlineBroker } from '../../../bench/support/inline-shard.js'
import { MemoryDisk } from '../../../bench/support/memory-disk.js'
import { Random } from '../../../bench/support/random.js'

const count = 80
const last = count - 1
const [latest, earliest] = [-1, -2]
const startMs = 1_700_000_000_000

function topicOf(digit: string, firstId: number, configs: Record<string, string> = {}): TopicImage {
  const row = { leader: 0, leaderEpoch: 0, replicas: [0], isr: [0] }
  const partitions = Array.from({ length: count }, (_, at) => ({ ...row, partition: at, partitionId: firstId + at }))
  return { topicId: digit.repeat(32), name: 't', configs, partitions }
}

function imageOf(version: number, topic: TopicImage): MetadataImage {
  const deletedTopics = topic.topicId.startsWith('1') ? [] : [{ topicId: '1'.repeat(32), version }]
  const ids = { clusterId: 'c1'.repeat(16), nextPartitionId: 1000, nextProducerId: 1 }
  return new MetadataImage({ version, ...ids, brokers: [], topics: [topic], deletedTopics })
}

describe('unopened partitions', () => {
  let disk: MemoryDisk
  let random: Random
  let broker: InlineBroker

  function start(image: MetadataImage, shardCount = 1): void {
    broker = new InlineBroker({ disk, random, image, shardCount, journalBytes: 1 << 20, maxOpenedAtOnce: 0 }, startMs)
  }

  function ask(send: (done: (answer: Answer) => void) => void): Answer {
    let answer: Answer | undefined
    send((given) => (answer = given))
    broker.until(() => answer !== undefined, 'an answer')
    return answer!
  }

  function produce(partitionId: number): Answer {
    const builder = new RecordBatchBuilder()
    builder.append(null, new Uint8Array(10), broker.nowMs)
    return ask((done) => broker.produce(partitionId, builder.finish().slice(), done))
  }

  const offsetOf = (partitionId: number, which: number) => ask((done) => broker.listOffsets(partitionId, which, done))
  const shard = () => broker.shards[0]!.shard
  const openAll = () => broker.until(() => broker.shards.every((one) => one.shard.unopened.size === 0), 'all are open')

  /** Leaves a folder with a record in each partition. */
  function fill(image: MetadataImage): void {
    start(image)
    for (let partitionId = 0; partitionId < count; partitionId++) produce(partitionId)
  }

  beforeEach(() => {
    random = new Random(1)
    disk = new MemoryDisk({ random })
    disk.nowMs = () => startMs
    for (const name of ['journals', 'topics']) disk.makeFolder(`/data/${name}`)
  })

  it('are opened out of turn for a request, which gets the true offsets', () => {
    const image = imageOf(1, topicOf('1', 0))
    fill(image)
    produce(last)
    ask((done) => broker.deleteRecords(last, 1, done))
    broker.stop()
    start(image)
    expect(shard().partitions.size).to.equal(0)
    let end: Answer | undefined
    broker.listOffsets(last, latest, (answer) => (end = answer))
    broker.turnAt(startMs)
    expect(end).to.deep.equal({ code: 0, offset: 2 })
    expect(shard().partitions.size, 'a turn opens few').to.equal(16)
    expect(offsetOf(last, earliest).offset).to.equal(1)
  })

  it('keep unsynced records that neither the journal nor the recovery point knows', () => {
    const image = imageOf(1, topicOf('1', 0, { flush: 'os' }))
    fill(image)
    disk.restartProcess()
    start(image)
    expect(produce(last)).to.deep.equal({ code: 0, offset: 1 })
  })

  it('keep their recovery points through a run that never opens them, so a missing folder is still found', () => {
    const image = imageOf(1, topicOf('1', 0))
    fill(image)
    broker.stop()
    start(image)
    produce(0)
    broker.stop()
    expect(shard().unopened.has(last)).to.equal(true)
    disk.removeFolder(`/data/topics/t-${last}`)
    start(image)
    broker.until(() => shard().unopened.size === 0, 'the damage is found without a request')
    expect(broker.failure?.message).to.equal(`/data/topics/t-${last} is missing; it held offsets 0 to 0`)
    expect(offsetOf(last, latest).code).to.equal(errorTable.KAFKA_STORAGE_ERROR.code)
    expect(disk.exists(`/data/topics/t-${last}`)).to.equal(false)
  })

  it('get the configuration that holds when they are opened', () => {
    start(imageOf(1, topicOf('1', 0)))
    broker.apply(imageOf(2, topicOf('1', 0, { 'retention.ms': '5000' })))
    openAll()
    expect(shard().partitions.get(last)!.config.retentionMs).to.equal(5000)
  })

  it('give up their folders before another shard takes the names', () => {
    const image = imageOf(1, topicOf('1', 0))
    fill(image)
    broker.stop()
    start(image, 2)
    // The odd first id puts each name on the other shard.
    broker.apply(imageOf(2, topicOf('2', 101)))
    openAll()
    for (let at = 0; at < count; at++) expect(produce(101 + at)).to.deep.equal({ code: 0, offset: 0 })
    expect(offsetOf(last, latest).code).to.equal(errorTable.UNKNOWN_TOPIC_ID.code)
  })

  it('expire by retention once they are open, a few in each turn', () => {
    const image = imageOf(1, topicOf('1', 0, { 'retention.ms': '1000' }))
    fill(image)
    broker.stop()
    start(image)
    openAll()
    const logs = () => Array.from(shard().partitions.values(), ({ log }) => log)
    shard().applyRetention(startMs + 3_600_000)
    expect(logs().filter(({ segmentCount }) => segmentCount === 2).length).to.be.within(1, 32)
    broker.until(() => logs().every(({ durablePoint }) => durablePoint.position === 0), 'all are sealed')
    shard().applyRetention(startMs + 3_600_000)
    broker.until(() => logs().every(({ baseOffset }) => baseOffset === 1), 'their first segments are deleted')
  })
})

describe('early settling', () => {
  function logsWith(unsettled: number): Map<number, { isSettled: boolean; extents: ExtentIndex }> {
    return new Map(
      Array.from({ length: 8192 }, (_, id) => {
        const extents = new ExtentIndex()
        if (id < unsettled) extents.push(0, 1, 100 * (unsettled - 1 - id), 100, 0, 0)
        return [id, { isSettled: id >= unsettled, extents }]
      }),
    )
  }

  it('leaves a few logs alone, and takes the oldest of many', () => {
    const journal = { committedPosition: 1e6 }
    expect(new EarlySettling(logsWith(4095), journal).nextRound(0)).to.equal(undefined)
    const round = new EarlySettling(logsWith(4096), journal).nextRound(0)
    expect(round).to.deep.equal({ endPosition: 204_800, isFarBehind: false })
  })

  it('rests after it has gone through all logs', () => {
    const early = new EarlySettling(logsWith(8192), { committedPosition: 1e6 })
    const roundsAt = (nowMs: number) => Array.from({ length: 9 }, () => early.nextRound(nowMs)).filter(Boolean).length
    expect([0, 1000, 30_000].map(roundsAt)).to.deep.equal([5, 0, 1])
  })
})
