/**
 * One broker's end of its link to another. The decisions are the real ones; connections and heartbeats are models.
 * Runs on: the process that simulates.
 */
import { DialPlan, recheckMs } from '#core/cluster/links/dial-plan.js'
import { RelaySearch } from '#core/cluster/links/relay-search.js'
import { RouteChoice } from '#core/cluster/links/route-choice.js'
import { type Health, RouteHealth } from '#core/cluster/links/route-health.js'
import type { CutNetwork } from './cut-network.js'

const handshakeMs = 400
const dialTimeoutMs = 1000
/** After this long without a frame, a connection is closed. */
const silenceMs = 3000

/** One end of a connection, direct or through a third broker. */
class End {
  readonly verdict = new RouteHealth()
  health: Health = 'failed'
  isProved = false
  /** Undefined: it is closed. */
  far: End | undefined
  private readonly openedMs: number

  constructor(nowMs: number) {
    this.openedMs = nowMs
  }

  /** `hears`: the far end's heartbeat arrives. `works`: a probe is echoed. */
  tick(hears: boolean, works: boolean, nowMs: number): void {
    const { verdict, far } = this
    if (far !== undefined && hears) verdict.beat(far.verdict.isSound, nowMs)
    if (nowMs - Math.max(verdict.heardMs, this.openedMs) > silenceMs) this.close()
    const [wasSound, hasControl] = [verdict.isSound, this.far !== undefined]
    this.isProved = hasControl && (this.isProved || works)
    this.health = verdict.evaluate({ hasControl, isProved: this.isProved, stalledMs: 0 }, nowMs)
    if (wasSound && !verdict.isSound) this.isProved = false
  }

  close(): void {
    if (this.far !== undefined) this.far.far = undefined
    this.far = undefined
  }
}

export interface LinkOwner {
  readonly id: number
  readonly network: CutNetwork
  /** It stands still while the broker is frozen. */
  readonly linkClockMs: number
  /** Of the process that runs now. */
  linkOf(from: number, to: number): CutLink
}

export class CutLink {
  readonly plan = new DialPlan()
  readonly choice = new RouteChoice()
  isUp = false
  private readonly owner: LinkOwner
  private readonly to: number
  private readonly search: RelaySearch
  /** By third broker; undefined stands for the direct connection. */
  private readonly ends = new Map<number | undefined, End>()
  private dialMs = 0
  private handshakeEndMs: number | undefined

  constructor(owner: LinkOwner, to: number) {
    this.owner = owner
    this.to = to
    this.search = new RelaySearch(owner.id + to)
    this.plan.expected = [to]
  }

  healthVia(via?: number): Health {
    return this.ends.get(via)?.health ?? 'failed'
  }

  tick(): void {
    const { id, network, linkClockMs: nowMs } = this.owner
    const { to, ends, choice } = this
    if (ends.get(undefined)?.far === undefined && nowMs >= this.dialMs) this.dialMs = nowMs + this.dial(nowMs)
    for (const [via, end] of ends) end.tick(network.passes(to, id, via), network.works(id, to, via), nowMs)
    this.keepRelay(nowMs)
    const relays = [...ends].flatMap(([via, { health }]) => (via === undefined ? [] : [[via, health] as const]))
    choice.step(this.healthVia(), new Map(relays), nowMs)
    this.isUp = this.healthVia(choice.via) !== 'failed'
  }

  close(): void {
    for (const end of this.ends.values()) end.close()
  }

  /** Returns the pause before the next attempt. */
  private dial(nowMs: number): number {
    const { id, network } = this.owner
    const { plan, to } = this
    const named = network.names[to]
    if (named === undefined) plan.unresolved()
    else plan.resolved([named])
    const { target } = plan
    if (target === undefined) return recheckMs
    const host = network.addresses.indexOf(target)
    const isOpen = host >= 0 && network.isOpen(id, host)
    if (isOpen && network.killed.has(host)) return plan.failed(target, 'ECONNREFUSED')
    if (!isOpen || !network.runs(host)) return dialTimeoutMs + plan.failed(target, 'ETIMEDOUT')
    if (host === id) return plan.pauseAfter('SELF')
    if (plan.doubts(host)) return recheckMs
    this.handshakeEndMs ??= nowMs + handshakeMs
    if (nowMs < this.handshakeEndMs) return 0
    this.handshakeEndMs = undefined
    plan.admitted()
    this.connect(undefined)
    return 0
  }

  private keepRelay(nowMs: number): void {
    const { id, network, linkOf } = this.owner
    const { to, search, ends } = this
    const isGood = (from: number, other: number): boolean => linkOf(from, other).healthVia() === 'good'
    const thirdBrokers = network.ids.filter((via) => via !== id && via !== to && isGood(id, via) && isGood(via, to))
    const relay = search.via === undefined ? 'failed' : this.healthVia(search.via)
    search.step({ direct: this.healthVia(), isRelayed: this.choice.via !== undefined, relay, thirdBrokers }, nowMs)
    const { via } = search
    if (via !== undefined && ends.get(via)?.far === undefined && network.works(id, to, via)) this.connect(via)
    for (const [third, end] of ends) {
      if (third === undefined) continue
      if (network.killed.has(third) || (third !== via && third !== linkOf(to, id).search.via)) end.close()
    }
  }

  private connect(via: number | undefined): void {
    const other = this.owner.linkOf(this.to, this.owner.id)
    const [near, far] = [new End(this.owner.linkClockMs), new End(other.owner.linkClockMs)]
    near.far = far
    far.far = near
    this.ends.set(via, near)
    other.ends.set(via, far)
    // The other end has heard from this process, so its own last failure says nothing any more.
    if (via === undefined) other.plan.admitted()
  }
}
