/**
 * What the soak's clients run against: a cluster with every feature on, its disks, a bucket and a database.
 * Runs on: the clients' host. Touches: broker processes, SeaweedFS, PostgreSQL, the run's folder.
 */
import { randomBytes } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Postgres } from '../../../bench/support/postgres.js'
import { Seaweed } from '../../../bench/support/seaweed.js'
import { Hosts, kafkaPort, serverOf } from '../../hosts/hosts.js'
import { brokerIds, type Network, nameOf, spareHost } from '../../hosts/network.js'
import { run } from '../../kafka/program.js'
import { expectRunning, kill, shippedProgram } from '../../support/broker-processes.js'
import { Disk } from './disk.js'

export interface SiteOptions {
  readonly network: Network
  readonly folder: string
  readonly oldRelease: string
  /** A planted fault; 0 for none. */
  readonly leakBytesPerSecond: number
}

/** After the upgrade, no fault ends this broker's process, because a restart would hide a leak. */
export const survivor = 0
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
  /** A removed broker's id can't return, so each broker on the spare host has a new one. */
  nextSpareId = spareHost
  hosts!: Hosts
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

  /** Applies from the broker's next start on. */
  configure(host: number, { brokerId = host, release = shippedProgram } = {}): void {
    const { leakBytesPerSecond } = this.options
    const config = {
      brokerId,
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
    const imports = [...(host === survivor ? [touchRings] : []), ...(leakBytesPerSecond > 0 ? [leak] : [])]
    this.hosts.configure(host, { config, env, program: [...imports.flatMap((url) => ['--import', url]), release] })
  }

  async open(): Promise<void> {
    writeFileSync(join(this.folder, 'archive.key'), randomBytes(32).toString('hex'), { mode: 0o600 })
    this.database = await Postgres.create()
    await Promise.all([
      Seaweed.start('0.0.0.0').then((store) => (this.store = store)),
      ...this.disks.map((disk) => disk.mount()),
      this.database.query('CREATE TABLE rows (id integer PRIMARY KEY, text text)'),
    ])
    this.hosts = await Hosts.create(this.options.network, this.folder)
    for (const host of brokerIds) this.configure(host, { release: this.options.oldRelease })
    await this.hosts.startAll()
    this.token = (await this.command('user create shop')).trim()
    await this.command('acl add shop --team shop.')
    await this.command('quota set --user shop --produce 5MB --consume 50MB --connections 200')
    await this.hosts.at(0, async ({ client }) => {
      for (const [name, settings] of Object.entries(topics)) {
        const configs = Object.fromEntries(settings.map((setting) => setting.split('=')))
        await client.admin().createTopic({ name, partitions: 3, configs })
      }
    })
  }

  environmentOf(token: string): Record<string, string> {
    const servers = brokerIds.map(serverOf).join()
    return { STREAMBUS_SERVER: servers, STREAMBUS_TOKEN: token, STREAMBUS_TLS_CA: this.hosts.caFile }
  }

  /** Runs the command line as an admin. */
  command(words: string): Promise<string> {
    return run([process.execPath, shippedProgram, ...words.split(' ')], {
      env: this.environmentOf(this.hosts.access.token),
    })
  }

  /** Loses all brokers and their disks, and restores the archive to new ones. */
  async restore(): Promise<void> {
    await this.command('backup now')
    expectRunning(...this.hosts.founders)
    await kill(...this.hosts.founders)
    for (const host of brokerIds) await this.disks[host]!.erase()
    await this.hosts.startAll()
    await this.command('restore --all --take-over --yes --force')
  }

  /** The brokers end with their network. */
  async close(): Promise<void> {
    await this.store?.close()
    await this.database?.close()
  }
}
