/**
 * Serves reads behind the tail, copying whole batches from segment files straight into the front end's ring, or into
 * a block that it shares.
 * Runs on: read worker. Touches: segment files (read only), the front ends' rings.
 * Bytes up to the limit never change. If a segment is deleted before it is opened here, the front end asks the shard
 * again; an open one stays readable until it is closed. The front end also asks again if compaction replaced files
 * during the read, because the segment, its index and the limit may then not match.
 */
import { headroomBytes } from '#core/base/bytes/block-pool.js'
import { decodeUtf8 } from '#core/base/bytes/utf8.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { FrontEndChange, RingPair } from '#core/threads/mailbox/control.js'
import {
  ColdReadReply,
  ColdReadRequest,
  errorCodeAt,
  partitionIdAt,
  ReplyType,
  requestIdAt,
  segmentGone,
  segmentRewritten,
} from '#core/threads/mailbox/shard-frames.js'
import { RewriteCounter } from '#core/threads/mailbox/rewrite-counter.js'
import { Doorbell } from '#core/threads/ring/doorbell.js'
import { RingConsumer, RingProducer } from '#core/threads/ring/ring.js'
import { type Disk, systemErrorCode } from '../shared/disk.js'
import { type FoundRange, SegmentReader } from './segment-reader.js'

interface FrontEnd {
  /** 0 for a front end that exists from startup. */
  readonly id: number
  readonly requests: RingConsumer
  readonly replies: RingProducer
  readonly doorbell: Doorbell
  readonly blocks: readonly DataView[]
  /** True if the next answer didn't fit. Any answer fits into an empty ring. */
  isFull: boolean
}

type Tell = (partitionId: number, message: string) => void

/** Keeps a bad file that every consumer reads from flooding the log. */
const logIntervalMs = 1000

export class ReadLoop {
  readonly reader: SegmentReader
  private readonly tell: Tell
  private readonly rewrites: RewriteCounter
  private nextLogMs = 0
  private frontEnds: readonly FrontEnd[]

  /** `tell` reports a failed read, at most once a second. */
  constructor(
    disk: Disk,
    frontEnds: readonly RingPair[],
    tell: Tell = () => undefined,
    rewriteCounter?: SharedArrayBuffer,
  ) {
    this.rewrites = new RewriteCounter(rewriteCounter)
    this.tell = tell
    this.reader = new SegmentReader(disk)
    this.frontEnds = frontEnds.map((pair) => frontEndOf(0, pair))
  }

  /** Adds or removes a front end. */
  change(change: FrontEndChange): void {
    if (change.kind === 'openFrontEnd') this.frontEnds = [...this.frontEnds, frontEndOf(change.id, change.rings)]
    else this.frontEnds = this.frontEnds.filter(({ id }) => id !== change.id)
  }

  hasWork(): boolean {
    return this.frontEnds.some((frontEnd) => !frontEnd.requests.isEmpty() && hasSpace(frontEnd))
  }

  /** Call it after each step, and again after the ms that it returns. Infinity means not before the next read. */
  tidy(nowMs: number): number {
    return this.reader.tidy(nowMs)
  }

  /** Serves one read for each front end in turn. Returns how many it served. */
  step(): number {
    let count = 0
    for (const frontEnd of this.frontEnds) {
      if (!hasSpace(frontEnd) || !frontEnd.requests.next()) continue
      frontEnd.isFull = !this.serve(frontEnd)
      if (frontEnd.isFull) frontEnd.requests.retry()
      else frontEnd.requests.release()
      frontEnd.doorbell.ring()
      count++
    }
    return count
  }

