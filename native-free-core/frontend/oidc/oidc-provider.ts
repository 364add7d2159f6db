/**
 * Turns the tokens of the configured issuers into principals, and decides when their connections end.
 * Runs on: front-end threads. Touches: the issuers' keys, the log.
 *
 * An expired token never opens anything. What it opened earlier ends once its issuer has been seen up after the expiry,
 * and at the latest after `outageGraceMs`. It also ends when the issuer withdraws the key that signed it.
 */
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { oidcLimits } from '#core/base/config/oidc-limits.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { isPowerOfTwo, RepeatCounter } from '#core/threads/metrics/repeat-counter.js'
import { refusalOfUser } from '../auth/authentication-failures.js'
import { type IdentityProvider, recentOutage } from '../auth/identity-provider.js'
import { Principal } from '../auth/principal.js'
import { networkOf } from '../auth/addresses.js'
import { CheckQueue } from './check-queue.js'
import { groupsOf, nameOf, rightsOf, rolesOf, whyNoGroups } from './identity-claims.js'
import { IssuerKeys, type PublishedKey } from './issuer-keys.js'
import { type IssuerSettings, issuerSettingsOf } from './issuer-settings.js'
import type { Claims, OidcHost } from './oidc-platform.js'
import { expired, expiredInOutage, postponed, quoted, refused } from './refusals.js'
import { VerdictCache } from './verdict-cache.js'
import { type DecodedToken, verifyToken } from './verify-token.js'

export interface Issuer {
  /** Begins its principals' credentials. It changes with the settings that decide whom a token stands for. */
  readonly mark: string
  readonly settings: IssuerSettings
  readonly keys: IssuerKeys
  /** Accepted tokens without the claim for groups. Undefined once a token has had it. */
  grouplessCount: number | undefined
}

interface Accepted {
  readonly principal: Principal
  readonly issuer: Issuer
  /** The token is checked again once the issuer has other keys. */
  readonly keySet: object | undefined
}

interface Identity {
  readonly name: string
  readonly memberOf: readonly string[]
  readonly expiresAtMs: number
}

const credentialPrefix = 'oidc '
const logLinesPerSecond = 20

export class OidcProvider implements IdentityProvider {
  issuers: readonly Issuer[] = []
  private readonly host: OidcHost
  private readonly queue = new CheckQueue()
  private readonly checks = new Map<string, Promise<void>>()
  /** Kept apart from the refusals, so that strangers can't push these out. */
  private readonly accepted = new VerdictCache<Accepted>()
  private readonly refusals = new VerdictCache<{ readonly error: StreamBusError; readonly untilMs: number }>()
  private readonly repeats = new RepeatCounter(fixedLimits.rememberedAddresses, fixedLimits.forgetRepeatsAfterMs)
  /** The issuers' keys at the last tick. */
  private keySets: readonly (object | undefined)[] = []
  private markCount = 0
  private logLineCount = 0

  constructor(host: OidcHost) {
    this.host = host
  }

  /** Takes the value of `oidcIssuers`. The caller then reviews the open connections. */
  configure(text: string): void {
    this.issuers = issuerSettingsOf(text).map((settings) => {
      const old = this.issuerNamed(settings.issuer)
      const isSame = old !== undefined && identityRulesOf(old.settings) === identityRulesOf(settings)
      const mark = isSame ? old.mark : `${credentialPrefix}${++this.markCount} `
      const keys = old?.settings.discoveryUrl === settings.discoveryUrl ? old.keys : new IssuerKeys(settings, this.host)
      return { mark, settings, keys, grouplessCount: isSame ? old.grouplessCount : 0 }
    })
    this.refusals.clear()
    this.tick()
  }

  /** Call it about once a second. Returns true if keys have changed: the caller then reviews the open connections. */
  tick(): boolean {
    this.logLineCount = 0
    for (const { keys, settings } of this.issuers) keys.tick(settings.outageGraceMs)
    const nowMs = this.host.loop.nowMs()
    for (const [token, { untilMs }] of this.refusals) if (untilMs <= nowMs) this.refusals.delete(token)
    const before = this.keySets
    this.keySets = this.issuers.map(({ keys }) => keys.current)
    return this.keySets.some((keySet, index) => keySet !== before[index])
  }

  /** A ticket is a JSON Web Token too, and may name an issuer. But it has EdDSA, the claim `may`, and no audience. */
  judges(token: string): boolean {
    if (this.issuers.length === 0 || !token.startsWith('ey')) return false
    if (token.length > oidcLimits.tokenCharacters || this.accepted.has(token)) return true
    const decoded = this.decode(token)
    return decoded?.header['alg'] !== 'EdDSA' || 'aud' in decoded.claims || !('may' in decoded.claims)
  }

