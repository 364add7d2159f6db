/**
 * Combines the busiest users of all brokers, without letting a silent broker hold up the status.
 * Runs on: main. Touches: the peers.
 */
import { isNumber, listOf, maybe, objectOf } from '#core/base/text/json-shape.js'
import type { Principal } from '../auth/principal.js'
import { gateNames } from '../fair/account.js'
import type { BrokerQuery } from '../figures/other-brokers.js'
import type { FrontEndServices } from '../front-end-services.js'
import type { AccountUsage } from './account-usage.js'
import { quotaLimits } from './quota-limits.js'

export const usageQuery: BrokerQuery<object, AccountUsage[]> = {
  subject: 'account-usage',
  isRequest: objectOf({}),
  isAnswer: listOf(
    objectOf({
      name: (name) => typeof name === 'string',
      timeShare: isNumber,
      receivedBytesPerSecond: isNumber,
      sentBytesPerSecond: isNumber,
      waitShares: objectOf(Object.fromEntries(gateNames.map((gate) => [gate, maybe(isNumber)]))),
    }),
  ),
  answer: ({ usageBoard }, principal) => usageBoard.busiest(principal),
}

const askIntervalMs = 500
const staleMs = 3000
const firstWaitMs = 50

export class ClusterUsage {
  private readonly services: FrontEndServices
  private readonly latest = new WeakMap<Principal, { askedMs: number; lists: AccountUsage[][] }>()

  constructor(services: FrontEndServices) {
    this.services = services
  }

  async status(viewer: Principal): Promise<{ accounts: AccountUsage[]; accountBrokerCount: number }> {
    const lists = [this.services.usageBoard.busiest(viewer), ...(await this.ofOthers(viewer))]
    const byName = new Map<string, AccountUsage>()
    for (const one of lists.flat()) byName.set(one.name, combined(one, byName.get(one.name)))
    const accounts = [...byName.values()].sort((one, other) => rankOf(other) - rankOf(one))
    return { accounts: accounts.slice(0, quotaLimits.listedAccounts), accountBrokerCount: lists.length }
  }

  /** A viewer that polls gets the answers to its previous request. Only its first request waits. */
  private async ofOthers(viewer: Principal): Promise<AccountUsage[][]> {
    const { cluster, figures, loop } = this.services.context
    if (cluster.leaders === undefined) return []
    const known = this.latest.get(viewer) ?? { askedMs: Number.NEGATIVE_INFINITY, lists: [] }
    const ageMs = loop.nowMs() - known.askedMs
    if (ageMs < askIntervalMs) return known.lists
    this.latest.set(viewer, known)
    known.askedMs = loop.nowMs()
    const asked = figures.others
      .ask(usageQuery, viewer, {})
      .then(({ answers }) => (known.lists = [...answers.values()]))
    if (ageMs < staleMs) return known.lists
    known.lists = []
    await Promise.race([asked, new Promise<void>((resolve) => loop.after(firstWaitMs, resolve))])
    return known.lists
  }
}

/** Bytes add up. Time and waits are those of the broker where they are highest. */
function combined(one: AccountUsage, other: AccountUsage | undefined): AccountUsage {
  if (other === undefined) return one
  const waits = [one, other].flatMap(({ waitShares }) => Object.entries(waitShares))
  return {
    name: one.name,
    timeShare: Math.max(one.timeShare, other.timeShare),
    receivedBytesPerSecond: one.receivedBytesPerSecond + other.receivedBytesPerSecond,
    sentBytesPerSecond: one.sentBytesPerSecond + other.sentBytesPerSecond,
    waitShares: Object.fromEntries(waits.sort(([, low], [, high]) => low - high)),
  }
}

/** See `rankOf` in usage-board.ts. */
function rankOf({ timeShare, waitShares }: AccountUsage): number {
  return timeShare + Math.max(0, ...Object.values(waitShares)) / 100
}
