/**
 * Tracks what a set's leader has accepted but its majority hasn't agreed on yet, and the requests that wait for it. It
 * lasts one term, so another leader's entry can never complete those requests.
 * Runs on: shard worker. Touches: nothing.
 */
import { commitAlignment } from '#core/storage/journal/commit-format.js'
import { type Completion, Completions } from '#core/storage/replica/completions.js'
import type { Replica } from '#core/storage/replica/replica.js'
import { BodyWriter, changeHeaderBytes } from './entry-body.js'

export interface SetLimits {
  /** A quarter of the smallest journal that a copy may have. */
  readonly entryBytes: number
  /** A single larger batch may exceed this limit and the next one, but only on its own. */
  readonly bodyBytes: number
  readonly unagreedBytes: number
  /** How long a leader may hold entries back from a follower that the majority doesn't need. */
  readonly lagMs: number
}

interface Proposal {
  readonly index: number
  readonly proposedMs: number
  readonly costBytes: number
  readonly completions: Completions
}

/** At the limit, writers wait only if the set has agreed on something within this time. */
const patienceMs = 500
/** A larger entry costs more for its bytes than for its round. */
const smallEntryBytes = 64 * 1024

export class Leadership {
  readonly term: number
  /** The body of the next entry. */
  readonly body = new BodyWriter()
  private completions: Completions | undefined
  private readonly limits: SetLimits
  private readonly proposals: Proposal[] = []
  private unagreedBytes = 0
  private progressMs = 0
  /** A moving average of the time from a proposal to its agreement. */
  private roundMs = 0
  /** A change waits because it doesn't fit into the next entry. */
  private isInTheWay = false

  constructor(term: number, limits: SetLimits) {
    this.term = term
    this.limits = limits
  }

  /** Whether the next entry can take a change of this size. */
  capacityFor(payloadBytes: number, nowMs: number): 'now' | 'soon' | 'stalled' {
    const { body, limits, unagreedBytes } = this
    const bodyBytes = body.sizeBytes + changeHeaderBytes + payloadBytes
    // Under steady writes something is always unagreed, and a batch far above the limit would wait for ever.
    const countedBytes = payloadBytes > limits.entryBytes ? 0 : bodyBytes
    if (unagreedBytes > 0 && unagreedBytes + countedBytes > limits.unagreedBytes) {
      return nowMs - this.progressMs < patienceMs ? 'soon' : 'stalled'
    }
    if (body.sizeBytes === 0 || bodyBytes <= limits.bodyBytes) return 'now'
    this.isInTheWay = true
    return 'soon'
  }

  /** Registers a request that waits for the next entry, and so for all entries before it. */
  push(completion: Completion, requestId: number, replica: Replica, offset: number): void {
    this.completions ??= new Completions()
    this.completions.push(completion, requestId, replica, offset)
  }

  get hasProposal(): boolean {
    return this.body.sizeBytes > 0 || this.completions !== undefined
  }

  /**
   * Until then, a small entry collects more changes unless a follower answers. That saves rounds while they are short.
   * On a slow network or an overloaded machine it would only add to the wait.
   */
  get collectsUntilMs(): number {
    const last = this.proposals.at(-1)
    const { shortRoundMs } = this
    const isFull = this.isInTheWay || this.body.sizeBytes >= smallEntryBytes
    if (last === undefined || isFull || this.roundMs > shortRoundMs) return 0
    return last.proposedMs + shortRoundMs
  }

  private get shortRoundMs(): number {
    return this.limits.lagMs / 5
  }

  /** When the oldest unagreed entry will have taken clearly longer than usual. */
  get overdueMs(): number {
    if (this.proposals.length === 0) return Number.POSITIVE_INFINITY
    return this.proposals[0]!.proposedMs + 1.5 * this.roundMs + this.shortRoundMs
  }

  /** Closes the next entry, which gets this index, and returns its body. */
  propose(index: number, nowMs: number): Uint8Array {
    if (this.proposals.length === 0) this.progressMs = nowMs
    const body = this.body.take()
    // Even an empty entry may take a commit of its own.
    const costBytes = Math.max(body.length, commitAlignment)
    this.proposals.push({ index, proposedMs: nowMs, costBytes, completions: this.completions ?? new Completions() })
    this.completions = undefined
    this.isInTheWay = false
    this.unagreedBytes += costBytes
    return body
  }

  /** Call this once the last proposal is on this broker's disk. */
  written(): void {
    this.proposals.at(-1)?.completions.written()
  }

  applied(index: number, nowMs: number): void {
    if (this.proposals[0]?.index !== index) return
    const { proposedMs, costBytes, completions } = this.proposals.shift()!
    this.roundMs += (nowMs - proposedMs - this.roundMs) / 8
    this.unagreedBytes -= costBytes
    this.progressMs = nowMs
    completions.complete()
  }

  /** Fails every waiting request with this code from the error table. */
  end(code: number): void {
    for (const { completions } of this.proposals) completions.takeBack(code)
    this.completions?.takeBack(code)
  }
}
