/**
 * The console's requests to the broker, beyond those that every client has.
 * Runs on: browsers. Touches: the broker.
 */
import type { ByteReader } from '#core/base/bytes/byte-reader.js'
import type { ByteWriter } from '#core/base/bytes/byte-writer.js'
import {
  Api,
  type ConnectionFramesPush,
  type DescribeConnectionResponse,
  type DescribeSessionResponse,
  type GetBrokerFiguresResponse,
  type GetHistoryResponse,
  type GroupLagResponse,
  type GroupLagsRequest,
  type GroupLagsResponse,
  type ListGroupsRequest,
  type ListGroupsResponse,
  type ListKeysRequest,
  type ListQueuesRequest,
  readListQueuesResponse,
  writeListQueuesRequest,
  type ListKeysResponse,
  readListKeysResponse,
  writeListKeysRequest,
  type OffsetToCommit,
  readCommitOffsetsResponse,
  readDescribeGroupResponse,
  readGroupLagResponse,
  readGroupLagsResponse,
  readListGroupsResponse,
  writeCommitOffsetsRequest,
  writeDeleteGroupRequest,
  writeDescribeGroupRequest,
  writeGroupLagRequest,
  writeGroupLagsRequest,
  writeListGroupsRequest,
  type ListTopicsResponse,
  readConnectionFramesPush,
  readDescribeConnectionResponse,
  readDescribeSessionResponse,
  readGetBrokerFiguresResponse,
  readGetHistoryResponse,
  readListTopicsResponse,
  writeAttachConnectionRequest,
  writeCloseConnectionRequest,
  writeDescribeConnectionRequest,
  writeGetHistoryRequest,
  writeListTopicsRequest,
} from '#core/wire/protocol/codecs.generated.js'
import type { QueueSummary } from '#core/wire/protocol/queue-documents.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { Client } from '#src/client/exports.js'
import type { ConnectionUser } from '#src/client/connection.js'
import { fetchOffsets } from '#src/client/processing/group-calls.js'
import { stopReasonOf } from '#src/client/processing/offset-metadata.js'
import { hourMs, spanAt } from './span.js'

/** Sends a request. Read-only requests are resent after a lost connection. */
export function ask<Response>(
  client: Client,
  api: number,
  write: (writer: ByteWriter) => void,
  read: (reader: ByteReader) => Response,
  signal?: AbortSignal,
): Promise<Response> {
  return client.connection.request({ api, write, read, isRepeatable: true }, { signal })
}

export function describeConnection(
  client: Client,
  connectionId: number,
  signal: AbortSignal,
): Promise<DescribeConnectionResponse> {
  const write = (writer: ByteWriter) => writeDescribeConnectionRequest(writer, { connectionId })
  return ask(client, Api.DescribeConnection, write, readDescribeConnectionResponse, signal)
}

/** The connection's client reconnects automatically. */
export function closeConnection(client: Client, connectionId: number): Promise<unknown> {
  const write = (writer: ByteWriter) => writeCloseConnectionRequest(writer, { connectionId })
  return ask(client, Api.CloseConnection, write, () => {})
}

/** Watches a connection's frames until the signal aborts. Rejects if the broker refuses to attach. */
export async function watchFrames(
  client: Client,
  connectionId: number,
  take: (push: ConnectionFramesPush) => void,
  signal: AbortSignal,
): Promise<void> {
  const { connection } = client
  const attach = (id: number) => {
    const write = (writer: ByteWriter) => writeAttachConnectionRequest(writer, { connectionId: id })
    return ask(client, Api.AttachConnection, write, () => {})
  }
  const user: ConnectionUser = {
    // The broker dropped the attachment along with the previous connection.
    ready: () => void attach(connectionId).catch(() => {}),
    lost: () => {},
    refused: () => {},
    tick: () => {},
    pushed: (api, body) => {
      if (api !== Api.ConnectionFrames) return
      const push = readConnectionFramesPush(body)
      if (push.connectionId === connectionId) take(push)
    },
  }
  connection.addUser(user)
  signal.addEventListener('abort', () => {
    connection.removeUser(user)
    attach(0).catch(() => {})
  })
  await attach(connectionId)
}

export function listKeys(client: Client, query: ListKeysRequest, signal: AbortSignal): Promise<ListKeysResponse> {
  return ask(client, Api.ListKeys, (writer) => writeListKeysRequest(writer, query), readListKeysResponse, signal)
}

export function listGroups(client: Client, query: ListGroupsRequest, signal: AbortSignal): Promise<ListGroupsResponse> {
  return ask(client, Api.ListGroups, (writer) => writeListGroupsRequest(writer, query), readListGroupsResponse, signal)
}

export async function groupNames(client: Client, prefix: string, signal: AbortSignal): Promise<string[]> {
  const names: string[] = []
  let after = ''
  do {
    const page = await listGroups(client, { prefix, after, limit: 0 }, signal)
    names.push(...page.groups.map(({ group }) => group))
    after = page.next
  } while (after !== '')
  return names
}

export interface QueuePage {
  readonly queues: readonly QueueSummary[]
  /** Empty if there are no more. */
  readonly next: string
}

