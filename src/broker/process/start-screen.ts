/**
 * What a broker prints when it is ready.
 * Runs on: main. Touches: nothing.
 */
import { durationText } from '#core/base/text/quantities.js'
import { releaseVersion } from '#core/version.js'
import type { BrokerFacts } from '../start-broker.js'

/** A synced write that is faster than this is suspicious, because no storage medium is that fast. */
const suspiciousMs = 0.02

/** The address that commands use by default. */
const usualAddress = '127.0.0.1:9400'

/** Fits in 80 columns unless a path is long. `cliName` is the command that runs the CLI. */
export function startScreen(facts: BrokerFacts, cliName: string, pid: number, isColoured = false): string {
  const { dataFolder, shardCount, frontEnd } = facts
  const url = facts.advertisedUrl ?? facts.url
  const bold = (text: string) => (isColoured ? `\x1b[1m${text}\x1b[22m` : text)
  const shards = `${shardCount} shard${shardCount === 1 ? '' : 's'}`
  const lines: [string, string][] = [
    ['open', bold(url.replace(/^ws/, 'http'))],
    ['clients', url],
    ...(facts.grpcAddress === undefined ? [] : [['gRPC', facts.grpcAddress] as [string, string]]),
    ...kafkaLines(facts),
    ...(url.startsWith('wss') || facts.needsToken ? [['access', accessText(facts)] as [string, string]] : []),
    ...clusterLines(facts),
    ['data folder', dataFolder],
    ['durability', `acknowledged records are on disk; a synced write takes ${latencyText(facts.commitLatencyMs)}`],
    ['process', `pid ${pid}, Node.js ${process.version}, ${frontEnd}, ${shards}`],
  ]
  const width = Math.max(...lines.map(([name]) => name.length))
  const body = lines.map(([name, text]) => `  ${name.padEnd(width)}  ${text}`).join('\n')
  const title = bold(`StreamBus ${releaseVersion} is ready`)
  return `\n${title} after ${durationText(facts.startDurationMs)}.\n\n${body}\n\n${nextCommands(facts, cliName)}\n`
}

function kafkaLines({ kafkaAddresses, url, needsToken }: BrokerFacts): [string, string][] {
  if (kafkaAddresses === undefined) return []
  const protocol = `${needsToken ? 'SASL_' : ''}${url.startsWith('wss') ? 'SSL' : 'PLAINTEXT'}`
  return [['Kafka', `${kafkaAddresses.join(', from outside ')} (${protocol})`]]
}

function clusterLines({ brokerId, clusterId, clusterBrokers }: BrokerFacts): [string, string][] {
  if (clusterBrokers === undefined) return []
  const brokers = clusterBrokers.map((id) => (id === brokerId ? `${id} (this one)` : id))
  return [
    ['cluster', clusterId],
    ['brokers', brokers.join(', ')],
  ]
}

function accessText({ url, needsToken }: BrokerFacts): string {
  return `${url.startsWith('wss') ? 'TLS' : 'no TLS'}, ${needsToken ? 'with a token' : 'no token needed'}`
}

/** Exports the variables needed to reach this broker first, so that these commands and later ones stay short. */
function nextCommands(facts: BrokerFacts, cliName: string): string {
  const url = facts.advertisedUrl ?? facts.url
  const isTls = url.startsWith('wss')
  const address = url.replace('ws://', '')
  return [
    '  Try it in another terminal:',
    '',
    ...(address === usualAddress ? [] : [`    export STREAMBUS_SERVER=${address}`]),
    ...(isTls ? ['    export STREAMBUS_TLS_CA=FILE    # unless the system trusts the certificate'] : []),
    ...(facts.needsToken ? [`    export STREAMBUS_TOKEN=TOKEN    # from ${cliName} token create`] : []),
    `    ${cliName} topic create my-topic`,
    `    echo "Hello, StreamBus!" | ${cliName} produce my-topic`,
    `    ${cliName} consume my-topic`,
    '',
    '  Ctrl-C stops the broker.',
    '',
  ].join('\n')
}

function latencyText(latencyMs: number): string {
  if (Number.isNaN(latencyMs)) return 'an unknown time'
  const text = `${latencyMs < 10 ? latencyMs.toFixed(2) : latencyMs.toFixed(0)} ms`
  return latencyMs < suspiciousMs ? `${text} (too fast for a disk: is the folder in memory?)` : text
}
