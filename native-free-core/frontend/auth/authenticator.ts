/**
 * Decides who a client is, from its token, ticket or certificate. On a broker without tokens, all are anonymous.
 * Runs on: front-end threads. Touches: nothing.
 * The tokens file is asked before the users in the metadata. No row applies to a name that the file makes an admin.
 */
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { withReason } from '#core/base/errors/error-reasons.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { RowTables } from '#core/cluster/metadata/row-tables.js'
import type { UserPassword } from '#core/cluster/metadata/rows.js'
import { refusalOfUser } from './authentication-failures.js'
import type { IdentityProvider } from './identity-provider.js'
import { looksLikeTicket, readTicket, refuseProviderToken, type TicketCrypto } from './read-ticket.js'
import { anonymous, nobody, type Principal } from './principal.js'
import { credentialOf, type TokenEntry, type TokenTable } from './token-table.js'
import { UserIndex } from './user-index.js'

/** What a name can prove with SCRAM. Pass the principal through `again` after the proof. */
export interface ScramCredentials {
  readonly tokens: readonly { readonly principal: Principal; readonly scramKeys: string }[]
  readonly passwords: readonly { readonly principal: Principal; readonly password: UserPassword }[]
}

export const loginsOffText =
  'the cluster has users, but this broker has no tokens file, so it refuses all clients. Set tokensFile and restart it'

/** Retriable, unlike a failed login: the credential may be fine, and another broker may know that. */
export function staleAccessError(): StreamBusError {
  const what =
    "this broker lacks contact with the cluster's metadata, so it can't know who was revoked (maxAccessAgeMs)"
  return new StreamBusError('NO_MAJORITY', what)
}

const noRows = new RowTables()

export class Authenticator {
  provider: IdentityProvider | undefined
  /** Whether the rows may be too old. Then only the admins of the tokens file are served. */
  isStale = (): boolean => false
  /** The metrics must be able to report `isStale`, so they trust every entry of the tokens file. */
  readonly forMetrics = {
    atOpening: (certificateName: string | undefined): Principal =>
      this.inFileOrTrusted(this.byCertificate(certificateName)),
    authenticate: (token: string): Principal => this.inFileOrTrusted(this.byToken(token)),
  }
  private table: TokenTable | undefined
  private readonly nowMs: () => number
  private readonly ticketCrypto: TicketCrypto | undefined
  private readonly rows: () => RowTables
  private readonly index = new UserIndex()
  /** Maps a principal without ACLs to its latest form with them, so that its connections share one cache of rights. */
  private readonly latest = new WeakMap<Principal, Principal>()
  /**
   * Principals cached by ticket. Each HTTP request carries its ticket, and checking a signature costs more than serving
   * the request.
   */
  private readonly holders = new Map<string, Principal>()
  private reviewedVersion = 0
  private wasStale = false

  /** `nowMs` is the wall clock. Without `ticketCrypto`, tickets are refused. */
  constructor(
    table: TokenTable | undefined,
    nowMs: () => number,
    ticketCrypto?: TicketCrypto,
    rows = (): RowTables => noRows,
  ) {
    this.table = table
    this.nowMs = nowMs
    this.ticketCrypto = ticketCrypto
    this.rows = rows
  }

  get isRequired(): boolean {
    return this.table !== undefined || this.refusesAll
  }

  /** One broker that lacks its tokens file must not open a protected cluster to everybody. */
  get refusesAll(): boolean {
    return this.table === undefined && this.rows().users.size > 0
  }

  /** Replaces the entries of the tokens file. */
  replace(table: TokenTable): void {
    this.table = table
  }

  /** Returns true once after users, ACLs or `isStale` have changed. The front end must then review its connections. */
  takeChange(): boolean {
    const { users, acls } = this.rows()
    const version = Math.max(users.version, acls.version)
    if (version === this.reviewedVersion && this.wasStale === this.isStale()) return false
    this.wasStale = this.isStale()
    this.reviewedVersion = version
    this.index.of(users)
    return true
  }

  /**
   * Returns a connection's principal before it sends a token. `certificateName` is the common name of a verified client
   * certificate. Throws NO_MAJORITY.
   */
  atOpening(certificateName: string | undefined): Principal {
    return this.trusted(this.byCertificate(certificateName))
  }

