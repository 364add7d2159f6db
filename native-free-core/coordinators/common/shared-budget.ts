/**
 * A budget that principals share. Each may take half of it, so that a greedy one leaves some for the others.
 * Runs on: shard workers. Touches: nothing.
 */

/**
 * The principal of all clients if the broker requires no token. They can't be told apart, so they share the whole
 * budget.
 */
export const anybody = 'anonymous'

/** The account for usage that belongs to no principal, or to an unknown one. */
export const nobodyKnown = ''

export class SharedBudget {
  readonly size: number
  private readonly onFull: () => void
  private taken = 0
  private readonly shares = new Map<string, number>()

  /** `onFull` is called whenever a request is refused for lack of space. */
  constructor(size: number, onFull: () => void = () => undefined) {
    this.size = size
    this.onFull = onFull
  }

  /** A negative amount releases budget. */
  take(principal: string, amount: number): void {
    this.taken += amount
    const share = (this.shares.get(principal) ?? 0) + amount
    if (share === 0) this.shares.delete(principal)
    else this.shares.set(principal, share)
  }

  /** True well before any principal has used up its half. */
  get isCrowded(): boolean {
    return this.taken >= this.size / 4
  }

  /** Whether the principal must be refused any more of the budget, or of this `part` of it. */
  isFullFor(principal: string, part = 1): boolean {
    // Usage with no known owner may belong to this principal too.
    const known = this.size - (this.shares.get(nobodyKnown) ?? 0)
    const own = principal === anybody ? undefined : (this.shares.get(principal) ?? 0)
    const isFull = this.taken >= part * this.size || (own !== undefined && own >= (part * known) / 2)
    if (isFull) this.onFull()
    return isFull
  }
}
