/**
 * The APIs that the listener serves. ApiVersions, the documentation and the fuzzer all come from this list.
 * Runs on: Kafka worker. Touches: nothing.
 *
 * Each has all the versions that Kafka 4.3 has. Don't narrow them: old librdkafka detects features by exact versions.
 */
import { errorTable } from '#core/base/errors/error-table.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import * as kafka from '#core/wire/kafka/messages.generated.js'
import { createAcls, deleteAcls, describeAcls } from './access/acls.js'
import { alterUserScramCredentials, describeUserScramCredentials } from './access/passwords.js'
import { alterClientQuotas, describeClientQuotas } from './access/quotas.js'
import { type ListenerApi, listenerApi } from './api.js'
import { alterConfigs, describeConfigs, incrementalAlterConfigs } from './apis/configs.js'
import { electLeaders } from './apis/elections.js'
import { alterReplicaLogDirs, describeLogDirs, listConfigResources } from './apis/inspection.js'
import { describeCluster, describeTopicPartitions, metadata } from './apis/metadata.js'
import { deleteRecords, listOffsets, offsetForLeaderEpoch } from './apis/offsets.js'
import { initProducerId, produce } from './apis/produce.js'
import { describeQuorum } from './apis/quorum.js'
import { alterPartitionReassignments, listPartitionReassignments } from './apis/reassignments.js'
import { createPartitions, createTopics, deleteTopics } from './apis/topics.js'
import { fetch } from './fetching/fetch.js'
import { groupApis } from './groups/group-apis.js'
import { saslAuthenticate, saslHandshake } from './login.js'
import { shareApis } from './share/share-apis.js'
import {
  describeProducers,
  describeTransactions,
  listTransactions,
  writeTxnMarkers,
} from './transactions/inspecting.js'
import { addOffsetsToTxn, addPartitionsToTxn, endTxn, txnOffsetCommit } from './transactions/producing.js'

const apiVersions = listenerApi(kafka.apiVersionsMessage, {
  handle: (): kafka.ApiVersionsResponse => ({ ...versionsOf(apiTable), ...features() }),
})

/** Answers a newer client in the format of version 0, with the versions that it may try. */
const newerApiVersions = listenerApi<unknown, kafka.ApiVersionsResponse>(
  {
    ...kafka.apiVersionsMessage,
    read: () => undefined,
    write: (writer, _version, response) => kafka.writeApiVersionsResponse(writer, 0, response),
  },
  { handle: () => ({ ...versionsOf([apiVersions]), errorCode: errorTable.UNSUPPORTED_VERSION.code }) },
)

export const apiTable: readonly ListenerApi[] = [
  [apiVersions, saslHandshake, saslAuthenticate],
  [metadata, describeTopicPartitions, describeCluster],
  [produce, initProducerId, fetch, listOffsets, offsetForLeaderEpoch],
  [createTopics, deleteTopics, createPartitions, deleteRecords],
  [describeConfigs, alterConfigs, incrementalAlterConfigs, listConfigResources],
  [describeLogDirs, alterReplicaLogDirs],
  [describeAcls, createAcls, deleteAcls, describeClientQuotas, alterClientQuotas],
  [describeUserScramCredentials, alterUserScramCredentials],
  [alterPartitionReassignments, listPartitionReassignments, electLeaders, describeQuorum],
  groupApis,
  shareApis,
  [addPartitionsToTxn, addOffsetsToTxn, txnOffsetCommit, endTxn],
  [listTransactions, describeTransactions, describeProducers, writeTxnMarkers],
]
  .flat()
  .sort((one, other) => one.message.key - other.message.key)

const byKey = new Map(apiTable.map((api) => [api.message.key, api]))

/** Throws UNSUPPORTED_VERSION. */
export function apiFor(key: number, version: number): ListenerApi {
  const api = byKey.get(key)
  if (api === undefined)
    throw new StreamBusError('UNSUPPORTED_VERSION', `API ${key} is not served; see docs/kafka/compatibility.md`)
  const { name, low, high } = api.message
  if (version >= low && version <= high) return api
  if (api === apiVersions) return newerApiVersions
  throw new StreamBusError('UNSUPPORTED_VERSION', `the client sent ${name} version ${version}; use ${low} to ${high}`)
}

/** Clients use a new epoch for each transaction (KIP-890) only if they find the feature of transactions. */
function features(): Partial<kafka.ApiVersionsResponse> {
  const levels = Object.entries({ 'transaction.version': 2, 'share.version': 1 })
  return {
    supportedFeatures: levels.map(([name, level]) => ({ name, minVersion: 1, maxVersion: level })),
    // Clients keep the features with the highest epoch.
    finalizedFeaturesEpoch: levels.length,
    finalizedFeatures: levels.map(([name, level]) => ({ name, minVersionLevel: level, maxVersionLevel: level })),
  }
}

function versionsOf(apis: readonly ListenerApi[]): kafka.ApiVersionsResponse {
  const apiKeys = apis.map(({ message }) => ({
    apiKey: message.key,
    minVersion: message.low,
    maxVersion: message.high,
  }))
  return { ...kafka.defaultApiVersionsResponse(), apiKeys }
}
