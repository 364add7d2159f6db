/**
 * Counts connections and sessions over all Kafka workers, for their limits. Those that begin on several threads at the
 * same moment can exceed a limit by a few.
 * Runs on: Kafka worker. Touches: the other workers.
 */
import type { SharedCounts } from '#core/frontend/connections/connection-limits.js'
import type { Siblings } from './siblings.js'

type Counts = Map<string, number>

export class SiblingCounts implements SharedCounts {
  private readonly siblings: Pick<Siblings, 'send'>
  private readonly own: Counts = new Map()
  private readonly unsent: Counts = new Map()
  private readonly byThread = new Map<number, Counts>()

  constructor(siblings: Pick<Siblings, 'send'>) {
    this.siblings = siblings
  }

  add(key: string, difference: number): void {
    const count = (this.own.get(key) ?? 0) + difference
    put(this.own, key, count)
    if (this.unsent.size === 0) queueMicrotask(() => this.flush())
    this.unsent.set(key, count)
  }

  total(key: string): number {
    return (this.own.get(key) ?? 0) + this.elsewhere(key)
  }

  elsewhere(key: string): number {
    return this.byThread.values().reduce((sum, counts) => sum + (counts.get(key) ?? 0), 0)
  }

  receive(thread: number, changed: ReadonlyMap<string, number>): void {
    const counts = this.byThread.get(thread) ?? new Map()
    this.byThread.set(thread, counts)
    for (const [key, count] of changed) put(counts, key, count)
  }

  started(thread: number): void {
    this.byThread.delete(thread)
    this.siblings.send({ kind: 'counts', counts: this.own }, thread)
  }

  private flush(): void {
    this.siblings.send({ kind: 'counts', counts: this.unsent })
    this.unsent.clear()
  }
}

function put(counts: Counts, key: string, count: number): void {
  if (count === 0) counts.delete(key)
  else counts.set(key, count)
}
