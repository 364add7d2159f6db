/**
 * One history of cuts: rounds of one or two faults, each followed by a time of calm.
 * Runs on: the process that simulates.
 */
import { firstVoters } from '#core/cluster/quorum/voters.js'
import { Random } from '../../../bench/support/random.js'
import { CutBroker } from './cut-broker.js'
import { CutClient } from './cut-client.js'
import { CutJudge } from './cut-judge.js'
import { clientHost, CutNetwork, stepMs } from './cut-network.js'

const rounds = 4
const calmMs = 4000

/** `one` and `other` are two different brokers. */
const faults: Readonly<Record<string, (history: CutHistory, one: number, other: number) => void>> = {
  'broken link': ({ network }, one, other) => network.cut(one, other),
  'one-way link': ({ network }, one, other) => network.drop(one, other),
  'cut from peers': (history, one) => history.toOthers(one, (id) => history.network.cut(one, id)),
  deaf: (history, one) => history.toOthers(one, (id) => history.network.drop(id, one)),
  mute: (history, one) => history.toOthers(one, (id) => history.network.drop(one, id)),
  'pair cut off': ({ network }, ...pair) => {
    for (const id of network.ids) if (!pair.includes(id)) for (const one of pair) network.cut(one, id)
  },
  'cut from clients': ({ network }, one) => network.cut(one, clientHost),
  'answers to clients lost': ({ network }, one) => network.drop(one, clientHost),
  freeze: ({ network }, one) => void network.frozen.add(one),
  kill: (history, one) => history.kill(one),
  'swapped addresses': (history, one, other) => {
    const { addresses } = history.network
    ;[addresses[one], addresses[other]] = [addresses[other]!, addresses[one]!]
    for (const id of [one, other]) history.restart(id)
  },
  'restart without names': (history, one) => {
    history.network.names.fill(undefined)
    history.restart(one)
  },
}

class CutHistory {
  readonly network: CutNetwork
  readonly story: string[] = []
  private readonly random: Random
  private readonly brokers: CutBroker[]
  private readonly clients: CutClient[]
  private readonly judge: CutJudge
  /** Brokers that may have lacked a majority in this round, if only for a moment. */
  private readonly troubled = new Set<number>()
  private relayedSteps = 0

  constructor(seed: number) {
    this.random = new Random(seed)
    const ids = Array.from({ length: this.random.pick([3, 3, 3, 4, 5, 7]) }, (_, id) => id)
    this.network = new CutNetwork(ids, firstVoters(ids.map(() => ({ rack: '' }))).length)
    this.brokers = ids.map((id) => this.newProcess(id))
    this.clients = ids.map((id) => new CutClient(this.network, id))
    this.judge = new CutJudge(this.network)
    this.story.push(`${ids.length} brokers`)
  }

  run(): Record<string, number> {
    const { network, random } = this
    this.pass(calmMs)
    for (let round = 0; round < rounds; round++) {
      this.troubled.clear()
      for (let count = random.pick([1, 1, 2]); count > 0; count--) this.injectFault()
      this.pass(random.chance(0.05) ? 40_000 : random.between(500, 7000))
      this.story.push(`${network.nowMs} ms: healed`)
      for (const id of network.killed) this.restart(id)
      network.heal()
      this.pass(calmMs)
    }
    const moves = this.clients.reduce((sum, client) => sum + client.moves, 0)
    return { 'brokers cut off': this.judge.alarms, 'moves of clients': moves, 'steps with a relay': this.relayedSteps }
  }

  toOthers(one: number, act: (other: number) => void): void {
    for (const id of this.network.ids) if (id !== one) act(id)
  }

  kill(id: number): void {
    this.network.killed.add(id)
    this.brokers[id]!.end()
  }

  restart(id: number): void {
    this.brokers[id]!.end()
    this.brokers[id] = this.newProcess(id)
  }

  private newProcess(id: number): CutBroker {
    return new CutBroker(id, this.network, (from, to) => this.brokers[from]!.links.get(to)!)
  }

  private injectFault(): void {
    const { network, random } = this
    const name = random.pick(Object.keys(faults))
    const one = random.pick(network.ids)
    const other = random.pick(network.ids.filter((id) => id !== one))
    this.story.push(`${network.nowMs} ms: ${name} (${one}, ${other})`)
    faults[name]!(this, one, other)
    // A broker's own pause is no trouble, and neither is the death of a minority.
    const isLinked = (id: number, peer: number): boolean =>
      id === peer || (network.runs(peer) && network.isOpen(id, peer))
    const { hasWrongNames } = network
    for (const id of network.ids) {
      if (hasWrongNames || !network.isMajority(network.ids.filter((peer) => isLinked(id, peer)))) this.troubled.add(id)
    }
  }

  private pass(durationMs: number): void {
    const { network, brokers, clients, judge } = this
    judge.restartClocks()
    for (const untilMs = network.nowMs + durationMs; network.nowMs < untilMs;) {
      network.nowMs += stepMs
      for (const broker of brokers) if (network.runs(broker.id)) broker.step()
      for (const client of clients) client.step(brokers)
      judge.check(brokers, clients, (id) => !this.troubled.has(id))
      const isRelayed = ({ links }: CutBroker): boolean =>
        [...links.values()].some(({ choice }) => choice.via !== undefined)
      if (brokers.some(isRelayed)) this.relayedSteps++
    }
  }
}

export async function runCutHistory(seed: number): Promise<Record<string, number>> {
  const history = new CutHistory(seed)
  try {
    return history.run()
  } catch (error) {
    const what = `seed ${seed}, at ${history.network.nowMs} ms: ${error instanceof Error ? error.message : error}`
    const replay = `replay: npm run simulate -- cuts --seed ${seed} --seeds 1`
    throw new Error([what, ...history.story, replay].join('\n  '), { cause: error })
  }
}
