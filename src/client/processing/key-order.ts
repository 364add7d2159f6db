/**
 * Implements `run` with `orderBy: 'key'`. Records of a partition are processed concurrently, but those with the same
 * key in order.
 * Runs on: main thread of clients, browsers. Touches: the feed's partitions.
 *
 *   partition 3   k1  k2  k1  k3  k2      read in order, into one lane for each key
 *                 |
 *                 +- fails, and waits to be tried again: the second k1 waits, k2 and k3 go on
 *
 * A partition counts as finished up to its first unfinished record. Finished records beyond that are kept in
 * `part.ahead`, so that they are skipped if the partition is reread from there.
 */
import type { BatchReader } from '../batch-reader.js'
import type { ConsumedBatch } from '../consumed-batch.js'
import type { ConsumedRecord } from '../consumed-record.js'
import type { ConsumerFeed, FeedPart, Taken } from '../consumer-feed.js'
import type { Slots } from '../slots.js'

/** What a run does with records. */
export interface RecordCalls {
  /** Returns undefined if the record is not for this consumer. */
  recordOf(batch: ConsumedBatch, reader: BatchReader): ConsumedRecord | undefined
  /**
   * Returns undefined if the call finished synchronously. Resolves to false if the record is left for later. Rejects
   * with an error that ends the run.
   */
  call(taken: Taken, record: ConsumedRecord): Promise<boolean> | undefined
  /** Resolves to true if the run should continue after the unreadable records. */
  unreadable(taken: Taken, reader: BatchReader, error: unknown): Promise<boolean>
  failed(error: unknown): void
}

/** How far reading may be ahead of the first unfinished record of a partition. */
const maxRecordsAhead = 1000
const maxBytesAhead = 16 * 1024 * 1024

interface Job {
  readonly taken: Taken
  readonly record: ConsumedRecord
  /** The offset in the partition being read. A record that was sent back reports its original offset instead. */
  readonly offset: number
}

/** Work on one partition, until it is interrupted. */
interface KeyedPart {
  readonly part: FeedPart
  readonly subscription: Taken['subscription']
  /** The offsets that were read, from the first unfinished one on. */
  offsets: number[]
  /** The batches that hold those offsets. */
  batches: { readonly lastOffset: number; readonly sizeBytes: number }[]
  readonly lanes: Map<string | number, Job[]>
  /** The number of lanes with a call in progress. */
  callCount: number
  /** Set when no more calls may start, because of a pause, a seek or the loss of the partition. */
  isInterrupted: boolean
  changed: (() => void)[]
  readonly interrupt: () => void
}

export class KeyOrder {
  private readonly feed: ConsumerFeed
  private readonly slots: Slots
  private readonly calls: RecordCalls
  private readonly keyed = new Map<FeedPart, KeyedPart>()

  constructor(feed: ConsumerFeed, slots: Slots, calls: RecordCalls) {
    this.feed = feed
    this.slots = slots
    this.calls = calls
  }

  /** Starts work on a batch, and resolves when the partition's next batch may follow. Never rejects. */
  async work(taken: Taken): Promise<void> {
    const { feed } = this
    const keyed = await this.keyedOf(taken.part)
    try {
      await this.read(taken, keyed)
    } catch (error) {
      this.calls.failed(error)
    }
    if (keyed.isInterrupted) await this.end(keyed)
    feed.putBack(taken)
  }

  /** Resolves when no call is in progress. */
  async whenIdle(): Promise<void> {
    for (const keyed of this.keyed.values()) await this.end(keyed)
  }

  private async keyedOf(part: FeedPart): Promise<KeyedPart> {
    for (let found = this.keyed.get(part); found !== undefined; found = this.keyed.get(part)) {
      if (!found.isInterrupted) return found
      await this.end(found)
    }
    const keyed: KeyedPart = {
      part,
      subscription: part.subscription,
      offsets: [],
      batches: [],
      lanes: new Map(),
      callCount: 0,
      isInterrupted: false,
      changed: [],
      interrupt: () => void this.end(keyed),
    }
    this.keyed.set(part, keyed)
    part.interrupts.add(keyed.interrupt)
    return keyed
  }

