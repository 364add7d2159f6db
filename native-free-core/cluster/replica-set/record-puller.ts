/**
 * Asks other copies for records, one request at a time. When one of them doesn't help, it asks the next.
 * Runs on: shard worker. Touches: nothing.
 */
import { isBodyOf } from './entry-body.js'
import type { PartitionBounds, PullAnswer } from './peer-message.js'

const lostAfterMs = 500
/** After an answer without records. */
const pauseMs = 40

export class RecordPuller {
  private nextRequestMs = 0
  private source = 0
  private hasHelped = true
  private answer: PullAnswer | undefined

  /** Whom to send a request now, if anybody. */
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

  /** The changes that wait to be written. They are dropped if the partitions have moved since they were asked for. */
  answerIf(isCurrent: (bounds: PartitionBounds) => boolean): PullAnswer | undefined {
    if (this.answer?.bounds.every(isCurrent) !== true) this.answer = undefined
    return this.answer
  }

  /** The partitions have taken that answer. */
  taken(nowMs: number): PullAnswer {
    const answer = this.answer!
    this.answer = undefined
    this.hasHelped = answer.body.length > 0
    this.nextRequestMs = this.hasHelped ? 0 : nowMs + pauseMs
    return answer
  }
}
