/**
 * Small helpers for asynchronous work: bounded parallelism, serialization and retries.
 * Runs on: main. Touches: timers.
 */
import { setTimeout as delay } from 'node:timers/promises'
import { expected } from './failure.js'

export async function inParallel<Item, Result>(
  items: readonly Item[],
  maxTasks: number,
  work: (item: Item) => Promise<Result>,
): Promise<Result[]> {
  const results: Result[] = []
  let next = 0
  const worker = async (): Promise<void> => {
    while (next < items.length) {
      const index = next++
      results[index] = await work(items[index]!)
    }
  }
  await Promise.all(Array.from({ length: Math.min(maxTasks, items.length) }, worker))
  return results
}

/** Resolves early, without an error, if the signal is aborted. */
export function pause(durationMs: number, signal?: AbortSignal): Promise<void> {
  return delay(durationMs, undefined, signal === undefined ? {} : { signal }).catch(() => undefined)
}

/**
 * Resolves with undefined on abort. Racing against one shared abort promise would keep every result alive for as long
 * as that promise.
 */
export function unlessAborted<Result>(work: Promise<Result>, signal: AbortSignal): Promise<Result | undefined> {
  return new Promise((resolve, reject) => {
    const onAbort = (): void => resolve(undefined)
    signal.addEventListener('abort', onAbort, { once: true })
    void work.then(resolve, reject).finally(() => signal.removeEventListener('abort', onAbort))
  })
}

/** Calls `onSlow` once if `work` takes longer than `afterMs`. */
export function whenSlow<Result>(work: Promise<Result>, afterMs: number, onSlow: () => void): Promise<Result> {
  const timer = setTimeout(onSlow, afterMs)
  return work.finally(() => clearTimeout(timer))
}

/** Longer than Kafka takes to replace a broker that has died. */
const retryTimeoutMs = 30_000

/** Retries `work` while its errors are retriable, for up to 30 seconds after the first. */
export async function withRetries<Result>(
  work: () => Promise<Result>,
  between: () => Promise<unknown>,
): Promise<Result> {
  let deadlineMs: number | undefined
  for (let waitMs = 20; ; waitMs = Math.min(2 * waitMs, 1000)) {
    try {
      return await work()
    } catch (error) {
      deadlineMs ??= performance.now() + retryTimeoutMs
      if (!expected(error).retriable || performance.now() > deadlineMs) throw error
    }
    await pause(waitMs)
    await between().catch(expected)
  }
}

export class OneAtATime {
  private last: Promise<unknown> = Promise.resolve()

  run<Result>(work: () => Promise<Result>): Promise<Result> {
    const result = this.last.then(work)
    this.last = result.catch(() => undefined)
    return result
  }
}

export function groupedBy<Item, Key>(items: Iterable<Item>, keyOf: (item: Item) => Key): Map<Key, Item[]> {
  const groups = new Map<Key, Item[]>()
  for (const item of items) {
    const key = keyOf(item)
    if (groups.get(key)?.push(item) === undefined) groups.set(key, [item])
  }
  return groups
}

export function slicesOf<Item>(items: readonly Item[], size: number): Item[][] {
  return Array.from({ length: Math.ceil(items.length / size) }, (_, at) => items.slice(at * size, (at + 1) * size))
}
