/**
 * One seeded history of transactions under the faults of the replica sets' simulation. Then the faults end, every
 * transaction must end by itself, all brokers lose power, and everything is read once more.
 * Runs on: the test process.
 */
import { Random } from '../../../bench/support/random.js'
import { stepMs } from '../sets/set-cluster.js'
import { faults } from '../sets/set-history.js'
import { Copier, deleteSome, readOnce, stableOffsetOf } from './transaction-clients.js'
import { TransactionCluster } from './transaction-cluster.js'

const faultyMs = 8000
const patienceMs = 60_000
const ids = ['a', 'b', 'c', 'd', 'e', 'f']

class TransactionHistory {
  readonly events: string[] = []
  private readonly cluster: TransactionCluster
  private runningCount = 0
  private failure: Error | undefined

  constructor(random: Random) {
    this.cluster = new TransactionCluster(random)
  }

  async run() {
    const { cluster } = this
    const { sets, judge, topic } = cluster
    const isFaulty = () => sets.nowMs < faultyMs
    for (const [index, id] of ids.entries()) {
      const copy = () => new Copier(cluster, id, index % 2 === 0).run(isFaulty)
      this.repeat(isFaulty, 100, copy)
      // A second process with the same id turns the first into a zombie.
      if (index < 2) this.repeat(isFaulty, 3000, copy)
    }
    for (const { partitionId } of topic.partitions) this.repeat(isFaulty, 50, () => readOnce(cluster, partitionId))
    this.repeat(isFaulty, 300, () => deleteSome(cluster, 0))
    await this.suffer()
    sets.heal()
    cluster.troubleChance = 0
    await this.until(() => (this.runningCount > 0 ? 'a request has no answer' : undefined))
    // Late requests may still begin a transaction.
    for (const endMs = sets.nowMs + 1600; sets.nowMs < endMs;) await this.step()
    await this.until(() => cluster.complaint())
    for (const broker of sets.brokers) broker.crash('power cut', 0)
    await this.until(() => cluster.complaint())
    const offsets = new Map<string, number>()
    for (const id of ids) this.start(stableOffsetOf(cluster, id).then((offset) => offsets.set(id, offset)))
    for (const { partitionId } of topic.partitions) this.start(this.readAll(partitionId))
    await this.until(() => (this.runningCount > 0 ? 'offsets are still pending, or a reader is stuck' : undefined))
    const crashes = sets.brokers.reduce((sum, { crashCount }) => sum + crashCount, 0)
    return {
      ...judge.finish(offsets),
      ...cluster.counts,
      crashes,
      elections: sets.judge.leaders.size,
      pulls: sets.pullCount,
    }
  }

  private async suffer(): Promise<void> {
    const { sets } = this.cluster
    const { random, brokers, operator } = sets
    const kinds = Object.keys(faults).filter(() => random.chance(0.5))
    const faultChance = kinds.length === 0 ? 0 : stepMs / random.pick([300, 600, 1500])
    while (sets.nowMs < faultyMs) {
      await this.step()
      if (random.chance(0.005)) operator.move(random.below(7), { setId: random.below(3) })
      if (!random.chance(faultChance)) continue
      const [kind, broker, lastsMs] = [random.pick(kinds), random.pick(brokers), random.below(random.pick([100, 3000]))]
      this.events.push(`${sets.nowMs} ms: ${kind}: broker ${broker.id}, ${lastsMs} ms`)
      faults[kind]!(sets, broker, lastsMs)
    }
  }

  private async readAll(partitionId: number): Promise<void> {
    const { cluster } = this
    for (let offset = 0; offset < cluster.judge.endOf(partitionId); await cluster.pause(0)) {
      offset = (await readOnce(cluster, partitionId, offset)).endOffset
    }
  }

  private repeat(goesOn: () => boolean, pauseMs: number, round: () => Promise<unknown>): void {
    const loop = async (): Promise<void> => {
      while (goesOn()) await this.cluster.pause(pauseMs).then(round)
    }
    this.start(loop())
  }

  private start(task: Promise<unknown>): void {
    this.runningCount++
    task.then(
      () => this.runningCount--,
      (error: Error) => (this.failure ??= error),
    )
  }

  private async step(): Promise<void> {
    await this.cluster.step()
    if (this.failure !== undefined) throw this.failure
  }

  private async until(complaint: () => string | undefined): Promise<void> {
    const { sets } = this.cluster
    for (const endMs = sets.nowMs + patienceMs; complaint() !== undefined; await this.step()) {
      if (sets.nowMs > endMs) throw new Error(`after a minute, ${complaint()}`)
    }
  }
}

/** Rejects with what went wrong, the last faults, and the command that plays it again. */
export async function runTransactionHistory(seed: number): Promise<Record<string, number>> {
  const history = new TransactionHistory(new Random(seed))
  try {
    return await history.run()
  } catch (error) {
    const lines = [...history.events.slice(-8), `replay: npm run simulate -- transactions --seeds 1 --seed ${seed}`]
    throw new Error([`seed ${seed}: ${(error as Error).message}`, ...lines].join('\n  '), { cause: error })
  }
}
