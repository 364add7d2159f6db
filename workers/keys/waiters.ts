/**
 * Queries that wait for an event, each no longer than its deadline.
 * Runs on: keys worker. Touches: nothing.
 */
import type { Waiter } from '#core/base/clock/waiter.js'
import type { Account } from '#core/frontend/fair/account.js'

/** The state of one query while it runs. */
export interface RunningQuery {
  readonly account: Account
  /** After this time, the query stops waiting for the index. */
  readonly deadlineMs: number
  readonly waiter: Waiter
}

export class Waiters<Subject> {
  private readonly all = new Map<Subject, Set<Waiter>>()

  get isEmpty(): boolean {
    return this.all.size === 0
  }

  async wait(subject: Subject, waiter: Waiter, untilMs: number): Promise<void> {
    const waiters = this.all.get(subject) ?? new Set<Waiter>()
    this.all.set(subject, waiters.add(waiter))
    await waiter.wait(untilMs)
    waiters.delete(waiter)
    if (this.all.get(subject)?.size === 0) this.all.delete(subject)
  }

  wake(subject: Subject): void {
    for (const waiter of this.all.get(subject) ?? []) waiter.wake()
    this.all.delete(subject)
  }

  wakeAll(isDue: (subject: Subject) => boolean = () => true): void {
    for (const subject of this.all.keys()) if (isDue(subject)) this.wake(subject)
  }
}
