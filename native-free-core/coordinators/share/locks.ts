/**
 * Locks: hands jobs to workers, and decides what becomes of a job when its attempt ends.
 * Runs on: shard workers. Touches: one queue.
 *
 *   ready --take--> locked --accept--> done
 *     ^               | release, or the lock runs out
 *     +--- backoff <--+--> dying --its letter is stored--> done      (rejected, or out of attempts)
 */
import { queueLimits } from '#core/base/config/queue-limits.js'
import { assert } from '#core/base/errors/assert.js'
import { shown } from '../common/names.js'
import type { JobRun } from './job-run.js'
import type { JobWindow } from './job-window.js'
import {
  type Answered,
  type Asked,
  type LockedRange,
  maxRangesPerStep,
  type Selection,
  type Settled,
  type Settlement,
} from './messages.js'
import { never, presenceMs, type ShareGroup, type Worker } from './share-group.js'
import type { ShareParts } from './share-parts.js'

/** Locks that end at nearly the same time are found by one pass over all locks. */
const expiryPauseMs = 50
/** How late a heartbeat may be that shows that a member has outlived its connection. */
const heartbeatSlackMs = 2000
/** A member that closes has fetches waiting at other brokers for a moment, and would release what they bring. */
const closingMs = 5000
const lostReason = 'its worker died or hung'

type Taken = Map<JobWindow, LockedRange[]>

export class Locks {
  private readonly parts: ShareParts

  constructor(parts: ShareParts) {
    this.parts = parts
  }

  take(asked: Asked<'take'>): Answered<'take'> {
    const group = this.parts.named(asked.group)
    const { clock, topics } = this.parts
    const unknown = asked.from.flatMap(({ topicId, partitions }) => {
      // Kafka's members name their partitions, and get topics only by subscribing.
      return partitions !== null || group.topics.has(topicId) ? [] : (topics.topicById(topicId) ?? [])
    })
    if (unknown.length > 0) this.parts.checkSpace(group, unknown)
    for (const topic of unknown) group.addTopic(topic, clock.nowMs)
    const lockMs = asked.lockMs || group.config.lockMs
    const stale: number[] = []
    for (const [index, one] of asked.settlements.entries())
      if (!this.settle(group, asked.worker, one)) stale.push(index)
    const taken: Taken = new Map()
    // A take that waited behind a dead connection must not lock jobs for a worker that has moved on. Numbers wrap.
    const lastNumber = group.workers.get(asked.worker)?.takeNumber ?? 0
    const isLate = asked.number !== 0 && lastNumber !== 0 && ((asked.number - lastNumber) | 0) < 0
    if (asked.maxRecords > 0 && !isLate)
      this.fill(group, group.workerNamed(asked.worker, clock.steadyMs), { ...asked, lockMs }, taken)
    const parts = Array.from(taken, ([{ topicId, partition }, ranges]) => {
      return { topicId, partition, ranges: ranges.sort((one, other) => one.offset - other.offset) }
    })
    return { stale, taken: parts, lockMs, hasMore: asked.maxRecords > 0 && hasWork(group) }
  }

  private fill(group: ShareGroup, worker: Worker, asked: Asked<'take'>, taken: Taken): void {
    const { nowMs, steadyMs } = this.parts.clock
    const windows = windowsIn(group, asked.from)
    worker.takeNumber = asked.number
    let isAlone = false
    for (const [run, window] of worker.runs) {
      isAlone ||= run.isAlone
      if (asked.number === 0) break
      if (run.takeNumber !== asked.number || !windows.includes(window)) continue
      // The worker has not seen these jobs, so their time begins now.
      run.lockedMs = steadyMs
      this.prolong(group, run)
      addRange(taken, window, run)
    }
    if (isAlone || taken.size > 0 || isBlockedByLetters(group)) return
    for (const window of windows) window.endBackoffs(nowMs)
    if (this.takeSuspect(group, worker, windows, asked, taken)) return
    let [left, rangesLeft] = [asked.maxRecords, maxRangesPerStep]
    const first = group.takeCount++
    for (let step = 0; step < windows.length && left > 0; step++) {
      const window = windows[(first + step) % windows.length]!
      for (let run = window.ready.first; run !== undefined && left > 0 && rangesLeft-- > 0; run = window.ready.first) {
        const free = group.config.maxLocks - window.counts.locked
        if (free <= 0) break
        if (taken.size > 0 && group.hasMuchToStore) return
        const count = Math.min(
          run.count,
          asked.finishesBatch && run.isBatch ? group.config.maxLocks : Math.min(left, free),
        )
        if (count === run.count) window.ready.pop()
        addRange(taken, window, this.lock(group, window, window.split(run, count), worker, asked))
        left -= count
      }
    }
  }

