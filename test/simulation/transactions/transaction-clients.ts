/**
 * Clients of the simulation: copiers that commit an offset with their records, give up, dawdle and turn into zombies,
 * readers of any copy, and an operator who deletes records.
 * Runs on: the test process.
 */
import { encodeUtf8 } from '#core/base/bytes/utf8.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { FetchResult } from '#core/frontend/reads/fetch.js'
import type { BaseServices } from '#core/frontend/front-end-services.js'
import type { ProducedBatch } from '#core/frontend/shards/produce-target.js'
import { errorCodeIn } from '#core/storage/log/batch-refusal.js'
import { RecordBatchBuilder } from '#core/storage/log/record-batch-builder.js'
import { DeleteRecordsRequest, RequestType } from '#core/threads/mailbox/shard-frames.js'
import { brokerCaller as caller } from '#core/frontend/groups/broker-caller.js'
import { nobody } from '#core/coordinators/transaction/transaction.js'
import { unreachable } from './simulated-main.js'
import type { TransactionCluster } from './transaction-cluster.js'
import type { Attempt } from './transaction-judge.js'

/** What a client must expect of a transaction that others have aborted or taken over. */
const refusals = ['PRODUCER_FENCED', 'INVALID_PRODUCER_EPOCH', 'TRANSACTION_ABORTABLE', 'INVALID_TXN_STATE']

function expected(error: unknown): StreamBusError {
  if (StreamBusError.is(error) && (error.retriable || refusals.includes(error.name))) return error
  throw error
}

/** Through any broker, again after errors that may pass. */
async function ask<Answer>(
  cluster: TransactionCluster,
  attempts: number,
  work: (services: BaseServices) => Promise<Answer>,
): Promise<Answer> {
  for (let left = attempts; ; left--) {
    try {
      const main = cluster.anyMain()
      if (main === undefined) throw unreachable
      return await main.serve(() => work(main.services))
    } catch (error) {
      if (!expected(error).retriable || left === 1) throw error
    }
    await cluster.pause(60)
  }
}

/** Waits while a transaction may still change it. */
export async function stableOffsetOf(cluster: TransactionCluster, group: string): Promise<number> {
  const { partitionId } = cluster.sets.image.topicByName('__consumer_offsets')!.partitions[0]!
  for (;;) {
    const { stored, unstable } = await ask(cluster, Number.POSITIVE_INFINITY, ({ transactions }) =>
      transactions.ask(caller, partitionId, 'fetchStableOffsets', { group, topicIds: [] }),
    )
    if (unstable.length === 0) return stored.offsets[0]?.offset ?? 0
    await cluster.pause(100)
  }
}

/** One process with a transactional id. */
export class Copier {
  private readonly cluster: TransactionCluster
  private readonly id: string
  /** False: it keeps its epoch, as older Kafka clients do. */
  private readonly raisesEpoch: boolean
  private producer = nobody
  private sequences = new Map<number, number>()
  /** -1: it has to start again, and look up its position. */
  private input = -1
  private last: Attempt | undefined

  constructor(cluster: TransactionCluster, id: string, raisesEpoch: boolean) {
    this.cluster = cluster
    this.id = id
    this.raisesEpoch = raisesEpoch
  }

  /** Until it is fenced, or dies in the middle of a transaction. */
  async run(goesOn: () => boolean): Promise<void> {
    while (goesOn()) {
      try {
        if (this.input < 0) await this.start()
        if (!(await this.copy())) return
      } catch (error) {
        if (expected(error).name === 'PRODUCER_FENCED') return void this.cluster.counts.fenced++
        this.input = -1
      }
    }
  }

  private async start(): Promise<void> {
    const { cluster, id } = this
    const asked = { id, ...this.producer, timeoutMs: cluster.sets.random.pick([500, 3000]) }
    this.producer = await ask(cluster, 20, ({ transactions }) => transactions.init(caller, asked))
    this.sequences.clear()
    this.input = await stableOffsetOf(cluster, id)
  }

  private async copy(): Promise<boolean> {
    const { cluster, id, raisesEpoch } = this
    const { random } = cluster.sets
    const attempt = cluster.judge.begin(id, this.input, this.last)
    const partitionIds = cluster.topic.partitions.map(({ partitionId }) => partitionId)
    const chosen = partitionIds.filter((partitionId) => partitionId === attempt.number % 4 || random.chance(0.3))
    const steps = await Promise.allSettled([...chosen.map((one) => this.write(attempt, one)), this.commitOffset()])
    const isWhole = steps.filter((step) => step.status === 'rejected' && expected(step.reason)).length === 0
    if (random.chance(0.5))
      for (const seen of (await readOnce(cluster, random.pick(partitionIds))).seen) attempt.after.add(seen)
    if (random.chance(0.02)) return false
    if (random.chance(0.03)) await cluster.pause(1000)
    const isCommit = isWhole && random.chance(0.7)
    attempt.outcome = isCommit ? 'asked' : 'aborted'
    const asked = { id, ...this.producer, isCommit, raisesEpoch }
    this.producer = await ask(cluster, 5, ({ transactions }) => transactions.end(caller, asked))
    if (raisesEpoch) this.sequences.clear()
    // Its sequences have gaps now.
    else if (!isWhole) this.input = -1
    if (!isCommit) return true
    attempt.outcome = 'committed'
    this.last = attempt
    this.input++
    return true
  }

