/**
 * Decides which failed jobs go back into their queue, so that each dead letter opens its job once.
 * Runs on: shard workers. Touches: one queue.
 *
 *   done --sendBack--> returning --the feeder has stored its letter's mark--> ready
 *
 * The first step is the decision. It is stored, so the second follows whoever dies. From then on the mark proves that
 * the letter went back, and the coordinator keeps nothing. Front ends read the marks. A token assures them that what
 * they have read is complete: it is issued while their jobs wait for no letter or mark, and it ends with the next mark.
 *
 * A returning job is stored as a dying one without attempts, and its reason names the letter. So a release
 * before 0.28 that loads it, as in a standby, writes a new letter for it.
 */
import { assert } from '#core/base/errors/assert.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { shown } from '../common/names.js'
import { JobRun } from './job-run.js'
import type { JobWindow } from './job-window.js'
import { type Answered, type Asked, type FoundRange, isBefore, type Letter } from './messages.js'
import type { ShareGroup } from './share-group.js'
import type { ShareParts } from './share-parts.js'

export function isReturning({ state, attempts }: JobRun): boolean {
  return state === 'dying' && attempts === 0
}

/** Returns the mark that the run waits for, or null if it waits for a letter. */
export function markOf(run: JobRun): Letter['mark'] {
  if (!isReturning(run)) return null
  const [, topic, partition, offset] = /^sent back from (\S+) at (\d+):(\d+)$/.exec(run.reason) ?? []
  assert(topic !== undefined, 'a returning job names its letter')
  return { topic, partition: Number(partition), coveredOffset: Number(offset), timestampMs: run.timeMs }
}

/** Whether the job will run anyway, because the queue has it or has yet to read it. */
export function isUnfinished(window: JobWindow, { offset, timeMs, isDelayed }: FoundRange): boolean {
  const { cursors } = window
  const isAwaited = isDelayed && offset >= cursors.floorOffset && !isBefore({ dueMs: timeMs, offset }, cursors.due)
  const run = window.runAt(offset)
  return offset >= cursors.offset || isAwaited || (run !== undefined && (run.state !== 'dying' || isReturning(run)))
}

/** Throws INVALID_REQUEST if the queue doesn't read that partition. */
export function windowOf(
  { topics }: ShareParts,
  group: ShareGroup,
  place: Pick<JobWindow, 'topicId' | 'partition'>,
): JobWindow {
  const window = group.windowAt(place)
  if (window !== undefined) return window
  const topic = topics.topicById(place.topicId)
  if (topic === undefined) {
    throw new StreamBusError('COORDINATOR_NOT_AVAILABLE', `the coordinator doesn't know topic id ${place.topicId}`)
  }
  const what = `partition ${place.partition} of topic ${topic.name}`
  throw new StreamBusError('INVALID_REQUEST', `queue ${shown(group.id)} takes no jobs from ${what}`)
}

export class Redrives {
  private readonly parts: ShareParts
  private readonly tokens = new WeakMap<ShareGroup, string>()
  private tokenCount = 0

  constructor(parts: ShareParts) {
    this.parts = parts
  }

  /** `feeder` is random and new after each load, which keeps tokens from repeating. It is 0 until there is one. */
  sendBack(asked: Asked<'sendBack'>, feeder: number): Answered<'sendBack'> {
    const group = this.parts.named(asked.group)
    const { topicId, letters } = asked
    const windows = asked.jobs.map(({ partition }) => windowOf(this.parts, group, { topicId, partition }))
    const isUnsettled = (window: JobWindow, index: number): boolean =>
      window.cursors.offset < 0 || window.runAt(asked.jobs[index]!.job.offset)?.state === 'dying'
    if (feeder === 0 || windows.some(isUnsettled)) return { token: '', outcomes: null }
    if (!this.tokens.has(group)) this.tokens.set(group, `${feeder} ${++this.tokenCount}`)
    const token = this.tokens.get(group)!
    if (asked.token !== token) return { token, outcomes: null }
    const reason = `sent back from ${letters.topic} at ${letters.partition}:${letters.coveredOffset}`
    return { token, outcomes: asked.jobs.map(({ job }, index) => this.admit(group, windows[index]!, job, reason)) }
  }

  private admit(group: ShareGroup, window: JobWindow, job: FoundRange, reason: string): 'sent' | 'open' | 'full' {
    if (isUnfinished(window, job)) return 'open'
    if (window.openCount >= group.windowShare(this.parts.budget)) return 'full'
    const run = new JobRun(job.offset, 1, window.cursors.serial++)
    run.state = 'dying'
    run.reason = reason
    run.timeMs = job.timeMs
    if (group.config.isOrdered) run.keyHash = job.keyHash
    window.cursors.beginOffset = -1
    window.insert(run)
    return 'sent'
  }

  /** Call it when the mark of a returning job is stored. */
  release(group: ShareGroup, window: JobWindow, run: JobRun): void {
    this.tokens.delete(group)
    run.timeMs = Math.floor(this.parts.clock.nowMs)
    window.move(run, 'ready', '')
  }
}
