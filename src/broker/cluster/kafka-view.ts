/**
 * What the Kafka thread is told about the cluster.
 * Runs on: main, only with kafkaPort. Touches: the peers.
 */
import { PlacementIndex } from '#core/cluster/placement/placement-index.js'
import { ListedBrokers } from '#core/cluster/reports/listed-brokers.js'
import type { ClusterView } from '#core/frontend/workers/kafka-messages.js'
import type { MetadataImage } from '#core/cluster/metadata/metadata-image.js'
import type { ClusterControl } from './cluster-control.js'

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
          // Brokers before 0.11 refuse the question. Absent brokers are then merely left out.
          () => undefined,
        )
      }
    }
    peers.onLink(queryNewPeers)
    queryNewPeers()
  }

  of(image: MetadataImage): ClusterView {
    const { control, brokerId: self } = this
    const { minority } = control.leaders
    const brokers = image.brokers.map(({ brokerId }) => ({
      brokerId,
      isUp: control.isUp(brokerId),
      kafka: control.kafkaAddressesOf(brokerId),
    }))
    const sets = (image.cluster?.sets ?? []).map(({ setId }) => control.leaders.of(setId))
    const leadsNothing = (): boolean =>
      sets.every(({ brokerId }) => brokerId !== self) && PlacementIndex.of(image).at({ brokerId: self }).length === 0
    return {
      brokers: this.listed.update(brokers, minority !== undefined, performance.now()),
      sets,
      minority,
      refusesClients: minority?.mayOthersWork === true && leadsNothing(),
    }
  }
}
