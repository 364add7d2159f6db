/**
 * A topic of a script, with the requests that scripts make most, and seeded batches.
 * Runs on: the test process. Touches: the player's broker.
 */
import { gzipSync } from 'node:zlib'
import * as kafka from '#core/wire/kafka/messages.generated.js'
import { crc32cOf } from '#core/storage/log/crc32c.js'
import { BatchLayout } from '#core/storage/log/record-batch.js'
import { batchAround, type RawRecord, recordsOf } from '../../support/faulty-batches.js'
import type { Player, Versions } from './player.js'

export interface BatchShape {
  readonly count?: number
  readonly records?: readonly RawRecord[]
  /** One for each record. */
  readonly timestamps?: readonly number[]
  /** The lowest three bits name the codec. With 1, the records are compressed. */
  readonly attributes?: number
  readonly producerId?: number
  readonly producerEpoch?: number
  readonly sequence?: number
  /** Runs before the checksum is computed. */
  readonly change?: (batch: Buffer) => unknown
}

export function batchOf({ random, baseMs }: Player, shape: BatchShape = {}): Buffer {
  const length = shape.records?.length ?? shape.count ?? random.between(1, 5)
  const timestamps = shape.timestamps ?? Array.from({ length }, () => baseMs + random.below(1000))
  const text = () => ({ text: random.hex(random.below(40)) })
  const records = timestamps.map((timestamp, index) => ({
    timestampDelta: timestamp - timestamps[0]!,
    ...(shape.records?.[index] ?? {
      key: text(),
      value: random.chance(0.2) ? { text: '', length: -1 } : text(),
      headers: Array.from({ length: random.below(3) }, () => ({ name: text(), value: text() })),
    }),
  }))
  const { attributes = 0, producerId = -1, producerEpoch = -1, sequence = -1 } = shape
  const body = (attributes & 7) === 1 ? gzipSync(recordsOf(records)) : recordsOf(records)
  const times = { baseTimestamp: timestamps[0] ?? -1, maxTimestamp: Math.max(-1, ...timestamps) }
  const batch = Buffer.from(batchAround(body, { count: records.length, codec: attributes, ...times }))
  batch.writeBigInt64BE(BigInt(producerId), BatchLayout.producerIdAt)
  batch.writeInt16BE(producerEpoch, BatchLayout.producerEpochAt)
  batch.writeInt32BE(sequence, BatchLayout.baseSequenceAt)
  shape.change?.(batch)
  batch.writeUInt32BE(crc32cOf(batch, BatchLayout.attributesAt), BatchLayout.crcAt)
  return batch
}

export function creatable(name: string, numPartitions = 1, entries: Record<string, string | null> = {}) {
  const configs = Object.entries(entries).map(([key, value]) => ({ name: key, value }))
  return { name, numPartitions, replicationFactor: 1, assignments: [], configs }
}

type Options<Request, Partition> = Partial<Request> & {
  readonly at?: Partial<Partition>
  readonly versions?: Versions
}

export class Topic {
  readonly player: Player
  readonly name: string
  readonly topicId: string

  /** Without an id, the topic doesn't exist. */
  constructor(player: Player, name: string, topicId = 'ab'.repeat(16)) {
    this.player = player
    this.name = name.startsWith('__') ? name : player.prefix + name
    this.topicId = topicId
  }

  static async create(player: Player, name: string, partitions = 1, configs: Record<string, string> = {}) {
    const answer = await player.send('CreateTopics', { topics: [creatable(player.prefix + name, partitions, configs)] })
    const { errorCode, errorMessage, topicId } = answer!.topics[0]!
    if (errorCode !== 0) throw new Error(`${name} was not created: ${errorMessage}`)
    player.normaliser.nameId(topicId, name)
    return new Topic(player, name, topicId)
  }

  /** For requests that name a topic in some versions, and give its id in others. */
  get both(): { name: string; topicId: string } {
    return { name: this.name, topicId: this.topicId }
  }

  produce(
    title: string,
    batch: BatchShape | Uint8Array = {},
    { at, versions = [3], ...fields }: Options<kafka.ProduceRequest, { index: number }> = {},
  ) {
    const records = batch instanceof Uint8Array ? batch : batchOf(this.player, batch)
    const topicData = [{ ...this.both, partitionData: [{ index: 0, records, ...at }] }]
    return this.player.ask('Produce', title, { acks: -1, timeoutMs: 30_000, topicData, ...fields }, versions)
  }

  fetch(
    title: string,
    fetchOffset = 0,
    { at, versions, ...fields }: Options<kafka.FetchRequest, kafka.FetchRequestFetchPartition> = {},
  ) {
    const partitions = [
      { ...kafka.defaultFetchRequestFetchPartition(), partitionMaxBytes: 1 << 20, fetchOffset, ...at },
    ]
    const topics = [{ topic: this.name, topicId: this.topicId, partitions }]
    return this.player.ask('Fetch', title, { minBytes: 1, topics, ...fields }, versions)
  }

  listOffset(
    title: string,
    timestamp: number,
    {
      at,
      versions,
      ...fields
    }: Options<kafka.ListOffsetsRequest, { partitionIndex: number; currentLeaderEpoch: number }> = {},
  ) {
    const topics = [{ name: this.name, partitions: [{ partitionIndex: 0, currentLeaderEpoch: -1, timestamp, ...at }] }]
    return this.player.ask('ListOffsets', title, { replicaId: -1, timeoutMs: 30_000, topics, ...fields }, versions)
  }

  describeProducers(title: string, partitionIndexes = [0]) {
    return this.player.ask('DescribeProducers', title, { topics: [{ name: this.name, partitionIndexes }] })
  }

  /** For OffsetCommit and TxnOffsetCommit. */
  offsets(committedOffset: number, fields: { partitionIndex?: number; committedMetadata?: string | null } = {}) {
    const partition = { partitionIndex: 0, committedOffset, committedLeaderEpoch: 0, committedMetadata: '', ...fields }
    return [{ ...this.both, partitions: [partition] }]
  }

  fetchOffsets(title: string, groupId: string, { versions, ...fields }: Options<kafka.OffsetFetchRequest, never> = {}) {
    const topics = fields.topics === null ? null : [{ ...this.both, partitionIndexes: [0, 1] }]
    const groups = [{ groupId, memberId: null, memberEpoch: -1, topics }]
    return this.player.ask('OffsetFetch', title, { groupId, topics, groups, ...fields }, versions)
  }
}
