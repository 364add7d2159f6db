/**
 * Reads a lagging consumer's next records while it works on the last ones. Kafka's Java client asks only when it has
 * used those up, so it would otherwise wait for every read.
 * Runs on: Kafka worker. Touches: what a FetchReader touches.
 *
 * Agreed records never change, so a read can't become wrong. The next fetch still checks rights, the lead and the log's
 * start, and takes only what matches its offsets and limits.
 */
import type { Block } from '#core/base/bytes/block-pool.js'
import type { ListenerCall } from '../api.js'
import type { FetchPartitionState } from './fetch-partition.js'
import { FetchReader } from './fetch-reader.js'

/** A consumer with smaller responses is keeping up. */
const laggingFromBytes = 128 * 1024
const keptMs = 1000
/** After a read that was of no use, this many responses go without one. */
const pauseCount = 16

interface Reading {
  readonly states: readonly FetchPartitionState[]
  readonly blocks: Block[]
  readonly done: Promise<void>
  readonly startedMs: number
}

export class ReadAhead {
  /** Counts towards the connection's memory. */
  sizeBytes = 0
  private reading: Reading | undefined
  private pauseLeft = 0
  private readonly onResize: () => void

  constructor(onResize: () => void) {
    this.onResize = onResize
  }

  /** `ready` are the partitions that had records for the response that is now complete. */
  start({ broker, caller }: ListenerCall, ready: readonly FetchPartitionState[], maxBytes: number): void {
    const sentBytes = ready.reduce((sum, { answer }) => sum + answer.records!.length, 0)
    if (sentBytes < laggingFromBytes || !broker.bufferBudget.isRoomy || caller.isClosed || this.pauseLeft-- > 0) return
    const inTurn = [...ready.filter((one) => one.recordCount === 0), ...ready.filter((one) => one.recordCount > 0)]
    const states = inTurn.flatMap((one) => one.rest() ?? [])
    if (states.length === 0) return
    const blocks: Block[] = []
    const hold = (sizeBytes: number): void => {
      if (this.reading?.blocks === blocks) this.resize(this.sizeBytes + sizeBytes)
    }
    // The response goes out first.
    const done = new Promise((resolve) => setImmediate(resolve)).then(() =>
      new FetchReader({ broker, caller, blocks, hold }, states, maxBytes).run(),
    )
    this.reading = { states, blocks, done, startedMs: performance.now() }
  }

  /** Puts what was read ahead into the answers. Returns false if that makes no response, and then changes none. */
  async fill(
    call: ListenerCall,
    ready: readonly FetchPartitionState[],
    { minBytes, maxBytes }: { readonly minBytes: number; readonly maxBytes: number },
  ): Promise<boolean> {
    const { reading } = this
    if (reading === undefined) return false
    await reading.done
    if (this.reading !== reading) return false
    const readBytes = this.sizeBytes
    this.discard()
    const read = new Map(reading.states.filter((one) => one.recordCount > 0).map((one) => [one.partitionId, one]))
    const pairs = ready.flatMap((wanted) => {
      const earlier = read.get(wanted.partitionId)
      return earlier !== undefined && wanted.asksFor(earlier) ? [{ wanted, earlier }] : []
    })
    const sizeBytes = pairs.reduce((sum, { earlier }) => sum + earlier.answer.records!.length, 0)
    const isUseful = sizeBytes >= Math.max(1, minBytes, readBytes / 2) && sizeBytes <= Math.min(maxBytes, readBytes)
    if (!isUseful) {
      this.pauseLeft = pauseCount
      for (const block of reading.blocks) call.broker.router.blocks.release(block)
      return false
    }
    for (const { wanted, earlier } of pairs) wanted.takeRecordsOf(earlier)
    call.blocks.push(...reading.blocks)
    call.caller.hold(readBytes)
    return true
  }

  review(nowMs: number): void {
    if (this.reading === undefined || nowMs - this.reading.startedMs < keptMs) return
    this.pauseLeft = pauseCount
    this.discard()
  }

  discard(): void {
    this.reading = undefined
    this.resize(0)
  }

  private resize(sizeBytes: number): void {
    this.sizeBytes = sizeBytes
    this.onResize()
  }
}
