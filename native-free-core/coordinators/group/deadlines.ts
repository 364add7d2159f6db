/**
 * A heap of members or groups, ordered by when they must be checked. An entry may be early but never late. Its subject
 * is asked for the real deadline, so a heartbeat changes nothing here.
 * Runs on: shard workers. Touches: itself.
 */
import TinyQueue from 'tinyqueue'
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
const byTime = (one: Entry<Timed>, other: Entry<Timed>): number => one.atMs - other.atMs

export class Deadlines<Subject extends Timed> {
  private heap = new TinyQueue<Entry<Subject>>([], byTime)
  private tidyAt = 0

  get nextMs(): number {
    return this.heap.peek()?.atMs ?? never
  }

  /** Adds a deadline, unless the subject has an earlier entry. */
  watch(subject: Subject, groupId: string, atMs = subject.deadlineMs): void {
    if (atMs >= subject.wakeAtMs) return
    subject.wakeAtMs = atMs
    this.heap.push({ atMs, subject, groupId })
    if (this.heap.length >= this.tidyAt) this.tidy()
  }

  /** Returns the next entry whose deadline has passed. */
  takeDue(steadyMs: number): Entry<Subject> | undefined {
    while (this.nextMs <= steadyMs) {
      const entry = this.heap.pop()!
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
    const current = this.heap.data.filter(isCurrent)
    this.heap = new TinyQueue<Entry<Subject>>([], byTime)
    for (const entry of current) this.heap.push(entry)
    this.tidyAt = 1.25 * current.length + 16
  }
}
