/**
 * Chooses the connection for a partition's batches: to its leader, or else to a broker that knows the leader.
 * Runs on: main thread of clients, browsers. Touches: partition producers, channels.
 *
 * All of a partition's batches in flight use one connection, so none overtakes another. They are answered or abandoned
 * before the partition switches connections. Abandoned batches are resent with their sequence numbers, and late
 * responses are ignored.
 */
import { fitnessOf } from '#core/client/broker-choice.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { SenderOptions, Slot } from '../batch-sender.js'
import type { Connection } from '../connection.js'
import type { BrokerView, BrokerChannels } from './broker-channels.js'
import { Locations } from './locations.js'

interface Lead {
  readonly leader: number
  readonly term: number
  /** The broker that reported this leader. */
  readonly witness?: BrokerView
}

interface Route {
  /** The leader that the batches in flight were meant for. */
  lead: Lead | undefined
  /** When those batches began to block a switch to a better connection, or 0 if they don't. */
  waitingSinceMs: number
}

/** How long to wait for responses when the switch isn't urgent, or when a resend could store a batch twice. */
const maxRouteWaitMs = 1000
const nobody: Lead = { leader: -1, term: -1 }

export class Routes {
  private readonly home: Connection
  private readonly channels: BrokerChannels
  private readonly locations: Locations
  private readonly routes = new WeakMap<Slot, Route>()
  /** The slots of non-idempotent producers that may have batches in flight. */
  private readonly unsafeSlots = new Set<Slot>()
  /** The home's `frameCount` at the last batch with acks 0. No response confirms that such batches have arrived. */
  private unansweredAt = -1
  private readonly rerouted = new StreamBusError('NOT_LEADER_OR_FOLLOWER', 'the way to the leader has changed')
  /** The leaders by replica set id. */
  private leads: (Lead | undefined)[] = []
  private placementVersion = 0

  constructor(home: Connection, channels: BrokerChannels) {
    this.home = home
    this.channels = channels
    this.locations = new Locations(home)
  }

  /**
   * Trusts the highest term for which any connected broker reports a leader. The fittest such broker is the witness.
   */
  refresh(): void {
    this.leads = []
    this.placementVersion = this.channels.homeView?.placementVersion ?? 0
    const { views } = this.channels
    const heard = views.filter(({ isSilent }) => !isSilent)
    for (const witness of heard.sort((a, b) => fitnessOf(b, views) - fitnessOf(a, views))) {
      for (const [setId, { leader, term }] of witness.sets.entries()) {
        if (leader >= 0 && term > (this.leads[setId]?.term ?? -1)) this.leads[setId] = { leader, term, witness }
      }
    }
  }

  /** Returns undefined if the slot must wait for the responses to its batches in flight. */
  choose(slot: Slot, options: SenderOptions, nowMs: number): Connection | undefined {
    if (!options.isIdempotent) this.unsafeSlots.add(slot)
    if (options.acks === 0 && !slot.producer.isIdle) this.unansweredAt = this.home.frameCount
    return this.connectionOf(slot, options, nowMs)
  }

  /**
   * Whether batches without sequence numbers may be in flight on the connection. They could still arrive after it is
   * abandoned.
   */
  hasUnsafeBatches(connection: Connection): boolean {
    for (const slot of this.unsafeSlots) if (slot.connection === connection && slot.producer.isSending) return true
    return connection === this.home && this.unansweredAt === connection.frameCount
  }

  private connectionOf(slot: Slot, { acks, isIdempotent }: SenderOptions, nowMs: number): Connection | undefined {
    // Without responses, there is never a point at which a switch of connections is sure to preserve order.
    if (acks === 0) return this.home
    const lead = this.leadOf(slot, nowMs)
    const hasLeader = lead !== undefined && lead !== nobody
    const best = hasLeader ? this.connectionFor(lead, nowMs) : this.withoutLeader(slot)
    const route = this.routes.get(slot) ?? this.addRoute(slot)
    route.lead ??= lead
    const hasNewLeader = hasLeader && (lead.leader !== route.lead!.leader || lead.term !== route.lead!.term)
    if (hasNewLeader || best !== slot.connection) {
      route.waitingSinceMs ||= nowMs
      const isOverdue = nowMs - route.waitingSinceMs >= maxRouteWaitMs
      const mayGiveUp = isIdempotent ? hasNewLeader || isOverdue : hasNewLeader && isOverdue
      if (slot.producer.isSending && !mayGiveUp) return undefined
      slot.producer.disconnected(this.rerouted)
      route.lead = lead ?? route.lead
    }
    route.waitingSinceMs = 0
    return best
  }

  private addRoute(slot: Slot): Route {
    const route = { lead: undefined, waitingSinceMs: 0 }
    this.routes.set(slot, route)
    return route
  }

  /** Returns undefined if the slot's topic has not been located yet. */
  private leadOf(slot: Slot, nowMs: number): Lead | undefined {
    const location = this.locations.of(slot, this.placementVersion, nowMs)
    if (location === undefined) return undefined
    return location.setId < 0 ? { leader: location.brokerId, term: 0 } : (this.leads[location.setId] ?? nobody)
  }

  private withoutLeader({ producer, connection }: Slot): Connection {
    return producer.isSending ? connection : this.home
  }

  private connectionFor({ leader, witness }: Lead, nowMs: number): Connection {
    const view = this.channels.reach(leader, nowMs) ?? witness
    view?.channel?.need(nowMs)
    return view?.connection ?? this.home
  }

  expire(nowMs: number): void {
    this.locations.expire(nowMs)
    for (const slot of this.unsafeSlots) if (!slot.producer.isSending) this.unsafeSlots.delete(slot)
  }
}
