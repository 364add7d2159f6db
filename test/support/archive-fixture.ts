/**
 * A small broker with an archive in the test's process, and the archive's commands as calls.
 * Runs on: the test process. Touches: the folders that it is given.
 */
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import type { ArchiveStatus } from '#core/archive/archive-api.js'
import { Api, readManageArchiveResponse, writeManageArchiveRequest } from '#core/wire/protocol/codecs.generated.js'
import { type Broker, type BrokerOptions, startBroker } from '#src/broker/start-broker.js'
import { type Client, connect } from '#src/client/index.js'
import { ArchiveTime } from './archive-time.js'
import { consumeAll } from './keyed-history.js'
import { smallBroker } from './small-broker.js'
import { until } from './until.js'

export const quickArchive = { archiveIntervalMs: 1000, retentionCheckIntervalMs: 100, compactionCheckIntervalMs: 100 }
export const tiered = { 'remote.storage.enable': 'true', 'local.retention.ms': '1', 'segment.bytes': '65536' }

export function failureOf(work: Promise<unknown>): Promise<string> {
  return work.then(
    () => 'no error',
    ({ name, message }) => `${name}: ${message}`,
  )
}

/** The names of the objects that hold `text`. A broker may write and sweep the archive meanwhile. */
export function objectsHolding(archiveFolder: string, text: string, { withTemporary = false } = {}): string[] {
  return readdirSync(`${archiveFolder}/objects`).filter((name) => {
    if (name.startsWith('.') && !withTemporary) return false
    try {
      return readFileSync(`${archiveFolder}/objects/${name}`).includes(text)
    } catch (error) {
      if (error.code === 'ENOENT') return false
      throw error
    }
  })
}

/** A temporary folder with the brokers that a test starts in it. */
export class ArchiveStage {
  readonly folder = mkdtempSync(`${tmpdir()}/streambus-archive-`)
  readonly time = new ArchiveTime()
  private readonly brokers: ArchivedBroker[] = []

  /** By default its data is in NAME, and its archive in NAME-archive. */
  async start(name: string, options: BrokerOptions = {}, token?: string): Promise<ArchivedBroker> {
    const places = { dataFolder: `${this.folder}/${name}`, archiveUrl: `${this.folder}/${name}-archive` }
    this.time.share()
    return this.add(await ArchivedBroker.start({ ...places, ...options }, token))
  }

  /** It is closed with the stage. */
  add(broker: ArchivedBroker): ArchivedBroker {
    const { archive } = broker.broker
    const status = archive?.status.bind(archive)
    // The main thread adds the present time to the worker's report.
    if (status) archive!.status = () => ({ ...status(), nowMs: Date.now() + this.time.aheadMs })
    this.brokers.push(broker)
    return broker
  }

  async close(): Promise<void> {
    await Promise.all(this.brokers.map((broker) => broker.close()))
    this.time.unshare()
    rmSync(this.folder, { recursive: true, force: true })
    // The archive retries after a failed assertion, so a test could pass without noticing it.
    const bug = this.brokers.flatMap(({ logs }) => logs).find((line) => line.includes('invariant broken'))
    if (bug !== undefined) throw new Error(bug)
  }
}

export class ArchivedBroker {
  readonly broker: Broker
  readonly client: Client
  readonly logs: string[]

  constructor(broker: Broker, client: Client, logs: string[]) {
    this.broker = broker
    this.client = client
    this.logs = logs
  }

  static async start(options: BrokerOptions, token?: string): Promise<ArchivedBroker> {
    const logs: string[] = []
    const note = (line: string): void => void logs.push(line)
    const log = { debug: () => undefined, info: note, warn: note, error: note }
    const broker = await startBroker({ ...smallBroker, diskReserveBytes: 1, ...quickArchive, log, ...options })
    return new ArchivedBroker(broker, await connect({ server: broker.url, token }), logs)
  }

  get admin() {
    return this.client.admin()
  }

  async close(): Promise<void> {
    await this.client.close({ timeoutMs: 1 }).catch(() => undefined)
    await this.broker.close()
  }

  async manage(action: string, fields: object = {}) {
    const request = { json: JSON.stringify({ action, ...fields }) }
    const write = (writer) => writeManageArchiveRequest(writer, request)
    const call = { api: Api.ManageArchive, write, read: readManageArchiveResponse, isRepeatable: false }
    return JSON.parse((await this.client.connection.request(call, {})).json)
  }

  status(): ArchiveStatus {
    return this.broker.archive!.status()
  }

  /** Resolves with the words of the first problem that matches. */
  problem(pattern: RegExp): Promise<string> {
    const texts = () => this.status().problems.map(({ what, remedy }) => `${what} ${remedy}`)
    return until(`a problem like ${pattern}`, () => texts().find((text) => pattern.test(text)))
  }

  /** Resolves with a whole point that has everything. */
  point() {
    return until('a whole point', async () => {
      const point = await this.manage('now').catch(() => undefined)
      return point?.isWhole === true && point
    })
  }

  /** Resolves with the plan when the restore is done. */
  async restore(request: object) {
    const plan = await this.manage('restore', request)
    await until('the restore ends', () => this.status().restore === undefined)
    return plan
  }

  /** A value is the record's number, padded to `sizeBytes`. */
  async write(topic: string, first: number, count: number, sizeBytes = 0, recordOf = (_number: number) => ({})) {
    const producer = this.client.producer({ batchBytes: 16_000 })
    for (let number = first; number < first + count; number++) {
      producer.write({ topic, value: String(number).padEnd(sizeBytes), ...recordOf(number) })
    }
    await producer.close()
  }

  /** Returns pairs of offset and value. */
  async read(topic: string, options: object = {}): Promise<[number, string | null][]> {
    const records = await consumeAll(this.client, { topic, ...options })
    return records.map(({ offset, value }) => [offset, value?.trim() ?? null])
  }

  async end(topic: string): Promise<number> {
    return (await this.admin.describeTopic(topic)).partitions[0]!.highWatermark
  }

  /** The base offset of the first segment on the disk. */
  localStart(topic: string): number {
    const names = readdirSync(`${this.broker.dataFolder}/topics/${topic}-0`).filter((name) => name.endsWith('.log'))
    return Number.parseInt(names.sort()[0]!, 10)
  }

  /** Resolves when the disk has nothing of the topic below `offset`. */
  async tier(topic: string, offset: number): Promise<void> {
    await until(`${topic} leaves the disk`, async () => {
      await this.manage('now').catch(() => undefined)
      return this.localStart(topic) >= offset
    })
  }

  async stream(method: string, path: string, body?: string, headers = {}) {
    const init = { method, body, headers: { 'content-type': 'text/plain', ...headers } }
    const answer = await fetch(`http://127.0.0.1:${this.broker.port}/v1/topics/${path}`, init)
    return { status: answer.status, text: await answer.text(), next: answer.headers.get('stream-next-offset') }
  }
}

/** What `read` returns for records whose values are their offsets. */
export function numbered(first: number, count: number): [number, string][] {
  return Array.from({ length: count }, (_, index) => [first + index, String(first + index)])
}
