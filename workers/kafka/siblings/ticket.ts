/**
 * A thread's place in a line of Kafka workers: first come, first served. A thread that ends leaves the line.
 * Runs on: Kafka worker. Touches: the board.
 */
import type { ThreadBoard } from '#core/frontend/workers/thread-board.js'

export class Ticket {
  private readonly board: ThreadBoard
  private readonly thread: number

  constructor({ board, thread }: { readonly board: ThreadBoard; readonly thread: number }) {
    this.board = board
    this.thread = thread
  }

  /** Goes to the end of the line. */
  draw(): void {
    this.drop()
    this.board.set(this.thread, 'ticket', Math.max(...this.all) + 1)
  }

  drop(): void {
    this.board.set(this.thread, 'ticket', 0)
  }

  /** Of two that drew at the same moment, the lower thread is first. */
  get isFirst(): boolean {
    const { all } = this
    return all.indexOf(Math.min(...all.filter(Boolean))) === this.thread
  }

  get isAlone(): boolean {
    return this.all.filter(Boolean).length <= 1
  }

  private get all(): number[] {
    return Array.from({ length: this.board.threadCount }, (_, thread) => this.board.get(thread, 'ticket'))
  }
}
