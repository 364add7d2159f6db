/**
 * The services that operations use: admission, topics by name, and the proxies for shards and coordinators.
 * Runs on: front-end threads. Touches: the audit log, counters.
 */
import type { BrokerConfig } from '#core/base/config/broker-config.js'
import { type ErrorName, errorNameOf, errorTable } from '#core/base/errors/error-table.js'
import { topicCodecOf } from './compression/topic-codec.js'
import { anyKeys, type KeyRules, keyRulesOf } from '#core/storage/log/key-rules.js'
import { BatchRefusalError } from '#core/base/errors/batch-refusal-error.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { KeyIndex, type KeyTarget } from './keys/key-index.js'
import { errorCodeIn, problemIn, refusalDetail } from '#core/storage/log/batch-refusal.js'
import { batchError } from '#core/storage/log/record-batch.js'
import type { ProduceOutcome } from './shards/produce-target.js'
import { refusedRecordsOf, timeLimitsOf } from './requests/record-refusals.js'
import type { PartitionImage, TopicImage } from '#core/cluster/metadata/metadata-image.js'
import { TransactionProxy } from './transactions/transaction-proxy.js'
import { TransactionalWrites } from './transactions/transactional-writes.js'
import { Admission } from './admission/admission.js'
import { TopicAdmin } from './admission/topic-admin.js'
import type { AuditSink, Requester } from './auth/audit.js'
import { type Authorize, rowOf } from './auth/authorize.js'
import type { ClusterAccess, TopicAccess } from './cluster-access.js'
import type { EventLoop } from './event-loop.js'
import { Accounts } from './fair/accounts.js'
import { ConnectionFinder } from './figures/connection-finder.js'
import type { Figures } from './figures/figures.js'
import { LagSampler } from './figures/lag-sampler.js'
import { QueueSampler } from './figures/queue-sampler.js'
import { Searches } from './figures/searches.js'
import type { Filters } from './reads/filters.js'
import type { FrontEndMetrics } from './figures/front-end-metrics.js'
import { GroupLags } from './groups/group-lags.js'
import { GroupProxy } from './groups/group-proxy.js'
import { RecordTimes } from './reads/record-times.js'
import { batchTooLarge } from './requests/batch-size.js'
import { nameOf, unknownTopic } from './requests/operation-texts.js'
import { type Codecs, PackedBatches } from './compression/packed-batches.js'
import type { Authenticator } from './auth/authenticator.js'
import { RowAdmin } from './access/row-admin.js'
import type { RowService } from './access/row-service.js'
import type { Router } from './router.js'
import { ShardQueries } from './shards/shard-queries.js'
import { Quotas } from './quotas/quotas.js'
import { ClusterUsage } from './quotas/cluster-usage.js'
import { UsageBoard } from './quotas/usage-board.js'
import type { Account } from './fair/account.js'
import type { Registry } from './schemas/registry.js'
import { SchemaChecks } from './schemas/schema-checks.js'
import type { BatchCheck, CheckedBatch } from './workers/schema-messages.js'
import { RecentFetches } from './http/records/recent-fetches.js'
import { LetterCounts } from './queues/letter-counts.js'
import { Queues } from './queues/queues.js'
import { Pipeline } from './pipeline/pipeline.js'
import type { Writer } from './figures/write-counters.js'

/** What every front end has, in whichever thread it runs. */
export interface BaseOperationContext
  extends Pick<
    OperationContext,
    | 'loop'
    | 'codecs'
    | 'config'
    | 'authenticator'
    | 'authorize'
    | 'audit'
    | 'router'
    | 'metrics'
    | 'isStopping'
    | 'checkSchemas'
  > {
  readonly cluster: TopicAccess
}

