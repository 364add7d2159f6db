/**
 * The metadata state machine: it takes committed commands and produces results and image changes. The same commands
 * give the same results and the same bytes on every broker.
 * Runs on: the metadata worker, the simulator. Touches: its image.
 */
import { applyPlacement } from '../placement/apply-placement.js'
import { whyNotAssignable } from '../placement/assignments.js'
import { checkTopicCopies, checkCopies } from '../placement/copy-rules.js'
import { type NewPartitions, placeTopic } from '../placement/place-topic.js'
import { checkCompactionLags, isTiered } from '#core/base/config/topic-config.js'
import { checkDelays } from '#core/base/config/topic-delays.js'
import { checkTopicKind } from '#core/base/config/topic-kind.js'
import { checkTiering } from '#core/base/config/topic-tiering.js'
import { assert } from '#core/base/errors/assert.js'
import { type ErrorName, errorTable } from '#core/base/errors/error-table.js'
import { internalTopicRefusal, isAuditTopic, missingTopic } from './internal-topics.js'
import { type ReasonFields, reasonFieldsOf, withReason } from '#core/base/errors/error-reasons.js'
import { messageWithRemedy, StreamBusError } from '#core/base/errors/streambus-error.js'
import type { Uuid } from '#core/base/bytes/uuid.js'
import {
  type AddPartitions,
  type AllocateProducerIds,
  type AlterTopicConfig,
  type CreateInternalTopic,
  type CreateTopic,
  type DeleteTopic,
  type ForgetDeletedTopics,
  type MetadataCommand,
  parseCommand,
  type RegisterBroker,
} from './metadata-command.js'
import { archiveChangeOf, checkRegion, type OfArchivist } from './archive-commands.js'
import { isAuditRetentionChange } from './audit-retention.js'
import { brokerChangeOf } from './broker-commands.js'
import type { MetadataChange } from './metadata-change.js'
import type { MetadataImage, PartitionImage, TopicImage } from './metadata-image.js'
import { effectiveChanges } from './row-commands.js'
import { growthOf } from './topic-growth.js'
import { collisionKeyOf } from './topic-name.js'

export type CommandValue =
  | { readonly brokerId: number }
  | { readonly topicId: Uuid; readonly name: string }
  /** A block of producer ids, half open. */
  | { readonly start: number; readonly end: number }
  /** The number of deleted topics whose ids were dropped. */
  | { readonly forgottenTopics: number }
  | { readonly placementVersion: number }
  | { readonly archiveVersion: number }
  /** An image of this version or later has the changed rows. */
  | { readonly rowsVersion: number }

export type CommandResult =
  | { readonly ok: true; readonly value: CommandValue }
  | ({ readonly ok: false; readonly error: ErrorName; readonly code: number; readonly message: string } & ReasonFields)

const partitionIdLimit = 2 ** 32

export class MetadataState {
  /** Updated in place by each command that changes anything. */
  readonly image: MetadataImage
  private readonly nameByCollisionKey: Map<string, string>
  private changes: MetadataChange[] = []

  /** Continues from an empty image or from a snapshot's. The state machine takes ownership of it. */
  constructor(image: MetadataImage) {
    this.image = image
    this.nameByCollisionKey = new Map(image.topics.map(({ name }) => [collisionKeyOf(name), name]))
  }

  /** What changed since the last call. */
  takeChanges(): readonly MetadataChange[] {
    const { changes } = this
    this.changes = []
    return changes
  }

  /**
   * Applies one committed command. `index` is its raft log index, which becomes the version of its change. Throws
   * UNSUPPORTED_VERSION for a command from a newer release, because this node must stop rather than diverge.
   */
  apply(command: Uint8Array, index: number): CommandResult {
    assert(index > this.image.version, 'a command is applied a second time')
    try {
      return { ok: true, value: this.execute(parseCommand(command), index) }
    } catch (error) {
      if (!StreamBusError.is(error) || error.name === 'UNSUPPORTED_VERSION') throw error
      const [name, message] = [error.name, messageWithRemedy(error)]
      return { ok: false, error: name, code: errorTable[name].code, message, ...reasonFieldsOf(error) }
    }
  }

