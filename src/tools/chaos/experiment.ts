/**
 * One run of a scenario: steady state, each fault and its recovery, steady state again, then all copies are read.
 * Runs on: the command line. Touches: the testbed.
 */
import { setTimeout as delay } from 'node:timers/promises'
import { preciseSpanText } from '#core/base/text/quantities.js'
import { faultTable } from '#core/base/chaos/fault-table.js'
import {
  type ChaosReport,
  checksOf,
  type FaultSpan,
  type Measurements,
  percentileMs,
  timelineOf,
} from './chaos-report.js'
import { waitUntilHealthy } from './cluster-health.js'
import { brokersOf, type Layout, refuseOutage } from './damage-limit.js'
import { type Scenario, type Step, stepText } from './scenario.js'
import type { Testbed } from './testbed.js'
import { Workload } from './workload.js'

export interface ExperimentOptions {
  readonly scenario: Scenario
  readonly allowsOutage: boolean
  onProgress(timeMs: number, text: string): void
}

const watchIntervalMs = 50
const warmUpMs = 500
/** A broker that exits because of its fault has exited within this time. */
const exitMs = 250
const windDownMs = 10_000
/** A limit is needed because the histories are kept in memory. */
const maxRecords = 3_000_000

export class Experiment {
  readonly workload: Workload
  private readonly testbed: Testbed
  private readonly options: ExperimentOptions
  private readonly stopping = new AbortController()
  private readonly measured: Measurements = {
    beforeP99Ms: Number.NaN,
    afterP99Ms: Number.NaN,
    damage: undefined,
    faults: [],
  }
  /** Brokers that have a fault or are recovering from one. */
  private hit: readonly number[] = []

  private constructor(testbed: Testbed, workload: Workload, options: ExperimentOptions) {
    this.testbed = testbed
    this.workload = workload
    this.options = options
  }

  /** Creates the topic and starts the load. Throws if a step would do more damage than is allowed. */
  static async begin(testbed: Testbed, options: ExperimentOptions): Promise<Experiment> {
    const { scenario } = options
    const topic = await testbed.createTopic(scenario.partitions)
    const layout = await testbed.layout()
    for (const step of scenario.steps) aim(step, layout, options)
    return new Experiment(testbed, new Workload(testbed.client, testbed.brokerConnections, topic, scenario), options)
  }

  get hasFoundDamage(): boolean {
    return Object.values({ ...this.measured.damage }).some((count) => count > 0)
  }

  /** Ends the faults and injects no more. Only the first reason is kept. */
  stop(reason: string): void {
    if (!this.stopping.signal.aborted) this.say(`stopping: ${reason}`)
    this.stopping.abort(reason)
  }

  async run(): Promise<ChaosReport> {
    const startedAt = new Date().toISOString()
    const timer = setInterval(() => this.watch(), watchIntervalMs)
    await this.play().catch((error: Error) => this.stop(error.message))
    clearInterval(timer)
    await this.windDown().catch((error: Error) => this.stop(`the copies can't be read: ${error.message}`))
    const { workload, measured, testbed } = this
    const { scenario } = this.options
    const checks = checksOf(scenario, workload, measured)
    const stopped = this.stopping.signal.reason as string | undefined
    return {
      scenario,
      startedAt,
      release: testbed.client.brokerVersion,
      servers: testbed.brokerConnections.map(({ client }) => client.server),
      isHeld: stopped === undefined && checks.every(({ verdict }) => verdict === 'held'),
      stopped,
      acknowledged: workload.acknowledged,
      checks,
      faults: measured.faults,
      timeline: timelineOf(workload),
    }
  }

  private async play(): Promise<void> {
    const { steps, p99Ms, steadyMs } = this.options.scenario
    await this.pass(warmUpMs)
    this.measured.beforeP99Ms = await this.measureSteadyState()
    if (!(this.measured.beforeP99Ms <= p99Ms))
      return this.stop('the cluster misses the objective without any fault; if it is always this slow, use --p99')
    for (const step of steps) {
      await this.playStep(step)
      // Leadership returns to the broker during this pause.
      await this.pass(steadyMs / 2)
    }
    this.measured.afterP99Ms = await this.measureSteadyState()
  }

