/**
 * Refuses a read, a write or any other request for lack of rights, and writes the refusal to the audit log.
 * ../auth/authorize.ts decides who has which right.
 * Runs on: front-end threads. Touches: the audit log.
 */
import { effectiveTopicConfig } from '#core/base/config/topic-config.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { PartitionPlace, TopicImage } from '#core/cluster/metadata/metadata-image.js'
import type { MessageRow } from '#core/wire/protocol/message-table.js'
import type { StreamRight } from '#core/wire/protocol/ticket-claims.js'
import { auditRefusal, type Requester } from '../auth/audit.js'
import {
  mayUseStream,
  messageNameOf,
  partitionRefusal,
  refusal,
  remedyFor,
  rowOf,
  topicConfigsRow,
} from '../auth/authorize.js'
import { nobody, type Operation, topicOperationOf } from '../auth/principal.js'
import type { BaseOperationContext } from '../front-end-services.js'
import { unknownPartition } from '../requests/operation-texts.js'
import { invalid, quoted } from '../streams/stream-errors.js'
import type { StreamName } from '../streams/stream-types.js'

const deleteTopicRow = rowOf('DeleteTopic')
const streamOperations: Readonly<Record<StreamRight, string>> = {
  read: 'ReadStream',
  append: 'AppendToStream',
  create: 'CreateStream',
  delete: 'DeleteStream',
}
/** Browsers and proxies resolve such segments, so the stream that was checked might not be the one that was meant. */
const dotSegment = /(^|[/\\])\.\.?($|[/\\])/

export class Rights {
  private readonly context: BaseOperationContext

  constructor(context: BaseOperationContext) {
    this.context = context
  }

  /** Logs nothing. `row` is the message whose right is needed. */
  allows({ principal }: Requester, row: MessageRow, name?: string): boolean {
    if (this.context.authorize(principal, row.operation, row.resource, name)) return true
    // As in Kafka, an ACL for deleting on the cluster allows deleting any topic, but not its records alone.
    return row === deleteTopicRow && principal.acls.length > 0 && principal.mayAdminister('delete')
  }

  /** For a change that has waited: a closed connection keeps its principal, even if that was revoked. */
  current(requester: Requester): Requester {
    const principal = this.context.authenticator.again(requester.principal) ?? nobody
    return principal === requester.principal ? requester : { principal, remoteAddress: requester.remoteAddress }
  }

  /** Returns the topic's settings, or none if the caller may not see them. */
  visibleConfigs(requester: Requester, { name, configs }: TopicImage): Readonly<Record<string, string>> {
    if (!this.allows(requester, topicConfigsRow, name)) return {}
    const codec = configs['compression.type']
    return { ...effectiveTopicConfig(configs), ...(codec !== undefined && { 'compression.type': codec }) }
  }

  /** Throws TOPIC_, GROUP_, TRANSACTIONAL_ID_ or CLUSTER_AUTHORIZATION_FAILED. */
  enforce(requester: Requester, row: MessageRow, name?: string): void {
    if (!this.allows(requester, row, name)) throw this.logRefusal(requester, row, name ?? '')
  }

  /** The same for reading or changing users, ACLs or quotas, which no role but `admin` allows. `action` is logged. */
  requireToAdminister(requester: Requester, operation: Operation, action: string): void {
    const { principal } = requester
    if (this.context.authorize(principal, operation, 'cluster') && principal.mayAdminister(operation)) return
    const error = refusal(principal, { operation, resource: 'cluster' }, '')
    auditRefusal(
      this.context.audit,
      requester,
      { operation: action, resource: 'cluster', resourceName: '', details: {} },
      error,
    )
    throw error
  }

  /** The same for a partition's topic. It also throws if the partition doesn't exist. */
  requireForPartition(requester: Requester, row: MessageRow, partitionId: number): PartitionPlace {
    const place = this.context.cluster.image().partitionById(partitionId)
    if (place !== undefined && this.allows(requester, row, place.topic.name)) return place
    throw this.refusedPartition(requester, row, partitionId, place)
  }

  /** Throws TOPIC_AUTHORIZATION_FAILED, or INVALID_REQUEST for a path that can't be checked. */
  requireForStream(requester: Requester, { topic, path }: StreamName, right: StreamRight): void {
    const { principal } = requester
    if (dotSegment.test(path)) throw invalid(`the path ${quoted(path)} has a "." or ".." segment`, 'Leave it out.')
    if (mayUseStream(principal, topic, path, right, this.context.authorize)) return
    const wish = `${right === 'append' ? 'append to' : right} stream ${quoted(path)} in topic ${quoted(topic)}`
    const message = `${principal.describe()} has no permission to ${wish}`
    const remedy =
      principal.ticket === undefined
        ? remedyFor(principal, { operation: topicOperationOf(right), resource: 'topic' }, topic)
        : 'Check the path, or sign a ticket that allows this.'
    const error = new StreamBusError('TOPIC_AUTHORIZATION_FAILED', message, { remedy })
    const what = { operation: streamOperations[right], resource: 'topic', resourceName: topic, details: {} } as const
    auditRefusal(this.context.audit, requester, what, error)
    throw error
  }

  /** Logs the refusal and returns its error. A request that continues without the refused part calls this directly. */
  logRefusal(requester: Requester, row: MessageRow, name: string): StreamBusError {
    return this.logged(requester, row, name, refusal(requester.principal, row, name))
  }

  /**
   * Returns the error for a partition that does not exist, or that the caller may not use. Both are the same, so that
   * callers can't find out which ids exist.
   */
  refusedPartition(
    requester: Requester,
    row: MessageRow,
    partitionId: number,
    place: PartitionPlace | undefined,
  ): StreamBusError {
    const image = this.context.cluster.image()
    // Another broker may have named it a moment before this one learns of it.
    if (image.cluster !== undefined && partitionId >= image.nextPartitionId) {
      return new StreamBusError('NOT_LEADER_OR_FOLLOWER', `this broker doesn't know partition id ${partitionId} yet`)
    }
    const mayUseOthers = this.allows(requester, row, '')
    const error = mayUseOthers ? unknownPartition(partitionId) : partitionRefusal(requester.principal, row, partitionId)
    const isUnknown = mayUseOthers && place === undefined
    return isUnknown ? error : this.logged(requester, row, place?.topic.name ?? '', error)
  }

  private logged(requester: Requester, row: MessageRow, name: string, error: StreamBusError): StreamBusError {
    const resource = row.resource === 'none' ? 'cluster' : row.resource
    const what = { operation: messageNameOf(row), resource, resourceName: name, details: {} } as const
    auditRefusal(this.context.audit, requester, what, error)
    return error
  }
}
