/**
 * Serves a busy Kafka producer on the shard's thread. It knows only the lane: for anything else, it finishes what it
 * has started and returns the socket.
 * Runs on: shard worker. Touches: its socket, the loan's board, this thread's rings to the shards.
 */
import { Socket, type SocketConstructorOpts } from 'node:net'
import { borrowedInFlightBytes } from '#core/base/config/buffer-sizes.js'
import { assert } from '#core/base/errors/assert.js'
import type { Account } from '#core/frontend/fair/account.js'
import { receiveMsPerByte } from '#core/frontend/fair/thread-gate.js'
import type { ProducedBatch, ProduceOutcome } from '#core/frontend/shards/produce-target.js'
import { LoanBoard, LoanState, type LoanUsage, type SocketLoan } from '#core/threads/mailbox/socket-loans.js'
import { FrameDecoder } from '../../shared/kafka-lane/frame-decoder.js'
import { joinResponses, type LaneResponse, type ResponseListener } from '../../shared/kafka-lane/lane-response.js'
import type { LoanRest, RefusedStart } from '../../shared/kafka-lane/loan-rest.js'
import { maxLaneBatches, produceKey } from '../../shared/kafka-lane/produce-lane.js'
import type { ProducerStart } from '../../shared/kafka-lane/producer-starts.js'
import { SentBatches } from '../../shared/kafka-lane/sent-batches.js'
import { Verdicts } from '../../shared/kafka-lane/verdicts.js'
import type { ShardSocket, ShardSockets } from './shard-sockets.js'
import { SocketTurns } from '../../shared/socket-turns.js'

/**
 * A socket goes back after this long without a request. If the client has stalled, the lender's timeouts apply. If the
 * shard has, the lender finds out whether the client still waits.
 */
const idleMs = 1000
/** All sockets of the thread read into it. It holds the five requests that Java's producer has in flight. */
const readBuffer = new Uint8Array(128 * 1024)
const ready: LaneResponse[] = []

export class BorrowedSocket extends SentBatches implements ShardSocket, ResponseListener {
  readonly account: Account
  readonly frontEnd: number
  readonly loan: SocketLoan
  private readonly host: ShardSockets
  private readonly socket: Socket
  private readonly board: LoanBoard
  private readonly turns: SocketTurns
  private readonly frames = new FrameDecoder()
  private readonly verdicts = new Verdicts()
  private readonly responses: LaneResponse[] = []
  private readonly refusedStarts: RefusedStart[] = []
  private readonly usage: LoanUsage = { receivedBytes: 0, sentBytes: 0, writtenRecords: 0, timeUs: 0, waitedBytes: 0 }
  private phase: 'serving' | 'returning' | 'ended' = 'serving'
  private lastRequestMs: number
  private isFlushDue = false

  constructor(host: ShardSockets, frontEnd: number, loan: SocketLoan) {
    super()
    this.host = host
    this.frontEnd = frontEnd
    this.loan = loan
    this.lastRequestMs = performance.now() - Number(process.hrtime.bigint() - loan.lentNs) / 1e6
    this.board = new LoanBoard(loan.board)
    this.account = host.accountOf(loan.payer, this.usage)
    this.turns = new SocketTurns(host.turns, this, 'kafka')
    this.verdicts.clientId = loan.clientId
    for (const topic of loan.topics) this.verdicts.add(topic)
    this.frames.push(loan.received)
    const onread = { buffer: readBuffer, callback: (lengthBytes: number) => this.receive(lengthBytes) }
    // The types of Node.js have `onread` only among the options of `connect`.
    this.socket = new Socket({ fd: loan.descriptor, allowHalfOpen: true, onread } as SocketConstructorOpts)
    this.socket.on('end', () => this.giveBack()).on('error', () => this.close())
  }

  protected pass(batch: ProducedBatch): number {
    this.host.inFlightBytes += batch.length
    return this.host.proxyFor(batch.partitionId).produce(this, batch)
  }

  override produced(outcome: ProduceOutcome): void {
    this.host.inFlightBytes -= outcome.batchBytes
    super.produced(outcome)
  }

  protected beginStart(batch: ProducedBatch): ProducerStart | undefined {
    return this.starts.begin(batch, this.lastRequestMs)
  }

  protected startRefused(start: ProducerStart, code: number): void {
    this.refusedStarts.push({ start, code })
    this.stop()
  }

  private receive(lengthBytes: number): boolean {
    this.host.metrics.received(lengthBytes)
    this.usage.receivedBytes += lengthBytes
    this.frames.push(readBuffer.subarray(0, lengthBytes))
    // A stream that was resumed and paused in one turn reads on, unless this returns false.
    return this.advance()
  }

