/**
 * Scripts that write and read records.
 * Runs on: the test process. Touches: the player's broker.
 */
import { defaultFetchRequestFetchPartition } from '#core/wire/kafka/messages.generated.js'
import { BatchAttribute, BatchLayout } from '#core/storage/log/record-batch.js'
import { produceRequest, requestFrame } from '../../support/kafka-client.js'
import type { Player } from './player.js'
import { batchOf, type BatchShape, Topic } from './topic.js'

export async function produce(player: Player): Promise<void> {
  const topic = await Topic.create(player, 'plain', 2, { 'max.message.bytes': '2000' })
  for (let count = 0; count < 6; count++) {
    await topic.produce(`batch ${count}`, { attributes: player.random.below(2) }, { acks: player.random.pick([-1, 1]) })
  }
  await topic.produce('epoch and sequence without a producer', { producerEpoch: 0, sequence: 0 }, { at: { index: 1 } })
  await topic.fetch('epoch and sequence without a producer', 0, { at: { partition: 1 } })
  await topic.produce('acks=2', {}, { acks: 2 })
  await topic.produce('no topics', {}, { topicData: [] })
  await topic.produce('unknown partition', {}, { at: { index: 2 } })
  await topic.produce('negative partition', {}, { at: { index: -1 } })
  await new Topic(player, 'missing').produce('unknown topic')
  await new Topic(player, '__consumer_offsets').produce('internal topic', {}, { versions: [3, 12] })
  await topic.produce('too large', { records: [{ value: { text: 'x'.repeat(2000) } }] })
  await topic.produce('large until compressed', { records: [{ value: { text: 'x'.repeat(9000) } }], attributes: 1 })
  const partitionData = [0, 7, 1].map((index) => ({ index, records: batchOf(player) }))
  await topic.produce('good and bad partitions', {}, { topicData: [{ ...topic.both, partitionData }] })
  const client = await player.connect()
  client.socket.write(requestFrame('Produce', { ...produceRequest(topic.name, batchOf(player)), acks: 0 }, 9))
  await client.produce(topic.name, batchOf(player))
  await topic.fetch('all')

  const compacted = await Topic.create(player, 'compacted', 1, { 'cleanup.policy': 'compact' })
  await compacted.produce('no key', { records: [{ key: { text: 'k' } }, {}] })
  await compacted.produce('no key, compressed', { records: [{}], attributes: 1 })
  await compacted.produce('empty key', { records: [{ key: { text: '' } }] })
  const packed = await Topic.create(player, 'packed', 1, { 'compression.type': 'gzip' })
  await packed.produce('topic with a codec')
  await packed.fetch('topic with a codec')
}

export async function damage(player: Player): Promise<void> {
  const sound = () => batchOf(player, { count: 3 })
  const cases: Record<string, BatchShape | Uint8Array> = {
    'no bytes': Buffer.alloc(0),
    'no records': { count: 0 },
    'two batches': Buffer.concat([sound(), sound()]),
    'cut short': sound().subarray(0, -5),
    'wrong checksum': sound().fill(1, BatchLayout.crcAt, BatchLayout.attributesAt),
    'magic 1': sound().fill(1, BatchLayout.magicAt, BatchLayout.crcAt),
    'magic 3': sound().fill(3, BatchLayout.magicAt, BatchLayout.crcAt),
    'base offset 5': { change: (batch) => batch.writeInt32BE(5, 4) },
    'wrong count': { count: 3, change: (batch) => batch.writeInt32BE(2, BatchLayout.recordCountAt) },
    'wrong offset delta': { records: [{}, { offsetDelta: 5 }] },
    'wrong record length': { records: [{ length: (right) => right + 1 }, {}] },
    'negative header count': { records: [{ headerCount: -1 }] },
    'marked as append time': { attributes: BatchAttribute.logAppendTime },
    'control batch': { attributes: BatchAttribute.control },
    'unknown codec': { attributes: 6 },
    'not gzip': { change: (batch) => batch.writeInt16BE(1, BatchLayout.attributesAt) },
    'negative sequence': { producerId: 1e9, producerEpoch: 0, sequence: -1 },
  }
  const topic = await Topic.create(player, 'damaged')
  for (const [title, batch] of Object.entries(cases)) await topic.produce(title, batch)
  const other = await Topic.create(player, 'corrected')
  await other.produce('leader epoch 5', { change: (batch) => batch.writeInt32BE(5, BatchLayout.leaderEpochAt) })
  await other.fetch('leader epoch 5')
}

