/**
 * An idempotent producer of one partition. After a refusal or a silence it tries another broker, and sends all that is
 * not acknowledged again.
 * Runs on: the test process.
 */
import { errorTable } from '#core/base/errors/error-table.js'
import { RecordBatchView } from '#core/storage/log/record-batch.js'
import { RecordBatchBuilder } from '#core/storage/log/record-batch-builder.js'
import type { Answer } from '../../../bench/support/inline-shard.js'
import type { SetBroker } from './set-broker.js'
import type { SetCluster } from './set-cluster.js'

const retriable = (
  ['NOT_LEADER_OR_FOLLOWER', 'NOT_ENOUGH_REPLICAS', 'KAFKA_STORAGE_ERROR', 'SHUTTING_DOWN', 'UNKNOWN_TOPIC_ID'] as const
).map((name): number => errorTable[name].code)
const maxInFlight = 5
const builder = new RecordBatchBuilder()

/** The ring of a frozen broker fills up. */
export function takesRequests({ run }: SetBroker): boolean {
  return run !== undefined && run.waitingBytes < 64 * 1024
}

export class SetProducer {
  readonly partitionId: number
  acknowledgedCount = 0
  private readonly cluster: SetCluster
  private readonly producerId: number
  private broker: SetBroker
  private readonly waiting: Uint8Array[] = []
  private nextSequence = 0
  /** Like a connection: it ends with the broker's run, and answers to an earlier one move nothing. */
  private attempt: { readonly run: SetBroker['run']; sentCount: number; deadlineMs: number } | undefined

  constructor(cluster: SetCluster, partitionId: number, producerId: number, broker: SetBroker) {
    this.cluster = cluster
    this.partitionId = partitionId
    this.producerId = producerId
    this.broker = broker
  }

  get isDone(): boolean {
    const place = this.cluster.image.partitionById(this.partitionId)
    return this.waiting.length === 0 || place === undefined || place.partition.isLost === true
  }

  addBatch(): void {
    if (this.waiting.length === maxInFlight) return
    const { random } = this.cluster
    const count = random.between(1, 4)
    const largest = random.pick([20, 20, 500, 500, 3000, 20_000])
    builder.reset()
    for (let record = 0; record < count; record++) {
      const value = new Uint8Array(random.below(largest / count)).fill(random.word())
      builder.append(null, value, 1_700_000_000_000 + this.cluster.nowMs)
    }
    this.waiting.push(
      builder.finish({ producerId: this.producerId, producerEpoch: 0, baseSequence: this.nextSequence }).slice(),
    )
    this.nextSequence += count
  }

  step(): void {
    if (this.isDone) return
    const { nowMs, random } = this.cluster
    if (this.attempt === undefined || this.attempt.run !== this.broker.run || nowMs > this.attempt.deadlineMs) {
      this.broker = this.chooseBroker()
      this.attempt = { run: this.broker.run, sentCount: 0, deadlineMs: nowMs + random.pick([20, 300, 2000]) }
    }
    const { attempt, broker } = this
    const batch = this.waiting[attempt.sentCount]
    if (batch === undefined || !takesRequests(broker)) return
    attempt.sentCount++
    broker.run!.produce(this.partitionId, batch, (answer) => {
      if (answer.code === 0)
        this.cluster.judge.ledgerOf(this.partitionId).note(new RecordBatchView(batch), answer.offset)
      if (attempt === this.attempt) this.take(answer, batch)
    })
  }

  private chooseBroker(): SetBroker {
    const { cluster } = this
    const { setId, leader } = cluster.image.partitionById(this.partitionId)!.partition
    const leaders = setId === undefined ? [cluster.brokers[leader - 1]!] : cluster.leadersOf(setId)
    return cluster.random.pick(leaders.length > 0 && cluster.random.chance(0.8) ? leaders : cluster.brokers)
  }

  private take({ code }: Answer, batch: Uint8Array): void {
    if (retriable.includes(code)) {
      this.attempt = undefined
      return
    }
    if (code !== 0) throw new Error(`partition ${this.partitionId}: a good producer is refused with ${code}`)
    if (this.waiting.shift() !== batch) throw new Error(`partition ${this.partitionId}: answers are out of order`)
    this.attempt!.sentCount--
    this.acknowledgedCount++
  }
}