  /** Waits for the calls in progress. Unfinished records are reread later if we still own the partition. */
  private async end(keyed: KeyedPart): Promise<void> {
    const { part } = keyed
    keyed.isInterrupted = true
    wake(keyed)
    while (keyed.callCount > 0) await change(keyed)
    if (this.keyed.get(part) !== keyed) return
    this.keyed.delete(part)
    part.interrupts.delete(keyed.interrupt)
    const [first] = keyed.offsets
    if (first !== undefined && part.subscription === keyed.subscription) this.feed.readAgain(part, first)
  }

  private async read(taken: Taken, keyed: KeyedPart): Promise<void> {
    const { feed } = this
    const { batch, part } = taken
    const reader = batch.reader()
    keyed.batches.push(batch)
    while (!keyed.isInterrupted && feed.isWanted(taken)) {
      if (isFull(keyed)) {
        await change(keyed)
        continue
      }
      try {
        if (!reader.next()) return feed.advance(taken, batch.lastOffset + 1)
      } catch (error) {
        if (await this.calls.unreadable(taken, reader, error)) continue
        return
      }
      const { offset } = reader
      keyed.offsets.push(offset)
      feed.workOnSeveral(taken, offset + 1, keyed.offsets[0]!)
      if (part.ahead.has(offset)) {
        this.passFinished(keyed, taken)
        continue
      }
      const record = this.calls.recordOf(batch, reader)
      if (record === undefined) {
        part.ahead.add(offset)
        this.passFinished(keyed, taken)
        continue
      }
      const waiting = this.add(keyed, { taken, record, offset })
      if (waiting !== undefined) await waiting
    }
  }

  /** Returns undefined if the next job may be added at once, or else a promise to wait for. */
  private add(keyed: KeyedPart, job: Job): Promise<void> | undefined {
    const { record, offset } = job
    const key = record.keyText() ?? offset
    const lane = keyed.lanes.get(key)
    if (lane !== undefined) {
      lane.push(job)
      return undefined
    }
    const slot = this.slots.take()
    if (slot !== undefined) return slot.then(() => this.begin(keyed, key, job))
    this.begin(keyed, key, job)
    return undefined
  }

  private begin(keyed: KeyedPart, key: string | number, job: Job): void {
    if (keyed.isInterrupted) return this.slots.giveBack()
    const jobs = [job]
    keyed.lanes.set(key, jobs)
    void this.workOff(keyed, key, jobs)
  }

  /** Processes one key's records in order, then releases the slot. Never rejects. */
  private async workOff(keyed: KeyedPart, key: string | number, jobs: Job[]): Promise<void> {
    const { part, subscription } = keyed
    keyed.callCount++
    this.feed.setInHand(part, true)
    try {
      for (let job = jobs[0]; job !== undefined && !keyed.isInterrupted; job = jobs[0]) {
        const called = this.calls.call(job.taken, job.record)
        if (called !== undefined && !(await called)) break
        jobs.shift()
        // The program may have called seek() in the meantime.
        if (part.subscription !== subscription) break
        part.ahead.add(job.offset)
        this.passFinished(keyed, job.taken)
      }
    } catch (error) {
      this.calls.failed(error)
    }
    keyed.lanes.delete(key)
    keyed.callCount--
    this.slots.giveBack()
    if (keyed.callCount === 0) this.feed.setInHand(part, false)
    wake(keyed)
  }

  /** Advances the partition's first unfinished offset past the finished records. */
  private passFinished(keyed: KeyedPart, taken: Taken): void {
    const { offsets, part } = keyed
    let count = 0
    while (count < offsets.length && part.ahead.delete(offsets[count]!)) count++
    if (count === 0) return
    keyed.offsets = offsets.slice(count)
    const first = keyed.offsets[0] ?? Number.POSITIVE_INFINITY
    // Keep the last batch, which is still being read.
    while (keyed.batches.length > 1 && keyed.batches[0]!.lastOffset < first) keyed.batches.shift()
    this.feed.workOnSeveral(taken, part.position, keyed.offsets[0] ?? -1)
    wake(keyed)
  }
}

function isFull({ offsets, batches }: KeyedPart): boolean {
  if (offsets.length >= maxRecordsAhead) return true
  return batches.length > 1 && batches.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0) > maxBytesAhead
}

function change(keyed: KeyedPart): Promise<void> {
  return new Promise((resolve) => {
    keyed.changed.push(resolve)
  })
}

function wake(keyed: KeyedPart): void {
  const { changed } = keyed
  if (changed.length === 0) return
  keyed.changed = []
  for (const one of changed) one()
}
