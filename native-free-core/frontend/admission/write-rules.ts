/**
 * The rules for writes: may this topic be written, in this way, by this principal? They bind every protocol, and are
 * checked after the right. A new rule is one more row; test/unit/frontend/write-rules.test.ts tries each on every path.
 * Runs on: front-end threads, once per batch. Touches: nothing.
 */
import { isMigrating } from '#core/base/config/topic-config.js'
import { holdsStreams } from '#core/base/config/topic-kind.js'
import { withReason } from '#core/base/errors/error-reasons.js'
import type { ErrorName } from '#core/base/errors/error-table.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { type InternalTopicName, isAuditCopyName } from '#core/cluster/metadata/internal-topics.js'
import { roleText } from '#core/cluster/metadata/archive-commands.js'
import { accessOf, regionOf } from '#core/cluster/metadata/archive-image.js'
import type { MetadataImage, TopicImage } from '#core/cluster/metadata/metadata-image.js'
import type { Authorize } from '../auth/authorize.js'
import type { Principal } from '../auth/principal.js'

export type WriteKind =
  /** A batch from a producer, inside a transaction or not. */
  | 'produce'
  /** A batch that names its own offsets. `streambus migrate` sends these through Kafka's protocol. */
  | 'copy'
  | 'putKey'
  /** A stream is created, appended to or deleted. */
  | 'stream'
  /** Kafka's AddPartitionsToTxn. The transaction's marker will take an offset, even if no record follows. */
  | 'addToTransaction'
  | 'deleteRecords'

/** The batch is `bytes[start, start + length)`. It may be compressed, and the shard has not validated it yet. */
export interface BatchBytes {
  readonly bytes: Uint8Array
  readonly start: number
  readonly length: number
}

/** The object and the batch are reused, so a rule must keep neither. */
export interface Write {
  readonly kind: WriteKind
  readonly topic: TopicImage
  /** Undefined for a forwarded write: the broker that the client talks to has checked it with its principal. */
  readonly principal: Principal | undefined
  /** Present for `produce`, `copy` and `putKey`. */
  readonly batch?: BatchBytes | undefined
}

export interface WriteRule {
  readonly name: string
  /** It may run for every batch, so it must not allocate. It must depend on its arguments alone. */
  refuses(write: Write, authorize: Authorize, image: MetadataImage): boolean
  error(write: Write, image: MetadataImage): StreamBusError
  /** What Kafka's clients get, if not INVALID_TOPIC_EXCEPTION. They don't know StreamBus's own codes. */
  readonly kafkaErrors?: Partial<Record<WriteKind, ErrorName>>
  /** A topic that the rule applies to, for the test. */
  readonly example: {
    readonly name: string
    readonly configs?: Readonly<Record<string, string>>
    readonly access?: 'restoring' | 'standby'
  }
}

/** An operator may delete records that a coordinator can't read any more. The shard knows whether that is so. */
const coordinatorTopics: readonly string[] = ['__consumer_offsets', '__transaction_state'] satisfies InternalTopicName[]

/** The first rule that refuses a write decides the error. */
export const writeRules: readonly WriteRule[] = [
  {
    name: 'internal',
    refuses: ({ kind, topic }) =>
      (topic.isInternal === true || isAuditCopyName(topic.name)) &&
      !(kind === 'deleteRecords' && coordinatorTopics.includes(topic.name)),
    error({ topic }) {
      const what = `only the broker writes to its topic ${topic.name}, whatever the ACLs say`
      const error = new StreamBusError('TOPIC_AUTHORIZATION_FAILED', what, {
        remedy: 'Produce to a topic of your own.',
      })
      return withReason(error, { reason: 'INTERNAL_TOPIC' })
    },
    kafkaErrors: { addToTransaction: 'TOPIC_AUTHORIZATION_FAILED' },
    example: { name: '__transaction_state' },
  },
  {
    name: 'region',
    refuses: (_write, _authorize, image) => regionOf(image).role !== 'primary',
    error: (_write, image) =>
      new StreamBusError('NOT_PRIMARY', `this cluster is ${roleText(regionOf(image))}, and takes no writes`),
    example: { name: 'followed', access: 'standby' },
  },
  {
    name: 'restoring',
    refuses: ({ topic }, _authorize, image) => accessOf(image, topic) === 'restoring',
    error: ({ topic }) => new StreamBusError('TOPIC_RESTORING', `topic ${topic.name} is being restored`),
    kafkaErrors: { produce: 'NOT_LEADER_OR_FOLLOWER', addToTransaction: 'CONCURRENT_TRANSACTIONS' },
    example: { name: 'returning', access: 'restoring' },
  },
  {
    name: 'streams',
    refuses: ({ kind, topic }) => kind !== 'stream' && holdsStreams(topic.configs),
    error({ topic }) {
      const how = `create, append to and delete them at /v1/topics/${topic.name}/stream/PATH`
      return new StreamBusError('INVALID_REQUEST', `topic ${topic.name} holds streams: ${how}`)
    },
    example: { name: 'of-streams', configs: { kind: 'streams' } },
  },
  {
    name: 'migrating',
    refuses({ kind, topic, principal }, authorize) {
      // A migration follows its source's log start.
      if (!isMigrating(topic.configs) || kind === 'deleteRecords') return false
      // Choosing offsets is more than a producer may do, so it takes the right to end the migration.
      return kind !== 'copy' || principal === undefined || !authorize(principal, 'alterConfigs', 'topic', topic.name)
    },
    error: ({ topic }) =>
      new StreamBusError('TOPIC_MIGRATING', `topic ${topic.name} is being migrated, and is not open to producers yet`),
    example: { name: 'moving', configs: { migrating: 'true' } },
  },
]

export function wholeBatch(bytes: Uint8Array): BatchBytes {
  return { bytes, start: 0, length: bytes.length }
}

export function kafkaErrorOf({ kafkaErrors }: WriteRule, kind: WriteKind): ErrorName {
  return kafkaErrors?.[kind] ?? 'INVALID_TOPIC_EXCEPTION'
}
