/**
 * Finds the connected brokers that this client can't reach. It sends the pings and probes that `SilenceWatch` asks for.
 * Runs on: main thread of clients, browsers. Touches: the client's connections, and up to two more for each probe.
 */
import { accuserCount } from '#core/client/broker-choice.js'
import { type Expectation, rareAfterMs, SilenceWatch } from '#core/client/silence-watch.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { Api } from '#core/wire/protocol/codecs.generated.js'
import type { Connection } from '../connection.js'
import type { BrokerView, BrokerChannels } from './broker-channels.js'

interface Watched {
  readonly watch: SilenceWatch
  probe: AbortController | undefined
}

interface Pulse {
  /** The connection's frame count at the last tick. */
  frameCount: number
  isPinging: boolean
  /** The send time of the last ping that was answered. */
  aliveAtMs: number
}

export class Liveness {
  private readonly home: Connection
  private readonly channels: BrokerChannels
  private readonly onAnswer: () => void
  /** Keyed by broker id, because the home and a channel may lead to the same broker and fall silent together. */
  private readonly watched = new Map<number, Watched>()
  private readonly pulses = new WeakMap<Connection, Pulse>()
  private deliveryCount = 0
  private deliveredAtMs = 0

  constructor(home: Connection, channels: BrokerChannels, onAnswer: () => void) {
    this.home = home
    this.channels = channels
    this.onAnswer = onAnswer
  }

  /** `targetId` is the broker that the home connection is moving to, if any. */
  tick(nowMs: number, targetId: number | undefined): void {
    const { home, channels, watched } = this
    if (home.deliveryCount !== this.deliveryCount) this.deliveredAtMs = nowMs
    this.deliveryCount = home.deliveryCount
    const brokerIds = new Set(channels.views.map(({ brokerId }) => brokerId))
    for (const brokerId of watched.keys()) if (!brokerIds.has(brokerId)) this.forget(brokerId)
    for (const brokerId of brokerIds) this.step(brokerId, brokerId === targetId, nowMs)
    channels.setSilent([...brokerIds].filter((brokerId) => watched.get(brokerId)?.watch.state === 'unreachable'))
  }

  lacksWitness(nowMs: number): boolean {
    return [...this.watched.values()].some(({ watch }) => watch.lacksWitness(nowMs))
  }

  aliveAtMs({ connection }: BrokerView): number {
    return this.pulseOf(connection).aliveAtMs
  }

  private step(brokerId: number, isTarget: boolean, nowMs: number): void {
    const { views } = this.channels
    const own = views.filter((view) => view.brokerId === brokerId)
    const watched = this.watched.get(brokerId) ?? { watch: new SilenceWatch(nowMs), probe: undefined }
    this.watched.set(brokerId, watched)
    const action = watched.watch.step(nowMs, {
      hasHeard: own.filter(({ connection }) => this.takeHasReceived(connection)).length > 0,
      expects: isTarget ? 'an answer' : this.expectationOf(own, nowMs),
      isAccused: accuserCount(brokerId, views) > 0,
    })
    if (!watched.watch.isProbing) watched.probe?.abort()
    if (action === 'ping') for (const view of own) this.ping(view, nowMs)
    if (action === 'probe') void this.probe(own[0]!, watched)
    if (watched.watch.needsWitness(nowMs)) for (const view of views) if (!own.includes(view)) this.ping(view, nowMs)
  }

  private takeHasReceived(connection: Connection): boolean {
    const pulse = this.pulseOf(connection)
    const hasHeard = pulse.frameCount !== connection.frameCount
    pulse.frameCount = connection.frameCount
    return hasHeard
  }

  private expectationOf(own: readonly BrokerView[], nowMs: number): Expectation {
    if (own.some(({ connection }) => connection.isWaiting)) return 'an answer'
    if (!own.some(({ connection }) => connection.isSubscribed)) return 'nothing'
    return nowMs - this.deliveredAtMs < rareAfterMs ? 'records' : 'rare records'
  }

  private pulseOf(connection: Connection): Pulse {
    const pulse = this.pulses.get(connection) ?? { frameCount: -1, isPinging: false, aliveAtMs: 0 }
    this.pulses.set(connection, pulse)
    return pulse
  }

  /** Does nothing while the previous ping is unanswered. */
  ping({ connection, brokerId }: BrokerView, nowMs: number): void {
    const pulse = this.pulseOf(connection)
    if (pulse.isPinging || !connection.isReady) return
    pulse.isPinging = true
    connection.start(Api.Ping, () => {}, {
      succeeded: () => {
        pulse.isPinging = false
        pulse.aliveAtMs = nowMs
        for (const [id, { watch }] of this.watched) if (id !== brokerId) watch.witnessAnswered(brokerId)
        this.onAnswer()
      },
      // The connection has ended, and reports that itself.
      failed: () => void (pulse.isPinging = false),
    })
  }

  /** Never rejects. */
  private async probe({ connection, brokerId }: BrokerView, watched: Watched): Promise<void> {
    const { watch } = watched
    watched.probe = new AbortController()
    const { signal } = watched.probe
    // Without a token, this broker can't be probed, and no other broker could be used either.
    const credentials = await this.home.credentials().catch(() => undefined)
    if (signal.aborted) return
    if (credentials === undefined) return watch.probeSucceeded(Date.now())
    watch.probeBegan(Date.now())
    // The address in use may be a load balancer's, and this client may be unable to reach the advertised one.
    const bestUrl = this.channels.directUrl(brokerId) ?? connection.address.url
    const tryAt = async (url: string): Promise<void> => {
      // A response from another broker is no evidence against this one, so only a better address can overrule it.
      let isExcused = url === bestUrl
      try {
        const probe = await this.home.openAnother(url, signal, credentials)
        isExcused ||= probe.hello!.brokerId === brokerId
        probe.close()
      } catch (error) {
        isExcused &&= StreamBusError.is(error) && error.name === 'TOO_MANY_CONNECTIONS'
      }
      if (isExcused && !signal.aborted) watch.probeSucceeded(Date.now())
    }
    for (const url of new Set([bestUrl, connection.address.url])) void tryAt(url)
  }

  private forget(brokerId: number): void {
    this.watched.get(brokerId)!.probe?.abort()
    this.watched.delete(brokerId)
  }

  close(): void {
    for (const brokerId of this.watched.keys()) this.forget(brokerId)
  }
}
