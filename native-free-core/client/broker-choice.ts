/**
 * Decides which brokers a client trusts, and when and where it moves its home (main) connection.
 * Runs on: clients, browsers. Touches: nothing. Never: sockets, clocks.
 */
import type { LeadersPush } from '#core/wire/protocol/codecs.generated.js'

/** A connected broker, with the state that it last pushed. */
export interface KnownBroker extends Pick<LeadersPush, 'brokers' | 'unreachable' | 'isInSync'> {
  readonly brokerId: number
  /** This client can't reach it, although the connection is open. */
  readonly isSilent: boolean
}

/**
 * A broker without a majority lists itself as unreachable. Until it has noticed, it lists the healthy brokers instead,
 * so its reports about them are ignored.
 */
export function isCutOff({ brokerId, brokers, unreachable, isInSync }: KnownBroker): boolean {
  return unreachable.includes(brokerId) || (!isInSync && 2 * unreachable.length >= Math.max(1, brokers.length))
}

/** Counts the trusted brokers that can't reach this one. */
export function accuserCount(brokerId: number, known: readonly KnownBroker[]): number {
  const accusers = known.filter((one) => one.unreachable.includes(brokerId) && !one.isSilent && !isCutOff(one))
  return new Set(accusers.map((one) => one.brokerId)).size
}

/** Ranks brokers as candidates for the home. A client only moves to a higher rank, so it can't go round in circles. */
export const Fitness = { gone: 0, cutOff: 1, accused: 2, behind: 3, fit: 4 } as const

export function fitnessOf(broker: KnownBroker, known: readonly KnownBroker[]): number {
  if (broker.isSilent) return Fitness.gone
  const accusers = accuserCount(broker.brokerId, known)
  // The broker may not have noticed yet, or it may still receive from brokers that receive nothing from it.
  if (isCutOff(broker) || 2 * accusers > broker.brokers.length) return Fitness.cutOff
  if (accusers > 0) return Fitness.accused
  return broker.isInSync ? Fitness.fit : Fitness.behind
}

export interface ChoiceInputs<Broker extends KnownBroker> {
  /** Undefined if the client is not connected to its home broker. */
  readonly home: Broker | undefined
  /** The other brokers that the client is connected to. */
  readonly spares: readonly Broker[]
  /** Whether the client has a producer or a consumer. A broker with lagging replicas can still serve other calls. */
  readonly needsRecords: boolean
  /** Whether batches may be in flight to the home broker that a move could duplicate or reorder. */
  readonly hasUnsafeBatches: boolean
  /** Returns the send time of the last ping that this spare answered. */
  readonly aliveAtMs: (spare: Broker) => number
}

export type Choice<Broker> =
  | { readonly kind: 'stay' }
  | { readonly kind: 'ping'; readonly spares: readonly Broker[] }
  | { readonly kind: 'move'; readonly to: Broker; readonly reason: string }

/** Brokers learn of an election at slightly different times. */
const graceMs = 300
/** A healthy broker lags briefly after each leader change, and a move would end the calls in flight. */
const catchUpMs = 1000
/** Replaces `catchUpMs` while a move could store a batch twice. */
const unsafeCatchUpMs = 5000
/** How long the client looks for a better broker before it accepts one that is cut off. */
const searchMs = 1000
const stay = { kind: 'stay' } as const

export class BrokerChoice {
  /** The broker that the home is connecting to after a move. Clear it when that attempt ends. */
  targetId: number | undefined
  /** When a better broker first became known. */
  private sinceMs: number | undefined

  /** Call it about ten times a second, and when a ping is answered. */
  step<Broker extends KnownBroker>(nowMs: number, situation: ChoiceInputs<Broker>): Choice<Broker> {
    const { home, spares, aliveAtMs } = situation
    const known = home === undefined ? spares : [home, ...spares]
    const own = this.ownFitness(situation, known)
    const best = Math.max(...spares.map((spare) => fitnessOf(spare, known)))
    if (best <= own) {
      this.sinceMs = undefined
      return stay
    }
    this.sinceMs ??= nowMs
    const dueMs = this.sinceMs + (best === Fitness.cutOff ? searchMs : patienceMs(own, situation.hasUnsafeBatches))
    if (nowMs < dueMs) return stay
    const candidates = spares.filter((spare) => fitnessOf(spare, known) === best)
    // The spare itself may be frozen, in which case its last push is out of date.
    const to = candidates.find((spare) => aliveAtMs(spare) >= dueMs)
    if (to === undefined) return { kind: 'ping', spares: candidates }
    this.sinceMs = undefined
    this.targetId = to.brokerId
    return { kind: 'move', to, reason: reasonToLeave(home, own) }
  }

  private ownFitness<Broker extends KnownBroker>(situation: ChoiceInputs<Broker>, known: readonly Broker[]): number {
    const { home, spares, needsRecords, hasUnsafeBatches } = situation
    if (home === undefined) {
      const target = spares.find(({ brokerId }) => brokerId === this.targetId)
      // A handshake may be slow, so keep waiting as long as the target broker looks healthy.
      if (target === undefined) return Fitness.gone
      const fitness = fitnessOf(target, known)
      return fitness >= Fitness.behind ? Fitness.fit : fitness
    }
    const fitness = fitnessOf(home, known)
    if (fitness === Fitness.gone) {
      return hasUnsafeBatches && accuserCount(home.brokerId, known) === 0 ? Fitness.fit : fitness
    }
    if (fitness === Fitness.cutOff) return fitness
    // One broken link between brokers is no reason to leave a home that answers.
    return needsRecords && !home.isInSync ? fitness : Fitness.fit
  }
}

function patienceMs(fitness: number, hasUnsafeBatches: boolean): number {
  if (fitness === Fitness.behind) return hasUnsafeBatches ? unsafeCatchUpMs : catchUpMs
  return fitness === Fitness.gone ? 0 : graceMs
}

function reasonToLeave(home: KnownBroker | undefined, fitness: number): string {
  if (home === undefined) return "can't be reached"
  if (fitness === Fitness.gone) return "doesn't answer, while another broker does"
  return fitness === Fitness.cutOff ? 'is cut off from its cluster' : 'is behind its cluster'
}