/** What operations need of the front end that they run in. */
export interface OperationContext {
  readonly loop: EventLoop
  readonly codecs: Codecs
  readonly authenticator: Authenticator
  /** Loads what serves DescribeRows and ChangeRows. */
  loadRows(): Promise<RowService>
  loadRegistry(): Promise<Registry>
  /** Has the registry on main check a batch. Rejects if it can't. */
  checkSchemas(account: Account, check: BatchCheck): Promise<CheckedBatch>
  readonly config: BrokerConfig
  readonly cluster: ClusterAccess
  readonly authorize: Authorize
  readonly audit: AuditSink
  readonly router: Router
  readonly filters: Filters
  /** This broker's keys worker, which only main can reach. */
  readonly localKeys?: KeyTarget | undefined
  readonly metrics: FrontEndMetrics
  /** What the front end adds to the document of ClusterStatus. */
  status(): Readonly<Record<string, unknown>>
  /** Returns the subscriptions that are furthest behind, for admins. */
  slowestSubscriptions(): Promise<readonly object[]>
  readonly isStopping: () => boolean
  /** Figures for display. */
  readonly figures: Figures
}

export class BaseServices<Context extends BaseOperationContext = BaseOperationContext> {
  readonly context: Context
  readonly accounts = new Accounts()
  readonly quotas: Quotas
  readonly admission: Admission
  readonly topicAdmin: TopicAdmin
  readonly rowAdmin: RowAdmin
  readonly questions: ShardQueries
  readonly packed: PackedBatches
  readonly schemaChecks: SchemaChecks
  readonly groups: GroupProxy
  readonly transactions: TransactionProxy
  readonly transactionalWrites: TransactionalWrites
  readonly letterCounts: LetterCounts = new LetterCounts(this)
  private usedQueues: Queues | undefined
  private usedRecentFetches: RecentFetches | undefined

  constructor(context: Context) {
    this.context = context
    this.quotas = new Quotas(context.loop, () => context.cluster.image().rows.quotas, this.accounts)
    this.admission = new Admission(context)
    this.topicAdmin = new TopicAdmin(context, this.admission, this.quotas)
    this.rowAdmin = new RowAdmin(context, this.admission.rights)
    this.questions = new ShardQueries(context, {
      errorOf: (code, partitionId) => this.errorOf(code, partitionId),
      throttled: (key, limit) => this.throttled(key, limit),
    })
    this.groups = new GroupProxy(context, (key, limit) => this.throttled(key, limit))
    this.transactions = new TransactionProxy(context, this.groups)
    this.transactionalWrites = new TransactionalWrites(context, this.transactions)
    const { loop, router, codecs } = context
    const keysOf = (id: number): KeyRules => {
      const place = context.cluster.image().partitionById(id)
      return place === undefined ? anyKeys : keyRulesOf(place.topic, place.partition.partition)
    }
    const thread = { turns: router.turns, nowMs: loop.nowMs }
    this.packed = new PackedBatches(thread, router.waitingBudget, () => router.flushShards(), codecs, keysOf)
    this.packed.tracer = router.tracer
    this.packed.times = {
      nowMs: () => loop.timeMs(),
      limitsOf(id) {
        const topic = context.cluster.image().partitionById(id)?.topic
        return topic && timeLimitsOf(topic)
      },
    }
    if (context.config.applyCompressionType) {
      this.packed.topicCodecOf = (id) => {
        const topic = context.cluster.image().partitionById(id)?.topic
        return topic && topicCodecOf(topic)
      }
    }
    this.packed.schemas = this.schemaChecks = new SchemaChecks(context)
  }

  get queues(): Queues {
    return (this.usedQueues ??= new Queues(this))
  }

  get recentFetches(): RecentFetches {
    return (this.usedRecentFetches ??= new RecentFetches(this.context.loop))
  }

  /** Authorizes first, so that the error doesn't reveal whether the topic exists. */
  topicNamed(caller: Requester, name: string): TopicImage {
    this.admission.rights.enforce(caller, rowOf('DescribeTopic'), name)
    const topic = this.context.cluster.image().topicByName(name)
    if (topic !== undefined) return topic
    throw unknownTopic(name)
  }

  /** Converts a shard's error code into an error that names the partition. */
  errorOf(code: number, partitionId: number, detail = ''): StreamBusError {
    const name: ErrorName = errorNameOf(code)
    const place = this.context.cluster.image().partitionById(partitionId)
    const where = this.placeName(partitionId)
    const obstacle = name === 'NOT_LEADER_OR_FOLLOWER' && this.context.router.forwarder?.obstacleOf(partitionId)
    if (typeof obstacle === 'string') return new StreamBusError(name, `${where}: ${obstacle}`)
    if (name === 'MESSAGE_TOO_LARGE' && place !== undefined) {
      const { config, cluster, router } = this.context
      return batchTooLarge({ config, shardCount: router.proxies.length, image: cluster.image() }, place.topic, where)
    }
    return new StreamBusError(name, `${where}: ${errorTable[name].meaning}${detail}`)
  }

