/**
 * Connects to both clusters of a migration. StreamBus is located as in any command, and reports its own Kafka listener.
 * Runs on: main. Touches: the client, and the file of --kafka-config.
 */
import { uuidToBase64 } from '#core/base/bytes/uuid.js'
import { largestBatchBytes } from '#core/base/config/batch-limits.js'
import { migrationLimits } from '#core/base/config/migration-limits.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { Client } from '#src/client/index.js'
import { accessOf } from '#src/tools/migrate/kafka/client-config.js'
import { addressOf, KafkaCluster } from '#src/tools/migrate/kafka/cluster.js'
import type { Route } from '#src/tools/migrate/route.js'
import { quoted } from '../command-line.js'
import type { Invocation } from '../environment.js'
import { serversOf } from '../target.js'
import { withClient } from '../with-client.js'

export interface RouteOptions {
  readonly from?: string
  readonly to?: string
  readonly kafkaConfig?: string
  /** The address of the schema registry that goes with the Kafka. */
  readonly registry?: string
  readonly topics?: readonly string[]
  readonly exclude?: readonly string[]
  readonly excludeGroups?: readonly string[]
  readonly compactedEnds?: readonly string[]
  /** False with --no-access. */
  readonly access?: boolean
  readonly config?: Readonly<Record<string, string>>
  readonly replicationFactor?: number
}

interface Status {
  readonly kafkaAddresses?: readonly string[]
}

/** An upper bound on what a request adds to a batch. */
const headBytes = 1024

export async function withRoute<Result>(
  invocation: Invocation,
  options: RouteOptions,
  body: (route: Route) => Promise<Result>,
): Promise<Result> {
  const { from, to } = options
  if ((from === undefined) === (to === undefined)) {
    const help = `${invocation.environment.typed} migrate --help`
    const remedy = `Use --from HOST:PORT to move from Kafka, or --to HOST:PORT to move to it. See ${help}.`
    throw new StreamBusError(
      'USAGE',
      from === undefined ? "Kafka's address is missing" : '--from and --to exclude each other',
      { remedy },
    )
  }
  const kafka = new KafkaCluster(serversOf((from ?? to)!).map(addressOf), accessOf(options.kafkaConfig))
  const { own, batchBytes } = await withClient(invocation, (client) => listenerOf(invocation, client))
  try {
    // Fail at once on a wrong address. Later, the migration waits for a broker that doesn't answer.
    await kafka.refresh()
    await own.refresh()
    return await body({
      ...(from === undefined ? { source: own, target: kafka } : { source: kafka, target: own }),
      keepsOffsets: from !== undefined,
      topics: options.topics ?? [],
      excludedTopics: options.exclude ?? [],
      excludedGroups: options.excludeGroups ?? [],
      compactedEnds: options.compactedEnds,
      skipsAccess: options.access === false,
      overrides: options.config ?? {},
      copies: options.replicationFactor,
      batchBytes: from === undefined ? migrationLimits.responseBytes : batchBytes,
    })
  } finally {
    kafka.close()
    own.close()
  }
}

async function listenerOf(invocation: Invocation, client: Client): Promise<{ own: KafkaCluster; batchBytes: number }> {
  const config = new Map((await client.admin().describeBrokerConfig()).map(({ key, value }) => [key, value]))
  const requestBytes = Number(config.get('maxKafkaRequestBytes'))
  // The client types the cluster's status as plain JSON.
  const { kafkaAddresses } = (await client.admin().clusterStatus()) as unknown as Status
  if (kafkaAddresses === undefined) {
    throw new StreamBusError('USAGE', `the broker at ${client.server} has no Kafka listener, which a migration needs`, {
      remedy: 'Start every broker with --kafka-port 9092, or set kafkaPort in its configuration.',
    })
  }
  const { token, tls } = invocation.target()
  const access = {
    name: 'StreamBus',
    tls: client.server.startsWith('wss:') ? { ...tls } : undefined,
    sasl: token === undefined ? undefined : { mechanism: 'PLAIN', username: 'token', password: token },
    securityHint: 'Check kafkaAdvertisedAddress, and that the certificate is for that name.',
  }
  const own = new KafkaCluster(kafkaAddresses.map(addressOf), access, uuidToBase64(client.clusterId))
  return { own, batchBytes: Math.min(largestBatchBytes, requestBytes - headBytes) }
}

/** Returns the command that runs another step of the same migration. */
export function commandFor({ typed }: Invocation, step: 'copy' | 'verify' | 'finish', options: RouteOptions): string {
  const ofCopy = step === 'copy' ? options : {}
  const flags = [
    ['--from', options.from],
    ['--to', options.to],
    ['--kafka-config', options.kafkaConfig],
    ['--registry', options.registry],
    ['--topics', options.topics?.join()],
    ['--exclude', options.exclude?.join()],
    ['--exclude-groups', step === 'verify' ? undefined : options.excludeGroups?.join()],
    ['--compacted-ends', options.compactedEnds?.join()],
    ['-r', ofCopy.replicationFactor?.toString()],
    ...Object.entries(ofCopy.config ?? {}).map((entry) => ['--config', entry.join('=')]),
  ]
  return [
    typed,
    'migrate',
    step,
    ...flags.flatMap(([flag, value]) => (value === undefined ? [] : [flag, quoted(value)])),
    ...(options.access === false && step !== 'verify' ? ['--no-access'] : []),
  ].join(' ')
}
