/**
 * Sends the Leaders push to each new connection, and to all whenever it changes. It is encoded once for all of them.
 * Runs on: main. Touches: a timer, connections.
 */
import { ByteWriter } from '#core/base/bytes/byte-writer.js'
import type { Leaders } from '#core/cluster/reports/leaders.js'
import type { ClusterAccess } from '#core/frontend/cluster-access.js'
import { leadersPushOf } from '#core/frontend/requests/partition-leaders.js'
import { writeLeadersPush } from '#core/wire/protocol/codecs.generated.js'

export interface LeaderWatcher {
  sendLeaders(body: Uint8Array): void
  flush(): void
}

/** Changes that the leader table announces are pushed at once. Other changes wait for the next poll. */
const lookIntervalMs = 1000

export class LeaderPushes {
  private readonly cluster: Pick<ClusterAccess, 'brokerId' | 'image'>
  private readonly leaders: Leaders
  private readonly watchers = new Map<object, LeaderWatcher>()
  private readonly writer = new ByteWriter()
  private body: Uint8Array = new Uint8Array(0)
  private timer: NodeJS.Timeout | undefined

  constructor(cluster: LeaderPushes['cluster'], leaders: Leaders) {
    this.cluster = cluster
    this.leaders = leaders
    leaders.onChange(() => this.pushIfChanged())
  }

  add(watcher: LeaderWatcher): void {
    if (this.watchers.has(watcher)) return
    this.pushIfChanged()
    this.watchers.set(watcher, watcher)
    watcher.sendLeaders(this.body)
    this.timer ??= setInterval(() => this.pushIfChanged(), lookIntervalMs).unref()
  }

  /** Accepts any closed connection, whether or not it was added. */
  delete(connection: object): void {
    this.watchers.delete(connection)
    if (this.watchers.size > 0) return
    clearInterval(this.timer)
    this.timer = undefined
  }

  private pushIfChanged(): void {
    const { writer, cluster } = this
    writeLeadersPush(writer.reset(), leadersPushOf(cluster.image(), this.leaders, cluster.brokerId))
    if (Buffer.compare(writer.written(), this.body) === 0) return
    this.body = writer.copy()
    for (const watcher of this.watchers.values()) {
      watcher.sendLeaders(this.body)
      watcher.flush()
    }
  }
}
