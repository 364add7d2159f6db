/**
 * Loads ticket signing on demand. Edge functions use the browser bundle and need it, but pages never load it.
 * Runs on: clients. Touches: the files beside the client.
 */
import { loadPart } from './load-part.js'
import type { TicketOptions } from './sign-ticket.js'

/**
 * Signs a short-lived ticket for some streams, without contacting the broker. Call it on your server, never in a page.
 * @example
 * const ticket = await signTicket({ token: process.env.STREAMBUS_TOKEN!, prefix: 'users/7/', may: ['read', 'append'] })
 */
export async function signTicket(options: TicketOptions): Promise<string> {
  return await (await loadPart(import('./sign-ticket.js'))).signTicket(options)
}
