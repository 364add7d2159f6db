/**
 * The client's cluster logic. It is loaded on the first Leaders push, and is a separate file in browsers.
 * Runs on: main thread of clients, browsers. Touches: the client's connections.
 *
 * The client's main connection, its home, carries everything but record batches, which go over channels to the leaders.
 * One channel is always open, because only another broker's responses can show that the home is at fault.
 */
import { Api } from '#core/wire/protocol/codecs.generated.js'
import type { Connection } from '../connection.js'
import { Failover } from './failover.js'
import { BrokerChannels } from './broker-channels.js'
import { Routes } from './routes.js'

export class Cluster {
  readonly routes: Routes
  private readonly home: Connection
  private readonly channels: BrokerChannels
  private readonly failover: Failover
  private isTickScheduled = false

  constructor(home: Connection) {
    this.home = home
    this.channels = new BrokerChannels(home, () => this.changed())
    this.routes = new Routes(home, this.channels)
    this.failover = new Failover(home, this.channels, this.routes)
    home.addUser({
      ready: (isOtherCluster) => {
        if (isOtherCluster) this.close()
        this.changed()
      },
      lost: () => this.changed(),
      refused: () => this.close(),
      tick: (nowMs) => {
        this.channels.tick(nowMs, this.failover.lacksWitness(nowMs))
        this.routes.expire(nowMs)
        this.failover.tick(nowMs)
      },
      pushed: (api) => {
        if (api === Api.Leaders) this.changed()
      },
    })
    this.changed()
  }

  /** The URLs of all brokers that this client may try. */
  get urls(): string[] {
    return this.channels.advertisedUrls
  }

  /** The URLs of other brokers that are known to belong to this cluster and are in contact with it. */
  get spareUrls(): string[] {
    return this.channels.soundSpares.map(({ connection }) => connection.address.url)
  }

  private changed(): void {
    this.channels.refresh()
    this.routes.refresh()
    if (this.isTickScheduled) return
    this.isTickScheduled = true
    // Tick after the rest of the frame, whose responses may save a batch from being resent.
    queueMicrotask(() => {
      this.isTickScheduled = false
      if (this.home.state === 'connected' || this.home.state === 'lost') this.home.tick()
    })
  }

  flush(): void {
    for (const { connection } of this.channels.views) connection.flush()
  }

  /** Closes all channels and drops the cluster state. */
  close(): void {
    this.failover.close()
    this.channels.close()
    this.routes.expire(Number.POSITIVE_INFINITY)
  }
}
