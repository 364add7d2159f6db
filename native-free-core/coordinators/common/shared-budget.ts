/**
 * Room that principals share. One may have half of it, so that whoever takes all it can get leaves some for others.
 * Runs on: shard workers. Touches: nothing.
 */

/** What all clients are called where the broker asks for no token: they can't be told apart, and share all of it. */
export const anybody = 'anonymous'

/** Takes what belongs to no principal, or to none that is known. */
export const nobodyKnown = ''

export class SharedBudget {
  readonly size: number
  private readonly onFull: () => void
  private taken = 0
  private readonly shares = new Map<string, number>()

  /** `onFull` is called whenever a request is refused for lack of room. */
  constructor(size: number, onFull: () => void = () => undefined) {
    this.size = size
    this.onFull = onFull
  }

  /** Less than 0 gives back. */
  take(principal: string, amount: number): void {
    this.taken += amount
    const share = (this.shares.get(principal) ?? 0) + amount
    if (share === 0) this.shares.delete(principal)
    else this.shares.set(principal, share)
  }

  /** The principal gets no more. */
  isFullFor(principal: string): boolean {
    // What nobody is known to have may be the principal's as well.
    const known = this.size - (this.shares.get(nobodyKnown) ?? 0)
    const isFull = this.taken >= this.size || (principal !== anybody && (this.shares.get(principal) ?? 0) >= known / 2)
    if (isFull) this.onFull()
    return isFull
  }
}
