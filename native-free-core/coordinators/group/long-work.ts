/**
 * Runs long work in pieces between requests: new targets for groups first, then the work that can wait.
 * Runs on: shard workers. Touches: the groups.
 */
import type { Group } from './group.js'
import type { GroupStore } from './group-store.js'
import type { PendingRecords } from './pending-records.js'
import { assign, type TopicSource } from './target-assignment.js'

export type Work = Generator<undefined, void>

/** One call does about two milliseconds of work, in items of a `Pace`. */
const itemsPerCall = 10_000
const itemsPerPiece = 5000
/** The base cost of a task, on top of its members and partitions. It is the whole cost of a job that needs no pause. */
const itemsOfAny = 50
/** A call starts no more work once it has written this much. */
const recordBytesPerCall = 256 * 1024
/** A group with at most this many members and partitions gets its new target in the step that changes it. */
const smallGroup = 2000
/**
 * Requests may do this much work immediately in each `refillMs`. The rest waits for a call that serves all of them
 * together.
 */
const itemsAtOnce = 4000
const refillMs = 10
/** How many pieces of one task run immediately. */
const piecesAtOnce = 2

interface Task {
  readonly work: Work
  /** The group whose target is being computed. */
  readonly group?: Group
}

export class LongWork {
  private readonly store: GroupStore
  private readonly journal: PendingRecords
  private readonly source: TopicSource
  private readonly clock: { readonly steadyMs: number }
  /** Each gets a piece in turn, so that a large group doesn't hold up small ones. */
  private readonly assignments: Task[] = []
  private readonly backgroundTasks: Task[] = []
  /** Only the first of these has begun. */
  private readonly serialJobs: Work[] = []
  private isBackgroundNext = false
  private itemsLeft = itemsAtOnce
  private refilledMs = 0

  constructor(store: GroupStore, journal: PendingRecords, source: TopicSource, clock: { readonly steadyMs: number }) {
    this.store = store
    this.journal = journal
    this.source = source
    this.clock = clock
  }

  get isWaiting(): boolean {
    return this.assignments.length + this.backgroundTasks.length > 0
  }

  /** Whether the host has enough to write for now. */
  get hasWrittenMuch(): boolean {
    return this.journal.sizeBytes >= recordBytesPerCall
  }

  /**
   * Computes the group's new target if it needs one. A small group gets it immediately, so that its members receive it
   * at once.
   */
  assign(group: Group, mayBeNow: boolean): void {
    if (group.isAssigning || !group.membership.needsAssignment) return
    group.isAssigning = true
    const task = { work: this.targetsOf(group), group }
    if (mayBeNow && itemsOf(task) <= smallGroup && this.isDoneNow(task)) return
    this.assignments.push(task)
  }

  private *targetsOf(group: Group): Work {
    const { membership } = group
    while (membership.needsAssignment && !group.isDeleting) yield* assign(membership, this.source)
    group.isAssigning = false
    this.store.count(group)
  }

  /** Runs the job immediately if it is short and there is time. */
  doSoon(job: Work): void {
    const task = { work: job }
    if (!this.isDoneNow(task)) this.backgroundTasks.push(task)
  }

  /** Like `doSoon`, but for a job that may hold megabytes until it ends. These jobs run one at a time. */
  doSerially(job: Work): void {
    if (this.serialJobs.push(job) === 1) this.doSoon(this.runSerialJobs())
  }

  private *runSerialJobs(): Work {
    const { serialJobs } = this
    while (serialJobs.length > 0) {
      yield* serialJobs[0]!
      serialJobs.shift()
      if (serialJobs.length > 0) yield
    }
  }

  doLater(job: Work): void {
    this.backgroundTasks.push({ work: job })
  }

  /** Starts the task, unless requests have recently done too much work immediately. Returns whether it finished. */
  private isDoneNow(task: Task): boolean {
    const { steadyMs } = this.clock
    if (steadyMs >= this.refilledMs + refillMs) {
      this.itemsLeft = itemsAtOnce
      this.refilledMs = steadyMs
    }
    if (this.itemsLeft <= 0 || this.hasWrittenMuch) return false
    for (let piece = 0; piece < piecesAtOnce; piece++) {
      const isDone = task.work.next().done === true
      this.itemsLeft -= isDone ? itemsOf(task) : itemsPerPiece
      if (isDone) return true
    }
    return false
  }

  goOn(): void {
    const { assignments, backgroundTasks } = this
    for (let items = 0; items < itemsPerCall && this.isWaiting && !this.hasWrittenMuch;) {
      this.isBackgroundNext = backgroundTasks.length > 0 && (!this.isBackgroundNext || assignments.length === 0)
      const queue = this.isBackgroundNext ? backgroundTasks : assignments
      const task = queue.shift()!
      const isDone = task.work.next().done === true
      if (!isDone) queue.push(task)
      items += isDone ? itemsOf(task) : itemsPerPiece
    }
  }
}

/** Returns the cost of a task that needs no pause. */
function itemsOf({ group }: Task): number {
  return itemsOfAny + (group === undefined ? 0 : group.membership.members.size + group.membership.partitionCount)
}
