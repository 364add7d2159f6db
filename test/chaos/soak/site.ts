/**
 * What the soak's clients run against: a cluster with every feature on, its disks, a bucket and a database.
 * Runs on: the clients' host. Touches: broker processes, SeaweedFS, PostgreSQL, the run's folder.
 */
import { randomBytes } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Postgres } from '../../../bench/support/postgres.js'
import { Seaweed } from '../../../bench/support/seaweed.js'
import { HostedCluster, kafkaPort, program, serverOf, type Variant } from '../../hosts/hosted-cluster.js'
import { brokerIds, type Network, nameOf, spareHost } from '../../hosts/network.js'
import { run } from '../../kafka/program.js'
import { Disk } from './disk.js'
import { survivor } from './faults.js'

export interface SiteOptions {
  readonly network: Network
  readonly folder: string
  readonly oldRelease: string
  /** A planted fault; 0 for none. */
  readonly leakBytesPerSecond: number
}

const MiB = 2 ** 20
const grpcPort = 10400
const leak = new URL('./leak.js', import.meta.url).href
const touchRings = new URL('./touch-rings.js', import.meta.url).href
const compacted = ['cleanup.policy=compact', 'key.index=latest']
/** The settings of each topic. The flow and the queue create their own. */
const topics: Readonly<Record<string, readonly string[]>> = {
  'shop.javascript': [],
  'shop.java': [],
  'shop.librdkafka': [],
  'shop.go': [],
  'shop.streams': ['kind=streams'],
  'shop.tiered': ['remote.storage.enable=true', 'local.retention.ms=30s', 'segment.bytes=256KiB'],
  'shop.compacted': [...compacted, 'segment.bytes=64KiB'],
  'shop.orders': ['schema.validation=value'],
  'shop.counts': [],
}

const addresses = (port: number, scheme = ''): string => brokerIds.map((id) => `${scheme}${nameOf(id)}:${port}`).join()

export class Site {
  readonly kafkaServers = addresses(kafkaPort)
  readonly grpcServers = addresses(grpcPort, 'https://')
  readonly folder: string
  readonly disks: readonly Disk[]
  /** The hosts whose broker starts as the old release. */
  readonly notUpgraded = new Set(brokerIds)
  /** A removed broker's id can't return, so each broker on the spare host has a new one. */
  spareId = spareHost
  cluster!: HostedCluster
  store!: Seaweed
  database!: Postgres
  /** Of the user `shop`, who has no role and only the ACLs of a team. */
  token = ''
  private readonly options: SiteOptions

  constructor(options: SiteOptions) {
    this.options = options
    this.folder = options.folder
    this.disks = [...brokerIds, spareHost].map((host) => new Disk(join(options.folder, `disk-${host}`)))
  }

  private readonly variant: Variant = (host) => {
    const { oldRelease, leakBytesPerSecond } = this.options
    const config = {
      brokerId: host === spareHost ? this.spareId : host,
      dataFolder: this.disks[host]!.dataFolder,
      grpcPort,
      // At this load, larger ones would take half an hour to fill, which looks like a leak.
      journalMemoryBytes: 16 * MiB,
      volatileMemoryBytes: 4 * MiB,
      retentionCheckIntervalMs: 5000,
      archiveUrl: this.store.url().replace('127.0.0.1', nameOf('clients')),
      archiveKeyFile: join(this.folder, 'archive.key'),
    }
    // The unit and the image set MALLOC_ARENA_MAX.
    const env = {
      ...this.store.environment,
      MALLOC_ARENA_MAX: '4',
      SOAK_LEAK_BYTES_PER_SECOND: `${leakBytesPerSecond}`,
    }
    const release = this.notUpgraded.has(host) ? oldRelease : program
    const imports = [...(host === survivor ? [touchRings] : []), ...(leakBytesPerSecond > 0 ? [leak] : [])]
    return { config, env, launch: [...imports.flatMap((url) => ['--import', url]), release] }
  }

  async open(): Promise<void> {
    writeFileSync(join(this.folder, 'archive.key'), randomBytes(32).toString('hex'), { mode: 0o600 })
    this.database = await Postgres.create()
    await Promise.all([
      Seaweed.start('0.0.0.0').then((store) => (this.store = store)),
      ...this.disks.map((disk) => disk.mount()),
      this.database.query('CREATE TABLE rows (id integer PRIMARY KEY, text text)'),
    ])
    this.cluster = await HostedCluster.found(this.options.network, this.folder, this.variant)
    this.token = (await this.command('user create shop')).trim()
    await this.command('acl add shop --team shop.')
    await this.command('quota set --user shop --produce 5MB --consume 50MB --connections 200')
    await this.cluster.at(0, async ({ client }) => {
      for (const [name, settings] of Object.entries(topics)) {
        const configs = Object.fromEntries(settings.map((setting) => setting.split('=')))
        await client.admin().createTopic({ name, partitions: 3, configs })
      }
    })
  }

  environmentOf(token: string): Record<string, string> {
    const servers = brokerIds.map(serverOf).join()
    return { STREAMBUS_SERVER: servers, STREAMBUS_TOKEN: token, STREAMBUS_TLS_CA: this.cluster.caFile }
  }

  /** Runs the command line as an admin. */
  command(words: string): Promise<string> {
    return run([process.execPath, program, ...words.split(' ')], { env: this.environmentOf(this.cluster.access.token) })
  }

  /** Loses all brokers and their disks, and restores the archive to new ones. */
  async restore(): Promise<void> {
    await this.command('backup now')
    await Promise.all(brokerIds.map((host) => this.cluster.kill(host)))
    for (const host of brokerIds) await this.disks[host]!.erase()
    await this.cluster.startAll()
    await this.command('restore --all --take-over --yes --force')
  }

  /** The brokers end with their network. */
  async close(): Promise<void> {
    await this.store?.close()
    await this.database?.close()
  }
}
