/**
 * Decides who a client is, from its token, ticket or certificate. On a broker without tokens, all are anonymous.
 * Runs on: front-end threads. Touches: nothing.
 */
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { looksLikeTicket, readTicket, type TicketCrypto } from './read-ticket.js'
import { anonymous, nobody, type Principal } from './principal.js'
import type { TokenTable } from './token-table.js'

export class Authenticator {
  private table: TokenTable | undefined
  private readonly nowMs: () => number
  private readonly ticketCrypto: TicketCrypto | undefined
  /**
   * Principals cached by ticket. Each HTTP request carries its ticket, and checking a signature costs more than serving
   * the request.
   */
  private readonly holders = new Map<string, Principal>()

  /** `nowMs` is the wall clock. Without `ticketCrypto`, tickets are refused. */
  constructor(table: TokenTable | undefined, nowMs: () => number, ticketCrypto?: TicketCrypto) {
    this.table = table
    this.nowMs = nowMs
    this.ticketCrypto = ticketCrypto
  }

  get isRequired(): boolean {
    return this.table !== undefined
  }

  /** Only these tokens, and their tickets, are accepted from now on. */
  replace(table: TokenTable): void {
    this.table = table
    this.holders.clear()
  }

  /**
   * Returns a connection's principal before it sends a token. `certificateName` is the common name of a verified client
   * certificate.
   */
  atOpening(certificateName: string | undefined): Principal {
    if (this.table === undefined) return anonymous
    const principal = certificateName === undefined ? undefined : this.table.byCertificate(certificateName)
    return principal === undefined || this.hasExpired(principal) ? nobody : principal
  }

  /** Takes a token or a ticket. Throws SASL_AUTHENTICATION_FAILED. */
  authenticate(token: string): Principal {
    if (this.table === undefined) return anonymous
    const principal = this.find(token, this.table)
    if (principal === undefined) {
      throw new StreamBusError('SASL_AUTHENTICATION_FAILED', `the token (${token.length} characters) is not accepted`)
    }
    if (this.hasExpired(principal)) throw this.whyEnded(principal)
    return principal
  }

  /**
   * Looks the principal up again in the current tokens. Returns undefined if its credential has expired or was revoked.
   */
  again(principal: Principal): Principal | undefined {
    if (this.table === undefined || principal === nobody) return principal
    const successor = this.table.successorOf(principal)
    return successor === undefined || this.hasExpired(successor) ? undefined : successor
  }

  hasExpired({ expiresAtMs }: Principal): boolean {
    return expiresAtMs !== undefined && expiresAtMs <= this.nowMs()
  }

  /** The error for a client that `again` no longer knows. */
  whyEnded(principal: Principal): StreamBusError {
    const { ticket } = principal
    const expiresAtMs = this.table?.successorOf(principal)?.expiresAtMs
    const what = ticket === undefined ? 'the token or certificate' : 'the token that signed this ticket'
    if (expiresAtMs === undefined) return new StreamBusError('SASL_AUTHENTICATION_FAILED', `${what} was revoked`)
    const when = `expired at ${new Date(expiresAtMs).toISOString()}`
    if (ticket === undefined || expiresAtMs < ticket.exp * 1000) {
      return new StreamBusError('SASL_AUTHENTICATION_FAILED', `${what} ${when}`)
    }
    const remedy = "Get a new ticket. If new ones fail too, compare the signer's clock with the broker's."
    return new StreamBusError('SASL_AUTHENTICATION_FAILED', `the ticket ${when}`, { remedy })
  }

  private find(token: string, table: TokenTable): Principal | undefined {
    if (this.ticketCrypto === undefined || !looksLikeTicket(token)) {
      return token.length > fixedLimits.tokenCharacters ? undefined : table.byToken(token)
    }
    const known = this.holders.get(token)
    if (known !== undefined) return known
    const ticket = readTicket(token, this.ticketCrypto, (key) => table.byTicketKey(key) !== undefined, this.nowMs())
    const holder = table.byTicketKey(ticket.key)!.holderOf(ticket)
    if (this.holders.size >= fixedLimits.rememberedTickets) this.holders.clear()
    this.holders.set(token, holder)
    return holder
  }
}
