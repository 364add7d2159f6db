/**
 * Authenticate: gives a connection its principal. Sessions answer a failure slowly, and then end the connection.
 * A postponed renewal leaves it open.
 * Runs on: front-end threads. Touches: the connection.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import * as codecs from '#core/wire/protocol/codecs.generated.js'
import { text } from '../requests/json-rules.js'
import { unknownMechanism } from '../requests/operation-texts.js'
import type { Principal } from '../auth/principal.js'
import type { Operation } from './operation.js'

export const authenticate: Operation<codecs.AuthenticateRequest, codecs.AuthenticateResponse> = {
  name: 'Authenticate',
  read: codecs.readAuthenticateRequest,
  write: codecs.writeAuthenticateResponse,
  json: {
    rules: { token: text },
    read: (fields) => ({ mechanism: 'TOKEN', token: fields['token'] as string }),
    write: (response) => response,
  },
  /** Throws SASL_AUTHENTICATION_FAILED, UNSUPPORTED_SASL_MECHANISM. Without configured tokens it accepts any. */
  run(services, caller, { mechanism, token }) {
    services.admission.admit(caller, 'Authenticate')
    if (mechanism !== 'TOKEN') throw unknownMechanism(mechanism)
    const principal = services.context.authenticator.authenticate(token)
    // A ticket holder has its signer's name, so it could see the signer's connections.
    if (principal.ticket !== undefined) {
      const remedy = 'Use a token for topics and the console. docs/using/tickets.md shows how to pass a ticket.'
      throw new StreamBusError('SASL_AUTHENTICATION_FAILED', 'a ticket gives access to streams only', { remedy })
    }
    caller.become(principal)
    return identityOf(principal)
  },
}

export function identityOf({ name, roles }: Principal): codecs.AuthenticateResponse {
  return { principal: name, roles }
}
