/**
 * One seeded history of streams under the faults of the replica sets' simulation. Then the faults end, clients delete
 * what has no TTL, all brokers lose power, and sweeps alone must remove all that is left.
 * Runs on: the test process.
 */
import { Random } from '../../../bench/support/random.js'
import { stepMs } from '../sets/set-cluster.js'
import { faults } from '../sets/set-history.js'
import { StreamClients } from './stream-clients.js'
import { StreamCluster } from './stream-cluster.js'

const faultyMs = 6000
const patienceMs = 60_000
const clientsByRole = { produce: 6, burst: 1, read: 2, fork: 5, delete: 1 } as const

class StreamHistory {
  readonly events: string[] = []
  private readonly cluster: StreamCluster
  private readonly clients: StreamClients
  private runningCount = 0
  private failure: Error | undefined

  constructor(random: Random) {
    this.cluster = new StreamCluster(random)
    this.clients = new StreamClients(this.cluster)
  }

  async run() {
    const { cluster, clients } = this
    const { sets, judge } = cluster
    const isFaulty = () => sets.nowMs < faultyMs
    for (const role of ['produce', 'burst', 'read', 'fork', 'delete'] as const) {
      for (let count = 0; count < clientsByRole[role]; count++) this.repeat(isFaulty, () => clients[role]())
    }
    this.sweepWhile(isFaulty)
    await this.suffer()
    sets.heal()
    await this.finish('a request has no answer')
    this.start(clients.deleteAll())
    await this.finish('a deletion has no answer')
    cluster.troubleChance = 0
    for (const broker of sets.brokers) broker.crash('power cut', 0)
    this.sweepWhile(() => judge.streams.size > 0)
    await this.finish('streams are left')
    return {
      ...cluster.counts,
      crashes: sets.brokers.reduce((sum, { crashCount }) => sum + crashCount, 0),
      elections: sets.judge.leaders.size,
      'trimmed logs': cluster.logStarts.filter((offset) => offset > 0).length,
    }
  }

  private async suffer(): Promise<void> {
    const { sets } = this.cluster
    const { random, brokers, operator } = sets
    // The judge of TTLs needs one time.
    const kinds = Object.keys(faults).filter((kind) => kind !== 'drifting clock' && random.chance(0.5))
    const faultChance = kinds.length === 0 ? 0 : stepMs / random.pick([300, 600, 1500])
    while (sets.nowMs < faultyMs) {
      await this.step()
      // Moves also bring a partition back to a leader that has served it before.
      if (random.chance(0.02)) operator.move(random.pick([0, 0, 0, 3]), { setId: random.below(3) })
      if (!random.chance(faultChance)) continue
      const [kind, broker, lastsMs] = [random.pick(kinds), random.pick(brokers), random.below(random.pick([100, 2000]))]
      this.events.push(`${sets.nowMs} ms: ${kind}: broker ${broker.id}, ${lastsMs} ms`)
      faults[kind]!(sets, broker, lastsMs)
    }
  }

  private sweepWhile(goesOn: () => boolean): void {
    const { cluster } = this
    for (const { partitionId } of cluster.topic.partitions) this.repeat(goesOn, () => cluster.sweep(partitionId))
  }

  private repeat(goesOn: () => boolean, round: () => Promise<void>): void {
    const loop = async (): Promise<void> => {
      while (goesOn()) await this.cluster.pause(100).then(round)
    }
    this.start(loop())
  }

  private start(task: Promise<void>): void {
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

  private async finish(complaint: string): Promise<void> {
    const { sets, judge } = this.cluster
    for (const endMs = sets.nowMs + patienceMs; this.runningCount > 0; await this.step()) {
      if (sets.nowMs > endMs) throw new Error(`after a minute, ${complaint}; there are ${[...judge.streams.keys()]}`)
    }
  }
}

/** Rejects with what went wrong, the last faults, and the command that plays it again. */
export async function runStreamHistory(seed: number): Promise<Record<string, number>> {
  const history = new StreamHistory(new Random(seed))
  try {
    return await history.run()
  } catch (error) {
    const lines = [...history.events.slice(-8), `replay: npm run simulate -- streams --seeds 1 --seed ${seed}`]
    throw new Error([`seed ${seed}: ${(error as Error).message}`, ...lines].join('\n  '), { cause: error })
  }
}
