/**
 * NATS JetStream as a peer: one server with file storage from the Go module proxy. Flat out it is driven by
 * `nats bench`, for latency by nats-driver/. By default it acknowledges before the disk has the message (sync_interval
 * 2m); `always` syncs each.
 * Runs on: main. Touches: processes, loopback, a cache folder.
 */
import { createHash } from 'node:crypto'
import { existsSync, mkdirSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { RunResult } from '#src/tools/bench/run-result.js'
import { freePort } from '#src/tools/bench/free-port.js'
import { runTool } from '../support/processes.js'
import { type Probe, ServerProcess } from '../support/server-process.js'
import { type Driven, ServerSubject } from './server-subject.js'
import { cannotMeasure, type Request } from './subject.js'

export const version = '2.15.2'
const programs = {
  'nats-server': `github.com/nats-io/nats-server/v2@v${version}`,
  nats: 'github.com/nats-io/natscli/nats@v0.5.1',
}
const fetchLimitMs = 600_000
const batchMessages = 500
/** Of the first run of a row; later ones go by the rate of the one before. */
const guessedRate = { default: 150_000, always: 40_000 }
const warmUpMessages = 50_000

/** It greets whoever connects. */
const probe: Probe = { question: 'PING\r\n', isReady: (answer) => answer.toString().includes('PONG') }

export interface NatsOptions {
  readonly root: string
  readonly folder: string
  readonly cache: string
  readonly sync: 'default' | 'always'
  /** HOST:PORT of one that runs already. */
  readonly address: string | undefined
}

type Answer = Omit<Driven, 'recordsPerSecond'> & { readonly seconds: number }

export class NatsSubject extends ServerSubject {
  protected readonly version = version
  protected server: ServerProcess | undefined
  private tools = ''
  private driver = ''
  private isWarm = false
  private readonly lastRates = new Map<string, number>()
  private readonly options: NatsOptions

  constructor(options: NatsOptions) {
    super(options.folder)
    this.options = options
  }

  protected get name(): string {
    return this.options.sync === 'always' ? 'NATS, synced' : 'NATS, not synced'
  }

  get isUp(): boolean {
    return this.isWarm && (this.server?.isRunning ?? this.options.address !== undefined)
  }

  async start(): Promise<void> {
    const { tools, driver } = await fetchNats(this.options)
    this.tools = tools
    this.driver = driver
    const { address, folder } = this.options
    if (address === undefined && this.server?.isRunning !== true) {
      this.server = await this.startServer(mkdtempSync(join(folder, 'nats-')))
    }
    await this.publish(100, warmUpMessages)
    this.isWarm = true
  }

  protected async startServer(folder: string): Promise<ServerProcess> {
    const port = await freePort()
    const config = join(folder, 'nats.conf')
    const interval = this.options.sync === 'always' ? 'always' : '"2m"'
    const store = join(folder, 'data')
    const text = `listen: 127.0.0.1:${port}\njetstream { store_dir: "${store}", sync_interval: ${interval} }\n`
    writeFileSync(config, text)
    return ServerProcess.start(join(this.tools, 'nats-server'), ['-c', config], port, probe)
  }

  private get url(): string {
    return `nats://${this.options.address ?? this.server!.address}`
  }

  protected async measureLoad(request: Request): Promise<RunResult> {
    const { load } = request.row
    switch (load.kind) {
      case 'produce':
        return request.rate === undefined
          ? this.flatOut(request, load.recordBytes)
          : this.timed(request, 'rate', ['-rate', request.rate, '-size', load.recordBytes])
      case 'one-at-a-time':
        return this.timed(request, 'one', ['-size', load.recordBytes])
      case 'replay':
      case 'consume':
      case 'start':
      case 'crash-start':
      case 'more-shards':
      case 'memory':
      case 'limit':
        return cannotMeasure(load)
    }
  }

  private async flatOut(request: Request, recordBytes: number): Promise<RunResult> {
    const { row, seconds } = request
    const rate = this.lastRates.get(row.id) ?? guessedRate[this.options.sync]
    const messages = Math.ceil((rate * seconds) / batchMessages) * batchMessages
    const measured = await this.metered(request, async () => {
      const recordsPerSecond = await this.publish(recordBytes, messages)
      return { recordsPerSecond, records: messages, counted: messages }
    })
    this.lastRates.set(row.id, measured.recordsPerSecond)
    return measured
  }

  /** The fastest way of the tool: batches, unsynced; atomic batches where each is synced. Messages a second. */
  private async publish(recordBytes: number, messages: number): Promise<number> {
    const how = this.options.sync === 'always' ? 'atomic' : 'fast'
    const size = [`--size=${recordBytes}`, `--msgs=${messages}`, `--batch=${batchMessages}`, '--clients=1']
    const out = await this.nats([
      'bench',
      'js',
      'pub',
      how,
      's1',
      '--create',
      '--maxbytes=16GB',
      '--no-progress',
      ...size,
    ])
    await this.nats(['stream', 'rm', '-f', 'benchstream'])
    return rateIn(out)
  }

  private nats(args: readonly string[]): Promise<string> {
    return runTool(join(this.tools, 'nats'), ['-s', this.url, '--no-context', '--timeout=60s', ...args])
  }

  private timed(request: Request, verb: string, given: readonly (string | number)[]): Promise<RunResult> {
    return this.metered(request, async () => {
      const time = ['-warm', request.warmUpSeconds, '-seconds', request.seconds]
      const args = [verb, '-url', this.url, ...given, ...time].map(String)
      const answer = JSON.parse(await runTool(this.driver, args)) as Answer
      const { records, counted, seconds } = answer
      return { ...answer, recordsPerSecond: (verb === 'rate' ? records : counted) / seconds }
    })
  }

  async stop(): Promise<void> {
    await this.server?.stop()
    this.server = undefined
    this.isWarm = false
  }
}

export interface NatsPrograms {
  /** The folder with nats-server and nats. */
  readonly tools: string
  readonly driver: string
}

export async function fetchNats({ root, cache }: Pick<NatsOptions, 'root' | 'cache'>): Promise<NatsPrograms> {
  const tools = join(cache, 'nats')
  mkdirSync(tools, { recursive: true })
  for (const [name, source] of Object.entries(programs)) {
    if (existsSync(join(tools, name))) continue
    const env = { ...process.env, GOBIN: tools }
    await runTool('go', ['install', source], { env, timeoutMs: fetchLimitMs })
  }
  const folder = join(root, 'bench/single/nats-driver')
  const sources = ['main.go', 'go.mod', 'go.sum'].map((name) => readFileSync(join(folder, name)))
  const hash = createHash('sha256').update(Buffer.concat(sources)).digest('hex').slice(0, 12)
  const driver = join(tools, `nats-driver-${hash}`)
  if (existsSync(driver)) return { tools, driver }
  await runTool('go', ['build', '-o', driver, '.'], { cwd: folder, timeoutMs: fetchLimitMs })
  return { tools, driver }
}

/** Messages a second, from what `nats bench` printed. */
export function rateIn(out: string): number {
  const rates = [...out.matchAll(/stats: ([\d,.]+) msgs\/sec/g)]
  const rate = Number(rates.at(-1)?.[1]?.replaceAll(',', ''))
  if (!(rate > 0)) throw new Error(`nats bench says no rate: ${out.slice(-500)}`)
  return rate
}
