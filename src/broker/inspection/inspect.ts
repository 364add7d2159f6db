/**
 * Answers InspectBroker for this broker, or passes it to another. Secrets are removed before an answer leaves.
 * Runs on: main. Touches: the broker's status, settings, metrics and recent log, reading; the peers.
 */
import { setImmediate as nextTurn } from 'node:timers/promises'
import type { BrokerConfig } from '#core/base/config/broker-config.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { visibleInLine } from '#core/base/text/safe-text.js'
import type { MetadataImage } from '#core/cluster/metadata/metadata-image.js'
import { homeOf } from '#core/cluster/placement/partition-load.js'
import { isLocalTopic } from '#core/cluster/placement/replica-role.js'
import type { Peers } from '#core/cluster/reports/peers.js'
import { anonymous } from '#core/frontend/auth/principal.js'
import type { ClusterAccess } from '#core/frontend/cluster-access.js'
import type { InspectBrokerRequest } from '#core/wire/protocol/codecs.generated.js'
import type { Gateway } from '../gateway/gateway.js'
import type { RecentLog } from '../process/recent-log.js'
import type { Inspection, SomeTopics } from './inspection.js'
import { machineFactsOf } from './machine-facts.js'
import { jsonWithoutSecrets, withoutQuotations, withoutSecrets } from './redaction.js'

export interface Inspected {
  readonly broker: ClusterAccess & { readonly config: BrokerConfig }
  readonly gateway: Pick<Gateway, 'health' | 'services'>
  readonly log: RecentLog
  readonly peers: (Pick<Peers, 'ask'> & { readonly secrets: readonly string[] }) | undefined
}

const peerTimeoutMs = 4000
const linesPerTurn = 50
const shortestSecret = 8

export async function inspect(inspected: Inspected, request: InspectBrokerRequest): Promise<string> {
  const { broker, gateway, log, peers } = inspected
  const { brokerId, part } = request
  if (brokerId !== -1 && brokerId !== broker.brokerId) {
    if (peers !== undefined) return String(await peers.ask(brokerId, 'inspect', part, peerTimeoutMs))
    throw new StreamBusError('INVALID_REQUEST', `brokerId is ${brokerId}, but this broker runs on its own; use -1`)
  }
  const known = knownSecretsOf(inspected)
  if (part === 'facts') return jsonWithoutSecrets(await factsOf(inspected), known)
  if (part === 'time') return String(Date.now())
  if (part === 'metrics') {
    // `anonymous` is an admin, and sees every account.
    const metrics = gateway.health.renderMetrics(gateway.services.usageBoard.samples(anonymous))
    return withoutSecrets(new TextDecoder().decode(metrics), known)
  }
  if (part === 'log') return logText(log, known)
  throw new StreamBusError('INVALID_REQUEST', `part is "${part.slice(0, 20)}"; use facts, time, metrics or log`)
}

function knownSecretsOf({ broker: { config }, peers }: Inspected): string[] {
  const variables = Object.entries(process.env).filter(([name]) => /(SECRET|TOKEN|PASSWORD|KEY|KEY_ID)$/.test(name))
  const ofBroker = [config.clusterSecret, config.tracingEndpoint, ...(peers?.secrets ?? [])]
  return [...ofBroker, ...variables.map(([, value = '']) => value)].filter(({ length }) => length >= shortestSecret)
}

async function factsOf({ broker, gateway: { health } }: Inspected): Promise<Inspection> {
  return {
    machine: await machineFactsOf(broker.config),
    // The type names the fields of the status that `doctor` reads.
    status: { ...broker.status(), ...health.status() } as Inspection['status'],
    settings: broker.describeConfig([]),
    withFewCopies: withFewCopies(broker.image()),
    scrapedAgoMs: health.scrapedMs === undefined ? undefined : Math.round(performance.now() - health.scrapedMs),
  }
}

function withFewCopies({ topics, cluster }: MetadataImage): SomeTopics {
  const shared = topics.filter((topic) => !isLocalTopic(topic))
  const found = shared.filter(({ partitions }) =>
    partitions.some((partition) => {
      if (cluster === undefined) return true
      const home = homeOf(partition)
      return 'brokerId' in home || cluster.sets[home.setId]!.members.length < 3
    }),
  )
  return { count: found.length, firstNames: found.slice(0, 5).map(({ name }) => name) }
}

async function logText(log: RecentLog, known: readonly string[]): Promise<string> {
  let text = ''
  for (const [index, { timeMs, level, message }] of log.lines().entries()) {
    if (index % linesPerTurn === 0) await nextTurn()
    const shown = visibleInLine(withoutQuotations(withoutSecrets(message, known)))
    text += `${new Date(timeMs).toISOString()} ${level.padEnd(5)} ${shown}\n`
  }
  return text
}
