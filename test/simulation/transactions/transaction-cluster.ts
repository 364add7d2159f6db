/**
 * Transactions on three simulated brokers with real shards, raft, disks and coordinators.
 * Runs on: the test process.
 */
import { brokerConfigOf } from '#core/base/config/broker-config.js'
import { setImmediate } from 'node:timers/promises'
import type { TopicImage } from '#core/cluster/metadata/metadata-image.js'
import { coordinatorMachines } from '#workers/shard/coordinator-machines.js'
import { LogReplay } from '#workers/shard/log-replay.js'
import type { Random } from '../../../bench/support/random.js'
import { SetCluster } from '../sets/set-cluster.js'
import { SimulatedMain } from './simulated-main.js'
import { TransactionJudge } from './transaction-judge.js'

export class TransactionCluster {
  readonly sets: SetCluster
  readonly judge = new TransactionJudge()
  readonly topic: TopicImage
  readonly counts = { late: 0, fenced: 0 }
  /** That a request between brokers is late, or its answer lost. */
  troubleChance: number
  private mains: SimulatedMain[] = []
  private readonly sleepers = new Set<{ readonly untilMs: number; wake(): void }>()
  private blockCount = 0

  constructor(random: Random) {
    const sets = new SetCluster(random, 3, random.pick([128, 256]) * 1024)
    this.sets = sets
    this.troubleChance = random.pick([0.01, 0.05, 0.1])
    this.topic = sets.createTopic('records', 4, { 'segment.bytes': '65536', 'segment.ms': '300' })
    sets.createTopic('__transaction_state', 2)
    sets.createTopic('__consumer_offsets', 1)
    for (const { partitionId } of sets.partitions)
      sets.judge.ledgerOf(partitionId).mayStartAt = Number.POSITIVE_INFINITY
    for (const broker of sets.brokers) {
      broker.image = sets.image
      broker.makeMachines = () => coordinatorMachines(brokerConfigOf(), () => undefined)
    }
  }

  /** Returns the first of a thousand producer ids. */
  takeProducerIds(): number {
    return 1000 * this.blockCount++
  }

  hasTrouble(): boolean {
    return this.sets.random.chance(this.troubleChance)
  }

  /** For up to `maxMs`, and at least until the next step. */
  pause(maxMs: number): Promise<void> {
    const { nowMs, random } = this.sets
    return new Promise((wake) => this.sleepers.add({ untilMs: nowMs + random.between(0, maxMs), wake }))
  }

  anyMain(): SimulatedMain | undefined {
    return this.mains.length === 0 ? undefined : this.sets.random.pick(this.mains)
  }

  /** Any broker that thinks it leads. */
  leaderOf(partitionId: number): SimulatedMain | undefined {
    const leaders = this.mains.filter(({ broker }) => (broker.partitions.get(partitionId)?.servingEpoch ?? -1) >= 0)
    return leaders.length === 0 ? undefined : this.sets.random.pick(leaders)
  }

  async step(): Promise<void> {
    this.sets.step()
    this.readAgreed()
    for (const main of this.mains) if (!main.isAlive) main.end()
    this.mains = this.sets.brokers.flatMap((broker) => {
      const { run } = broker
      return run === undefined
        ? []
        : (this.mains.find((main) => main.run === run) ?? new SimulatedMain(this, broker, run))
    })
    for (const main of this.mains) main.step()
    for (const sleeper of this.sleepers) {
      if (sleeper.untilMs <= this.sets.nowMs && this.sleepers.delete(sleeper)) sleeper.wake()
    }
    await setImmediate()
  }

  private readAgreed(): void {
    for (const [id, partition] of this.sets.brokers.flatMap(({ partitions }) => [...partitions])) {
      if (partition.isIncoming || partition.identity.isInternal === true) continue
      const replay = new LogReplay(partition, this.judge.endOf(id), partition.highWatermark)
      while (replay.step(1 << 20, (batch) => this.judge.agreed(id, batch)));
    }
  }

  /** What keeps readers from seeing everything; undefined: nothing does. */
  complaint(): string | undefined {
    for (const { id, partitions } of this.sets.brokers) {
      for (const { name, lastStableOffset, highWatermark } of partitions.values()) {
        if (lastStableOffset < highWatermark)
          return `a transaction hangs at ${name} offset ${lastStableOffset} on broker ${id}`
      }
    }
    return this.sets.judge.complaint(this.sets.brokers)
  }
}
