/**
 * Takes one client's batches for the partitions that main has granted, and answers those that are stored. Anything else
 * ends the socket: the client then sends what is unanswered to main, which is the only source of errors.
 * Runs on: shard and network workers. Touches: its socket, its board, this thread's rings.
 *
 *   opening -> serving -> draining (no batch starts) -> closing (all answers are written) -> ended
 */
import { Socket } from 'node:net'
import { borrowedInFlightBytes } from '#core/base/config/buffer-sizes.js'
import { assert } from '#core/base/errors/assert.js'
import { errorNameOf, errorTable } from '#core/base/errors/error-table.js'
import { leavesDoubt } from '#core/base/errors/may-be-stored.js'
import { readIntoSharedBuffer } from '#core/frontend/connections/socket-reads.js'
import type { Account } from '#core/frontend/fair/account.js'
import { receiveMsPerByte, type ThreadGate } from '#core/frontend/fair/thread-gate.js'
import { type FrontEndMetrics, kindOf } from '#core/frontend/figures/front-end-metrics.js'
import {
  type ProducedBatch,
  type ProduceOutcome,
  type ProduceOwner,
  recordsIn,
} from '#core/frontend/shards/produce-target.js'
import { errorCodeIn } from '#core/storage/log/batch-refusal.js'
import {
  LoanBoard,
  LoanState,
  type LoanUsage,
  type ProduceSocketEnd,
  type ProduceSocketExit,
  type ProduceSocketStart,
} from '#core/threads/mailbox/socket-loans.js'
import { Api, writeFailurePush } from '#core/wire/protocol/codecs.generated.js'
import { type FrameWriter, MessageFlag } from '#core/wire/protocol/frame.js'
import { openingMs, suitsProduceSocket } from '#core/wire/protocol/produce-socket.js'
import { SocketWriter } from '#core/wire/protocol/socket-writer.js'
import { shakeHands } from './produce-handshake.js'
import { ProduceReader } from './produce-reader.js'
import { SocketTurns } from '../socket-turns.js'

/** What the sockets of one thread share. */
export interface SocketHost {
  readonly turns: ThreadGate
  readonly nativeMetrics: FrontEndMetrics
  /** The unanswered batches of all sockets. */
  inFlightBytes: number
  /** The sockets add what they receive. */
  newBytes: number
  accountOf(payer: ProduceSocketStart['payer'], usage: LoanUsage): Account
  /** Like `ShardProxy.produce`. It also wakes the shard. */
  produce(socket: ProduceSocket, batch: ProducedBatch): number
  /** Whether a batch of the socket waits for room in a ring. */
  isWaiting(socket: ProduceSocket): boolean
  flushLater(socket: ProduceSocket): void
  ended(socket: ProduceSocket, end: ProduceSocketEnd): void
  reportBug(thrown: unknown): void
}

const produceKind = kindOf(Api.Produce)
const closingMs = 1000
const farewell = { code: errorTable.NETWORK_EXCEPTION.code, message: 'no unanswered batch is stored' }
const spareWriters: FrameWriter[] = []

export class ProduceSocket implements ProduceOwner {
  readonly account: Account
  protected readonly id: number
  protected readonly start: ProduceSocketStart
  protected readonly out: SocketWriter
  private readonly host: SocketHost
  private readonly board: LoanBoard
  private readonly reader: ProduceReader
  private readonly turns: SocketTurns
  private readonly usage: LoanUsage = { receivedBytes: 0, sentBytes: 0, writtenRecords: 0, timeUs: 0, waitedBytes: 0 }
  protected socket: Socket
  private phase: 'opening' | 'serving' | 'draining' | 'closing' | 'ended' = 'opening'
  private deadlineMs = performance.now() + openingMs
  private exit: ProduceSocketExit = 'unopened'
  private inFlightCount = 0
  private inFlightBytes = 0
  private isFlushDue = false
  /** Whether a batch without an answer may be stored after all. */
  private hasDoubt = false

  constructor(host: SocketHost, id: number, start: ProduceSocketStart, suits = suitsProduceSocket) {
    this.host = host
    this.id = id
    this.start = start
    this.board = new LoanBoard(start.board)
    this.reader = new ProduceReader(start.partitionIds, start.limits.requestBytes, suits)
    this.account = host.accountOf(start.payer, this.usage)
    this.turns = new SocketTurns(host.turns, this, 'frame')
    this.socket = new Socket({ fd: start.descriptor }).setNoDelay()
    const write = (bytes: Uint8Array, done: (error?: Error | null) => void): void => {
      if (!this.socket.writable) return
      host.nativeMetrics.sent(bytes.length)
      this.usage.sentBytes += bytes.length
      this.socket.write(bytes, done)
    }
    this.out = new SocketWriter({ write }, spareWriters, () => this.written())
  }

  /** False from the moment at which main ends the grant. */
  protected get isServing(): boolean {
    return this.phase === 'serving' && this.board.state === LoanState.open
  }

  /** Whether the client has left so much unread that its requests have to wait. The next review looks again. */
  protected get isBackedUp(): boolean {
    return this.socket.writableNeedDrain
  }

  /** Serves a message other than Produce, or returns false. */
  protected serve?(request: Uint8Array): boolean

  protected written(): void {
    // Answers are small, so nothing waits for them to leave.
  }

