/**
 * Main's side of the subscriptions that one data socket delivers. They stay in their session, for its limits, its
 * rights and the console, and show the state that the network worker reports.
 * Runs on: main. Touches: the session's subscriptions.
 */
import { errorTable } from '#core/base/errors/error-table.js'
import type { Subscription, Subscriptions, SubscriptionSource } from '#core/frontend/reads/subscriptions.js'
import type { Caller } from '#core/frontend/requests/caller.js'
import type { CarriedReport } from '#core/frontend/workers/front-end-messages.js'

export class CarriedSubscriptions implements SubscriptionSource {
  all: ReadonlySet<Subscription> = new Set()
  private readonly subscriptions: Subscriptions
  private readonly session: Caller

  constructor(subscriptions: Subscriptions, session: Caller) {
    this.subscriptions = subscriptions
    this.session = session
  }

  advance(): void {
    // The client sends its credit to the socket.
  }

  remove(): void {
    // The client unsubscribes there too.
  }

  mirror({ subscriptions, sentRecords, nowMs }: CarriedReport): void {
    const offsetMs = performance.now() - nowMs
    const carried = new Set<Subscription>()
    this.session.traffic.sentRecords += sentRecords
    for (const { id, partitionId, blockedMs, lateMs, ...state } of subscriptions) {
      const subscription = this.session.subscriptions.get(id)
      if (subscription?.partitionId !== partitionId) continue
      if (subscription.source === undefined) this.subscriptions.handOver(subscription, this)
      if (subscription.source !== this) continue
      Object.assign(subscription, state, {
        blockedMs: blockedMs + offsetMs,
        lateMs: lateMs < 0 ? -1 : lateMs + offsetMs,
      })
      carried.add(subscription)
    }
    this.keepOnly(carried)
  }

  /** Only the client knows how far it has received the others, so it has to subscribe again. */
  keepOnly(carried: ReadonlySet<Subscription>): void {
    for (const one of this.all.difference(carried)) this.subscriptions.end(one, errorTable.NETWORK_EXCEPTION.code, -1)
    this.all = carried
  }
}
