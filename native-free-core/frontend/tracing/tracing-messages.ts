/**
 * What front ends report about sampled records, and what main and the tracing worker send each other.
 * Runs on: front-end threads, tracing worker. Touches: types only.
 */

/** The facts of one `store` span. The worker gets a list of them, and answers with an ExportResult. */
export interface StoreSpan {
  readonly traceParent: string
  readonly traceState: string
  readonly topic: string
  readonly partition: number
  /** Undefined after an error. */
  readonly offset: number | undefined
  readonly error: string | undefined
  /** Milliseconds since 1970, with a fraction. */
  readonly startMs: number
  readonly endMs: number
}

export interface ExportResult {
  /** Undefined if the collector took the spans. It holds no text from the collector, which might repeat a secret. */
  readonly failure: string | undefined
}

/** The worker's `workerData`. */
export interface TracingSettings {
  readonly url: string
  readonly instanceId: string
}
