/**
 * Shares the memory for waiting requests between their senders.
 * Runs on: front-end threads. Touches: nothing.
 */

/** The budget for requests that wait outside the rings, shared by all shards. */
export interface WaitingBudget {
  usedBytes: number
  maxBytes: number
}

/** What a waiting request takes beyond its body. */
export const waitingOverheadBytes = 128
/**
 * One sender's waiting requests may take this many times the remaining budget, so a lone sender gets eight ninths of
 * it.
 */
const mostOfLeft = 8
const quietBytes = 64 * 1024

/**
 * Returns whether a sender that has `waitingBytes` outside the rings may add `costBytes`. However many senders flood
 * the budget, some of it is left for one that has nothing waiting. `accountBytes` is what all senders of its account
 * have waiting. Together they get no more than one sender, plus a little for those that are quiet.
 */
export function mayWait(budget: WaitingBudget, waitingBytes: number, costBytes: number, accountBytes = 0): boolean {
  const leftBytes = budget.maxBytes - budget.usedBytes
  const ownBytes = waitingBytes + costBytes
  const sharedBytes = ownBytes <= quietBytes ? accountBytes / 2 : accountBytes
  return costBytes <= leftBytes && Math.max(ownBytes, sharedBytes + costBytes) <= mostOfLeft * leftBytes
}
