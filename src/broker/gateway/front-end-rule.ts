/**
 * Decides when `frontEnd: auto` prefers `ws` to uWebSockets.js, even though a matching binary exists.
 * Runs on: main. Touches: nothing.
 *
 * uWebSockets.js leads in reads and streams, though not in producing small records. Its binary contains a TLS
 * library that updates of Node.js don't fix. It also hands over whole frames only, so a client that has not
 * authenticated can make the broker hold up to `maxFrameBytes`. Neither matters where only local programs connect that
 * may do everything.
 */
import type { BrokerConfig } from '#core/base/config/broker-config.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { isLoopbackAddress } from '#core/frontend/auth/addresses.js'

export interface Exposure {
  readonly host: string
  readonly hasTls: boolean
  readonly hasTokens: boolean
}

export function exposureOf(config: BrokerConfig): Exposure {
  const { host, tlsCertificateFile, tokensFile, tokenEntries } = config
  return { host, hasTls: tlsCertificateFile !== '', hasTokens: tokensFile !== '' || tokenEntries !== '' }
}

/** Returns undefined if uWebSockets.js is the better choice. */
export function whyPreferWs({ host, hasTls, hasTokens }: Exposure): string | undefined {
  if (hasTls) return 'TLS is on'
  if (!isLoopbackAddress(host)) return `other machines can reach ${host}`
  return hasTokens ? 'clients need a token' : undefined
}

/** uWebSockets.js asks for a client certificate, but continues without one and doesn't report which one it received. */
export const whyNoClientCertificates = 'tlsClientCaFile is set, and uWebSockets.js does not enforce client certificates'

/** The package on npm has no binary for Node.js 26, and the makers publish only on GitHub. */
export const missingUwsRemedy =
  'Set frontEnd: auto or ws; or install a current release of uWebSockets.js, as docs/operating/install.md describes.'

export function uwsRefusal(): StreamBusError {
  return new StreamBusError('UNSUITABLE_RUNTIME', `frontEnd is uws, but ${whyNoClientCertificates}`, {
    remedy: 'Set frontEnd: auto or ws; or leave tlsClientCaFile out.',
  })
}

/** Throws UNSUITABLE_RUNTIME. */
export function checkFrontEnd({ frontEnd, tlsClientCaFile }: BrokerConfig): void {
  if (frontEnd === 'uws' && tlsClientCaFile !== '') throw uwsRefusal()
}

export function wantedFrontEnd({ frontEnd }: BrokerConfig): 'auto' | 'uws' | 'ws' {
  return frontEnd as 'auto' | 'uws' | 'ws'
}
