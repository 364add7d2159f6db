/**
 * One queue: its settings, windows, workers and members, and what of that has yet to be stored.
 * Runs on: shard workers. Touches: itself.
 */
import type { Uuid } from '#core/base/bytes/uuid.js'
import { type QueueConfig, queueConfigOf } from '#core/base/config/queue-config.js'
import { queueLimits } from '#core/base/config/queue-limits.js'
import type { TopicImage } from '#core/cluster/metadata/metadata-image.js'
import type { JobTotals } from '#core/wire/protocol/queue-documents.js'
import type { MachineRecord } from '../common/machine.js'
import type { SharedBudget } from '../common/shared-budget.js'
import type { JobRun } from './job-run.js'
import { cursorsAt, JobWindow, type WindowOwner } from './job-window.js'
import {
  changesRecord,
  type MemberFacts,
  memberRecord,
  noTotals,
  type QueueFacts,
  queueRecord,
  type StoredQueue,
  type WindowChange,
} from './share-records.js'

export const never = Number.POSITIVE_INFINITY
/** A worker without jobs counts as present for this long. One that waits asks again sooner. */
export const presenceMs = 15_000
/** Marks a window without a start that begins at the log start, whatever the queue's setting says. */
export const fromLogStart = -2

/** Anyone who takes jobs. Times are by the steady clock. */
export interface Worker {
  readonly id: string
  readonly runs: Map<JobRun, JobWindow>
  seenMs: number
  /** The number of its last take. */
  takeNumber: number
  /** False if it has had a single job since it was last idle. */
  hasCompany: boolean
  /** When its detached jobs are lost, unless a heartbeat comes first. */
  silentMs: number
}

export interface Member {
  facts: MemberFacts
  seenMs: number
  /** The assignment that this coordinator last sent it. */
  sent: string
  /** When it last gave up jobs by closing a share session. */
  closedMs?: number
}

interface Change {
  kind: WindowChange['kind']
  readonly runs: Set<JobRun>
}

/** Estimates of heap sizes. */
const Bytes = {
  queue: 4096,
  window: 2048,
  job: 240,
  worker: 500,
  member: 2048,
  topicName: 100,
  assignedPartition: 5,
} as const
/** The most that these take in a record, besides texts. A character takes up to three bytes. */
const StoredBytes = { queue: 64, window: 96, run: 60 } as const
/** A step hands out no more jobs and orders no more letters once it has this much to store. */
const stepBytes = 128 * 1024
/** However short memory is, a window may have this many jobs. Its own charge covers them. */
const fewestOpenJobs = 4
/** The most runs in one record of a checkpoint. */
const runsPerRecord = 50

export class ShareGroup implements WindowOwner {
  readonly id: string
  facts: QueueFacts
  config: QueueConfig
  totals: { -readonly [Name in keyof JobTotals]: number } = { ...noTotals }
  /** By topic, then by partition number. A topic has a window for each of its partitions. */
  readonly topics = new Map<Uuid, JobWindow[]>()
  /** Those seen longest ago come first. */
  readonly workers = new Map<string, Worker>()
  readonly members = new Map<string, Member>()
  /** The front ends to notify of work. */
  readonly watchers = new Set<number>()
  /** The windows whose feeding must be reviewed. */
  readonly touched = new Set<JobWindow>()
  /** What the feeder has to do with its letters. */
  readonly letters = { ticket: 0, atMs: 0, problem: '' }
  /** The worker that gets nothing new, so that it can run a suspect alone. */
  draining: Worker | undefined
  hasNewWork = false
  openCount = 0
  reasonCharacters = 0
  windowCount = 0
  takeCount = 0
  chargedBytes = 0
  isDeleted = false
  /** By the steady clock, and never late. See Deadlines. */
  deadlineMs = never
  wakeAtMs = never
  /** No lock or session ends before this time. */
  expiryMs = never
  /** An estimate of the next record of changes, for those who bound a step's size. */
  unstoredBytes = 0
  private lastReason = ''
  private subscriptionBytes = 0
  private records: MachineRecord[] = []
  private readonly changes = new Map<JobWindow, Change>()

  constructor(id: string, facts: QueueFacts) {
    this.id = id
    this.facts = facts
    this.config = queueConfigOf(facts.entries)
  }

  *windows(): Generator<JobWindow> {
    for (const windows of this.topics.values()) yield* windows
  }

  windowAt({ topicId, partition }: { readonly topicId: Uuid; readonly partition: number }): JobWindow | undefined {
    return this.topics.get(topicId)?.[partition]
  }

