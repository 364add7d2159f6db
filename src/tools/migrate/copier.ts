/**
 * Copies the records. Each source broker has a lane, which fetches the next chunk while the previous one is being
 * written.
 * Runs on: main. Touches: both clusters, and the partitions' copies.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { expected, orThrow } from './failure.js'
import { fetchCommitted } from './kafka/fetch.js'
import { boundsOf, produce } from './kafka/partitions.js'
import type { Ledger } from './ledger.js'
import type { Chunk, Cursor, PartitionCopy } from './partition-copy.js'
import type { Outgoing } from './records.js'
import type { Route } from './route.js'
import { inParallel, pause } from './tasks.js'
import type { Throttle } from './throttle.js'

interface Write {
  readonly topic: string
  readonly partition: number
  readonly bytes: Uint8Array
  readonly cursor: Cursor
  readonly batch: Outgoing
}

const maxWaitMs = 200
const checkMs = 50
const partitionsPerFetch = 4096
/** Small enough that the target works on one request while the next arrives. */
const usualRequestBytes = 1 << 20
/** The overhead of one batch in a request, assuming the longest topic name. */
const entryBytes = 270

const isOpen = (cursor: Cursor): boolean => cursor.copy.cursor === cursor

export class Copier {
  /** An unexpected error from one of the copier's tasks. The copier's owner rethrows it. */
  bug: Error | undefined
  private readonly route: Route
  private readonly ledger: Ledger
  private readonly throttle: Throttle
  private readonly report: (event: string) => void
  private copies: ReadonlySet<PartitionCopy> = new Set()
  /** By source broker. The cursors that received records most recently come last. */
  private readonly lanes = new Map<number, Set<Cursor>>()
  private readonly tasks = new Set<Promise<void>>()
  private readonly opening = new Set<PartitionCopy>()
  private readonly ending = new AbortController()
  private readonly timer = setInterval(() => this.openDue(), checkMs)
  private readonly crash = (error: Error): void => {
    this.bug ??= error
  }

  constructor(route: Route, ledger: Ledger, throttle: Throttle, report: (event: string) => void) {
    this.route = route
    this.ledger = ledger
    this.throttle = throttle
    this.report = report
  }

  /** Replaces the set of partitions to copy. */
  assign(copies: readonly PartitionCopy[]): void {
    const before = this.copies
    this.copies = new Set(copies)
    for (const copy of before) if (!this.copies.has(copy)) copy.cursor = undefined
    this.openDue()
  }

  /** Resolves when no writes are in flight. */
  async stop(): Promise<void> {
    clearInterval(this.timer)
    this.ending.abort()
    while (this.tasks.size > 0) await Promise.all(this.tasks)
  }

  private start(work: Promise<void>): void {
    const task = work.catch(this.crash).finally(() => this.tasks.delete(task))
    this.tasks.add(task)
  }

  private openDue(): void {
    const nowMs = performance.now()
    const due = [...this.copies].filter(
      (copy) => copy.cursor === undefined && copy.retryMs <= nowMs && !this.opening.has(copy),
    )
    if (due.length === 0 || this.ending.signal.aborted) return
    for (const copy of due) this.opening.add(copy)
    this.start(this.open(due))
  }

  private async open(due: readonly PartitionCopy[]): Promise<void> {
    const { source, target } = this.route
    // If this fails, the requests below report the failure for the affected partitions.
    if (due.some(({ lastFailure }) => lastFailure !== undefined))
      await Promise.allSettled([source.refreshElsewhere(), target.refreshElsewhere()])
    // Read the target first, so that neither the source's end nor the ledger is older than what another process has
    // copied.
    const targets = await boundsOf(target, due)
    const [sources, unread] = await Promise.all([boundsOf(source, due), this.ledger.catchUp().catch(expected)])
    await inParallel([...due.entries()], 16, async ([index, copy]) => {
      try {
        orThrow(unread)
        if (!this.ending.signal.aborted)
          await copy.open(orThrow(sources[index]!), orThrow(targets[index]!), this.report)
        if (!this.copies.has(copy)) copy.cursor = undefined
        if (copy.cursor !== undefined) this.join(copy.cursor)
      } catch (error) {
        copy.fail(expected(error))
      }
      this.opening.delete(copy)
    })
  }

