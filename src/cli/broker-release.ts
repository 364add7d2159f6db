/**
 * Whether the connected broker is too old for a request. A broker closes the connection when it receives a request that
 * it doesn't know, so a command has to check first.
 * Runs on: main. Touches: nothing.
 */
import type { Client } from '#src/client/index.js'

/** Check before each request: the client may have moved to another broker, or the broker may have been upgraded. */
export function isOlderThan({ brokerVersion }: Client, release: `${number}.${number}`): boolean {
  return /^\d/.test(brokerVersion) && brokerVersion.localeCompare(release, 'en', { numeric: true }) < 0
}