export async function timestamps(player: Player): Promise<void> {
  const { baseMs, random } = player
  const forever = { 'retention.ms': '-1' }
  const cases: Record<string, BatchShape> = {
    'no timestamp': { timestamps: [-1, -1] },
    'before 1970': { timestamps: [-5000] },
    zero: { timestamps: [0] },
    falling: { timestamps: [baseMs + 30, baseMs + 20, baseMs + 10] },
    'wrong largest': { change: (batch) => batch.writeBigInt64BE(7n, BatchLayout.maxTimestampAt) },
    tomorrow: { timestamps: [baseMs, baseMs + 86_400_000] },
  }
  const odd = await Topic.create(player, 'odd', Object.keys(cases).length, forever)
  for (const [index, [title, batch]] of Object.entries(cases).entries()) {
    await odd.produce(title, batch, { at: { index } })
    await odd.fetch(title, 0, { at: { partition: index } })
    await odd.listOffset(`${title}, from 0`, 0, { at: { partitionIndex: index } })
    await odd.listOffset(`${title}, largest`, -3, { at: { partitionIndex: index }, versions: [7] })
  }
  const strict = await Topic.create(player, 'strict', 1, { 'message.timestamp.before.max.ms': '1000' })
  await strict.produce('too old', { count: 2 })
  await strict.produce('none where old ones are refused', { timestamps: [-1] })

  const topic = await Topic.create(player, 'searched')
  for (const timestamp of [-1, -2, 0]) await topic.listOffset(`${timestamp} when empty`, timestamp)
  await topic.listOffset('largest when empty', -3, { versions: [7] })
  for (let count = 0; count < 6; count++) await topic.produce(`batch ${count}`, { attributes: random.below(2) })
  for (let count = 0; count < 6; count++) await topic.listOffset(`time ${count}`, baseMs + random.below(1100))
  const firstVersions = { '-1': 1, '-2': 1, '-3': 7, '-4': 8, '-5': 9, '-6': 11 }
  for (const [special, low] of Object.entries(firstVersions)) {
    await topic.listOffset(special, Number(special), { versions: [low] })
    if (low > 1) await topic.listOffset(`${special} too early`, Number(special), { versions: [1, low - 1] })
  }
  await topic.listOffset('-7', -7)
  await topic.listOffset('unknown partition', -1, { at: { partitionIndex: 1 } })
  await topic.listOffset('future leader epoch', -1, { at: { currentLeaderEpoch: 9 }, versions: [4] })
  await new Topic(player, 'missing').listOffset('unknown topic', -1)
}

export async function appendTime(player: Player): Promise<void> {
  const topic = await Topic.create(player, 'stamped', 1, { 'message.timestamp.type': 'LogAppendTime' })
  await topic.produce('plain')
  await topic.produce('compressed', { attributes: 1 })
  await topic.produce('tomorrow', { timestamps: [player.baseMs + 86_400_000] })
  await topic.produce('no timestamp', { timestamps: [-1] })
  await topic.fetch('all')
  await topic.listOffset('after the times of the producer', player.baseMs + 5000)
}

export async function idempotence(player: Player): Promise<void> {
  const topic = await Topic.create(player, 'once', 2)
  const init = { transactionalId: null, transactionTimeoutMs: 60_000 }
  const { producerId } = await player.ask('InitProducerId', 'first', init)
  const at = (sequence: number, producerEpoch = 0) => ({
    producerId,
    producerEpoch,
    sequence,
    timestamps: [player.baseMs, player.baseMs + 1],
  })
  for (let sequence = 0; sequence < 14; sequence += 2) await topic.produce(`sequence ${sequence}`, at(sequence))
  await topic.produce('the last again', at(12))
  await topic.produce('the fifth last again', at(4))
  await topic.produce('the first again', at(0))
  await topic.produce('overlap', at(13))
  await topic.produce('gap', at(20))
  await topic.produce('new epoch, not from 0', at(14, 1))
  await topic.produce('new epoch', at(0, 1))
  await topic.produce('old epoch', at(14))
  await topic.describeProducers('one', [0, 1, 2])
  await new Topic(player, 'missing').describeProducers('unknown topic')
  await topic.fetch('all')
  await topic.produce('unknown producer, empty partition', at(6), { at: { index: 1 } })
  const other = await player.ask('InitProducerId', 'again', { ...init, producerId, producerEpoch: 1 }, [3])
  await topic.produce('unknown producer', { ...at(2 ** 31 - 2), producerId: other.producerId })
  await topic.produce('sequence wraps', { ...at(0), producerId: other.producerId })
  await player.ask('InitProducerId', 'id without epoch', { ...init, producerId }, [3])
}