  prepare(token: string, address: string): Promise<void> | undefined {
    if (!this.judges(token)) return undefined
    if (token.length > oidcLimits.tokenCharacters) return this.logRefusal(tooLong(token), address)
    if (this.acceptedPrincipal(token) !== undefined || this.refusals.has(token)) return undefined
    const network = networkOf(address)
    if (!this.queue.enter(network)) return this.logRefusal(tooBusy(), address)
    const check = this.checks.get(token) ?? this.check(token, address).finally(() => this.checks.delete(token))
    this.checks.set(token, check)
    return check.finally(() => this.queue.leave(network))
  }

  authenticate(token: string): Principal {
    if (token.length > oidcLimits.tokenCharacters) throw tooLong(token)
    const principal = this.acceptedPrincipal(token)
    if (principal === undefined) throw this.refusals.get(token)?.error ?? tooBusy()
    return principal
  }

  owns({ credential }: Principal): boolean {
    return credential.startsWith(credentialPrefix)
  }

  again(principal: Principal): Principal | undefined {
    const issuer = this.issuerOf(principal)
    if (issuer === undefined || this.hasExpired(principal) || this.refusalOf(issuer, principal)) return undefined
    const { name, memberOf = [], roles, expiresAtMs } = principal
    const isSame = rolesOf(memberOf, issuer.settings).join() === roles.join()
    return isSame ? principal : principalOf(issuer, { name, memberOf, expiresAtMs: expiresAtMs! }, principal.credential)
  }

  hasExpired(principal: Principal): boolean {
    if (principal.expiresAtMs! > this.host.loop.timeMs()) return false
    const issuer = this.issuerOf(principal)
    if (issuer === undefined || !this.isExcused(issuer, principal.expiresAtMs!)) return true
    if (!issuer.keys.isDown) void issuer.keys.refresh()
    return false
  }

  whyEnded(principal: Principal): StreamBusError {
    const issuer = this.issuerOf(principal)
    if (issuer !== undefined) return this.refusalOf(issuer, principal) ?? expired(principal.expiresAtMs!)
    return refused('its issuer was changed or removed in oidcIssuers', 'Sign in again.')
  }

  /** Whether an outage may have kept the client from replacing its expired token. */
  private isExcused({ keys, settings }: Issuer, expiresAtMs: number): boolean {
    return expiresAtMs > keys.healthyTimeMs && this.host.loop.timeMs() < expiresAtMs + settings.outageGraceMs
  }

  private acceptedPrincipal(token: string): Principal | undefined {
    const known = this.accepted.get(token)
    if (known === undefined) return undefined
    const { principal, issuer, keySet } = known
    const isCurrent = this.issuers.includes(issuer) && issuer.keys.current === keySet
    if (isCurrent && principal.expiresAtMs! > this.host.loop.timeMs()) return principal
    this.accepted.delete(token)
    return undefined
  }

  /** Never rejects. */
  private async check(token: string, address: string): Promise<void> {
    try {
      this.accepted.set(token, await this.verify(token, networkOf(address)))
    } catch (thrown) {
      const error = StreamBusError.from(thrown)
      this.refusals.set(token, { error, untilMs: this.host.loop.nowMs() + oidcLimits.refusalLifeMs })
      this.logRefusal(error, address)
    }
  }

  private async verify(text: string, network: string): Promise<Accepted> {
    const token = this.decode(text)
    if (token === undefined) throw unreadable(text)
    const { claims } = token
    const issuer = this.issuerNamed(claims['iss'])
    if (issuer === undefined) throw refused(`its issuer is ${quoted(claims['iss'])}; expected one of oidcIssuers`)
    const { settings, keys } = issuer
    let keySet: object | undefined
    let signer = ''
    const inTurn = (check: () => Promise<unknown>): Promise<unknown> =>
      this.queue.run(network, () => {
        keySet = keys.current
        signer = signerOf(token, keys.published)
        return check()
      })
    const expiresAtMs = await verifyToken(token, { settings, keys, host: this.host, inTurn })
    const name = nameOf(claims, settings)
    if (expiresAtMs <= this.host.loop.timeMs()) throw refusalOfUser(name, await this.expiryError(issuer, expiresAtMs))
    const principal = principalOf(
      issuer,
      { name, memberOf: groupsOf(claims, settings), expiresAtMs },
      issuer.mark + signer,
    )
    const refusal = this.refusalOf(issuer, principal)
    if (refusal !== undefined) throw refusal
    this.logMissingGroups(issuer, name, claims)
    return { principal, issuer, keySet }
  }

