/**
 * Detects a broker that is meant for other machines but listens on loopback. Debian, for example, resolves a machine's
 * own name to 127.0.1.1.
 * Runs on: main, the command line. Touches: the system's resolver.
 */
import type { BrokerConfig } from '#core/base/config/broker-config.js'
import { isLoopbackAddress } from '#core/frontend/auth/addresses.js'

/** Resolves with the address that a server or a client would use for the name, or undefined if it has none. */
export type Resolve = (name: string) => Promise<string | undefined>

/** Resolves with undefined if no warning is needed. */
export async function loopbackWarningOf(
  { host, clusterPeers }: BrokerConfig,
  resolve: Resolve = addressOf,
): Promise<string | undefined> {
  const address = await resolve(host)
  if (address === undefined || !isLoopbackAddress(address)) return undefined
  const names = clusterPeers.map((peer) => peer.replace(/^\[|\]?:\d+$/g, ''))
  const addresses = await Promise.all(names.map(resolve))
  const remote = names.find((_, index) => !isLoopbackAddress(addresses[index] ?? address))
  const isMeantToBeLocal = isLoopbackAddress(host)
  if (remote === undefined && (isMeantToBeLocal || names.length > 0)) return undefined
  const what = isMeantToBeLocal ? `host is ${host}` : `host is ${host}, which is ${address} on this machine`
  const advertised = isMeantToBeLocal ? "to this machine's name" : `to ${host}`
  const remedy = `set host to 0.0.0.0, and advertisedHost ${advertised}`
  return `${what}, so ${remote ?? 'other machines'} can't connect; ${remedy}`
}

async function addressOf(name: string): Promise<string | undefined> {
  if (isLoopbackAddress(name) || /^[\d.]+$|:/.test(name)) return name
  const { lookup } = await import('node:dns/promises')
  // A name that doesn't resolve is reported by the code that listens or connects.
  return (await lookup(name).catch(() => undefined))?.address
}
