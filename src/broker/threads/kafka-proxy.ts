/**
 * The main thread's proxy for one Kafka worker: its ports, its memory, and the addresses announced to other brokers.
 * Runs on: main, only with kafkaPort. Touches: the worker, through FrontEndProxy.
 */
import { type BrokerConfig, readBlockCount } from '#core/base/config/broker-config.js'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import type { EventLoop } from '#core/frontend/event-loop.js'
import { addressText } from '#core/frontend/workers/advertised.js'
import type { FrontEndSettings } from '#core/frontend/workers/front-end-messages.js'
import type {
  KafkaClusterView,
  KafkaListening,
  KafkaPorts,
  KafkaSettings,
} from '#core/frontend/workers/kafka-messages.js'
import { ThreadBoard } from '#core/frontend/workers/thread-board.js'
import type { KafkaView } from '../cluster/kafka-view.js'
import { networkThreadsOf } from '../config/shard-count.js'
import { loadDuplicate } from '../process/duplicate-descriptor.js'
import { type FrontEndHost, FrontEndProxy } from './front-end-proxy.js'
import type { FrontEndRings } from './front-end-workers.js'

/** What the proxies of all Kafka workers share. */
export interface KafkaListener {
  readonly board: ThreadBoard
  /** By thread. Each proxy adds itself. */
  readonly proxies: KafkaProxy[]
  ports: KafkaPorts
}

export function kafkaListenerOf(config: BrokerConfig): KafkaListener {
  const { kafkaPort, kafkaExternalPort } = config
  const wanted = networkThreadsOf(config)
  const board = ThreadBoard.create(wanted > 1 && loadDuplicate() !== undefined ? wanted : 1)
  return { board, proxies: [], ports: { internal: kafkaPort, external: kafkaExternalPort } }
}

export class KafkaProxy extends FrontEndProxy<KafkaListening> {
  /** Where clients are sent, as HOST:PORT. The external address comes second. */
  addresses: readonly string[] = []
  private readonly listener: KafkaListener
  private readonly thread: number
  private view: KafkaView | undefined

  /** Tests pass `every` in place of the timer that checks the thread. */
  constructor(host: FrontEndHost, listener: KafkaListener, every?: EventLoop['every']) {
    const { proxies: siblings } = listener
    super(host, { name: 'Kafka', file: 'kafka', stuckSeconds: fixedLimits.stuckThreadSeconds, every, siblings })
    this.listener = listener
    this.thread = siblings.push(this) - 1
  }

  /** Throws ADDRESS_IN_USE, INVALID_CONFIG. */
  override async start(): Promise<void> {
    const { broker, control } = this.host
    if (control !== undefined) {
      const { KafkaView } = await import('../cluster/kafka-view.js')
      this.view = new KafkaView(broker.brokerId, control)
    }
    await super.start()
  }

  protected rings(): FrontEndRings {
    const { requestRingBytes, replyRingBytes, maxKafkaBufferBytes } = this.host.broker.config
    return {
      requestBytes: requestRingBytes,
      writesBatches: true,
      readBlockCount,
      replyBytes: replyRingBytes,
      moreHeapBytes: 2 * maxKafkaBufferBytes,
    }
  }

  protected override settingsOf(common: FrontEndSettings): FrontEndSettings & Omit<KafkaSettings, 'view'> {
    const { ports, board } = this.listener
    return { ...common, ports, thread: this.thread, threadCount: board.threadCount, board: board.memory }
  }

  protected override viewOf(): KafkaClusterView {
    return this.view!.of(this.host.broker.image())
  }

  protected override onListening({ ports, addresses }: KafkaListening): void {
    if (this.thread > 0) return
    this.listener.ports = ports
    this.addresses = [addresses.internal, addresses.external ?? []].flat().map(addressText)
    this.host.control?.announceKafka(addresses)
  }

  protected override onEnded(): void {
    this.listener.board.clear(this.thread)
  }

  protected override onRestart(): void {
    const { writer } = this.host.gateway.metrics
    writer.add(writer.index('streambus_kafka_restarts_total'), 1)
  }
}
