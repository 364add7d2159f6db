/**
 * A clock for the time between a connection's requests. It stops while the next request is delayed on its way in, so
 * that requests sent together never seem far apart.
 * Runs on: Kafka worker. Touches: nothing.
 */
export class RequestClock {
  private readonly steadyMs: () => number
  private skippedMs = 0
  private stoppedAtMs: number | undefined

  constructor(steadyMs = () => performance.now()) {
    this.steadyMs = steadyMs
  }

  readonly nowMs = (): number => (this.stoppedAtMs ?? this.steadyMs()) - this.skippedMs

  stop(): void {
    this.stoppedAtMs ??= this.steadyMs()
  }

  run(): void {
    if (this.stoppedAtMs === undefined) return
    this.skippedMs += this.steadyMs() - this.stoppedAtMs
    this.stoppedAtMs = undefined
  }
}
