/**
 * Rounds of producing, dying and verifying, shared by the kill and the power-cut runs.
 * Runs on: the test process. Touches: a temporary folder, a broker process, connections to it.
 */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as pass } from 'node:timers/promises'
import type { Random } from '../../bench/support/random.js'
import {
  cachedProgram,
  createBrokers,
  cutPower,
  kill,
  type LocalBroker,
  logOf,
  stopCleanly,
  warningsOf,
} from '../support/broker-processes.js'
import { Workload, type WorkloadFigures } from './workload.js'

export interface RoundsOptions {
  readonly rounds: number
  /** After so long no round is begun any more. */
  readonly maxMs?: number
  readonly random: Random
  /** After each kill, what no sync covered is undone in part. */
  readonly cutsPower: boolean
  /** The canary: durable writes are not synced. */
  readonly withoutSync?: boolean
  /** How long producers work between two deaths, at most. */
  readonly lifeMs?: number
  readonly partitions?: number
  /** After every how many rounds old records are deleted; never: each round verifies all that ever was. */
  readonly deleteEvery?: number
  readonly say?: (line: string) => void
}

const shardCounts = [3, 1, 2, 4]
/** Only `ws` gives busy producers to the shards. */
const frontEnds = ['auto', 'ws', 'ws']

export interface RoundsFigures extends WorkloadFigures {
  rounds: number
  /** Kills while the broker was starting, on its way through recovery. */
  killedStarts: number
  undoneBlocks: number
  undoneNames: number
  /** Starts that found records which had bypassed the journal. */
  bypassedStarts: number
}

/** Throws with what was lost, and in which round; the data folder is removed only when all is well. */
export async function runRounds(options: RoundsOptions): Promise<RoundsFigures> {
  const folder = mkdtempSync(join(tmpdir(), 'streambus-chaos-'))
  const powerCuts = options.cutsPower ? (options.withoutSync ? 'canary' : 'synced') : undefined
  const config = { journalMemoryBytes: 4 << 20, retentionCheckIntervalMs: 200 }
  const { brokers } = await createBrokers({ folder, size: 1, config }, { program: [cachedProgram], powerCuts })
  const run = new Rounds(options, brokers[0]!)
  try {
    const figures = await run.run().finally(() => run.end())
    rmSync(folder, { recursive: true })
    return figures
  } catch (error) {
    const text = error instanceof Error ? error.message : String(error)
    const warnings = warningsOf(brokers[0]!).map((line) => `\n  the broker: ${line}`)
    // A canary is meant to fail: nobody looks into its folder.
    if (options.withoutSync === true) rmSync(folder, { recursive: true })
    throw new Error(`round ${run.round}, data in ${folder}: ${text}${warnings.join('')}`, { cause: error })
  }
}

class Rounds {
  round = 0
  private readonly options: RoundsOptions
  private readonly workload: Workload
  private readonly broker: LocalBroker
  private killedStarts = 0
  private undoneBlocks = 0
  private undoneNames = 0
  private bypassedStarts = 0
  /** How long a start takes here: kills on the way are spread over it. */
  private startMs = 300

  constructor(options: RoundsOptions, broker: LocalBroker) {
    this.options = options
    this.broker = broker
    this.workload = new Workload(broker.server, options.random, options.partitions)
  }

  private say(line: string): void {
    this.options.say?.(`round ${this.round}: ${line}`)
  }

  async run(): Promise<RoundsFigures> {
    const { rounds, random, lifeMs = 1200, deleteEvery = Number.POSITIVE_INFINITY } = this.options
    const endMs = performance.now() + (this.options.maxMs ?? Number.POSITIVE_INFINITY)
    await this.start()
    await this.workload.open()
    while (this.round < rounds && performance.now() < endMs) {
      this.round++
      const { acknowledged } = this.workload.figures
      this.workload.resume()
      await pass(random.between(100, lifeMs))
      await this.die()
      await this.start()
      await this.workload.drain()
      // Failed sends are allowed, and would leave nothing to verify.
      if (this.workload.figures.acknowledged === acknowledged) throw new Error('no record was acknowledged')
      await this.workload.verify()
      if (logOf(this.broker).includes('bytes that no journal holds')) this.bypassedStarts++
      if (this.round % deleteEvery === 0) await this.workload.deleteOld()
      this.say(JSON.stringify(this.figures))
    }
    await this.workload.close()
    await stopCleanly(this.broker)
    return this.figures
  }

  private get figures(): RoundsFigures {
    const { round: rounds, killedStarts, undoneBlocks, undoneNames, bypassedStarts } = this
    return { rounds, ...this.workload.figures, killedStarts, undoneBlocks, undoneNames, bypassedStarts }
  }

  /** Some starts are killed on their way, so that recovery meets what a recovery left. */
  private async start(): Promise<void> {
    const { round, broker } = this
    const { random } = this.options
    const config = { shards: shardCounts[round % shardCounts.length]!, frontEnd: frontEnds[round % frontEnds.length] }
    broker.overrides = { ...broker.overrides, config }
    while (round > 0 && random.chance(0.4)) {
      broker.start().catch(() => undefined)
      await pass(random.between(20, Math.ceil(this.startMs)))
      this.killedStarts++
      await this.die()
    }
    const startedMs = performance.now()
    await broker.start()
    this.startMs = performance.now() - startedMs
  }

  private async die(): Promise<void> {
    if (!this.options.cutsPower) return kill(this.broker)
    const report = await cutPower([this.broker], this.options.random)
    this.undoneBlocks += report.undoneBlocks
    this.undoneNames += report.undoneNames
  }

  async end(): Promise<void> {
    await this.workload.close()
    await kill(this.broker)
  }
}