  /** Returns true if the worker must get nothing else: it has a suspect now, or is being drained for one. */
  private takeSuspect(group: ShareGroup, worker: Worker, windows: JobWindow[], asked: Asked<'take'>, taken: Taken) {
    const window = windows.find((one) => one.suspects.first !== undefined && one.counts.locked < group.config.maxLocks)
    if (window === undefined) return false
    if (this.parts.clock.steadyMs - (group.members.get(worker.id)?.closedMs ?? -never) < closingMs) return true
    if (worker.runs.size > 0) {
      const { draining } = group
      const isVacant = draining === undefined || draining.runs.size === 0
      if (isVacant || this.parts.clock.steadyMs - draining.seenMs > presenceMs) group.draining = worker
      return group.draining === worker
    }
    const run = window.suspects.first!
    if (run.count === 1) window.suspects.pop()
    const suspect = this.lock(group, window, window.split(run, 1), worker, asked)
    suspect.isAlone = true
    // The worker that was drained for it may have other jobs again.
    group.hasNewWork ||= group.draining !== undefined
    group.draining = undefined
    addRange(taken, window, suspect)
    return true
  }

  private lock(group: ShareGroup, window: JobWindow, run: JobRun, worker: Worker, asked: Asked<'take'>): JobRun {
    const { nowMs, steadyMs } = this.parts.clock
    window.cursors.beginOffset = -1
    run.attempts++
    run.atMs = Math.floor(nowMs)
    run.worker = worker.id
    run.lock = window.cursors.serial++
    run.lockMs = asked.lockMs
    run.takeNumber = asked.number
    run.lockedMs = steadyMs
    run.deadlineMs = steadyMs + asked.lockMs
    run.ending = 'lost'
    run.isDetached = false
    window.move(run, 'locked', '')
    worker.hasCompany = worker.runs.size > 0 || run.count > 1
    worker.runs.set(run, window)
    group.expireBy(run.deadlineMs)
    return run
  }

  // ---- the end of an attempt

  /** Returns false, and changes nothing, unless the worker has all the locks. */
  private settle(group: ShareGroup, workerId: string, settlement: Settlement): boolean {
    const window = group.windowAt(settlement)
    if (window === undefined) return false
    const ranges = withoutFinished(window, settlement.ranges)
    let endOffset = 0
    for (const range of ranges) {
      if (range.outcome === 'renew' && range.lock < 0 && !group.config.mayRenew) return false
      if (range.offset < endOffset || range.count <= 0 || !holds(window, workerId, range)) return false
      endOffset = range.offset + range.count
    }
    for (const range of ranges) {
      for (let offset = range.offset; offset < range.offset + range.count;) {
        const whole = window.runAt(offset)!
        if (whole.offset < offset) this.splitLocked(group, window, whole, offset - whole.offset)
        const run = this.splitLocked(group, window, whole, range.offset + range.count - offset)
        offset = run.endOffset
        this.end(group, window, run, range)
      }
    }
    return true
  }

  private splitLocked(group: ShareGroup, window: JobWindow, run: JobRun, count: number): JobRun {
    const front = window.split(run, count)
    group.workers.get(run.worker)!.runs.set(front, window)
    return front
  }

  private end(group: ShareGroup, window: JobWindow, run: JobRun, { outcome, lock, delayMs, reason }: Settled): void {
    if (outcome === 'renew') return this.prolong(group, run)
    if (outcome === 'gone') return this.expire(group, window, run)
    if (outcome === 'release' && lock < 0) return this.releaseUnjudged(group, window, run)
    unlock(group, run)
    if (outcome === 'giveBack') return giveBack(window, run)
    run.losses = 0
    if (outcome === 'release') return this.retry(group, window, run, reason, delayMs)
    if (outcome === 'reject') return this.fail(group, window, run, reason || 'its worker rejected it')
    group.totals.done += run.count
    window.move(run, 'done')
  }

  private prolong(group: ShareGroup, run: JobRun): void {
    run.deadlineMs = this.parts.clock.steadyMs + run.lockMs
    group.expireBy(run.deadlineMs)
  }

  private retry(group: ShareGroup, window: JobWindow, run: JobRun, reason: string, delayMs = -1): void {
    const { maxAttempts, backoff } = group.config
    if (run.attempts >= maxAttempts) return this.fail(group, window, run, reason || 'it has had all its attempts')
    // Up to a quarter more keeps jobs that failed together from coming back together.
    const jitter = 1 + (Math.imul(run.offset + run.attempts, 0x9e37_79b1) >>> 24) / 1024
    const waitMs =
      delayMs >= 0 ? delayMs : Math.min(backoff.maxMs, backoff.minMs * 2 ** Math.min(run.attempts - 1, 30) * jitter)
    run.atMs = Math.ceil(this.parts.clock.nowMs + waitMs)
    window.move(run, waitMs > 0 ? 'backoff' : 'ready', keptReason(group, reason))
  }

