/**
 * What people see of a queue: its counts, its partitions, and why a job waits.
 * Runs on: shard workers. Touches: nothing.
 */
import { effectiveQueueEntries } from '#core/base/config/queue-config.js'
import { queueLimits } from '#core/base/config/queue-limits.js'
import { hasDelays, retentionMsOf } from '#core/base/config/topic-config.js'
import { countText, roundedSpanText } from '#core/base/text/quantities.js'
import type { TopicImage } from '#core/cluster/metadata/metadata-image.js'
import type {
  JobCounts,
  JobExplanation,
  OldestJob,
  OpenJob,
  QueueDescription,
  QueuePartition,
  QueueSummary,
} from '#core/wire/protocol/queue-documents.js'
import { Grant } from '../common/grant.js'
import type { JobRun } from './job-run.js'
import type { JobWindow } from './job-window.js'
import { isBlockedByLetters } from './locks.js'
import { type Asked, isBefore, type UnreadJobs } from './messages.js'
import type { ShareGroup } from './share-group.js'
import type { ShareParts } from './share-parts.js'

const shownJobs = 50
/** With a backlog in more partitions, the number of waiting jobs is an upper bound. */
const countedPartitions = 64
/** The oldest waiting job is looked for among the next to be taken, and those with the lowest offsets. */
const searchedRuns = { inPartition: 256, inQueue: 4096 } as const
const countNames = {
  ready: 'waiting',
  behind: 'waiting',
  locked: 'running',
  backoff: 'retrying',
  dying: 'dying',
} as const

type Answer = Omit<JobExplanation, 'id' | 'attempts'>
type Shown = readonly (readonly [TopicImage, JobWindow])[]

export class Descriptions {
  private readonly parts: ShareParts

  constructor(parts: ShareParts) {
    this.parts = parts
  }

  private shownOf(group: ShareGroup, visible: Grant): Shown {
    const topics = [...group.topics.keys()].flatMap((topicId) => this.parts.topics.topicById(topicId) ?? [])
    return topics
      .filter(({ name }) => visible.allowsStrictly(name))
      .sort((one, other) => (one.name < other.name ? -1 : 1))
      .flatMap((topic) => group.topics.get(topic.topicId)!.map((window) => [topic, window] as const))
  }

  summary(group: ShareGroup, visible: Grant, shown = this.shownOf(group, visible)): QueueSummary & UnreadJobs {
    const { nowMs } = this.parts.clock
    const { deadLetterTopic } = group.config
    const counts = { waiting: 0, delayed: 0, running: 0, retrying: 0, dying: 0 }
    let oldest: OldestJob | null = null
    let [isEstimate, problem] = [false, '']
    const searchedCount = Math.min(searchedRuns.inPartition, Math.floor(searchedRuns.inQueue / shown.length))
    for (const [topic, window] of shown) {
      const own = countsOf(window)
      for (const name of Object.keys(counts) as (keyof JobCounts)[]) counts[name] += own[name]
      for (const run of [window.ready.first, window.suspects.first, ...window.runs.slice(-1, searchedCount)]) {
        if (run?.state !== 'ready' && run?.state !== 'behind') continue
        const waitedMs = Math.max(0, Math.round(nowMs - (run.attempts > 0 ? run.atMs : run.timeMs)))
        if (waitedMs > (oldest?.waitedMs ?? -1)) oldest = { topic: topic.name, id: idOf(window, run.offset), waitedMs }
      }
      const isBehind = window.cursors.delayedCount > 0 && window.feed.nextDueMs < nowMs - 1000
      isEstimate ||= hasDelays(topic.configs) && (window.endOffset > window.cursors.offset || isBehind)
      if (window.feed.problem !== '')
        problem = `${topic.name}-${window.partition} can't be read: ${window.feed.problem}`
    }
    const isLetterTopicShown = deadLetterTopic !== '' && visible.allowsStrictly(deadLetterTopic)
    if (counts.dying > 0 && group.letters.problem !== '') {
      // The cause may name any of the queue's topics.
      const isCauseShown = isLetterTopicShown && this.shownOf(group, Grant.all).length === shown.length
      problem = `dead letters can't be stored${isCauseShown ? `: ${group.letters.problem}` : ''}`
    }
    const unread = shown.flatMap(([{ partitions }, { partition, cursors, endOffset }]) => {
      const range = { partitionId: partitions[partition]!.partitionId, fromOffset: cursors.offset, toOffset: endOffset }
      return cursors.offset >= 0 && cursors.offset < endOffset ? range : []
    })
    // Counts leave out aborted records, which are jobs for a queue that reads uncommitted ones.
    const counted = unread.slice(0, group.config.isCommitted ? countedPartitions : 0)
    return {
      group: group.id,
      topics: [...new Set(shown.map(([{ name }]) => name))],
      deadLetterTopic: isLetterTopicShown ? deadLetterTopic : '',
      workers: group.workerCount,
      ...counts,
      ...group.totals,
      oldest,
      isEstimate,
      isExact: counted.length === unread.length,
      holdsRetention: shown.some(([topic, window]) => this.holdsRetention(topic, window)),
      problem,
      unread: counted,
    }
  }

