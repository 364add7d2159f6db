/**
 * Three broker processes under load, and everything that must hold whatever is done to them.
 * Runs on: the process of a chaos run. Touches: those processes, a temporary folder that stays after a failure.
 */
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { preciseSpanText } from '#core/base/text/quantities.js'
import { percentileMs } from '#src/tools/chaos/chaos-report.js'
import { waitUntilHealthy } from '#src/tools/chaos/cluster-health.js'
import { exportHistories } from '#src/tools/chaos/history.js'
import { Testbed } from '#src/tools/chaos/testbed.js'
import { Workload } from '#src/tools/chaos/workload.js'
import type { BrokerEvent } from '#src/tools/local-cluster/local-broker.js'
import type { LocalCluster } from '#src/tools/local-cluster/local-cluster.js'
import { createBrokers, kill, type Launch, stopCleanly } from '../../support/broker-processes.js'
import { judgeHistories, withoutGo } from '../../support/porcupine.js'
import { Random } from '../../../bench/support/random.js'
import { Ballast } from './ballast.js'
import { GroupWitness } from './group-witness.js'

const config = { chaos: true, shards: 2, journalMemoryBytes: 32 << 20, retentionCheckIntervalMs: 1000 }
const load = { partitions: 6, recordsPerSecond: 200, recordBytes: 200 }
const patienceMs = 60_000

export interface ArenaOptions {
  /** Of the npm script. */
  readonly name: string
  readonly seed: number
  readonly launch?: Launch
  /** Returns what it did, such as "12 faults". */
  play(arena: Arena): Promise<string>
}

export class Arena {
  readonly random: Random
  readonly folder = mkdtempSync(join(tmpdir(), 'streambus-chaos-cluster-'))
  /** How a broker may end during the present round, such as SIGKILL. */
  readonly expectedEnds = new Map<number, string>()
  cluster!: LocalCluster
  testbed!: Testbed
  workload!: Workload
  ballast!: Ballast
  private witness!: GroupWitness
  private readonly options: ArenaOptions
  /** Ends the run. */
  fail: (reason: string) => void = () => undefined

  constructor(options: ArenaOptions) {
    this.options = options
    this.random = new Random(options.seed)
  }

  /** Ends the process: with 0 if everything held. */
  async run(): Promise<never> {
    const { name, seed } = this.options
    console.log(`${name}: seed ${seed}`)
    const failed = new Promise<never>((_, reject) => {
      this.fail = (reason) => reject(new Error(reason))
    })
    try {
      const outcome = await Promise.race([this.openPlayAndJudge(), failed])
      rmSync(this.folder, { recursive: true })
      console.log(`${name}: seed ${seed} passed in ${preciseSpanText(performance.now())}: ${outcome}`)
      process.exit(0)
    } catch (error) {
      console.error(`\n${name}: seed ${seed}: ${error instanceof Error ? error.message : error}`)
      console.error(`  logs, data and histories: ${this.folder}\n  again: add --seed ${seed} (instants differ)`)
      await this.keepEvidence()
      process.exit(1)
    }
  }

  /** Does some harm, then waits until all copies are in sync and all earlier records are acknowledged. */
  async round(text: string, harm: () => Promise<unknown>): Promise<void> {
    const { workload } = this
    const startMs = workload.nowMs
    process.stdout.write(`${new Date().toISOString().slice(11, 23)} ${text}`)
    await harm()
    const endMs = workload.nowMs
    await this.untilHealthy()
    const healthyMs = workload.nowMs
    await this.untilWritten()
    this.expectedEnds.clear()
    const longestMs = percentileMs(workload, 1, startMs)
    console.log(`: longest wait ${preciseSpanText(longestMs)}, in sync after ${preciseSpanText(healthyMs - endMs)}`)
  }

  /** Waits until every record that is due by now is acknowledged. */
  async untilWritten(): Promise<void> {
    const { workload } = this
    const { nowMs } = workload
    await until('records are still not acknowledged', () => workload.answeredUntilMs >= nowMs)
    if (workload.firstFailure !== undefined) throw new Error(`a record failed: ${workload.firstFailure}`)
  }