  private fail(group: ShareGroup, window: JobWindow, run: JobRun, reason: string): void {
    const { deadLetterTopic } = group.config
    // Kafka's members can subscribe to that topic, and a letter of a letter would come back without end.
    const isLetter = deadLetterTopic === this.parts.topics.topicById(window.topicId)?.name
    if (deadLetterTopic === '' || isLetter) this.drop(group, window, run, reason)
    else window.move(run, 'dying', keptReason(group, reason))
  }

  /** Finishes jobs that failed for good and have no other topic for their letters. */
  drop(group: ShareGroup, window: JobWindow, run: JobRun, reason: string): void {
    group.totals.dropped += run.count
    const what = `queue ${shown(group.id)} dropped ${this.textOf(window, run)}: ${shown(reason)}`
    this.parts.note(`${what}. To keep such jobs, set errors.deadletterqueue.topic.name to another topic`)
    window.move(run, 'done')
  }

  /** Finishes jobs whose records the log no longer has. */
  expire(group: ShareGroup, window: JobWindow, run: JobRun): void {
    if (run.state === 'locked') unlock(group, run)
    this.countExpired(group, window, run)
    window.move(run, 'done')
  }

  countExpired(group: ShareGroup, window: JobWindow, range: Pick<JobRun, 'offset' | 'count'>): void {
    group.totals.expired += range.count
    const what = `queue ${shown(group.id)} had not finished ${this.textOf(window, range)} when the topic deleted them`
    this.parts.note(`${what}. Raise the topic's retention, or add workers`)
  }

  private textOf({ topicId, partition }: JobWindow, { offset, count }: Pick<JobRun, 'offset' | 'count'>): string {
    const name = this.parts.topics.topicById(topicId)?.name ?? topicId
    return `${count === 1 ? `offset ${offset}` : `offsets ${offset} to ${offset + count - 1}`} of ${name}-${partition}`
  }

  private lose(group: ShareGroup, window: JobWindow, run: JobRun): void {
    const { isAlone, ending } = run
    if (ending === 'release') return this.releaseUnjudged(group, window, run)
    unlock(group, run)
    if (ending === 'giveBack') return giveBack(window, run)
    run.losses++
    // Another job of that worker may be to blame, so a job fails for good only in an attempt without company.
    if (run.attempts >= group.config.maxAttempts && !isAlone) window.move(run, 'ready', lostReason)
    else this.retry(group, window, run, lostReason)
  }

  /**
   * Kafka's members release all that they have polled when one record fails, and so does closing. As in Kafka, the last
   * attempt is therefore alone.
   */
  private releaseUnjudged(group: ShareGroup, window: JobWindow, run: JobRun): void {
    const hadCompany = !run.isAlone && group.workers.get(run.worker)!.hasCompany
    unlock(group, run)
    run.losses = 1
    if (run.attempts >= group.config.maxAttempts && hadCompany) window.move(run, 'ready')
    else this.retry(group, window, run, '')
  }

  // ---- time

  renew({ group: id, worker: workerId, lockMs, timeoutMs }: Asked<'renew'>): number {
    const group = this.parts.named(id)
    const { steadyMs } = this.parts.clock
    let count = 0
    if (!group.workers.has(workerId)) return count
    for (const run of group.workerNamed(workerId, steadyMs).runs.keys()) {
      const limitMs = timeoutMs > 0 ? run.lockedMs + timeoutMs : never
      if (run.deadlineMs > steadyMs) run.deadlineMs = Math.min(limitMs, steadyMs + (lockMs || run.lockMs))
      group.expireBy(run.deadlineMs)
      if (run.deadlineMs > steadyMs) count += run.count
    }
    return count
  }

