/**
 * `ticket`: signs a ticket with the user's token.
 * Runs on: main. Touches: stdout. Never: a broker.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { signTicket, type TicketOptions } from '#src/client/sign-ticket.js'
import type { Invocation } from '../environment.js'
import { printJson, printLine } from '../output.js'

export async function printTicket(
  invocation: Invocation,
  path: string,
  options: Pick<TicketOptions, 'may' | 'expiresIn' | 'user' | 'topic'>,
): Promise<void> {
  const { token } = invocation.target()
  if (token === undefined) {
    const remedy = 'Pass --token-file FILE, or set STREAMBUS_TOKEN. A broker without tokens needs no tickets.'
    throw new StreamBusError('USAGE', 'a ticket is signed with a token, and none was given', { remedy })
  }
  const scope = path.endsWith('/') ? { prefix: path } : { stream: path }
  const ticket = await signTicket({ token, ...scope, ...options })
  if (invocation.isJson) printJson({ ticket })
  else printLine(ticket)
}
