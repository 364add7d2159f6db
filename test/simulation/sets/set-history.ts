/**
 * One seeded history of a cluster: producers, readers and deletions under faults of every kind. Then the faults end and
 * the cluster must become well; then all brokers lose power, and it must become well again.
 * Runs on: the test process.
 */
import { forEachBatch } from '#core/storage/log/record-batch.js'
import { Random } from '../../../bench/support/random.js'
import type { SetBroker } from './set-broker.js'
import { SetCluster, stepMs } from './set-cluster.js'
import { SetProducer, takesRequests } from './set-producer.js'

export interface SetHistoryCounts {
  acknowledged: number
  crashes: number
  elections: number
  pulls: number
  /** Copies that were replaced, and partitions that moved. */
  moves: number
}

type SetFault = (cluster: SetCluster, broker: SetBroker, lastsMs: number) => void

const crashes = ['power cut', 'power cut', 'kill'] as const

export const faults: Readonly<Record<string, SetFault>> = {
  'crash in a disk call': ({ random }, broker, lastsMs) => broker.plan(random.pick(crashes), random.below(30), lastsMs),
  'crash, and again in recovery': ({ random, nowMs }, broker, lastsMs) => {
    broker.crash(random.pick(crashes), nowMs + lastsMs)
    broker.plan(random.pick(crashes), random.below(250), 0)
  },
  'power cut of all': ({ brokers, random }, _broker, lastsMs) => {
    for (const broker of brokers) broker.plan('power cut', random.below(4), random.below(lastsMs))
  },
  stop: ({ nowMs }, broker, lastsMs) => broker.stop(nowMs, nowMs + lastsMs),
  'failing disk': ({ random }, broker) => broker.plan('EIO', random.below(30), 0),
  'slow syncs': ({ nowMs }, broker, lastsMs) => void (broker.slowSyncsUntilMs = nowMs + lastsMs),
  freeze: ({ nowMs }, broker, lastsMs) => void (broker.frozenUntilMs = nowMs + lastsMs),
  'cut off': (cluster, broker, lastsMs) => cluster.cutOff(broker, cluster.nowMs + lastsMs),
  deaf: ({ brokers, network, nowMs }, broker, lastsMs) => {
    for (const { id } of brokers) network.cut(id, broker.id, nowMs + lastsMs)
  },
  'one-way cut': ({ brokers, network, random, nowMs }, { id }, lastsMs) =>
    network.cut(id, random.pick(brokers).id, nowMs + lastsMs),
  'bad network': ({ network, random }) => void (network.troubleChance = random.pick([0, 0.01, 0.05])),
  'drifting clock': ({ random }, broker) => void (broker.speed = random.pick([0.5, 1, 2])),
  'old metadata': ({ nowMs }, broker, lastsMs) => void (broker.oldImageUntilMs = nowMs + lastsMs),
  'taken for dead': ({ brokers }, { id }) => {
    for (const other of brokers) if (other.id !== id) other.brokerDown(id)
  },
}

/** What operators and the planner do. Each is left out when the cluster isn't ready for it. */
const changes: Readonly<Record<string, (cluster: SetCluster, broker: SetBroker) => void>> = {
  'another member': ({ operator, random }, broker) => operator.replace(random.below(3), broker),
  'new disk': ({ operator, random }, broker) => void (random.chance(0.2) && operator.replaceDisk(broker)),
  'move to a set': ({ operator, random }) => operator.move(random.below(5), { setId: random.below(3) }),
  'move to a broker': ({ operator, random }, { id }) => operator.move(random.below(5), { brokerId: id }),
  'moves are cancelled': ({ operator, random }) => void (random.chance(0.2) && operator.cancelMoves()),
  handover: ({ random }, { run }) => void (run && random.chance(0.3) && random.pick(run.shards).shard.sets!.handOver()),
}

const faultyMs = 8000

class SetHistory {
  readonly events: string[] = []
  private readonly cluster: SetCluster
  private readonly producers: SetProducer[] = []

  constructor(random: Random) {
    this.cluster = new SetCluster(random, random.pick([3, 3, 4, 4, 5]), random.pick([128, 256, 1024]) * 1024)
    for (const broker of this.cluster.brokers) broker.hasReadThread = true
    this.createTopic('lasting', 4)
    this.createTopic('single', this.cluster.brokers.length)
  }

