/**
 * A queue's state in one partition: its cursors, and the window of jobs that it has read and not finished.
 * Runs on: shard workers. Touches: itself; it reports each change to its owner.
 *
 *   log:  ... done done [ready] done [locked] [backoff] done | unread ...
 *                                                            ^ the log cursor
 *
 * A delayed record enters the window when the second of two cursors passes it: the log cursor, and the time cursor in
 * the due index. So a record that waits for its time costs nothing here. See scan-results.ts.
 */
import type { Uuid } from '#core/base/bytes/uuid.js'
import type { QueueConfig } from '#core/base/config/queue-config.js'
import { assert } from '#core/base/errors/assert.js'
import { JobRun, type RunState } from './job-run.js'
import type { DuePosition, FoundRange } from './messages.js'
import { RunHeap } from './run-heap.js'
import { RunList } from './run-list.js'

/** The stored state of a window besides its runs. */
export interface Cursors {
  /** The log cursor: the first offset that the queue has not read. -1 until its start is known. */
  offset: number
  /** Where the queue began, or -1 once a job was handed out. Until then it can read everything again. */
  beginOffset: number
  /** The time cursor admits nothing below this offset. */
  floorOffset: number
  /** The time cursor: the first position that it has not passed. */
  due: DuePosition
  /** Records that the log cursor has passed and the time cursor has not. */
  delayedCount: number
  /** The next rank or lock number. It never falls. */
  serial: number
}

export interface WindowOwner {
  readonly config: QueueConfig
  /** The window's cursors have changed, and so has the run. */
  changed(window: JobWindow, run?: JobRun): void
  /** The window has forgotten all its runs, of which these were locked. */
  cleared(window: JobWindow, locked: readonly JobRun[]): void
  /** A job may be taken that could not be taken before. */
  hasNewWork: boolean
  /** The jobs and the characters of reasons in all windows. */
  openCount: number
  reasonCharacters: number
}

export function cursorsAt(offset: number, serial: number): Cursors {
  return { offset, beginOffset: offset, floorOffset: offset, due: { dueMs: 0, offset: 0 }, delayedCount: 0, serial }
}

export class JobWindow {
  readonly topicId: Uuid
  readonly partition: number
  readonly partitionId: number
  cursors: Cursors
  runs = new RunList()
  readonly counts: Record<RunState, number> = { ready: 0, behind: 0, locked: 0, backoff: 0, dying: 0, done: 0 }
  readonly ready = new RunHeap('ready', 'rank')
  /** Ready runs whose jobs must run alone. */
  readonly suspects = new RunHeap('ready', 'rank')
  readonly backoffs = new RunHeap('backoff', 'atMs')
  readonly dying = new Set<JobRun>()
  /** What the feeder has to do with it. See feed-orders.ts. */
  readonly feed = { logTicket: 0, dueTicket: 0, logAtMs: 0, pollAtMs: 0, dueAtMs: 0, nextDueMs: 0, problem: '' }
  /** It may have read ahead for workers, and gives that up when they are gone. */
  isStocked = false
  /** How many jobs the scan of the due index that is under way may bring. */
  awaitedCount = 0
  /** The earliest delayed record that the log cursor has passed since the due index was asked. */
  skipped: DuePosition | undefined
  /** Where the log ended at the last scan. */
  endOffset = 0
  private readonly owner: WindowOwner
  /** The last run in the line of each key. */
  private readonly lines = new Map<number, JobRun>()

  constructor(owner: WindowOwner, topicId: Uuid, ids: Pick<JobWindow, 'partition' | 'partitionId'>, cursors: Cursors) {
    this.owner = owner
    this.topicId = topicId
    this.partition = ids.partition
    this.partitionId = ids.partitionId
    this.cursors = cursors
  }

  get openCount(): number {
    const { ready, behind, locked, backoff, dying } = this.counts
    return ready + behind + locked + backoff + dying
  }

  /** The lowest offset that is unfinished and not delayed. */
  get startOffset(): number {
    return this.runs.first?.offset ?? this.cursors.offset
  }

  /** No delayed job that the log cursor has passed, and that has yet to enter, is due before this time. */
  get firstDueMs(): number {
    const { floorOffset, offset, due } = this.cursors
    return floorOffset >= offset ? Number.POSITIVE_INFINITY : Math.max(due.dueMs, this.feed.nextDueMs)
  }

  runAt(offset: number): JobRun | undefined {
    const run = this.runs.firstFrom(offset)
    return run !== undefined && run.offset <= offset ? run : undefined
  }

  /** Adds jobs at the end of the queue. A delayed one waits here if this coordinator's clock says that it is early. */
  enter({ offset, count, timeMs, keyHash, isDelayed, isBatch }: FoundRange, nowMs: number): void {
    const run = new JobRun(offset, count, this.cursors.serial)
    this.cursors.serial += count
    run.timeMs = timeMs
    run.isBatch = isBatch
    if (this.owner.config.isOrdered) run.keyHash = keyHash
    if (isDelayed && timeMs > nowMs) {
      run.state = 'backoff'
      run.atMs = timeMs
    }
    this.insert(run)
  }

  /** Adds a run at the end of its key's line. */
  insert(run: JobRun): void {
    const next = this.runs.firstFrom(run.offset)
    assert(next === undefined || next.offset >= run.endOffset, 'a job enters a window twice')
    this.runs.add(run)
    this.admit(run)
    this.owner.changed(this, run)
  }

