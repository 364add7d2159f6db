/**
 * Ping: keeps a connection open, and returns the broker's time.
 * Runs on: front-end threads. Touches: nothing.
 */
import * as codecs from '#core/wire/protocol/codecs.generated.js'
import type { Operation } from './operation.js'

export const ping: Operation<codecs.PingRequest, codecs.PingResponse> = {
  name: 'Ping',
  read: codecs.readPingRequest,
  write: codecs.writePingResponse,
  json: { rules: {}, read: () => ({}), write: (response) => response },
  run(services, caller) {
    services.admission.admit(caller, 'Ping')
    return { brokerTimeMs: services.context.loop.timeMs() }
  },
}