  /** Providers omit the claim for a user without groups. So this warns only until some token has had it. */
  private logMissingGroups(issuer: Issuer, name: string, claims: Claims): void {
    if (issuer.grouplessCount === undefined) return
    const why = whyNoGroups(claims, issuer.settings)
    if (why === undefined) issuer.grouplessCount = undefined
    else if (isPowerOfTwo(++issuer.grouplessCount)) {
      const remedy = `If it should have some, correct the groupsClaim of ${issuer.settings.issuer} in oidcIssuers`
      this.host.log.warn(`the token of ${name} has no groups: ${why}. ${remedy}`)
    }
  }

  private refusalOf(issuer: Issuer, principal: Principal): StreamBusError | undefined {
    const { keys, mark, settings } = issuer
    if (keys.current === undefined) return postponed(`the broker can't fetch the keys of ${settings.issuer}`)
    const signers = principal.credential.slice(mark.length).split(' ')
    if (keys.published.some(({ value }) => signers.includes(value))) return this.groupRefusal(issuer, principal)
    return refused('its issuer has withdrawn the key that signed it', 'Get a new token.')
  }

  /** An issuer without a prefix could name another issuer's group, and get its ACLs. */
  private groupRefusal({ settings }: Issuer, { memberOf = [] }: Principal): StreamBusError | undefined {
    if (settings.groupPrefix !== '') return undefined
    const prefixes = this.issuers.flatMap((other) => other.settings.groupPrefix || [])
    const group = memberOf.find((name) => prefixes.some((prefix) => name.startsWith(prefix)))
    if (group === undefined) return undefined
    const remedy = 'Rename the group, or give its own issuer a groupPrefix.'
    return refused(`its group ${quoted(group)} begins with another issuer's groupPrefix`, remedy)
  }

  /** A client that can't get a new token shouldn't give up. */
  private async expiryError(issuer: Issuer, expiresAtMs: number): Promise<StreamBusError> {
    const { keys } = issuer
    if (this.isExcused(issuer, expiresAtMs) && !keys.isDown && keys.fetchedTimeMs < expiresAtMs) await keys.refresh()
    if (!this.isExcused(issuer, expiresAtMs)) return expired(expiresAtMs)
    return keys.isDown ? expiredInOutage(expiresAtMs) : expired(expiresAtMs, recentOutage)
  }

  private decode(text: string): DecodedToken | undefined {
    const { platform } = this.host
    try {
      return { text, header: platform.decodeProtectedHeader(text), claims: platform.decodeJwt(text) }
    } catch {
      return undefined
    }
  }

  private issuerNamed(url: unknown): Issuer | undefined {
    return this.issuers.find(({ settings }) => settings.issuer === url)
  }

  private issuerOf({ credential }: Principal): Issuer | undefined {
    return this.issuers.find(({ mark }) => credential.startsWith(mark))
  }

  /** Logs the 1st, 2nd, 4th, 8th ... refusal of each address and reason, whatever value it quotes. */
  private logRefusal({ message }: StreamBusError, address: string): undefined {
    const count = this.repeats.add(`${networkOf(address)} ${message.split(/["[\d]/, 1)[0]}`, this.host.loop.nowMs())
    if (!isPowerOfTwo(count) || ++this.logLineCount > logLinesPerSecond) return
    this.host.log.info(`refused a sign-in from ${address}: ${message}${count === 1 ? '' : ` (${count} times by now)`}`)
  }
}

/** Returns the keys that may have signed the token. It need not name one, if its algorithm fits only one. */
function signerOf({ header }: DecodedToken, keys: readonly PublishedKey[]): string {
  const id = header['kid']
  return keys.flatMap((key) => (typeof id !== 'string' || key.id === id ? key.value : [])).join(' ')
}

/** The credential is the issuer's mark, followed by the keys that may have signed the token. */
function principalOf(issuer: Issuer, identity: Identity, credential: string): Principal {
  const { roles, topics } = rightsOf(identity.memberOf, issuer.settings)
  return new Principal({ ...identity, roles, topics }, credential)
}

function identityRulesOf(settings: IssuerSettings): string {
  const { discoveryUrl, audience, tokenType, algorithms, nameClaim, namePrefix, groupsClaim, groupPrefix } = settings
  return JSON.stringify([
    discoveryUrl,
    audience,
    tokenType,
    algorithms,
    nameClaim,
    namePrefix,
    groupsClaim,
    groupPrefix,
  ])
}

/** An encrypted token has five parts. Auth0 issues one if the request names no audience. */
function unreadable(token: string): StreamBusError {
  if (token.split('.').length !== 5) return refused('it is incomplete, or not a signed JSON Web Token')
  return refused("it is encrypted; ask the provider for a token with the broker's audience")
}

function tooLong({ length }: string): StreamBusError {
  const why = `it has ${length} characters; at most ${oidcLimits.tokenCharacters} are accepted`
  return refused(why, 'Let the provider send fewer groups or claims.')
}

function tooBusy(): StreamBusError {
  return postponed('too many tokens wait to be checked')
}
