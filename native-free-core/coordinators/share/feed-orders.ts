/**
 * Gives the feeder its work: scans that fill the windows, and dead letters to write. A shard can neither read another
 * partition nor send a request, so the feeder on main keeps one request waiting here.
 * Runs on: shard workers. Touches: the queues.
 *
 * Each order has a ticket and gets one result. A result whose ticket was cancelled changes nothing.
 */
import { queueLimits } from '#core/base/config/queue-limits.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { JobRun } from './job-run.js'
import type { JobWindow } from './job-window.js'
import type { Locks } from './locks.js'
import { type Answered, type Asked, type LetterOrder, maxRangesPerStep, type ScanOrder } from './messages.js'
import { isReturning, markOf, Redrives } from './redrives.js'
import { ScanResults } from './scan-results.js'
import { fromLogStart, never, type ShareGroup } from './share-group.js'
import type { ShareParts } from './share-parts.js'

/** How often a window without space learns where its log begins and ends. */
const pollMs = 2000
/** Due jobs collect for this long between two scans, unless they are behind. */
const duePauseMs = 20
const retryMs = 250
const letterRetryMs = 2000
const lettersPerOrder = 100
const unreadRunsPerStep = 1000

type Ticket =
  | { readonly group: ShareGroup; readonly window: JobWindow; readonly kind: ScanOrder['kind']; hadDelays: boolean }
  | { readonly group: ShareGroup; readonly kind: 'letters'; readonly runs: readonly [JobRun, JobWindow][] }

export class FeedOrders {
  private readonly parts: ShareParts
  private readonly locks: Locks
  private readonly results: ScanResults
  private readonly redrives: Redrives
  private readonly tickets = new Map<number, Ticket>()
  private unsent = { scans: [] as ScanOrder[], letters: [] as LetterOrder[], cancelled: [] as number[] }
  private feeder = 0
  private callId = 0
  private lastTicket = 0
  private unreadLeft = unreadRunsPerStep

  constructor(parts: ShareParts, locks: Locks) {
    this.parts = parts
    this.locks = locks
    this.results = new ScanResults(parts, locks)
    this.redrives = new Redrives(parts)
  }

  /** Holds the request until there are orders. `groups` are all queues, for a feeder that takes over. */
  await({ feeder, isFirst }: Asked<'orders'>, callId: number, groups: Iterable<ShareGroup>): void {
    if (!isFirst && feeder !== this.feeder) {
      throw new StreamBusError('COORDINATOR_NOT_AVAILABLE', 'the coordinator has loaded again')
    }
    if (this.callId !== 0) this.parts.reply(this.callId, 'orders', { scans: [], letters: [], cancelled: [] })
    this.callId = callId
    if (!isFirst) return
    this.feeder = feeder
    this.tickets.clear()
    this.unsent = { scans: [], letters: [], cancelled: [] }
    for (const group of groups) {
      this.parts.find(group.id)
      group.letters.ticket = 0
      for (const window of group.windows()) {
        window.feed.logTicket = window.feed.dueTicket = 0
        group.touched.add(window)
      }
    }
  }

  /** Call it at the end of each step. */
  send(): void {
    this.unreadLeft = unreadRunsPerStep
    const { scans, letters, cancelled } = this.unsent
    if (this.callId === 0 || scans.length + letters.length + cancelled.length === 0) return
    this.parts.reply(this.callId, 'orders', this.unsent)
    this.unsent = { scans: [], letters: [], cancelled: [] }
    this.callId = 0
  }

  /** Orders what the queue's touched windows need. Returns when to call again, by the steady clock. */
  review(group: ShareGroup): number {
    let nextMs = never
    if (this.feeder === 0) return nextMs
    let hasDying = false
    for (const window of group.touched) {
      const { feed } = window
      window.isStocked ||= group.hasWorkers
      if (window.isStocked && !group.hasWorkers) this.giveUpStock(window)
      if (feed.logTicket < 0) feed.logTicket = this.cancel(-feed.logTicket)
      if (feed.dueTicket < 0) feed.dueTicket = this.cancel(-feed.dueTicket)
      if (group.windowAt(window) !== window) continue
      // Its log and its window are incomplete. Opening the topic touches the window again.
      if (this.parts.topics.topicById(window.topicId)?.archive?.state === 'restoring') continue
      if (window.isStocked && !group.hasWorkers) nextMs = this.parts.clock.steadyMs
      else nextMs = Math.min(nextMs, this.reviewDue(group, window), this.reviewLog(group, window))
      hasDying ||= window.counts.dying > 0
    }
    return hasDying ? Math.min(nextMs, this.reviewLetters(group)) : nextMs
  }