  /** Fills an empty window with stored runs. */
  load(runs: readonly JobRun[]): void {
    for (const run of runs) this.runs.add(run)
    for (const run of [...runs].sort((one, other) => one.rank - other.rank)) this.admit(run)
  }

  private admit(run: JobRun): void {
    if (run.keyHash >= 0) {
      assert(run.count === 1, 'jobs with a key share a run')
      run.before = this.lines.get(run.keyHash)
      if (run.before !== undefined) run.before.after = run
      this.lines.set(run.keyHash, run)
    }
    this.owner.openCount += run.count
    this.owner.reasonCharacters += run.reason.length
    this.place(run, run.state)
  }

  /** Makes the first `count` jobs of a run a run of their own, and returns it. The caller must change its state. */
  split(run: JobRun, count: number): JobRun {
    if (count >= run.count) return run
    const front = run.splitOff(count)
    this.runs.add(front)
    this.owner.reasonCharacters += front.reason.length
    if (front.state === 'dying') this.dying.add(front)
    this.owner.changed(this, front)
    this.owner.changed(this, run)
    return front
  }

  /** Changes a run's state. Set `atMs`, `attempts` and `losses` first. */
  move(run: JobRun, state: RunState, reason = run.reason): void {
    if (state === 'locked') {
      assert(run.state === 'ready', 'a job gets a second holder')
      assert(run.before === undefined && run.after?.state !== 'locked', 'an ordered key runs two jobs')
    }
    if (run.state === 'locked' && this.counts.locked >= this.owner.config.maxLocks) this.owner.hasNewWork = true
    if (run.state === 'dying') this.dying.delete(run)
    this.counts[run.state] -= run.count
    this.owner.reasonCharacters += reason.length - run.reason.length
    run.reason = reason
    this.place(run, state)
    if (state === 'done') this.remove(run)
    this.owner.changed(this, run)
  }

  private place(run: JobRun, state: RunState): void {
    run.state = state === 'ready' && run.before !== undefined ? 'behind' : state
    this.counts[run.state] += run.count
    if (run.state === 'backoff') this.backoffs.push(run)
    if (run.state === 'dying') this.dying.add(run)
    if (run.state !== 'ready') return
    const heap = this.isSuspect(run) ? this.suspects : this.ready
    heap.push(run)
    this.owner.hasNewWork = true
  }

  /** A job that may have failed because of another, or made others fail, runs alone. */
  isSuspect({ losses, attempts }: JobRun): boolean {
    return losses >= 2 || (losses === 1 && attempts + 1 >= this.owner.config.maxAttempts)
  }

  private remove(run: JobRun): void {
    this.runs.delete(run)
    this.owner.openCount -= run.count
    this.owner.reasonCharacters -= run.reason.length
    if (run.keyHash < 0) return
    const { before, after } = run
    run.before = run.after = undefined
    if (before !== undefined) before.after = after
    if (after === undefined) {
      if (before === undefined) this.lines.delete(run.keyHash)
      else this.lines.set(run.keyHash, before)
      return
    }
    after.before = before
    if (before !== undefined || after.state !== 'behind') return
    this.counts.behind -= after.count
    this.place(after, 'ready')
  }

  /** Ends the backoffs that are over. That needs no record, because a stored backoff ends again after loading. */
  endBackoffs(nowMs: number): void {
    for (let run = this.backoffs.first; run !== undefined && run.atMs <= nowMs; run = this.backoffs.first) {
      this.backoffs.pop()
      this.counts.backoff -= run.count
      this.place(run, 'ready')
    }
  }

  /**
   * Moves the log cursor back over up to `maxRuns` runs that no worker has tried, so that a scan finds them again.
   * Returns how many. It stops at a gap, because that may be a finished job.
   */
  unread(maxRuns: number): number {
    const { cursors } = this
    let count = 0
    for (let run = this.runs.last; run?.endOffset === cursors.offset && count < maxRuns; run = this.runs.last) {
      // A job that was given back has no attempt, but a time. It keeps its place in its key's line.
      const isUntried = run.attempts === 0 && run.atMs === 0 && (run.state === 'ready' || run.state === 'behind')
      if (!isUntried || run.after !== undefined) break
      cursors.offset = run.offset
      cursors.floorOffset = Math.min(cursors.floorOffset, run.offset)
      this.move(run, 'done')
      count++
    }
    this.tidy()
    return count
  }

  /** Frees the memory of runs that were finished while they waited. */
  tidy(): void {
    for (const heap of [this.ready, this.suspects, this.backoffs]) heap.tidy(this.openCount)
  }

  /** Forgets all runs, and begins again at `offset`. */
  restart(offset: number): void {
    const runs = this.runs.all()
    const locked = runs.filter(({ state }) => state === 'locked')
    for (const run of runs) {
      this.counts[run.state] -= run.count
      this.owner.openCount -= run.count
      this.owner.reasonCharacters -= run.reason.length
      run.state = 'done'
    }
    this.runs = new RunList()
    this.lines.clear()
    this.dying.clear()
    this.tidy()
    this.cursors = cursorsAt(offset, this.cursors.serial)
    this.owner.cleared(this, locked)
  }
}
