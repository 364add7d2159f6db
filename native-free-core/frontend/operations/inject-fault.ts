/**
 * InjectFault: an administrator harms this broker on purpose, for a limited time.
 * Runs on: front-end threads. Touches: the broker through ClusterAccess.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import * as codecs from '#core/wire/protocol/codecs.generated.js'
import { audited } from '../auth/audit.js'
import { type Operation, writeNothing } from './operation.js'

export const injectFault: Operation<codecs.InjectFaultRequest, Record<string, never>> = {
  name: 'InjectFault',
  read: codecs.readInjectFaultRequest,
  write: writeNothing,
  run(services, caller, request) {
    const details = { ...request, kind: request.kind.slice(0, 40), peers: request.peers.slice(0, 20) }
    const what = { operation: 'InjectFault', resource: 'cluster', resourceName: '', details } as const
    return audited(services.context.audit, caller, what, () => {
      services.admission.admit(caller, 'InjectFault')
      const { faults, brokerId } = services.context.cluster
      if (faults === undefined) {
        throw new StreamBusError('INVALID_CONFIG', `broker ${brokerId} takes no faults: chaos is false`, {
          remedy: 'Set chaos: true in its configuration, or STREAMBUS_CHAOS=true, and restart it.',
        })
      }
      faults.inject(request)
      return {}
    })
  },
}
