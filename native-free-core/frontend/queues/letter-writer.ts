/**
 * Stores the dead letters and marks that a coordinator has ordered. Letters have the headers of our consumers' letters,
 * and Kafka's. Every job must end, so a letter that is refused for its content is stored without it.
 * Runs on: main. Touches: the topics' records (reads), the dead-letter topic.
 */
import { recordTimeMs } from '#core/base/chaos/true-time.js'
import { queueLimits } from '#core/base/config/queue-limits.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { TopicImage } from '#core/cluster/metadata/metadata-image.js'
import type { Asked, Letter, LetterOrder } from '#core/coordinators/share/messages.js'
import type { RecordReader } from '#core/storage/log/record-batch.js'
import { RecordBatchBuilder } from '#core/storage/log/record-batch-builder.js'
import {
  isDroppedFromLetter,
  isLetterHeader,
  isRefusalOfContent,
  type LetterOrigin,
  omission,
  queueLetterHeaders,
} from '#core/wire/protocol/dead-letter-headers.js'
import { keepLetters } from '../admission/letter-topics.js'
import { wholeBatch } from '../admission/write-rules.js'
import { brokerAccount } from '../fair/account.js'
import type { BaseServices } from '../front-end-services.js'
import { brokerCaller } from '../groups/broker-caller.js'
import { produceOwnBatch } from '../requests/own-batch.js'
import { isDamage } from './failed-jobs.js'
import {
  bareRecord,
  copyOf,
  type Draft,
  emptyRecord,
  markRecord,
  partitionIdAt,
  type Place,
  placeIn,
  withHeaders,
} from './letter-records.js'

const broker = { account: brokerAccount }
/** Each letter is a batch of its own, so that one which is refused holds up no other. This many bytes go at once. */
const windowBytes = 1 << 20
const problemCharacters = 300

/** Never rejects. */
export function writeLetters(
  services: BaseServices,
  order: LetterOrder,
): Promise<Pick<Asked<'lettersStored'>, 'stored' | 'problem'>> {
  return new LetterWriter(services, order).writeAll()
}

class LetterWriter {
  private readonly services: BaseServices
  private readonly order: LetterOrder
  private sizeBytes = 0

  constructor(services: BaseServices, order: LetterOrder) {
    this.services = services
    this.order = order
  }

  async writeAll() {
    const { services, order } = this
    const stored: number[] = []
    let problem = ''
    const fail = (error: unknown): void => {
      problem = StreamBusError.from(error).message.slice(0, problemCharacters)
    }
    // Letters don't wait for the metadata. After a failure, the next order tries again.
    keepLetters(services, brokerCaller, order.topic).catch(() => {})
    const writes: Promise<unknown>[] = []
    for (const [index, letter] of order.letters.entries()) {
      try {
        const { written } = letter.mark === null ? await this.beginLetter(letter) : this.beginMark(letter, letter.mark)
        writes.push(written.then(() => stored.push(index), fail))
      } catch (error) {
        fail(error)
      }
      if (this.sizeBytes < windowBytes) continue
      await Promise.all(writes.splice(0))
      this.sizeBytes = 0
    }
    await Promise.all(writes)
    return { stored, problem }
  }

  private beginMark(letter: Letter, mark: NonNullable<Letter['mark']>) {
    const topic = this.services.context.cluster.image().topicByName(mark.topic)
    // The letter is gone with its topic.
    if (topic?.partitions[mark.partition] === undefined) return { written: Promise.resolve() }
    const place = { topic, partition: mark.partition }
    const draft = markRecord(place, this.originOf(letter, mark.timestampMs), mark.coveredOffset)
    return { written: this.writeBare(place, draft) }
  }

  /** Resolves once the record is read, so that letters are written in their order. */
  private async beginLetter(letter: Letter) {
    const { services, order } = this
    const target = services.context.cluster.image().topicByName(order.topic)
    if (target === undefined) {
      throw new StreamBusError('UNKNOWN_TOPIC_OR_PARTITION', `topic ${order.topic} doesn't exist; create it`)
    }
    const { partitionId } = this.sourceOf(letter).partitions[letter.partition]!
    let record: RecordReader | undefined
    try {
      record = await services.queues.cache.recordAt(partitionId, letter.offset, broker)
    } catch (thrown) {
      const error = StreamBusError.from(thrown)
      if (!isDamage(error)) throw error
      return { written: this.writeWithout(placeIn(target, null, letter.partition), letter, -1, error) }
    }
    const timestampMs = record?.timestamp ?? -1
    const reason = record === undefined ? `${letter.reason} (the topic has deleted its record)` : letter.reason
    const headers = this.headersOf({ ...letter, reason }, timestampMs)
    const copy = order.copiesRecord ? record : undefined
    const place = placeIn(target, copy?.key ?? null, letter.partition)
    const isDropped = (name: string): boolean => isDroppedFromLetter(name) || isLetterHeader(name)
    const written =
      copy === undefined
        ? this.writeBare(place, withHeaders(emptyRecord, headers))
        : this.writeChecked(place, withHeaders(copyOf(copy, isDropped), headers))
    return {
      written: written.catch((thrown: unknown) => {
        const error = StreamBusError.from(thrown)
        if (!isRefusalOfContent(error)) throw error
        return this.writeWithout(place, letter, timestampMs, error)
      }),
    }
  }

  private async writeWithout(place: Place, letter: Letter, timestampMs: number, cause: StreamBusError) {
    const write = (reason: string, why: string) =>
      this.writeBare(place, bareRecord(place, [...this.headersOf({ ...letter, reason }, timestampMs), omission(why)]))
    try {
      await write(letter.reason, cause.message)
    } catch (error) {
      if (!isRefusalOfContent(StreamBusError.from(error))) throw error
      await write(letter.reason.slice(0, queueLimits.shortReasonCharacters), cause.name)
    }
  }

  private headersOf(letter: Letter, timestampMs: number): [string, string][] {
    return queueLetterHeaders(this.originOf(letter, timestampMs), letter.attempts, letter.reason)
  }

  private originOf(letter: Letter, timestampMs: number): LetterOrigin {
    const { partition, offset } = letter
    return { topic: this.sourceOf(letter).name, partition, offset, timestampMs, group: this.order.group }
  }

  private sourceOf({ topicId, partition }: Letter): TopicImage {
    const source = this.services.context.cluster.image().topicById(topicId)
    if (source?.partitions[partition] !== undefined) return source
    throw new StreamBusError('UNKNOWN_TOPIC_ID', 'its topic is unknown')
  }

  private async writeChecked(place: Place, draft: Draft): Promise<unknown> {
    const { services } = this
    const partitionId = partitionIdAt(place)
    const send = (bytes: Uint8Array) => produceOwnBatch(services, partitionId, bytes)
    return services.schemaChecks.write(broker, partitionId, this.batchOf(place, draft), send)
  }

  /** A record without content has nothing that a schema could describe. */
  private async writeBare(place: Place, draft: Draft): Promise<unknown> {
    return produceOwnBatch(this.services, partitionIdAt(place), this.batchOf(place, draft))
  }

  private batchOf({ topic }: Place, { key, value, headers }: Draft): Uint8Array {
    const { admission, context } = this.services
    const builder = new RecordBatchBuilder(0)
    this.sizeBytes += builder.append(key, value, recordTimeMs(context.loop), headers)
    const batch = builder.finish()
    admission.requireWritable({ kind: 'produce', topic, principal: undefined, batch: wholeBatch(batch) })
    return batch
  }
}
