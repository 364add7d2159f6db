/**
 * The view of the cluster that the Kafka thread receives.
 * Runs on: main, only with kafkaPort. Touches: the peers.
 */
import { PlacementIndex } from '#core/cluster/placement/placement-index.js'
import { ListedBrokers } from '#core/cluster/reports/listed-brokers.js'
import type { KafkaClusterView } from '#core/frontend/workers/kafka-messages.js'
import type { MetadataImage } from '#core/cluster/metadata/metadata-image.js'
import type { ClusterControl } from './cluster-control.js'
import { clusterViewOf } from './cluster-view.js'

const subject = 'kafkaAddresses'
const maxAsked = 3
const callTimeoutMs = 5000

export class KafkaView {
  private readonly listed = new ListedBrokers()
  private readonly brokerId: number
  private readonly control: ClusterControl

  /** A broker that has just started asks the first brokers that it reaches for the addresses of absent ones. */
  constructor(brokerId: number, control: ClusterControl) {
    const { peers } = control
    this.brokerId = brokerId
    this.control = control
    peers.handle(subject, () => this.listed.known(performance.now()))
    const asked = new Set<number>()
    const queryNewPeers = (): void => {
      for (const { brokerId: other, isUp } of peers.links()) {
        if (!isUp || asked.has(other) || asked.size >= maxAsked) continue
        asked.add(other)
        peers.ask(other, subject, {}, callTimeoutMs).then(
          (known) => this.listed.inherit(known, performance.now()),
          // Without an answer, absent brokers are merely left out.
          () => undefined,
        )
      }
    }
    peers.onLink(queryNewPeers)
    queryNewPeers()
  }

  of(image: MetadataImage): KafkaClusterView {
    const { control, brokerId: self } = this
    const { brokers: known, sets, minority, isAccessStale } = clusterViewOf(control, image)
    const brokers = known.map((broker) => ({ ...broker, kafka: control.kafkaAddressesOf(broker.brokerId) }))
    const leadsNothing = (): boolean =>
      sets.every(({ brokerId }) => brokerId !== self) && PlacementIndex.of(image).at({ brokerId: self }).length === 0
    return {
      brokers: this.listed.update(brokers, minority !== undefined, performance.now()),
      sets,
      minority,
      isAccessStale,
      refusesClients: minority?.mayOthersWork === true && leadsNothing(),
    }
  }
}