export async function fetch(player: Player): Promise<void> {
  const topic = await Topic.create(player, 'read', 2)
  await topic.fetch('empty', 0, { maxWaitMs: 10 })
  for (let count = 0; count < 8; count++) await topic.produce(`${count}`, { count: 3 }, { at: { index: count % 2 } })
  for (const isolationLevel of [0, 1]) {
    for (const offset of [0, player.random.between(1, 11), 12, 13, -1]) {
      await topic.fetch(`offset ${offset}, isolation ${isolationLevel}`, offset, { isolationLevel })
    }
  }
  await topic.fetch('one byte for the partition', 4, { at: { partitionMaxBytes: 1 } })
  await topic.fetch('some bytes', 0, { at: { partitionMaxBytes: player.random.between(100, 800) } })
  await topic.fetch('no bytes', 0, { maxBytes: 0 })
  await topic.fetch('more than there is', 0, { minBytes: 1e6, maxWaitMs: 10 })
  await topic.fetch('unknown partition', 0, { at: { partition: 2 } })
  await topic.fetch('right leader epoch', 9, { at: { currentLeaderEpoch: 0 }, versions: [9] })
  await topic.fetch('future leader epoch', 9, { at: { currentLeaderEpoch: 9 }, versions: [9] })
  await topic.fetch('no topics', 0, { topics: [] })
  await topic.fetch('new session', 9, { sessionEpoch: 0, versions: [7] })
  await topic.fetch('unknown session', 0, { sessionId: 7, sessionEpoch: 3, versions: [7] })
  await new Topic(player, 'missing').fetch('unknown topic')
  for (const [maxBytes, partitionMaxBytes] of [
    [1, 1e6],
    [1e6, 1],
  ] as const) {
    const partitions = [1, 0].map((partition) => ({
      ...defaultFetchRequestFetchPartition(),
      partition,
      partitionMaxBytes,
    }))
    const topics = [{ topic: topic.name, topicId: topic.topicId, partitions }]
    await topic.fetch(`two partitions, ${maxBytes} and ${partitionMaxBytes} bytes`, 0, { maxBytes, topics })
  }
  for (const [title, partition, leaderEpoch] of [
    ['current', 0, 0],
    ['future', 0, 9],
    ['none', 0, -1],
    ['unknown partition', 2, 0],
  ] as const) {
    const partitions = [{ partition, leaderEpoch, currentLeaderEpoch: -1 }]
    await player.ask('OffsetForLeaderEpoch', title, { replicaId: -1, topics: [{ topic: topic.name, partitions }] })
  }
}

export async function deleteRecords(player: Player): Promise<void> {
  const topic = await Topic.create(player, 'trimmed')
  const trim = (title: string, offset: number, { name } = topic, partitionIndex = 0) =>
    player.ask('DeleteRecords', title, {
      timeoutMs: 30_000,
      topics: [{ name, partitions: [{ partitionIndex, offset }] }],
    })
  await trim('empty', 0)
  for (let count = 0; count < 3; count++) await topic.produce(`${count}`, { count: 3 })
  await trim('within a batch', 4)
  await topic.fetch('deleted', 3)
  await topic.fetch('the first that is left', 4)
  await topic.listOffset('the start', -2)
  await topic.listOffset('a deleted time', 0)
  await topic.produce('afterwards', { count: 1 })
  await trim('backwards', 1)
  await trim('beyond the end', 11)
  await trim('negative', -2)
  await trim('unknown partition', 0, topic, 1)
  await trim('unknown topic', 0, new Topic(player, 'missing'))
  await trim('compacted', 0, await Topic.create(player, 'compacted', 1, { 'cleanup.policy': 'compact' }))
  await trim('all', -1)
  await topic.listOffset('the start after all', -2)
  await topic.listOffset('a time after all', 0)
  await topic.fetch('after all', 10)
}
