/**
 * Compares what brokers and clients believe with what is true, after every step.
 * Runs on: the process that simulates.
 */
import type { CutBroker } from './cut-broker.js'
import type { CutClient } from './cut-client.js'
import { clientHost, type CutNetwork } from './cut-network.js'

/** How long something may be wrong without a break. */
const limitsMs = { unaware: 1700, starting: 2500, link: 3000, address: 3000, client: 3000 }
/** An absent broker is listed at least and at most this long. */
const listedMs = { least: 25_000, most: 35_000 }

export class CutJudge {
  private readonly network: CutNetwork
  /** By complaint. */
  private sinceMs = new Map<string, number>()
  private earlier = new Map<string, number>()
  /** For each process: when it last saw each other broker. */
  private readonly seenMs = new WeakMap<CutBroker, Map<number, number>>()
  private readonly cutOff = new WeakSet<CutBroker>()
  private readonly resumedMs = new WeakMap<CutBroker, number>()
  alarms = 0

  constructor(network: CutNetwork) {
    this.network = network
  }

  /** The faults have changed, so everybody gets time to find out again. */
  restartClocks(): void {
    this.sinceMs.clear()
  }

  /** Throws at the first rule that is broken. `hadMajority`: its network and its peers have been sound all round. */
  check(brokers: readonly CutBroker[], clients: readonly CutClient[], hadMajority: (id: number) => boolean): void {
    const { network } = this
    this.earlier = this.sinceMs
    this.sinceMs = new Map()
    const working: number[] = []
    for (const broker of brokers) {
      if (!network.runs(broker.id)) {
        this.resumedMs.delete(broker)
        continue
      }
      const reach = network.reachOf(broker.id)
      if (network.isMajority(reach) && !network.hasWrongNames) working.push(broker.id)
      this.checkVerdict(broker, reach, hadMajority(broker.id))
      this.checkLinks(broker, reach)
      this.checkListing(broker)
    }
    const usable = working.filter((id) => network.works(clientHost, id))
    for (const [index, { homeId }] of clients.entries()) {
      if (usable.length === 0 || usable.includes(homeId)) continue
      const isStarting = network.nowMs - (this.resumedMs.get(brokers[homeId]!) ?? 0) < limitsMs.starting
      const why = network.works(clientHost, homeId) ? 'has no majority' : "it can't reach"
      if (!isStarting) this.tolerate(limitsMs.client, `client ${index} stays at broker ${homeId}, which ${why}`)
    }
  }

  private checkVerdict(broker: CutBroker, reach: readonly number[], hadMajority: boolean): void {
    const { network } = this
    const { id, watch, push } = broker
    if (!this.resumedMs.has(broker)) this.resumedMs.set(broker, network.nowMs)
    if (watch.minority === undefined) {
      this.cutOff.delete(broker)
      if (network.isMajority(reach) || network.nowMs - this.resumedMs.get(broker)! < limitsMs.starting) return
      return this.tolerate(limitsMs.unaware, `broker ${id} doesn't know that it has no majority`)
    }
    if (!this.cutOff.has(broker)) {
      if (hadMajority) throw new Error(`broker ${id} raises a false alarm`)
      this.cutOff.add(broker)
      this.alarms++
    }
    if (network.isMajority(reach) && !network.hasWrongNames) {
      this.tolerate(limitsMs.link, `broker ${id} doesn't notice its majority`)
    }
    if (push!.isInSync || !push!.unreachable.includes(id)) throw new Error(`broker ${id} is cut off, and keeps clients`)
    const blamed = push!.unreachable.find((other) => !broker.isUp(other))
    if (blamed !== undefined) throw new Error(`broker ${id} is cut off, and warns clients of broker ${blamed}`)
  }

  private checkLinks({ id, links }: CutBroker, reach: readonly number[]): void {
    const { network } = this
    if (network.hasWrongNames) return
    for (const [other, link] of links) {
      if (network.works(id, other)) {
        if (link.healthVia() !== 'good') this.tolerate(limitsMs.address, `broker ${id} has given up broker ${other}`)
      } else if (reach.includes(other) && !link.isUp) {
        this.tolerate(limitsMs.link, `a broken link keeps broker ${id} from broker ${other}`)
      }
    }
  }

  private checkListing(broker: CutBroker): void {
    const { nowMs, ids } = this.network
    const seen = this.seenMs.get(broker) ?? new Map<number, number>()
    this.seenMs.set(broker, seen)
    for (const other of ids.filter(broker.isUp)) seen.set(other, nowMs)
    for (const [other, seenMs] of seen) {
      const [awayMs, isCutOff] = [nowMs - seenMs, broker.watch.minority !== undefined]
      const isListed = broker.listed.includes(other)
      if (isListed ? awayMs <= listedMs.most || isCutOff : awayMs >= listedMs.least && !isCutOff) continue
      const what = isListed ? 'still has' : 'lacks'
      throw new Error(`the Metadata of broker ${broker.id} ${what} broker ${other}, which is away for ${awayMs} ms`)
    }
  }

  private tolerate(limitMs: number, complaint: string): void {
    const sinceMs = this.earlier.get(complaint) ?? this.network.nowMs
    this.sinceMs.set(complaint, sinceMs)
    if (this.network.nowMs - sinceMs > limitMs) throw new Error(`${complaint}, after ${limitMs} ms`)
  }
}
