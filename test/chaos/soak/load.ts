/**
 * Starts the soak's clients, feeds them at a steady rate, and keeps their ledgers.
 * Runs on: the clients' host. Touches: child processes, their logs in the run's folder, the database.
 *
 * Every client speaks as the SDKs' drivers do (test/sdk/README.md). It writes each input line `KEY VALUE`, answers with
 * `stored LINE PARTITION OFFSET` or `failed LINE NAME`, and prints `end TOPIC PARTITION OFFSET ATTEMPT VALUE` for each
 * record that it reads.
 */
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, openSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'
import pg from 'pg'
import { waitFor } from '../../hosts/wait-for.js'
import type { Command } from '../../kafka/program.js'
import { shippedProgram } from '../../support/broker-processes.js'
import { keyCount } from '../checker.js'
import { type Lane, type LaneName, laneList, lanes } from './lanes.js'
import { Ledger } from '../ledger.js'
import type { Programs } from './programs.js'
import type { Site } from './site.js'

/** These lanes have a process that keeps nothing, so a fault may kill it. */
export const workerLanes = ['flow', 'connector', 'queue'] as const
export type WorkerLane = (typeof workerLanes)[number]

const clientMain = fileURLToPath(new URL('./client-main.js', import.meta.url))
const tickMs = 20
/** Beyond the longest default timeout of a client, which is librdkafka's five minutes for metadata. */
const catchUpMs = 360_000

export class Load {
  readonly ledgers = Object.fromEntries(
    laneList.map(([name, { valueBytes }]) => [name, new Ledger(valueBytes)]),
  ) as Record<LaneName, Ledger>
  readonly processes = new Map<string, ChildProcess>()
  private readonly site: Site
  private readonly programs: Programs
  private readonly writers = new Map<LaneName, (id: number, value: string) => void>()
  private readonly database: pg.Client
  private failure: string | undefined
  private timer: NodeJS.Timeout | undefined

  constructor(site: Site, programs: Programs) {
    this.site = site
    this.programs = programs
    this.database = new pg.Client(site.database.url()).on('error', (error) => (this.failure ??= error.message))
  }

  private spawn(name: string, lane: LaneName, [command, ...args]: Command, token = this.site.token): ChildProcess {
    const log = openSync(join(this.site.folder, `${name}.log`), 'a')
    const env = { ...process.env, ...this.site.environmentOf(token) }
    const child = spawn(command, args, { env, stdio: ['pipe', name === 'connector-worker' ? log : 'pipe', log] })
    closeSync(log)
    child.stdin!.on('error', () => {})
    child.on('exit', () => void (child.killed || (this.failure ??= `${name} has ended by itself; see ${name}.log`)))
    this.processes.set(name, child)
    if (child.stdout !== null) createInterface({ input: child.stdout }).on('line', (line) => this.take(lane, line))
    return child
  }

  private take(lane: LaneName, line: string): void {
    try {
      this.ledgers[lane].take(line, performance.now())
    } catch (error) {
      this.failure ??= `${lane}: ${(error as Error).message}`
    }
  }

  private ours(role: string, lane: LaneName): Command {
    return [process.execPath, clientMain, role, lanes[lane].topic]
  }

  private feed(lane: LaneName, command: Command): void {
    const { stdin } = this.spawn(lane, lane, command)
    this.writers.set(lane, (id, value) => stdin!.write(`key-${id % keyCount} ${value}\n`))
  }

  async start(): Promise<void> {
    const { java, librdkafka, goDriver } = this.programs
    const { kafkaServers, grpcServers } = this.site
    this.feed('javascript', this.ours('probe', 'javascript'))
    this.feed('streams', this.ours('streams', 'streams'))
    this.feed('go', [...goDriver, 'produce', grpcServers, lanes.go.topic])
    this.spawn('go-reader', 'go', [...goDriver, 'iterate', grpcServers, lanes.go.topic, lanes.go.topic])
    this.feed('java', [...java, kafkaServers, lanes.java.topic])
    this.feed('librdkafka', [...librdkafka, kafkaServers, lanes.librdkafka.topic])
    for (const lane of ['tiered', 'compacted'] as const) this.feed(lane, this.ours('produce', lane))
    this.feed('flow', this.ours('order', 'flow'))
    this.startWorker('flow')
    this.feed('queue', this.ours('add', 'queue'))
    this.startWorker('queue')
    await this.startRows()
    this.timer = setInterval(() => this.tick(), tickMs)
  }

