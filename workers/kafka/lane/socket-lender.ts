/**
 * Keeps the list of the sockets that shards have borrowed, and chooses the shard for the next.
 * Runs on: Kafka worker. Touches: descriptors through libc, the port to main.
 */
import type { Socket } from 'node:net'
import type { Duplicate } from '#core/threads/mailbox/passed-socket.js'
import type { LoanEnd, SocketLoan } from '#core/threads/mailbox/socket-loans.js'
import type { MainPort } from '../../shared/front-end/main-port.js'
import type { LoanRest } from '../../shared/kafka-lane/loan-rest.js'
import { loadDuplicate } from '../../shared/duplicate-descriptor.js'
import { glibcFunction, libcFunction, type LibcFunction } from '../../shared/libc.js'
import type { KafkaThread } from '../kafka-thread.js'
import type { Loan } from './loan.js'

/** SHUT_RDWR. */
const bothWays = 2
/** POLLRDHUP. */
const peerHasClosed = 0x2000

export class SocketLender {
  private readonly broker: KafkaThread
  private readonly main: MainPort
  private readonly loans = new Map<number, Loan>()
  private lastId = 0
  private readonly duplicate: Duplicate | undefined
  private readonly poll: LibcFunction | undefined
  private readonly shutdown: LibcFunction | undefined

  constructor(broker: KafkaThread, main: MainPort) {
    this.broker = broker
    this.main = main
    // The state of a TLS session can't leave its thread, and shards make no spans.
    if (broker.config.maxSocketsPerShard === 0 || broker.settings.tls || broker.router.tracer) return
    this.shutdown = glibcFunction('int shutdown(int, int)')
    this.poll = this.shutdown && libcFunction('int poll(void *, unsigned long, int)')
    this.duplicate = this.poll && loadDuplicate()
  }

  get count(): number {
    return this.loans.size
  }

  /** False while users compete, or connections may need the descriptors that the duplicates take. */
  get isLending(): boolean {
    const {
      writers,
      settings,
      siblings: { board },
    } = this.broker
    return !writers.areCompeting && board.sum('sockets') + board.threadCount * this.count < settings.maxSockets / 2
  }

  /** Returns the shard with the fewest sockets among those of the partitions, or undefined if none can take one. */
  shardFor(partitionIds: Iterable<number>): number | undefined {
    if (this.duplicate === undefined) return undefined
    let best: number | undefined
    for (const partitionId of partitionIds) {
      const shard = this.broker.router.shardNumberOf(partitionId)
      if (best === undefined || this.countOf(shard) < this.countOf(best)) best = shard
    }
    return best !== undefined && this.countOf(best) < this.broker.config.maxSocketsPerShard ? best : undefined
  }

  /** Returns false if the shard has filled up meanwhile, or the process has no descriptor left. */
  lend(loan: Loan, socket: Socket, terms: Omit<SocketLoan, 'id' | 'descriptor'>): boolean {
    // Counted first, because another thread may be after the same place.
    this.countLoan(loan.shard, 1)
    const hasRoom = this.countOf(loan.shard) <= this.broker.config.maxSocketsPerShard
    const descriptor = hasRoom ? this.duplicate!(socket) : -1
    if (descriptor < 0) {
      this.countLoan(loan.shard, -1)
      return false
    }
    this.loans.set(++this.lastId, loan)
    this.main.send({ kind: 'lend', loan: { ...terms, id: this.lastId, descriptor } })
    return true
  }

  /** Ends the connection for the client, even while a shard with a hung disk keeps its duplicate open. */
  disconnect(descriptor: number): void {
    this.shutdown!.call(descriptor, bothWays)
  }

  /** Reading would show that only after the client's last requests. */
  hasClientLeft(descriptor: number): boolean {
    const { buffer } = Int32Array.of(descriptor, 0)
    new Int16Array(buffer)[2] = peerHasClosed
    return this.poll!.call(new Uint8Array(buffer), 1, 0) > 0
  }

  ended({ id, rest }: LoanEnd): void {
    const loan = this.loans.get(id)!
    this.loans.delete(id)
    this.countLoan(loan.shard, -1)
    // The core, which declares the message, can't name this type.
    loan.ended(rest as LoanRest | undefined)
  }

  /** Call it four times a second. */
  review(): void {
    for (const loan of this.loans.values()) loan.review()
  }

  private countLoan(shard: number, difference: number): void {
    const { board, thread } = this.broker.siblings
    board.add(thread, 'loans', difference, shard)
  }

  private countOf(shard: number): number {
    return this.broker.siblings.board.sum('loans', shard)
  }
}
