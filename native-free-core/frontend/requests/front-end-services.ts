/**
 * What every operation asks before it does anything: whether the caller has the right, whether its topic or partition
 * exists, and whether there is room for one request more.
 * Runs on: front-end threads. Touches: the audit log, counters.
 */
import type { BrokerConfig } from '#core/base/config/broker-config.js'
import { type ErrorName, errorNameOf, errorTable } from '#core/base/errors/error-table.js'
import { isCompacted } from '#core/base/config/topic-config.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { KeyIndex, type KeyTarget } from '../keys/key-index.js'
import { errorCodeIn, problemIn, refusalDetail } from '#core/storage/log/batch-refusal.js'
import { batchError } from '#core/storage/log/record-batch.js'
import type { PartitionImage, PartitionPlace, TopicImage } from '#core/cluster/metadata/metadata-image.js'
import type { MessageRow } from '#core/wire/protocol/message-table.js'
import { TransactionProxy } from '../transactions/transaction-proxy.js'
import { TransactionalWrites } from '../transactions/transactional-writes.js'
import { audited, auditRefusal, type AuditSink, type Requester } from '../auth/audit.js'
import { type Authorize, messageNameOf, partitionRefusal, refusal, rowOf } from '../auth/authorize.js'
import type { Caller } from './caller.js'
import type { ClusterAccess, TopicAccess } from '../cluster-access.js'
import type { EventLoop } from '../event-loop.js'
import { ConnectionFinder } from '../figures/connection-finder.js'
import type { Figures } from '../figures/figures.js'
import { LagSampler } from '../figures/lag-sampler.js'
import { Searches } from '../figures/searches.js'
import type { Filters } from '../reads/filters.js'
import type { FrontEndMetrics } from '../figures/front-end-metrics.js'
import { GroupLags } from '../groups/group-lags.js'
import { GroupProxy } from '../groups/group-proxy.js'
import { batchTooLarge } from './batch-size.js'
import { nameOf, stopping, unknownPartition } from './operation-texts.js'
import { type Codecs, PackedBatches } from '../compression/packed-batches.js'
import type { Principal } from '../auth/principal.js'
import type { Router } from '../shards/router.js'
import { ShardQueries } from '../shards/shard-queries.js'

/** What every front end has, in whichever thread it runs. */
export interface BaseOperationContext
  extends Pick<
    OperationContext,
    'loop' | 'codecs' | 'config' | 'authorize' | 'audit' | 'router' | 'metrics' | 'isStopping'
  > {
  readonly cluster: TopicAccess
}

/** What operations need of the front end that they run in. */
export interface OperationContext {
  readonly loop: EventLoop
  readonly codecs: Codecs
  /** Throws SASL_AUTHENTICATION_FAILED. */
  readonly authenticator: { authenticate(token: string): Principal }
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
  /** For admins: who is furthest behind. */
  slowestSubscriptions(): Promise<readonly object[]>
  readonly isStopping: () => boolean
  /** For people to look at. */
  readonly figures: Figures
}

export class BaseServices<Context extends BaseOperationContext = BaseOperationContext> {
  readonly context: Context
  readonly questions: ShardQueries
  readonly packed: PackedBatches
  readonly groups: GroupProxy
  readonly transactions: TransactionProxy
  readonly transactionalWrites: TransactionalWrites

  constructor(context: Context) {
    this.context = context
    this.questions = new ShardQueries(context, {
      errorOf: (code, partitionId) => this.errorOf(code, partitionId),
      throttled: (key, limit) => this.throttled(key, limit),
    })
    this.groups = new GroupProxy(context, (key, limit) => this.throttled(key, limit))
    this.transactions = new TransactionProxy(context, this.groups)
    this.transactionalWrites = new TransactionalWrites(context, this.transactions)
    const { loop, router, codecs } = context
    const needsKeys = (id: number) => isCompacted(context.cluster.image().partitionById(id)?.topic.configs ?? {})
    this.packed = new PackedBatches(loop, router.waitingBudget, () => router.flushShards(), codecs, needsKeys)
  }

  /** Throws TOPIC_, GROUP_, TRANSACTIONAL_ID_ or CLUSTER_AUTHORIZATION_FAILED, and logs the refusal. */
  requireRight(requester: Requester, row: MessageRow, name?: string): void {
    const { principal } = requester
    if (this.context.authorize(principal, row.operation, row.resource, name)) return
    throw this.refused(requester, row, name ?? '', refusal(principal, row, name ?? ''))
  }

  /** Logs that a part of a request was refused, while the rest is carried out. */
  logRefusal(requester: Requester, row: MessageRow, name: string): void {
    this.refused(requester, row, name, refusal(requester.principal, row, name))
  }

