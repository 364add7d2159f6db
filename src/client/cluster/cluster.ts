/**
 * What a client does in a cluster. It is loaded with the first push Leaders; in browsers it is a file of its own.
 * Runs on: main thread of clients, browsers. Touches: the client's connections.
 *
 * The client's own connection, its home, carries everything but record batches. Those go over lines to the leaders. One
 * line is always open, because only another broker's answers can show that the fault is the home's.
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

  /** Of all brokers that this client may try. */
  get urls(): string[] {
    return this.channels.advertisedUrls
  }

  /** Of other brokers that have proved to belong to this cluster, and are in touch with it. */
  get spareUrls(): string[] {
    return this.channels.soundSpares.map(({ connection }) => connection.address.url)
  }

  private changed(): void {
    this.channels.refresh()
    this.routes.refresh()
    if (this.isTickScheduled) return
    this.isTickScheduled = true
    // After the rest of the frame, whose answers may spare a batch its second sending.
    queueMicrotask(() => {
      this.isTickScheduled = false
      if (this.home.state === 'connected' || this.home.state === 'lost') this.home.tick()
    })
  }

  flush(): void {
    for (const { connection } of this.channels.views) connection.flush()
  }

  /** Closes all lines, and forgets the cluster. */
  close(): void {
    this.failover.close()
    this.channels.close()
    this.routes.expire(Number.POSITIVE_INFINITY)
  }
}
