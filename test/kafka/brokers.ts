/**
 * Brokers with a Kafka listener: one in this process, or three processes that can be killed.
 * Runs on: the test process. Touches: temporary folders, free ports.
 */
import type { BrokerConfig } from '#core/base/config/broker-config.js'
import type { LocalCluster } from '#src/tools/local-cluster/local-cluster.js'
import { type BrokerOptions, type Client, connect, startBroker } from '#src/index.js'
import { killPrograms } from './program.js'
import { networkThreads } from '../support/kafka-fixture.js'
import { startLocalCluster } from '../support/test-clusters.js'

export interface KafkaBrokers {
  /** For `bootstrap.servers`. */
  readonly bootstrap: string
  /** One broker, for our own clients. */
  readonly server: string
  readonly client: Client
  /** Also kills all client programs. */
  close(): Promise<void>
}

const small = {
  kafkaPort: 0,
  networkThreads,
  shards: 1,
  pinShards: false,
  journalMemoryBytes: 32 << 20,
  diskReserveBytes: 0,
}

export async function oneBroker(options: BrokerOptions = {}): Promise<KafkaBrokers> {
  const broker = await startBroker({ ...small, port: 0, temporary: true, ...options })
  return connected(broker.kafkaAddress!, [`127.0.0.1:${broker.port}`], broker)
}

export async function threeBrokers(
  config: Partial<BrokerConfig> = {},
): Promise<KafkaBrokers & { readonly cluster: LocalCluster }> {
  const cluster = await startLocalCluster({ config: { ...small, ...config } })
  return { ...(await connected(cluster.kafkaServers.join(), cluster.servers, cluster)), cluster }
}

async function connected(
  bootstrap: string,
  servers: string[],
  brokers: { close(): Promise<void> },
): Promise<KafkaBrokers> {
  const client = await connect({ servers })
  const close = async (): Promise<void> => {
    await killPrograms()
    await client.close()
    await brokers.close()
  }
  return { bootstrap, server: servers[0]!, client, close }
}
