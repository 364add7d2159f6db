/**
 * Abandons brokers that are gone, silent, or cut off from the others: closes their channels and moves the home
 * connection.
 * Runs on: main thread of clients, browsers. Touches: the client's connections.
 */
import { BrokerChoice } from '#core/client/broker-choice.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { Connection } from '../connection.js'
import type { BrokerChannels } from './broker-channels.js'
import { Liveness } from './liveness.js'
import type { Routes } from './routes.js'

/** The client and its Cluster always use the connection. All other users are producers and consumers. */
const standingUsers = 2
/** Prevents a tight loop on a broker that responds on its channel but accepts no new connection. */
const pauseAfterMoveMs = 100

export class Failover {
  private readonly home: Connection
  private readonly channels: BrokerChannels
  private readonly routes: Routes
  private readonly liveness: Liveness
  private readonly choice = new BrokerChoice()
  private movedTo: Connection['address'] | undefined
  private movedAtMs = 0

  constructor(home: Connection, channels: BrokerChannels, routes: Routes) {
    this.home = home
    this.channels = channels
    this.routes = routes
    // Defer the review until the frame that carried the response has been processed.
    this.liveness = new Liveness(home, channels, () => queueMicrotask(() => this.review(Date.now())))
  }

  lacksWitness(nowMs: number): boolean {
    return this.liveness.lacksWitness(nowMs)
  }

  tick(nowMs: number): void {
    this.liveness.tick(nowMs, this.choice.targetId)
    for (const { isSilent, channel, connection } of this.channels.views) {
      if (isSilent && !this.routes.hasUnsafeBatches(connection)) channel?.close()
    }
    this.review(nowMs)
  }

  private review(nowMs: number): void {
    const { home, channels, liveness } = this
    if (home.isReady || home.address !== this.movedTo) this.choice.targetId = undefined
    // A broker that pushes nothing is treated as standalone.
    if (home.isReady ? channels.homeView === undefined : home.state !== 'lost') return
    if (Math.abs(nowMs - this.movedAtMs) < pauseAfterMoveMs) return
    const choice = this.choice.step(nowMs, {
      home: channels.homeView,
      spares: channels.spares,
      needsRecords: home.userCount > standingUsers,
      hasUnsafeBatches: this.routes.hasUnsafeBatches(home),
      aliveAtMs: (spare) => liveness.aliveAtMs(spare),
    })
    if (choice.kind === 'ping') for (const spare of choice.spares) liveness.ping(spare, nowMs)
    if (choice.kind !== 'move') return
    const reason = new StreamBusError('NETWORK_EXCEPTION', `the broker at ${home.address.text} ${choice.reason}`)
    this.movedTo = choice.to.connection.address
    this.movedAtMs = nowMs
    home.moveTo(this.movedTo, reason)
  }

  close(): void {
    this.liveness.close()
  }
}
