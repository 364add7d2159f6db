/**
 * Stores the dead letters that a coordinator has ordered. They have the headers of our consumers' letters, and Kafka's.
 * Runs on: main. Touches: the topics' records (reads), the dead-letter topic.
 */
import { encodeUtf8 } from '#core/base/bytes/utf8.js'
import { recordTimeMs } from '#core/base/chaos/true-time.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { TopicImage } from '#core/cluster/metadata/metadata-image.js'
import type { Asked, Letter, LetterOrder } from '#core/coordinators/share/messages.js'
import { delayHeader } from '#core/storage/log/delayed-record.js'
import { partitionForKey } from '#core/storage/log/murmur2.js'
import { RecordBatchBuilder } from '#core/storage/log/record-batch-builder.js'
import { deadLetterPrefix, kafkaLetterPrefix } from '#core/wire/protocol/dead-letter-headers.js'
import { keepLetters } from '../admission/letter-topics.js'
import { wholeBatch } from '../admission/write-rules.js'
import { brokerAccount } from '../fair/account.js'
import type { BaseServices } from '../front-end-services.js'
import { brokerCaller } from '../groups/broker-caller.js'
import { produceOwnBatch } from '../requests/own-batch.js'

const broker = { account: brokerAccount }
/** Each letter is a batch of its own, so that one which is refused holds up no other. This many bytes go at once. */
const windowBytes = 1 << 20

/** Never rejects. */
export async function writeLetters(
  services: BaseServices,
  order: LetterOrder,
): Promise<Pick<Asked<'lettersStored'>, 'stored' | 'problem'>> {
  const stored: number[] = []
  let problem = ''
  const fail = (error: unknown): void => void (problem = StreamBusError.from(error).message.slice(0, 300))
  const topic = services.context.cluster.image().topicByName(order.topic)
  if (topic === undefined) return { stored, problem: `topic ${order.topic} doesn't exist; create it` }
  // Letters don't wait for the metadata. After a failure, the next order tries again.
  keepLetters(services, brokerCaller, topic.name).catch(() => {})
  let [writes, sizeBytes] = [[] as Promise<unknown>[], 0]
  for (const [index, letter] of order.letters.entries()) {
    try {
      const { partitionId, batch } = await batchOf(services, order, letter, topic)
      services.admission.requireWritable({ kind: 'produce', topic, principal: undefined, batch: wholeBatch(batch) })
      const write = services.schemaChecks.write(broker, partitionId, batch, (bytes) =>
        produceOwnBatch(services, partitionId, bytes),
      )
      writes.push(write.then(() => stored.push(index), fail))
      sizeBytes += batch.length
    } catch (error) {
      fail(error)
    }
    if (sizeBytes < windowBytes) continue
    await Promise.all(writes)
    ;[writes, sizeBytes] = [[], 0]
  }
  await Promise.all(writes)
  return { stored, problem }
}

async function batchOf(
  services: BaseServices,
  { group, copiesRecord }: LetterOrder,
  letter: Letter,
  target: TopicImage,
) {
  const { cluster, loop } = services.context
  const { partition, offset, attempts } = letter
  const source = cluster.image().topicById(letter.topicId)
  const sourceId = source?.partitions[partition]?.partitionId
  if (source === undefined || sourceId === undefined)
    throw new StreamBusError('UNKNOWN_TOPIC_ID', 'its topic is unknown')
  const record = await services.queues.cache.recordAt(sourceId, offset, broker)
  const reason = record === undefined ? `${letter.reason} (the topic has deleted its record)` : letter.reason
  const copy = copiesRecord ? record : undefined
  const place = { topic: source.name, partition, offset, group }
  const ours = { ...place, 'timestamp-ms': record?.timestamp ?? -1, attempts, reason }
  const kafkas = { ...place, 'delivery.count': attempts, message: reason }
  const isOwn = (key: string): boolean =>
    key === delayHeader || key.startsWith(deadLetterPrefix) || key.startsWith(kafkaLetterPrefix)
  const headers = [
    ...(copy?.headers ?? []).filter(({ key }) => !isOwn(key)),
    ...Object.entries(ours).map(([name, fact]) => ({ key: deadLetterPrefix + name, value: encodeUtf8(String(fact)) })),
    ...Object.entries(kafkas).map(([name, fact]) => ({
      key: kafkaLetterPrefix + name,
      value: encodeUtf8(String(fact)),
    })),
  ].map(({ key, value }) => ({ key: encodeUtf8(key), value }))
  const key = copy?.key ?? null
  const { length } = target.partitions
  const builder = new RecordBatchBuilder(0)
  builder.append(key, copy?.value ?? null, recordTimeMs(loop), headers)
  const { partitionId } = target.partitions[key === null ? partition % length : partitionForKey(key, length)]!
  return { partitionId, batch: builder.finish() }
}