  private byCertificate(certificateName: string | undefined): Principal {
    if (!this.isRequired) return anonymous
    const known = certificateName === undefined ? undefined : this.known(credentialOf.certificate(certificateName))
    return known !== undefined && this.isValid(known) ? known : nobody
  }

  /** Returns undefined if `authenticate` can answer now, or a promise that resolves when it can. */
  prepare(token: string, address: string): Promise<void> | undefined {
    return this.provider?.prepare(token, address)
  }

  /** Takes a token or a ticket. Throws SASL_AUTHENTICATION_FAILED, NO_MAJORITY. */
  authenticate(token: string): Principal {
    return this.trusted(this.byToken(token))
  }

  private byToken(token: string): Principal {
    if (this.refusesAll) throw failed(loginsOffText)
    if (this.table === undefined) return anonymous
    const principal = this.find(token, this.table)
    if (principal === undefined) {
      if (token === '') throw failed('the token is not accepted, because it is empty. Check its file or variable')
      // Anything else may be a password, whose length is a secret too.
      if (/^(sbt_|eyJ)/.test(token)) throw failed(`the token (${token.length} characters) is not accepted`)
      throw failed("the token is not accepted. Tokens begin with sbt_, and a password works only with Kafka's SCRAM")
    }
    if (!this.isValid(principal)) throw refusalOfUser(principal.name, this.whyEnded(principal))
    return principal
  }

  /**
   * Returns the principal with its current rights: the same object if they are unchanged. Returns undefined if its
   * credential has expired or was revoked, if its user is disabled, or if this broker can't know.
   */
  again(principal: Principal): Principal | undefined {
    if (!this.isRequired || principal === nobody) return principal
    if (this.distrusts(principal)) return undefined
    const successor = this.successorOf(principal)
    return successor !== undefined && this.isValid(successor) ? successor : undefined
  }

  hasExpired(principal: Principal): boolean {
    const { expiresAtMs } = principal
    if (expiresAtMs === undefined || expiresAtMs > this.nowMs()) return false
    return this.provider?.owns(principal) === true ? this.provider.hasExpired(principal) : true
  }

  /** The error for a client that `again` no longer knows. */
  whyEnded(principal: Principal): StreamBusError {
    const { ticket, name } = principal
    if (this.refusesAll) return failed(loginsOffText)
    if (this.distrusts(principal)) return staleAccessError()
    if (this.isDisabled(name)) return disabledUser(name)
    if (this.posesAsAdmin(principal)) return failed(`the name ${name} is reserved by the broker's tokens file`)
    if (this.provider?.owns(principal) === true) return this.provider.whyEnded(principal)
    const expiresAtMs = this.successorOf(principal)?.expiresAtMs
    const what = ticket === undefined ? 'the token or certificate' : 'the token that signed this ticket'
    if (expiresAtMs === undefined) return failed(`${what} was revoked`)
    const when = `expired at ${new Date(expiresAtMs).toISOString()}`
    if (ticket === undefined || expiresAtMs < ticket.exp * 1000) return failed(`${what} ${when}`)
    const remedy = "Get a new ticket. If new ones fail too, compare the signer's clock with the broker's."
    return new StreamBusError('SASL_AUTHENTICATION_FAILED', `the ticket ${when}`, { remedy })
  }

  /** Both lists are empty for an unknown or disabled name. */
  scramOf(name: string): ScramCredentials {
    if (this.isDisabled(name)) return { tokens: [], passwords: [] }
    const user = this.isFileAdmin(name) ? undefined : this.rows().users.get(name)
    const tokens = [...this.fileEntriesOf(name), ...(user?.tokens ?? [])].flatMap(({ tokenHash = '', scramKeys }) => {
      const principal = this.known(credentialOf.token(tokenHash))
      // A row could pair another name's hash with keys of its own.
      return principal?.name !== name || scramKeys === undefined ? [] : { principal, scramKeys }
    })
    const passwords = (user?.passwords ?? []).flatMap((password) => {
      const principal = this.known(credentialOf.password(name, password.storedKey))
      return principal === undefined ? [] : { principal, password }
    })
    return { tokens, passwords }
  }

