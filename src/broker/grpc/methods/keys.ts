/**
 * KeyService: values by key.
 * Runs on: main. Touches: the key index through the operations.
 */
import type { MessageInitShape } from '@bufbuild/protobuf'
import { encodeUtf8 } from '#core/base/bytes/utf8.js'
import { recordTimeMs } from '#core/base/chaos/true-time.js'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { holdsStreams } from '#core/base/config/topic-kind.js'
import type { TopicImage } from '#core/cluster/metadata/metadata-image.js'
import { placeOf, tokenOf } from '#core/frontend/http/keys/list-keys.js'
import { invalid } from '#core/frontend/validation/problem.js'
import { run } from '#core/frontend/http/run-operation.js'
import { type KeyRecord, keyRecordsIn } from '#core/frontend/keys/key-index.js'
import { Expected } from '#core/frontend/keys/key-query.js'
import { type ListPartition, listTopicKeys } from '#core/frontend/keys/topic-keys.js'
import { getKey, putKey, withKeys } from '#core/frontend/operations/keys.js'
import { partitionForKey } from '#core/storage/log/murmur2.js'
import { RecordBatchBuilder } from '#core/storage/log/record-batch-builder.js'
import { KeyService, type PutKeyRequest, type RecordSchema } from '../generated/streambus.generated.js'
import type { GrpcCall } from '../grpc-call.js'
import { type GrpcMethod, numberOf, unary } from '../method.js'

export const keyMethods: readonly GrpcMethod[] = [
  unary(KeyService.method.getKey, async (call, { topic, key }) => {
    const { partitions } = topicOf(call, 'GetKey', topic)
    const { partitionId } = partitions[partitionForKey(key, partitions.length)]!
    const [record] = keyRecordsIn((await run(call, getKey, { partitionId, key })).batch)
    return record === undefined ? {} : { record: messageOf(record) }
  }),

  unary(KeyService.method.putKey, async (call, { topic, record, condition }) => {
    const { partitions } = topicOf(call, 'PutKey', topic)
    if (record?.key === undefined) throw invalid('the record has no key')
    const { key, value = null, partition = partitionForKey(key, partitions.length) } = record
    const { partitionId } = call.services.partitionNamed(call, topic, partition)
    const timestampMs = numberOf('timestamp_ms', record.timestampMs ?? recordTimeMs(call.services.context.loop))
    const headers = record.headers.map((header) => ({ key: encodeUtf8(header.key), value: header.value ?? null }))
    const builder = new RecordBatchBuilder(256)
    builder.append(key, value, timestampMs, headers)
    const { offset } = await call.storing(
      run(call, putKey, { partitionId, expectedOffset: expectationOf(condition), batch: builder.finish() }),
    )
    return { partition, offset: BigInt(offset) }
  }),

  unary(KeyService.method.listKeys, async (call, { topic, prefix, limit, after }) => {
    const { services } = call
    const { partitions } = topicOf(call, 'ListKeys', topic)
    const list: ListPartition = (partition, page) => {
      const { partitionId } = partitions[partition]!
      return withKeys(services, call, 'ListKeys', partitionId, () =>
        services.keys.of(call).list(partitionId, prefix, page),
      )
    }
    const most = Math.min(limit || 100, fixedLimits.keyPageRecords)
    const { items, next } = await listTopicKeys([...partitions.keys()], list, placeOf(after), most)
    return { records: items.map(({ record }) => messageOf(record)), next: next === undefined ? '' : tokenOf(next) }
  }),
]

function topicOf(call: GrpcCall, message: 'GetKey' | 'PutKey' | 'ListKeys', name: string): TopicImage {
  call.require(message, name)
  const topic = call.services.topicNamed(call, name)
  if (holdsStreams(topic.configs)) throw invalid(`the keys of ${name} are streams; use the calls for streams`)
  return topic
}

function expectationOf(condition: PutKeyRequest['condition']): number {
  if (condition.case === undefined) return Expected.anything
  if (condition.case === 'ifOffset') return numberOf('if_offset', condition.value)
  return condition.value ? Expected.anyValue : Expected.noValue
}

function messageOf({ key, value, headers, timestampMs, offset }: KeyRecord): MessageInitShape<typeof RecordSchema> {
  return {
    key,
    value: value ?? undefined,
    headers: headers.map((header) => ({ key: header.key, value: header.value ?? undefined })),
    timestampMs: BigInt(timestampMs),
    offset: BigInt(offset),
  }
}