  private async startRows(): Promise<void> {
    const shop = { 'connector.class': 'postgres', 'database.url': this.site.database.url(), tables: ['public.rows'] }
    writeFileSync(join(this.site.folder, 'connectors.yaml'), JSON.stringify({ connectors: { shop } }))
    await this.site.command(`topic create ${lanes.connector.topic} --partitions 3`)
    this.startWorker('connector')
    this.spawn('connector-reader', 'connector', this.ours('consume', 'connector'))
    await this.database.connect()
    let inserting: Promise<unknown> = Promise.resolve()
    this.writers.set('connector', (id, value) => {
      inserting = inserting
        .then(() => this.database.query('INSERT INTO rows VALUES ($1, $2)', [id, value]))
        .then(() => this.take('connector', `stored ${id} 0 ${id}`))
        .catch((error: Error) => (this.failure ??= `PostgreSQL: ${error.message}`))
    })
  }

  startWorker(lane: WorkerLane): void {
    const { folder, hosts } = this.site
    const connect: Command = [process.execPath, shippedProgram, 'connect', '--config', join(folder, 'connectors.yaml')]
    if (lane === 'connector') this.spawn('connector-worker', lane, connect, hosts.access.token)
    else this.spawn(`${lane}-worker`, lane, this.ours(lane === 'flow' ? 'flow' : 'work', lane))
  }

  async killWorker(lane: WorkerLane): Promise<void> {
    const child = this.processes.get(`${lane}-worker`)!
    if (child.kill('SIGKILL')) await once(child, 'close')
  }

  private tick(): void {
    const nowMs = performance.now()
    for (const [lane, write] of this.writers) {
      const ledger = this.ledgers[lane]
      const { perSecond, probes }: Lane = lanes[lane]
      const [stepMs, burst] = probes === undefined ? [1000, perSecond] : [1000 / perSecond, 1]
      // A record counts from when it was due, so a stall of this process is lost time too.
      for (let dueMs = (ledger.sentAtMs.at(-1) ?? nowMs - stepMs) + stepMs; dueMs <= nowMs; dueMs += stepMs) {
        for (let count = 0; count < burst; count++) {
          const id = ledger.add(dueMs)
          write(id, ledger.valueOf(id))
        }
      }
    }
  }

  /** Waits until no record that is older than this call is open, and the probes are answered promptly again. */
  async untilCaughtUp(): Promise<void> {
    const sinceMs = performance.now() + 200
    const findLaggards = (): string | undefined => {
      const dueMs = Math.max(sinceMs, performance.now() - 1000)
      const late = laneList.filter(([name, lane]) => {
        return this.ledgers[name].oldestOpenMs(lane) < (lane.probes === undefined ? sinceMs : dueMs)
      })
      if (this.failure !== undefined) return undefined
      if (performance.now() < sinceMs) return 'too early'
      return late.length === 0 ? undefined : `not ${late.map(([name]) => name).join(', ')}`
    }
    await waitFor('all clients have caught up', findLaggards, catchUpMs)
    if (this.failure !== undefined) throw new Error(this.failure)
  }

  /** Stops writing, lets the readers finish, and ends the clients as a supervisor would. */
  async stop(): Promise<void> {
    clearInterval(this.timer)
    await this.untilCaughtUp()
    await this.database.end()
    const stopping = [...this.processes.values()].filter((child) => child.kill('SIGTERM'))
    await Promise.all(stopping.map((child) => once(child, 'close')))
  }
}