  fileEntriesOf(name: string): readonly TokenEntry[] {
    return this.table?.entriesOf(name) ?? []
  }

  isFileAdmin(name: string): boolean {
    return this.table?.adminNames.has(name) === true
  }

  isDisabled(name: string): boolean {
    return this.rows().users.get(name)?.disabled === true && !this.isFileAdmin(name)
  }

  /** Returns the names that have this credential, in the tokens file or in the metadata. */
  ownersOf(credential: string): string[] {
    const inFile = this.table?.byCredential(credential)
    return [...(inFile === undefined ? [] : [inFile.name]), ...this.index.of(this.rows().users).ownersOf(credential)]
  }

  private distrusts(principal: Principal): boolean {
    return this.isStale() && this.isRequired && principal !== nobody && !this.isFileAdmin(principal.name)
  }

  private trusted(principal: Principal): Principal {
    if (this.distrusts(principal)) throw staleAccessError()
    return principal
  }

  private inFileOrTrusted(principal: Principal): Principal {
    return this.table?.byCredential(principal.credential) === undefined ? this.trusted(principal) : principal
  }

  private isValid(principal: Principal): boolean {
    return !this.hasExpired(principal) && !this.isDisabled(principal.name) && !this.posesAsAdmin(principal)
  }

  private posesAsAdmin(principal: Principal): boolean {
    return this.provider?.owns(principal) === true && this.isFileAdmin(principal.name)
  }

  private known(credential: string): Principal | undefined {
    if (this.table === undefined) return undefined
    const inFile = this.table.byCredential(credential)
    if (inFile !== undefined) return this.withAcls(inFile)
    const user = this.index.of(this.rows().users).byCredential(credential)
    return user === undefined || this.isFileAdmin(user.name) ? undefined : this.withAcls(user)
  }

  private withAcls(principal: Principal): Principal {
    const before = this.latest.get(principal) ?? principal
    const now = before.withAcls(this.rows())
    if (now !== before) this.latest.set(principal, now)
    return now
  }

  private successorOf(principal: Principal): Principal | undefined {
    if (this.provider?.owns(principal) === true) return this.provider.again(principal)?.withAcls(this.rows())
    const { credential, ticket } = principal
    if (ticket === undefined) return this.known(credential)
    const signer = this.known(credentialOf.signer(ticket.key))
    return signer === ticket.signer ? principal : signer?.holderOf(ticket)
  }

  private find(token: string, table: TokenTable): Principal | undefined {
    if (this.provider?.judges(token) === true) return this.withAcls(this.provider.authenticate(token))
    if (this.ticketCrypto !== undefined && !this.holders.has(token)) refuseProviderToken(token, this.ticketCrypto)
    if (this.ticketCrypto !== undefined && looksLikeTicket(token)) return this.holderOf(token, this.ticketCrypto)
    if (token.length > fixedLimits.tokenCharacters) return undefined
    const inFile = table.byToken(token)
    if (inFile !== undefined) return this.withAcls(inFile)
    // This look-up's time depends on the hash alone, and a hash reveals nothing about a random token.
    const tokenHash = this.rows().users.size === 0 ? undefined : table.hashOf(token)
    return tokenHash === undefined ? undefined : this.known(credentialOf.token(tokenHash))
  }

  private holderOf(text: string, ticketCrypto: TicketCrypto): Principal {
    const cached = this.holders.get(text)
    let holder = cached && this.successorOf(cached)
    if (holder === undefined) {
      const signerOf = (key: string): Principal | undefined => this.known(credentialOf.signer(key))
      const ticket = readTicket(text, ticketCrypto, (key) => signerOf(key) !== undefined, this.nowMs())
      holder = signerOf(ticket.key)!.holderOf(ticket)
      if (this.holders.size >= fixedLimits.rememberedTickets) this.holders.clear()
    }
    if (holder !== cached) this.holders.set(text, holder)
    return holder
  }
}

function disabledUser(name: string): StreamBusError {
  const error = failed(`the user ${name} is disabled`, "Ask the broker's operator to enable it.")
  return withReason(error, { reason: 'USER_DISABLED' })
}

function failed(why: string, remedy?: string): StreamBusError {
  return new StreamBusError('SASL_AUTHENTICATION_FAILED', why, remedy === undefined ? {} : { remedy })
}
