/**
 * A cluster's recent events as one broker saw them: brokers going down and coming back, broken links, wrong clocks, new
 * leaders and moved copies.
 * Runs on: main. Touches: nothing.
 */
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import type { BrokerStatus, ClusterDocument } from './cluster-document.js'
import { brokerOfCopy, type SetImage } from '../placement/cluster-image.js'
import type { ClusterState } from '../placement/cluster-state.js'
import { isNumber, isText, objectOf } from '#core/base/text/json-shape.js'
import { brokerStateOf } from './describe-cluster.js'
import { brokenLinksOf } from './link-faults.js'
import { listed, spanText } from './partition-counts.js'

interface Entry {
  readonly timeMs: number
  readonly text: string
  /** The sets that the text ends with. */
  readonly setIds: number[]
}

/** An event that the console's history keeps. It doesn't keep every change of leader. */
export interface NotableEvent {
  readonly kind: 'change' | 'good' | 'bad' | 'warn'
  readonly text: string
  /** The outage that this event ends. */
  readonly outage?: { readonly text: string; readonly lastedMs: number }
}

/** The same event on several sets within this time is merged into one line. */
const mergeWithinMs = 2000
/** A broker that has just started lacks some links for a moment. */
const brokenAfterMs = 2000
const isEvent = objectOf({ timeMs: isNumber, text: isText })

export class ClusterEvents {
  onNotable: (event: NotableEvent) => void = () => undefined
  private readonly entries: Entry[] = []
  private readonly brokers = new Map<number, { readonly state: BrokerStatus['state']; readonly sinceMs: number }>()
  private readonly returning = new Set<number>()
  private readonly leaders: number[] = []
  private sets: readonly SetImage[] = []
  private timeMs = 0
  /** The ongoing outages by their text, each with its start time on the ClusterState's clock. */
  private readonly troubles = new Map<string, number>()
  private nowMs = 0
  /** The broken links, by the text of their outage. */
  private readonly links = new Map<string, { readonly ends: readonly number[]; readonly sinceMs: number }>()
  private readonly wrongClocks = new Set<number>()
  private readonly log: (line: string) => void

  constructor(log: (line: string) => void) {
    this.log = log
  }

  list(): ClusterDocument['events'] {
    return this.entries.map(({ timeMs, text, setIds }) => ({ timeMs, text: lineOf(text, setIds) }))
  }

  /** Returns the ongoing outages. `nowMs` is on the ClusterState's clock. */
  outages(nowMs: number): NonNullable<NotableEvent['outage']>[] {
    return Array.from(this.troubles, ([text, sinceMs]) => ({ text, lastedMs: nowMs - sinceMs }))
  }

  /** Adopts another broker's list if it starts earlier, because a broker never sees itself go down. */
  inherit(theirs: unknown): void {
    const events = (Array.isArray(theirs) ? theirs.filter(isEvent) : []) as ClusterDocument['events']
    const [own, other] = [this.entries[0], events[0]]
    if (own === undefined || other === undefined || other.timeMs >= own.timeMs) return
    const kept = events.slice(-fixedLimits.clusterEvents).map(({ timeMs, text }) => ({ timeMs, text, setIds: [] }))
    this.entries.splice(0, this.entries.length, ...kept)
  }

  /** `timeMs` is wall-clock time. */
  observe(state: ClusterState, timeMs: number): void {
    this.timeMs = timeMs
    this.nowMs = state.nowMs
    for (const broker of state.image.brokers) this.observeBroker(state, broker.brokerId, brokerStateOf(state, broker))
    for (const brokerId of this.brokers.keys()) {
      if (state.image.brokerById(brokerId) !== undefined) continue
      this.brokers.delete(brokerId)
      this.note('change', `broker ${brokerId} was removed`, `Broker ${brokerId} down`)
    }
    this.observeLinks(state)
    for (const set of state.cluster.sets) {
      this.observeMembers(set, this.sets[set.setId] ?? set)
      const { brokerId } = state.leaderOf(set)
      if (brokerId < 0) continue
      if ((this.leaders[set.setId] ?? brokerId) !== brokerId) this.add(`broker ${brokerId} took the lead of`, set.setId)
      this.leaders[set.setId] = brokerId
    }
    this.sets = state.cluster.sets
  }

  /** `aheadMs` lists the brokers whose clocks disagree with the majority's. Call this after `observe`. */
  observeClocks(aheadMs: ReadonlyMap<number, number>): void {
    for (const [brokerId, byMs] of aheadMs) {
      if (this.wrongClocks.has(brokerId)) continue
      this.wrongClocks.add(brokerId)
      this.troubles.set(`Clock of broker ${brokerId} wrong`, this.nowMs)
      this.note(
        'warn',
        `the clock of broker ${brokerId} is ${spanText(Math.abs(byMs))} ${byMs > 0 ? 'ahead' : 'behind'}`,
      )
    }
    for (const brokerId of this.wrongClocks) {
      if (aheadMs.has(brokerId)) continue
      this.wrongClocks.delete(brokerId)
      const trouble = `Clock of broker ${brokerId} wrong`
      const lasted = spanText(this.nowMs - this.troubles.get(trouble)!)
      this.note('good', `the clock of broker ${brokerId} was wrong for ${lasted}`, trouble)
    }
  }

