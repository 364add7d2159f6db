/**
 * A client that waits for records at its home, and is connected to every broker that it can reach. Its decisions are
 * the real ones. An answer takes one step.
 * Runs on: the process that simulates.
 */
import { accuserCount, BrokerChoice, type KnownBroker } from '#core/client/broker-choice.js'
import { SilenceWatch } from '#core/client/silence-watch.js'
import type { CutBroker } from './cut-broker.js'
import { clientHost, type CutNetwork } from './cut-network.js'

interface Line {
  readonly broker: CutBroker
  readonly watch: SilenceWatch
  known: KnownBroker
  isPinging: boolean
  hasHeard: boolean
  aliveAtMs: number
}

export class CutClient {
  homeId: number
  moves = 0
  private readonly network: CutNetwork
  private readonly choice = new BrokerChoice()
  private readonly lines = new Map<number, Line>()

  constructor(network: CutNetwork, homeId: number) {
    this.network = network
    this.homeId = homeId
  }

  step(brokers: readonly CutBroker[]): void {
    const { lines, network } = this
    for (const broker of brokers) this.receive(broker)
    const known = Array.from(lines.values(), (line) => line.known)
    for (const line of lines.values()) this.watch(line, known)
    const choice = this.choice.step(network.nowMs, {
      home: lines.get(this.homeId)?.known,
      spares: [...lines.values()].map((line) => line.known).filter(({ brokerId }) => brokerId !== this.homeId),
      needsRecords: true,
      hasUnsafeBatches: false,
      aliveAtMs: ({ brokerId }) => lines.get(brokerId)!.aliveAtMs,
    })
    if (choice.kind === 'ping') for (const { brokerId } of choice.spares) lines.get(brokerId)!.isPinging = true
    if (choice.kind !== 'move') return
    this.homeId = choice.to.brokerId
    this.choice.targetId = undefined
    this.moves++
  }

  private receive(broker: CutBroker): void {
    const { lines, network } = this
    const { id: brokerId, push } = broker
    const isReset = network.killed.has(brokerId) || lines.get(brokerId)?.broker !== broker
    if (isReset && network.isOpen(clientHost, brokerId)) lines.delete(brokerId)
    if (push === undefined || !network.works(clientHost, brokerId)) return
    const known = { ...push, brokerId, isSilent: false }
    const fresh = { broker, known, isPinging: false, hasHeard: true, aliveAtMs: 0 }
    const line = lines.get(brokerId) ?? { ...fresh, watch: new SilenceWatch(network.nowMs) }
    lines.set(brokerId, line)
    line.known = known
    line.watch.probeSucceeded(network.nowMs)
    if (!line.isPinging) return
    line.isPinging = false
    line.hasHeard = true
    line.aliveAtMs = network.nowMs
    for (const other of lines.values()) if (other !== line) other.watch.witnessAnswered(brokerId)
  }

  private watch(line: Line, known: readonly KnownBroker[]): void {
    const { nowMs } = this.network
    const { watch, hasHeard, broker } = line
    const expects = broker.id === this.homeId ? 'records' : 'nothing'
    const action = watch.step(nowMs, { hasHeard, expects, isAccused: accuserCount(broker.id, known) > 0 })
    line.hasHeard = false
    line.isPinging ||= action === 'ping'
    if (action === 'probe') watch.probeBegan(nowMs)
    if (watch.needsWitness(nowMs)) for (const other of this.lines.values()) other.isPinging ||= other !== line
    line.known = { ...line.known, isSilent: watch.state === 'unreachable' }
  }
}