  leave({ group: id, worker: workerId, from, how }: Asked<'leave'>): Answered<'leave'> {
    const group = this.parts.find(id)
    const worker = group?.workers.get(workerId)
    // A worker that has lost its connection may still run the job, so the next one of that key waits for the lock.
    if (group === undefined || worker === undefined || (how === 'lost' && group.config.isOrdered)) return {}
    const windows = from === null ? undefined : new Set(windowsIn(group, from))
    const { steadyMs } = this.parts.clock
    const { heartbeatMs, sessionMs } = group.config
    const member = group.members.get(workerId)
    // Clients and brokers close idle connections, so only a missing heartbeat shows that a member has died.
    if (how === 'lost' && member !== undefined) group.keepDetached(workerId, steadyMs + heartbeatMs + heartbeatSlackMs)
    for (const [run, window] of worker.runs) {
      if (windows?.has(window) === false) continue
      if (how === 'release' && member !== undefined) member.closedMs = steadyMs
      if (how === 'lost' && member !== undefined) run.isDetached = true
      // Java's consumer leaves its group during a long job, after max.poll.interval.ms, and still works on it.
      else if (how !== 'lost' || steadyMs - run.lockedMs < sessionMs) {
        run.deadlineMs = -never
        run.ending = how
      }
    }
    worker.seenMs = -never
    this.expireLocks(group)
    return {}
  }

  /** Ends the locks that have run out, and forgets silent workers. Sets `expiryMs`. */
  expireLocks(group: ShareGroup): void {
    const { steadyMs } = this.parts.clock
    let [nextMs, left] = [never, maxRangesPerStep]
    for (const worker of group.workers.values()) {
      for (const [run, window] of worker.runs) {
        const endMs = run.isDetached ? Math.min(run.deadlineMs, worker.silentMs) : run.deadlineMs
        if (endMs <= steadyMs && left-- > 0) this.lose(group, window, run)
        else nextMs = Math.min(nextMs, endMs)
      }
      const goneMs = worker.seenMs + presenceMs
      if (goneMs > steadyMs) nextMs = Math.min(nextMs, goneMs)
      else if (worker.runs.size === 0) group.workers.delete(worker.id)
      else nextMs = Math.min(nextMs, steadyMs + presenceMs)
    }
    for (const { seenMs } of group.members.values()) nextMs = Math.min(nextMs, seenMs + group.config.sessionMs)
    group.expiryMs = left < 0 ? steadyMs : Math.max(nextMs, steadyMs + expiryPauseMs)
  }
}

export function isBlockedByLetters(group: ShareGroup): boolean {
  if (group.openCount < queueLimits.dyingJobs) return false
  let count = 0
  for (const window of group.windows()) count += window.counts.dying
  return count >= queueLimits.dyingJobs
}

export function hasWork(group: ShareGroup): boolean {
  for (const { counts } of group.windows()) if (counts.ready > 0 && counts.locked < group.config.maxLocks) return true
  return false
}

function windowsIn(group: ShareGroup, from: readonly Selection[]): JobWindow[] {
  return from.flatMap(({ topicId, partitions }) => {
    const windows = group.topics.get(topicId) ?? []
    return partitions === null ? windows : partitions.flatMap((partition) => windows[partition] ?? [])
  })
}

function addRange(taken: Taken, window: JobWindow, { offset, count, attempts: attempt, lock }: JobRun): void {
  if (!taken.has(window)) taken.set(window, [])
  taken.get(window)!.push({ offset, count, attempt, lock })
}

/** Kafka's members, which name no lock, may acknowledge offsets below the start offset again. That changes nothing. */
function withoutFinished({ startOffset }: JobWindow, ranges: readonly Settled[]): readonly Settled[] {
  const isEarly = ({ lock, offset }: Settled): boolean => lock < 0 && offset < startOffset
  if (!ranges.some(isEarly)) return ranges
  return ranges.flatMap((range) => {
    if (!isEarly(range)) return range
    const count = range.offset + range.count - startOffset
    return count > 0 ? { ...range, offset: startOffset, count } : []
  })
}

function holds(window: JobWindow, worker: string, { offset, count, lock }: Settled): boolean {
  for (let at = offset; at < offset + count;) {
    const run = window.runAt(at)
    if (run?.state !== 'locked') return false
    if (lock < 0 ? run.worker !== worker : run.lock !== lock) return false
    at = run.endOffset
  }
  return true
}

function unlock(group: ShareGroup, run: JobRun): void {
  const worker = group.workers.get(run.worker)!
  const wasHeld = worker.runs.delete(run)
  assert(wasHeld && run.state === 'locked', "a lock ends that its worker doesn't hold")
  if (worker.runs.size === 0 && (run.isAlone || group.draining === worker)) group.hasNewWork = true
  run.isAlone = false
}

function giveBack(window: JobWindow, run: JobRun): void {
  run.attempts--
  window.move(run, 'ready')
}

function keptReason(group: ShareGroup, reason: string): string {
  const { allReasonCharacters, shortReasonCharacters } = queueLimits
  if (group.reasonCharacters < allReasonCharacters || reason.length <= shortReasonCharacters) return reason
  // A slice would keep the whole text in memory.
  return `${Array.from(reason).slice(0, shortReasonCharacters).join('')}...`
}
