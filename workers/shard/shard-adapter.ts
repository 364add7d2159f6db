/**
 * Decides which request in the rings is handled next, and where a request waits. Only it reads the rings.
 * Runs on: shard worker. Touches: request rings, the lines of waiting writes. Nothing is allocated per request.
 */
import { isRead, partitionIdAt, RequestType } from '#core/threads/mailbox/shard-frames.js'
import { RequestDecoder } from './request-decoder.js'
import { RequesterCache } from './requester-cache.js'
import type { ReplyPort } from './reply-port.js'
import type { Shard } from './shard.js'
import { WriteConditions } from './write-conditions.js'
import { type RequestFrame, WriteLines } from './write-lines.js'

/**
 * A commit is written once it reaches this size, even if more requests wait. This bounds the latency of the requests in
 * it.
 */
const commitBudgetBytes = 1 << 20
const requestsPerTurn = 4096
const readsAheadPerTurn = 256
/**
 * The time limit per front end in a cluster. No heartbeat is sent meanwhile, so a run of costly requests could cost the
 * leadership.
 */
const requestsMs = 20
/** A busy set usually has room again within this time, so its writes are seldom copied to a line. */
const headWaitMs = 5
const never = Number.POSITIVE_INFINITY

interface FrontEnd {
  readonly port: ReplyPort
  readonly decoder: RequestDecoder
  /** Where the request ring ended the last time that the shard caught up. */
  mark: number
  readonly lines: WriteLines
  /** True if its next request waits for a replica set, or for space in the lines. */
  isWaiting: boolean
  /** When that request moves to its set's line, on the steady clock. */
  lineUpMs: number
}

export class ShardAdapter {
  private readonly shard: Shard
  private frontEnds: FrontEnd[]
  private readonly requesters = new RequesterCache()
  readonly conditions = new WriteConditions()
  /** True if the journal is full. Requests stay in their rings until settling frees space. */
  isBlocked = false
  /** What this turn has handled so far. */
  private takenCount = 0
  private takenBytes = 0

  constructor(shard: Shard, ports: readonly ReplyPort[]) {
    this.shard = shard
    this.frontEnds = ports.map((port) => this.frontEndOf(port))
  }

  private frontEndOf(port: ReplyPort): FrontEnd {
    return {
      port,
      decoder: new RequestDecoder(this.shard, port, this.conditions, this.requesters),
      mark: port.requests.mark(),
      lines: new WriteLines(),
      isWaiting: false,
      lineUpMs: never,
    }
  }

  /** Serves another front end from now on. */
  open(port: ReplyPort): void {
    this.frontEnds = [...this.frontEnds, this.frontEndOf(port)]
  }

  /** Call it when the front end has exited. Its unread requests are dropped. */
  close(port: ReplyPort): void {
    this.frontEnds = this.frontEnds.filter((frontEnd) => frontEnd.port !== port)
    this.shard.coordinators.events.close(port)
  }

  /**
   * Returns true once all requests are served that had arrived when it last returned true. Until then, a heartbeat that
   * keeps a member alive may still be queued.
   */
  isCaughtUp(): boolean {
    if (!this.frontEnds.every(({ port, mark, lines }) => port.requests.hasPassed(mark) && lines.hasPassedMark))
      return false
    for (const frontEnd of this.frontEnds) {
      frontEnd.mark = frontEnd.port.requests.mark()
      frontEnd.lines.mark()
    }
    return true
  }

  get hasRequests(): boolean {
    if (this.isBlocked) return false
    return this.frontEnds.some(
      ({ port, decoder, isWaiting }) =>
        (decoder.hasHeld && !this.conditions.isHolding) || (!isWaiting && !port.requests.isEmpty()),
    )
  }

  /** When a waiting request needs a turn, on the steady clock. */
  get nextDeadlineMs(): number {
    let nextMs = this.conditions.holdEndMs
    for (const { lineUpMs } of this.frontEnds) {
      if (lineUpMs > this.shard.commit.steadyMs) nextMs = Math.min(nextMs, lineUpMs)
    }
    return nextMs
  }

  /** Wakes the front ends that have answers. */
  flush(): void {
    for (const { port, decoder } of this.frontEnds) {
      decoder.changes.flush()
      port.flush()
    }
  }

  /** Handles requests until the open commit is big enough. Returns how many. */
  drain(): number {
    const {
      frontEnds,
      shard: { commit },
    } = this
    if (commit.steadyMs >= this.conditions.holdEndMs) this.conditions.release(commit.steadyMs)
    this.isBlocked = !commit.putMetadataEntries()
    if (this.isBlocked) return 0
    this.takenCount = 0
    let busiestIndex = frontEnds.length - 1
    let busiestBytes = 0
    for (let index = 0; index < frontEnds.length; index++) {
      this.takenBytes = 0
      this.serve(frontEnds[index]!)
      if (this.takenBytes < busiestBytes) continue
      busiestBytes = this.takenBytes
      busiestIndex = index
    }
    // Otherwise a front end that uses up every commit, every turn or a set's room would starve the others.
    if (busiestIndex < frontEnds.length - 1) frontEnds.push(...frontEnds.splice(busiestIndex, 1))
    return this.takenCount
  }

