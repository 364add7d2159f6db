/**
 * Reasons tell apart errors that share a code, so that no program has to read a message.
 * Runs on: every thread, and browsers. Touches: nothing.
 *
 * Code that passes an error to another thread or program must pass `reasonFieldsOf` too. The names go over the wire, so
 * never change one. docs/reference/protocol.md lists those that clients get.
 */
import type { StreamBusError } from './streambus-error.js'

export type ErrorReason =
  /** A quota has refused the request, and nothing of it was carried out. */
  | 'ABOVE_QUOTA'
  /** An object of the archive is encrypted with a key that the broker lacks. */
  | 'ARCHIVE_KEY_MISSING'
  /** A batch is too large for the broker, whatever the topic allows. */
  | 'BROKER_LIMIT'
  /** The offset is in the log, but compaction has removed tombstones that the reader needs. */
  | 'DELETIONS_MISSED'
  /** Like SIGN_IN_POSTPONED, because the token has expired while its provider is down. */
  | 'EXPIRED_IN_OUTAGE'
  /** The archive of a new cluster holds the backups of another one. */
  | 'FOREIGN_ARCHIVE'
  /** The stored groups can't be read. The subject is the number of their partition of __consumer_offsets. */
  | 'GROUPS_DAMAGED'
  /** Only the broker may create, change, write or delete this topic. */
  | 'INTERNAL_TOPIC'
  /** The broker hasn't created this topic of its own. The subject is its name. */
  | 'INTERNAL_TOPIC_MISSING'
  /** The name is too like that of another topic, which is the subject. */
  | 'NAME_COLLISION'
  /** The topic exists, but has fewer partitions. Only the client reports it. */
  | 'NO_SUCH_PARTITION'
  /** The token of an OpenID provider doesn't fit the broker's oidcIssuers. */
  | 'PROVIDER_TOKEN_REFUSED'
  | 'PROVIDER_TOKEN_EXPIRED'
  /** The broker can't check a provider's token now. The subject says why. */
  | 'SIGN_IN_POSTPONED'
  /** A limit on subscriptions is reached. The subject is the most that the reader could ever have under it. */
  | 'SUBSCRIPTION_LIMIT'
  /** Input seems to be UTF-16, but has no byte order mark. It never leaves its thread. */
  | 'UNMARKED_ENCODING'
  | 'USER_DISABLED'

export interface ReasonFields {
  readonly reason?: ErrorReason
  /** What the reason is about, if its comment names something. */
  readonly subject?: string
}

/** Copies the reason out of an error or a message. Without one, the result has no fields. */
export function reasonFieldsOf({ reason, subject = '' }: ReasonFields): ReasonFields {
  return reason ? { reason, subject } : {}
}

/** Gives an error the reason of `source`, if that has one. */
export function withReason<Failure extends StreamBusError>(error: Failure, source: ReasonFields): Failure {
  return Object.assign(error, reasonFieldsOf(source))
}
