/**
 * Requests records from other copies, one request at a time. If a copy supplies none, it moves on to the next.
 * Runs on: shard worker. Touches: nothing.
 */
import { isBodyOf } from './entry-body.js'
import type { PartitionBounds, PullAnswer } from './peer-message.js'

const lostAfterMs = 500
/** The pause after an answer without records. */
const pauseMs = 40

export class RecordPuller {
  private nextRequestMs = 0
  private source = 0
  private hasHelped = true
  private answer: PullAnswer | undefined

  /** Returns the copy to send a request to now, or undefined if no request is due. */
  takeRequest(sources: readonly number[], nowMs: number): number | undefined {
    if (this.answer !== undefined || nowMs < this.nextRequestMs) return undefined
    this.nextRequestMs = nowMs + lostAfterMs
    if (!this.hasHelped) this.source++
    this.hasHelped = false
    return sources[this.source % sources.length]
  }

  get hasAnswer(): boolean {
    return this.answer !== undefined
  }

  receive(answer: PullAnswer): void {
    if (isBodyOf(answer.reference, answer.body)) this.answer = answer
  }

  /**
   * Returns the changes that are waiting to be written. Drops them if the partitions' bounds have changed since the
   * request.
   */
  answerIf(isCurrent: (bounds: PartitionBounds) => boolean): PullAnswer | undefined {
    if (this.answer?.bounds.every(isCurrent) !== true) this.answer = undefined
    return this.answer
  }

  /** Call this once the partitions have applied the answer. */
  taken(nowMs: number): PullAnswer {
    const answer = this.answer!
    this.answer = undefined
    this.hasHelped = answer.body.length > 0
    this.nextRequestMs = this.hasHelped ? 0 : nowMs + pauseMs
    return answer
  }
}
