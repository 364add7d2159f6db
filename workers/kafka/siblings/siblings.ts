/**
 * The way from one Kafka worker to the others: sockets and news go through main, and loads are on a shared board.
 * Runs on: Kafka worker. Touches: the port to main, the board, timers.
 */
import type { Socket } from 'node:net'
import type { Duplicate } from '#core/threads/mailbox/passed-socket.js'
import type { KafkaPorts, KafkaSettings } from '#core/frontend/workers/kafka-messages.js'
import { ThreadBoard } from '#core/frontend/workers/thread-board.js'
import { loadDuplicate } from '../../shared/duplicate-descriptor.js'
import type { MainPort } from '../../shared/front-end/main-port.js'
import type { ShareMember } from '../share/share-sessions.js'

export type News =
  /** The sender has just started, and has no connections. */
  | { readonly kind: 'started' }
  | { readonly kind: 'socket'; readonly listener: keyof KafkaPorts }
  | { readonly kind: 'counts'; readonly counts: ReadonlyMap<string, number> }
  | { readonly kind: 'busy'; readonly users: readonly string[] }
  | { readonly kind: 'commits'; readonly member: string; readonly openedMs: number }
  | { readonly kind: 'shares'; readonly member: ShareMember }
  | { readonly kind: 'done' }

/** With an id, each receiver answers `done` once it has acted on the news. */
export type Envelope = News & { readonly id?: number }

/** A thread that takes longer is stuck, and its connections start no requests meanwhile. */
const patienceMs = 1000

export class Siblings {
  readonly thread: number
  readonly board: ThreadBoard
  private readonly main: MainPort
  /** By id, what counts an answer. */
  private readonly questions = new Map<number, () => void>()
  private readonly duplicate: Duplicate | undefined
  private lastId = 0
  private utilization = performance.eventLoopUtilization()

  constructor({ thread, board }: KafkaSettings, main: MainPort) {
    this.thread = thread
    this.board = new ThreadBoard(board)
    this.main = main
    if (this.exist && thread === 0) this.duplicate = loadDuplicate()
  }

  get exist(): boolean {
    return this.board.threadCount > 1
  }

  /** Call it once the thread can serve connections. */
  start(): void {
    this.send({ kind: 'started' })
    this.board.set(this.thread, 'isUp', 1)
  }

  /** Without `to`, all the others get it. */
  send(news: Envelope, to?: number): void {
    if (this.exist) this.main.send({ kind: 'sibling', to, news })
  }

  /** Resolves when the others have acted on the news. Returns undefined if there are none. */
  ask(news: News): Promise<void> | undefined {
    let left = this.board.sum('isUp') - 1
    if (left <= 0) return undefined
    const id = ++this.lastId
    this.send({ ...news, id })
    return new Promise((resolve) => {
      const finish = (): void => {
        clearTimeout(timer)
        this.questions.delete(id)
        resolve()
      }
      const timer = setTimeout(finish, patienceMs)
      this.questions.set(id, () => --left === 0 && finish())
    })
  }

  /** Call it after acting on the news. */
  received({ kind, id }: Envelope, from: number): void {
    if (id === undefined) return
    if (kind === 'done') this.questions.get(id)?.()
    else this.send({ kind: 'done', id }, from)
  }

  /** Gives a new, unread socket to the least busy thread. Returns false if this thread keeps it. */
  passOn(socket: Socket, listener: keyof KafkaPorts): boolean {
    const to = this.board.leastBusy(Math.random)
    const descriptor = to === this.thread ? -1 : (this.duplicate?.(socket) ?? -1)
    this.board.add(descriptor < 0 ? this.thread : to, 'sockets', 1)
    if (descriptor < 0) return false
    this.main.send({ kind: 'sibling', to, news: { kind: 'socket', listener } satisfies News, descriptor })
    socket.destroy()
    return true
  }

  /** Call it for each socket that this thread keeps or gets. */
  watch(socket: Socket): void {
    socket.once('close', () => this.board.add(this.thread, 'sockets', -1))
  }

  /** Call it four times a second. */
  review(): void {
    const before = this.utilization
    this.utilization = performance.eventLoopUtilization()
    const { utilization } = performance.eventLoopUtilization(this.utilization, before)
    this.board.set(this.thread, 'busyPermille', 1000 * utilization)
  }
}
