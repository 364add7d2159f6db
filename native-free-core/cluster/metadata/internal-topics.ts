/**
 * Topics that the broker creates for itself: their names, and how it creates them.
 * Runs on: every thread. Touches: nothing.
 *
 * Authorized clients may read internal topics. Only the broker creates, writes, changes and deletes them. A topic that
 * a user created with such a name, which releases up to 0.5 allowed, is an ordinary topic: it lacks the `isInternal`
 * flag.
 */
import { withReason } from '#core/base/errors/error-reasons.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { collisionKeyOf } from './topic-name.js'
import type { MetadataImage } from './metadata-image.js'

export interface InternalTopicRow {
  /** Fixed when the topic is created. */
  readonly partitions: number
  /** Entries that differ from the defaults of every topic. */
  readonly configs: Readonly<Record<string, string>>
  readonly about: string
}

export const internalTopicTable = {
  __consumer_offsets: {
    partitions: 16,
    // Coordinators keep the topic small themselves: they rewrite the live state and advance the log start.
    configs: { flush: 'commit', 'retention.ms': '-1', 'segment.bytes': String(4 << 20) },
    about: 'Members and committed offsets of consumer groups.',
  },
  __transaction_state: {
    partitions: 16,
    configs: { flush: 'commit', 'retention.ms': '-1', 'segment.bytes': String(4 << 20) },
    about: 'Transactional ids, and their open transactions.',
  },
  __streambus_history: {
    partitions: 1,
    // Holds the last hour of figures. Losing a minute of them in a power cut is better than a synced write for each
    // sample.
    configs: { flush: 'os', 'retention.ms': '3600000', 'segment.ms': '900000', 'segment.bytes': String(16 << 20) },
    about: 'Figures of the last hour and what happened, for the console.',
  },
  __streambus_audit: {
    partitions: 1,
    // The broker that creates it adds the retention of its own settings.
    configs: { flush: 'commit', 'segment.ms': '86400000', 'segment.bytes': String(64 << 20) },
    about: 'Who changed what, who logged in, and what was refused.',
  },
  __streambus_schemas: {
    partitions: 1,
    // The registry keeps the topic small itself, as coordinators do.
    configs: { flush: 'commit', 'retention.ms': '-1', 'segment.bytes': String(16 << 20) },
    about: 'The schemas, versions and settings of the schema registry.',
  },
} as const satisfies Record<string, InternalTopicRow>

export type InternalTopicName = keyof typeof internalTopicTable
export const auditTopicName = '__streambus_audit'
export const schemasTopicName = '__streambus_schemas'
export const internalTopicRows: Readonly<Record<InternalTopicName, InternalTopicRow>> = internalTopicTable
export const internalTopicNames = Object.keys(internalTopicTable) as readonly InternalTopicName[]

const reservedKeys: ReadonlySet<string> = new Set(internalTopicNames.map(collisionKeyOf))

/**
 * Whether users are barred from this topic name. Names that would collide with an internal topic's are reserved too.
 */
export function isReservedTopicName(name: string): boolean {
  return reservedKeys.has(collisionKeyOf(name))
}

/** A restore brings audit entries back in an ordinary topic with such a name. Clients can't write to it. */
export function isAuditCopyName(name: string): boolean {
  return name.startsWith(`${auditTopicName}-`)
}

export function isAuditTopic({ name, isInternal }: { readonly name: string; readonly isInternal?: boolean }): boolean {
  return isInternal === true && name === auditTopicName
}

/** Workers keep the configurations of connectors there. Earlier releases stored passwords with them. */
export function isConnectorsTopicName(name: string): boolean {
  return name === '_connectors' || name.startsWith('_connectors-')
}

/** Whether only admins and those whose rights name the topic may use it. */
export function isGuardedTopicName(name: string): boolean {
  return isReservedTopicName(name) || isAuditCopyName(name) || isConnectorsTopicName(name)
}

/** The error for a topic that doesn't exist. Users can't create one with a reserved name, so that has a reason. */
export function missingTopic(name: string, message: string): StreamBusError {
  const error = new StreamBusError('UNKNOWN_TOPIC_OR_PARTITION', message)
  return isReservedTopicName(name) ? withReason(error, { reason: 'INTERNAL_TOPIC_MISSING', subject: name }) : error
}

const ownTopicRemedy = 'Only the broker changes its own topics. Use a topic of your own.'

/** The error for a user who tries to create, change or delete an internal topic. */
export function internalTopicRefusal(message: string, { remedy = ownTopicRemedy } = {}): StreamBusError {
  return withReason(new StreamBusError('INVALID_TOPIC_EXCEPTION', message, { remedy }), { reason: 'INTERNAL_TOPIC' })
}

/** Whether the schema registry was ever written to. */
export function hasRegistry(image: MetadataImage): boolean {
  return image.topicByName(schemasTopicName)?.isInternal === true
}

/** Whether a queue was ever created. See the command `useQueues`. */
export function hasQueues(image: Pick<MetadataImage, 'topicByName'>): boolean {
  return image.topicByName('__consumer_offsets')?.hasQueues === true
}
