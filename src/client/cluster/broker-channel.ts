/**
 * One address at which a broker of the cluster may listen, and the connection to it while it is needed.
 * Runs on: main thread of clients, browsers. Touches: its connection.
 */
import { backoffMs, reconnectBackoff } from '#core/client/backoff.js'
import { Api } from '#core/wire/protocol/codecs.generated.js'
import type { Connection } from '../connection.js'

/** The backoff for an address that has never worked. Behind a proxy, none of them does. */
const hopelessBackoff = { firstMs: 200, maxMs: 30_000 }

export class BrokerChannel {
  /** Set only while the connection is ready and belongs to the home connection's cluster. */
  connection: Connection | undefined
  private readonly home: Connection
  private readonly url: string
  private readonly onChange: () => void
  private opening: AbortController | undefined
  private failureCount = 0
  private failedAtMs = 0
  private neededAtMs = 0
  private openedAtMs = 0
  private hasWorked = false
  private readonly jitter = Math.random()

  constructor(home: Connection, url: string, onChange: () => void) {
    this.home = home
    this.url = url
    this.onChange = onChange
  }

  /**
   * Keeps the connection open, or opens it unless an attempt has just failed. Returns whether it started an attempt.
   */
  need(nowMs: number): boolean {
    this.neededAtMs = nowMs
    if (this.connection !== undefined || this.opening !== undefined) return false
    const backoff = this.hasWorked || !this.home.isReady ? reconnectBackoff : hopelessBackoff
    if (nowMs - this.failedAtMs < backoffMs(this.failureCount, backoff, this.jitter)) return false
    this.opening = new AbortController()
    void this.open(this.opening.signal)
    return true
  }

  /** Never rejects. If this address doesn't work, the home broker forwards the batches. */
  private async open(signal: AbortSignal): Promise<void> {
    const connection = await this.home.openAnother(this.url, signal).catch(() => undefined)
    this.opening = undefined
    if (signal.aborted || !connection?.isReady || connection.hello!.clusterId !== this.home.hello!.clusterId) {
      this.failureCount++
      this.failedAtMs = Date.now()
      return connection?.close()
    }
    this.connection = connection
    this.openedAtMs = Date.now()
    this.hasWorked = true
    this.failureCount = 0
    connection.addUser({
      ready: () => {},
      // The connection must not reconnect automatically, because another cluster might answer.
      lost: () => {
        this.failedAtMs = Date.now()
        this.close()
      },
      refused: () => {},
      tick: () => {},
      pushed: (api) => {
        if (api === Api.Leaders) this.onChange()
      },
    })
    this.onChange()
  }

  closeUnlessNeededSince(timeMs: number): void {
    if (this.neededAtMs < timeMs) this.close()
  }

  /** Leaves the connection open while responses are outstanding. */
  closeIfOpenedBefore(timeMs: number): void {
    if (this.openedAtMs < timeMs && this.connection?.isWaiting === false) this.close()
  }

  close(): void {
    const { connection } = this
    this.opening?.abort()
    if (connection === undefined) return
    this.connection = undefined
    connection.close()
    this.onChange()
  }
}