  private async untilHealthy(): Promise<void> {
    await this.cluster.untilReady(patienceMs)
    const trouble = await waitUntilHealthy(this.testbed.brokerConnections, patienceMs)
    if (trouble !== undefined) throw new Error(`after ${preciseSpanText(patienceMs)}, ${trouble}`)
  }

  private async openPlayAndJudge(): Promise<string> {
    await this.open()
    const played = await this.options.play(this)
    await this.verify()
    await this.witness.stop()
    await this.testbed.close()
    await Promise.all(this.cluster.brokers.map(stopCleanly))
    this.compareSegments()
    return `${played}, ${this.workload.acknowledged} records on all three copies; ${this.judge()}`
  }

  private async open(): Promise<void> {
    const { folder, options } = this
    const onEvent = (event: BrokerEvent) => this.onEvent(event)
    this.cluster = await createBrokers({ folder, config, onEvent }, options.launch)
    await this.cluster.startAll()
    this.testbed = await Testbed.open({ servers: this.cluster.servers })
    this.ballast = new Ballast(this.testbed)
    await this.ballast.create()
    const topic = await this.testbed.createTopic(load.partitions)
    this.workload = new Workload(this.testbed.client, this.testbed.brokerConnections, topic, load)
    this.witness = new GroupWitness(this.testbed, topic, this.fail)
    await until('the group has committed nothing', () => this.witness.committedRecords > 0)
  }

  private onEvent(event: BrokerEvent): void {
    if (event.kind !== 'died') return
    const { broker, how } = event
    const log = broker.logTail(20)
    const isExplained = how === 'SIGKILL' || /the broker ends: .*injected/.test(log)
    if (this.expectedEnds.get(broker.id) === how && isExplained) return
    this.fail(`broker ${broker.id} ended with ${how}:\n${log}`)
  }

  private async verify(): Promise<void> {
    const { workload, witness } = this
    await workload.stop(patienceMs)
    const missing = workload.latenciesMs.length - workload.acknowledged
    if (missing > 0) throw new Error(`${missing} records were never acknowledged: ${workload.firstFailure}`)
    const damage = await workload.verify()
    if (Object.values(damage).some((count) => count > 0)) throw new Error(`records: ${JSON.stringify(damage)}`)
    await this.ballast.compareCopies()
    await until('the group has not committed everything', () => witness.committedRecords === workload.acknowledged)
  }

  /** A broker whose copy is behind forwards reads, so only its files prove what it holds. */
  private compareSegments(): void {
    for (let partition = 0; partition < load.partitions; partition++) {
      const copies = this.cluster.brokers.map(({ dataFolder }) => {
        const folder = join(dataFolder, 'topics', `${this.testbed.topicName}-${partition}`)
        const segments = readdirSync(folder).filter((name) => name.endsWith('.log'))
        return Buffer.concat(segments.sort().map((name) => readFileSync(join(folder, name))))
      })
      if (copies.every((copy) => copy.length > 0 && copy.equals(copies[0]!))) continue
      throw new Error(
        `the segments of partition ${partition} differ: ${copies.map(({ length }) => length).join()} bytes`,
      )
    }
  }

  private judge(): string {
    const { histories } = this.workload
    const verdicts = judgeHistories(exportHistories(histories, join(this.folder, 'history')))
    if (verdicts === undefined) return withoutGo
    if (!verdicts.every((verdict) => verdict.startsWith('linearizable'))) throw new Error(verdicts.join('\n'))
    return `Porcupine finds ${histories.reduce((sum, { length }) => sum + length, 0)} operations linearizable`
  }

  /** Any part may be missing after a failed start. */
  private async keepEvidence(this: Partial<Arena> & Pick<Arena, 'folder'>): Promise<void> {
    const documents = await Promise.all(
      this.testbed?.brokerConnections.map((brokerConnection) => brokerConnection.document().catch(String)) ?? [],
    )
    writeFileSync(join(this.folder, 'status.json'), JSON.stringify(documents, null, 2))
    await kill(...(this.cluster?.brokers ?? []))
    exportHistories(this.workload?.histories ?? [], join(this.folder, 'history'))
  }
}

export async function until(complaint: string, holds: () => boolean): Promise<void> {
  for (const endMs = performance.now() + patienceMs; !holds(); await delay(20)) {
    if (performance.now() > endMs) throw new Error(`after ${preciseSpanText(patienceMs)}, ${complaint}`)
  }
}
