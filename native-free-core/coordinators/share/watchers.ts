/**
 * Notifies front ends that queues have work. Idle workers wait in their front end, which parks one request here.
 * Runs on: shard workers. Touches: the queues' sets of watchers.
 */
import { parkMs } from './messages.js'
import { never, type ShareGroup } from './share-group.js'
import type { ShareParts } from './share-parts.js'

interface Watcher {
  /** The waiting request, or 0. */
  callId: number
  /** When that request is answered, or when a watcher without one is forgotten. */
  deadlineMs: number
  readonly changed: Set<string>
}

export class Watchers {
  /** By the steady clock, and never late. */
  deadlineMs = never
  private readonly parts: ShareParts
  private readonly watchers = new Map<number, Watcher>()

  constructor(parts: ShareParts) {
    this.parts = parts
  }

  /** Each take earns its front end one notice. */
  add(id: number, group: ShareGroup): void {
    const watcher = this.watchers.get(id) ?? this.create(id)
    if (watcher.callId === 0) this.extend(watcher)
    if (group.watchers.has(id)) return
    for (const other of group.watchers) if (!this.watchers.has(other)) group.watchers.delete(other)
    group.watchers.add(id)
  }

  await(id: number, callId: number): void {
    const watcher = this.watchers.get(id)
    if (watcher === undefined) {
      this.create(id)
      return this.parts.reply(callId, 'watch', null)
    }
    this.answer(watcher)
    watcher.callId = callId
    this.extend(watcher)
    if (watcher.changed.size > 0) this.answer(watcher)
  }

  notify(group: ShareGroup): void {
    for (const id of group.watchers) {
      const watcher = this.watchers.get(id)
      watcher?.changed.add(group.id)
      if (watcher !== undefined) this.answer(watcher)
    }
    group.watchers.clear()
  }

  tick(): void {
    this.deadlineMs = never
    for (const [id, watcher] of this.watchers) {
      if (watcher.deadlineMs > this.parts.clock.steadyMs)
        this.deadlineMs = Math.min(this.deadlineMs, watcher.deadlineMs)
      else if (watcher.callId === 0) this.watchers.delete(id)
      else this.answer(watcher)
    }
  }

  private create(id: number): Watcher {
    const watcher = { callId: 0, deadlineMs: 0, changed: new Set<string>() }
    this.watchers.set(id, watcher)
    this.extend(watcher)
    return watcher
  }

  private extend(watcher: Watcher): void {
    watcher.deadlineMs = this.parts.clock.steadyMs + parkMs
    this.deadlineMs = Math.min(this.deadlineMs, watcher.deadlineMs)
  }

  private answer(watcher: Watcher): void {
    if (watcher.callId === 0) return
    this.parts.reply(watcher.callId, 'watch', [...watcher.changed])
    watcher.changed.clear()
    watcher.callId = 0
    this.extend(watcher)
  }
}