  open(): void {
    const raw = this.socket.on('close', () => this.close())
    shakeHands(raw, this.start, (socket) => {
      if (this.phase !== 'opening') return void socket.destroy()
      this.socket = socket
      this.phase = 'serving'
      this.exit = 'closed'
      const receive = (chunk: Uint8Array): void => this.receive(chunk)
      const room = (): Uint8Array | undefined => (this.phase === 'serving' ? this.reader.room() : undefined)
      if (!readIntoSharedBuffer(socket, receive, room)) socket.on('data', receive)
    })
  }

  protected receive(chunk: Uint8Array): void {
    if (this.phase !== 'serving') return
    this.usage.receivedBytes += chunk.length
    this.host.newBytes += chunk.length
    this.reader.push(chunk)
    this.advance()
  }

  /** Starts the batches that may start. */
  advance(): void {
    const { host, socket } = this
    let needsBytes = false
    try {
      needsBytes = this.phase === 'serving' && this.startBatches()
    } catch (error) {
      host.reportBug(error)
      this.close()
    }
    host.turns.leave()
    this.reader.keepRest()
    if (this.phase === 'draining' && this.inFlightCount === 0 && !this.isFlushDue) this.finish()
    if (!needsBytes && this.phase !== 'closing') socket.pause()
    else if (socket.isPaused()) socket.resume()
  }

  /** Returns whether it needs more bytes. */
  private startBatches(): boolean {
    const { host, reader } = this
    for (let batch = reader.peek(); batch !== 'incomplete'; batch = reader.peek()) {
      if (batch === 'unsuited') return this.drain('batch')
      if (!this.isServing) return this.drain('closed')
      if (this.isBackedUp || (batch !== 'request' && !this.hasRoom(batch.length)) || !this.turns.tryEnter())
        return false
      if (batch === 'request') {
        if (!this.serve?.(reader.request)) return this.drain('batch')
        host.nativeMetrics.received(reader.skip())
        continue
      }
      batch.startedMs = performance.now()
      if (host.produce(this, batch) !== 0) return this.drain('refused')
      this.inFlightCount++
      this.inFlightBytes += batch.length
      host.inFlightBytes += batch.length
      this.usage.writtenRecords += recordsIn(batch)
      this.board.wrote(batch.partitionId, recordsIn(batch))
      if (host.isWaiting(this)) this.usage.waitedBytes += batch.length
      host.turns.reserve(batch.length * receiveMsPerByte)
      host.nativeMetrics.tookFromProduceSocket(reader.skip())
    }
    return true
  }

  /** At most one batch waits outside the ring, which bounds the memory. */
  private hasRoom(sizeBytes: number): boolean {
    const { host } = this
    const { inFlightRequests, inFlightBytes } = this.start.limits
    if (this.inFlightCount === 0) return true
    if (this.inFlightCount >= inFlightRequests || this.inFlightBytes + sizeBytes > inFlightBytes) return false
    return host.inFlightBytes < borrowedInFlightBytes && !host.isWaiting(this)
  }

  produced({ token, code, baseOffset, logStartOffset, batchBytes, startedMs }: ProduceOutcome): void {
    const { host, out } = this
    assert(this.inFlightCount > 0, 'a socket gets an outcome with nothing in flight')
    this.inFlightCount--
    this.inFlightBytes -= batchBytes
    host.inFlightBytes -= batchBytes
    if (code === 0) {
      const body = out.begin(Api.Produce, MessageFlag.response, token)
      body.i64(baseOffset)
      body.i64(logStartOffset)
      out.end()
      host.nativeMetrics.answered(produceKind, performance.now() - startedMs, false)
    } else {
      this.hasDoubt ||= leavesDoubt({ name: errorNameOf(errorCodeIn(code)) })
      this.drain('refused')
    }
    this.flushLater()
  }

  protected flushLater(): void {
    if (!this.isFlushDue) this.host.flushLater(this)
    this.isFlushDue = true
  }

  flush(): void {
    const { socket } = this
    this.isFlushDue = false
    this.out.flush()
    if (socket.destroyed) this.close()
    else if (this.phase !== 'serving' || socket.isPaused()) this.advance()
  }

  review(): void {
    this.board.report(this.usage, this.reader.sizeBytes, this.inFlightCount)
    const hasDeadline = this.phase === 'opening' || this.phase === 'closing'
    if (hasDeadline && performance.now() > this.deadlineMs) return this.close()
    if (this.board.state !== LoanState.open) this.drain('closed')
    if (this.phase !== 'opening') this.advance()
  }

  /** Draining has no deadline: main might refuse the repeat of a batch that is then stored after all. */
  drain(exit: ProduceSocketExit): false {
    if (this.phase !== 'serving') return false
    this.phase = 'draining'
    this.exit = exit
    return false
  }

  /** It reads on until the client closes, because unread bytes would reset the connection and lose the answers. */
  private finish(): void {
    this.phase = 'closing'
    this.deadlineMs = performance.now() + closingMs
    if (this.start.hearsFarewell && !this.hasDoubt) {
      writeFailurePush(this.out.begin(Api.Failure, 0, 0), farewell)
      this.out.end()
      this.out.flush()
    }
    this.socket.end()
  }

  /** The host keeps the socket until its batches have their outcomes. */
  close(): void {
    if (this.phase === 'ended') return
    this.phase = 'closing'
    this.socket.destroy()
    this.reader.clear()
    if (this.inFlightCount > 0 || this.isFlushDue) return
    assert(this.inFlightBytes === 0, 'a socket ends with bytes in flight')
    this.phase = 'ended'
    this.board.report(this.usage, 0, 0)
    this.host.ended(this, { kind: 'produceSocketEnded', id: this.id, exit: this.exit })
  }
}
