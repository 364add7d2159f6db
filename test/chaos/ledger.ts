/**
 * What one client was asked to write, what it answered, and what it read. Each array is by record id.
 * Runs on: the process of a long run. It is part of the checker, which imports nothing of the product.
 */

/** A stretch of the run with a fault. It ends when the cluster is healthy and every client has caught up. */
export interface Episode {
  readonly kind: string
  readonly text: string
  readonly startMs: number
  readonly endMs: number
}

export interface Place {
  readonly partition: number
  /** -1 if the broker knew the record as a repeat, but no longer knew its offset. */
  readonly offset: number
}

export class Ledger {
  /** When each record was due. */
  readonly sentAtMs: number[] = []
  readonly answeredAtMs: (number | undefined)[] = []
  /** Of each acknowledged record. */
  readonly places = new Map<number, Place>()
  readonly readAtMs: (number | undefined)[] = []
  readonly failures = new Map<number, string>()
  /** In transactions that were aborted. */
  readonly aborted = new Set<number>()
  /** When the reader got a record that it had had before. */
  readonly rereadAtMs: number[] = []
  private readonly valueBytes: readonly number[]
  private firstOpen = 0

  /** The values take these sizes in turn. */
  constructor(...valueBytes: number[]) {
    this.valueBytes = valueBytes
  }

  valueOf(id: number): string {
    return `${id}`.padEnd(this.valueBytes[id % this.valueBytes.length]!, `~${id}`)
  }

  /** Returns the id of a new record. */
  add(dueMs = performance.now()): number {
    return this.sentAtMs.push(dueMs) - 1
  }

  store(id: number, { partition, offset }: Place = { partition: 0, offset: id }, nowMs = performance.now()): void {
    this.places.set(id, { partition, offset })
    this.answeredAtMs[id] = nowMs
  }

  /** Takes a line that the client has printed. */
  take(line: string, nowMs: number): void {
    const [kind, ...words] = line.split(' ')
    if (kind === 'end') {
      const id = Number.parseInt(words[4]!, 10)
      if (words[4] !== this.valueOf(id) || id >= this.sentAtMs.length) throw new Error(`nobody wrote this: ${line}`)
      if (this.readAtMs[id] === undefined) this.readAtMs[id] = nowMs
      else this.rereadAtMs.push(nowMs)
      return
    }
    const id = Number(words[0])
    if (kind === 'stored') return this.store(id, { partition: Number(words[1]), offset: Number(words[2]) }, nowMs)
    if (kind !== 'failed') throw new Error(`it printed: ${line}`)
    this.failures.set(id, words.slice(1).join(' '))
    this.answeredAtMs[id] = nowMs
  }

  /** How long a record took to be acknowledged and read back. One that failed has no end. */
  waitMsOf(id: number): number {
    const endMs = Math.max(this.answeredAtMs[id] ?? Infinity, this.readAtMs[id] ?? Infinity)
    return this.failures.has(id) ? Infinity : endMs - this.sentAtMs[id]!
  }

  /** When the oldest record was sent that still waits for its answer, or to be read. */
  oldestOpenMs({ isRead }: { readonly isRead?: boolean }): number {
    const isDone = (id: number): boolean =>
      this.failures.has(id) || (this.places.has(id) && (!isRead || this.readAtMs[id] !== undefined))
    while (isDone(this.firstOpen)) this.firstOpen++
    return this.sentAtMs[this.firstOpen] ?? Infinity
  }
}
