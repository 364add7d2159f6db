/**
 * The host names that a broker advertises to its clients.
 * Runs on: main, the command line. Touches: nothing.
 */
import type { BrokerConfig } from '#core/base/config/broker-config.js'
import { addressOf, addressText } from '#core/frontend/workers/advertised.js'
import type { TlsMaterial } from '../gateway/transport.js'

export function isWildcard(host: string): boolean {
  return ['0.0.0.0', '::', '[::]'].includes(host)
}

export function hostOf(address: string): string {
  return address.replace(/^\[|\]?(:\d+)?$/g, '')
}

/**
 * The broker's certificate must cover all of these names. A standalone broker advertises a name only to Kafka clients.
 */
export function advertisedNames(config: BrokerConfig): string[] {
  const { host, advertisedHost, clusterPeers, kafkaPort, kafkaExternalPort } = config
  const names = [
    advertisedHost || (clusterPeers.length > 0 ? host : ''),
    kafkaPort < 0 ? '' : hostOf(config.kafkaAdvertisedAddress) || advertisedHost || host,
    kafkaExternalPort < 0 ? '' : hostOf(config.kafkaExternalAddress),
    hostOf(config.grpcAdvertisedAddress),
  ]
  return [...new Set(names)].filter((name) => name !== '' && !isWildcard(name))
}

/**
 * Returns the URL to give to clients, or undefined if they should use the listening address. `port` is the listening
 * port.
 */
export function advertisedUrlOf(config: BrokerConfig, port: number, tls: TlsMaterial | undefined): string | undefined {
  const certified = tls?.names.filter((name) => !name.includes('*')) ?? []
  const needsName = isWildcard(config.host) && !certified.includes('127.0.0.1')
  const host = config.advertisedHost || (needsName ? certified[0] : undefined)
  if (host === undefined) return undefined
  return `${tls === undefined ? 'ws' : 'wss'}://${addressText({ host, port: config.advertisedPort || port })}`
}

/** Returns the address at which a client on this machine reaches the listener. */
export function localUrlOf(listeningHost: string, port: number, tls: TlsMaterial | undefined): string {
  const host = listeningHost === '0.0.0.0' ? '127.0.0.1' : listeningHost === '::' ? '::1' : listeningHost
  return `${tls === undefined ? 'ws' : 'wss'}://${addressText({ host, port })}`
}

/** Throws INVALID_CONFIG. */
export function grpcAddressOf(config: BrokerConfig, port: number, tls: TlsMaterial | undefined): string {
  if (config.grpcAdvertisedAddress !== '')
    return addressText(addressOf(config, 'grpcAdvertisedAddress', { host: '', port }))
  const url = advertisedUrlOf({ ...config, advertisedPort: 0 }, port, tls) ?? localUrlOf(config.host, port, tls)
  return url.replace(/^wss?:\/\//, '')
}
