/**
 * Messages that list connections with the reason why each is slow, watch one, or close one.
 * Runs on: front-end threads. Touches: the connections.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import * as codecs from '#core/wire/protocol/codecs.generated.js'
import { audited } from '../auth/audit.js'
import type { Caller } from '../requests/caller.js'
import type { SeenConnection } from '../figures/connection-state.js'
import type { FrontEndServices } from '../front-end-services.js'
import { checkLimit } from './list-topics.js'
import { type Operation, writeNothing } from './operation.js'

type Nothing = Record<string, never>

export const listConnections: Operation<codecs.ListConnectionsRequest, codecs.ListConnectionsResponse> = {
  name: 'ListConnections',
  read: codecs.readListConnectionsRequest,
  write: codecs.writeListConnectionsResponse,
  async run(services, caller, request) {
    services.admission.admit(caller, 'ListConnections')
    checkLimit(request.limit)
    const { connections, searches, topics } = services.context.figures
    await topics.refresh()
    return searches.run(caller.account, () => connections.page(caller.principal, request, services.lags))
  },
}

export const findConnections: Operation<codecs.FindConnectionsRequest, codecs.FindConnectionsResponse> = {
  name: 'FindConnections',
  read: codecs.readFindConnectionsRequest,
  write: codecs.writeFindConnectionsResponse,
  async run(services, caller, request) {
    services.admission.admit(caller, 'FindConnections')
    checkLimit(request.limit)
    return services.connections.searches.run(caller.account, () => services.connections.page(caller.principal, request))
  },
}

export const describeConnection: Operation<codecs.DescribeConnectionRequest, codecs.DescribeConnectionResponse> = {
  name: 'DescribeConnection',
  read: codecs.readDescribeConnectionRequest,
  write: codecs.writeDescribeConnectionResponse,
  async run(services, caller, { connectionId }) {
    services.admission.admit(caller, 'DescribeConnection')
    const { connections, topics } = services.context.figures
    await topics.refresh()
    return connections.describe(connectionOf(services, caller, connectionId), services.lags)
  },
}

export const attachConnection: Operation<codecs.AttachConnectionRequest, Nothing> = {
  name: 'AttachConnection',
  read: codecs.readAttachConnectionRequest,
  write: writeNothing,
  run(services, caller, { connectionId }) {
    const { attachments } = services.context.figures
    if (connectionId !== 0) {
      return administer(services, caller, 'AttachConnection', connectionId, (connection) =>
        attachments.attach(caller, connection),
      )
    }
    services.admission.admit(caller, 'AttachConnection')
    attachments.detach(caller)
    return {}
  },
}

export const closeConnection: Operation<codecs.CloseConnectionRequest, Nothing> = {
  name: 'CloseConnection',
  read: codecs.readCloseConnectionRequest,
  write: writeNothing,
  run: (services, caller, { connectionId }) =>
    administer(services, caller, 'CloseConnection', connectionId, (connection) =>
      connection.fail(new StreamBusError('CONNECTION_CLOSED', `${caller.principal.name} closed the connection`)),
    ),
}

/** The audit entry records whose connection it was. */
async function administer(
  services: FrontEndServices,
  caller: Caller,
  operation: codecs.ApiName,
  connectionId: number,
  act: (connection: SeenConnection) => void,
): Promise<Nothing> {
  const found = services.context.figures.connections.find(caller.principal, connectionId)
  const details = { connectionId, of: found?.principal.name, address: found?.remoteAddress }
  const what = { operation, resource: 'cluster', resourceName: '', details } as const
  await audited(services.context.audit, caller, what, () => {
    services.admission.admit(caller, operation)
    act(connectionOf(services, caller, connectionId))
  })
  return {}
}

/** Throws UNKNOWN_CONNECTION, also for one that the caller may not see. */
function connectionOf(services: FrontEndServices, caller: Caller, connectionId: number): SeenConnection {
  const connection = services.context.figures.connections.find(caller.principal, connectionId)
  if (connection !== undefined) return connection
  throw new StreamBusError('UNKNOWN_CONNECTION', `there is no connection ${connectionId}`)
}