  private observeLinks(state: ClusterState): void {
    const broken = new Set<string>()
    for (const { from, to, fault, via } of brokenLinksOf(state)) {
      const ends = [from, to].sort((a, b) => a - b)
      const trouble = `Link of ${listed('broker', ends)} broken`
      const { sinceMs = this.nowMs } = this.links.get(trouble) ?? {}
      broken.add(trouble)
      this.links.set(trouble, { ends, sinceMs })
      if (this.troubles.has(trouble) || this.nowMs - sinceMs < brokenAfterMs) continue
      this.troubles.set(trouble, sinceMs)
      const relayText = via === undefined ? '' : `; traffic goes through broker ${via}`
      this.note('warn', `the link between ${listed('broker', ends)} broke (${fault})${relayText}`)
    }
    for (const [trouble, { ends, sinceMs }] of this.links) {
      if (broken.has(trouble)) continue
      this.links.delete(trouble)
      if (!this.troubles.has(trouble)) continue
      // It also stops counting as broken when one of its brokers goes down.
      const how = ends.every((brokerId) => state.isUp(brokerId)) ? 'works again after' : 'was broken for'
      this.note('good', `the link between ${listed('broker', ends)} ${how} ${spanText(this.nowMs - sinceMs)}`, trouble)
    }
  }

  private observeBroker(cluster: ClusterState, brokerId: number, state: BrokerStatus['state']): void {
    const before = this.brokers.get(brokerId)
    const name = `broker ${brokerId}`
    if (this.returning.has(brokerId) && cluster.isInSync(brokerId)) {
      this.returning.delete(brokerId)
      this.note('good', `${name} has caught up`)
    }
    if (state === (before?.state ?? 'down')) return
    this.brokers.set(brokerId, { state, sinceMs: cluster.nowMs })
    if (before === undefined) this.add(`${name} is up`)
    else if (state === 'down') {
      this.troubles.set(`Broker ${brokerId} down`, cluster.nowMs)
      this.note('warn', `${name} went down`)
    } else if (before.state === 'down') {
      this.returning.add(brokerId)
      const awayMs = cluster.nowMs - before.sinceMs
      // This broker may be the one that was cut off.
      const how = cluster.reportOf(brokerId)!.uptimeMs > awayMs + brokenAfterMs ? '; it ran, but was out of reach' : ''
      this.note('good', `${name} is back after ${spanText(awayMs)}${how}`, `Broker ${brokerId} down`)
    } else if (state === 'draining' || state === 'drained') this.note('change', `${name} is ${state}`)
  }

  /** `ended` is the text of the outage that this event ends. */
  private note(kind: NotableEvent['kind'], text: string, ended = ''): void {
    this.add(text)
    const sinceMs = this.troubles.get(ended)
    this.troubles.delete(ended)
    const outage = sinceMs === undefined ? {} : { outage: { text: ended, lastedMs: this.nowMs - sinceMs } }
    this.onNotable({ kind, text: text[0]!.toUpperCase() + text.slice(1), ...outage })
  }

  private observeMembers(set: SetImage, before: SetImage): void {
    if (set === before) return
    if (set.recoveredVersion !== before.recoveredVersion) return this.add('an operator recovered', set.setId)
    for (const { raftId, state } of before.members) {
      const now = set.members.find((member) => member.raftId === raftId)?.state
      const name = `broker ${brokerOfCopy(raftId)}`
      if (now === undefined) this.add(`${name} gave up its old copy of`, set.setId)
      else if (state === 'joining' && now === 'voting') this.add(`${name} has a new copy of`, set.setId)
    }
  }

  private add(text: string, ...setIds: number[]): void {
    this.log(lineOf(text, setIds))
    for (let at = this.entries.length - 1; at >= 0 && setIds.length > 0; at--) {
      const entry = this.entries[at]!
      // Merging past a broker's event, or past one about the same set, would reorder the events.
      if (entry.setIds.length === 0 || entry.setIds.includes(setIds[0]!) || this.timeMs - entry.timeMs > mergeWithinMs)
        break
      if (entry.text === text) return void entry.setIds.push(...setIds)
    }
    if (this.entries.push({ timeMs: this.timeMs, text, setIds }) > fixedLimits.clusterEvents) this.entries.shift()
  }
}

function lineOf(text: string, setIds: readonly number[]): string {
  return setIds.length === 0 ? text : `${text} ${listed('set', setIds)}`
}