  /** Starts the requests that may start. Returns whether it needs more bytes. */
  advance(): boolean {
    const { host, socket } = this
    let needsBytes = false
    try {
      needsBytes = this.phase === 'serving' && this.startRequests()
    } catch (error) {
      host.reportBug(error)
      this.close()
    }
    host.turns.leave()
    this.frames.keep()
    if (!needsBytes) socket.pause()
    else if (socket.isPaused()) socket.resume()
    if (this.phase === 'returning') this.endIfDone()
    return needsBytes
  }

  private startRequests(): boolean {
    const { frames, host } = this
    const { lane } = host
    while (frames.hasHead) {
      if (this.phase !== 'serving' || this.board.state !== LoanState.open) return this.stop()
      if (frames.nextKey !== produceKey || frames.nextLength > this.loan.limits.requestBytes) return this.stop()
      if (!frames.hasFrame) break
      if (!this.hasRoom || !this.turns.tryEnter()) return false
      const nowMs = performance.now()
      if (nowMs - this.lastRequestMs > idleMs || host.inFlightBytes >= borrowedInFlightBytes) return this.stop()
      const { bytes, nextStart, nextEnd } = frames
      // Unpacking would hold up the shard.
      if (lane.scan(bytes, nextStart, nextEnd, this.verdicts) !== undefined || lane.needsListener) return this.stop()
      host.wake()
      frames.start = nextEnd
      this.lastRequestMs = nowMs
      this.responses.push(lane.response)
      this.usage.writtenRecords += lane.send(bytes, this, this, nowMs)
      for (let index = 0; index < lane.batchCount; index++) {
        this.board.wrote(lane.partitionIds[index]!, lane.recordCounts[index]!)
      }
      host.metrics.tookLane('shard')
      host.turns.reserve((nextEnd - nextStart) * receiveMsPerByte)
    }
    return true
  }

  private stop(): false {
    if (this.phase === 'serving') this.phase = 'returning'
    return false
  }

  /** At most one request waits outside the rings, which bounds the memory. */
  private get hasRoom(): boolean {
    const { inFlightRequests, inFlightBytes } = this.loan.limits
    if (this.socket.writableLength > 0) return false
    if (this.responses.length >= Math.min(inFlightRequests, maxLaneBatches) || this.count >= maxLaneBatches)
      return false
    return this.sizeBytes < inFlightBytes && !this.host.isWaiting(this)
  }

  completed(response: LaneResponse): void {
    this.host.metrics.served('Produce', performance.now() - response.startedMs)
    if (response.refused !== undefined) this.stop()
    if (!this.isFlushDue) this.host.flushLater(this)
    this.isFlushDue = true
  }

  /** Sends the responses that are complete, up to the first with a refusal. */
  flush(): void {
    const { responses, socket } = this
    this.isFlushDue = false
    while (responses[0]?.isComplete === true && responses[0].refused === undefined) ready.push(responses.shift()!)
    const bytes = joinResponses(ready)
    if (bytes.length > 0 && socket.writable) {
      this.host.metrics.sent(bytes.length)
      this.usage.sentBytes += bytes.length
      socket.write(bytes)
      // The client doesn't read. The lender has the limits for that.
      if (socket.writableLength > 0) this.stop()
    }
    if (this.phase === 'returning' || socket.isPaused()) this.advance()
  }

  review(nowMs: number): void {
    const { board, frames, socket } = this
    board.report(this.usage, frames.sizeBytes + socket.writableLength, this.count)
    if (board.state === LoanState.closed) this.close()
    else if (board.state === LoanState.recalled || nowMs - this.lastRequestMs > idleMs) this.giveBack()
    else if (this.phase === 'returning') this.endIfDone()
  }

  giveBack(): void {
    if (this.phase === 'ended') return
    this.stop()
    this.socket.pause()
    this.endIfDone()
  }

  close(): void {
    this.socket.destroy()
    this.giveBack()
  }

  private endIfDone(): void {
    const { socket } = this
    if (this.count > 0 || this.isFlushDue || (!socket.destroyed && socket.writableLength > 0)) return
    // The lender reads on from here, so every batch that has started must have its outcome.
    assert(this.phase === 'returning' && this.sizeBytes === 0, 'a socket goes back while it is in use')
    const rest: LoanRest = {
      unsent: this.responses.map(({ version, frame, refused }) => ({ version, frame, refused })),
      refusedStarts: this.refusedStarts,
      received: this.frames.copy(),
      isOverdue: performance.now() - this.lastRequestMs > idleMs,
    }
    const isIntact = socket.writable
    this.phase = 'ended'
    this.frames.clear()
    socket.destroy()
    this.board.report(this.usage, 0, 0)
    this.host.ended(this, {
      kind: 'loanEnded',
      frontEnd: this.frontEnd,
      id: this.loan.id,
      rest: isIntact ? rest : undefined,
    })
  }
}
