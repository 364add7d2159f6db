/**
 * Writes a member's dead letters, and recognises those that were sent back, in the form that our client uses.
 * Runs on: main. Touches: the shards through the call, with the caller's rights.
 */
import { create, toBinary } from '@bufbuild/protobuf'
import { recordTimeMs } from '#core/base/chaos/true-time.js'
import type { TopicImage } from '#core/cluster/metadata/metadata-image.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { keepLetters } from '#core/frontend/admission/letter-topics.js'
import { rowOf } from '#core/frontend/auth/authorize.js'
import {
  bareRecord,
  copyOf,
  type Draft,
  partitionIdAt,
  placeIn,
  withHeaders,
} from '#core/frontend/queues/letter-records.js'
import { fetchOnce } from '#core/frontend/reads/fetch-once.js'
import { RecordBatchView, type RecordReader } from '#core/storage/log/record-batch.js'
import { RecordBatchBuilder } from '#core/storage/log/record-batch-builder.js'
import {
  isDroppedFromLetter,
  isRefusalOfContent,
  letterFactsOf,
  letterHeaders,
  letterTopicConfigs,
  omission,
} from '#core/wire/protocol/dead-letter-headers.js'
import { OriginSchema } from '../generated/streambus.generated.js'
import type { GrpcCall } from '../grpc-call.js'
import { ensureTopic, entriesOf } from '../methods/admin.js'
import { openBatch } from '../records/open-batch.js'
import type { SentBack } from '../records/write-records.js'
import type { Failure } from './member-host.js'

export class DeadLetters {
  readonly topic: string
  private readonly call: GrpcCall
  private readonly group: string
  private last: Promise<unknown> = Promise.resolve()

  constructor(call: GrpcCall, topic: string, group: string) {
    this.call = call
    this.topic = topic
    this.group = group
  }

  /** Creates the topic if it is missing. */
  async prepare(): Promise<void> {
    const configs = entriesOf(letterTopicConfigs)
    await ensureTopic(this.call, { name: this.topic, partitions: 1, replicationFactor: -1, configs })
    const { services } = this.call
    // A member without this right fails when it has a letter to store.
    if (services.admission.rights.allows(this.call, rowOf('KeepDeadLetters'), this.topic))
      await keepLetters(services, this.call, this.topic)
  }

  /** Resolves with false if the record has been deleted meanwhile. Letters go one by one, to bound their memory. */
  store(source: TopicImage, failure: Failure): Promise<boolean> {
    const store = (): Promise<boolean> => this.storeNow(source, failure)
    return (this.last = this.last.then(store, store))
  }

  /** Returns undefined unless the letter was sent back to this group. */
  sentBack(letter: RecordReader): SentBack | undefined {
    const facts = letterFactsOf(letter.headers)
    if (facts?.againGroup !== this.group) return undefined
    const { topic, partition, offset, timestampMs } = facts
    const place = { topic, partition: wholeOf(partition) >>> 0, offset: BigInt(wholeOf(offset)) }
    return { origin: toBinary(OriginSchema, create(OriginSchema, place)), timestampMs: wholeOf(timestampMs) }
  }

  private async storeNow(source: TopicImage, { partition, offset, attempts, reason }: Failure): Promise<boolean> {
    const { call, group } = this
    await this.prepare()
    const record = await this.read(source, partition, offset)
    if (record === undefined) return false
    // A letter that fails again keeps its origin.
    const earlier = source.name === this.topic ? letterFactsOf(record.headers) : undefined
    const origin = earlier ?? { topic: source.name, partition, offset, timestampMs: record.timestamp }
    const texts = letterHeaders({ ...origin, group }, attempts, reason)
    const place = placeIn(call.services.topicNamed(call, this.topic), record.key, partition)
    const write = ({ key, value, headers }: Draft): Promise<number> => {
      const builder = new RecordBatchBuilder(0)
      builder.append(key, value, recordTimeMs(call.services.context.loop), headers)
      return call.produce(partitionIdAt(place), builder.finish())
    }
    await write(withHeaders(copyOf(record, isDroppedFromLetter), texts)).catch((thrown: unknown) => {
      const error = StreamBusError.from(thrown)
      if (!isRefusalOfContent(error)) throw error
      return write(bareRecord(place, [...texts, omission(error.message)]))
    })
    return true
  }

  private async read(
    { name, partitions }: TopicImage,
    partition: number,
    offset: number,
  ): Promise<RecordReader | undefined> {
    const { router } = this.call.services.context
    const { partitionId } = partitions[partition]!
    const bytes = await fetchOnce(router, partitionId, offset, 1).catch(async (error: unknown) => {
      if (offset >= (await this.call.services.questions.describe(partitionId)).logStartOffset) throw error
    })
    if (bytes === undefined) return undefined
    if (bytes.length === 0)
      throw new StreamBusError('NOT_LEADER_OR_FOLLOWER', `this copy of ${name}-${partition} is behind`)
    const reader = await openBatch(this.call, new RecordBatchView(bytes), `${name}-${partition}`)
    while (reader?.next()) if (reader.offset === offset) return reader
    return undefined
  }
}

/** Any producer can write a letter's headers. */
function wholeOf(fact: number): number {
  return Number.isSafeInteger(fact) && fact >= 0 ? fact : 0
}
