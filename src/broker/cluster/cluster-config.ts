/**
 * Checks a broker's configuration for use in a cluster, and derives values from it.
 * Runs on: main, at the start. Touches: the file of the secret.
 */
import { type BrokerConfig, journalBytesOf } from '#core/base/config/broker-config.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { isWildcard } from '../config/advertised-names.js'
import { ConfigError } from '../config/config-problems.js'
import { clusterSecretsOf } from '../security/cluster-secrets.js'

const MiB = 1 << 20
const smallestJournalMiB = 16

/** Throws a ConfigError that lists every problem. May return a warning. */
export function checkClusterConfig(config: BrokerConfig): string | undefined {
  const { clusterPeers, host, advertisedHost } = config
  const found: (readonly [message: string, remedy: string])[] = []
  for (const wrong of clusterPeers.filter((address) => !isPeerAddress(address))) {
    found.push([`clusterPeers has "${wrong}"`, 'Write each broker as HOST:PORT, such as broker-1:9402 or [::1]:9402.'])
  }
  if (clusterPeers.length < 2 || new Set(clusterPeers).size < clusterPeers.length) {
    found.push([`clusterPeers is ${clusterPeers.join(', ')}`, 'List two brokers or more, each once. Three is usual.'])
  }
  try {
    clusterSecretsOf(config)
  } catch (error) {
    const { message, remedy } = StreamBusError.from(error)
    found.push([message, remedy])
  }
  if (isWildcard(advertisedHost || host)) {
    found.push([
      `the cluster would send clients to ${advertisedHost || host}`,
      'Set advertisedHost to the name or address at which clients reach this broker.',
    ])
  }
  if (found.length === 0) return wrongPortWarning(config)
  const problems = found.map(([message]) => ({ place: '', message }))
  throw new ConfigError(problems, [...new Set(found.map(([, remedy]) => remedy))].join(' '))
}

/**
 * Returns the smallest divisor of `slotCount` that gives the wanted shards. Throws ConfigError if the journals would be
 * too small.
 */
export function shardCountFor(slotCount: number, wanted: number, journalMemoryBytes: number): number {
  let count = Math.min(wanted, slotCount)
  while (slotCount % count !== 0) count++
  const journalMiB = journalBytesOf(journalMemoryBytes, count) / MiB
  if (journalMiB >= smallestJournalMiB) return count
  throw refusal(
    `journalMemoryBytes gives each shard ${journalMiB} MiB; in a cluster it needs ${smallestJournalMiB} MiB`,
    `Set journalMemoryBytes to ${count * smallestJournalMiB}MiB or more.`,
  )
}

/** The address at which other brokers are assumed to reach this one, until it finds itself in clusterPeers. */
export function presumedPeerAddress({ host, advertisedHost, peerPort }: BrokerConfig): string {
  const name = isWildcard(host) ? advertisedHost : host
  return name.includes(':') ? `[${name}]:${peerPort}` : `${name}:${peerPort}`
}

/** Only a warning, because a proxy may forward that port to peerPort. */
function wrongPortWarning(config: BrokerConfig): string | undefined {
  const right = presumedPeerAddress(config)
  if (config.clusterPeers.includes(right)) return undefined
  for (const key of ['port', 'kafkaPort', 'kafkaExternalPort', 'grpcPort'] as const) {
    const wrong = presumedPeerAddress({ ...config, peerPort: config[key] })
    if (config.clusterPeers.includes(wrong))
      return `clusterPeers has ${wrong}, which is this broker's ${key}. List each broker's peerPort, such as ${right}.`
  }
  return undefined
}

function isPeerAddress(address: string): boolean {
  const [, host = '', port] = /^([\w.-]+|\[[\da-f:.]+\]):(\d{1,5})$/i.exec(address) ?? []
  return Number(port) >= 1 && Number(port) <= 65_535 && !isWildcard(host)
}

function refusal(message: string, remedy: string): ConfigError {
  return new ConfigError([{ place: '', message }], remedy)
}
