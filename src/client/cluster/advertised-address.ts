/**
 * Decides which advertised broker addresses a client may try, since its token goes to whoever listens there.
 * Runs on: main thread of clients, browsers. Touches: nothing.
 */
import type { BrokerInfo } from '#core/wire/protocol/codecs.generated.js'
import { parseServerAddress, type ServerAddress } from '../server-address.js'

const isLoopback = ({ url }: ServerAddress): boolean => /\/\/(localhost|127\.[\d.]+|\[::1\]):/i.test(url)

/** Returns undefined if this client can't use the address. `given` holds the addresses that the program passed. */
export function advertisedAddress(
  { host, port }: BrokerInfo,
  given: readonly ServerAddress[],
): ServerAddress | undefined {
  if (host === '0.0.0.0' || host === '::') return undefined
  const scheme = given.some(({ isSecure }) => isSecure) ? 'wss' : 'ws'
  try {
    const address = parseServerAddress(`${scheme}://${host.includes(':') ? `[${host}]` : host}:${port}`)
    // A remote broker's loopback address isn't ours, and a tunnel may be the only protection of a connection without
    // TLS.
    const mayTry = isLoopback(address) ? given.some(isLoopback) : address.isSecure || !given.every(isLoopback)
    return mayTry ? address : undefined
  } catch {
    return undefined
  }
}