  private async write(attempt: Attempt, partitionId: number): Promise<void> {
    const { cluster, raisesEpoch: addsPartitions } = this
    const { producerId, epoch } = this.producer
    const { random } = cluster.sets
    const join = { producerId, epoch, partitionIds: [partitionId], mayAdd: true }
    if (!addsPartitions) await ask(cluster, 5, ({ transactions }) => transactions.join(caller, join))
    for (let left = random.between(1, 2); left > 0; left--) {
      const builder = new RecordBatchBuilder(256)
      builder.append(
        null,
        encodeUtf8(String(attempt.number).padEnd(random.pick([10, 3000]))),
        1_700_000_000_000 + cluster.sets.nowMs,
      )
      const baseSequence = this.sequences.get(partitionId) ?? 0
      const bytes = builder.finish({ producerId, producerEpoch: epoch, baseSequence, isTransactional: true })
      this.sequences.set(partitionId, baseSequence + 1)
      attempt.writeCount++
      const batch = { token: 0, partitionId, acks: -1, bytes, start: 0, length: bytes.length, startedMs: 0 }
      await ask(cluster, random.pick([1, 5, 5]), (services) => produce(services, batch, addsPartitions))
    }
  }

  private async commitOffset(): Promise<void> {
    const { cluster, id: group, producer } = this
    const offsets = [
      { topicId: cluster.topic.topicId, partition: 0, offset: this.input + 1, leaderEpoch: -1, metadata: '' },
    ]
    const commit = { group, memberId: '', memberEpoch: -1, offsets }
    await ask(cluster, 5, async ({ transactions }) => {
      const { partitionId, serial } = await transactions.joinGroup(caller, producer, group, true)
      const asked = { producerId: producer.producerId, serial, isKafka: true, instanceId: '', commit }
      const { problems } = await transactions.ask(caller, partitionId, 'commitOffsets', asked)
      if (problems.length > 0) throw new Error(problems[0]!.message)
    })
  }
}

function produce(
  { transactionalWrites, context }: BaseServices,
  batch: ProducedBatch,
  addsPartitions: boolean,
): Promise<void> {
  return new Promise((resolve, reject) => {
    const produced = ({ code }: { code: number }): void =>
      code === 0 ? resolve() : reject(StreamBusError.fromCode(errorCodeIn(code), ''))
    const send = (one: ProducedBatch): number => context.router.forwarder!.produce({ produced }, one)
    const code = transactionalWrites.produce({ caller, owner: { produced }, addsPartitions, send }, batch)
    if (code !== 0) produced({ code })
  })
}

/** From any broker's copy; by default somewhere near its end. */
export async function readOnce(cluster: TransactionCluster, partitionId: number, fromOffset?: number) {
  const { random } = cluster.sets
  const main = cluster.anyMain()
  const copy = main?.broker.partitions.get(partitionId)
  const offset = Math.max(
    copy?.logStartOffset ?? 0,
    fromOffset ?? (copy?.highWatermark ?? 0) - random.pick([3, 30, 300]),
  )
  const nothing = { seen: [], endOffset: fromOffset ?? 0 }
  if (main === undefined || copy === undefined) return nothing
  const fetch = () =>
    new Promise<Pick<FetchResult, 'code' | 'bytes'>>((resolve) => {
      const options = { partitionId, offset, maxBytes: 20_000, minBytes: 0, maxWaitMs: 0, client: undefined }
      main.router.fetches.startHere(options, {
        canTake: () => true,
        keepBack: () => undefined,
        onBatches: (block) =>
          resolve({ code: 0, bytes: block?.bytes.slice(block.start, block.end) ?? new Uint8Array(0) }),
        onFetchError: (code) => resolve({ code, bytes: new Uint8Array(0) }),
      })
    })
  const { code, bytes } = await main
    .serve(fetch)
    .catch((error: unknown) => ({ code: expected(error).code, bytes: new Uint8Array(0) }))
  // After a failed write of the index of aborts, reads are refused until the restart.
  if (StreamBusError.fromCode(code, '').name === 'SEGMENT_DAMAGED' && !main.broker.hadError)
    throw new Error(`partition ${partitionId} is damaged on broker ${main.broker.id}`)
  return code === 0 ? cluster.judge.read(partitionId, offset, bytes) : nothing
}

/** Also records of open transactions, and markers that a copy has yet to get. */
export async function deleteSome(cluster: TransactionCluster, partitionId: number): Promise<void> {
  const beforeOffset = Math.max(0, cluster.judge.endOf(partitionId) - cluster.sets.random.pick([0, 2, 10]))
  const fill = (view: DataView, at: number): void =>
    view.setFloat64(at + DeleteRecordsRequest.beforeOffsetAt, beforeOffset, true)
  const { sizeBytes } = DeleteRecordsRequest
  // A leader that is behind refuses the offset.
  await ask(cluster, 1, ({ questions }) =>
    questions.offsets(RequestType.deleteRecords, partitionId, sizeBytes, fill),
  ).catch(() => undefined)
}
