/**
 * Messages about the keys of a topic with a key index: GetKey, PutKey and ListKeys.
 * Runs on: main. Touches: the key index through FrontEndServices.
 */
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { keyIndexModeOf } from '#core/base/config/topic-config.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { holdsFlowState } from '#core/base/config/topic-tables.js'
import { type KeyIndex, type LatestRecord, noIndex } from '../keys/key-index.js'
import { noBytes } from '../keys/key-query.js'
import type { PartitionPlace, TopicImage } from '#core/cluster/metadata/metadata-image.js'
import * as codecs from '#core/wire/protocol/codecs.generated.js'
import { rowOf } from '../auth/authorize.js'
import type { Caller } from '../requests/caller.js'
import type { FrontEndServices } from '../front-end-services.js'
import type { Operation } from './operation.js'
import { wholeBatch } from '../admission/write-rules.js'
import { tracedBatch } from '#core/storage/log/traced-batch.js'
import { maxMessageBytesOf } from '../requests/batch-size.js'
import { traceHeadersOf } from '../tracing/request-headers.js'

const requestCounts = new WeakMap<Caller, number>()

/** Checks the right before and after `act`, which may take long, and counts it as a fetch meanwhile. */
export async function withKeys<Result>(
  services: FrontEndServices,
  caller: Caller,
  message: 'GetKey' | 'PutKey' | 'ListKeys',
  partitionId: number,
  act: (place: PartitionPlace) => Promise<Result>,
): Promise<Result> {
  const place = services.admission.admitToPartition(caller, message, partitionId)
  const { usage } = caller
  const { maxFetches } = services.context.config
  const count = requestCounts.get(caller) ?? 0
  if (usage.isFull('fetches', maxFetches)) throw services.throttled('maxFetches', maxFetches)
  if (count >= fixedLimits.keyRequestsPerConnection) throw services.throttled('the limit of key requests', count)
  if (keyIndexModeOf(place.topic.configs) === 'none') throw noIndex(place.topic.name)
  usage.addFetches(1)
  requestCounts.set(caller, count + 1)
  try {
    const result = await act(place)
    if (message !== 'PutKey') services.admission.rights.requireForPartition(caller, rowOf(message), partitionId)
    return result
  } finally {
    usage.addFetches(-1)
    requestCounts.set(caller, requestCounts.get(caller)! - 1)
  }
}

/** Looks in the `usual` partition. In the state of a flow it goes on to the others, and returns the id of the one. */
export async function findLatest(
  keys: KeyIndex,
  topic: TopicImage,
  usual: number,
  key: Uint8Array,
  coverOffset = -1,
): Promise<LatestRecord & { readonly partitionId: number }> {
  // The key's bytes belong to the socket, and are gone after the first wait.
  const copy = holdsFlowState(topic) ? Uint8Array.from(key) : undefined
  const latest = await keys.latest(usual, key, { coverOffset })
  for (const { partitionId } of latest.record === undefined && copy !== undefined ? topic.partitions : []) {
    const found = partitionId === usual ? latest : await keys.latest(partitionId, copy!)
    if (found.record !== undefined) return { ...found, partitionId }
  }
  return { ...latest, partitionId: usual }
}

export const getKey: Operation<codecs.GetKeyRequest, codecs.GetKeyResponse> = {
  name: 'GetKey',
  read: codecs.readGetKeyRequest,
  write: codecs.writeGetKeyResponse,
  run: (services, caller, { partitionId, key }) =>
    withKeys(services, caller, 'GetKey', partitionId, async ({ topic }) => {
      const { endOffset, record } = await findLatest(services.keys.of(caller), topic, partitionId, key)
      return { endOffset, batch: record === undefined || record.value === null ? noBytes : record.batch }
    }),
}

export const putKey: Operation<codecs.PutKeyRequest, codecs.PutKeyResponse> = {
  name: 'PutKey',
  read: codecs.readPutKeyRequest,
  write: codecs.writePutKeyResponse,
  run: (services, caller, { partitionId, expectedOffset, batch }) =>
    withKeys(services, caller, 'PutKey', partitionId, async ({ topic }) => {
      const { admission } = services
      admission.requireWritable({ kind: 'putKey', topic, principal: caller.principal, batch: wholeBatch(batch) })
      if (expectedOffset < -3) {
        throw new StreamBusError('INVALID_REQUEST', `expectedOffset is ${expectedOffset}; expected -3 or more`)
      }
      admission.capacity.requireRunning()
      const traced = tracedBatch(batch, traceHeadersOf(caller, services.context.config), maxMessageBytesOf(topic))
      const spans = services.context.router.tracer?.begin(caller, { partitionId, ...wholeBatch(traced) })
      const write = (bytes: Uint8Array) => services.keys.of(caller).write(partitionId, bytes, expectedOffset)
      const offset = await services.schemaChecks.write(caller, partitionId, traced, write).catch(spans?.fail)
      spans?.end(0, offset)
      services.context.router.fetches.knownEnds.saw(partitionId, offset + 1)
      caller.traffic.writtenRecords++
      services.countWrite(caller, partitionId, 1)
      return { offset }
    }),
}

export const listKeys: Operation<codecs.ListKeysRequest, codecs.ListKeysResponse> = {
  name: 'ListKeys',
  read: codecs.readListKeysRequest,
  write: codecs.writeListKeysResponse,
  run: (services, caller, { partitionId, prefix, cursor, belowOffset, limit }) =>
    withKeys(services, caller, 'ListKeys', partitionId, () => {
      const maxBytes = services.context.config.maxFetchBytes
      return services.keys.of(caller).list(partitionId, prefix, {
        cursor,
        limit,
        maxBytes,
        ...(belowOffset >= 0 && { belowOffset }),
      })
    }),
}