  get hasWorkers(): boolean {
    return this.workers.size > 0 || this.members.size > 0
  }

  get hasDying(): boolean {
    for (const { counts } of this.windows()) if (counts.dying > 0) return true
    return false
  }

  get workerCount(): number {
    let count = this.members.size
    for (const id of this.workers.keys()) if (!this.members.has(id)) count++
    return count
  }

  get heapBytes(): number {
    const people = this.workers.size * Bytes.worker + this.members.size * Bytes.member + this.subscriptionBytes
    return (
      Bytes.queue + this.windowCount * Bytes.window + this.openCount * Bytes.job + 2 * this.reasonCharacters + people
    )
  }

  /** How many open jobs each window may have now. */
  windowShare(budget: SharedBudget): number {
    const { openJobs, minOpenJobs } = queueLimits
    const isShort = budget.isFullFor(this.facts.payer, queueLimits.readingPart)
    if (!isShort) return Math.max(minOpenJobs, Math.floor(openJobs / this.windowCount))
    return Math.max(fewestOpenJobs, this.hasWorkers ? Math.floor(minOpenJobs / this.windowCount) : 0)
  }

  expireBy(steadyMs: number): void {
    this.expiryMs = Math.min(this.expiryMs, steadyMs)
  }

  // ---- changes

  setFacts(changed: Partial<QueueFacts>): void {
    this.facts = { ...this.facts, ...changed }
    if (changed.entries !== undefined) this.config = queueConfigOf(changed.entries)
    this.records.push(queueRecord(this.id, this.facts))
  }

  storeMember(memberId: string): void {
    this.records.push(memberRecord(this.id, memberId, this.members.get(memberId)?.facts ?? null))
    this.measureSubscriptions()
  }

  /** A member keeps its topics' names, also of those that don't exist, and the text of its assignment. */
  private measureSubscriptions(): void {
    this.subscriptionBytes = 0
    for (const { facts } of this.members.values()) {
      this.subscriptionBytes += facts.topics.reduce((sum, { length }) => sum + Bytes.topicName + 2 * length, 0)
      this.subscriptionBytes += Bytes.assignedPartition * this.windowCount
    }
  }

  /** Adds the missing windows of a topic, as far as the limit allows. Partitions that are added later begin at 0. */
  addTopic({ topicId, partitions }: TopicImage, nowMs: number): void {
    const windows = this.topics.get(topicId) ?? []
    const isNew = windows.length === 0
    while (windows.length < partitions.length && this.windowCount < queueLimits.partitions) {
      // Locks of an earlier queue of this name must not fit, so the numbers begin at the time.
      const cursors = cursorsAt(-1, Math.floor(nowMs) * 1000)
      if (!isNew) cursors.beginOffset = fromLogStart
      const window = new JobWindow(this, topicId, partitions[windows.length]!, cursors)
      this.topics.set(topicId, windows)
      windows.push(window)
      this.windowCount++
      this.cleared(window, [])
    }
  }

  dropTopic(topicId: Uuid): void {
    for (const window of this.topics.get(topicId) ?? []) {
      window.restart(-1)
      this.changes.get(window)!.kind = 'dropped'
      this.windowCount--
    }
    this.topics.delete(topicId)
  }

  changed(window: JobWindow, run?: JobRun): void {
    const { runs } = this.changeOf(window)
    if (run === undefined) return
    if (run.reason !== this.lastReason || runs.size === 0) this.unstoredBytes += 3 * run.reason.length
    if (runs.size === 0) this.unstoredBytes += 3 * queueLimits.workerCharacters
    this.lastReason = run.reason
    if (!runs.has(run)) this.unstoredBytes += StoredBytes.run
    runs.add(run)
  }

  private changeOf(window: JobWindow): Change {
    this.touched.add(window)
    const known = this.changes.get(window)
    if (known !== undefined) return known
    this.unstoredBytes += StoredBytes.window + (this.changes.size > 0 ? 0 : StoredBytes.queue + 3 * this.id.length)
    const change: Change = { kind: 'changed', runs: new Set() }
    this.changes.set(window, change)
    return change
  }

  cleared(window: JobWindow, locked: readonly JobRun[]): void {
    const change = this.changeOf(window)
    change.kind = 'cleared'
    change.runs.clear()
    // Scans under way began at the old cursors. A negative ticket is cancelled.
    const { feed } = window
    feed.logTicket = -Math.abs(feed.logTicket)
    feed.dueTicket = -Math.abs(feed.dueTicket)
    feed.nextDueMs = feed.pollAtMs = 0
    for (const run of locked) this.workers.get(run.worker)!.runs.delete(run)
  }

