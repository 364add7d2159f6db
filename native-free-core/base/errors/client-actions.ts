/**
 * What a client does about each error, as rows for the authors of clients: docs/reference/errors.md and
 * docs/protocol/errors.json are made from them.
 * Runs on: tools and tests. Touches: nothing. Apart from the error table, so that clients don't carry these texts.
 */
import type { ErrorName } from './error-table.js'

/** What a client can do, in the words of the documentation. */
export const clientActions = {
  continue: 'The request has done its work. Treat it as a success.',
  retry: 'Send the same request again after a pause. Double the pause each time, up to a second or two.',
  'refresh metadata':
    'Request the metadata again, then send the request with the new partition id. ' +
    'If the topic is missing, report the error.',
  'new producer id': 'Request a new producer id, and number the unacknowledged batches again from 0.',
  'split batch': 'Send the records again in two smaller batches. If the batch has a single record, report the error.',
  'choose offset': 'Continue at the earliest or latest offset, as the program prefers, and report the gap.',
  'join again':
    'The group has given the partitions to other members. Stop reading them, commit nothing, and join the group again.',
  abort: 'Abort the transaction. The program may run it again with the same producer.',
  reconnect: 'The connection is lost. Connect again after a pause, and resend what has no answer.',
  'give up': 'Report the error to the program. The same request would fail again.',
  'fix broker': 'Only the operator of a broker sees this error. Clients never receive it.',
} as const

export type ClientAction = keyof typeof clientActions

interface ActionRow {
  readonly action: ClientAction
  /** Advice beyond the action itself. */
  readonly note?: string
}

function act(action: ClientAction, note?: string): ActionRow {
  return note === undefined ? { action } : { action, note }
}

