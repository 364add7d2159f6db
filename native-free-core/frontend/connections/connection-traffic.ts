/**
 * What one connection has sent and received, and how much a second.
 * Runs on: front-end threads. Touches: nothing.
 */
export interface TrafficRates {
  readonly sentPerS: number
  readonly sentBytesPerS: number
  readonly writtenPerS: number
  readonly writtenBytesPerS: number
}

const minSpanMs = 900
const maxSpanMs = 20_000

export class ConnectionTraffic {
  /** Records to the client. */
  sentRecords = 0
  sentBytes = 0
  /** Records from the client, according to its batch headers. */
  writtenRecords = 0
  receivedBytes = 0
  private lookedMs: number
  private readonly before = { sentRecords: 0, sentBytes: 0, writtenRecords: 0, receivedBytes: 0 }
  private rates: TrafficRates = { sentPerS: 0, sentBytesPerS: 0, writtenPerS: 0, writtenBytesPerS: 0 }

  constructor(nowMs: number) {
    this.lookedMs = nowMs
  }

  /** Call this regularly, so that the next sample covers the last few seconds, not hours. */
  refresh(nowMs: number): void {
    if (nowMs - this.lookedMs >= maxSpanMs) this.look(nowMs)
  }

  /** Returns the rates since the last sample, or the previous rates if that was less than about a second ago. */
  look(nowMs: number): TrafficRates {
    const spanMs = nowMs - this.lookedMs
    if (spanMs < minSpanMs) return this.rates
    const { before, sentRecords, sentBytes, writtenRecords, receivedBytes } = this
    this.rates = {
      sentPerS: ((sentRecords - before.sentRecords) * 1000) / spanMs,
      sentBytesPerS: ((sentBytes - before.sentBytes) * 1000) / spanMs,
      writtenPerS: ((writtenRecords - before.writtenRecords) * 1000) / spanMs,
      writtenBytesPerS: ((receivedBytes - before.receivedBytes) * 1000) / spanMs,
    }
    this.lookedMs = nowMs
    before.sentRecords = sentRecords
    before.sentBytes = sentBytes
    before.writtenRecords = writtenRecords
    before.receivedBytes = receivedBytes
    return this.rates
  }
}
