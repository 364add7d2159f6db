/**
 * The names to which a broker sends its clients.
 * Runs on: main, the command line. Touches: nothing.
 */
import type { BrokerConfig } from '#core/base/config/broker-config.js'
import { addressText } from '#core/frontend/workers/advertised.js'
import type { TlsMaterial } from '../gateway/transport.js'

export function isWildcard(host: string): boolean {
  return ['0.0.0.0', '::', '[::]'].includes(host)
}

/** Its certificate must be for all of them. A broker on its own sends only Kafka's clients anywhere. */
export function advertisedNames(config: BrokerConfig): string[] {
  const { host, advertisedHost, clusterPeers, kafkaPort, kafkaExternalPort } = config
  const hostOf = (address: string) => address.replace(/^\[|\]?(:\d+)?$/g, '')
  const names = [
    advertisedHost || (clusterPeers.length > 0 ? host : ''),
    kafkaPort < 0 ? '' : hostOf(config.kafkaAdvertisedAddress) || advertisedHost || host,
    kafkaExternalPort < 0 ? '' : hostOf(config.kafkaExternalAddress),
  ]
  return [...new Set(names)].filter((name) => name !== '' && !isWildcard(name))
}

/** What to give to clients. `port`: the one that the broker listens on. Undefined: the address that it listens on. */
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
