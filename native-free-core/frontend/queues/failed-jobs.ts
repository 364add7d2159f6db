/**
 * Finds the records that dead letters stand for in their original topic.
 * Runs on: main. Touches: the topic's records (reads).
 */
import { hasDelays } from '#core/base/config/topic-config.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { TopicImage } from '#core/cluster/metadata/metadata-image.js'
import type { FoundRange } from '#core/coordinators/share/messages.js'
import { isDelayed, keyHashOf } from '#core/storage/log/delayed-record.js'
import type { RecordReader } from '#core/storage/log/record-batch.js'
import type { BaseServices } from '../front-end-services.js'
import type { PartitionState } from '../shards/shard-queries.js'
import type { QueueCaller } from './queues.js'

/** A job as its dead letter names it. */
export interface FailedJob {
  readonly partition: number
  readonly offset: number
  /** Undefined matches any. */
  readonly timestampMs: number | undefined
}

/** Whether a record can't be read, however often it is tried. */
export function isDamage({ name }: StreamBusError): boolean {
  return name === 'SEGMENT_DAMAGED' || name === 'CORRUPT_MESSAGE' || name === 'UNSUPPORTED_COMPRESSION_TYPE'
}

export class FailedJobs {
  private readonly services: BaseServices
  private readonly caller: QueueCaller
  private readonly topic: TopicImage
  private readonly states = new Map<number, PartitionState>()

  /** The caller may read the topic. */
  constructor(services: BaseServices, caller: QueueCaller, topic: TopicImage) {
    this.services = services
    this.caller = caller
    this.topic = topic
  }

  /** Resolves with undefined if the topic no longer has the record, or has it only damaged. */
  async recordOf({ partition, offset, timestampMs }: FailedJob): Promise<RecordReader | undefined> {
    const { services, caller, states } = this
    const partitionId = this.topic.partitions[partition]?.partitionId
    if (partitionId === undefined || !Number.isSafeInteger(offset)) return undefined
    if (!states.has(partition)) states.set(partition, await services.questions.of(caller).describe(partitionId))
    const { logStartOffset, lastStableOffset } = states.get(partition)!
    if (offset < logStartOffset) return undefined
    // This broker's copy may be behind, and only the leader can say that the record doesn't exist.
    if (offset >= lastStableOffset && offset >= (await services.questions.of(caller).stableEnd(partitionId))) {
      return undefined
    }
    const record = await services.queues.cache.recordAt(partitionId, offset, caller).catch((error: unknown) => {
      if (!isDamage(StreamBusError.from(error))) throw error
      return undefined
    })
    // A recreated topic has other records at the same offsets.
    return timestampMs === undefined || record?.timestamp === timestampMs ? record : undefined
  }

  async rangeOf(job: FailedJob): Promise<FoundRange | undefined> {
    const record = await this.recordOf(job)
    if (record === undefined) return undefined
    const facts = { keyHash: keyHashOf(record), isDelayed: hasDelays(this.topic.configs) && isDelayed(record) }
    return { offset: job.offset, count: 1, isBatch: false, timeMs: record.timestamp, ...facts }
  }
}
