/**
 * The Kafka worker as main sees it: keeps it up to date, and replaces it if it crashes or hangs. It holds nothing but
 * connections, so the broker goes on meanwhile.
 * Runs on: main, only with kafkaPort. Touches: the worker's port, a timer.
 */
import { setTimeout as delay } from 'node:timers/promises'
import type { KafkaAddresses } from '#core/cluster/reports/broker-report.js'
import type { BrokerConfig } from '#core/base/config/broker-config.js'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { ClusterAccess } from '#core/frontend/cluster-access.js'
import type { ConnectionSearch, ConnectionsFound } from '#core/frontend/figures/connection-list.js'
import { addressText } from '#core/frontend/workers/advertised.js'
import type {
  FromKafka,
  KafkaPorts,
  KafkaWorkerCall,
  KafkaSettings,
  ToKafka,
} from '#core/frontend/workers/kafka-messages.js'
import type { QuorumProgress } from '#core/cluster/quorum/quorum-progress.js'
import type { ClusterControl } from '../cluster/cluster-control.js'
import type { KafkaView } from '../cluster/kafka-view.js'
import { eventLoop } from '../gateway/event-loop.js'
import type { Gateway } from '../gateway/gateway.js'
import type { TlsMaterial } from '../gateway/transport.js'
import { secureContextOf } from '../gateway/ws-transport.js'
import type { Log } from '../process/log-sink.js'
import type { Security } from '../security/security.js'
import type { FrontEndChannel, FrontEndWorker, WorkerFleet } from './worker-fleet.js'

export interface KafkaProxyOptions {
  readonly broker: ClusterAccess & { readonly config: BrokerConfig; readonly dataFolder: string }
  readonly fleet: WorkerFleet
  readonly gateway: Gateway
  readonly security: Security
  readonly control: ClusterControl | undefined
  readonly log: Log
  /** In place of a timer; tests only. */
  readonly every: typeof eventLoop.every | undefined
  describeQuorum(): Promise<QuorumProgress>
  onFatal(error: StreamBusError): void
}

const stopTimeoutMs = 5000
/** Another broker that asks for the connections waits for a second. */
const searchTimeoutMs = 700

export class KafkaProxy {
  /** Where clients are sent, as HOST:PORT. The external address comes second. */
  addresses: readonly string[] = []
  private readonly options: KafkaProxyOptions
  private ports: KafkaPorts
  private worker: FrontEndWorker | undefined
  private starting: { resolve(): void; reject(error: StreamBusError): void } | undefined
  private onStopped: (() => void) | undefined
  private stopChecks: (() => void) | undefined
  /** Checks are counted, not time: a paused process must not look like a stuck thread. */
  private silentChecks = 0
  private view: KafkaView | undefined
  private sentView = ''
  private readonly searches = new Map<number, (found: ConnectionsFound | undefined) => void>()
  private lastSearchId = 0

  constructor(options: KafkaProxyOptions) {
    const { kafkaPort, kafkaExternalPort } = options.broker.config
    this.options = options
    this.ports = { internal: kafkaPort, external: kafkaExternalPort }
  }

  /** Throws ADDRESS_IN_USE, INVALID_CONFIG. */
  async start(): Promise<void> {
    const { broker, control, every = eventLoop.every } = this.options
    if (control !== undefined) {
      const { KafkaView } = await import('../cluster/kafka-view.js')
      this.view = new KafkaView(broker.brokerId, control)
      control.onReport(() => this.sendView())
      control.leaders.onChange(() => this.sendView())
    }
    await this.spawn()
    this.options.gateway.connectionFinder.askKafka = (search) => this.findConnections(search)
    this.stopChecks = every(1000, () => this.check())
  }

  post(message: ToKafka): void {
    this.worker?.post(message)
  }

  replaceTls(material: TlsMaterial): void {
    this.post({ kind: 'tls', tls: secureContextOf(material) })
  }

  /** Resolves when producers have their answers and all connections are closed. The fleet ends the thread. */
  async stop(): Promise<void> {
    this.abandon()
    if (this.worker === undefined) return
    const stopped = new Promise<void>((resolve) => (this.onStopped = resolve))
    this.post({ kind: 'stop' })
    await Promise.race([stopped, delay(stopTimeoutMs, undefined, { ref: false })])
  }

  /** The thread is not replaced any more. */
  abandon(): void {
    this.stopChecks?.()
  }

