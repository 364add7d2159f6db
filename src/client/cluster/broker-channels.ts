/**
 * A client's connections to the brokers of its cluster, and the state that each broker last pushed.
 * Runs on: main thread of clients, browsers. Touches: its channels.
 */
import { accuserCount, Fitness, fitnessOf, type KnownBroker } from '#core/client/broker-choice.js'
import { type LeadersPush, readLeadersPush } from '#core/wire/protocol/codecs.generated.js'
import type { Connection } from '../connection.js'
import { advertisedAddress } from './advertised-address.js'
import { BrokerChannel } from './broker-channel.js'

/** The cluster as one connected broker sees it. */
export interface BrokerView extends LeadersPush, KnownBroker {
  readonly connection: Connection
  /** Undefined for the home connection. */
  readonly channel: BrokerChannel | undefined
}

const idleChannelMs = 60_000
const misdirectedChannelMs = 10_000
/**
 * The pause before each address in the search for a spare. It applies to the first too, since short programs need no
 * spare.
 */
const searchPauseMs = 200

export class BrokerChannels {
  /** The home broker's view comes first, if it is connected. */
  views: readonly BrokerView[] = []
  private readonly home: Connection
  private readonly onChange: () => void
  private readonly byUrl = new Map<string, BrokerChannel>()
  /** The advertised URLs by broker id. They are kept while no broker is connected. */
  private advertised = new Map<number, string>()
  private silentIds: readonly number[] = []
  private searchedAtMs = Date.now()

  constructor(home: Connection, onChange: () => void) {
    this.home = home
    this.onChange = onChange
  }

  get advertisedUrls(): string[] {
    return [...this.advertised.values()]
  }

  get homeView(): BrokerView | undefined {
    return this.views.find(({ channel }) => channel === undefined)
  }

  /** The connected brokers other than the home broker. */
  get spares(): BrokerView[] {
    const homeId = this.homeView?.brokerId
    return this.views.filter(({ brokerId }) => brokerId !== homeId)
  }

  /** The spares that look healthy, although their replicas may be lagging. */
  get soundSpares(): BrokerView[] {
    return this.spares.filter((spare) => fitnessOf(spare, this.views) >= Fitness.behind)
  }

  /** The broker's advertised address, provided that such an address has worked for this client. */
  directUrl(brokerId: number): string | undefined {
    const { advertised, views } = this
    const isUsable = views.some((view) => view.connection.address.url === advertised.get(view.brokerId))
    return isUsable ? advertised.get(brokerId) : undefined
  }

  /** Sets the brokers that this client is connected to but can't reach. */
  setSilent(brokerIds: readonly number[]): void {
    if (brokerIds.join() === this.silentIds.join()) return
    this.silentIds = brokerIds
    this.onChange()
  }

  /** Call this when a connection opens or closes, and after each push. */
  refresh(): void {
    const { home } = this
    const ofHome = viewOf(home, undefined, this.silentIds)
    const ofChannels = Array.from(this.byUrl.values(), (channel) => viewOf(channel.connection, channel, this.silentIds))
    this.views = [ofHome, ...ofChannels].filter((view): view is BrokerView => view?.connection.isReady === true)
    if (ofHome === undefined || !home.mayDiscover) return
    this.advertised = new Map()
    for (const broker of ofHome.brokers) {
      const address = advertisedAddress(broker, home.servers.addresses)
      if (address !== undefined) this.advertised.set(broker.brokerId, address.url)
    }
  }

  /** Returns undefined if the broker is silent or not connected yet. */
  reach(brokerId: number, nowMs: number): BrokerView | undefined {
    for (const view of this.views) if (view.brokerId === brokerId) return view.isSilent ? undefined : view
    const url = this.advertised.get(brokerId)
    if (url === undefined) return undefined
    const channel = this.channelTo(url)
    // If this channel is connected, it reached a different broker. The name may resolve to the right one by now.
    channel.closeIfOpenedBefore(nowMs - misdirectedChannelMs)
    channel.need(nowMs)
    return undefined
  }

  private channelTo(url: string): BrokerChannel {
    const channel = this.byUrl.get(url) ?? new BrokerChannel(this.home, url, this.onChange)
    this.byUrl.set(url, channel)
    return channel
  }

  tick(nowMs: number, lacksWitness: boolean): void {
    const given = this.home.servers.addresses.map(({ url }) => url)
    const urls = new Set([...this.advertisedUrls, ...given])
    if (this.home.isReady) this.keepSpares(urls, lacksWitness, nowMs)
    else for (const url of urls) this.channelTo(url).need(nowMs)
    for (const [url, channel] of this.byUrl) {
      channel.closeUnlessNeededSince(nowMs - idleChannelMs)
      if (urls.has(url) || channel.connection !== undefined) continue
      channel.close()
      this.byUrl.delete(url)
    }
  }

  private keepSpares(urls: ReadonlySet<string>, lacksWitness: boolean, nowMs: number): void {
    const { homeView } = this
    if (homeView === undefined) return
    // One broker's report against the home may be due to a broken link, so keep a second spare to decide.
    const wantedCount = lacksWitness || accuserCount(homeView.brokerId, this.views) > 0 ? 2 : 1
    const kept = this.soundSpares.slice(0, wantedCount)
    for (const { channel } of kept) channel!.need(nowMs)
    if (kept.length === wantedCount || nowMs - this.searchedAtMs < searchPauseMs) return
    this.searchedAtMs = nowMs
    const own = [this.home.address.url, this.advertised.get(homeView.brokerId)]
    const others = [...urls].filter((url) => !own.includes(url))
    // Start at a random address, so that the clients of a lost broker spread over the others.
    const first = Math.floor(Math.random() * others.length)
    for (const url of [...others.slice(first), ...others.slice(0, first)]) if (this.channelTo(url).need(nowMs)) return
  }

  close(): void {
    for (const channel of this.byUrl.values()) channel.close()
    this.byUrl.clear()
    this.advertised.clear()
  }
}

function viewOf(
  connection: Connection | undefined,
  channel: BrokerChannel | undefined,
  silentIds: readonly number[],
): BrokerView | undefined {
  const body = connection?.leaders()
  if (connection === undefined || body === undefined) return undefined
  try {
    const push = readLeadersPush(body)
    const { brokerId } = connection.hello!
    return { ...push, brokerId, isSilent: silentIds.includes(brokerId), connection, channel }
  } catch {
    // The push is only a hint. Without it, the broker is treated as standalone.
    return undefined
  }
}
