/**
 * Gets the status for a command that also works without it, and leaves no refusal in the audit log.
 * Runs on: main, browsers. Touches: the client's connection.
 */
import { Api, readDescribeSessionResponse } from '#core/wire/protocol/codecs.generated.js'
import type { Client } from './client.js'

/** Resolves with an empty document if the caller may not see the status. */
export async function visibleStatus(client: Client): Promise<Record<string, unknown>> {
  const call = { api: Api.DescribeSession, write: () => {}, read: readDescribeSessionResponse, isRepeatable: true }
  const { seesBroker } = await client.connection.request(call, {})
  return seesBroker ? client.admin().clusterStatus() : {}
}
