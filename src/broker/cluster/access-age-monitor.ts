/**
 * Enforces `maxAccessAgeMs`: notes when this broker last had all committed users and ACLs, and publishes in the leader
 * table when that is too long ago.
 * Runs on: main. Touches: the metadata's leader, about once a second on a broker with logins.
 *
 * It asks the leader, because a broker without a vote keeps believing in one that has lost its majority.
 */
import type { BrokerConfig } from '#core/base/config/broker-config.js'
import { formatQuantity } from '#core/base/config/quantity.js'
import type { QuorumProgress } from '#core/cluster/quorum/quorum-progress.js'
import type { LeaderTable } from '#core/cluster/reports/leader-table.js'
import type { ControlOptions } from './control-options.js'

export interface AccessAgeOptions {
  readonly config: Pick<BrokerConfig, 'brokerId' | 'electionTimeoutMs' | 'maxAccessAgeMs'>
  readonly log: Pick<ControlOptions['log'], 'info' | 'warn'>
  readonly leaders: LeaderTable
  /** Without logins, nothing can be revoked. */
  readonly hasLogins: boolean
  /** Whether this broker follows a leader of the metadata, as far as it knows. */
  isCaughtUp(): boolean
  /** Rejects unless a leader answers. */
  describeQuorum(): Promise<QuorumProgress>
}

/** A shorter limit would be reached between two questions, or in an election. */
const minAgeMs = 5000
/** The usual gap between two reviews, with room for a late timer. */
const reviewMs = 1200
/** A longer gap between two reviews means that this process was paused. */
const pauseMs = 2500
/** In election timeouts: a leader that is cut off, or wakes from a pause, takes up to two to notice. */
const noticingTimeouts = 3

export class AccessAgeMonitor {
  private readonly options: AccessAgeOptions
  /** A restart must not renew the trust, so a broker starts without any. */
  private contactMs = Number.NEGATIVE_INFINITY
  private readonly startedMs: number
  private reviewedMs: number
  private awakeMs = 0
  private last: { readonly askedMs: number; readonly commitIndex: number } | undefined
  private isAsking = false
  private hasWarned = false

  constructor(options: AccessAgeOptions, nowMs: number) {
    this.options = options
    this.startedMs = this.reviewedMs = nowMs
    this.publish()
  }

  /** Call it at least once a second. */
  review(nowMs: number): void {
    const { config, isCaughtUp } = this.options
    if (nowMs - this.reviewedMs > pauseMs) this.awakeMs = nowMs + noticingTimeouts * config.electionTimeoutMs
    this.reviewedMs = nowMs
    // While the setting is off, a rough time is enough to keep the clients when it is turned on.
    if (isCaughtUp() && !this.isOn) this.contactMs = nowMs
    else if (isCaughtUp() && !this.isAsking && nowMs >= this.awakeMs) void this.ask(nowMs)
    this.publish()
  }

  /** Call it when this broker has applied a change that it proposed at that time, and so all earlier ones. */
  noteContact(proposedMs: number): void {
    this.contactMs = Math.max(this.contactMs, proposedMs)
    this.publish()
  }

  private get isOn(): boolean {
    return this.options.hasLogins && this.options.config.maxAccessAgeMs > 0
  }

  private async ask(askedMs: number): Promise<void> {
    this.isAsking = true
    // A failure counts as no contact, which is what this monitor measures.
    const progress = await this.options.describeQuorum().catch(() => undefined)
    this.isAsking = false
    const own = progress?.members.find(({ brokerId }) => brokerId === this.options.config.brokerId)
    if (progress === undefined || own === undefined) return
    const answer = { askedMs, commitIndex: progress.commitIndex }
    // While the metadata keeps changing, this broker may never have the very last entry.
    const held = [answer, this.last].find((one) => one !== undefined && own.lastIndex >= one.commitIndex)
    this.last = answer
    if (held !== undefined) this.noteContact(held.askedMs)
  }

  private publish(): void {
    const { config, leaders, log } = this.options
    // The setting is a deadline, so the time that it takes to notice comes off it.
    const marginMs = reviewMs + noticingTimeouts * config.electionTimeoutMs
    const limitMs = Math.max(minAgeMs, config.maxAccessAgeMs - marginMs)
    const isStale = this.isOn && this.reviewedMs - this.contactMs > limitMs
    if (isStale !== leaders.isAccessStale) leaders.setAccessStale(isStale)
    // Every start is without contact for a moment, which needs no warning.
    const shouldWarn = isStale && this.reviewedMs - this.startedMs > limitMs
    if (shouldWarn === this.hasWarned) return
    this.hasWarned = shouldWarn
    if (!shouldWarn) return log.info('cluster: this broker trusts its users and ACLs again')
    log.warn(
      `cluster: no contact with the metadata for ${formatQuantity(limitMs, 'ms')} (see maxAccessAgeMs), ` +
        'so this broker refuses all clients but the admins of its tokens file',
    )
  }
}
