/**
 * Decides who may connect. It checks Host against DNS rebinding, Origin against foreign web pages, and the subprotocol.
 * Runs on: main. Touches: nothing.
 */
import type { BrokerConfig } from '#core/base/config/broker-config.js'
import { isLoopbackAddress, isLoopbackName } from '#core/frontend/auth/addresses.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { tunnelSubprotocol } from '#core/wire/protocol/tunnel-frame.js'
import { hostOf } from '../config/advertised-names.js'
import type { UpgradeRequest } from './transport.js'

export const binarySubprotocol = 'streambus.v1'
export const jsonSubprotocol = 'streambus.json.v1'
export type Subprotocol = typeof binarySubprotocol | typeof jsonSubprotocol | typeof tunnelSubprotocol

export type Verdict =
  | { readonly allowed: true; readonly protocol: Subprotocol }
  | {
      readonly allowed: false
      readonly reason: 'host' | 'origin' | 'subprotocol'
      readonly error: StreamBusError
      readonly closeCode: number
      /**
       * The subprotocol for the upgrade response. A page sees the error only if the broker accepts one that it offered.
       */
      readonly protocol: string | undefined
    }

/** The WebSocket close code for an error: 4000 and its HTTP status. */
export const closeCodes = {
  malformed: 4400,
  unauthenticated: 4401,
  forbidden: 4403,
  subprotocol: 4406,
  timeout: 4408,
  tooLarge: 4413,
  slow: 4429,
  internal: 4500,
  down: 4503,
} as const

type OriginPolicyConfig = Pick<BrokerConfig, 'host' | 'allowedHosts' | 'allowedOrigins'> & {
  readonly advertisedHost?: string
  readonly grpcAdvertisedAddress?: string
}

export class OriginPolicy {
  private readonly config: OriginPolicyConfig
  private readonly isOpenToAll: () => boolean
  private hosts: ReadonlySet<string> = new Set()
  private origins: ReadonlySet<string> = new Set()
  /** The certificate's names. They are safe to allow, because a foreign page can't have the certificate. */
  private certificateNames: readonly string[] = []

  /** `isOpenToAll`: whether clients need neither a token nor a certificate. */
  constructor(config: OriginPolicyConfig, isOpenToAll: () => boolean) {
    this.config = config
    this.isOpenToAll = isOpenToAll
    this.reconfigure()
  }

  /** Applies a changed configuration. Existing connections stay open. */
  reconfigure(): void {
    const { config } = this
    const hosts = [...config.allowedHosts, config.host, config.advertisedHost || config.host]
    if (config.grpcAdvertisedAddress) hosts.push(hostOf(config.grpcAdvertisedAddress))
    this.hosts = new Set(hosts.map((host) => host.toLowerCase()))
    this.origins = new Set(config.allowedOrigins.map((origin) => origin.toLowerCase().replace(/\/$/, '')))
  }

  answerTo(certificateNames: readonly string[]): void {
    this.certificateNames = certificateNames
  }

  admit(request: UpgradeRequest): Verdict {
    const offered = request.protocols.find(
      (name) => name === binarySubprotocol || name === jsonSubprotocol || name === tunnelSubprotocol,
    )
    const protocol = offered ?? request.protocols[0]
    const refusal = this.refusalOf(request.host, request.origin)
    if (refusal !== undefined) return { allowed: false, ...refusal, closeCode: closeCodes.forbidden, protocol }
    if (offered !== undefined) return { allowed: true, protocol: offered as Subprotocol }
    const error = subprotocolError(request.protocols)
    return { allowed: false, reason: 'subprotocol', error, closeCode: closeCodes.subprotocol, protocol }
  }

  /** Returns undefined if a request with these headers is allowed. */
  refusalOf(
    host: string,
    origin: string | undefined,
  ): { reason: 'host' | 'origin'; error: StreamBusError } | undefined {
    if (!this.isAllowedHost(host)) return { reason: 'host', error: this.hostError(host) }
    if (origin === undefined || this.isAllowedOrigin(origin, host)) return undefined
    return { reason: 'origin', error: originError(origin) }
  }

  /** `host` is the header's value, with or without a port. */
  isAllowedHost(host: string): boolean {
    const name = hostNameOf(host)
    if (isLoopbackName(name) || this.hosts.has(name)) return true
    return this.certificateNames.some((known) => known === name || isCovered(name, known))
  }

  /** Pages that the broker itself served may connect, and so may pages of this machine. Others must be in the list. */
  private isAllowedOrigin(origin: string, host: string): boolean {
    const given = origin.toLowerCase()
    const own = host.toLowerCase()
    if (this.origins.has(given) || given === `http://${own}` || given === `https://${own}`) return true
    return loopbackOrigin.test(given) && this.isForThisMachine(host)
  }

  /**
   * Whether local programs can connect freely, in which case local web pages may too. A remote page can't have a
   * loopback origin, whatever its name resolves to. The Host header is checked because a proxy may forward connections
   * from other machines, where a loopback origin means one of their pages.
   */
  private isForThisMachine(host: string): boolean {
    return isLoopbackAddress(this.config.host) && isLoopbackName(hostNameOf(host)) && this.isOpenToAll()
  }

  hostError(host: string): StreamBusError {
    const name = hostNameOf(host)
    const known = [...this.config.allowedHosts, name].join(', ')
    return new StreamBusError('HOST_NOT_ALLOWED', `the Host header is "${host}"; this broker does not answer to it`, {
      remedy: `If the name is this broker's, add to its configuration: allowedHosts: [${known}]`,
    })
  }
}

function originError(origin: string): StreamBusError {
  return new StreamBusError('ORIGIN_NOT_ALLOWED', `a web page of ${origin} may not connect to this broker`, {
    remedy: `If the page is yours, add to the broker's configuration: allowedOrigins: [${origin}]`,
  })
}

function subprotocolError(protocols: readonly string[]): StreamBusError {
  const offered = protocols.length === 0 ? 'none' : protocols.join(', ')
  return new StreamBusError(
    'UNSUPPORTED_SUBPROTOCOL',
    `the WebSocket subprotocol offered is ${offered}; expected ${binarySubprotocol} or ${jsonSubprotocol}`,
  )
}

/** Literal addresses and `localhost` only: other names could be made to resolve to this machine. */
const loopbackOrigin = /^http:\/\/(localhost|127\.0\.0\.1|\[::1\])(:\d{1,5})?$/

/** An IPv6 address in brackets, or a name without colons, with or without a port. */
const hostForm = /^(?:\[([\da-f:.]+)\]|([^:[\]]+))(?::\d{1,5})?$/

/** Returns the host in lower case, without port and brackets. An IPv6 address without brackets is kept whole. */
function hostNameOf(host: string): string {
  const text = host.trim().toLowerCase()
  const parts = hostForm.exec(text)
  return parts?.[1] ?? parts?.[2] ?? text
}

/** The wildcard in `*.example.org` matches exactly one label. */
function isCovered(name: string, pattern: string): boolean {
  return pattern.startsWith('*.') && name.includes('.') && name.slice(name.indexOf('.')) === pattern.slice(1)
}
