/**
 * The counters of the HTTP API.
 * Runs on: front-end threads. Touches: their counters.
 */
import type { MetricsWriter } from '#core/threads/metrics/shared-metrics.js'

export type CallMetrics = Pick<HttpMetrics, keyof HttpMetrics>

export class HttpMetrics {
  private readonly writer: MetricsWriter
  private readonly at

  constructor(writer: MetricsWriter) {
    this.writer = writer
    this.at = {
      answers: writer.index('streambus_http_answers_total'),
      open: writer.index('streambus_http_open_requests'),
      stalled: writer.index('streambus_http_stalled_requests_total'),
      writes: writer.index('streambus_http_write_duration_seconds'),
    }
  }

  answered(status: number): void {
    this.writer.add(this.at.answers + Math.floor(status / 100) - 2, 1)
  }

  setOpen(count: number): void {
    this.writer.set(this.at.open, count)
  }

  stalled(): void {
    this.writer.add(this.at.stalled, 1)
  }

  wrote(durationMs: number): void {
    this.writer.observe(this.at.writes, durationMs / 1000)
  }
}