  private refused(requester: Requester, row: MessageRow, name: string, error: StreamBusError): StreamBusError {
    const resource = row.resource === 'none' ? 'cluster' : row.resource
    const what = { operation: messageNameOf(row), resource, resourceName: name, details: {} } as const
    auditRefusal(this.context.audit, requester, what, error)
    return error
  }

  /**
   * The error for a partition that does not exist, and for one that the caller may not use. Both are the same, so that
   * callers can't find out which ids exist.
   */
  refusedPartition(
    caller: Requester,
    row: MessageRow,
    partitionId: number,
    place: PartitionPlace | undefined,
  ): StreamBusError {
    const image = this.context.cluster.image()
    // Another broker may have named it a moment before this one learns of it.
    if (image.cluster !== undefined && partitionId >= image.nextPartitionId) {
      return new StreamBusError('NOT_LEADER_OR_FOLLOWER', `this broker doesn't know partition id ${partitionId} yet`)
    }
    const { principal } = caller
    const mayUseOthers = this.context.authorize(principal, row.operation, row.resource, '')
    const error = mayUseOthers ? unknownPartition(partitionId) : partitionRefusal(principal, row, partitionId)
    const isUnknown = mayUseOthers && place === undefined
    return isUnknown ? error : this.refused(caller, row, place?.topic.name ?? '', error)
  }

  /** What changes a topic: asked for its right, refused while the broker stops, and written down. */
  administer<Result>(
    caller: Requester & Pick<Caller, 'inFlightRequests'>,
    operation: string,
    topic: string,
    details: Readonly<Record<string, unknown>>,
    act: () => Promise<Result>,
  ): Promise<Result> {
    return audited(this.context.audit, caller, { operation, resource: 'topic', resourceName: topic, details }, () => {
      this.requireRight(caller, rowOf(operation), topic)
      // Unlike SHUTTING_DOWN, this promises that nothing was done: the client may ask the next broker.
      if (this.context.isStopping() && this.context.cluster.leaders !== undefined) {
        throw new StreamBusError('NOT_CONTROLLER', 'this broker is shutting down')
      }
      this.refuseWhenStopping()
      this.refuseTooMany(caller)
      return act()
    })
  }

  /** Of what the caller may not see it is not said whether it exists. */
  topicNamed(caller: Requester, name: string): TopicImage {
    this.requireRight(caller, rowOf('DescribeTopic'), name)
    const topic = this.context.cluster.image().topicByName(name)
    if (topic !== undefined) return topic
    throw new StreamBusError('UNKNOWN_TOPIC_OR_PARTITION', `there is no topic "${name.slice(0, 300)}"`)
  }

  /** What an answer of a shard means, with the partition that it is about. */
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

  /** Why a shard refused a batch. `detail`: the number that came with its answer, or -1. */
  refusalOf(answer: number, partitionId: number, detail: number): StreamBusError {
    const code = errorCodeIn(answer)
    const problem = problemIn(answer)
    return problem === undefined
      ? this.errorOf(code, partitionId, refusalDetail(code, detail))
      : batchError(problem, `${this.placeName(partitionId)}: the batch`, detail)
  }

  placeOf(caller: Requester, row: MessageRow, partitionId: number): PartitionPlace {
    const { authorize, cluster } = this.context
    const place = cluster.image().partitionById(partitionId)
    if (place !== undefined && authorize(caller.principal, row.operation, row.resource, place.topic.name)) return place
    throw this.refusedPartition(caller, row, partitionId, place)
  }

  throttled(key: string, limit: number): StreamBusError {
    this.context.metrics.throttled()
    return new StreamBusError('THROTTLING_QUOTA_EXCEEDED', `more than ${key} (${limit}) is in flight`)
  }

  refuseTooMany(caller: Pick<Caller, 'inFlightRequests'>): void {
    const { maxInFlightRequestsPerConnection } = this.context.config
    if (caller.inFlightRequests < maxInFlightRequestsPerConnection) return
    throw this.throttled('maxInFlightRequestsPerConnection', maxInFlightRequestsPerConnection)
  }

  refuseWhenStopping(): void {
    if (this.context.isStopping()) throw stopping()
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

/** The guard of main, which also has what only StreamBus's own protocols offer. */
export class FrontEndServices extends BaseServices<OperationContext> {
  readonly lags: GroupLags = new GroupLags(this)
  readonly lagSampler: LagSampler = new LagSampler(this)
  readonly connections: ConnectionFinder = new ConnectionFinder(this)
  readonly keys = new KeyIndex(this)
  /** Of groups. As many wait as connections may have requests in flight. */
  readonly descriptions = new Searches(Number.POSITIVE_INFINITY)
  /** Of transactions. */
  readonly inspections = new Searches()
}
