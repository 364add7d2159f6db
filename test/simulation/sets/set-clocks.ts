/**
 * The clocks of a simulated cluster: the real comparison and hold on each broker, between its machine and its shards.
 * Runs on: the test process.
 *
 * A step of the cluster is a second for these clocks, so that a freeze outlasts the tolerance.
 */
import { BrokerClock } from '#core/base/clock/broker-clock.js'
import { type ClockAnswer, ClockComparison, compareIntervalMs } from '#core/base/clock/clock-comparison.js'
import { type ClockMark, ExpiryHold } from '#core/base/clock/expiry-hold.js'
import type { InlineBroker } from '../../../bench/support/inline-shard.js'
import type { SetBroker } from './set-broker.js'
import { type SetCluster, stepMs } from './set-cluster.js'

export const startMs = 1_700_000_000_000

/** From one start of a broker to its end. */
interface Life {
  readonly run: InlineBroker
  readonly clock: BrokerClock
  readonly comparison: ClockComparison
  readonly hold: ExpiryHold
  readonly arriving: { readonly from: number; readonly answer: ClockAnswer; readonly askedMs: number }[]
  nextAskMs: number
}

export interface Machine {
  readonly broker: SetBroker
  /** Of its wall clock. */
  errorMs: number
  cutOffUntilMs: number
  mark: ClockMark | undefined
  life: Life | undefined
}

export class SetClocks {
  readonly machines: readonly Machine[]
  private readonly cluster: SetCluster

  constructor(cluster: SetCluster) {
    this.cluster = cluster
    const fresh = { errorMs: 0, cutOffUntilMs: 0, mark: undefined, life: undefined }
    this.machines = cluster.brokers.map((broker) => ({ broker, ...fresh }))
  }

  get trueMs(): number {
    return startMs + (this.cluster.nowMs / stepMs) * 1000
  }

  /** Undefined while the broker is down or frozen. */
  lifeOf({ broker, life }: Machine): Life | undefined {
    return life?.run === broker.run && this.cluster.nowMs >= broker.frozenUntilMs ? life : undefined
  }

  /** Call it after each step of the cluster. */
  step(): void {
    const brokerIds = this.machines.map(({ broker }) => broker.id)
    for (const machine of this.machines) {
      const { run } = machine.broker
      if (run !== machine.life?.run) machine.life = run && this.start(machine, run)
      const life = this.lifeOf(machine)
      if (life === undefined) continue
      for (const { from, answer, askedMs } of life.arriving.splice(0)) life.comparison.take(from, answer, askedMs)
      life.comparison.decide(brokerIds)
      life.hold.step()
      machine.mark = life.hold.mark
      if (life.clock.machine.steadyMs() >= life.nextAskMs) this.ask(machine, life)
      if (this.cluster.random.chance(0.1)) for (const { shard } of life.run.shards) shard.applyRetention(0)
    }
  }

  /** It stops with questions under way, whose answers are old when it reads them. */
  freeze(machine: Machine, untilMs: number): void {
    const life = this.lifeOf(machine)
    if (life !== undefined) this.ask(machine, life)
    machine.broker.frozenUntilMs = untilMs
  }

  private start(machine: Machine, run: InlineBroker): Life {
    const originMs = this.trueMs - this.cluster.random.below(1_000_000)
    const wallMs = () => this.trueMs + machine.errorMs
    const clock = new BrokerClock({ wallMs, steadyMs: () => this.trueMs - originMs })
    clock.limitHold(86_400_000)
    // The shards keep the cluster's own time as their steady clock.
    for (const { shard } of run.shards) {
      const [turn, applyRetention] = [shard.turn.bind(shard), shard.applyRetention.bind(shard)]
      shard.turn = (steadyMs) => turn(clock.timeMs(), steadyMs)
      shard.applyRetention = () => applyRetention(clock.forExpiry(wallMs()))
    }
    const comparison = new ClockComparison(machine.broker.id, clock)
    return { run, clock, comparison, hold: new ExpiryHold(clock, machine.mark), arriving: [], nextAskMs: 0 }
  }

  private ask(machine: Machine, life: Life): void {
    const askedMs = life.clock.machine.steadyMs()
    life.nextAskMs = askedMs + compareIntervalMs
    for (const other of this.machines) {
      if (other === machine || this.cluster.nowMs < Math.max(machine.cutOffUntilMs, other.cutOffUntilMs)) continue
      const answer = this.lifeOf(other)?.comparison.answer()
      if (answer !== undefined) life.arriving.push({ from: other.broker.id, answer, askedMs })
    }
  }
}
