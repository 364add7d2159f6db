/**
 * The sending end of the read thread's ring: reads of segment files, in order.
 * Runs on: front-end threads. Touches: the read thread's two rings, its doorbell and the shared blocks.
 * Several reads are in the ring, so that the thread doesn't sleep between them. If an answer doesn't fit, the thread
 * waits until the reply ring is empty, and is woken from here.
 */
import { type Block, headroomBytes } from '#core/base/bytes/block-pool.js'
import { encodeUtf8 } from '#core/base/bytes/utf8.js'
import {
  ColdReadReply,
  ColdReadRequest,
  errorCodeAt,
  partitionIdAt,
  requestIdAt,
  RequestType,
} from '#core/threads/mailbox/shard-frames.js'
import { Doorbell } from '#core/threads/ring/doorbell.js'
import { largestBodyBytes, RingConsumer, RingProducer } from '#core/threads/ring/ring.js'
import type { ReplySource } from '../shards/reply-pump.js'
import type { Sender } from '../shards/sender.js'
import { WaitingFetches } from './waiting-fetches.js'

export interface ColdRead {
  readonly sender: Sender
  readonly partitionId: number
  readonly path: string
  /** Whether the shard has named this file before, when it turned out to be gone. */
  readonly isRepeated: boolean
  /** The file is settled up to here. */
  readonly limit: number
  readonly limitOffset: number
  /** The RewriteCounter when the shard named the file. */
  readonly rewrites: number
  readonly offset: number
  /** Nothing from this offset on is read, even if the file holds it. */
  readonly endOffset: number
  /** The read returns about this much, or one batch. */
  readonly coldBytes: number
  /** Whether it may get a shared block. There are few, and one that isn't released is lost for good. */
  readonly mayShareBlock: boolean
  /** Nobody waits for it any more. */
  readonly isCancelled: boolean
  /**
   * Receives the batches in bytes[start, end), which must be copied during the call, or else an error code and no
   * bytes.
   */
  onRead(code: number, bytes: Uint8Array, start: number, end: number): void
  /** Called in place of `onRead` if the batches are in a shared block, which the receiver then owns. */
  onBlock(block: Block): void
}

export interface ReadRings {
  readonly requests: SharedArrayBuffer
  readonly replies: SharedArrayBuffer
  readonly doorbell: SharedArrayBuffer
  /** Large reads go straight into these, which saves the copy out of the ring. */
  readonly blocks?: readonly SharedArrayBuffer[]
}

interface SentRead {
  readonly read: ColdRead
  readonly block: Block | undefined
}

const maxReadsInRing = 16
/** Small answers share a turn of the event loop up to this size. A turn for each makes a get by key a fifth slower. */
const turnBytes = 128 * 1024
const sharedFromBytes = 512 * 1024
const nothing = new Uint8Array(0)

export class ReadProxy implements ReplySource {
  private readonly start: () => ReadRings
  private rings: { requests: RingProducer; replies: RingConsumer; doorbell: Doorbell } | undefined
  private readonly queue: WaitingFetches<ColdRead>
  private readonly sent: SentRead[] = []
  private readonly blocks: Block[] = []
  private readonly freeBlocks: Block[] = []
  private needsRing = false

  /** `start` is called at the first cold read: most brokers read at the tail for a long time. */
  constructor(start: () => ReadRings, nowMs: () => number) {
    this.queue = new WaitingFetches('reads', nowMs)
    this.start = start
  }

  get hasWaiting(): boolean {
    return false
  }

  read(read: ColdRead): void {
    this.queue.push(read)
    this.next()
  }

  hasReplies(): boolean {
    return this.rings !== undefined && !this.rings.replies.isEmpty()
  }

  drain(): boolean {
    const replies = this.rings?.replies
    if (replies === undefined || replies.isEmpty()) return false
    for (let takenBytes = 0, left = maxReadsInRing; left > 0 && takenBytes < turnBytes && replies.next(); left--) {
      const at = replies.bodyPosition
      const code = replies.view.getInt32(at + errorCodeAt, true)
      const start = at + ColdReadReply.bytesAt
      const lengthBytes = replies.view.getUint32(at + ColdReadReply.lengthAt, true)
      const { read, block } = this.sent.shift()!
      if (block !== undefined && code === 0 && replies.view.getUint32(at + ColdReadReply.isInBlockAt, true) === 1) {
        block.end = block.start + lengthBytes
        read.onBlock(block)
      } else {
        if (block !== undefined) this.freeBlocks.push(block)
        read.onRead(code, replies.bytes, start, start + lengthBytes)
      }
      replies.release()
      takenBytes += lengthBytes
    }
    this.needsRing ||= this.sent.length > 0
    this.next()
    return !replies.isEmpty()
  }

  pumpWaiting(): void {
    this.next()
  }

  flush(): void {
    if (!this.needsRing) return
    this.needsRing = false
    this.rings?.doorbell.ring()
  }

  private next(): void {
    while (this.sent.length < maxReadsInRing && !this.queue.isEmpty) {
      const read = this.queue.shift()!
      if (read.isCancelled) read.onRead(0, nothing, 0, 0)
      else this.send(read)
    }
    this.flush()
  }

  private send(read: ColdRead): void {
    this.rings ??= this.open()
    const { requests, replies } = this.rings
    const path = encodeUtf8(read.path)
    const at = requests.claim(RequestType.coldRead, ColdReadRequest.pathAt + path.length)
    // A path is at most 4 KiB.
    if (at < 0) throw new Error('invariant broken: the read ring is full with a few requests in it')
    const { view } = requests
    view.setUint32(at + requestIdAt, 0, true)
    view.setUint32(at + partitionIdAt, read.partitionId, true)
    const largest = largestBodyBytes(replies.bytes.length) - ColdReadReply.bytesAt
    view.setUint32(at + ColdReadRequest.maxBytesAt, Math.min(read.coldBytes, largest), true)
    view.setUint32(at + ColdReadRequest.pathLengthAt, path.length, true)
    view.setFloat64(at + ColdReadRequest.limitAt, read.limit, true)
    view.setFloat64(at + ColdReadRequest.limitOffsetAt, read.limitOffset, true)
    view.setFloat64(at + ColdReadRequest.offsetAt, read.offset, true)
    view.setFloat64(at + ColdReadRequest.highWatermarkAt, read.endOffset, true)
    view.setUint32(at + ColdReadRequest.isRepeatedAt, read.isRepeated ? 1 : 0, true)
    view.setUint32(at + ColdReadRequest.rewritesAt, read.rewrites, true)
    const block = read.mayShareBlock && read.coldBytes >= sharedFromBytes ? this.freeBlocks.pop() : undefined
    view.setInt32(at + ColdReadRequest.blockAt, block === undefined ? -1 : this.blocks.indexOf(block), true)
    requests.bytes.set(path, at + ColdReadRequest.pathAt)
    requests.publish()
    this.sent.push({ read, block })
    this.needsRing = true
  }

  private open(): { requests: RingProducer; replies: RingConsumer; doorbell: Doorbell } {
    const { requests, replies, doorbell, blocks = [] } = this.start()
    for (const memory of blocks) {
      const bytes = new Uint8Array(memory)
      this.blocks.push({ bytes, view: new DataView(memory), start: headroomBytes, end: 0, home: this.freeBlocks })
    }
    this.freeBlocks.push(...this.blocks)
    return {
      requests: new RingProducer(requests),
      replies: new RingConsumer(replies),
      doorbell: new Doorbell(doorbell),
    }
  }
}