  /** Returns false if the answer has no space yet. */
  private serve({ requests, replies, blocks }: FrontEnd): boolean {
    const at = requests.bodyPosition
    const view = requests.view
    const requestId = view.getUint32(at + requestIdAt, true)
    const pathAt = at + ColdReadRequest.pathAt
    const path = decodeUtf8(requests.bytes, pathAt, pathAt + view.getUint32(at + ColdReadRequest.pathLengthAt, true))
    const partitionId = view.getUint32(at + partitionIdAt, true)
    const rewrites = view.getUint32(at + ColdReadRequest.rewritesAt, true)
    try {
      const wanted = {
        offset: view.getFloat64(at + ColdReadRequest.offsetAt, true),
        highWatermark: view.getFloat64(at + ColdReadRequest.highWatermarkAt, true),
        endPosition: view.getFloat64(at + ColdReadRequest.limitAt, true),
        endOffset: view.getFloat64(at + ColdReadRequest.limitOffsetAt, true),
        maxBytes: view.getUint32(at + ColdReadRequest.maxBytesAt, true),
      }
      const range = this.reader.find(path, partitionId, wanted, rewrites)
      const offered = blocks[view.getInt32(at + ColdReadRequest.blockAt, true)]
      const block = range.lengthBytes <= (offered?.byteLength ?? 0) ? offered : undefined
      // From here on only the open file is read, and that never changes.
      if (this.rewrites.of(partitionId) === rewrites) return this.reply(replies, requestId, 0, range, block)
      return this.reply(replies, requestId, segmentRewritten)
    } catch (error) {
      if (this.rewrites.of(partitionId) !== rewrites) return this.reply(replies, requestId, segmentRewritten)
      // If the shard has named the file twice, it should exist.
      const isRepeated = view.getUint32(at + ColdReadRequest.isRepeatedAt, true) === 1
      const isGone = !isRepeated && systemErrorCode(error) === 'ENOENT'
      return this.reply(replies, requestId, isGone ? segmentGone : this.codeOf(error, partitionId))
    }
  }

  private codeOf(error: unknown, partitionId: number): number {
    const { code, message } = StreamBusError.from(error)
    const nowMs = performance.now()
    if (nowMs >= this.nextLogMs) {
      this.nextLogMs = nowMs + logIntervalMs
      this.tell(partitionId, message)
    }
    return code
  }

  private reply(replies: RingProducer, requestId: number, code: number, range?: FoundRange, block?: DataView): boolean {
    const spaceBytes = block === undefined ? (range?.lengthBytes ?? 0) : 0
    const wasEmpty = replies.isEmpty()
    const at = replies.claim(ReplyType.coldRead, ColdReadReply.bytesAt + spaceBytes)
    if (at < 0 && !wasEmpty) return false
    if (at < 0) throw new StreamBusError('UNKNOWN_SERVER_ERROR', `no room for a cold read of ${spaceBytes} bytes`)
    const { view } = replies
    view.setUint32(at + requestIdAt, requestId, true)
    view.setInt32(at + errorCodeAt, code, true)
    view.setUint32(at + ColdReadReply.lengthAt, 0, true)
    view.setUint32(at + ColdReadReply.isInBlockAt, block === undefined ? 0 : 1, true)
    if (range !== undefined) this.readInto(range, view, at, block)
    replies.publish()
    return true
  }

  /** A disk error fails only this read. */
  private readInto(range: FoundRange, view: DataView, at: number, block: DataView | undefined): void {
    const { partitionId, position, segment } = range
    try {
      const lengthBytes = this.reader.read(range, block ?? view, block === undefined ? at + ColdReadReply.bytesAt : 0)
      view.setUint32(at + ColdReadReply.lengthAt, lengthBytes, true)
      if (lengthBytes === 0) {
        throw new StreamBusError('SEGMENT_DAMAGED', `${segment.path} ends within the batch at byte ${position}`)
      }
    } catch (error) {
      view.setInt32(at + errorCodeAt, this.codeOf(error, partitionId), true)
    }
  }
}

function frontEndOf(id: number, pair: RingPair): FrontEnd {
  return {
    id,
    requests: new RingConsumer(pair.requests),
    replies: new RingProducer(pair.replies),
    doorbell: new Doorbell(pair.doorbell),
    blocks: (pair.blocks ?? []).map((memory) => new DataView(memory, headroomBytes)),
    isFull: false,
  }
}

function hasSpace({ isFull, replies }: FrontEnd): boolean {
  return !isFull || replies.isEmpty()
}
