/**
 * Apache Kafka as a peer: one broker from the jars that Maven fetches once, and one warm JVM that drives it
 * (KafkaDriver.java). Synced topics have flush.messages=1: each append is on disk before its acknowledgement. Kafka's
 * default is not.
 * Runs on: main. Touches: processes, loopback, a cache folder.
 */
import { type ChildProcess } from 'node:child_process'
import { copyFileSync, existsSync, mkdirSync, mkdtempSync, readdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import type { LatencyResult, RunResult } from '#src/tools/bench/run-result.js'
import { freePort } from '#src/tools/bench/free-port.js'
import { cpuSecondsOf, end, isRunning, runTool, Said, start } from '../support/processes.js'
import { compilerMeter, rowWarmUpSeconds, warmJvms, warmLimitOption } from '../support/warm-jvms.js'
import { largeBatchBytes, type ProduceLoad } from './rows.js'
import { type Probe, ServerProcess } from '../support/server-process.js'
import { type Driven, ServerSubject } from './server-subject.js'
import { cannotMeasure, type Request } from './subject.js'

export const version = '4.3.1'
/** Kafka syncs only where the name says so. */
export const kafkaNames = { kafka: `Kafka ${version}`, 'kafka-synced': 'Kafka, synced' }
export const collector = ['-server', '-XX:+UseG1GC', '-XX:MaxGCPauseMillis=20', '-Djava.awt.headless=true']
export const clusterId = 'StreamBusBenchmarkPeeA'
/** A tool that ends within seconds is faster without the optimizing compiler. */
export const storageTool = ['-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', 'kafka.tools.StorageTool']
const answerLimitMs = 90_000
const payloadCount = 2000
/** Of the first run of a row; later ones go by the rate of the one before. */
const guessedBytesPerSecond = 70e6
/** A synced append of each small batch. */
const guessedSyncedBatches = 700
const firstWarmUpRecords = 100_000
const warmUpRunSeconds = 1.5
const warmUpTimes = { warmUpSeconds: 0, seconds: 1 }
/** No name that somebody's own topic has. */
const consumedTopic = `bench-${process.pid}-consumed`
const consumedRecords = 4_000_000

/** ApiVersions, version 0, without a client id: answered by a broker that takes requests. */
export const probe: Probe = {
  question: Buffer.from([0, 0, 0, 10, 0, 18, 0, 0, 0, 0, 0, 7, 0xff, 0xff]),
  isReady: (answer) => answer.length >= 10 && answer.readInt32BE(4) === 7 && answer.readInt16BE(8) === 0,
}

export interface KafkaOptions {
  readonly root: string
  readonly folder: string
  readonly cache: string
  /** HOST:PORT of one that runs already. */
  readonly address: string | undefined
  /** The file with the settings that a client needs to log in at `address`. */
  readonly config?: string
  readonly warmLimitSeconds?: number
  /** Changes the broker's properties. */
  readonly adapt?: (properties: string) => string
  /** Another listener for Kafka's producer tool, with the file of its settings. */
  readonly producer?: { readonly bootstrap: string; readonly config: string }
}

/** What the driver answers about a load. */
interface Answer {
  readonly error?: string
  readonly printed?: string
  readonly records?: number
  readonly counted?: number
  readonly failed?: number
  readonly seconds?: number
  readonly latency?: LatencyResult
}

/** The broker and its driver; both subjects share them. */
export class Kafka {
  server: ServerProcess | undefined
  /** The requests that Kafka's producer tool has sent in all its runs, by its own metrics. */
  requestCount = 0
  private driver: ChildProcess | undefined
  private answers: AsyncIterableIterator<string> | undefined
  private jars = ''
  private warmUpTopics = 0
  private starting: Promise<void> | undefined

  readonly options: KafkaOptions

  constructor(options: KafkaOptions) {
    this.options = options
  }

  get isUp(): boolean {
    const isServerUp = this.server?.isRunning ?? this.options.address !== undefined
    return isServerUp && this.driver !== undefined && isRunning(this.driver)
  }

  start(): Promise<void> {
    this.starting ??= this.bringUp().finally(() => (this.starting = undefined))
    return this.starting
  }

  private async bringUp(): Promise<void> {
    await this.startCold()
    await this.warmSynced()
    await this.produceInto(consumedTopic, 100, 262_144, 5, consumedRecords, 0)
    for (const synced of ['no', 'yes']) {
      await this.inWarmUpTopic({ synced }, async (topic) => {
        await this.command('rate', { topic, rate: 10_000, partitions: 1, recordBytes: 100, ...warmUpTimes })
        await this.command('one', { topic, recordBytes: 100, ...warmUpTimes })
      })
    }
    await this.warm()
  }

  /** Starts the broker and the driver, and leaves the warm-up to the caller. */
  async startCold(): Promise<void> {
    this.jars = await fetchJars(this.options)
    const { address, folder, root, config } = this.options
    if (address === undefined && this.server?.isRunning !== true) {
      this.server = await this.startServer(mkdtempSync(join(folder, 'kafka-')))
    }
    if (this.driver !== undefined) await end(this.driver)
    const bootstrap = address ?? this.server!.address
    const source = join(root, 'bench/single/KafkaDriver.java')
    const args = [...collector, '-Xmx1G', '-cp', `${this.jars}/*`, source, bootstrap, ...(config ? [config] : [])]
    this.driver = start('java', args, { cwd: folder, stdio: ['pipe', 'pipe', 'pipe'] })
    this.driver.stdin!.on('error', () => undefined)
    const said = new Said(this.driver)
    this.answers = createInterface({ input: this.driver.stdout! })[Symbol.asyncIterator]()
    await this.command('create', { topic: consumedTopic, partitions: 1, synced: 'no' }).catch((error: Error) => {
      // The topic is still there if only the driver had ended.
      if (!error.message.includes('TopicExists')) throw new Error(`${error.message}: ${said.text}`)
    })
  }

  /** The first warm-up, with the producer's default batches: a JVM compiles a method after a number of calls. */
  warm(): Promise<void> {
    return this.inWarmUpTopic({}, (topic) => warmJvms(this.pids, this.warmLimitSeconds, this.warmUpLoad(topic)))
  }

  /** Comes before `warm`: the first synced append makes the broker discard code that it has compiled. */
  warmSynced(): Promise<void> {
    return this.inWarmUpTopic({ synced: 'yes' }, async (topic) => {
      await this.produceInto(topic, 100, 16_384, 5, firstWarmUpRecords / 4, 0)
    })
  }

  /** Each new kind of load makes the JVMs and our broker compile some more. All get the same time for it. */
  warmAgain(load: () => Promise<number>): Promise<void> {
    const seconds = rowWarmUpSeconds(this.warmLimitSeconds)
    return warmJvms(this.pids, seconds, load, seconds)
  }

  private get warmLimitSeconds(): number {
    return this.options.warmLimitSeconds ?? warmLimitOption.default
  }

  private warmUpLoad(topic: string): () => Promise<number> {
    let records = firstWarmUpRecords
    return async () => {
      const rate = await this.produceInto(topic, 100, 16_384, 5, records, 0)
      records = Math.ceil(rate * warmUpRunSeconds)
      return rate
    }
  }

  private async inWarmUpTopic(
    given: Record<string, string | number>,
    load: (topic: string) => Promise<void>,
  ): Promise<void> {
    const topic = `bench-${process.pid}-warm-up-${this.warmUpTopics++}`
    await this.command('create', { topic, partitions: 1, synced: 'no', ...given })
    await load(topic)
    await this.command('delete', { topic })
  }

  /** Kafka's own tool; resolves with its records a second after the warm-up. */
  async produceInto(
    topic: string,
    recordBytes: number,
    batchBytes: number,
    lingerMs: number,
    records: number,
    warmUpRecords: number,
  ): Promise<number> {
    const payloads = this.payloads(recordBytes)
    const given = { topic, records, warmUpRecords, payloads, batchBytes, lingerMs, ...this.options.producer }
    const answer = await this.command('produce', given)
    const printed = answer.printed ?? ''
    const rates = [...printed.matchAll(/([\d.]+) records\/sec/g)]
    const rate = Number(rates.at(-1)?.[1])
    if (!(rate > 0)) throw new Error(`Kafka's tool says no rate: ${printed.slice(-500)}`)
    this.requestCount += Number(/producer-metrics:request-total:\S+ : (\d+)/.exec(printed)?.[1])
    return rate
  }

  /** The tool picks a line for each record; making each of random bytes costs it more than sending does. */
  private payloads(recordBytes: number): string {
    const file = join(this.options.folder, `payload-${recordBytes}.txt`)
    const line = () => Array.from({ length: recordBytes }, () => String.fromCharCode(97 + Math.random() * 26)).join('')
    if (!existsSync(file)) writeFileSync(file, Array.from({ length: payloadCount }, line).join('\n'))
    return file
  }

  async command(verb: string, given: Readonly<Record<string, string | number | boolean>>): Promise<Answer> {
    if (this.driver === undefined || !isRunning(this.driver))
      throw new Error('the JVM that drives Kafka is not running')
    const { driver } = this
    const words = [verb, ...Object.entries(given).map(([name, value]) => `${name}=${value}`)]
    driver.stdin!.write(`${words.join('\t')}\n`)
    let isLate = false
    const timer = setTimeout(() => {
      isLate = true
      void end(driver)
    }, answerLimitMs)
    const { value, done } = await this.answers!.next()
    clearTimeout(timer)
    if (done === true) throw new Error(isLate ? `no answer in ${answerLimitMs / 1000} s` : 'the driving JVM ended')
    const answer = JSON.parse(value as string) as Answer
    if (answer.error !== undefined) throw new Error(answer.error)
    return answer
  }

  /** Of the JVMs that were started here. */
  get pids(): number[] {
    return [this.server?.pid, this.driver?.pid].filter((pid) => pid !== undefined)
  }

  driverCpuSeconds(): number {
    return cpuSecondsOf(this.driver!.pid!)
  }

  /** A broker on an empty folder; formatting it is not counted. */
  async startServer(folder: string): Promise<ServerProcess> {
    const [port, controllerPort] = [await freePort(), await freePort()]
    const config = join(folder, 'kafka.properties')
    const properties = propertiesOf(port, controllerPort, join(folder, 'data'))
    writeFileSync(config, this.options.adapt?.(properties) ?? properties)
    const classpath = `${this.jars}/*`
    await runTool('java', ['-cp', classpath, ...storageTool, 'format', '--standalone', '-t', clusterId, '-c', config])
    const args = [...collector, '-Xmx1G', '-Xms1G', '-cp', classpath, 'kafka.Kafka', config]
    return ServerProcess.start('java', args, port, probe, { cwd: folder })
  }

  async stop(): Promise<void> {
    const isForeign = this.options.address !== undefined
    if (isForeign) await this.command('delete', { topic: consumedTopic }).catch(() => undefined)
    if (this.driver !== undefined) await end(this.driver)
    this.driver = undefined
    await this.server?.stop()
    this.server = undefined
  }
}

export async function fetchJars({ root, cache }: Pick<KafkaOptions, 'root' | 'cache'>): Promise<string> {
  const folder = join(cache, 'kafka')
  const jars = join(folder, 'libs')
  if (!existsSync(jars) || !readdirSync(jars).some((name) => name.startsWith('kafka-tools-'))) {
    mkdirSync(folder, { recursive: true })
    copyFileSync(join(root, 'test/compat/kafka/pom.xml'), join(folder, 'pom.xml'))
    const args = ['-q', '-B', 'dependency:copy-dependencies', '-DoutputDirectory=libs', '-DincludeScope=runtime']
    await runTool('mvn', args, { cwd: folder, timeoutMs: 600_000 })
  }
  return jars
}

/** Kafka with its default topics, or with topics that are synced. */
export class KafkaSubject extends ServerSubject {
  protected readonly version = version
  /** What each row did last: the tool wants a count, the others have seconds. */
  private readonly lastRates = new Map<string, number>()
  private readonly kafka: Kafka
  private readonly isSynced: boolean
  private readonly batchBytes: number

  /** `batchBytes` is for the rows that set none. */
  constructor(kafka: Kafka, isSynced: boolean, batchBytes = largeBatchBytes) {
    super(kafka.options.folder)
    this.kafka = kafka
    this.isSynced = isSynced
    this.batchBytes = batchBytes
  }

  protected get server(): ServerProcess | undefined {
    return this.kafka.server
  }

  protected startServer(folder: string): Promise<ServerProcess> {
    return this.kafka.startServer(folder)
  }

  protected get name(): string {
    return this.isSynced ? 'Kafka, synced' : 'Kafka, not synced'
  }

  get isUp(): boolean {
    return this.kafka.isUp
  }

  start(): Promise<void> {
    return this.kafka.start()
  }

  protected async measureLoad(request: Request): Promise<RunResult> {
    const { load } = request.row
    switch (load.kind) {
      case 'produce':
        return this.inTopic(request, load.partitions, (topic) =>
          request.rate === undefined ? this.flatOut(request, load, topic) : this.atRate(request, load, topic),
        )
      case 'one-at-a-time':
        return this.inTopic(request, 1, (topic) =>
          this.timed(request, 'one', { topic, recordBytes: load.recordBytes, ...secondsOf(request) }),
        )
      case 'consume':
        return this.timed(request, 'consume', { topic: consumedTopic, ...secondsOf(request) })
      case 'replay':
      case 'start':
      case 'crash-start':
      case 'more-shards':
      case 'memory':
      case 'limit':
        return cannotMeasure(load)
    }
  }

  private async inTopic(
    request: Request,
    partitions: number,
    measure: (topic: string) => Promise<RunResult>,
  ): Promise<RunResult> {
    const topic = this.isSynced ? `synced-${request.topic}` : request.topic
    await this.kafka.command('create', { topic, partitions, synced: this.isSynced ? 'yes' : 'no' })
    try {
      return await measure(topic)
    } finally {
      await this.kafka.command('delete', { topic }).catch(() => undefined)
    }
  }

  private async flatOut(request: Request, load: ProduceLoad, topic: string): Promise<RunResult> {
    const { recordBytes, batchBytes = this.batchBytes, lingerMs } = load
    const { seconds, warmUpSeconds: warm, row } = request
    const guess = Math.min(guessedBytesPerSecond, this.isSynced ? batchBytes * guessedSyncedBatches : Infinity)
    const rate = this.lastRates.get(row.id) ?? guess / recordBytes
    const [records, uncounted] = [Math.ceil(rate * (seconds + warm)), Math.ceil(rate * warm)]
    const measured = await this.driven(request, async () => {
      const found = await this.kafka.produceInto(topic, recordBytes, batchBytes, lingerMs, records, uncounted)
      return { recordsPerSecond: found, records, counted: records - uncounted }
    })
    this.lastRates.set(row.id, measured.recordsPerSecond)
    return measured
  }

  private atRate(request: Request, load: ProduceLoad, topic: string): Promise<RunResult> {
    const { recordBytes, partitions } = load
    const given = { topic, rate: request.rate!, partitions, recordBytes, ...secondsOf(request) }
    return this.timed(request, 'rate', given)
  }

  private timed(request: Request, verb: string, given: Readonly<Record<string, string | number>>): Promise<RunResult> {
    return this.driven(request, async () => {
      const { records = 0, counted = 0, failed = 0, seconds = 1, latency } = await this.kafka.command(verb, given)
      // A rate's seconds are those of all that was sent, warm-up and last acknowledgement included.
      return { recordsPerSecond: (verb === 'rate' ? records : counted) / seconds, counted, records, failed, latency }
    })
  }

  private async driven(request: Request, drive: () => Promise<Driven>): Promise<RunResult> {
    const percentSince = compilerMeter(this.kafka.pids)
    const result = await this.metered(request, drive, () => this.kafka.driverCpuSeconds())
    return { ...result, figures: { ...result.figures, compilingPercent: percentSince() } }
  }

  stop(): Promise<void> {
    return this.kafka.stop()
  }
}

function secondsOf({ seconds, warmUpSeconds: warm }: Request): { seconds: number; warmUpSeconds: number } {
  return { seconds, warmUpSeconds: warm }
}

export function propertiesOf(port: number, controllerPort: number, dataFolder: string): string {
  return `process.roles=broker,controller
node.id=1
controller.quorum.bootstrap.servers=127.0.0.1:${controllerPort}
listeners=PLAINTEXT://127.0.0.1:${port},CONTROLLER://127.0.0.1:${controllerPort}
advertised.listeners=PLAINTEXT://127.0.0.1:${port},CONTROLLER://127.0.0.1:${controllerPort}
inter.broker.listener.name=PLAINTEXT
controller.listener.names=CONTROLLER
listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT
log.dirs=${dataFolder}
offsets.topic.replication.factor=1
share.coordinator.state.topic.replication.factor=1
share.coordinator.state.topic.min.isr=1
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
`
}