  private execute(command: MetadataCommand, index: number): CommandValue {
    checkRegion(this.image, command)
    switch (command.type) {
      case 'noteArchive':
      case 'markTopic':
      case 'moveArchiveStarts':
        this.change(index, archiveChangeOf(this.image, command))
        return { archiveVersion: index }
      case 'changeRows': {
        const rows = effectiveChanges(this.image.rows, command.changes)
        if (rows.length > 0) this.change(index, { rows })
        return { rowsVersion: this.image.version }
      }
      case 'registerBroker':
        return this.registerBroker(command, index)
      case 'joinBroker':
      case 'renewBroker':
      case 'removeBroker':
        this.change(index, brokerChangeOf(this.image, command, index))
        return { brokerId: command.brokerId }
      case 'createTopic':
      case 'createInternalTopic':
        return this.createTopic(command, index)
      case 'deleteTopic':
        return this.deleteTopic(command, index)
      case 'alterTopicConfig':
        return this.alterTopicConfig(command, index)
      case 'addPartitions':
        return this.addPartitions(command, index)
      case 'allocateProducerIds':
        return this.allocateProducerIds(command, index)
      case 'forgetDeletedTopics':
        return this.forgetDeletedTopics(command, index)
      case 'useQueues':
        return this.useQueues(index)
      case 'changePlacement':
      case 'drainBroker':
      case 'endDrain':
      case 'rebalance':
      case 'wantCopies':
      case 'assignPartitions':
      case 'unassignPartitions':
        this.change(index, applyPlacement(this.image, command, index))
        return { placementVersion: index }
    }
  }

  private registerBroker({ brokerId, host, port, incarnation }: RegisterBroker, index: number): CommandValue {
    const known = this.image.brokerById(brokerId)
    if (known?.host !== host || known.port !== port || known.incarnation !== incarnation) {
      this.change(index, { broker: { brokerId, host, port, incarnation } })
    }
    return { brokerId }
  }

  private createTopic(command: CreateTopic | CreateInternalTopic, index: number): CommandValue {
    const { name, topicId, configs } = command
    this.refuseTakenName(name)
    if (this.image.topicById(topicId) !== undefined || this.image.isDeleted(topicId)) {
      throw new StreamBusError('INVALID_REQUEST', `topic ${name}: the id ${topicId} was given to a topic before`)
    }
    const { partitions, ...placed } = this.newPartitions(name, command, index)
    checkTopicKind(name, configs)
    checkDelays(name, configs)
    checkTiering(name, configs)
    checkCopies(command, this.image.cluster === undefined ? 1 : command.replicationFactor)
    checkCompactionLags(configs)
    const mark = command.type === 'createInternalTopic' ? { isInternal: true } : {}
    const topic = { topicId, name, configs, partitions, ...mark, ...(command.archive && { archive: command.archive }) }
    this.nameByCollisionKey.set(collisionKeyOf(name), name)
    this.change(index, { topic, ...placed })
    return { topicId, name }
  }

  private addPartitions(command: AddPartitions, index: number): CommandValue {
    const growth = growthOf(this.image, command)
    const { topic } = growth
    const { partitions, ...placed } = this.newPartitions(topic.name, { ...command, ...growth }, index)
    if (command.assignment !== undefined) checkCopies(topic, growth.replicationFactor)
    const added = partitions.map((row) => ({ ...row, partition: topic.partitions.length + row.partition }))
    this.change(index, { topic: { ...topic, partitions: [...topic.partitions, ...added] }, ...placed })
    return { topicId: topic.topicId, name: topic.name }
  }

  /** Numbers the new partitions from 0. Doesn't change the image. */
  private newPartitions(name: string, wanted: NewPartitions, index: number) {
    if (wanted.replicationFactor < 1 || wanted.replicationFactor > this.image.brokers.length) {
      throw new StreamBusError(
        'INVALID_REPLICATION_FACTOR',
        `topic ${name}: replication factor ${wanted.replicationFactor}, but the number of brokers is ` +
          `${this.image.brokers.length}`,
      )
    }
    const nextPartitionId = this.image.nextPartitionId + wanted.partitions
    if (wanted.partitions < 1 || nextPartitionId > partitionIdLimit) {
      throw new StreamBusError('INVALID_PARTITIONS', `topic ${name}: ${wanted.partitions} partitions can't be numbered`)
    }
    this.checkAssignment(name, wanted)
    if (this.image.cluster === undefined) return { nextPartitionId, partitions: this.placePartitions(wanted) }
    return { nextPartitionId, ...placeTopic(this.image, wanted, index) }
  }

  private checkAssignment(name: string, { assignment, partitions, replicationFactor }: NewPartitions): void {
    if (assignment === undefined) return
    const fits = assignment.length === partitions && assignment.every(({ length }) => length === replicationFactor)
    const problem = fits
      ? assignment.map((brokerIds) => whyNotAssignable(this.image, brokerIds)).find((why) => why !== undefined)
      : `the assignment must have ${partitions} partitions with ${replicationFactor} brokers each`
    if (problem !== undefined) throw new StreamBusError('INVALID_REQUEST', `topic ${name}: ${problem}`)
  }

  private refuseTakenName(name: string): void {
    const taken = this.nameByCollisionKey.get(collisionKeyOf(name))
    if (taken === undefined) return
    if (taken === name) throw new StreamBusError('TOPIC_ALREADY_EXISTS', `topic ${name} exists`)
    const what = `topic ${name} collides with ${taken}: "." and "_" count as the same character`
    throw withReason(new StreamBusError('TOPIC_ALREADY_EXISTS', what), { reason: 'NAME_COLLISION', subject: taken })
  }

