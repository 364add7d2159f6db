/**
 * A heap of members or groups, ordered by when they must be checked. An entry may be early but never late. Its subject
 * is asked for the real deadline, so a heartbeat changes nothing here.
 * Runs on: shard workers. Touches: itself.
 */
import { never } from './member.js'

interface Timed {
  readonly deadlineMs: number
  /** The time of its entry. Setting it to `never` cancels the entry. */
  wakeAtMs: number
}

interface Entry<Subject> {
  readonly atMs: number
  readonly subject: Subject
  readonly groupId: string
}

const isCurrent = ({ atMs, subject }: Entry<Timed>): boolean => atMs === subject.wakeAtMs

export class Deadlines<Subject extends Timed> {
  private heap: Entry<Subject>[] = []
  private tidyAt = 0

  get nextMs(): number {
    return this.heap[0]?.atMs ?? never
  }

  /** Adds a deadline, unless the subject has an earlier entry. */
  watch(subject: Subject, groupId: string, atMs = subject.deadlineMs): void {
    if (atMs >= subject.wakeAtMs) return
    subject.wakeAtMs = atMs
    this.push({ atMs, subject, groupId })
    if (this.heap.length >= this.tidyAt) this.tidy()
  }

  /** Returns the next entry whose deadline has passed. */
  takeDue(steadyMs: number): Entry<Subject> | undefined {
    while (this.nextMs <= steadyMs) {
      const entry = this.pop()
      if (!isCurrent(entry)) continue
      const { subject, groupId } = entry
      subject.wakeAtMs = never
      const { deadlineMs } = subject
      if (deadlineMs <= steadyMs) return entry
      this.watch(subject, groupId, deadlineMs)
    }
    return undefined
  }

  /** Cancelled entries would keep members in memory for a whole session, however fast they come and go. */
  private tidy(): void {
    const current = this.heap.filter(isCurrent)
    this.heap = []
    for (const entry of current) this.push(entry)
    this.tidyAt = 1.25 * current.length + 16
  }

  private push(entry: Entry<Subject>): void {
    const { heap } = this
    let at = heap.push(entry) - 1
    while (at > 0) {
      const parent = (at - 1) >> 1
      if (heap[parent]!.atMs <= entry.atMs) break
      heap[at] = heap[parent]!
      at = parent
    }
    heap[at] = entry
  }

  private pop(): Entry<Subject> {
    const { heap } = this
    const first = heap[0]!
    const last = heap.pop()!
    if (heap.length === 0) return first
    let at = 0
    for (;;) {
      let child = 2 * at + 1
      if (child >= heap.length) break
      if (child + 1 < heap.length && heap[child + 1]!.atMs < heap[child]!.atMs) child++
      if (heap[child]!.atMs >= last.atMs) break
      heap[at] = heap[child]!
      at = child
    }
    heap[at] = last
    return first
  }
}
