/**
 * The only place that reads the words of our errors. Releases up to 0.20 send no reason, so it is found in their words.
 * Runs on: every thread, and browsers. Touches: nothing.
 *
 * Those releases look for the same words in our errors, so the messages must keep them. They are pinned by
 * test/vectors/released-words.json. A new reason needs no row here.
 */
import type { ErrorReason, ReasonFields } from './error-reasons.js'
import type { ErrorName } from './error-table.js'
import type { StreamBusError } from './streambus-error.js'

/** The first row that matches counts. The pattern's group is the subject. */
const rows: readonly (readonly [ErrorName, RegExp, ErrorReason])[] = [
  ['THROTTLING_QUOTA_EXCEEDED', /above its quota/, 'ABOVE_QUOTA'],
  ['MESSAGE_TOO_LARGE', /than the broker can store/, 'BROKER_LIMIT'],
  ['COORDINATOR_NOT_AVAILABLE', /^the groups in __\w+ partition (\d+) can't be served: /, 'GROUPS_DAMAGED'],
  ['INVALID_TOPIC_EXCEPTION', /(?:belongs to|reserved for) the broker/, 'INTERNAL_TOPIC'],
  ['UNKNOWN_TOPIC_OR_PARTITION', /no topic "?(__(?:streambus|consumer|transaction)_\w+)/, 'INTERNAL_TOPIC_MISSING'],
  ['SASL_AUTHENTICATION_FAILED', /is disabled/, 'USER_DISABLED'],
  ['SASL_AUTHENTICATION_FAILED', /oidcIssuers is not set|token is not accepted: /, 'PROVIDER_TOKEN_REFUSED'],
  ['SASL_AUTHENTICATION_FAILED', /the token expired/, 'PROVIDER_TOKEN_EXPIRED'],
  ['NETWORK_EXCEPTION', /possible at present: (the token expired.*)/, 'EXPIRED_IN_OUTAGE'],
  ['NETWORK_EXCEPTION', /signing in isn't possible at present: (.*)/, 'SIGN_IN_POSTPONED'],
  ['NETWORK_EXCEPTION', /does not answer "(.*)"/, 'UNKNOWN_CALL'],
]

/** Call it only for an error from a broker that is too old to send reasons. */
export function reasonInReleasedWords({ name, message }: StreamBusError): ReasonFields {
  for (const [ofName, words, reason] of rows) {
    const found = ofName === name && words.exec(message)
    if (found) return { reason, subject: found[1] ?? '' }
  }
  return {}
}

/** Call it only for a problem of the archive that has no code. It finds the one code that we need from old brokers. */
export function problemCodeInReleasedWords(what: string): 'FOREIGN_ARCHIVE' | undefined {
  return what.includes('holds the archive of cluster') ? 'FOREIGN_ARCHIVE' : undefined
}

/** A refusal of a broker with another secret begins with these words. */
export const wrongSecretWords = 'clusterSecret differs'

/** A refusal that makes a broker stop begins with these words. */
export function banWords(brokerId: number): string {
  return `broker ${brokerId} can't take part in the cluster: `
}

export function isWrongSecret(refusal: string): boolean {
  return refusal.startsWith(wrongSecretWords)
}

export function isBan(refusal: string, brokerId: number): boolean {
  return refusal.startsWith(banWords(brokerId))
}
