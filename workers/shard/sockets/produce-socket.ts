/**
 * Takes one client's batches for this shard's partitions, and answers those that are stored. Anything else ends the
 * socket: the client then sends what is unanswered to main, which is the only source of errors.
 * Runs on: shard worker. Touches: its socket, its board, this thread's rings to its own shard.
 *
 *   opening -> serving -> draining (no batch starts) -> closing (all answers are written) -> ended
 */
import { Socket } from 'node:net'
import { borrowedInFlightBytes } from '#core/base/config/buffer-sizes.js'
import { assert } from '#core/base/errors/assert.js'
import { readIntoSharedBuffer } from '#core/frontend/connections/socket-reads.js'
import type { Account } from '#core/frontend/fair/account.js'
import { receiveMsPerByte } from '#core/frontend/fair/thread-gate.js'
import { kindOf } from '#core/frontend/figures/front-end-metrics.js'
import { type ProduceOutcome, type ProduceOwner, recordsIn } from '#core/frontend/shards/produce-target.js'
import {
  LoanBoard,
  LoanState,
  type LoanUsage,
  type ProduceSocketExit,
  type ProduceSocketStart,
} from '#core/threads/mailbox/socket-loans.js'
import { Api } from '#core/wire/protocol/codecs.generated.js'
import { FrameWriter, MessageFlag } from '#core/wire/protocol/frame.js'
import { openingMs } from '#core/wire/protocol/produce-socket.js'
import { shakeHands } from './produce-handshake.js'
import { ProduceReader } from './produce-reader.js'
import type { ShardSocket, ShardSockets } from './shard-sockets.js'
import { SocketTurns } from './socket-turns.js'

const produceKind = kindOf(Api.Produce)
const closingMs = 1000

export class ProduceSocket implements ShardSocket, ProduceOwner {
  readonly account: Account
  private readonly host: ShardSockets
  private readonly id: number
  private readonly start: ProduceSocketStart
  private readonly board: LoanBoard
  private readonly reader: ProduceReader
  private readonly turns: SocketTurns
  private readonly answers = new FrameWriter(512)
  private readonly usage: LoanUsage = { receivedBytes: 0, sentBytes: 0, writtenRecords: 0, timeUs: 0, waitedBytes: 0 }
  private socket: Socket
  private phase: 'opening' | 'serving' | 'draining' | 'closing' | 'ended' = 'opening'
  private deadlineMs = performance.now() + openingMs
  private exit: ProduceSocketExit = 'unopened'
  private inFlightCount = 0
  private inFlightBytes = 0
  private isFlushDue = false

  constructor(host: ShardSockets, id: number, start: ProduceSocketStart) {
    this.host = host
    this.id = id
    this.start = start
    this.board = new LoanBoard(start.board)
    this.reader = new ProduceReader(start.partitionIds, start.limits.requestBytes)
    this.account = host.accountOf(start.payer, this.usage)
    this.turns = new SocketTurns(host.turns, this, 'frame')
    this.socket = new Socket({ fd: start.descriptor }).setNoDelay()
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

  private receive(chunk: Uint8Array): void {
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
      if (this.board.state !== LoanState.open) return this.drain('closed')
      if (!this.hasRoom(batch.length) || !this.turns.tryEnter()) return false
      host.wake()
      batch.startedMs = performance.now()
      if (host.proxyFor(batch.partitionId).produce(this, batch) !== 0) return this.drain('refused')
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
    // The client doesn't read its answers. The next review looks again.
    if (this.socket.writableNeedDrain) return false
    if (this.inFlightCount === 0) return true
    if (this.inFlightCount >= inFlightRequests || this.inFlightBytes + sizeBytes > inFlightBytes) return false
    return host.inFlightBytes < borrowedInFlightBytes && !host.isWaiting(this)
  }

  produced({ token, code, baseOffset, logStartOffset, batchBytes, startedMs }: ProduceOutcome): void {
    const { host, answers } = this
    assert(this.inFlightCount > 0, 'a socket gets an outcome with nothing in flight')
    this.inFlightCount--
    this.inFlightBytes -= batchBytes
    host.inFlightBytes -= batchBytes
    if (code === 0) {
      const body = answers.begin(Api.Produce, MessageFlag.response, token)
      body.i64(baseOffset)
      body.i64(logStartOffset)
      answers.end()
      host.nativeMetrics.answered(produceKind, performance.now() - startedMs, false)
    } else this.drain('refused')
    if (!this.isFlushDue) host.flushLater(this)
    this.isFlushDue = true
  }

  flush(): void {
    const { answers, socket } = this
    this.isFlushDue = false
    if (answers.sizeBytes > 0 && socket.writable) {
      this.host.nativeMetrics.sent(answers.sizeBytes)
      this.usage.sentBytes += answers.sizeBytes
      socket.write(Buffer.from(answers.view()))
    }
    answers.reset()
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
  private drain(exit: ProduceSocketExit): false {
    if (this.phase !== 'serving') return false
    this.phase = 'draining'
    this.exit = exit
    return false
  }

  /** It reads on until the client closes, because unread bytes would reset the connection and lose the answers. */
  private finish(): void {
    this.phase = 'closing'
    this.deadlineMs = performance.now() + closingMs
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