  /** Assigns leaders to the brokers round-robin, and each partition's other copies to the brokers that follow. */
  private placePartitions({ partitions, replicationFactor }: NewPartitions): PartitionImage[] {
    const brokerIds = this.image.brokers.map(({ brokerId }) => brokerId)
    return Array.from({ length: partitions }, (_, partition) => {
      const partitionId = this.image.nextPartitionId + partition
      const replicas = Array.from(
        { length: replicationFactor },
        (_copy, copy) => brokerIds[(partitionId + copy) % brokerIds.length]!,
      )
      return { partition, partitionId, leader: replicas[0]!, leaderEpoch: 0, replicas, isr: replicas }
    })
  }

  private deleteTopic(command: DeleteTopic, index: number): CommandValue {
    const { topicId, name } = this.findTopic(command)
    this.nameByCollisionKey.delete(collisionKeyOf(name))
    this.change(index, { deletedTopic: topicId })
    return { topicId, name }
  }

  private alterTopicConfig(command: AlterTopicConfig & OfArchivist, index: number): CommandValue {
    const topic = this.findTopic(command)
    const merged = Object.entries({ ...topic.configs, ...command.configs }).filter(([, text]) => text !== '')
    const configs = Object.fromEntries(merged)
    checkTopicKind(topic.name, configs, topic.configs)
    // A standby follows a change that its primary has checked.
    const before = command.archiveRevision === undefined ? topic.configs : configs
    checkDelays(topic.name, configs, before)
    checkTiering(topic.name, configs, before)
    checkCompactionLags(configs)
    checkTopicCopies(this.image, { ...topic, configs })
    if (JSON.stringify(configs) !== JSON.stringify(topic.configs)) {
      const untiered = topic.archive && !isTiered(configs) && { archive: { ...topic.archive, starts: undefined } }
      this.change(index, { topic: { ...topic, configs, ...untiered } })
    }
    return { topicId: topic.topicId, name: topic.name }
  }

  private findTopic(command: DeleteTopic | AlterTopicConfig): TopicImage {
    const { name, topicId, type } = command
    const topic = topicId === undefined ? this.image.topicByName(name ?? '') : this.image.topicById(topicId)
    if (topic !== undefined && (name === undefined || topic.name === name)) {
      if (topic.isInternal !== true || (isAuditTopic(topic) && isAuditRetentionChange(command))) return topic
      throw internalTopicRefusal(`${type}: topic ${topic.name} belongs to the broker`)
    }
    if (topicId !== undefined) {
      const called = name === undefined ? '' : ` called ${name}`
      throw new StreamBusError('UNKNOWN_TOPIC_ID', `${type}: there is no topic with the id ${topicId}${called}`)
    }
    throw missingTopic(name ?? '', `${type}: there is no topic ${name ?? ''}`)
  }

  private useQueues(index: number): CommandValue {
    const name = '__consumer_offsets'
    const topic = this.image.topicByName(name)
    if (topic?.isInternal !== true) throw missingTopic(name, `useQueues: the broker has no topic ${name} yet`)
    if (topic.hasQueues !== true) this.change(index, { topic: { ...topic, hasQueues: true } })
    return { topicId: topic.topicId, name }
  }

  private allocateProducerIds({ brokerId, count }: AllocateProducerIds, index: number): CommandValue {
    if (this.image.brokerById(brokerId) === undefined) {
      throw new StreamBusError('INVALID_REQUEST', `allocateProducerIds: broker ${brokerId} is not registered`)
    }
    const start = this.image.nextProducerId
    if (count < 1 || !Number.isSafeInteger(start + count)) {
      throw new StreamBusError('INVALID_REQUEST', `allocateProducerIds: ${count} ids can't follow ${start}`)
    }
    this.change(index, { nextProducerId: start + count })
    return { start, end: start + count }
  }

  private forgetDeletedTopics({ brokerId, imageVersion }: ForgetDeletedTopics, index: number): CommandValue {
    if (this.image.brokerById(brokerId) === undefined) {
      throw new StreamBusError('INVALID_REQUEST', `forgetDeletedTopics: broker ${brokerId} is not registered`)
    }
    if (this.image.brokers.length > 1) {
      throw new StreamBusError(
        'INVALID_REQUEST',
        `forgetDeletedTopics: broker ${brokerId} can't speak for all ${this.image.brokers.length} brokers`,
      )
    }
    const forgottenTopics = this.image.deletedTopics.filter(({ version }) => version <= imageVersion).length
    if (forgottenTopics > 0) this.change(index, { forgottenVersion: imageVersion })
    return { forgottenTopics }
  }

  private change(index: number, what: Omit<MetadataChange, 'previousVersion' | 'version'>): void {
    const change = { previousVersion: this.image.version, version: index, ...what }
    this.image.apply(change)
    this.changes.push(change)
  }
}
