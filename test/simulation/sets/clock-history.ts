/**
 * One seeded history of a cluster with wrong clocks: those of a minority, or all of them at once. No young record may
 * be deleted, and once the clocks are right, the old ones must be.
 * Runs on: the test process.
 */
import { encodeUtf8 } from '#core/base/bytes/utf8.js'
import { toleranceMs } from '#core/base/clock/broker-clock.js'
import type { TopicImage } from '#core/cluster/metadata/metadata-image.js'
import { RecordBatchBuilder } from '#core/storage/log/record-batch-builder.js'
import { Random } from '../../../bench/support/random.js'
import { type Machine, SetClocks, startMs } from './set-clocks.js'
import { SetCluster } from './set-cluster.js'
import type { SetHistoryCounts } from './set-history.js'
import { takesRequests } from './set-producer.js'

const hourMs = 3_600_000
const eightDaysMs = 8 * 24 * hourMs
const errorsMs = [0, -eightDaysMs, -600_000, 600_000, 3 * hourMs, eightDaysMs]
/** Five minutes by the brokers' clocks, so that nothing stamped in a history is as old as the topics' hour. */
const faultyMs = 3000
const builder = new RecordBatchBuilder()

class ClockHistory {
  private readonly cluster: SetCluster
  private readonly clocks: SetClocks
  /** The leaders stamp its records. The judge fails a history in which one is deleted. */
  private readonly young: TopicImage
  private readonly old: TopicImage
  private readonly areAllWrong: boolean
  private recordCount = 0
  private acknowledged = 0

  constructor(seed: number) {
    const random = new Random(seed)
    this.cluster = new SetCluster(random, random.pick([3, 3, 4, 5]), 256 * 1024)
    this.clocks = new SetClocks(this.cluster)
    // The files are as old as the old records, so only their timestamps protect the young ones.
    for (const { disk } of this.cluster.brokers) disk.nowMs = () => this.clocks.trueMs - 2 * hourMs
    this.areAllWrong = seed % 3 === 0
    const retention = { 'retention.ms': String(hourMs) }
    this.young = this.cluster.createTopic('young', 4, { ...retention, 'message.timestamp.type': 'LogAppendTime' })
    this.old = this.cluster.createTopic('old', 4, retention)
    for (const { partitionId } of this.old.partitions) this.cluster.judge.ledgerOf(partitionId).mayStartAt = Infinity
  }

  run(): SetHistoryCounts {
    const { cluster, clocks } = this
    const { random } = cluster
    const { machines } = clocks
    const minority = machines.slice(0, (machines.length - 1) >> 1)
    while (cluster.nowMs < 500) this.step()
    if (this.areAllWrong) this.leapTogether()
    while (cluster.nowMs < faultyMs) {
      if (!this.areAllWrong && random.chance(0.04)) this.setClock(random.pick(minority))
      if (random.chance(0.04)) this.disturb(random.pick(machines))
      this.step()
    }
    cluster.heal()
    for (const machine of machines) machine.errorMs = machine.cutOffUntilMs = 0
    cluster.until(() => {
      clocks.step()
      return cluster.judge.complaint(cluster.brokers) ?? this.keptOldRecords()
    })
    const crashes = cluster.brokers.reduce((sum, { crashCount }) => sum + crashCount, 0)
    const { acknowledged } = this
    return { acknowledged, crashes, elections: cluster.judge.leaders.size, pulls: cluster.pullCount, moves: 0 }
  }

  /** As when all machines start from one bad time server. One broker may have lost its mark with its disk. */
  private leapTogether(): void {
    const { random } = this.cluster
    const isRestart = random.chance(0.7)
    for (const machine of this.clocks.machines) {
      if (isRestart) machine.broker.crash('kill', 0)
      machine.errorMs = eightDaysMs
    }
    if (isRestart && random.chance(0.5)) this.clocks.machines[0]!.mark = undefined
  }

  private setClock(machine: Machine): void {
    const { random, nowMs } = this.cluster
    machine.errorMs = random.pick(errorsMs)
    if (random.chance(0.5)) machine.broker.crash('kill', nowMs)
  }

  private disturb(machine: Machine): void {
    const { cluster } = this
    const untilMs = cluster.nowMs + cluster.random.below(600)
    const fault = cluster.random.pick(['crash', 'freeze', 'cut off'])
    if (fault === 'crash') machine.broker.crash('power cut', untilMs)
    else if (fault === 'freeze') this.clocks.freeze(machine, untilMs)
    else cluster.cutOff(machine.broker, (machine.cutOffUntilMs = untilMs))
  }

  private step(): void {
    this.cluster.step()
    this.clocks.step()
    if (!this.areAllWrong) for (const machine of this.clocks.machines) this.judgeClock(machine)
    this.produce(this.young)
    this.produce(this.old)
  }

  private produce({ partitions }: TopicImage): void {
    const { random, brokers } = this.cluster
    const broker = random.pick(brokers)
    if (!takesRequests(broker)) return
    builder.reset()
    builder.append(null, encodeUtf8(String(this.recordCount++)), this.clocks.trueMs - 2 * hourMs)
    // Most brokers refuse it, because they don't lead. The judge reads what the others store.
    broker.run!.produce(random.pick(partitions).partitionId, builder.finish().slice(), ({ code }) => {
      if (code === 0) this.acknowledged++
    })
  }

  private judgeClock(machine: Machine): void {
    const clock = this.clocks.lifeOf(machine)?.clock
    if (clock === undefined) return
    const { id } = machine.broker
    const errorMs = clock.timeMs() - this.clocks.trueMs
    if (clock.isConfirmed && Math.abs(errorMs) > toleranceMs) throw new Error(`broker ${id} is ${errorMs} ms off`)
    if (clock.timeMs() < startMs - toleranceMs) throw new Error(`broker ${id} stamps before its first run`)
    if (machine.errorMs !== 0 && clock.mayExpire) throw new Error(`broker ${id} may expire by a wrong clock`)
  }

  private keptOldRecords(): string | undefined {
    for (const { id, partitions } of this.cluster.brokers) {
      const copies = this.old.partitions.flatMap(({ partitionId }) => partitions.get(partitionId) ?? [])
      if (copies.some((copy) => copy.logStartOffset < copy.highWatermark)) return `broker ${id} keeps old records`
    }
    return undefined
  }
}

export function runClockHistory(seed: number): SetHistoryCounts {
  try {
    return new ClockHistory(seed).run()
  } catch (error) {
    const replay = `replay: npm run simulate -- sets --clocks --seeds 1 --seed ${seed}`
    throw new Error(`seed ${seed}: ${(error as Error).message}\n  ${replay}`, { cause: error })
  }
}
