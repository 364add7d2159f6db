/**
 * The error codes that Kafka clients receive. Our codes below 1000 are Kafka's; the others are never sent to these
 * clients.
 * Runs on: Kafka worker. Touches: nothing.
 */
import { type ErrorName, errorNameOf, errorTable } from '#core/base/errors/error-table.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { QuotaError } from '#core/frontend/quotas/allowance.js'

/** Codes that only this listener sends. */
export const kafkaOnly = {
  LEADER_NOT_AVAILABLE: 5,
  REPLICA_NOT_AVAILABLE: 9,
  COORDINATOR_LOAD_IN_PROGRESS: 14,
  ILLEGAL_SASL_STATE: 34,
  INVALID_REPLICA_ASSIGNMENT: 39,
  POLICY_VIOLATION: 44,
  OPERATION_NOT_ATTEMPTED: 55,
  LOG_DIR_NOT_FOUND: 57,
  FETCH_SESSION_ID_NOT_FOUND: 70,
  INVALID_FETCH_SESSION_EPOCH: 71,
  PREFERRED_LEADER_NOT_AVAILABLE: 80,
  ELIGIBLE_LEADERS_NOT_AVAILABLE: 83,
  ELECTION_NOT_NEEDED: 84,
  NO_REASSIGNMENT_IN_PROGRESS: 85,
  UNSTABLE_OFFSET_COMMIT: 88,
  UNACCEPTABLE_CREDENTIAL: 93,
  FETCH_SESSION_TOPIC_ID_ERROR: 106,
  MISMATCHED_ENDPOINT_TYPE: 114,
  SHARE_SESSION_NOT_FOUND: 122,
  INVALID_SHARE_SESSION_EPOCH: 123,
  SHARE_SESSION_LIMIT_REACHED: 133,
} as const

/** Clients expect different codes in each area. `fetch` includes requests for offsets. */
export type ErrorArea = 'produce' | 'fetch' | 'group' | 'admin'

const firstOwnCode = 1000
const storage = errorTable.KAFKA_STORAGE_ERROR.code
const noCoordinator = errorTable.COORDINATOR_NOT_AVAILABLE.code

/** The code that makes a client retry, in each area. */
const retryCodes: Readonly<Record<ErrorArea, number>> = {
  produce: errorTable.NOT_LEADER_OR_FOLLOWER.code,
  fetch: errorTable.NOT_LEADER_OR_FOLLOWER.code,
  group: noCoordinator,
  admin: errorTable.REQUEST_TIMED_OUT.code,
}

const ofStorage = { produce: storage, fetch: storage, group: noCoordinator, admin: storage }
const unknownTopic = errorTable.UNKNOWN_TOPIC_OR_PARTITION.code

const replacements: Partial<Record<ErrorName, Partial<Record<ErrorArea, number>>>> = {
  KAFKA_STORAGE_ERROR: ofStorage,
  DISK_RESERVE_REACHED: ofStorage,
  JOURNAL_DAMAGED: ofStorage,
  SEGMENT_DAMAGED: ofStorage,
  PARTITION_LOST: ofStorage,
  ARCHIVE_UNAVAILABLE: ofStorage,
  NOT_PRIMARY: { produce: errorTable.INVALID_TOPIC_EXCEPTION.code, admin: kafkaOnly.POLICY_VIOLATION },
  THROTTLING_QUOTA_EXCEEDED: retryCodes,
  TOPIC_MIGRATING: { produce: errorTable.INVALID_TOPIC_EXCEPTION.code },
  TOO_MANY_PARTITIONS: { admin: kafkaOnly.POLICY_VIOLATION },
  NOT_LEADER_OR_FOLLOWER: { group: errorTable.NOT_COORDINATOR.code },
  // Shards return it for a partition that was just deleted. Clients that use topic names don't know this code.
  UNKNOWN_TOPIC_ID: { produce: unknownTopic, fetch: unknownTopic, group: noCoordinator, admin: unknownTopic },
}

/** The Java consumer throws on any other code for a partition. */
const fetchCodes = new Set([-1, 0, 1, 2, 3, 6, 9, 29, 56, 74, 75, 78, 100, 103])

export function kafkaCodeOf(code: number, area: ErrorArea): number {
  if (code === 0) return 0
  const name = errorNameOf(code)
  const replacement = replacements[name]?.[area]
  if (replacement !== undefined) return replacement
  if (area === 'fetch' ? fetchCodes.has(code) : code < firstOwnCode) return code
  const { retriable, http } = errorTable[name]
  if (retriable) return retryCodes[area]
  return errorTable[area !== 'fetch' && http < 500 ? 'INVALID_REQUEST' : 'UNKNOWN_SERVER_ERROR'].code
}

export interface KafkaOutcome {
  readonly errorCode: number
  readonly errorMessage: string | null
}

export const success: KafkaOutcome = { errorCode: 0, errorMessage: null }

/** Messages may quote a client's text, which can be long. */
const messageCharacters = 1000

/** Converts anything thrown into the two error fields that most responses have. */
export function failureOf(thrown: unknown, area: ErrorArea): KafkaOutcome {
  const { code, message } = StreamBusError.from(thrown)
  const errorCode = thrown instanceof QuotaError ? code : kafkaCodeOf(code, area)
  return { errorCode, errorMessage: message.slice(0, messageCharacters) }
}

export function outcomeOf(work: Promise<unknown>): Promise<KafkaOutcome> {
  return work.then(
    () => success,
    (error: unknown) => failureOf(error, 'admin'),
  )
}
