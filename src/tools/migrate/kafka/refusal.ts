/**
 * Turns the error code in a response into an error that says what to do.
 * Runs on: main. Touches: nothing.
 */
import { errorNameOf, errorTable } from '#core/base/errors/error-table.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'

/** Kafka's codes that StreamBus has no row for. */
const otherNames: Readonly<Record<number, string>> = {
  5: 'LEADER_NOT_AVAILABLE',
  9: 'REPLICA_NOT_AVAILABLE',
  14: 'COORDINATOR_LOAD_IN_PROGRESS',
  18: 'RECORD_LIST_TOO_LARGE',
  20: 'NOT_ENOUGH_REPLICAS_AFTER_APPEND',
  28: 'INVALID_COMMIT_OFFSET_SIZE',
  34: 'ILLEGAL_SASL_STATE',
  44: 'POLICY_VIOLATION',
  72: 'LISTENER_NOT_FOUND',
  74: 'FENCED_LEADER_EPOCH',
  75: 'UNKNOWN_LEADER_EPOCH',
  78: 'OFFSET_NOT_AVAILABLE',
  88: 'UNSTABLE_OFFSET_COMMIT',
  103: 'INCONSISTENT_TOPIC_ID',
}

/**
 * Codes that are retriable here in addition to those of the error table. After each of them, the copy rechecks both
 * logs.
 */
const passingCodes = new Set([1, 5, 9, 14, 20, 25, 27, 36, 45, 46, 72, 74, 75, 78, 88, 103])

const rights = 'Give the user the permissions that docs/kafka/migration.md lists.'
const remedies: Readonly<Record<string, string>> = {
  TOPIC_AUTHORIZATION_FAILED: rights,
  GROUP_AUTHORIZATION_FAILED: rights,
  CLUSTER_AUTHORIZATION_FAILED: rights,
  INVALID_CONFIG: 'Set another value with --config NAME=VALUE, or leave the setting out with --config NAME=.',
  POLICY_VIOLATION: 'Use --config or --replication-factor to stay within the policy.',
  INVALID_REPLICATION_FACTOR: 'Choose another --replication-factor.',
  INVALID_TIMESTAMP: 'Allow such times with --config message.timestamp.after.max.ms=9223372036854775807.',
  MESSAGE_TOO_LARGE: 'See "Large records" in docs/kafka/migration.md.',
  KAFKA_STORAGE_ERROR: 'Check whether its disk is full.',
}

/** `what` follows "refused", as in "to create the topic". The error has the code's name if StreamBus knows it. */
export function refusal(clusterName: string, what: string, code: number, message?: string | null): StreamBusError {
  const row = errorTable[errorNameOf(code)]
  const isKnown = row.code === code && code !== -1
  const name = row.code === code ? errorNameOf(code) : (otherNames[code] ?? `error ${code}`)
  const why = message ? `${message.slice(0, 500).replace(/\.$/, '')} (${name})` : name
  const text = `${clusterName} refused ${what}: ${why}`
  const retriable = (isKnown && row.retriable) || passingCodes.has(code)
  const remedy = remedies[name] ?? (retriable ? '' : `See the log of ${clusterName}.`)
  return new StreamBusError(isKnown ? errorNameOf(code) : 'MIGRATION_FAILED', text, { retriable, remedy })
}