  describe(group: ShareGroup, visible: Grant): QueueDescription & UnreadJobs {
    const shown = this.shownOf(group, visible)
    const partitions = shown.map(([{ name: topic }, window]): QueuePartition => {
      const { partition, cursors, startOffset } = window
      const endOffset = Math.max(window.endOffset, cursors.offset)
      return { topic, partition, startOffset, endOffset, ...countsOf(window) }
    })
    const members = Array.from(group.members, ([memberId, { facts }]) => {
      const { epoch, clientId, address, rackId } = facts
      return {
        memberId,
        epoch,
        clientId,
        address,
        rackId,
        topics: facts.topics.filter((name) => visible.allowsStrictly(name)),
      }
    })
    const { epoch, entries } = group.facts
    const details = { partitions, members, jobs: firstJobs(shown), warnings: this.warningsOf(group, shown) }
    return { ...this.summary(group, visible, shown), epoch, settings: effectiveQueueEntries(entries), ...details }
  }

  private warningsOf(group: ShareGroup, shown: Shown): string[] {
    const warnings = new Set<string>()
    for (const [topic, window] of shown) {
      const { name, configs, partitions, topicId } = topic
      if (this.holdsRetention(topic, window)) {
        warnings.add(
          `Topic ${name} grows past its retention, because it keeps unfinished jobs. Finish or discard them.`,
        )
      }
      if ((configs['flush'] ?? 'commit') !== 'commit') {
        warnings.add(`Topic ${name} has flush=${configs['flush']}, so a power cut can lose jobs. Set flush=commit.`)
      }
      if (group.topics.get(topicId)!.length < partitions.length) {
        warnings.add(
          `The queue doesn't read all partitions of ${name}, because it may have at most ${queueLimits.partitions}.`,
        )
      }
      if (this.isFull(group, window)) {
        warnings.add(
          `The queue reads no more of ${name} until some of its ${countText(group.openCount)} open jobs are finished.`,
        )
      }
      if (window.cursors.due.dueMs > this.parts.clock.nowMs + 60_000) {
        warnings.add(`A broker's clock was ahead, so delayed jobs of ${name} take up the window while they wait.`)
      }
    }
    if (group.totals.expired > 0) {
      const count = countText(group.totals.expired)
      warnings.add(
        `Its topics lost ${count} of its unfinished jobs to retention.bytes, compaction or a deletion of records.`,
      )
    }
    return [...warnings].slice(0, 20)
  }

  private holdsRetention({ configs }: TopicImage, { runs: { first } }: JobWindow): boolean {
    if (first === undefined || first.timeMs <= 0) return false
    const retentionMs = retentionMsOf(configs)
    return retentionMs >= 0 && this.parts.clock.nowMs - first.timeMs > retentionMs
  }

  private isFull(group: ShareGroup, { openCount, counts }: JobWindow): boolean {
    return counts.ready === 0 && openCount >= group.windowShare(this.parts.budget)
  }

  explain(asked: Asked<'explain'>): JobExplanation {
    const group = this.parts.named(asked.group)
    const window = group.windowAt(asked)
    const run = window?.runAt(asked.offset)
    const answer =
      window !== undefined && run !== undefined
        ? this.ofOpen(group, window, run, asked.offset)
        : this.ofOther(group, window, asked)
    const error = run === undefined || run.reason === '' ? {} : { error: run.reason }
    return { id: `${asked.partition}:${asked.offset}`, attempts: run?.attempts ?? 0, ...answer, ...error }
  }

