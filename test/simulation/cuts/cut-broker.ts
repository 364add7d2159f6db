/**
 * One process of a broker in a history of cuts: its links, its verdict on its majority, and what it tells clients.
 * Runs on: the process that simulates.
 */
import type { Leaders } from '#core/cluster/reports/leaders.js'
import { MajorityWatch } from '#core/cluster/reports/majority-watch.js'
import { leadersPushOf } from '#core/frontend/requests/partition-leaders.js'
import { ListedBrokers } from '#core/cluster/reports/listed-brokers.js'
import type { MetadataImage } from '#core/cluster/metadata/metadata-image.js'
import type { LeadersPush } from '#core/wire/protocol/codecs.generated.js'
import { CutLink, type LinkOwner } from './cut-link.js'
import { type CutNetwork, stepMs } from './cut-network.js'

const graceMs = 300
const linkTickMs = 200

export class CutBroker implements LinkOwner {
  readonly id: number
  readonly network: CutNetwork
  readonly linkOf: LinkOwner['linkOf']
  readonly links = new Map<number, CutLink>()
  readonly watch = new MajorityWatch(graceMs)
  linkClockMs = 0
  /** The brokers in Kafka's Metadata. */
  listed: readonly number[] = []
  /** Undefined before its first step. */
  push: LeadersPush | undefined
  private readonly kafkaBrokers = new ListedBrokers()

  constructor(id: number, network: CutNetwork, linkOf: LinkOwner['linkOf']) {
    this.id = id
    this.network = network
    this.linkOf = linkOf
    for (const other of network.ids) if (other !== id) this.links.set(other, new CutLink(this, other))
  }

  readonly isUp = (id: number): boolean => this.links.get(id)?.isUp ?? true

  step(): void {
    const { ids: brokers, voters, nowMs } = this.network
    const { links, watch, isUp } = this
    this.linkClockMs += stepMs
    if (this.linkClockMs % linkTickMs === 0) for (const link of links.values()) link.tick()
    const stopped = brokers.filter((id) => links.get(id)?.plan.fault === 'not running')
    watch.observe({ brokers, voters, reached: brokers.filter(isUp), stopped }, nowMs)
    const { minority } = watch
    const infos = brokers.map((brokerId) => ({ brokerId, host: `broker-${brokerId}`, port: 9400 }))
    const reports = infos.map(({ brokerId, host }) => ({
      brokerId,
      isUp: isUp(brokerId),
      kafka: isUp(brokerId) ? { internal: { host, port: 9092 } } : undefined,
    }))
    this.listed = this.kafkaBrokers.update(reports, minority !== undefined, nowMs).map(({ brokerId }) => brokerId)
    const leaders: Leaders = { minority, isUp, of: () => ({ brokerId: -1, term: 0, inSync: [] }), onChange: () => {} }
    // Without replica sets, the push reads nothing else of an image.
    this.push = leadersPushOf({ brokers: infos } as unknown as MetadataImage, leaders, this.id)
  }

  /** The system closes the sockets of a process that ends. */
  end(): void {
    for (const link of this.links.values()) link.close()
  }
}
