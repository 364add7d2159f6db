/**
 * What a run of the archive's benchmark starts: brokers with their clients, and archives in a folder or in SeaweedFS.
 * Runs on: main. Touches: broker processes, a folder that is deleted after the run.
 */
import { mkdtempSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import type { AnswerOf, ArchiveAction, ArchiveStatus, RequestOf } from '#core/archive/archive-api.js'
import { Api, readManageArchiveResponse, writeManageArchiveRequest } from '#core/wire/protocol/codecs.generated.js'
import { type Client, connect } from '#src/client/index.js'
import type { Places } from '../runner/benchmark.js'
import { startBrokerOf } from '../single/streambus.js'
import { Seaweed } from '../support/seaweed.js'
import type { ServerProcess } from '../support/server-process.js'
import { until } from '../support/until.js'

export type StoreKind = 'folder' | 's3'

/** The shortest that a broker accepts, so that a run of a few seconds has several points. */
export const intervalMs = 1000

export class Broker {
  readonly server: ServerProcess
  readonly client: Client

  constructor(server: ServerProcess, client: Client) {
    this.server = server
    this.client = client
  }

  /** Not through the command line, whose start and polling would count. */
  async ask<Action extends ArchiveAction>(action: Action, request: RequestOf<Action>): Promise<AnswerOf<Action>> {
    const json = JSON.stringify({ action, ...request })
    const write = (writer: Parameters<typeof writeManageArchiveRequest>[0]) =>
      writeManageArchiveRequest(writer, { json })
    const call = { api: Api.ManageArchive, write, read: readManageArchiveResponse, isRepeatable: false }
    return JSON.parse((await this.client.connection.request(call, {})).json) as AnswerOf<Action>
  }

  async status(): Promise<ArchiveStatus> {
    return (await this.client.admin().clusterStatus())['archive'] as ArchiveStatus
  }

  backUp(): Promise<void> {
    return until('a whole point', async () => (await this.ask('now', {})).isWhole)
  }

  async stop(signal?: NodeJS.Signals): Promise<void> {
    await this.client.close({ timeoutMs: 100 }).catch(() => undefined)
    await this.server.stop(signal)
  }
}

export interface BrokerOptions {
  /** Of the data folder. The same name starts the same broker again. */
  readonly name?: string
  /** Without it, the archive is off. */
  readonly url?: string | undefined
  readonly environment?: Readonly<Record<string, string>>
}

export class Stage {
  private readonly root: string
  private readonly folder: string
  private readonly seaweed: Seaweed | undefined
  private readonly brokers: Broker[] = []

  private constructor({ root, folder }: Places, seaweed: Seaweed | undefined) {
    this.root = root
    this.folder = mkdtempSync(join(folder, 'run-'))
    this.seaweed = seaweed
  }

  static async open(places: Places, kind: StoreKind): Promise<Stage> {
    return new Stage(places, kind === 's3' ? await Seaweed.start() : undefined)
  }

  /** The keys of the store. */
  get environment(): Readonly<Record<string, string>> {
    return this.seaweed?.environment ?? {}
  }

  url(name = 'main'): string {
    return this.seaweed?.url(name) ?? pathToFileURL(join(this.folder, `archive-${name}`)).href
  }

  async startBroker({ name = 'main', url, environment }: BrokerOptions): Promise<Broker> {
    const server = await startBrokerOf(this.root, join(this.folder, `data-${name}`), {
      ...this.environment,
      ...(url !== undefined && { STREAMBUS_ARCHIVE_URL: url, STREAMBUS_ARCHIVE_INTERVAL_MS: String(intervalMs) }),
      STREAMBUS_RETENTION_CHECK_INTERVAL_MS: '1000',
      ...environment,
    })
    const broker = new Broker(server, await connect(server.address))
    this.brokers.push(broker)
    return broker
  }

  async close(): Promise<void> {
    await Promise.all(this.brokers.map((broker) => broker.stop('SIGKILL')))
    await this.seaweed?.close()
    rmSync(this.folder, { recursive: true, force: true })
  }
}
