/**
 * Ping: keeps a connection open, and returns the broker's time.
 * Runs on: front-end threads. Touches: nothing.
 */
import * as codecs from '#core/wire/protocol/codecs.generated.js'
import { rowOf } from '../auth/authorize.js'
import type { Operation } from './operation.js'

const row = rowOf('Ping')

export const ping: Operation<codecs.PingRequest, codecs.PingResponse> = {
  name: 'Ping',
  read: codecs.readPingRequest,
  write: codecs.writePingResponse,
  json: { rules: {}, read: () => ({}), write: (response) => response },
  run(services, caller) {
    services.requireRight(caller, row)
    return { brokerTimeMs: services.context.loop.timeMs() }
  },
}
