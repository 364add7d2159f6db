/**
 * The brokers of `breadth`: one Kafka, and one of ours for each checkout and setup, which starts when a row needs it.
 * Runs on: main. Touches: the brokers, their clients' processes, openssl.
 */
import { join } from 'node:path'
import { setDefaultCACertificates } from 'node:tls'
import { prefixOf } from '#core/wire/schemas/framing.js'
import type { ConnectOptions } from '#src/client/index.js'
import { freePort } from '#src/tools/bench/free-port.js'
import { RegistryHttp } from '#src/tools/registry/registry-http.js'
import { ClientProcess } from '../client/client-process.js'
import { startWithKafkaPort } from '../kafka/both-brokers.js'
import type { Figures, Places } from '../runner/benchmark.js'
import { checkoutOf, isOurs, originalOf } from '../runner/checkouts.js'
import { createSecurity, type Security, startSecureKafka } from '../secure/stage.js'
import { Kafka } from '../single/kafka.js'
import { followedBy } from '../support/followed-by.js'
import type { ServerProcess } from '../support/server-process.js'
import { startCollector } from '../tracing/benchmark.js'
import { createOrders, type Order, writeOrders } from '../typical/orders.js'
import { drivenByJava, measureRun, type Subject, warmJava } from '../typical/stage.js'
import type { Mix, Setup } from './mixes.js'

export interface Target {
  readonly server: ServerProcess
  /** The address for Kafka's clients. */
  readonly broker: string
  /** The file with the settings of Java's client, if it needs any. */
  readonly config?: string
  /** Kafka lacks these. */
  readonly own?: { readonly checkout: string; readonly options: ConnectOptions; readonly grpcAddress: string }
}

/** No client reaches it, so the rows show what counting costs. */
const quotaBytesPerSecond = 1e11
/** All topics get the same schema, which so keeps the first id. */
const schemaPrefix = String.fromCharCode(...prefixOf(1))

export class Stage {
  /** Drives all brokers. It has a server of its own only if Kafka is measured. */
  java!: Kafka
  private readonly places: Places
  private readonly security: Security
  private readonly targets = new Map<string, Promise<Target>>()
  private readonly clients = new Map<string, ClientProcess>()

  static async start(places: Places, subjects: readonly string[], warmLimitSeconds: number): Promise<Stage> {
    const stage = new Stage(places, await createSecurity(places))
    if (!subjects.includes('kafka')) {
      stage.java = new Kafka({ ...places, address: (await stage.targetOf(subjects[0]!, 'plain')).broker })
      return stage
    }
    stage.java = await startSecureKafka(places, stage.security)
    const kafka = await Promise.all([stage.subjectOf('kafka', 'plain'), stage.subjectOf('kafka', 'tls')])
    await warmJava(stage.java, kafka, stage.fileOf(createOrders()), warmLimitSeconds / 2, warmLimitSeconds)
    return stage
  }

  private constructor(places: Places, security: Security) {
    this.places = places
    this.security = security
  }

  async targetOf(subject: string, setup: Setup): Promise<Target> {
    const checkout = checkoutOf(subject)
    if (isOurs(subject))
      return this.targets.getOrInsertComputed(`${setup} ${checkout}`, () => this.startOurs(checkout, setup))
    const { server, options } = this.java
    if (!setup.includes('tls')) return { server: server!, broker: server!.address }
    return { server: server!, broker: options.producer!.bootstrap, config: this.security.config }
  }

  /** Sends a command to the target through Java's admin client. */
  async command({ broker, config }: Target, verb: string, given: Readonly<Record<string, string | number>>) {
    if (!this.java.isUp) await this.java.startCold()
    return this.java.command(verb, { ...given, broker, ...(config && { config }) })
  }

  /** The file is valid until the next call. */
  fileOf(orders: readonly Order[]): string {
    const file = join(this.places.folder, 'orders.txt')
    writeOrders(file, orders)
    return file
  }

  /** Kafka checks no schemas and makes no spans, but gets the same records. */
  async measure(subject: string, mix: Mix, orders: readonly Order[], seconds: number): Promise<Figures> {
    const target = await this.targetOf(subject, mix.setup)
    const topic = `orders-${Date.now()}`
    const validation = isOurs(subject) ? mix.validation : 'none'
    if (validation !== 'none') await register(target, topic)
    const prefix = mix.validation === 'none' ? '' : schemaPrefix
    const file = this.fileOf(orders.map(([key, json]) => [key, prefix + json]))
    const setQuota = async (bytesPerSecond: number): Promise<unknown> =>
      mix.hasQuota && this.command(target, 'quota', { bytesPerSecond })
    await setQuota(quotaBytesPerSecond)
    const run = { ...mix, topic, validation, orders: file, rate: 0, seconds }
    return followedBy(measureRun(await this.subjectOf(subject, mix.setup), run), () => setQuota(0))
  }

  private async subjectOf(subject: string, setup: Setup): Promise<Subject> {
    const { server, broker, config, own } = await this.targetOf(subject, setup)
    const servers = [server]
    if (originalOf(subject) !== 'streambus') return drivenByJava(this.java, { broker, servers }, config)
    const client = this.clients.getOrInsertComputed(own!.checkout, (checkout) => new ClientProcess(checkout))
    return { servers, drive: (load) => client.run('typical', { ...load, target: own!.options }) }
  }

  private async startOurs(checkout: string, setup: Setup): Promise<Target> {
    const tls = setup.includes('tls') ? this.security : undefined
    const grpcPort = await freePort()
    const environment = {
      ...tls?.environment,
      ...(setup.includes('tracing') && { STREAMBUS_TRACING_ENDPOINT: `http://127.0.0.1:${await startCollector()}` }),
      STREAMBUS_GRPC_PORT: String(grpcPort),
    }
    const { server, broker } = await startWithKafkaPort(checkout, this.places.folder, environment, tls?.probe)
    const options = tls?.targetOf(server) ?? { servers: [server.address] }
    const own = { checkout, options, grpcAddress: `127.0.0.1:${grpcPort}` }
    return { server, broker, own, ...(tls && { config: tls.config }) }
  }
}

function register({ server, own }: Target, topic: string): Promise<unknown> {
  const { token, tls } = own!.options
  if (tls?.ca !== undefined) setDefaultCACertificates([String(tls.ca)])
  const url = `http${tls ? 's' : ''}://${server.address}/v1/registry`
  const registry = new RegistryHttp({ url, headers: token ? { authorization: `Bearer ${String(token)}` } : {} })
  return registry.send('POST', `/subjects/${topic}-value/versions`, { schemaType: 'JSON', schema: '{"type":"object"}' })
}