  /** Abandoned queues would otherwise fill the budget. It may take several steps. */
  private giveUpStock(window: JobWindow): void {
    if (this.unreadLeft <= 0) return
    const count = window.openCount > queueLimits.idleOpenJobs ? window.unread(this.unreadLeft) : 0
    window.isStocked = count === this.unreadLeft
    if (count === 0) return
    // A window's cursors and its queue's name take as much space as many runs.
    this.unreadLeft -= count + 100
    // Scans under way began at the old cursor.
    const { feed } = window
    feed.logTicket = -Math.abs(feed.logTicket)
    feed.dueTicket = -Math.abs(feed.dueTicket)
  }

  private cancel(ticket: number): number {
    if (this.tickets.delete(ticket)) this.unsent.cancelled.push(ticket)
    return 0
  }

  /** How many more jobs the window should get, if it is to have `factor` times its usual stock. */
  private spaceIn(group: ShareGroup, window: JobWindow, factor: number): number {
    const { counts, openCount } = window
    const { idleOpenJobs } = queueLimits
    const share = group.windowShare(this.parts.budget)
    const awaitedCount = window.feed.dueTicket === 0 ? 0 : window.awaitedCount
    const stock = group.hasWorkers ? Math.max(idleOpenJobs, 2 * group.config.maxLocks) : idleOpenJobs
    const held = group.hasWorkers ? counts.ready : counts.ready + counts.behind
    const space = Math.min(factor * stock - held, share - openCount - awaitedCount)
    // Small scans would cost more than they bring while there is still work.
    return space < Math.min(stock, share) / 4 && counts.ready > space ? 0 : Math.max(0, space)
  }

  private reviewLog(group: ShareGroup, window: JobWindow): number {
    const { feed } = window
    const { steadyMs } = this.parts.clock
    if (feed.logTicket !== 0) return never
    if (steadyMs < feed.logAtMs) return feed.logAtMs
    const maxRecords = this.spaceIn(group, window, 1)
    if (maxRecords === 0 && steadyMs < feed.pollAtMs) return feed.pollAtMs
    feed.pollAtMs = steadyMs + pollMs
    this.results.passThinned(group, window)
    feed.logTicket = this.order(group, window, window.cursors.offset < 0 ? 'start' : 'log', maxRecords)
    return never
  }

  private reviewDue(group: ShareGroup, window: JobWindow): number {
    const { feed, cursors } = window
    const { nowMs, steadyMs } = this.parts.clock
    // `delayedCount` can't decide this, because the index also lists thinned records that no log scan has counted.
    if (feed.dueTicket !== 0 || feed.nextDueMs === never || cursors.floorOffset >= cursors.offset) return never
    const atMs = Math.max(feed.dueAtMs, steadyMs + feed.nextDueMs - nowMs)
    if (steadyMs < atMs) return atMs
    // Due jobs get a stock of their own, so that a backlog in the log can't keep them out.
    const maxRecords = Math.min(maxRangesPerStep, this.spaceIn(group, window, 2))
    if (maxRecords === 0) return never
    window.skipped = undefined
    window.awaitedCount = maxRecords
    feed.dueTicket = this.order(group, window, 'due', maxRecords)
    return never
  }

  private order(group: ShareGroup, window: JobWindow, kind: ScanOrder['kind'], maxRecords: number): number {
    const { topicId, partition, cursors, endOffset } = window
    const { offset, floorOffset, due } = cursors
    const hasDelays = this.results.hasDelays(window)
    const { isOrdered, isCommitted } = group.config
    const start = cursors.beginOffset === fromLogStart ? 'earliest' : group.config.start
    const ticket = ++this.lastTicket
    this.tickets.set(ticket, { group, window, kind, hadDelays: hasDelays })
    const isEmpty = window.runs.first === undefined && cursors.delayedCount === 0
    const flags = { isOrdered, hasDelays, isEmpty, isCommitted: isCommitted || hasDelays }
    this.unsent.scans.push({
      ticket,
      kind,
      payer: group.facts.payer,
      topicId,
      partition,
      start,
      offset,
      floorOffset,
      endOffset,
      due,
      maxRecords,
      ...flags,
    })
    return ticket
  }

  private claim(feeder: number, number: number): Ticket | undefined {
    const ticket = feeder === this.feeder ? this.tickets.get(number) : undefined
    if (ticket === undefined) return undefined
    this.tickets.delete(number)
    return this.parts.find(ticket.group.id) === ticket.group ? ticket : undefined
  }

