/**
 * The loop of a flow. It follows the group's assignment, and commits its tasks' output, state and offsets together.
 * Runs on: main thread of clients. Touches: a consumer and a transactional producer of its own.
 *
 * All stages share one group, so an edit of the program never separates a topic from its offsets. Tasks come and go
 * only between transactions, and a partition counts as in progress until its transaction has ended.
 */
import { setMaxListeners } from 'node:events'
import { assert } from '#core/base/errors/assert.js'
import { backoffMs } from '#core/client/backoff.js'
import type { ConsumerFeed, FeedPart, Taken, TransactionalMember } from '../../consumer-feed.js'
import { commitOffsets, gatherMs, maxPartitions, rebalances } from '../../transactions/offsets-in-transaction.js'
import type { OpenTransaction } from '../../transactions/open-transaction.js'
import { delay } from '../../waiter.js'
import type { InputReader, ReaderHost } from './input-reader.js'
import { OwnedTask } from './owned-task.js'
import { stopError } from './reporter.js'
import { backoff, isPassing, persistently, type RunContext } from './run-context.js'
import { Upkeep, type UpkeepHost } from './upkeep.js'

/** After `changed`, a source has other partitions than when the run began. */
type Outcome = 'ended' | 'changed'

/** How often an idle flow looks at its timers and its assignment. */
const tickMs = 50

export async function runFlow(given: Omit<RunContext, 'transactions'>): Promise<Outcome> {
  const { client, graph, options } = given
  const { instanceId, sessionTimeoutMs = 10_000, onWarning } = options
  const transactionalId = `${graph.name}.${instanceId ?? crypto.randomUUID()}`
  const producer = client.producer({ transactionalId, transactionTimeoutMs: sessionTimeoutMs })
  const membership = { group: graph.name, assignor: 'range', commit: 'manual', instanceId, sessionTimeoutMs } as const
  const consumer = client.consumer({ topics: [...graph.sources.keys()], ...membership, onWarning })
  const ending = new AbortController()
  const close = (): void => void consumer.close()
  let outcome: Outcome = 'ended'
  setMaxListeners(0, ending.signal)
  given.signal.addEventListener('abort', close)
  if (given.signal.aborted) close()
  const toEnd = async (feed: ConsumerFeed): Promise<void> => {
    const transactions = await producer.loadTransactions()
    try {
      await feed.started
      // This aborts what a crashed process with the same instanceId has left open.
      await persistently(given, () => transactions.runOpen(async () => {}))
    } catch (error) {
      // A feed that has failed rejects with its error below.
      if (!feed.isClosed) throw error
    }
    if (feed.isClosed) await feed.next()
    else outcome = await new FlowRun({ ...given, transactions, signal: ending.signal }, feed).toEnd()
  }
  try {
    await consumer.runWith(async ({ feed }) => ({ toEnd: () => toEnd(feed).finally(() => ending.abort()) }))
    return outcome
  } finally {
    given.signal.removeEventListener('abort', close)
    // Only a probe can be left, and the broker aborts that at its timeout.
    await producer.close({ signal: AbortSignal.timeout(1000) }).catch(() => {})
  }
}

class FlowRun implements ReaderHost, UpkeepHost {
  readonly feed: ConsumerFeed
  readonly batches = new Map<FeedPart, Taken>()
  private readonly context: RunContext
  private readonly member: TransactionalMember
  /** A task moves to the end after its turn. */
  private readonly tasks = new Set<OwnedTask>()
  private readonly ownedParts = new Set<FeedPart>()
  /** The tasks that have changed since the last commit, and the number of their partitions. */
  private readonly inHand = new Set<OwnedTask>()
  private inHandPartCount = 0
  private readonly requests: { act(): void; done(): void }[] = []
  private nextBatch: Promise<void> | undefined
  private failure: { readonly error: unknown } | undefined
  private abortCount = 0
  private isWoken = false
  private onWake = (): void => {}

  constructor(context: RunContext, feed: ConsumerFeed) {
    this.context = context
    this.feed = feed
    this.member = feed.driver!.leaveCommitsToTransactions!()
  }

  async toEnd(): Promise<Outcome> {
    const { feed, context } = this
    const upkeep = new Upkeep(context, this)
    this.watch(upkeep.keepUp())
    if (context.options.untilEnd) this.watch(upkeep.reachEnd().then(() => feed.close()))
    try {
      while (!feed.isClosed && this.failure === undefined) {
        if (!feed.parts.every((part) => this.isKnown(part))) return 'changed'
        await this.round()
      }
      if (this.failure !== undefined) throw this.failure.error
      // This rejects with the error that has closed the feed, if one has.
      await feed.next()
      return 'ended'
    } finally {
      feed.close()
      for (const owned of this.tasks) owned.close()
    }
  }

  takeBatches(): void {
    for (let taken = this.feed.tryTake(); taken; taken = this.feed.tryTake()) this.batches.set(taken.part, taken)
  }

  inBackground(act: () => Promise<void>): void {
    this.watch(persistently(this.context, act))
  }

  readers(): InputReader[] {
    return [...this.tasks].flatMap((owned) => (owned.isReady ? owned.readers : []))
  }

  isIdle(): boolean {
    return this.ownedParts.size === this.feed.parts.length && ![...this.tasks].some(({ hasMore }) => hasMore)
  }

  betweenTransactions(act: () => void): Promise<void> {
    this.wake()
    return new Promise((done) => this.requests.push({ act, done }))
  }

  private async round(): Promise<void> {
    const requests = this.requests.splice(0)
    this.isWoken = false
    this.takeBatches()
    this.followAssignment()
    for (const request of requests) request.act()
    const hasMore = this.turns(Date.now() + gatherMs)
    const hasChanged = this.inHand.size > 0
    if (hasChanged) await this.transact()
    for (const { task } of this.tasks) if (task.stop !== undefined) throw stopError(task.stop)
    for (const request of requests) request.done()
    if (!hasChanged && !hasMore) await this.sleep()
  }

