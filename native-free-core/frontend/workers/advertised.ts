/**
 * The addresses to which a broker sends Kafka clients and SDKs.
 * Runs on: main, Kafka worker. Touches: nothing.
 */
import type { HostAndPort, KafkaAddresses } from '#core/cluster/reports/broker-report.js'
import type { BrokerConfig } from '#core/base/config/broker-config.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { KafkaPorts } from './kafka-messages.js'

/** Throws INVALID_CONFIG. */
export function advertisedAddresses(config: BrokerConfig, ports: KafkaPorts): KafkaAddresses {
  const usual = { host: config.advertisedHost || config.host, port: ports.internal }
  const internal = addressOf(config, 'kafkaAdvertisedAddress', usual)
  if (ports.external < 0) return { internal }
  return { internal, external: addressOf(config, 'kafkaExternalAddress', { host: '', port: ports.external }) }
}

/** Throws INVALID_CONFIG. */
export function addressOf(
  config: BrokerConfig,
  key: 'kafkaAdvertisedAddress' | 'kafkaExternalAddress' | 'grpcAdvertisedAddress',
  usual: HostAndPort,
): HostAndPort {
  const text = config[key]
  const [, name, ipv6, digits] = /^(?:([\w.-]{1,253})|\[([\da-f:.]{2,45})\])(?::([1-9]\d{0,4}))?$/i.exec(text) ?? []
  const host = text === '' ? usual.host : (name ?? ipv6 ?? '')
  const port = Number(digits ?? usual.port)
  if (!['', '0.0.0.0', '::'].includes(host) && port <= 65_535) return { host, port }
  const what = text === '' ? 'is not set, so Kafka clients have no address to connect to' : `is "${text}"`
  throw new StreamBusError('INVALID_CONFIG', `${key} ${what}`, {
    remedy: `Set it to the HOST:PORT at which clients reach this broker, such as localhost:${usual.port || 9092}.`,
  })
}

export function addressText({ host, port }: HostAndPort): string {
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`
}