  /** Undefined: the thread did not answer in time. */
  private findConnections(search: ConnectionSearch): Promise<ConnectionsFound | undefined> {
    const id = ++this.lastSearchId
    return new Promise((resolve) => {
      const finish = (found?: ConnectionsFound): void => {
        clearTimeout(timer)
        this.searches.delete(id)
        resolve(found)
      }
      const timer = setTimeout(finish, searchTimeoutMs).unref()
      this.searches.set(id, finish)
      this.post({ kind: 'connections', id, search })
    })
  }

  private spawn(): Promise<void> {
    const { requestRingBytes, replyRingBytes, maxKafkaBufferBytes } = this.options.broker.config
    const sizes = {
      requestBytes: requestRingBytes,
      writesBatches: true,
      replyBytes: replyRingBytes,
      moreHeapBytes: 2 * maxKafkaBufferBytes,
    }
    this.silentChecks = 0
    return new Promise((resolve, reject) => {
      this.starting = { resolve, reject }
      this.worker = this.options.fleet.startFrontEnd('kafka', sizes, (channel) => this.settingsOf(channel), {
        received: (message: FromKafka) => this.receive(message),
        ended: () => this.ended(),
      })
    })
  }

  private settingsOf(channel: FrontEndChannel): KafkaSettings {
    const { broker, security, gateway } = this.options
    this.sentView = ''
    return {
      ...channel,
      config: broker.config,
      dataFolder: broker.dataFolder,
      ports: this.ports,
      maxSockets: gateway.maxSockets,
      image: broker.image().share(),
      view: this.view?.of(broker.image()),
      tokens: security.tokens?.entries,
      tls: security.tls && secureContextOf(security.tls),
    }
  }

  private ended(): void {
    this.worker = undefined
    this.onStopped?.()
    this.starting?.reject(new StreamBusError('UNKNOWN_SERVER_ERROR', 'the Kafka thread ended before it listened'))
  }

  private check(): void {
    const { log, gateway, onFatal } = this.options
    if (this.worker === undefined) {
      log.error('the Kafka thread has ended; starting a new one. Its clients connect again by themselves')
      gateway.metrics.writer.add(gateway.metrics.writer.index('streambus_kafka_restarts_total'), 1)
      this.spawn().catch((error: unknown) => onFatal(StreamBusError.from(error)))
    } else if (++this.silentChecks === fixedLimits.kafkaStuckSeconds) {
      log.error(`the Kafka thread has not answered for ${fixedLimits.kafkaStuckSeconds} seconds; ending it`)
      this.worker.kill()
    }
  }

  private receive(message: FromKafka): void {
    const { log, gateway } = this.options
    switch (message.kind) {
      case 'listening':
        return this.listening(message.ports, message.addresses)
      case 'failed':
        return this.starting?.reject(StreamBusError.fromCode(message.code, message.message, message.remedy))
      case 'question':
        return void this.answer(message.id, message.question)
      case 'log':
        return log[message.level](message.message)
      case 'audit':
        return gateway.audited(message.entry)
      case 'connections':
        return this.searches.get(message.id)?.(message.found)
      case 'stopped':
        return this.onStopped?.()
      case 'alive':
        this.silentChecks = 0
        for (const [id, { records, bytes }] of message.reads) gateway.metrics.reads.add(id, records, bytes)
        for (const [error, count] of message.refusedWrites) gateway.metrics.refusedWrite(error, count)
    }
  }

  private listening(ports: KafkaPorts, addresses: KafkaAddresses): void {
    this.ports = ports
    this.addresses = [addresses.internal, addresses.external ?? []].flat().map(addressText)
    this.options.control?.announceKafka(addresses)
    this.starting?.resolve()
  }

  private async answer(id: number, question: KafkaWorkerCall): Promise<void> {
    // Its successor uses the same ids for other questions.
    const { worker } = this
    try {
      const value = await this.valueOf(question)
      worker?.post({ kind: 'answer', id, value } satisfies ToKafka)
    } catch (error) {
      const { code, message } = StreamBusError.from(error)
      worker?.post({ kind: 'refusal', id, code, message } satisfies ToKafka)
    }
  }

  private valueOf(question: KafkaWorkerCall): Promise<Extract<ToKafka, { kind: 'answer' }>['value']> {
    const { broker, gateway } = this.options
    if (question === 'producerId') return broker.nextProducerId()
    if (question === 'quorum') return this.options.describeQuorum()
    return question.type === 'coordinate' ? gateway.coordinate(question) : broker.change(question)
  }

  private sendView(): void {
    const view = this.view!.of(this.options.broker.image())
    const text = JSON.stringify(view)
    if (text !== this.sentView) this.post({ kind: 'view', view })
    this.sentView = text
  }
}
