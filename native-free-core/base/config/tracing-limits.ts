/**
 * Limits on what tracing holds and how long it waits. docs/reference/limits.md explains each.
 * Runs on: every thread. Touches: constants only.
 */
export const tracingLimits = {
  /** The longest `traceparent` or `tracestate` that the broker reads or copies. */
  headerBytes: 512,
  waitingSpans: 16_384,
  flushMs: 3000,
} as const
