/**
 * Fetches one issuer's keys, keeps them for a time while it is down, and knows whether it can still issue tokens.
 * Runs on: front-end threads. Touches: the issuer's two public documents, the log.
 */
import { oidcLimits } from '#core/base/config/oidc-limits.js'
import { type IssuerSettings, secureOriginOf } from './issuer-settings.js'
import type { Claims, OidcHost } from './oidc-platform.js'
import { quoted } from './refusals.js'

const longAgo = Number.NEGATIVE_INFINITY

export interface PublishedKey {
  readonly id: unknown
  /** The public key's number, which identifies it even if its id is used again. */
  readonly value: string
}

export class IssuerKeys {
  /** Undefined until a fetch succeeds, and when that is too long ago. It stays the same object while the keys do. */
  current: object | undefined
  /** The keys of `current`. */
  published: readonly PublishedKey[] = []
  /** The discovery document. */
  metadata: Claims = {}
  /** Whether the last fetch failed. */
  isDown = false
  /** When the last successful fetch began, by the wall clock. */
  fetchedTimeMs = longAgo
  /** The last time at which the issuer is known to have been up for long enough that its clients have new tokens. */
  healthyTimeMs = longAgo
  private readonly url: string
  private readonly discoveryUrl: string
  private readonly host: OidcHost
  private keysText = ''
  private fetching: Promise<void> | undefined
  private attemptMs = longAgo
  private fetchedMs = longAgo
  private unknownKeyMs = longAgo
  private recoveredMs = longAgo

  constructor({ issuer, discoveryUrl }: IssuerSettings, host: OidcHost) {
    this.url = issuer
    this.discoveryUrl = discoveryUrl || `${issuer.replace(/\/$/, '')}/.well-known/openid-configuration`
    this.host = host
  }

  /** Call it about once a second. */
  tick(outageGraceMs: number): void {
    if (this.isDown && this.host.loop.nowMs() - this.fetchedMs > outageGraceMs + oidcLimits.keyLifeMs) this.expire()
    const intervalMs = this.isDown ? oidcLimits.outageIntervalMs : oidcLimits.refreshIntervalMs
    if (this.host.loop.nowMs() - this.attemptMs >= intervalMs) void this.refresh()
  }

  /** The issuer may be up, and may have withdrawn a stolen key, while only this broker can't reach it. */
  private expire(): void {
    if (this.current === undefined) return
    this.current = undefined
    this.published = []
    this.keysText = ''
    this.host.log.warn(`the keys of the OIDC issuer ${this.url} are too old to trust. Its users must wait`)
  }

  /** Resolves after the fetch in progress, or else after the next. Never rejects. */
  refresh(): Promise<void> {
    return (this.fetching ??= this.attempt().finally(() => (this.fetching = undefined)))
  }

  /** Resolves with false if the keys were not fetched. */
  async refreshForUnknownKey(): Promise<boolean> {
    if (this.fetching === undefined) {
      const nowMs = this.host.loop.nowMs()
      if (nowMs - this.unknownKeyMs < oidcLimits.unknownKeyIntervalMs) return false
      this.unknownKeyMs = nowMs
    }
    await this.refresh()
    return !this.isDown
  }

  private async attempt(): Promise<void> {
    const { loop, log } = this.host
    const waitMs = this.attemptMs + oidcLimits.probeIntervalMs - loop.nowMs()
    if (waitMs > 0) await new Promise<void>((resolve) => loop.after(waitMs, resolve))
    this.attemptMs = loop.nowMs()
    const timeMs = loop.timeMs()
    try {
      await this.fetchKeys()
    } catch (error) {
      const effect = this.current ? 'The old keys stay in use' : 'Its users must wait'
      if (!this.isDown) log.warn(`can't fetch the keys of the OIDC issuer ${this.url}: ${reasonOf(error)}. ${effect}`)
      this.isDown = true
      return
    }
    if (this.isDown) {
      log.info(`the OIDC issuer ${this.url} answers again`)
      this.recoveredMs = loop.nowMs()
    }
    this.isDown = false
    this.fetchedMs = this.attemptMs
    this.fetchedTimeMs = timeMs
    if (this.attemptMs - this.recoveredMs >= oidcLimits.recoveryMs) this.healthyTimeMs = timeMs
  }

  private async fetchKeys(): Promise<void> {
    const metadata = await this.fetchJson(this.discoveryUrl)
    const { issuer, jwks_uri: keysUrl } = metadata
    if (issuer !== this.url) throw new Error(`its own name is ${quoted(issuer)}; put exactly that into oidcIssuers`)
    if (!this.mayUse(keysUrl)) throw new Error(`its jwks_uri is ${quoted(keysUrl)}; expected an https URL`)
    const document = await this.fetchJson(keysUrl)
    const keysText = JSON.stringify(document)
    if (keysText !== this.keysText) {
      // This call throws unless the document has a list of objects.
      this.current = this.host.platform.createLocalJWKSet(document)
      this.published = (document['keys'] as Claims[]).map(({ kid, n, x }) => ({ id: kid, value: String(n ?? x) }))
    }
    this.keysText = keysText
    this.metadata = metadata
  }

  /** Only a discovery document without TLS, which is on loopback, may name other addresses without TLS. */
  mayUse(url: unknown): url is string {
    const origin = secureOriginOf(url)
    return origin !== undefined && (origin.startsWith('https:') || this.discoveryUrl.startsWith('http:'))
  }

  private async fetchJson(url: string): Promise<Claims> {
    const { status, body } = await this.host.platform.get(url, oidcLimits.fetchTimeoutMs)
    const decoder = new TextDecoder()
    let text = ''
    let sizeBytes = 0
    for await (const chunk of body ?? []) {
      sizeBytes += chunk.length
      if (sizeBytes > oidcLimits.documentBytes) throw new Error(`${url} has over ${oidcLimits.documentBytes} bytes`)
      text += decoder.decode(chunk, { stream: true })
    }
    if (status !== 200) throw new Error(`${url} answers with the status ${status}`)
    try {
      return JSON.parse(text) ?? {}
    } catch {
      throw new Error(`${url} doesn't answer with JSON`)
    }
  }
}

/** `fetch` reports the reason as its error's cause, or as one error for each address of the host. */
function reasonOf(error: unknown): string {
  if (error instanceof AggregateError) return reasonOf(error.errors[0])
  if (!(error instanceof Error)) return String(error)
  return error.cause === undefined ? error.message : reasonOf(error.cause)
}