  private join(cursor: Cursor): void {
    const { leaderId } = cursor
    if (this.lanes.get(leaderId)?.add(cursor) !== undefined) return
    this.lanes.set(leaderId, new Set([cursor]))
    this.start(this.runLane(leaderId, this.lanes.get(leaderId)!))
  }

  private async runLane(leaderId: number, lane: Set<Cursor>): Promise<void> {
    let writing = Promise.resolve()
    while (!this.ending.signal.aborted) {
      for (const cursor of lane) if (!isOpen(cursor)) lane.delete(cursor)
      if (lane.size === 0) break
      const chunks = await this.fetch(leaderId, lane)
      await writing
      writing = this.write(chunks, `write ${leaderId}`).catch(this.crash)
    }
    this.lanes.delete(leaderId)
    await writing
  }

  private async fetch(leaderId: number, lane: Set<Cursor>): Promise<Chunk[]> {
    const { route, throttle, ledger } = this
    const cursors = [...lane].slice(0, partitionsPerFetch)
    const isPart = cursors.length < lane.size
    const options = { maxBytes: throttle.fetchBytes, maxWaitMs: isPart ? maxWaitMs / 4 : maxWaitMs, channel: 'fetch' }
    const { outcomes, sizeBytes } = await fetchCommitted(route.source, leaderId, cursors, options).catch(
      (error: unknown) => {
        return { outcomes: cursors.map(() => expected(error)), sizeBytes: 0 }
      },
    )
    await throttle.pay(sizeBytes, this.ending.signal)
    // When producers only trickle, one fetch per record would cost the source more than the records do.
    if (sizeBytes < throttle.fetchBytes / 64) await pause(10)
    return cursors.flatMap((cursor, index) => {
      if (!isOpen(cursor)) return []
      try {
        const committed = orThrow(outcomes[index]!)
        if (committed.nextOffset > cursor.offset || (isPart && sizeBytes < throttle.fetchBytes / 2)) {
          lane.delete(cursor)
          lane.add(cursor)
        }
        return cursor.copy.chunkOf(cursor, committed, ledger)
      } catch (error) {
        cursor.copy.fail(expected(error))
        return []
      }
    })
  }

  private async write(chunks: readonly Chunk[], channel: string): Promise<void> {
    const unsaved = await this.ledger.saveSteps().catch(expected)
    if (unsaved !== undefined) for (const { cursor } of chunks) if (isOpen(cursor)) cursor.copy.fail(unsaved)
    const writes = chunks.map(({ cursor, batches }) =>
      batches.map(
        (batch): Write => ({ topic: cursor.topic, partition: cursor.partition, bytes: batch.bytes, cursor, batch }),
      ),
    )
    if (this.route.keepsOffsets) await this.send(writes.flat(), channel)
    else {
      // Kafka accepts any sequence from a producer whose state it has dropped, so no batch may overtake one that
      // failed.
      for (
        let left = writes.map((some) => some.reverse());
        left.length > 0;
        left = left.filter(({ length }) => length > 0)
      ) {
        await this.send(
          left.flatMap((some) => some.pop() ?? []),
          channel,
        )
      }
    }
    for (const chunk of chunks) {
      const { cursor } = chunk
      if (isOpen(cursor) && cursor.emptyEnds.length === 0) cursor.copy.completed(chunk)
    }
  }

  private async send(writes: readonly Write[], channel: string): Promise<void> {
    const { target, batchBytes } = this.route
    const requests: Write[][] = []
    let budgetBytes = 0
    for (const write of writes.filter(({ cursor }) => isOpen(cursor))) {
      if (write.bytes.length + entryBytes > budgetBytes) {
        requests.push([])
        budgetBytes = Math.min(usualRequestBytes, batchBytes)
      }
      requests.at(-1)!.push(write)
      budgetBytes -= write.bytes.length + entryBytes
    }
    const outcomes = (await Promise.all(requests.map((some) => produce(target, some, channel)))).flat()
    for (const [index, { cursor, batch }] of requests.flat().entries()) {
      const outcome = outcomes[index]!
      if (!isOpen(cursor)) continue
      const { copy } = cursor
      if (StreamBusError.is(outcome)) copy.refused(batch.targetOffset, outcome)
      else if (outcome === batch.targetOffset) copy.reached(batch.targetEnd)
      else copy.fail(copy.diverged(`a batch for offset ${batch.targetOffset} landed at ${outcome}`))
    }
  }
}