  private async measureSteadyState(): Promise<number> {
    const fromMs = this.workload.nowMs
    await this.pass(this.options.scenario.steadyMs)
    const p99Ms = await this.percentileSince(fromMs, 0.99)
    this.say(`steady state: P99 ${preciseSpanText(p99Ms)}`)
    return p99Ms
  }

  /** Waits for all records that are already due, because the slowest are acknowledged last. */
  private async percentileSince(fromMs: number, share: number): Promise<number> {
    const { nowMs } = this.workload
    while (this.workload.answeredUntilMs < nowMs) await this.pass(10)
    return percentileMs(this.workload, share, fromMs, nowMs)
  }

  private async playStep(step: Step): Promise<void> {
    const { testbed, workload } = this
    const { brokers, peers } = aim(step, await testbed.layout(), this.options)
    this.stopping.signal.throwIfAborted()
    this.hit = brokers
    const startMs = workload.nowMs
    const text = stepText(step, brokers, peers)
    const span: FaultSpan = { kind: step.kind, text, startMs, endMs: startMs + step.durationMs }
    await Promise.all(brokers.map((id) => testbed.brokerConnection(id).inject(step, peers)))
    this.measured.faults.push(span)
    this.say(text)
    await this.pass(step.durationMs)
    await this.awaitRecovery(step)
    this.hit = []
    span.healthyMs = workload.nowMs
    span.longestWaitMs = await this.percentileSince(startMs, 1)
    this.say(`all copies are in sync; the longest wait was ${preciseSpanText(span.longestWaitMs)}`)
  }

  private async awaitRecovery({ kind }: Step): Promise<void> {
    const { recoveryMs } = this.options.scenario
    const { mayEnd = false } = faultTable[kind]
    if (mayEnd) await this.pass(exitMs)
    const problem = await waitUntilHealthy(this.testbed.brokerConnections, recoveryMs, this.stopping.signal)
    if (problem === undefined) return
    const remedy = mayEnd ? '. If nothing restarts your brokers, start it yourself' : ''
    throw new Error(`${preciseSpanText(recoveryMs)} after the fault, ${problem}${remedy}`)
  }

  /** Stops the run automatically if something goes wrong. */
  private watch(): void {
    const { nowMs, answeredUntilMs, firstFailure, latenciesMs } = this.workload
    const { longestWaitMs } = this.options.scenario
    const gone = this.testbed.brokerConnections.find(
      (brokerConnection) => !brokerConnection.isConnected && !this.hit.includes(brokerConnection.brokerId),
    )
    // A broker that has lost its majority disconnects readers.
    const isOutage = 2 * this.hit.length >= this.testbed.brokerConnections.length
    if (gone !== undefined && !isOutage) this.stop(`broker ${gone.brokerId} went away, although it had no fault`)
    if (nowMs - answeredUntilMs > longestWaitMs)
      this.stop(`a record waited for more than ${preciseSpanText(longestWaitMs)}`)
    if (firstFailure !== undefined) this.stop(`a record failed: ${firstFailure}`)
    if (latenciesMs.length > maxRecords) this.stop(`the history is full at ${maxRecords} records`)
  }

  private async windDown(): Promise<void> {
    const { testbed, workload, measured } = this
    // An unreachable broker ends its fault on its own.
    const healed = await Promise.allSettled(this.hit.map((id) => testbed.brokerConnection(id).heal()))
    const last = measured.faults.at(-1)
    if (last !== undefined && healed.every(({ status }) => status === 'fulfilled')) {
      last.endMs = Math.min(last.endMs, workload.nowMs)
    }
    await workload.stop(windDownMs)
    if (last !== undefined) last.longestWaitMs ??= percentileMs(workload, 1, last.startMs)
    const problem = await waitUntilHealthy(testbed.brokerConnections, windDownMs)
    if (problem !== undefined) throw new Error(problem)
    this.say('reading every record from every broker')
    measured.damage = await workload.verify()
  }

  private pass(durationMs: number): Promise<void> {
    return delay(durationMs, undefined, { signal: this.stopping.signal })
  }

  private say(text: string): void {
    this.options.onProgress(this.workload.nowMs, text)
  }
}

function aim(step: Step, layout: Layout, { allowsOutage }: ExperimentOptions) {
  const brokers = brokersOf(step.on, layout)
  if (!allowsOutage) refuseOutage(brokers, layout)
  return { brokers, peers: step.peer === undefined ? [] : brokersOf(step.peer, layout) }
}