  private ofOpen(group: ShareGroup, window: JobWindow, run: JobRun, offset: number): Answer {
    const { nowMs } = this.parts.clock
    const { atMs, attempts, reason } = run
    const failure = `attempt ${attempts} of ${group.config.maxAttempts} failed${reason === '' ? '' : `: ${reason}`}`
    if (run.state === 'locked') {
      const span = roundedSpanText(Math.max(0, nowMs - atMs))
      const text = `attempt ${attempts} has run for ${span} on worker ${run.worker}`
      return { reason: 'running', text, atMs, worker: run.worker }
    }
    if (run.state === 'dying') {
      const delay = group.letters.problem === '' ? 'is being stored' : "can't be stored; describe the queue to see why"
      return { reason: 'deadLetter', text: `its dead letter ${delay}; ${failure}` }
    }
    if (run.state === 'backoff' && attempts === 0) return this.delayed(atMs)
    if (run.state === 'backoff') {
      return {
        reason: 'backoff',
        text: `next attempt in ${roundedSpanText(Math.max(0, atMs - nowMs))}; ${failure}`,
        atMs,
      }
    }
    if (run.state === 'behind') {
      let head = run
      while (head.before !== undefined) head = head.before
      const behind = idOf(window, head.offset)
      return { reason: 'behindKey', text: `behind job ${behind}, which has the same key`, behind }
    }
    if (group.hasWorkers && window.isSuspect(run)) {
      const cause = reason === '' ? 'a member has released it, perhaps with others' : reason
      return { reason: 'suspect', text: `waits for an idle worker, to run alone, because ${cause}` }
    }
    // An older job that waits for its key keeps its rank, and so goes first once the key is free.
    const earlier = { ready: offset - run.offset, behind: 0 }
    for (const { state, rank, count } of window.runs.all()) {
      if ((state === 'ready' || state === 'behind') && rank < run.rank) earlier[state] += count
    }
    return this.inLine(group, window, earlier)
  }

  private ofOther(
    group: ShareGroup,
    window: JobWindow | undefined,
    { offset, dueMs, isPending }: Asked<'explain'>,
  ): Answer {
    if (window === undefined) return { reason: 'noWorker', text: 'no worker has taken jobs from its partition yet' }
    const { cursors, counts } = window
    const isUnread = offset >= cursors.offset
    const isAwaited = dueMs >= 0 && offset >= cursors.floorOffset && !isBefore({ dueMs, offset }, cursors.due)
    if (!isUnread && !isAwaited) {
      return {
        reason: 'finished',
        text: 'no longer in the queue: it is done or a dead letter, or the queue began after it',
      }
    }
    const isCommitted =
      group.config.isCommitted || hasDelays(this.parts.topics.topicById(window.topicId)?.configs ?? {})
    if (isUnread && isPending && isCommitted) {
      return { reason: 'openTransaction', text: 'in or behind an open transaction; see streambus transaction list' }
    }
    if (dueMs > this.parts.clock.nowMs) return this.delayed(dueMs)
    if (group.hasWorkers && this.isFull(group, window)) {
      const count = countText(window.openCount)
      const text = `not read yet, because ${count} jobs of its partition run, back off or wait for their key`
      return { reason: 'windowFull', text }
    }
    const unreadCount = Math.max(0, offset - Math.max(0, cursors.offset))
    return this.inLine(group, window, { ready: counts.ready + unreadCount, behind: counts.behind })
  }

  private delayed(atMs: number): Answer {
    return { reason: 'delayed', text: `due in ${roundedSpanText(Math.max(0, atMs - this.parts.clock.nowMs))}`, atMs }
  }

  private inLine(group: ShareGroup, window: JobWindow, { ready, behind }: Record<'ready' | 'behind', number>): Answer {
    if (!group.hasWorkers) return { reason: 'noWorker', text: 'the queue has no worker' }
    if (isBlockedByLetters(group)) {
      return { reason: 'deadLetter', text: 'the queue hands out nothing until its dead letters are stored' }
    }
    if (window.counts.locked >= group.config.maxLocks) {
      const count = countText(window.counts.locked)
      const text = `${count} jobs of its partition run, which is share.partition.max.record.locks`
      return { reason: 'locksTaken', text }
    }
    const ahead = ready + behind
    if (ahead === 0) return { reason: 'queued', text: 'next in line; all workers are busy', ahead }
    const keyed = behind === 0 ? '' : `, including ${countText(behind)} that will go first as soon as their key is free`
    const text = `${countText(ahead)} ${ahead === 1 ? 'job is' : 'jobs are'} ahead of it${keyed}`
    return { reason: 'queued', text, ahead }
  }
}

function idOf({ partition }: JobWindow, offset: number): string {
  return `${partition}:${offset}`
}

function countsOf({ counts, cursors, endOffset }: JobWindow): JobCounts {
  const unread = cursors.offset < 0 ? 0 : Math.max(0, endOffset - cursors.offset)
  const { ready, behind, locked: running, backoff: retrying, dying } = counts
  return { waiting: ready + behind + unread, delayed: cursors.delayedCount, running, retrying, dying }
}

function firstJobs(shown: Shown): OpenJob[] {
  const busy = shown.filter(([, { runs }]) => runs.first !== undefined).slice(0, shownJobs)
  return busy.flatMap(([{ name: topic }, window]) => {
    const jobs: OpenJob[] = []
    const most = Math.floor(shownJobs / busy.length)
    for (const { offset, count, state, attempts } of window.runs.slice(-1, most)) {
      for (let at = offset; at < offset + count && jobs.length < most && state !== 'done'; at++) {
        jobs.push({ topic, id: idOf(window, at), state: countNames[state], attempts })
      }
    }
    return jobs
  })
}
