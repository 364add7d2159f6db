/**
 * Which WebSocket server a broker runs on, and why.
 * Runs on: main. Touches: the file system (looks for one file).
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { type Exposure, missingUwsRemedy, uwsRefusal, whyNoClientCertificates, whyPreferWs } from './front-end-rule.js'
import type { Transport, TransportOptions } from './transport.js'
import { createUwsTransport, loadUws, uwsBinaryPath } from './uws-transport.js'
import { createWsTransport } from './ws-transport.js'

interface ChosenTransport {
  readonly transport: Transport
  readonly reason: string
}

/** `wanted` is the `frontEnd` setting. Throws UNSUITABLE_RUNTIME if it is uws and that is unavailable. */
export function chooseTransport(
  wanted: 'auto' | 'uws' | 'ws',
  options: TransportOptions,
  exposure: Exposure,
): ChosenTransport {
  if (wanted === 'ws') return { transport: createWsTransport(options), reason: 'frontEnd: ws' }
  if (options.tls?.clientCa !== undefined) return withoutUws(wanted, options)
  const whyWs = wanted === 'auto' ? whyPreferWs(exposure) : undefined
  if (whyWs !== undefined) return { transport: createWsTransport(options), reason: whyWs }
  const { platform, arch, version } = process
  if (uwsBinaryPath() === undefined) {
    return refuseOrFallBack(
      wanted,
      options,
      `uWebSockets.js has no binary for Node.js ${version} on ${platform} ${arch}`,
    )
  }
  try {
    return { transport: createUwsTransport(options), reason: `its binary fits Node.js ${version}` }
  } catch (error) {
    if (StreamBusError.is(error)) throw error
    const text = error instanceof Error ? error.message.split('\n')[0] : String(error)
    return refuseOrFallBack(wanted, options, `the binary of uWebSockets.js can't be loaded: ${text}`)
  }
}

/** Loads the binary that will be chosen while the workers start, which saves 5 ms. chooseTransport reports errors. */
export function preloadTransport(wanted: string, exposure: Exposure): void {
  if (wanted === 'ws' || (wanted === 'auto' && whyPreferWs(exposure) !== undefined)) return
  if (uwsBinaryPath() === undefined) return
  try {
    loadUws()
  } catch {
    // chooseTransport tries again and reports it.
  }
}

function withoutUws(wanted: 'auto' | 'uws', options: TransportOptions): ChosenTransport {
  if (wanted === 'auto') return { transport: createWsTransport(options), reason: whyNoClientCertificates }
  throw uwsRefusal()
}

function refuseOrFallBack(wanted: 'auto' | 'uws', options: TransportOptions, why: string): ChosenTransport {
  if (wanted === 'auto') return { transport: createWsTransport(options), reason: why }
  throw new StreamBusError('UNSUITABLE_RUNTIME', `frontEnd is uws, but ${why}`, {
    remedy: missingUwsRemedy,
  })
}