  delete(): void {
    for (const topicId of this.topics.keys()) this.dropTopic(topicId)
    this.changes.clear()
    this.records = [queueRecord(this.id, null)]
    this.isDeleted = true
  }

  // ---- the log

  get hasMuchToStore(): boolean {
    return this.unstoredBytes >= stepBytes
  }

  get hasUnstored(): boolean {
    return this.records.length > 0 || this.changes.size > 0
  }

  takeRecords(): MachineRecord[] {
    const { records } = this
    const windows = Array.from(this.changes, ([{ topicId, partition, partitionId, cursors }, { kind, runs }]) => {
      return { topicId, partition, partitionId, kind, cursors, runs: [...runs] }
    })
    if (windows.length > 0) records.push(changesRecord(this.id, this.totals, windows))
    this.records = []
    this.changes.clear()
    this.unstoredBytes = 0
    return records
  }

  /** Each record reflects the state at the time it is requested. Later changes write their own records. */
  *liveRecords(): Generator<MachineRecord> {
    yield queueRecord(this.id, this.facts)
    if (!this.isDeleted) yield changesRecord(this.id, this.totals, [])
    for (const [id, { facts }] of this.members) if (!this.isDeleted) yield memberRecord(this.id, id, facts)
    for (const window of this.windows()) {
      const { topicId, partition, partitionId } = window
      for (let offset = -1; this.windowAt(window) === window;) {
        const runs = window.runs.slice(offset, runsPerRecord)
        offset = runs.at(-1)?.endOffset ?? 0
        const change = { topicId, partition, partitionId, kind: 'changed', cursors: window.cursors, runs } as const
        yield changesRecord(this.id, this.totals, [change])
        if (runs.length < runsPerRecord) break
      }
    }
  }

  /** Gives every lock and every member a full term. */
  load({ totals, windows, members }: StoredQueue, steadyMs: number): void {
    this.totals = { ...totals }
    for (const [id, facts] of members) this.members.set(id, { facts, seenMs: steadyMs, sent: '' })
    // After a checkpoint, the log has the windows in any order.
    const ascending = [...windows.values()].sort((one, other) => one.partition - other.partition)
    for (const { topicId, partition, partitionId, cursors, runs } of ascending) {
      const window = new JobWindow(this, topicId, { partition, partitionId }, cursors)
      if (!this.topics.has(topicId)) this.topics.set(topicId, [])
      this.topics.get(topicId)![partition] = window
      this.windowCount++
      this.touched.add(window)
      window.load([...runs.values()])
      for (const run of runs.values()) {
        if (run.state !== 'locked') continue
        const worker = this.workerNamed(run.worker, steadyMs)
        if (worker.runs.size === 0 || ((run.takeNumber - worker.takeNumber) | 0) > 0) worker.takeNumber = run.takeNumber
        worker.runs.set(run, window)
        run.lockedMs = steadyMs
        run.deadlineMs = steadyMs + Math.max(this.config.lockMs, run.lockMs)
      }
    }
    this.measureSubscriptions()
    this.expireBy(steadyMs)
  }

  /** Sets how long a member keeps its detached jobs. */
  keepDetached(memberId: string, untilMs: number): void {
    const worker = this.workers.get(memberId)
    if (worker === undefined) return
    worker.silentMs = untilMs
    this.expireBy(untilMs)
  }

  /** Notes that the worker is present. */
  workerNamed(id: string, steadyMs: number): Worker {
    if (!this.hasWorkers) for (const window of this.windows()) this.touched.add(window)
    const worker = this.workers.get(id) ?? {
      id,
      runs: new Map(),
      seenMs: 0,
      takeNumber: 0,
      hasCompany: true,
      silentMs: never,
    }
    worker.seenMs = steadyMs
    this.workers.delete(id)
    this.workers.set(id, worker)
    this.expireBy(steadyMs + presenceMs)
    if (this.workers.size > queueLimits.idleWorkers) this.forgetOldestIdle(worker)
    return worker
  }

  private forgetOldestIdle(newest: Worker): void {
    for (const worker of this.workers.values()) {
      if (worker.runs.size > 0 || worker === newest) continue
      this.workers.delete(worker.id)
      return
    }
  }
}
