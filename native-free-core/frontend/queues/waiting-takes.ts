/**
 * Takes that wait for work. One request waits at each coordinator for all of them, and names the queues that have some.
 * Runs on: front-end threads. Touches: the coordinators, timers.
 *
 * A notice wakes one take of its queue. While takes report that work is left, each wakes two more. So a single job
 * doesn't send all idle workers to the coordinator, and a burst reaches all of them in a few rounds.
 */
import { Waiter } from '#core/base/clock/waiter.js'
import type { PartitionImage } from '#core/cluster/metadata/metadata-image.js'
import type { EventLoop } from '../event-loop.js'
import { brokerCaller } from '../groups/broker-caller.js'
import type { CoordinatorLink } from './coordinator-link.js'

/** A take, from its start to its answer. */
export interface WaitingTake {
  readonly line: Line
  readonly worker: string
  readonly waiter: Waiter
  /** The number of the last notice that it has acted on. */
  notice: number
}

interface Line {
  readonly group: string
  readonly coordinator: PartitionImage
  readonly takes: Set<WaitingTake>
  notice: number
}

const retryMs = 100

export class WaitingTakes {
  /** What coordinators call this front end. */
  readonly id: number
  private readonly link: CoordinatorLink
  private readonly loop: EventLoop
  private readonly lines = new Map<string, Line>()
  private readonly watched = new Set<number>()

  constructor(link: CoordinatorLink, loop: EventLoop) {
    this.link = link
    this.loop = loop
    this.id = link.newId()
  }

  /** Call it before the first question, because a notice may overtake the answer. */
  add(group: string, worker: string): WaitingTake {
    const line = this.lines.get(group) ?? {
      group,
      coordinator: this.link.coordinatorOf(group),
      takes: new Set(),
      notice: 0,
    }
    const take = { line, worker, waiter: new Waiter(this.loop), notice: line.notice }
    this.lines.set(group, line)
    line.takes.add(take)
    return take
  }

  delete(take: WaitingTake): void {
    const { line } = take
    line.takes.delete(take)
    if (line.takes.size === 0) this.lines.delete(line.group)
  }

  /** Resolves when the take should ask again, at `untilMs` at the latest. */
  async wait(take: WaitingTake, untilMs: number): Promise<void> {
    const { line, waiter } = take
    if (take.notice === line.notice && !waiter.isCancelled) {
      if (!this.watched.has(line.coordinator.partitionId)) void this.watch(line.coordinator)
      await waiter.wait(untilMs)
    }
    take.notice = line.notice
  }

  /** Wakes takes that have not asked since the last notice. */
  passOn(line: Line, count = 2): void {
    let left = count
    for (const { waiter, notice } of line.takes) {
      if (!waiter.isWaiting || notice === line.notice) continue
      waiter.wake()
      if (--left === 0) return
    }
  }

  /** Answers the worker's takes now, or those of all workers. */
  end(only?: { readonly group: string; readonly worker: string }): void {
    for (const line of only === undefined ? this.lines.values() : [this.lines.get(only.group)]) {
      for (const { worker, waiter } of line?.takes ?? []) {
        if (only === undefined || worker === only.worker) waiter.cancel()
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
}