export const clientActionRows: Readonly<Record<ErrorName, ActionRow>> = {
  UNKNOWN_SERVER_ERROR: act('give up', "Treat codes that you don't know like this one."),
  NONE: act('continue'),
  INVALID_TXN_STATE: act('abort'),
  INVALID_PRODUCER_ID_MAPPING: act(
    'give up',
    'The transactional id has expired, or another producer has taken it over.',
  ),
  INVALID_TRANSACTION_TIMEOUT: act('give up'),
  CONCURRENT_TRANSACTIONS: act('retry'),
  TRANSACTIONAL_ID_AUTHORIZATION_FAILED: act('give up'),
  PRODUCER_FENCED: act('give up', "Don't initialize the id again: that would fence the newer producer."),
  TRANSACTIONAL_ID_NOT_FOUND: act('give up'),
  TRANSACTION_OUTCOME_UNKNOWN: act('give up', 'Brokers never send it.'),
  TRANSACTION_ABORTABLE: act('abort'),
  OFFSET_OUT_OF_RANGE: act('choose offset'),
  CORRUPT_MESSAGE: act('retry', 'Give up after the third time: then your batches are wrong, not the network.'),
  UNKNOWN_TOPIC_OR_PARTITION: act('refresh metadata'),
  NOT_LEADER_OR_FOLLOWER: act(
    'retry',
    'Every broker forwards to the new leader. The first attempt may have succeeded.',
  ),
  NOT_ENOUGH_REPLICAS: act('retry'),
  REQUEST_TIMED_OUT: act('retry', 'The first attempt may have succeeded.'),
  MESSAGE_TOO_LARGE: act('split batch'),
  NETWORK_EXCEPTION: act(
    'reconnect',
    'Use it for lost connections. If a broker sends it, it could not reach the leader: keep the connection, and ' +
      'retry. The first attempt may have succeeded.',
  ),
  INVALID_TOPIC_EXCEPTION: act('give up'),
  INVALID_REQUIRED_ACKS: act('give up'),
  TOPIC_AUTHORIZATION_FAILED: act('give up'),
  CLUSTER_AUTHORIZATION_FAILED: act('give up'),
  INVALID_TIMESTAMP: act('give up'),
  UNSUPPORTED_SASL_MECHANISM: act('give up', "Don't reconnect."),
  UNSUPPORTED_VERSION: act('give up', "Don't reconnect."),
  TOPIC_ALREADY_EXISTS: act('give up'),
  INVALID_PARTITIONS: act('give up'),
  INVALID_REPLICATION_FACTOR: act('give up'),
  INVALID_CONFIG: act('give up'),
  NOT_CONTROLLER: act('retry'),
  INVALID_REQUEST: act('give up'),
  UNSUPPORTED_FOR_MESSAGE_FORMAT: act('give up'),
  OUT_OF_ORDER_SEQUENCE_NUMBER: act(
    'new producer id',
    "Only if it is the partition's oldest unacknowledged batch. " +
      'Otherwise an earlier batch was refused: resend from that one, with the same numbers.',
  ),
  DUPLICATE_SEQUENCE_NUMBER: act('continue', 'The records are stored, but their offsets are unknown.'),
  INVALID_PRODUCER_EPOCH: act('give up'),
  KAFKA_STORAGE_ERROR: act(
    'retry',
    'It lasts until the broker restarts, or another one leads. The first attempt may have succeeded.',
  ),
  SASL_AUTHENTICATION_FAILED: act('give up', "Don't reconnect with the same token."),
  UNKNOWN_PRODUCER_ID: act('new producer id', 'Never invent an id.'),
  UNSUPPORTED_COMPRESSION_TYPE: act('give up'),
  INVALID_RECORD: act('give up'),
  THROTTLING_QUOTA_EXCEEDED: act('retry', 'Wait for other answers first. Resend batches in their order.'),
  UNKNOWN_TOPIC_ID: act('refresh metadata'),
  OFFSET_METADATA_TOO_LARGE: act('give up'),
  COORDINATOR_NOT_AVAILABLE: act('retry'),
  NOT_COORDINATOR: act('retry', 'The first attempt may have succeeded.'),
  INVALID_GROUP_ID: act('give up'),
  UNKNOWN_MEMBER_ID: act('join again'),
  GROUP_AUTHORIZATION_FAILED: act('give up'),
  NON_EMPTY_GROUP: act('give up'),
  GROUP_ID_NOT_FOUND: act('give up'),
  GROUP_MAX_SIZE_REACHED: act('give up'),
  ILLEGAL_GENERATION: act('join again', 'Only Kafka clients receive it.'),
  REBALANCE_IN_PROGRESS: act('join again', 'Only Kafka clients receive it. They may commit first.'),
  INCONSISTENT_GROUP_PROTOCOL: act('give up'),
  INVALID_SESSION_TIMEOUT: act('give up', 'Only Kafka clients receive it.'),
  UNRELEASED_INSTANCE_ID: act('give up', 'Only Kafka clients receive it.'),
  FENCED_INSTANCE_ID: act('give up', "Don't join again: two consumers would fence each other forever."),
  FENCED_MEMBER_EPOCH: act('join again'),
  UNSUPPORTED_ASSIGNOR: act('give up'),
  STALE_MEMBER_EPOCH: act('continue', 'Another member owns the partition and reads on from the last commit.'),
  INVALID_RECORD_STATE: act('give up', 'Go on with other records. Another worker may have this one.'),
  INVALID_REGULAR_EXPRESSION: act('give up'),
  MALFORMED_FRAME: act('give up', 'Your client has a bug.'),
  HANDSHAKE_REQUIRED: act('give up', 'Your client has a bug.'),
  ORIGIN_NOT_ALLOWED: act('give up', "Don't reconnect."),
  UNKNOWN_ROUTE: act('give up', 'Only over HTTP.'),
  INVALID_RESUME_TOKEN: act('give up'),
  HOST_NOT_ALLOWED: act('give up', "Don't reconnect."),
  FRAME_TOO_LARGE: act('give up', 'Stay below maxFrameBytes from Hello.'),
  TOO_MANY_CONNECTIONS: act('reconnect'),
  IDLE_TIMEOUT: act('reconnect', 'Send Ping at least every third of idleTimeoutMs from Hello.'),
  SLOW_CONSUMER: act('reconnect', 'Only the close code 4429 reports it.'),
  UNKNOWN_SUBSCRIPTION: act('continue', 'The subscription has already ended.'),
  SUBSCRIPTION_EXISTS: act('give up', 'Your client has a bug.'),
  SHUTTING_DOWN: act('reconnect'),
  STARTING: act('reconnect'),
  NO_MAJORITY: act('reconnect'),
  DISK_RESERVE_REACHED: act('retry'),
  JOURNAL_DAMAGED: act('fix broker'),
  SEGMENT_DAMAGED: act('give up', "The records at this offset can't be read. Later ones may be readable."),
  PARTITION_LOST: act('give up'),
  DATA_FORMAT_TOO_NEW: act('fix broker'),
  DATA_FOLDER_IN_USE: act('fix broker'),
  DATA_FOLDER_UNUSABLE: act('fix broker'),
  ADDRESS_IN_USE: act('fix broker'),
  INSECURE_LISTENER: act('fix broker'),
  INVALID_CREDIT: act('give up', 'Stay below maxCreditBytes from Hello.'),
  UNSUPPORTED_SUBPROTOCOL: act('give up', 'Offer streambus.v1.'),
  USAGE: act('give up', 'The broker never sends this code. Use it for wrong arguments.'),
  UNSUITABLE_RUNTIME: act('fix broker'),
  AUTHENTICATION_REQUIRED: act('give up', "Don't reconnect without a token."),
  INVALID_CERTIFICATE: act('fix broker'),
  TLS_HANDSHAKE_FAILED: act('give up', 'The broker never sends this code. Use it for TLS errors.'),
  TOO_MANY_PARTITIONS: act('give up'),
  PROCESSING_FAILED: act('give up', 'The broker never sends this code. Use it when a program fails for a record.'),
  TOO_MANY_PRODUCERS: act('retry', 'There is room when other producers have been silent for five minutes.'),
  TOO_MANY_STREAMS: act('give up'),
  TOO_MANY_STREAM_PRODUCERS: act('retry'),
  TOO_MANY_FORKS: act('give up'),
  STREAM_NOT_FOUND: act('give up'),
  STREAM_GONE: act('give up'),
  STREAM_CLOSED: act('give up'),
  STREAM_CONFLICT: act('give up'),
  UNKNOWN_CONNECTION: act('give up'),
  CONNECTION_CLOSED: act('reconnect'),
  INVALID_FILTER: act('give up'),
  KEY_INDEX_OFF: act('give up'),
  KEY_INDEX_BUILDING: act('retry'),
  KEY_CHANGED: act('give up'),
  KEY_NOT_FOUND: act('give up'),
  MIGRATION_FAILED: act('give up', 'The broker never sends this code.'),
  ARCHIVE_UNAVAILABLE: act('retry', 'The records exist. Keep your position.'),
  ARCHIVE_DAMAGED: act('give up'),
  ARCHIVE_REFUSED: act('give up'),
  SECURITY_DISABLED: act('give up'),
  RESOURCE_NOT_FOUND: act('give up'),
  DUPLICATE_RESOURCE: act('give up'),
  INVALID_UPDATE_VERSION: act('give up'),
  TOPIC_RESTORING: act('retry'),
  NOT_PRIMARY: act('give up'),
  TOPIC_MIGRATING: act('give up'),
  OUT_OF_MEMORY: act('fix broker'),
}
