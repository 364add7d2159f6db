/**
 * The lender's side of one socket that goes to a shard. The connection stays here, with its login and its limits.
 * Runs on: Kafka worker. Touches: the socket's private handle, the loan's board.
 *
 *   draining (no request starts) -> pausing (all responses are sent) -> lent -> the connection resumes
 *
 * Invariant: only one thread reads or writes the socket at a time.
 */
import type { Socket } from 'node:net'
import { isDeepStrictEqual } from 'node:util'
import { LoanBoard, type LoanLimits, LoanState, maxLaneRequestBytes } from '#core/threads/mailbox/socket-loans.js'
import type { FrameDecoder } from '../../shared/kafka-lane/frame-decoder.js'
import type { LoanRest } from '../../shared/kafka-lane/loan-rest.js'
import type { KafkaConnection } from '../connection.js'
import type { KafkaThread } from '../kafka-thread.js'
import type { AdmittedTopics } from './admitted-topics.js'

export interface LoanParts {
  readonly broker: KafkaThread
  readonly connection: KafkaConnection
  readonly socket: Socket
  readonly frames: FrameDecoder
  readonly verdicts: AdmittedTopics
}

interface SocketHandle {
  readonly fd: number
  readonly reading: boolean
}

/** The shard gets a copy of their ids, which takes it about a millisecond for this many. */
const maxPartitions = 4096

/** Whether the connection needs nothing for its requests that only this thread can do. */
export function mayLend({ broker, connection, verdicts }: LoanParts): boolean {
  if (broker.isStopping || !broker.lender.isLending || connection.login.hasLapsed || !verdicts.isCurrent) return false
  const rates = connection.quota?.rates
  if (rates?.producer_byte_rate !== undefined || rates?.request_percentage !== undefined) return false
  const { topics } = verdicts
  if (topics.reduce((sum, { partitions }) => sum + partitions.length, 0) > maxPartitions) return false
  return !topics.some(({ partitions }) => broker.services.packed.needsEveryBatch(partitions[0]!.partitionId))
}

export class Loan {
  readonly shard: number
  private phase: 'draining' | 'pausing' | 'lent' = 'draining'
  private readonly parts: LoanParts
  private readonly board: LoanBoard
  private readonly limits: LoanLimits

  constructor(parts: LoanParts, shard: number) {
    this.parts = parts
    this.shard = shard
    this.limits = limitsOf(parts.broker)
    const partitions = parts.verdicts.topics.flatMap((topic) => topic.partitions)
    this.board = LoanBoard.over(partitions.map(({ partitionId }) => partitionId))
  }

  get isDraining(): boolean {
    return this.phase === 'draining'
  }

  get isLent(): boolean {
    return this.phase === 'lent'
  }

  get heldBytes(): number {
    return this.board.heldBytes
  }

  /** Call it once every response is sent. */
  drained(): void {
    this.phase = 'pausing'
    this.parts.socket.pause()
    // A stream that was resumed in this turn starts to read again, in spite of the pause.
    setImmediate(() => this.lend() || this.parts.connection.resume())
  }

  private lend(): boolean {
    const { broker, connection, socket, frames, verdicts } = this.parts
    const { handle, shard, limits } = this
    if (handle?.reading !== false || socket.readableLength > 0 || !socket.writable) return false
    if (frames.sizeBytes > limits.requestBytes || connection.batches.restrictsStarts || !mayLend(this.parts))
      return false
    const isLent = broker.lender.lend(this, socket, {
      shard,
      lentNs: process.hrtime.bigint(),
      received: frames.copy(),
      clientId: verdicts.clientId,
      topics: verdicts.topics.map((topic) => ({
        ...topic,
        partitions: topic.partitions.map(({ partitionId }) => ({ partitionId })),
      })),
      imageVersion: verdicts.imageVersion,
      payer: connection.account.tag,
      limits,
      board: this.board.memory,
    })
    if (!isLent) return false
    this.phase = 'lent'
    frames.clear()
    return true
  }

  /** Counts the shard's work for the connection. If the terms no longer hold, the shard starts no further request. */
  review(): void {
    const { broker, connection } = this.parts
    this.count()
    if (connection.isClosed || (mayLend(this.parts) && isDeepStrictEqual(this.limits, limitsOf(broker)))) return
    this.board.advanceTo(LoanState.recalled)
  }

  /** Call it before the socket is destroyed. */
  close(): void {
    this.board.advanceTo(LoanState.closed)
    if (this.isLent && this.handle !== null) this.parts.broker.lender.disconnect(this.handle.fd)
  }

  ended(rest: LoanRest | undefined): void {
    this.count()
    const { broker, connection } = this.parts
    if (rest === undefined || this.handle === null) return connection.close()
    if (rest.isOverdue && broker.lender.hasClientLeft(this.handle.fd)) connection.abandon()
    connection.resume(rest)
  }

  private count(): void {
    const { board } = this
    const { broker, connection } = this.parts
    const { traffic, account } = connection
    const { receivedBytes, sentBytes } = board.moveUsage(traffic, account.meter)
    board.takeWritten((partitionId, records) => broker.services.countWrite(connection, partitionId, records))
    broker.writers.wrote(account.name, receivedBytes)
    if (sentBytes > 0 || board.isProducing) connection.progressMs = performance.now()
    connection.countMemory()
  }

  /** Node.js has no public way to read the descriptor. */
  private get handle(): SocketHandle | null {
    return (this.parts.socket as unknown as Record<'_handle', SocketHandle | null>)['_handle']
  }
}

function limitsOf({ config }: KafkaThread): LoanLimits {
  return {
    requestBytes: Math.min(maxLaneRequestBytes, config.maxKafkaRequestBytes),
    inFlightRequests: config.maxInFlightRequestsPerConnection,
    inFlightBytes: config.maxInFlightBytesPerConnection,
  }
}