  private placeName(partitionId: number): string {
    const place = this.context.cluster.image().partitionById(partitionId)
    return place === undefined ? `partition id ${partitionId}` : nameOf(place)
  }

  /** Returns the error for a batch that a shard refused. `detail` is the number that came with its answer, or -1. */
  refusalOf(answer: number, partitionId: number, detail: number, badRecords?: readonly number[]): StreamBusError {
    const code = errorCodeIn(answer)
    const problem = problemIn(answer)
    const error =
      problem === undefined
        ? this.errorOf(code, partitionId, refusalDetail(code, detail))
        : batchError(problem, `${this.placeName(partitionId)}: the batch`, detail)
    const { name, message } = error
    if (answer === errorTable.OUT_OF_ORDER_SEQUENCE_NUMBER.code) return new BatchRefusalError(name, message, [], detail)
    const topic = this.context.cluster.image().partitionById(partitionId)?.topic
    const records = refusedRecordsOf(topic, answer, detail, badRecords)
    return records.length === 0 ? error : new BatchRefusalError(name, message, records)
  }

  /** Returns the error for an outcome that is a refusal. */
  errorIn({ error, code, partitionId, baseOffset, badRecords }: ProduceOutcome): StreamBusError {
    return error ?? this.refusalOf(code, partitionId, baseOffset, badRecords)
  }

  /** Counts records that a client has sent, for the map of the pipeline. */
  countWrite(writer: Writer, partitionId: number, recordCount: number): void {
    const place = this.context.cluster.image().partitionById(partitionId)
    if (place !== undefined) this.context.metrics.writes.add(writer, place.topic.name, recordCount)
  }

  /** Counts a batch that the front end has refused, or whose outcome is an error. */
  countRefusal(writer: Writer, partitionId: number, cause: StreamBusError | ProduceOutcome): void {
    const { cluster, metrics } = this.context
    const isError = cause instanceof StreamBusError
    const name = isError ? cause.name : errorNameOf(errorCodeIn(cause.code))
    const topic = cluster.image().partitionById(partitionId)?.topic.name
    metrics.refusedWrite(name)
    if (topic !== undefined)
      metrics.writes.refuse(writer, topic, name, () => (isError ? cause : this.errorIn(cause)).message)
  }

  throttled(key: string, limit: number): StreamBusError {
    return this.admission.capacity.throttled(key, limit)
  }

  /** Throws UNKNOWN_TOPIC_OR_PARTITION. */
  partitionNamed(caller: Requester, topicName: string, number: number): PartitionImage {
    const { partitions, name } = this.topicNamed(caller, topicName)
    const partition = partitions[number]
    if (partition !== undefined) return partition
    throw new StreamBusError(
      'UNKNOWN_TOPIC_OR_PARTITION',
      `topic ${name} has no partition ${number}; it has 0 to ${partitions.length - 1}`,
    )
  }
}

/** The services on main, which add what only StreamBus's own protocols offer. */
export class FrontEndServices extends BaseServices<OperationContext> {
  readonly lags: GroupLags = new GroupLags(this)
  readonly recordTimes: RecordTimes = new RecordTimes(this)
  readonly lagSampler: LagSampler = new LagSampler(this)
  readonly queueSampler: QueueSampler = new QueueSampler(this)
  readonly connections: ConnectionFinder = new ConnectionFinder(this)
  readonly clusterUsage: ClusterUsage = new ClusterUsage(this)
  readonly usageBoard = new UsageBoard(this.accounts, this.context.loop.nowMs())
  readonly keys = new KeyIndex(this)
  readonly pipeline: Pipeline = new Pipeline(this)
  /** Queues descriptions of groups. It is bounded only by the requests that connections may have in flight. */
  readonly descriptions = new Searches(this.context.loop.nowMs, Number.POSITIVE_INFINITY)
  /** Queues inspections of transactions. */
  readonly inspections = new Searches(this.context.loop.nowMs)
}
