/**
 * Administers consumer groups: lists, describes, resets and deletes them, and watches their lag.
 * Runs on: main thread of clients, browsers. Touches: the connection.
 */
import { LagTrack, lagSentence, readingOf } from '#core/client/lag-track.js'
import { missingText, totalLagOf } from '#core/client/missing-partitions.js'
import type { DescribeOptions } from '../admin-types.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import {
  Api,
  type GroupInfo,
  type OffsetToCommit,
  type PartitionLag,
  type PartitionProblem,
  readDeleteGroupResponse,
  readDeleteOffsetsResponse,
  readDescribeGroupResponse,
  readGroupLagResponse,
  readListGroupsResponse,
  type TopicInfo,
  writeDeleteGroupRequest,
  writeDeleteOffsetsRequest,
  writeDescribeGroupRequest,
  writeGroupLagRequest,
  writeListGroupsRequest,
} from '#core/wire/protocol/codecs.generated.js'
import type { OptionNames } from '../check-options.js'
import type { CallOptions, Connection } from '../connection.js'
import type {
  GroupDescription,
  GroupLag,
  GroupMemberDescription,
  ListGroupsOptions,
  OffsetReset,
  ResetOffsetsOptions,
  WatchLagOptions,
} from '../group-types.js'
import { specialTimestamps, type StartPoint } from '../start-point.js'
import { listOffsetsCall, type Topics, unknownPartition } from '../topics.js'
import { delay } from '../waiter.js'
import { call } from '../call.js'
import { commitOffsets, fetchOffsets } from './group-calls.js'
import { stopReasonOf } from './offset-metadata.js'

const listGroups = call(Api.ListGroups, writeListGroupsRequest, readListGroupsResponse)
const describeGroup = call(Api.DescribeGroup, writeDescribeGroupRequest, readDescribeGroupResponse)
const groupLag = call(Api.GroupLag, writeGroupLagRequest, readGroupLagResponse)
const deleteOffsets = call(Api.DeleteOffsets, writeDeleteOffsetsRequest, readDeleteOffsetsResponse)
const deleteGroup = call(Api.DeleteGroup, writeDeleteGroupRequest, readDeleteGroupResponse)

const listNames: OptionNames<ListGroupsOptions> = { signal: 1, prefix: 1 }
const watchNames: OptionNames<WatchLagOptions> = { partial: 1, signal: 1, intervalMs: 1 }
const resetNames: OptionNames<ResetOffsetsOptions> = { signal: 1, topic: 1, partitions: 1, dryRun: 1 }

/** The part of the DescribeGroup document that this file uses. */
interface Document {
  readonly kind: GroupDescription['kind']
  readonly state: GroupDescription['state']
  readonly members: readonly (Omit<GroupMemberDescription, 'partitions' | 'busyMs'> & {
    readonly idleMs: number
    readonly assigned: readonly { readonly topic: string; readonly partitions: readonly number[] }[]
  })[]
}

export class GroupAdmin {
  private readonly connection: Connection
  private readonly topics: Topics

  constructor(connection: Connection, topics: Topics) {
    this.connection = connection
    this.topics = topics
  }

  async list(options: ListGroupsOptions): Promise<readonly GroupInfo[]> {
    this.connection.checkOptions('listGroups()', options, listNames)
    const { prefix = '', signal } = options
    const found: GroupInfo[] = []
    for (let after = ''; ;) {
      const { groups, next } = await this.connection.request(listGroups({ prefix, after, limit: 0 }), { signal })
      found.push(...groups)
      if (next === '') return found
      after = next
    }
  }

  async describe(group: string, options: DescribeOptions): Promise<GroupDescription> {
    this.connection.checkOptions('describeGroup()', options, { signal: 1, partial: 1 })
    const { signal } = options
    const [document, partitions, { offsets }] = await Promise.all([
      this.connection.request(describeGroup({ group }), { signal }),
      this.lag(group, options),
      this.connection.request(fetchOffsets({ group, topicIds: [] }), { signal }),
    ])
    const { kind, state, members } = JSON.parse(new TextDecoder().decode(document.json)) as Document
    const reasons = new Map(
      offsets.map(({ topicId, partition, metadata }) => [`${topicId} ${partition}`, stopReasonOf(metadata)]),
    )
    return {
      group,
      kind,
      state,
      members: members.map(memberOf),
      partitions: partitions.map((one) => ({ ...one, stopped: reasons.get(`${one.topicId} ${one.partition}`) })),
      ...totalLagOf(partitions),
    }
  }

  private async lag(group: string, { signal, partial }: DescribeOptions): Promise<readonly PartitionLag[]> {
    const api = partial ? Api.PartialGroupLag : Api.GroupLag
    return (await this.connection.request({ ...groupLag({ group }), api }, { signal })).partitions
  }

  async *watch(group: string, options: WatchLagOptions): AsyncGenerator<GroupLag, void, undefined> {
    this.connection.checkOptions('watchLag()', options, watchNames)
    const { intervalMs = 1000, signal } = options
    if (!(intervalMs >= 100)) {
      throw new StreamBusError('USAGE', `watchLag(): intervalMs is ${intervalMs}; expected at least 100`)
    }
    const track = new LagTrack()
    for (;;) {
      const dueMs = Date.now() + intervalMs
      const partitions = await this.lag(group, options)
      const timeMs = Date.now()
      yield lagOf(track, partitions, timeMs)
      await delay(Math.max(0, dueMs - Date.now()), signal)
    }
  }

