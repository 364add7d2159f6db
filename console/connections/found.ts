/**
 * Searches the brokers for connections, and names them.
 * Runs on: browsers. Touches: the broker.
 */
import type { ByteWriter } from '#core/base/bytes/byte-writer.js'
import { connectionName } from '#core/frontend/figures/connection-name.js'
import {
  Api,
  type ConnectionSummary,
  type FindConnectionsRequest,
  type FindConnectionsResponse,
  type FoundConnection,
  readFindConnectionsResponse,
  writeFindConnectionsRequest,
} from '#core/wire/protocol/codecs.generated.js'
import { visibleInLine } from '#core/base/text/safe-text.js'
import type { Client } from '#src/client/exports.js'
import { isInCluster } from '../frame/session.js'
import { ask } from '../store/broker.js'

/** Every client's principal on a broker that requires no token. */
export const anonymous = 'anonymous'

export function findConnections(
  client: Client,
  request: FindConnectionsRequest,
  signal: AbortSignal,
): Promise<FindConnectionsResponse> {
  const write = (writer: ByteWriter) => writeFindConnectionsRequest(writer, request)
  return ask(client, Api.FindConnections, write, readFindConnectionsResponse, signal)
}

export function whoIs({ principal, clientName }: ConnectionSummary): string {
  return principal === anonymous && clientName !== '' ? visibleInLine(clientName) : principal
}

/** Returns the connection's name as it appears in URLs. */
export function nameOf({ protocol, brokerId, connection }: FoundConnection): string {
  return connectionName(protocol, connection.connectionId, isInCluster.value ? brokerId : undefined)
}
