/**
 * Moves the horizon, the oldest point that is kept, as points grow older than backupRetentionMs.
 * Runs on: the archivist. Touches: the store (reads).
 */
import type { PointHead } from '#core/archive/catalog.js'
import type { ArchiveHost } from './host.js'
import type { Repository } from './repository.js'

export type HorizonFields = Pick<PointHead, 'horizon' | 'oldestMs' | 'horizonMs'>

export class Horizon {
  private readonly host: ArchiveHost
  private readonly own: Repository
  private lastMs: number

  constructor(host: ArchiveHost, own: Repository) {
    this.host = host
    this.own = own
    this.lastMs = host.clock.steadyMs()
  }

  /** How far the time of the horizon may move now. A clock that jumps ahead must not expire every backup at once. */
  allowedMs(parent: PointHead): number {
    const { clock, config } = this.host
    const steadyLimitMs = parent.horizonMs + 2 * (clock.steadyMs() - this.lastMs)
    return Math.max(parent.horizonMs, Math.min(steadyLimitMs, clock.trustedMs() - config.backupRetentionMs))
  }

  /** Call it when a point is noted. */
  moved(): void {
    this.lastMs = this.host.clock.steadyMs()
  }

  /** Returns the horizon for the child of `parent`. With `beforeMs`, no point before that time is to stay. */
  async next(parent: PointHead, beforeMs?: number): Promise<HorizonFields> {
    const { restore, region } = this.host.image().archive ?? {}
    const horizonMs = Math.round(this.allowedMs(parent))
    // A standby has no whole points of its own, except the last one before a switch.
    const whole = region?.role === 'standby' && region.staged?.isOwn !== true ? parent.number : parent.lastWhole
    const limit = Math.min(whole, restore?.point.archiveId === parent.archiveId ? restore.point.number : whole)
    if (limit <= parent.horizon) return { horizon: parent.horizon, oldestMs: parent.oldestMs, horizonMs }
    const lastUntil = (timeMs: number): Promise<number> => this.own.lastUntil(parent, timeMs, parent.horizon, limit)
    let horizon = horizonMs > parent.oldestMs ? await lastUntil(horizonMs) : parent.horizon
    if (beforeMs !== undefined && beforeMs > parent.oldestMs) {
      horizon = Math.max(horizon, Math.min(limit, (await lastUntil(beforeMs - 1)) + 1))
    }
    const oldestMs = horizon === parent.horizon ? parent.oldestMs : (await this.own.link(parent, horizon)).timeMs
    return { horizon, oldestMs, horizonMs }
  }
}