  /** Returns true if the result must be stored at once. Others can be found again, and wait for the next take. */
  scanned({ feeder, ticket: number, result }: Asked<'scanned'>): boolean {
    const ticket = this.claim(feeder, number)
    if (ticket === undefined || ticket.kind === 'letters') return false
    const { group, window, kind } = ticket
    const { feed } = window
    const { nowMs, steadyMs } = this.parts.clock
    const field = kind === 'due' ? 'dueTicket' : 'logTicket'
    const isCancelled = feed[field] !== number
    group.touched.add(window)
    feed[field] = 0
    // Outside the primary region, no review withdraws a cancelled ticket.
    if (isCancelled) return false
    feed.problem = result.problem
    if (result.problem !== '') feed[kind === 'due' ? 'dueAtMs' : 'logAtMs'] = steadyMs + retryMs
    else if (kind === 'start') this.results.started(group, window, result)
    // The topic got its delays during the scan, which may have taken a delayed record for an ordinary one.
    else if (kind === 'log' && ticket.hadDelays !== this.results.hasDelays(window)) feed.pollAtMs = 0
    else if (kind === 'log') this.results.ofLog(group, window, result, ticket.hadDelays)
    else {
      this.results.ofDueIndex(group, window, result)
      feed.dueAtMs = feed.nextDueMs < nowMs - duePauseMs ? 0 : steadyMs + duePauseMs
    }
    return kind === 'start'
  }

  // ---- dead letters

  sendBack(asked: Asked<'sendBack'>): Answered<'sendBack'> {
    return this.redrives.sendBack(asked, this.feeder)
  }

  private reviewLetters(group: ShareGroup): number {
    const { letters, config } = group
    const { topics, clock } = this.parts
    if (letters.ticket !== 0) return never
    if (clock.steadyMs < letters.atMs) return letters.atMs
    const sources = group.facts.letterSources.resolvedIn(topics)
    const runs: [JobRun, JobWindow][] = []
    const isFull = (): boolean => runs.length === lettersPerOrder || (runs.length > 0 && group.hasMuchToStore)
    for (const window of group.windows()) {
      const name = window.dying.size === 0 ? undefined : topics.topicById(window.topicId)?.name
      if (name === undefined) continue
      let dying = Array.from(window.dying)
      if (config.deadLetterTopic !== '' && !sources.allowsStrictly(name)) {
        const remedy = 'set it again as a user who may'
        letters.problem = `whoever chose the dead-letter topic may not read topic ${name}; ${remedy}`
        dying = dying.filter(isReturning)
      }
      for (const run of dying.slice(0, lettersPerOrder)) {
        while (!isFull() && runs.at(-1)?.[0] !== run) runs.push([window.split(run, 1), window])
      }
    }
    if (runs.length === 0) return (letters.atMs = clock.steadyMs + letterRetryMs)
    const dropped = config.deadLetterTopic === '' ? runs.filter(([run]) => !isReturning(run)) : []
    if (dropped.length > 0) {
      for (const [run, window] of dropped) this.locks.drop(group, window, run, run.reason)
      letters.problem = ''
      group.hasNewWork = true
      return clock.steadyMs
    }
    const ticket = (letters.ticket = ++this.lastTicket)
    this.tickets.set(ticket, { group, kind: 'letters', runs })
    this.unsent.letters.push({
      ticket,
      group: group.id,
      topic: config.deadLetterTopic,
      copiesRecord: config.copiesRecord,
      letters: runs.map(([run, { topicId, partition }]) => {
        const { offset, attempts, reason } = run
        return { topicId, partition, offset, attempts, reason, mark: markOf(run) }
      }),
    })
    return never
  }

  lettersStored({ feeder, ticket: number, stored, problem }: Asked<'lettersStored'>): void {
    const ticket = this.claim(feeder, number)
    if (ticket?.kind !== 'letters') return
    const { group, runs } = ticket
    Object.assign(group.letters, {
      ticket: 0,
      problem,
      atMs: problem === '' ? 0 : this.parts.clock.steadyMs + letterRetryMs,
    })
    for (const [index, [run, window]] of runs.entries()) {
      const isStored = stored.includes(index)
      if (isStored && run.attempts > 0) group.totals.dead++
      if (run.state !== 'dying') continue
      if (isStored && isReturning(run)) this.redrives.release(group, window, run)
      else if (isStored) window.move(run, 'done')
      // A letter that can't be stored goes to the back, so that it doesn't hold up the others.
      else if (window.dying.delete(run)) window.dying.add(run)
    }
    group.hasNewWork = true
    for (const window of group.windows()) if (window.counts.dying > 0) group.touched.add(window)
    if (group.windowCount > 0) group.changed(group.windows().next().value!)
  }
}