  async reset(group: string, to: StartPoint, options: ResetOffsetsOptions): Promise<readonly OffsetReset[]> {
    this.connection.checkOptions('resetOffsets()', options, resetNames)
    this.topics.startPoints.check(to)
    const { topic, partitions, dryRun = false, signal } = options
    const { offsets: committed } = await this.connection.request(fetchOffsets({ group, topicIds: [] }), { signal })
    const names = topic === undefined ? await this.topicsOf(group, { signal }) : [topic]
    const infos = await Promise.all(names.map((name) => this.topics.refresh(name)))
    const resets = await Promise.all(infos.map((info) => this.resetsOf(info, to, partitions, { signal })))
    const found = resets.flat().map(({ topicId, ...reset }) => {
      const known = committed.find((one) => one.topicId === topicId && one.partition === reset.partition)
      return { topicId, reset: { ...reset, before: known?.offset ?? -1 } }
    })
    if (!dryRun && found.length > 0) {
      const offsets = found.map(({ topicId, reset: { partition, offset } }): OffsetToCommit => {
        return { topicId, partition, offset, leaderEpoch: -1, metadata: '' }
      })
      const request = commitOffsets({ group, memberId: '', memberEpoch: -1, offsets })
      throwFirst((await this.connection.request(request, { signal })).problems)
    }
    return found.map(({ reset }) => reset)
  }

  private async topicsOf(group: string, options: CallOptions): Promise<string[]> {
    return [...new Set((await this.lag(group, options)).map(({ topic }) => topic))]
  }

  private async resetsOf(
    info: TopicInfo,
    to: StartPoint,
    wanted: readonly number[] | undefined,
    options: CallOptions,
  ): Promise<(Omit<OffsetReset, 'before'> & { readonly topicId: string })[]> {
    const { name: topic, topicId } = info
    // If offsets are given for only some partitions, leave the others alone.
    const named = typeof to === 'object' && 'offsets' in to ? Object.keys(to.offsets).map(Number) : undefined
    const partitions = wanted ?? named ?? info.partitions.map(({ partition }) => partition)
    const lookUp = (partition: number, timestampMs: number) => {
      const place = info.partitions[partition]
      if (place === undefined) throw unknownPartition(info, partition)
      return this.connection.request(listOffsetsCall({ partitionId: place.partitionId, timestampMs }), options)
    }
    const offsets = await this.topics.startPoints.offsets(to, partitions, async (one, timeMs) => lookUp(one, timeMs))
    return Promise.all(
      partitions.map(async (partition) => {
        const [{ offset: logStartOffset }, { offset: endOffset }] = await Promise.all([
          lookUp(partition, specialTimestamps.earliest),
          lookUp(partition, specialTimestamps.latest),
        ])
        const asked = offsets.get(partition)!
        if (asked > endOffset) throw beyondEnd(topic, partition, asked, endOffset)
        const offset = asked === specialTimestamps.latest ? endOffset : Math.max(asked, logStartOffset)
        return { topic, topicId, partition, offset, logStartOffset, endOffset }
      }),
    )
  }

  async delete(group: string, options: CallOptions): Promise<void> {
    await this.connection.request(deleteGroup({ group }), options)
  }

  async deleteOffsets(
    group: string,
    topic: string,
    options: CallOptions & { readonly partitions?: readonly number[] },
  ): Promise<void> {
    this.connection.checkOptions('deleteGroupOffsets()', options, { signal: 1, partitions: 1 })
    const { partitions, signal } = options
    const { topicId, partitions: all } = await this.topics.refresh(topic)
    const numbers = partitions ?? all.map(({ partition }) => partition)
    const request = deleteOffsets({ group, partitions: numbers.map((partition) => ({ topicId, partition })) })
    throwFirst((await this.connection.request(request, { signal })).problems)
  }
}

function memberOf({ assigned, idleMs, ...member }: Document['members'][number]): GroupMemberDescription {
  const { memberId, instanceId, clientName, address, principal, heartbeatAgoMs } = member
  const partitions = assigned.flatMap((one) => one.partitions.map((partition) => ({ topic: one.topic, partition })))
  return { memberId, instanceId, clientName, address, principal, partitions, busyMs: idleMs, heartbeatAgoMs }
}

/** Adds the reading to the track, unless it is incomplete and would distort the trend. */
function lagOf(track: LagTrack, partitions: readonly PartitionLag[], timeMs: number): GroupLag {
  const total = { timeMs, ...totalLagOf(partitions), partitions }
  if (total.lagRecords < 0) {
    const text = `lag unknown: ${missingText(total.missingPartitions)}`
    return { ...total, direction: undefined, caughtUpInMs: undefined, text }
  }
  track.add(readingOf(partitions, timeMs))
  const { trend } = track
  const { text } = lagSentence(
    track,
    partitions.some(({ memberId }) => memberId !== ''),
  )
  const { direction, caughtUpInMs } = trend ?? {}
  return { ...total, direction, caughtUpInMs, text }
}

function throwFirst([problem]: readonly PartitionProblem[]): void {
  if (problem !== undefined) throw StreamBusError.fromCode(problem.code, problem.message)
}

function beyondEnd(topic: string, partition: number, offset: number, endOffset: number): StreamBusError {
  const message = `partition ${partition} of ${topic} has no offset ${offset} yet: it ends at ${endOffset}`
  return new StreamBusError('OFFSET_OUT_OF_RANGE', message, { remedy: "Use 'latest' for its end." })
}