export async function listQueues(client: Client, query: ListQueuesRequest, signal: AbortSignal): Promise<QueuePage> {
  const write = (writer: ByteWriter) => writeListQueuesRequest(writer, query)
  const read = (reader: ByteReader) => new TextDecoder().decode(readListQueuesResponse(reader).json)
  return JSON.parse(await ask(client, Api.ListQueues, write, read, signal)) as QueuePage
}

export function groupLag(client: Client, group: string, signal: AbortSignal): Promise<GroupLagResponse> {
  return ask(client, Api.GroupLag, (writer) => writeGroupLagRequest(writer, { group }), readGroupLagResponse, signal)
}

/** The groups that are furthest behind, as of some seconds ago. */
export function groupLags(client: Client, query: GroupLagsRequest, signal: AbortSignal): Promise<GroupLagsResponse> {
  return ask(client, Api.GroupLags, (writer) => writeGroupLagsRequest(writer, query), readGroupLagsResponse, signal)
}

/** A member in the document of DescribeGroup. */
export interface GroupMember {
  readonly protocol: string
  readonly memberId: string
  readonly instanceId: string
  readonly clientName: string
  readonly address: string
  /** The time since the member's program last made progress, or 0 if it is waiting for records. */
  readonly idleMs: number
  readonly heartbeatAgoMs: number
}

export interface GroupDescription {
  readonly state: string
  readonly emptySinceMs: number
  readonly members: readonly GroupMember[]
}

export async function describeGroup(client: Client, group: string, signal: AbortSignal): Promise<GroupDescription> {
  const write = (writer: ByteWriter) => writeDescribeGroupRequest(writer, { group })
  const read = (reader: ByteReader) => new TextDecoder().decode(readDescribeGroupResponse(reader).json)
  return JSON.parse(await ask(client, Api.DescribeGroup, write, read, signal)) as GroupDescription
}

/** A partition whose next record has failed for good. */
export interface StoppedPartition {
  readonly topicId: string
  readonly partition: number
  readonly offset: number
  readonly reason: string
}

export async function stoppedPartitions(
  client: Client,
  group: string,
  signal: AbortSignal,
): Promise<readonly StoppedPartition[]> {
  const { offsets } = await client.connection.request(fetchOffsets({ group, topicIds: [] }), { signal })
  return offsets.flatMap(({ topicId, partition, offset, metadata }) => {
    const reason = stopReasonOf(metadata)
    return reason === undefined ? [] : [{ topicId, partition, offset, reason }]
  })
}

/** Works only while the group has no members. */
export async function resetGroup(
  client: Client,
  group: string,
  offsets: readonly OffsetToCommit[],
  signal: AbortSignal,
): Promise<void> {
  const request = { group, memberId: '', memberEpoch: -1, offsets }
  const write = (writer: ByteWriter) => writeCommitOffsetsRequest(writer, request)
  const { problems } = await ask(client, Api.CommitOffsets, write, readCommitOffsetsResponse, signal)
  const [problem] = problems
  if (problem !== undefined) throw StreamBusError.fromCode(problem.code, problem.message)
}

export function deleteGroup(client: Client, group: string, signal: AbortSignal): Promise<unknown> {
  return ask(
    client,
    Api.DeleteGroup,
    (writer) => writeDeleteGroupRequest(writer, { group }),
    () => {},
    signal,
  )
}

export function describeSession(client: Client): Promise<DescribeSessionResponse> {
  return ask(client, Api.DescribeSession, () => {}, readDescribeSessionResponse)
}

export function getHistory(client: Client, sinceMs: number, signal: AbortSignal): Promise<GetHistoryResponse> {
  return ask(
    client,
    Api.GetHistory,
    (writer) => writeGetHistoryRequest(writer, { sinceMs }),
    readGetHistoryResponse,
    signal,
  )
}

export function getBrokerFigures(client: Client, signal: AbortSignal): Promise<GetBrokerFiguresResponse> {
  return ask(client, Api.GetBrokerFigures, () => {}, readGetBrokerFiguresResponse, signal)
}

export const topicSorts = ['name', 'written', 'read', 'size', 'records', 'partitions', 'expires'] as const
export type TopicSort = (typeof topicSorts)[number]

export interface TopicQuery {
  readonly query: string
  readonly sort: TopicSort
  readonly skip: number
  readonly limit: number
}

/**
 * The sparkline points cover the same time as the tape: one per sample at first, and one per minute once the span is
 * longer.
 */
export async function listTopics(client: Client, query: TopicQuery, signal: AbortSignal): Promise<ListTopicsResponse> {
  const share = spanAt(Date.now()) / hourMs
  const request = { ...query, internal: false, points: share < 1 / 3 ? 180 : 60 }
  const write = (writer: ByteWriter) => writeListTopicsRequest(writer, request)
  const list = await ask(client, Api.ListTopics, write, readListTopicsResponse, signal)
  const shown = Math.round(request.points * share)
  return { ...list, items: list.items.map((item) => ({ ...item, writtenPoints: item.writtenPoints.slice(-shown) })) }
}
