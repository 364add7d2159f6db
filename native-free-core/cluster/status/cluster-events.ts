/**
 * The recent story of a cluster as one broker saw it: brokers that went and came, new leaders, copies that moved.
 * Runs on: main. Touches: nothing.
 */
import { fixedLimits } from '../../config/fixed-limits.js'
import type { BrokerStatus, ClusterDocument } from '../cluster-document.js'
import { brokerOfCopy, type SetImage } from '../cluster-image.js'
import type { ClusterState } from '../cluster-state.js'
import { isNumber, isText, objectOf } from '../json-shape.js'
import { brokerStateOf } from './describe-cluster.js'
import { listed, spanText } from './shares.js'

interface Entry {
  readonly timeMs: number
  readonly text: string
  /** The sets that the text ends with. */
  readonly setIds: number[]
}

/** What the history of the console keeps: not every change of a leader. */
export interface NotableEvent {
  readonly timeMs: number
  readonly kind: 'change' | 'good' | 'bad' | 'warn'
  readonly text: string
  /** The event ends this trouble. */
  readonly outage?: { readonly text: string; readonly lastedMs: number }
}

/** The same thing happens to many sets within this time, and makes one line. */
const mergeWithinMs = 2000
const isEvent = objectOf({ timeMs: isNumber, text: isText })

export class ClusterEvents {
  onNotable: (event: NotableEvent) => void = () => undefined
  private readonly entries: Entry[] = []
  private readonly brokers = new Map<number, { readonly state: BrokerStatus['state']; readonly sinceMs: number }>()
  private readonly returning = new Set<number>()
  private readonly leaders: number[] = []
  private sets: readonly SetImage[] = []
  private timeMs = 0
  /** The troubles that go on, by their texts, and since when on the clock of the state. */
  private readonly troubles = new Map<string, number>()
  private nowMs = 0
  private readonly log: (line: string) => void

  constructor(log: (line: string) => void) {
    this.log = log
  }

  list(): ClusterDocument['events'] {
    return this.entries.map(({ timeMs, text, setIds }) => ({ timeMs, text: lineOf(text, setIds) }))
  }

  /** The troubles that go on. `sinceMs`: by the wall clock. */
  outages(): { readonly text: string; readonly sinceMs: number }[] {
    return Array.from(this.troubles, ([text, sinceMs]) => ({ text, sinceMs: this.timeMs - (this.nowMs - sinceMs) }))
  }

  /** Takes over another broker's list if it begins earlier: a broker never sees its own death. */
  inherit(theirs: unknown): void {
    const events = (Array.isArray(theirs) ? theirs.filter(isEvent) : []) as ClusterDocument['events']
    const [own, other] = [this.entries[0], events[0]]
    if (own === undefined || other === undefined || other.timeMs >= own.timeMs) return
    const kept = events.slice(-fixedLimits.clusterEvents).map(({ timeMs, text }) => ({ timeMs, text, setIds: [] }))
    this.entries.splice(0, this.entries.length, ...kept)
  }

  /** `timeMs`: by the wall clock. */
  observe(state: ClusterState, timeMs: number): void {
    this.timeMs = timeMs
    this.nowMs = state.nowMs
    for (const broker of state.image.brokers) this.observeBroker(state, broker.brokerId, brokerStateOf(state, broker))
    for (const brokerId of this.brokers.keys()) {
      if (state.image.brokerById(brokerId) !== undefined) continue
      this.brokers.delete(brokerId)
      this.note('change', `broker ${brokerId} was removed`, `Broker ${brokerId} down`)
    }
    for (const set of state.cluster.sets) {
      this.observeMembers(set, this.sets[set.setId] ?? set)
      const { brokerId } = state.leaderOf(set)
      if (brokerId < 0) continue
      if ((this.leaders[set.setId] ?? brokerId) !== brokerId) this.add(`broker ${brokerId} took the lead of`, set.setId)
      this.leaders[set.setId] = brokerId
    }
    this.sets = state.cluster.sets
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
      this.note('good', `${name} is back after ${spanText(cluster.nowMs - before.sinceMs)}`, `Broker ${brokerId} down`)
    } else if (state === 'draining' || state === 'drained') this.note('change', `${name} is ${state}`)
  }

  /** `ended`: the text of the trouble that this event ends. */
  private note(kind: NotableEvent['kind'], text: string, ended = ''): void {
    this.add(text)
    const sinceMs = this.troubles.get(ended)
    this.troubles.delete(ended)
    const outage = sinceMs === undefined ? {} : { outage: { text: ended, lastedMs: this.nowMs - sinceMs } }
    this.onNotable({ timeMs: this.timeMs, kind, text: text[0]!.toUpperCase() + text.slice(1), ...outage })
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
      // Merging past a broker's event, or past one about the same set, would change the order of the story.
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
