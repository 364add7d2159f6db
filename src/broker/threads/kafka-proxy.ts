/**
 * The main thread's proxy for the Kafka worker: its ports, its memory, and the addresses announced to other brokers.
 * Runs on: main, only with kafkaPort. Touches: the worker, through FrontEndProxy.
 */
import { readBlockCount } from '#core/base/config/broker-config.js'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import type { EventLoop } from '#core/frontend/event-loop.js'
import { addressText } from '#core/frontend/workers/advertised.js'
import type { FrontEndSettings } from '#core/frontend/workers/front-end-messages.js'
import type { KafkaClusterView, KafkaListening, KafkaPorts } from '#core/frontend/workers/kafka-messages.js'
import type { KafkaView } from '../cluster/kafka-view.js'
import { type FrontEndHost, FrontEndProxy } from './front-end-proxy.js'
import type { FrontEndRings } from './front-end-workers.js'

export class KafkaProxy extends FrontEndProxy<KafkaListening> {
  /** Where clients are sent, as HOST:PORT. The external address comes second. */
  addresses: readonly string[] = []
  private ports: KafkaPorts
  private view: KafkaView | undefined

  /** Tests pass `every` in place of the timer that checks the thread. */
  constructor(host: FrontEndHost, every?: EventLoop['every']) {
    super(host, { name: 'Kafka', file: 'kafka', stuckSeconds: fixedLimits.kafkaStuckSeconds, every })
    const { kafkaPort, kafkaExternalPort } = host.broker.config
    this.ports = { internal: kafkaPort, external: kafkaExternalPort }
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

  protected settingsOf(common: FrontEndSettings): FrontEndSettings & { readonly ports: KafkaPorts } {
    return { ...common, ports: this.ports }
  }

  protected override viewOf(): KafkaClusterView {
    return this.view!.of(this.host.broker.image())
  }

  protected onListening({ ports, addresses }: KafkaListening): void {
    this.ports = ports
    this.addresses = [addresses.internal, addresses.external ?? []].flat().map(addressText)
    this.host.control?.announceKafka(addresses)
  }

  protected onRestart(): void {
    const { writer } = this.host.gateway.metrics
    writer.add(writer.index('streambus_kafka_restarts_total'), 1)
  }
}
