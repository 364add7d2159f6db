/**
 * StreamBus as a subject: a broker of its own on one front end, or one that runs already, driven by the client
 * of the same checkout. That is a ClientProcess for the rows without a batch size and for latency at a rate, and
 * otherwise `streambus bench`.
 * Runs on: main. Touches: processes, a client connection, a data folder.
 */
import { join } from 'node:path'
import { releaseVersion } from '#core/version.js'
import { brokerConfigOf, memoryBoundBytes } from '#core/base/config/broker-config.js'
import { type Admin, type Client, connect } from '#src/client/index.js'
import type { RunResult } from '#src/tools/bench/run-result.js'
import { freePort } from '#src/tools/bench/free-port.js'
import { ClientProcess } from '../client/client-process.js'
import { runTool } from '../support/processes.js'
import { CrashedFolder } from './crashed-folder.js'
import type { ProduceLoad } from './rows.js'
import { type Probe, ServerProcess } from '../support/server-process.js'
import { ServerSubject } from './server-subject.js'
import { cannotMeasure, type Request } from './subject.js'

export const isReady: Probe = {
  question: 'GET /health/ready HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\n\r\n',
  isReady: (answer) => answer.toString().startsWith('HTTP/1.1 200'),
}

/** There is a result, with what is wrong with it. */
const unusableExitCode = 1
const shardsSeconds = 2
/** No name that somebody's own topic has. */
const consumedTopic = `bench-${process.pid}-consumed`
/** Each run of `streambus bench` has a new client, which compiles its code for this long. */
const compilingSeconds = 3
/** What a row may take besides its seconds: processes, connections, reading back. */
const besidesSeconds = 60

export interface StreamBusOptions {
  readonly root: string
  readonly folder: string
  readonly frontEnd: 'auto' | 'ws'
  /** HOST:PORT of one that runs already. */
  readonly address: string | undefined
  readonly crashGigabytes: number
  /** How long the topic is filled that is consumed later, from memory. */
  readonly fillSeconds: number
  /** Settings besides the front end. */
  readonly environment?: NodeJS.ProcessEnv
}

export class StreamBus extends ServerSubject {
  protected readonly version = releaseVersion
  protected server: ServerProcess | undefined
  private client: Client | undefined
  private crashed: CrashedFolder | undefined
  private isFilled = false

  private readonly options: StreamBusOptions
  private readonly clientProcess: ClientProcess

  constructor(options: StreamBusOptions) {
    super(options.folder)
    this.options = options
    this.clientProcess = new ClientProcess(options.root)
  }

  protected get name(): string {
    const { address, frontEnd } = this.options
    return address === undefined ? `StreamBus, ${frontEnd}` : `StreamBus at ${address}`
  }

  get isUp(): boolean {
    return this.client !== undefined && (this.server?.isRunning ?? this.options.address !== undefined)
  }

  async start(): Promise<void> {
    const { address, folder, frontEnd, environment } = this.options
    if (address === undefined) this.server = await this.startServer(join(folder, `streambus-${frontEnd}`), environment)
    this.client = await connect({ servers: [this.address], clientName: 'bench-all' })
  }

  /** `environment`: configuration keys on top. */
  protected startServer(folder: string, environment: NodeJS.ProcessEnv = {}): Promise<ServerProcess> {
    return startBrokerOf(this.options.root, folder, { STREAMBUS_FRONT_END: this.options.frontEnd, ...environment })
  }

  protected async measureLoad(request: Request): Promise<RunResult> {
    const { load } = request.row
    switch (load.kind) {
      case 'produce':
      case 'replay':
        return load.batchBytes === undefined ? this.flatOut(request, load) : this.produce(request, load)
      case 'consume':
        return this.consume(request, load.isDecoded)
      case 'one-at-a-time':
        return this.oneAtATime(request, load.recordBytes)
      case 'crash-start':
        return this.crashStart(request)
      case 'more-shards':
        return this.moreShards(request, load.shards)
      case 'start':
      case 'memory':
      case 'limit':
        return cannotMeasure(load)
    }
  }

  private async produce(request: Request, load: ProduceLoad): Promise<RunResult> {
    const { topic, seconds, rate } = request
    // Only `streambus bench` reads the broker's pauses from its metrics.
    const countsPauses = request.row.figures.includes('mainGcPausesOver1Ms')
    if (rate !== undefined && !countsPauses) return this.atRate(request, load, rate)
    const { recordBytes, batchBytes, lingerMs, partitions, flush, kind } = load
    const admin = await this.freshTopic(topic, partitions, flush)
    const shape = ['--record-bytes', recordBytes, '--batch-bytes', batchBytes!, '--linger', lingerMs]
    const how = kind === 'replay' ? ['--replay'] : []
    const pace = rate === undefined ? [] : ['--rate', rate]
    const time = ['--seconds', seconds, '--warm-up', clientWarmUp(request)]
    try {
      return await this.bench(['produce', '--topic', topic, ...shape, ...how, ...pace, ...time], seconds)
    } finally {
      await admin.deleteTopic(topic)
    }
  }

  private async atRate(request: Request, load: ProduceLoad, rate: number): Promise<RunResult> {
    const { topic, seconds, warmUpSeconds } = request
    const place = { target: { servers: [this.address] }, brokerPid: this.server?.pid, topic }
    const given = { ...load, ...place, batchBytes: load.batchBytes!, rate, seconds, warmUpSeconds }
    return { ...this.figures(request, {}), ...(await this.clientProcess.run('atRate', given)) }
  }

