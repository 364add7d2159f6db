/**
 * Takes that wait for work. One request waits at each coordinator for all of them, and names the queues that have some.
 * Runs on: front-end threads. Touches: the coordinators, timers.
 *
 * A notice wakes one take of its queue. While takes report that work is left, each wakes two more. So a single job
 * doesn't send all idle workers to the coordinator, and a burst reaches all of them in a few rounds.
 */
import type { PartitionImage } from '#core/cluster/metadata/metadata-image.js'
import type { EventLoop } from '../event-loop.js'
import { brokerCaller } from '../groups/broker-caller.js'
import type { CoordinatorLink } from './coordinator-link.js'

/** A take, from its start to its answer. */
export interface Waiter {
  readonly line: Line
  readonly worker: string
  /** The number of the last notice that it has acted on. */
  notice: number
  isEnded: boolean
  wake: (() => void) | undefined
  wakeAtMs: number
}

interface Line {
  readonly group: string
  readonly coordinator: PartitionImage
  readonly waiters: Set<Waiter>
  notice: number
}

const retryMs = 100
/** Deadlines are checked at most this often, so that a take needs no timer of its own. */
const tickMs = 10

export class WaitingTakes {
  /** What coordinators call this front end. */
  readonly id: number
  private readonly link: CoordinatorLink
  private readonly loop: EventLoop
  private readonly lines = new Map<string, Line>()
  private readonly watched = new Set<number>()
  private timerMs = Number.POSITIVE_INFINITY

  constructor(link: CoordinatorLink, loop: EventLoop) {
    this.link = link
    this.loop = loop
    this.id = link.newId()
  }

  /** Call it before the first question, because a notice may overtake the answer. */
  add(group: string, worker: string): Waiter {
    const line = this.lines.get(group) ?? {
      group,
      coordinator: this.link.coordinatorOf(group),
      waiters: new Set(),
      notice: 0,
    }
    const waiter = { line, worker, notice: line.notice, isEnded: false, wake: undefined, wakeAtMs: 0 }
    this.lines.set(group, line)
    line.waiters.add(waiter)
    return waiter
  }

  delete(waiter: Waiter): void {
    const { line } = waiter
    line.waiters.delete(waiter)
    if (line.waiters.size === 0) this.lines.delete(line.group)
  }

  /** Resolves when the take should ask again, at `untilMs` at the latest. */
  async wait(waiter: Waiter, untilMs: number): Promise<void> {
    const { line } = waiter
    if (waiter.notice === line.notice && !waiter.isEnded) {
      if (!this.watched.has(line.coordinator.partitionId)) void this.watch(line.coordinator)
      waiter.wakeAtMs = untilMs
      this.wakeBy(untilMs)
      await new Promise<void>((resolve) => (waiter.wake = resolve))
    }
    waiter.notice = line.notice
  }

  /** Wakes takes that have not asked since the last notice. */
  passOn(line: Line, count = 2): void {
    let left = count
    for (const waiter of line.waiters) {
      if (waiter.wake === undefined || waiter.notice === line.notice) continue
      wake(waiter)
      if (--left === 0) return
    }
  }

  /** Answers the worker's takes now, or those of all workers. */
  end(only?: { readonly group: string; readonly worker: string }): void {
    for (const line of only === undefined ? this.lines.values() : [this.lines.get(only.group)]) {
      for (const waiter of line?.waiters ?? []) {
        if (only !== undefined && waiter.worker !== only.worker) continue
        waiter.isEnded = true
        wake(waiter)
      }
    }
  }

  private async watch(coordinator: PartitionImage): Promise<void> {
    const { partitionId } = coordinator
    const linesHere = (): Line[] =>
      [...this.lines.values()].filter((line) => line.coordinator.partitionId === partitionId)
    this.watched.add(partitionId)
    for (let isNeeded = true; isNeeded;) {
      const groups = await this.link
        .askAt(brokerCaller, coordinator, 'watch', { watcher: this.id })
        .catch(() => new Promise<null>((resolve) => this.loop.after(retryMs, () => resolve(null))))
      const changed = groups?.flatMap((group) => this.lines.get(group) ?? []) ?? linesHere()
      for (const line of changed) {
        line.notice++
        this.passOn(line, 1)
      }
      isNeeded = changed.length > 0 || linesHere().length > 0
    }
    this.watched.delete(partitionId)
  }

  private wakeBy(untilMs: number): void {
    if (untilMs >= this.timerMs) return
    const atMs = (this.timerMs = untilMs)
    this.loop.after(Math.max(tickMs, Math.ceil(untilMs - this.loop.nowMs())), () => {
      if (this.timerMs === atMs) this.wakeOverdue()
    })
  }

  private wakeOverdue(): void {
    const nowMs = this.loop.nowMs()
    let nextMs = (this.timerMs = Number.POSITIVE_INFINITY)
    for (const { waiters } of this.lines.values()) {
      for (const waiter of waiters) {
        if (waiter.wakeAtMs <= nowMs) wake(waiter)
        else if (waiter.wake !== undefined) nextMs = Math.min(nextMs, waiter.wakeAtMs)
      }
    }
    this.wakeBy(nextMs)
  }
}

function wake(waiter: Waiter): void {
  waiter.wake?.()
  waiter.wake = undefined
}