  run(): SetHistoryCounts {
    const { cluster, producers } = this
    const { random, brokers } = cluster
    // Some kinds only, so that each gets histories in which it is frequent.
    const kinds = Object.keys(faults).filter(() => random.chance(0.5))
    const faultChance = stepMs / random.pick([200, 500, 1000])
    const ownChanges = Object.values(changes).filter(() => random.chance(0.5))
    // These turn the journals over while sets have no majority.
    const singles = producers.filter(({ partitionId }) => partitionId >= 3)
    const singlesChance = random.pick([0, 1])
    // Sets go quiet in a lull, and the first faults after it meet them so.
    const lullAtMs = random.chance(0.5) ? random.below(faultyMs / stepMs) * stepMs : -1
    while (cluster.nowMs < faultyMs) {
      if (cluster.nowMs === lullAtMs) this.lull()
      for (const change of ownChanges) if (random.chance(0.02)) change(cluster, random.pick(brokers))
      if (kinds.length > 0 && random.chance(faultChance)) this.inject(random.pick(kinds))
      if (random.chance(singlesChance)) random.pick(singles).addBatch()
      this.work()
      cluster.step()
    }
    this.becomeWell()
    for (const broker of brokers) broker.crash('power cut', 0)
    this.becomeWell()
    return {
      acknowledged: producers.reduce((sum, { acknowledgedCount }) => sum + acknowledgedCount, 0),
      crashes: brokers.reduce((sum, { crashCount }) => sum + crashCount, 0),
      elections: cluster.judge.leaders.size,
      pulls: cluster.pullCount,
      moves: cluster.operator.finishedCount,
    }
  }

  note(event: string): void {
    this.events.push(`${this.cluster.nowMs} ms: ${event}`)
  }

  private lull(): void {
    const { cluster } = this
    this.note('a lull')
    for (const endMs = cluster.nowMs + 1000; cluster.nowMs < endMs;) cluster.step()
  }

  private inject(kind: string): void {
    const { random, brokers } = this.cluster
    const broker = random.pick(brokers)
    const lastsMs = random.below(random.pick([100, 1000, 2500]))
    this.note(`${kind}: broker ${broker.id}, ${lastsMs} ms`)
    faults[kind]!(this.cluster, broker, lastsMs)
  }

  private work(): void {
    const { random, brokers } = this.cluster
    // The first producers are busy; the last ones are silent for so long that their batches get deleted.
    const producer = this.producers[random.below(random.between(1, this.producers.length))]!
    const broker = random.pick(brokers)
    const dice = random.below(1000)
    if (dice < 850) producer.addBatch()
    else if (dice < 855) this.changeTopics()
    else if (takesRequests(broker) && dice < 885) this.deleteRecords(producer.partitionId, broker)
    else if (takesRequests(broker)) this.fetch(producer.partitionId, broker)
    for (const one of this.producers) one.step()
  }

  private fetch(partitionId: number, broker: SetBroker): void {
    const ledger = this.cluster.judge.ledgerOf(partitionId)
    broker.run!.fetch(partitionId, this.cluster.random.between(0, ledger.endOffset), ({ bytes }) => {
      forEachBatch(bytes, 0, bytes.length, (batch) => ledger.note(batch))
    })
  }

  private deleteRecords(partitionId: number, broker: SetBroker): void {
    const { judge, random } = this.cluster
    const ledger = judge.ledgerOf(partitionId)
    const beforeOffset = random.pick([ledger.endOffset, random.below(ledger.endOffset)])
    ledger.mayStartAt = Math.max(ledger.mayStartAt, beforeOffset)
    broker.run!.deleteRecords(partitionId, beforeOffset, ({ code, offset }) => {
      if (code === 0) ledger.logStartOffset = Math.max(ledger.logStartOffset, offset)
    })
  }

  private changeTopics(): void {
    const { cluster } = this
    const old = cluster.image.topicByName('passing')
    this.note(old === undefined ? 'a topic is created' : 'a topic is deleted and created again')
    if (old !== undefined) cluster.deleteTopic(old)
    this.createTopic('passing', cluster.random.between(1, 3))
  }

  private createTopic(name: string, partitionCount: number): void {
    const { cluster, producers } = this
    const retention = cluster.random.chance(0.3) ? { 'retention.bytes': '20000', 'segment.ms': '300' } : {}
    const { partitions } = cluster.createTopic(name, partitionCount, { 'segment.bytes': '65536', ...retention })
    for (const { partitionId, setId } of partitions) {
      for (const broker of cluster.brokers.slice(0, setId === undefined ? 1 : 2)) {
        const producer = new SetProducer(cluster, partitionId, producers.length, broker)
        producers.splice(cluster.random.between(0, producers.length), 0, producer)
      }
    }
  }

  private becomeWell(): void {
    const { cluster, producers } = this
    this.note('the faults end')
    cluster.heal()
    for (const producer of producers) producer.addBatch()
    cluster.until(() => {
      for (const producer of producers) producer.step()
      const stuck = producers.find(({ isDone }) => !isDone)
      const waiting = cluster.brokers.find(({ run }) => run?.hasUnansweredRequests)
      return (
        cluster.operator.complaint ??
        cluster.judge.complaint(cluster.brokers) ??
        (stuck && `a producer of partition ${stuck.partitionId} waits`) ??
        (waiting && `broker ${waiting.id} has not answered a request`)
      )
    })
  }
}

/** Throws what went wrong, with the last faults and the command that plays it again. */
export function runSetHistory(seed: number): SetHistoryCounts {
  const history = new SetHistory(new Random(seed))
  try {
    return history.run()
  } catch (error) {
    history.note('this happened')
    const lines = [...history.events.slice(-8), `replay: npm run simulate -- sets --seeds 1 --seed ${seed}`]
    throw new Error([`seed ${seed}: ${(error as Error).message}`, ...lines].join('\n  '), { cause: error })
  }
}
