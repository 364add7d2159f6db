/**
 * Holds coordinator replies that are too long to reserve space for in advance. The front end receives a reply's length,
 * and then fetches it in parts.
 * Runs on: shard worker. Touches: nothing.
 */
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { nobodyKnown, SharedBudget } from '#core/coordinators/common/shared-budget.js'
import { assert } from '#core/base/errors/assert.js'

interface KeptAnswer {
  readonly bytes: Uint8Array
  readonly principal: string
}

export class LongAnswers {
  private readonly kept = new Map<number, KeptAnswer>()
  private readonly budget = new SharedBudget(fixedLimits.longAnswerBytes)
  private nextId = 1

  /**
   * True if the principal gets no more long replies until the front end has fetched some. Short replies need no budget.
   */
  isFullFor(principal: string): boolean {
    return principal !== nobodyKnown && this.budget.isFullFor(principal)
  }

  /**
   * Returns the reply's id. The broker makes its own requests one at a time, and they don't count against the clients'
   * budget.
   */
  keep(bytes: Uint8Array, principal: string): number {
    const id = this.nextId
    this.nextId = (this.nextId % 0xffff_fffe) + 1
    this.kept.set(id, { bytes, principal })
    if (principal !== nobodyKnown) this.budget.take(principal, bytes.length)
    return id
  }

  /** Returns the whole reply, and drops it if it ends at or before byte `to`. */
  take(id: number, to: number): Uint8Array {
    const answer = this.kept.get(id)
    assert(answer !== undefined, 'a front end takes an answer that it has already')
    const { bytes, principal } = answer
    if (to < bytes.length) return bytes
    this.kept.delete(id)
    if (principal !== nobodyKnown) this.budget.take(principal, -bytes.length)
    return bytes
  }
}
