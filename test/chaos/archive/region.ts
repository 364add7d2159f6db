/**
 * One region of `chaos -- archive`: its broker processes, and the command line that an operator points at them.
 * Runs on: the process of a chaos run. Touches: those processes, their folder.
 */
import { rmSync } from 'node:fs'
import type { ArchiveStatus } from '#core/archive/archive-api.js'
import type { ClusterDocument } from '#core/cluster/status/cluster-document.js'
import { type Client, connect } from '#src/client/index.js'
import { firstProblemIn } from '#src/tools/chaos/cluster-health.js'
import type { BrokerOverrides, LocalBroker } from '#src/tools/local-cluster/local-broker.js'
import type { LocalCluster } from '#src/tools/local-cluster/local-cluster.js'
import { createBrokers, kill, onCrash } from '../../support/broker-processes.js'
import { runCli } from '../../support/run-cli.js'
import { until } from '../../../bench/support/until.js'

export const patienceMs = 60_000
const statusPauseMs = 100
const config = {
  shards: 2,
  journalMemoryBytes: 32 << 20,
  retentionCheckIntervalMs: 1000,
  archiveIntervalMs: 1000,
  kafkaPort: 0,
}

export interface RegionOptions {
  readonly name: string
  readonly folder: string
  readonly size: number
  readonly overrides: BrokerOverrides
  fail(reason: string): void
}

interface Status {
  readonly archive?: ArchiveStatus
  readonly cluster?: ClusterDocument
}

export class Region {
  readonly name: string
  readonly cluster: LocalCluster

  private constructor(name: string, cluster: LocalCluster) {
    this.name = name
    this.cluster = cluster
  }

  /** Starts nothing. */
  static async create({ name, folder, size, overrides, fail }: RegionOptions): Promise<Region> {
    const onEvent = onCrash((reason) => fail(`in ${name}, ${reason}`))
    return new Region(name, await createBrokers({ folder, size, config, onEvent }, overrides))
  }

  /** Runs a command with --json, and returns its result. It throws unless the command succeeds. */
  async run<Result>(...args: string[]): Promise<Result> {
    const { exitCode, stdout, stderr } = await runCli([...args, '--json', '--server', this.cluster.servers.join()])
    if (exitCode !== 0) throw new Error(`in ${this.name}, \`streambus ${args.join(' ')}\` failed:\n${stderr}${stdout}`)
    return JSON.parse(stdout)
  }

  connect(): Promise<Client> {
    return connect({ servers: this.cluster.servers, waitForBroker: true })
  }

  async withClient<Result>(use: (client: Client) => Promise<Result>): Promise<Result> {
    const client = await this.connect()
    try {
      return await use(client)
    } finally {
      await client.close()
    }
  }

  /** Resolves with the first status of which `holds` is true. */
  untilStatus(what: string, holds: (status: Status) => boolean): Promise<Status> {
    return this.withClient(async (client) => {
      let status: Status = {}
      const isMet = async () => holds((status = await client.admin().clusterStatus()))
      await until(`${this.name}: ${what}`, isMet, statusPauseMs).catch(({ message }) => {
        throw new Error(`${message}\n${JSON.stringify({ ...status.archive, cluster: status.cluster?.problems })}`)
      })
      return status
    })
  }

  /** Starts the brokers that are down, and waits until all copies are in sync. */
  async start(): Promise<void> {
    await this.cluster.startAll(patienceMs)
    if (this.cluster.brokers.length === 1) return
    await this.untilStatus('all is in sync', ({ cluster }) => cluster !== undefined && !firstProblemIn(cluster))
  }

  /** The archivist runs on this broker. */
  async metadataLeader(): Promise<LocalBroker> {
    const { cluster } = await this.untilStatus('a leader', ({ cluster }) => (cluster?.metadataLeader ?? -1) >= 0)
    return this.cluster.brokers[cluster!.metadataLeader]!
  }

  /** kill -9; they stay down. */
  async kill(brokers: readonly LocalBroker[] = this.cluster.brokers): Promise<void> {
    await kill(...brokers)
  }

  async loseDisks(brokers: readonly LocalBroker[] = this.cluster.brokers): Promise<void> {
    await this.kill(brokers)
    for (const { dataFolder } of brokers) rmSync(dataFolder, { recursive: true })
  }
}
