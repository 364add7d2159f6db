/**
 * The checks that a request of any protocol passes before it runs, in order: authorization, write rules, capacity.
 * Authorization comes first, so that no error reveals a topic that the caller may not see.
 * Runs on: front-end threads. Touches: the audit log, counters.
 */
import { holdsStreams } from '#core/base/config/topic-kind.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { PartitionPlace, TopicImage } from '#core/cluster/metadata/metadata-image.js'
import type { ApiName } from '#core/wire/protocol/codecs.generated.js'
import type { StreamRight } from '#core/wire/protocol/ticket-claims.js'
import type { Requester } from '../auth/audit.js'
import { rowOf } from '../auth/authorize.js'
import type { Principal } from '../auth/principal.js'
import { batchTooLarge, isFarTooLarge } from '../requests/batch-size.js'
import type { Caller } from '../requests/caller.js'
import type { BaseOperationContext } from '../front-end-services.js'
import { nameOf, stopping } from '../requests/operation-texts.js'
import type { ProducedBatch } from '../shards/produce-target.js'
import type { StreamName } from '../streams/stream-types.js'
import { type AdmittedCaller, Capacity } from './capacity.js'
import { Rights } from './rights.js'
import { wholeBatch, type Write, type WriteRule, writeRules } from './write-rules.js'

const produceRow = rowOf('Produce')

export class Admission {
  readonly rights: Rights
  readonly capacity: Capacity
  private readonly context: BaseOperationContext
  /** Reused, so that a produced batch makes no object. */
  private produceWrite: { -readonly [Key in keyof Write]: Write[Key] } | undefined

  constructor(context: BaseOperationContext) {
    this.context = context
    this.rights = new Rights(context)
    this.capacity = new Capacity(context)
  }

  /**
   * Throws unless the request may proceed. Other protocols pass the equivalent native message. `name` is the name of
   * the topic, group or transactional id.
   */
  admit(caller: AdmittedCaller, message: ApiName, name?: string): void {
    this.rights.enforce(caller, rowOf(message), name)
    this.capacity.enforce(caller, message)
  }

  /** Like `admit`, for a request that names a partition by its id. */
  admitToPartition(caller: AdmittedCaller, message: ApiName, partitionId: number): PartitionPlace {
    const place = this.rights.requireForPartition(caller, rowOf(message), partitionId)
    if (message === 'DeleteRecords') {
      this.requireWritable({ kind: 'deleteRecords', topic: place.topic, principal: caller.principal })
    }
    this.capacity.enforce(caller, message)
    return place
  }

  /** Like `admit`, for a change to a topic's metadata. */
  admitTopicChange(caller: AdmittedCaller, message: ApiName, topic: string): void {
    this.rights.enforce(caller, rowOf(message), topic)
    // Unlike SHUTTING_DOWN, this promises that nothing was done: the client may ask the next broker.
    if (this.context.isStopping() && this.context.cluster.leaders !== undefined) {
      throw new StreamBusError('NOT_CONTROLLER', 'this broker is shutting down')
    }
    this.capacity.requireRunning()
    this.capacity.enforce(caller, message)
  }

  /** Like `admit`, for a stream. Returns the stream's topic if it exists. */
  admitToStream(requester: Requester, name: StreamName, right: StreamRight): TopicImage | undefined {
    this.rights.requireForStream(requester, name, right)
    this.capacity.requireRunning()
    const topic = this.context.cluster.image().topicByName(name.topic)
    if (right !== 'read') this.requireStreamWritable(topic, requester.principal)
    return topic
  }

  /** Returns why a produced batch is refused, or undefined. It allocates nothing for a batch that it admits. */
  produceRefusal(caller: Caller, batch: ProducedBatch): StreamBusError | undefined {
    const { cluster, config, router } = this.context
    const { partitionId, acks, length } = batch
    const image = cluster.image()
    const place = image.partitionById(partitionId)
    if (place === undefined || !this.rights.allows(caller, produceRow, place.topic.name)) {
      return this.rights.refusedPartition(caller, produceRow, partitionId, place)
    }
    const { topic } = place
    const write = this.reusedWrite(topic, caller.principal, batch)
    const error = this.ruleAgainst(write)?.error(write, image)
    // The batch would keep its whole frame in memory.
    write.batch = undefined
    if (error !== undefined) return error
    if (acks !== 1 && acks !== -1 && acks !== 0) {
      return new StreamBusError('INVALID_REQUIRED_ACKS', `acks is ${acks}; expected 0, 1 or -1`)
    }
    if (this.context.isStopping()) return stopping()
    if (isFarTooLarge(topic, length)) {
      return batchTooLarge({ config, shardCount: router.proxies.length, image }, topic, nameOf(place))
    }
    return this.capacity.batchRefusal(caller, length)
  }

  /**
   * Whether the caller may produce to the topic, whatever the batch holds. A yes may be remembered until the metadata
   * or the principal changes. It is no if a rule asks for the batch, so that such a rule sees each one.
   */
  admitsEveryBatch(caller: Requester, topic: TopicImage): boolean {
    let needsBatch = false
    const write: Write = {
      kind: 'produce',
      topic,
      principal: caller.principal,
      get batch() {
        needsBatch = true
        return wholeBatch(new Uint8Array(0))
      },
    }
    return this.rights.allows(caller, produceRow, topic.name) && this.ruleAgainst(write) === undefined && !needsBatch
  }

  /** Returns the first rule that refuses the write, or undefined. Check the right first. */
  ruleAgainst(write: Write): WriteRule | undefined {
    const image = this.context.cluster.image()
    for (const rule of writeRules) if (rule.refuses(write, this.context.authorize, image)) return rule
    return undefined
  }

  /** Throws the error of that rule. */
  requireWritable(write: Write): void {
    const rule = this.ruleAgainst(write)
    if (rule !== undefined) throw rule.error(write, this.context.cluster.image())
  }

  /** A topic that is missing or holds no streams is rejected later, with the same error for reads and writes. */
  requireStreamWritable(topic: TopicImage | undefined, principal: Principal | undefined): void {
    if (topic !== undefined && holdsStreams(topic.configs)) this.requireWritable({ kind: 'stream', topic, principal })
  }

  private reusedWrite(topic: TopicImage, principal: Principal, batch: ProducedBatch) {
    const write = (this.produceWrite ??= { kind: 'produce', topic, principal, batch })
    write.topic = topic
    write.principal = principal
    write.batch = batch
    return write
  }
}
