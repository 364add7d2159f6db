/**
 * The requests of one connection that have started. Their responses leave in that order, from a handler or the lane.
 * Runs on: Kafka worker. Touches: nothing.
 */
import type { Block } from '#core/base/bytes/block-pool.js'
import { joinResponses, type LaneResponse } from '../shared/kafka-lane/lane-response.js'

export interface Pending {
  readonly isProduce: boolean
  readonly blocks: Block[]
  /** Roughly the memory that the request uses until it is answered. */
  weightBytes: number
  response: readonly Uint8Array[] | undefined
  /** Stands for `response` on the lane, unless a batch is refused. */
  onLane: LaneResponse | undefined
}

interface ResponseWriter {
  write(response: readonly Uint8Array[], blocks: readonly Block[]): void
}

const noBlocks: Block[] = []
/** The lane's responses that leave in the next write. */
const joinable: LaneResponse[] = []

export class ResponseQueue {
  weightBytes = 0
  private readonly pending: Pending[] = []

  get length(): number {
    return this.pending.length
  }

  get isProducing(): boolean {
    return this.pending[0]?.isProduce === true
  }

  add(isProduce: boolean, onLane?: LaneResponse): Pending {
    const pending: Pending = { isProduce, blocks: onLane ? noBlocks : [], weightBytes: 0, response: undefined, onLane }
    this.pending.push(pending)
    return pending
  }

  /** Adds memory to the newest request's account until it is answered. */
  hold(sizeBytes: number): void {
    this.pending.at(-1)!.weightBytes += sizeBytes
    this.weightBytes += sizeBytes
  }

  replace(draft: LaneResponse, response: readonly Uint8Array[]): void {
    const pending = this.pending.find(({ onLane }) => onLane === draft)
    if (pending === undefined) return
    pending.response = response
    pending.onLane = undefined
  }

  /** Writes the responses up to the first that isn't complete. */
  writeTo(writer: ResponseWriter): void {
    const { pending } = this
    while (pending[0]?.response !== undefined || this.isLaneNext) {
      const { response, onLane, blocks, weightBytes } = pending.shift()!
      this.weightBytes -= weightBytes
      if (onLane === undefined) writer.write(response!, blocks)
      else joinable.push(onLane)
      if (joinable.length > 0 && !this.isLaneNext) writer.write([joinResponses(joinable)], noBlocks)
    }
  }

  clear(): void {
    this.pending.length = 0
  }

  private get isLaneNext(): boolean {
    return this.pending[0]?.onLane?.isComplete === true
  }
}