  private get hasBudget(): boolean {
    return this.takenCount < requestsPerTurn && this.shard.commit.openBytes < commitBudgetBytes
  }

  private serve(frontEnd: FrontEnd): void {
    const { sets, unopened } = this.shard
    const { port, decoder, lines } = frontEnd
    const { requests } = port
    const untilMs = (sets?.clockMs ?? 0) + requestsMs
    frontEnd.isWaiting = decoder.hasHeld = false
    if (!lines.isEmpty) this.serveLines(frontEnd, untilMs)
    while (this.hasBudget && requests.next()) {
      if ((unopened.size > 0 && !decoder.openPartitions()) || !this.takeHead(frontEnd)) {
        requests.retry()
        break
      }
      requests.release()
      frontEnd.lineUpMs = never
      if (sets !== undefined && sets.clockMs > untilMs) break
    }
    if (this.isBlocked || frontEnd.isWaiting || !this.hasBudget) this.takenCount += this.serveReadsAhead(frontEnd)
  }

  private serveLines(frontEnd: FrontEnd, untilMs: number): void {
    const hasTime = (): boolean => this.takenBytes === 0 || (this.shard.sets?.clockMs ?? 0) <= untilMs
    frontEnd.lines.serve((frame) => this.hasBudget && hasTime() && this.take(frontEnd, frame))
  }

  /** Handles the ring's next request, or moves it to a line. Returns false if it stays in the ring. */
  private takeHead(frontEnd: FrontEnd): boolean {
    const { lines, port, decoder } = frontEnd
    const { type, view, bodyPosition } = port.requests
    const partitionId = view.getUint32(bodyPosition + partitionIdAt, true)
    if (!lines.isEmpty && keepsPartitionOrder(type)) {
      // Small writes for other partitions of the set would otherwise take the room that a large one waits for.
      const isAppend = type === RequestType.produce || type === RequestType.stream
      const cause = lines.causeFor(partitionId, isAppend ? decoder.partitionOf(partitionId)?.set : undefined)
      if (cause !== undefined) return this.lineUp(frontEnd, cause, partitionId)
    }
    const isTaken =
      type === RequestType.produce || isRead(type) ? this.take(frontEnd, port.requests) : this.takeTimed(frontEnd)
    return isTaken || this.postpone(frontEnd, partitionId)
  }

  /** The front end charges the time to the request's sender. */
  private takeTimed(frontEnd: FrontEnd): boolean {
    const { sets } = this.shard
    const { requests } = frontEnd.port
    const startedMs = sets?.clockMs ?? performance.now()
    if (!this.take(frontEnd, requests)) return false
    requests.noteCost((sets?.clockMs ?? performance.now()) - startedMs)
    return true
  }

  private take(frontEnd: FrontEnd, frame: RequestFrame): boolean {
    if (!frontEnd.decoder.handle(frame)) return false
    this.takenCount++
    this.takenBytes += frame.bodyBytes
    return true
  }

  /** Decides where the ring's next request waits. Returns true if it has moved to a line. */
  private postpone(frontEnd: FrontEnd, partitionId: number): boolean {
    const { commit, gate } = this.shard
    const partition = frontEnd.decoder.partitionOf(partitionId)
    if (
      partition !== undefined &&
      frontEnd.port.requests.type === RequestType.produce &&
      this.conditions.holds(partition)
    ) {
      return this.lineUp(frontEnd, partition, partitionId)
    }
    // After a failure, don't block: the request is refused in the very next turn.
    if (gate.failure !== undefined) return false
    if (partition?.set?.leadership === undefined) {
      this.isBlocked = true
      return false
    }
    frontEnd.isWaiting = true
    frontEnd.lineUpMs = Math.min(frontEnd.lineUpMs, commit.steadyMs + headWaitMs)
    return commit.steadyMs >= frontEnd.lineUpMs && this.lineUp(frontEnd, partition.set, partitionId)
  }

  private lineUp(frontEnd: FrontEnd, cause: object, partitionId: number): boolean {
    frontEnd.isWaiting = !frontEnd.lines.add(cause, partitionId, frontEnd.port.requests)
    return !frontEnd.isWaiting
  }

  /**
   * Serves the reads behind writes that must wait for a later commit. A consumer needs a round trip for each fetch, so
   * it would get a tenth of what a fast producer writes. Reads keep their order, and see only agreed records anyway.
   */
  private serveReadsAhead(frontEnd: FrontEnd): number {
    if (this.shard.unopened.size > 0) return 0
    const { requests } = frontEnd.port
    let served = 0
    for (const mark = requests.mark(); served < readsAheadPerTurn && requests.lookAhead(mark);) {
      if (!isRead(requests.type)) continue
      frontEnd.decoder.handle(requests)
      requests.retype(RequestType.served)
      served++
    }
    return served
  }
}

/** The other requests only read what is agreed, or name no partition. */
function keepsPartitionOrder(type: number): boolean {
  const { takeAnswer, awaitEvents, unread, served } = RequestType
  return !isRead(type) && type !== takeAnswer && type !== awaitEvents && type !== unread && type !== served
}
