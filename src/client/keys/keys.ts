/**
 * Reads and writes single keys of a topic with a key index. Pages load this file when they first use a key.
 * Runs on: main thread of clients, browsers. Touches: the connection.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { keyRecordsIn } from '#core/frontend/keys/key-index.js'
import { partitionForKey } from '#core/storage/log/murmur2.js'
import { RecordBatchBuilder } from '#core/storage/log/record-batch-builder.js'
import {
  Api,
  type PartitionInfo,
  readGetKeyResponse,
  readPutKeyResponse,
  writeGetKeyRequest,
  writePutKeyRequest,
} from '#core/wire/protocol/codecs.generated.js'
import type { OptionNames } from '../check-options.js'
import type { CallOptions } from '../connection.js'
import type { KeyEntry, PutOptions } from '../key-types.js'
import { Slots } from '../slots.js'
import { type BytesLike, bytesOrNull, headersToBytes } from '../text-bytes.js'
import type { KeySource } from './key-source.js'
import { repeatAboveQuota } from './repeat-above-quota.js'
import { endSpan, findTracing } from '../trace-context.js'

export { liveMap } from './live-map.js'

const putNames: OptionNames<PutOptions> = { ifOffset: 1, signal: 1 }
const noCondition = -1
const mustBeAbsent = -2
/** Half the number of requests that the broker accepts from one connection. Further calls are queued. */
const maxRequests = 128
const slotsByClient = new WeakMap<object, Slots>()

export function getEntry<Value, Key>(
  source: KeySource<Value, Key>,
  given: Key,
  options: CallOptions = {},
): Promise<KeyEntry<Value> | undefined> {
  return atKey(source, given, options, async (key, { partition, partitionId }) => {
    const { batch } = await source.client.connection.request(
      {
        api: Api.GetKey,
        write: (writer) => writeGetKeyRequest(writer, { partitionId, key }),
        read: readGetKeyResponse,
        isRepeatable: true,
      },
      options,
    )
    const [record] = keyRecordsIn(batch)
    if (record === undefined) return undefined
    await source.codecs.value.prepare?.(record.value)
    const value = source.decodeOne('value', source.codecs.value, { partition, ...record })
    return { value, offset: record.offset, timestampMs: record.timestampMs }
  })
}

/** Never retried, because a repeat could undo someone else's write or report a conflict with itself. */
export function put<Value, Key>(
  source: KeySource<Value, Key>,
  given: Key,
  value: BytesLike | null,
  options: PutOptions = {},
): Promise<{ offset: number }> {
  source.client.connection.checkOptions('put()', options, putNames)
  const { ifOffset, signal } = options
  // An offset that turns out to be undefined must not make the write unconditional.
  if ('ifOffset' in options && ifOffset !== null && !(Number.isSafeInteger(ifOffset) && ifOffset! >= 0)) {
    throw new StreamBusError('USAGE', `ifOffset is ${ifOffset}; use an entry's offset, or null for a new key`)
  }
  const expectedOffset = ifOffset === null ? mustBeAbsent : (ifOffset ?? noCondition)
  return atKey(source, given, options, (key, { partitionId, partition }) => {
    const { connection } = source.client
    const record = { topic: source.name, value: bytesOrNull(value) }
    const tracing = findTracing()
    const traced = tracing && connection.platform.withSendSpan?.(record, tracing)
    const builder = new RecordBatchBuilder(256)
    builder.append(key, record.value, Date.now(), headersToBytes(traced?.headers))
    const request = { partitionId, expectedOffset, batch: builder.finish() }
    const send = () =>
      connection.request(
        {
          api: Api.PutKey,
          write: (writer) => writePutKeyRequest(writer, request),
          read: readPutKeyResponse,
          isRepeatable: false,
        },
        { signal },
      )
    let stored = send()
    // oxlint-disable-next-line no-unused-labels -- The bundles for browsers leave this statement out.
    nodeOnly: stored = repeatAboveQuota(connection, `${partitionId} ${key.join()}`, stored, send)
    const end = traced?.[endSpan]
    if (end !== undefined) stored.then(({ offset }) => end(undefined, partition, offset), end)
    return stored
  })
}

async function atKey<Value, Key, Result>(
  source: KeySource<Value, Key>,
  given: Key,
  options: CallOptions,
  ask: (key: Uint8Array, partition: PartitionInfo) => Promise<Result>,
): Promise<Result> {
  const key = bytesOrNull(source.encodeOne('key', source.codecs.key, given))
  if (key === null) throw new StreamBusError('USAGE', 'the key is missing')
  const { client, name } = source
  const slots = slotsByClient.get(client) ?? new Slots(maxRequests)
  slotsByClient.set(client, slots)
  await slots.take()
  try {
    return await client.topics.use(name, options, ({ partitions }) =>
      ask(key, partitions[partitionForKey(key, partitions.length)]!),
    )
  } finally {
    slots.giveBack()
  }
}
