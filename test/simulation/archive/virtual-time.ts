/**
 * The clock and the randomness of one history. Time moves only when no promise can continue.
 * Runs on: the process that simulates.
 */
import { setImmediate } from 'node:timers/promises'
import { type Uuid, uuidFromRandom } from '#core/base/bytes/uuid.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { Random } from '../../../bench/support/random.js'

/** Node.js runs a tick that a promise has queued only when no other promise can continue. */
const settled = () => new Promise((resolve) => process.nextTick(resolve))

export class VirtualTime {
  readonly random: Random
  readonly counts: Record<string, number> = {}
  readonly events: string[] = []
  nowMs = 0
  hasFaults = true
  /** The judge's reads. They take no virtual time, and nothing else runs meanwhile. */
  readonly checks: (() => Promise<void>)[] = []
  private failure: unknown
  /** By the millisecond at which they are due. */
  private readonly timers = new Map<number, (() => void)[]>()

  constructor(seed: number) {
    this.random = new Random(seed)
  }

  after(delayMs: number, act: () => void): void {
    const dueMs = this.nowMs + Math.max(1, Math.ceil(delayMs))
    if (!this.timers.has(dueMs)) this.timers.set(dueMs, [])
    this.timers.get(dueMs)!.push(act)
  }

  sleep(leastMs: number, mostMs = leastMs): Promise<void> {
    return new Promise((resolve) => this.after(this.random.between(leastMs, mostMs), resolve))
  }

  /** The time that a message takes. A few take much longer while there are faults. */
  latencyMs(): number {
    return this.isFaulty(0.01) ? this.random.between(50, 1500) : this.random.between(1, 8)
  }

  isFaulty(probability: number): boolean {
    return this.hasFaults && this.random.chance(probability)
  }

  newId(): Uuid {
    return uuidFromRandom(this.random.bytes(16))
  }

  count(name: string): void {
    this.counts[name] = (this.counts[name] ?? 0) + 1
  }

  note(event: string): void {
    this.events.push(`${this.nowMs} ${event}`)
  }

  /** Ends the history unless the claim holds. It doesn't throw, because the archive would catch that and try again. */
  require(isTrue: boolean, what: () => string): void {
    if (!isTrue) this.failure ??= new Error(what())
  }

  /** Repeats a client's step for ever. Refusals are part of its life. */
  repeat(leastMs: number, mostMs: number, step: () => unknown): void {
    const loop = async () => {
      for (;;) {
        await this.sleep(leastMs, mostMs)
        await this.attempt(step)
      }
    }
    void loop()
  }

  /** Resolves with undefined if the step is refused. */
  async attempt<Result>(step: () => Result): Promise<Awaited<Result> | undefined> {
    try {
      return await step()
    } catch (error) {
      if (!StreamBusError.is(error)) this.failure ??= error
      return undefined
    }
  }

  async run(script: () => Promise<void>): Promise<void> {
    let isDone = false
    await setImmediate()
    void script().then(
      () => (isDone = true),
      (error) => (this.failure ??= error),
    )
    while (!isDone && this.failure === undefined) {
      const due = this.timers.get(++this.nowMs)
      if (due === undefined) continue
      this.timers.delete(this.nowMs)
      for (const act of due) act()
      await settled()
      while (this.checks.length > 0 && this.failure === undefined) await this.checks.shift()!()
    }
    if (this.failure !== undefined) throw this.failure as Error
  }
}