  private async flatOut(request: Request, load: ProduceLoad): Promise<RunResult> {
    const { topic, seconds, warmUpSeconds } = request
    const brokerPid = (load.isByThread ? this.ownServer() : this.server)?.pid
    const given = { ...load, target: { servers: [this.address] }, brokerPid, topic, seconds, warmUpSeconds }
    return this.figures(request, await this.clientProcess.run('flatOut', given))
  }

  private async consume(request: Request, isDecoded: boolean): Promise<RunResult> {
    if (!this.isFilled) {
      const { fillSeconds } = this.options
      await this.freshTopic(consumedTopic, 1)
      await this.bench(['produce', '--topic', consumedTopic, '--no-verify', '--seconds', fillSeconds], fillSeconds)
      this.isFilled = true
    }
    const how = isDecoded ? ['--decode'] : []
    const time = ['--seconds', request.seconds, '--warm-up', clientWarmUp(request)]
    return this.bench(['consume', '--topic', consumedTopic, ...how, ...time], request.seconds)
  }

  private async oneAtATime(request: Request, recordBytes: number): Promise<RunResult> {
    const { topic, seconds } = request
    const admin = await this.freshTopic(topic, 1)
    const time = ['--seconds', seconds, '--warm-up', clientWarmUp(request)]
    const shape = ['--record-bytes', recordBytes, '--linger', 0, ...time]
    try {
      return await this.bench(['e2e', '--topic', topic, '--one-at-a-time', ...shape], seconds)
    } finally {
      await admin.deleteTopic(topic)
    }
  }

  private async crashStart(request: Request): Promise<RunResult> {
    const { folder, frontEnd, crashGigabytes, root } = this.options
    const place = { folder: join(folder, `crashed-${frontEnd}`), gigabytes: crashGigabytes, root }
    this.crashed ??= new CrashedFolder(place, (where) => this.startServer(where))
    return this.figures(request, await this.crashed.measureStart())
  }

  /** The formula of docs/reference/memory.md, on top of what the broker takes that nobody has used yet. */
  private moreShards(request: Request, shards: number): Promise<RunResult> {
    const shape = ['--partitions', 64, '--seconds', shardsSeconds, '--batch-bytes', 65_536, '--no-verify']
    const connections = 1
    return this.inFreshServer(
      async (server) => {
        const boundMiB = server.residentMiB() + memoryBoundBytes(brokerConfigOf(), shards, connections) / (1 << 20)
        await this.bench(['produce', '--topic', 'many', ...shape], shardsSeconds, server.address)
        return this.figures(request, { largestResidentMiB: server.largestResidentMiB(), boundMiB })
      },
      { STREAMBUS_SHARDS: String(shards) },
    )
  }

  private get address(): string {
    return this.options.address ?? this.ownServer().address
  }

  private async freshTopic(name: string, partitions: number, flush = 'commit'): Promise<Admin> {
    const admin = this.client!.admin()
    const names = (await admin.listTopics()).map((topic) => topic.name)
    if (names.includes(name)) await admin.deleteTopic(name)
    await admin.createTopic({ name, partitions, configs: { flush } })
    return admin
  }

  private async bench(args: readonly (string | number)[], seconds: number, address = this.address): Promise<RunResult> {
    const program = [join(this.options.root, 'bin/streambus.js'), 'bench', ...args.map(String)]
    const timeoutMs = (seconds * 3 + besidesSeconds) * 1000
    const options = { timeoutMs, goodExitCodes: [0, unusableExitCode] }
    const out = await runTool(process.execPath, [...program, '--json', '--server', address], options)
    if (out.trim() === '') throw new Error(`${args.join(' ')} gave no result`)
    const result = { ...(JSON.parse(out) as RunResult), subject: this.name }
    const largest = this.server?.largestResidentMiB()
    const broker = largest === undefined ? result.broker : { ...result.broker, largestResidentMiB: largest }
    return { ...result, broker }
  }

  async stop(): Promise<void> {
    const isForeign = this.options.address !== undefined
    if (isForeign)
      await this.client
        ?.admin()
        .deleteTopic(consumedTopic)
        .catch(() => undefined)
    await this.client?.close().catch(() => undefined)
    this.client = undefined
    await this.server?.stop()
    this.server = undefined
  }
}

/** Starts the broker of the checkout in `root`. */
export async function startBrokerOf(
  root: string,
  folder: string,
  environment: NodeJS.ProcessEnv = {},
  probe = isReady,
): Promise<ServerProcess> {
  const port = await freePort()
  const env = {
    ...process.env,
    STREAMBUS_DATA_FOLDER: folder,
    STREAMBUS_PORT: String(port),
    STREAMBUS_LOG_LEVEL: 'warn',
    ...environment,
  }
  const args = [join(root, 'bin/streambus.js'), 'broker']
  return ServerProcess.start(process.execPath, args, port, probe, { env })
}

/** The seconds of uncounted load for a new client. A run of less than a second is only a check, and stays short. */
export function clientWarmUp({ warmUpSeconds, seconds }: Pick<Request, 'warmUpSeconds' | 'seconds'>): number {
  return Math.max(warmUpSeconds, seconds < 1 ? seconds : compilingSeconds)
}