  // The assignment.

  private isKnown({ topic, topicId, partition }: FeedPart): boolean {
    const info = this.context.topics.get(topic)!
    return info.topicId === topicId && partition < info.partitions.length
  }

  private followAssignment(): void {
    const { feed, batches, ownedParts } = this
    for (const owned of this.tasks) {
      if (!owned.isLeaving) continue
      // The next owner starts from the committed offsets, so no work of this one may be committed later.
      assert(!this.inHand.has(owned), 'a task leaves only between transactions')
      owned.close()
      this.tasks.delete(owned)
      for (const { part } of owned.readers) ownedParts.delete(part)
    }
    for (const [part, taken] of batches) {
      if (part.freed === undefined && part.subscription === taken.subscription) continue
      batches.delete(part)
      feed.finish(taken)
    }
    for (const part of feed.parts) if (!ownedParts.has(part)) this.startTask(part)
  }

  /** A task needs its partition of every source, and the group may assign those one by one. */
  private startTask({ topic, partition }: FeedPart): void {
    const { stages, topics } = this.context
    const stage = stages.find(({ sources }) => sources.some(({ name }) => name === topic))!
    const names = stage.sources.map(({ name }) => name).filter((name) => topics.get(name)!.partitions[partition])
    const parts = this.feed.parts.filter((part) => part.partition === partition && names.includes(part.topic))
    if (parts.length < names.length || parts.some((part) => part.freed || part.isSeeking || part.position < 0)) return
    const owned = new OwnedTask(this.context, this, stage, parts)
    this.tasks.add(owned)
    for (const part of parts) this.ownedParts.add(part)
    this.watch(owned.restore())
  }

  // Transactions.

  /** Gives each task a turn, while the transaction has room. Returns whether work may be left. */
  private turns(untilMs: number): boolean {
    const { feed, tasks, inHand } = this
    if (feed.isClosed || !feed.driver!.isSure()) return false
    feed.driver!.taking()
    let hasMore = false
    for (const owned of Array.from(tasks)) {
      if (!owned.isReady) continue
      if (Date.now() >= untilMs) return true
      if (this.inHandPartCount >= maxPartitions && !inHand.has(owned)) return false
      tasks.delete(owned)
      tasks.add(owned)
      owned.turn(untilMs)
      hasMore ||= owned.hasMore
      if (!inHand.has(owned) && owned.hasChanged) {
        inHand.add(owned)
        this.inHandPartCount += owned.readers.length
        for (const { part } of owned.readers) feed.setInHand(part, true)
      }
      if (owned.task.stop !== undefined) return false
    }
    return hasMore
  }

  private async transact(): Promise<void> {
    const { context, inHand } = this
    let working: Promise<void> | undefined
    try {
      await context.transactions.runOpen((open) => (working = this.fill(open)))
      this.abortCount = 0
    } catch (error) {
      if (!isPassing(error)) throw error
      if (!rebalances.includes(error.name)) context.reporter.continues(`repeats a transaction: ${error.message}`, error)
      // After a timeout, the tasks may still be running.
      await working?.catch(() => {})
      this.abortCount++
    }
    for (const owned of inHand) {
      if (this.abortCount === 0) owned.commit()
      else owned.abort()
      for (const { part } of owned.readers) this.feed.setInHand(part, false)
    }
    inHand.clear()
    this.inHandPartCount = 0
    if (this.abortCount > 0) await delay(backoffMs(this.abortCount - 1, backoff, Math.random()))
  }

  private async fill(open: OpenTransaction): Promise<void> {
    const { handle: tx } = open
    const untilMs = Date.now() + gatherMs
    for (let hasMore = true; hasMore && Date.now() < untilMs;) {
      hasMore = this.turns(untilMs)
      for (const owned of this.inHand) owned.writeOutput(tx)
      await tx.ready()
      hasMore ||= await this.awaitBacklog()
    }
    for (const owned of this.inHand) owned.writeOutput(tx)
    const offsets = [...this.inHand].flatMap((owned) => owned.writeState(tx))
    const parts = [...this.inHand].flatMap(({ readers }) => readers.map(({ part }) => part))
    await Promise.all([commitOffsets(this.context.transactions, open, this.member, parts, offsets), open.flush()])
  }

  // Waiting.

  /** Returns true after a wait for records that are on their way. An early commit would write the same keys again. */
  private async awaitBacklog(): Promise<boolean> {
    const isBehind = ({ isReady, hasMore, readers }: OwnedTask): boolean =>
      isReady && !hasMore && readers.some(({ isLagging }) => isLagging)
    if (this.feed.isClosed || ![...this.inHand].some(isBehind)) return false
    this.isWoken = false
    await this.sleep()
    this.takeBatches()
    return true
  }

  private async sleep(): Promise<void> {
    if (this.nextBatch === undefined) {
      this.nextBatch = this.feed.next().then((taken) => {
        this.nextBatch = undefined
        if (taken !== undefined) this.batches.set(taken.part, taken)
      })
      this.watch(this.nextBatch)
    }
    if (this.isWoken) return
    const timer = setTimeout(() => this.wake(), tickMs)
    await new Promise<void>((resolve) => (this.onWake = resolve))
    clearTimeout(timer)
  }

  private wake(): void {
    this.isWoken = true
    this.onWake()
  }

  private watch(work: Promise<unknown>): void {
    const fail = (error: unknown): void => {
      if (!this.feed.isClosed) this.failure ??= { error }
    }
    void work.catch(fail).then(() => this.wake())
  }
}
