/**
 * Messages about consumer groups. The coordinator of a group carries them out; here they are checked, and passed on as
 * they are on the wire.
 * Runs on: front-end threads. Touches: the coordinators through FrontEndServices.
 */
import { ByteReader } from '#core/base/bytes/byte-reader.js'
import { ByteWriter } from '#core/base/bytes/byte-writer.js'
import { decodeUtf8 } from '#core/base/bytes/utf8.js'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { fittingRows } from '#core/coordinators/common/group-page.js'
import { shown } from '#core/coordinators/common/names.js'
import { partialDescriptionApi, partialDescriptionRequest } from '#core/coordinators/common/partial-description.js'
import { errorTable } from '#core/base/errors/error-table.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { refusals } from '#core/coordinators/group/refusals.js'
import * as codecs from '#core/wire/protocol/codecs.generated.js'
import { auditedAtOnce } from '../auth/audit.js'
import { rowOf } from '../auth/authorize.js'
import type { Caller } from '../requests/caller.js'
import type { FrontEndServices } from '../front-end-services.js'
import { integer, type JsonFields, optional, partition, string, topic, u32 } from '../requests/json-rules.js'
import { withoutReasons } from '../groups/failure-reasons.js'
import { lagOf } from '../groups/group-lag.js'
import { consumerGroupPage } from '../groups/group-list.js'
import { unauthorizedOffsets } from '../admission/offset-checks.js'
import type { Operation } from './operation.js'
import { checkLogEnds } from '../admission/commit-rules.js'

interface OfGroup {
  readonly group: string
}

interface Codec<Request> {
  read(body: ByteReader): Request
  write(body: ByteWriter, request: Request): void
}

/** The body of a response, as the coordinator wrote it. */
type Answer = Uint8Array

const writer = new ByteWriter(1024)
const maxLags = 1000

function encoded<Request>(codec: Codec<Request>, request: Request): Uint8Array {
  codec.write(writer.reset(), request)
  return writer.copy()
}

/** A request with its original body. Parsing it has shown that the coordinator can parse it too. */
interface Received<Request extends OfGroup> {
  readonly request: Request
  readonly body: Uint8Array
}

type GroupOperation<Request extends OfGroup> = Operation<Received<Request>, Answer>

/** Encodes a request that arrived in another form. */
export function received<Request extends OfGroup>(codec: Codec<Request>, request: Request): Received<Request> {
  return { request, body: encoded(codec, request) }
}

// Fields of streambus.json.v1.
const group = string(0, fixedLimits.nameBytes)
const prefix = optional(string(0, fixedLimits.nameBytes))
const limit = optional(integer(0, u32))
const limitOf = (fields: JsonFields): number => (fields['limit'] as number | undefined) ?? 0

/**
 * Builds the operation for a message about one group. `prepare` throws errors that the coordinator can't detect, or
 * returns the answer itself.
 */
function ofOneGroup<Request extends OfGroup>(
  name: codecs.ApiName,
  codec: Codec<Request>,
  prepare: (services: FrontEndServices, caller: Caller, request: Request) => Answer | undefined = () => undefined,
): GroupOperation<Request> {
  const row = rowOf(name)
  return {
    name,
    read(reader) {
      const start = reader.position
      const request = codec.read(reader)
      return { request, body: reader.copyFrom(start) }
    },
    write: (body, answer) => body.raw(answer),
    run(services, caller, { request, body }) {
      services.admission.admit(caller, name, request.group)
      return prepare(services, caller, request) ?? services.groups.askInOrder(caller, row.api, request.group, body)
    },
  }
}

/**
 * Wraps an operation that members send over the connection that carries their records, so that their lag is reported on
 * that connection. Heartbeats use another one.
 */
function ofMember<Request extends OfGroup & { readonly memberId: string }>(
  operation: GroupOperation<Request>,
): GroupOperation<Request> {
  return {
    ...operation,
    async run(services, caller, received) {
      const answer = await operation.run(services, caller, received)
      const { memberId } = received.request
      if (memberId !== '') services.lags.spokeFor(caller, memberId)
      return answer
    },
  }
}

/** Wraps an operation that changes what others rely on, so that it is audited. */
function administration<Request extends OfGroup>(operation: GroupOperation<Request>): GroupOperation<Request> {
  return {
    ...operation,
    run(services, caller, received) {
      const { group } = received.request
      const what = { operation: operation.name, resource: 'group', resourceName: group, details: {} } as const
      return auditedAtOnce(services.context.audit, caller, what, (started) => {
        if (started !== undefined) services.groups.holdUntil(caller, started)
        return operation.run(services, caller, received)
      })
    },
  }
}

function refuseUnknownGroup(services: FrontEndServices, _caller: Caller, { group }: OfGroup): undefined {
  if (!services.groups.isEmpty) return
  throw new StreamBusError('GROUP_ID_NOT_FOUND', `there is no group ${shown(group)}`)
}

const { JoinGroup, SyncGroup, GroupHeartbeat, LeaveGroup, CommitOffsets, FetchOffsets } = codecs.codecs
const { DeleteOffsets, DescribeGroup, DeleteGroup } = codecs.codecs

/**
 * A member only gets partitions of topics that it may read. The coordinator checks the topics that a pattern matches.
 */
export const joinGroup = ofMember(
  ofOneGroup('JoinGroup', JoinGroup.request, (services, caller, { topics }) => {
    for (const topic of topics) services.admission.rights.enforce(caller, rowOf('Subscribe'), topic)
    return undefined
  }),
)
export const syncGroup = ofOneGroup('SyncGroup', SyncGroup.request)
export const groupHeartbeat = ofOneGroup('GroupHeartbeat', GroupHeartbeat.request)
export const leaveGroup = ofOneGroup('LeaveGroup', LeaveGroup.request)

/**
 * Commits the offsets that aren't hidden. A hidden one gets the same answer as an unknown topic, in the same position,
 * so that the caller can't learn which ids exist or what they are called.
 */
async function commitWithout(
  hidden: Set<object>,
  offsets: readonly codecs.OffsetToCommit[],
  commit: (offsets: codecs.OffsetToCommit[]) => Promise<Answer>,
): Promise<Answer> {
  const answer = await commit(offsets.filter((one) => !hidden.has(one)))
  const reader = new ByteReader(answer)
  const found = CommitOffsets.response.read(reader).problems
  const problems: codecs.PartitionProblem[] = []
  let next = 0
  for (const one of offsets) {
    const { topicId, partition } = one
    if (hidden.has(one)) problems.push({ topicId, partition, ...refusals.unknownPartition(topicId, partition) })
    else if (found[next]?.topicId === topicId && found[next]!.partition === partition) problems.push(found[next++]!)
  }
  CommitOffsets.response.write(writer.reset(), { problems })
  // The answer to RewindOffsets goes on after the problems.
  writer.raw(answer.subarray(answer.length - reader.remainingBytes))
  return writer.copy()
}

function committing(
  name: 'CommitOffsets' | 'AdvanceOffsets' | 'RewindOffsets',
): GroupOperation<codecs.CommitOffsetsRequest> {
  const row = rowOf(name)
  return {
    ...ofOneGroup(name, CommitOffsets.request),
    run(services, caller, { request, body }) {
      services.admission.admit(caller, name, request.group)
      const committer = request.memberId === '' ? 'standalone' : 'member'
      const commit = (offsets: readonly codecs.OffsetToCommit[], encodedBody: Uint8Array): Promise<Answer> => {
        const check = checkLogEnds(services, committer, offsets, caller)
        return services.groups.askInOrder(caller, row.api, request.group, encodedBody, check)
      }
      const hidden = unauthorizedOffsets(services, caller, request.offsets)
      if (hidden === undefined) return commit(request.offsets, body)
      return commitWithout(hidden, request.offsets, (offsets) =>
        commit(offsets, encoded(CommitOffsets.request, { ...request, offsets })),
      )
    },
  }
}

export const advanceOffsets = ofMember(committing('AdvanceOffsets'))

export const rewindOffsets = ofMember(committing('RewindOffsets'))

export const commitOffsets: GroupOperation<codecs.CommitOffsetsRequest> = ofMember({
  ...committing('CommitOffsets'),
  // JSON clients read without joining a group, and commit only to save their position.
  json: {
    rules: { group, topic, partition, offset: integer(0), metadata: optional(string(0, 4096)) },
    read(fields, services, caller) {
      const { topicId } = services.topicNamed(caller, fields['topic'] as string)
      const [offset, metadata] = [fields['offset'] as number, (fields['metadata'] as string | undefined) ?? '']
      const offsets = [{ topicId, partition: fields['partition'] as number, offset, leaderEpoch: -1, metadata }]
      const nobody = { memberId: '', memberEpoch: -1 }
      return received(CommitOffsets.request, { group: fields['group'] as string, ...nobody, offsets })
    },
    write(answer) {
      const [problem] = CommitOffsets.response.read(new ByteReader(answer)).problems
      if (problem !== undefined) throw StreamBusError.fromCode(problem.code, problem.message)
      return {}
    },
  },
})

const fetchAllOffsets = ofOneGroup('FetchOffsets', FetchOffsets.request, ({ groups }) =>
  groups.isEmpty ? encoded(FetchOffsets.response, { offsets: [] }) : undefined,
)

export const fetchOffsets: GroupOperation<codecs.FetchOffsetsRequest> = {
  ...fetchAllOffsets,
  async run(services, caller, asked) {
    const answer = await fetchAllOffsets.run(services, caller, asked)
    if (caller.principal.isAdmin) return answer
    const { authorize, cluster } = services.context
    const { offsets } = FetchOffsets.response.read(new ByteReader(answer))
    const visible = offsets.flatMap((one) => {
      const name = cluster.image().topicById(one.topicId)?.name
      if (name === undefined || !authorize(caller.principal, 'describe', 'topic', name)) return []
      return authorize(caller.principal, 'read', 'topic', name)
        ? one
        : { ...one, metadata: withoutReasons(one.metadata) }
    })
    return encoded(FetchOffsets.response, { offsets: visible })
  },
  json: {
    rules: { group, topic },
    read(fields, services, caller) {
      const { topicId } = services.topicNamed(caller, fields['topic'] as string)
      return received(FetchOffsets.request, { group: fields['group'] as string, topicIds: [topicId] })
    },
    write: (answer) => ({
      offsets: FetchOffsets.response
        .read(new ByteReader(answer))
        .offsets.map(({ partition: number, offset, metadata, committedMs }) => ({
          partition: number,
          offset,
          metadata,
          committedMs,
        })),
    }),
  },
}

const describeRow = rowOf('DescribeGroup')

export const describeGroup: GroupOperation<codecs.DescribeGroupRequest> = {
  ...ofOneGroup('DescribeGroup', DescribeGroup.request),
  run(services, caller, { request, body }) {
    services.admission.admit(caller, 'DescribeGroup', request.group)
    refuseUnknownGroup(services, caller, request)
    // A large group takes milliseconds of its shard's time. Describe one at a time, so that other requests can run in
    // between.
    return services.descriptions.run(caller.account, () => {
      const { isAdmin, topicGrant: visible } = caller.principal
      const [api, question] = isAdmin
        ? [describeRow.api, body]
        : [partialDescriptionApi, encoded(partialDescriptionRequest, { ...request, visible })]
      const answer = services.groups.askInOrder(caller, api, request.group, question)
      services.context.router.flushShards()
      return answer
    })
  },
  json: {
    rules: { group },
    read: (fields) => received(DescribeGroup.request, { group: fields['group'] as string }),
    write(answer) {
      const { json } = DescribeGroup.response.read(new ByteReader(answer))
      return JSON.parse(decodeUtf8(json)) as object
    },
  },
}
const deleteAnyOffsets = ofOneGroup('DeleteOffsets', DeleteOffsets.request, refuseUnknownGroup)

/** As in Kafka, this also takes the right to read each topic. */
export const deleteOffsets = administration<codecs.DeleteOffsetsRequest>({
  ...deleteAnyOffsets,
  async run(services, caller, asked) {
    const { group, partitions } = asked.request
    const hidden = unauthorizedOffsets(services, caller, partitions)
    if (hidden === undefined) return deleteAnyOffsets.run(services, caller, asked)
    const rest = received(DeleteOffsets.request, { group, partitions: partitions.filter((one) => !hidden.has(one)) })
    const { problems } = DeleteOffsets.response.read(new ByteReader(await deleteAnyOffsets.run(services, caller, rest)))
    const problem = {
      code: errorTable.TOPIC_AUTHORIZATION_FAILED.code,
      message: 'this needs permission to read the topic',
    }
    const refused = partitions.filter((one) => hidden.has(one)).map((one) => ({ ...one, ...problem }))
    return encoded(DeleteOffsets.response, { problems: [...problems, ...refused] })
  },
})

export const deleteGroup: GroupOperation<codecs.DeleteGroupRequest> = {
  ...administration(ofOneGroup('DeleteGroup', DeleteGroup.request, refuseUnknownGroup)),
  json: {
    rules: { group },
    read: (fields) => received(DeleteGroup.request, { group: fields['group'] as string }),
    write: () => ({}),
  },
}

export const groupLag: Operation<codecs.GroupLagRequest, codecs.GroupLagResponse> = {
  name: 'GroupLag',
  read: codecs.readGroupLagRequest,
  write: codecs.writeGroupLagResponse,
  json: {
    rules: { group },
    read: (fields) => ({ group: fields['group'] as string }),
    write: (response) => response,
  },
  async run(services, caller, request) {
    services.admission.admit(caller, 'GroupLag', request.group)
    refuseUnknownGroup(services, caller, request)
    return { partitions: await lagOf(services, caller, request.group) }
  },
}

const lagsRow = rowOf('GroupLags')

export const groupLags: Operation<codecs.GroupLagsRequest, codecs.GroupLagsResponse> = {
  name: 'GroupLags',
  read: codecs.readGroupLagsRequest,
  write: codecs.writeGroupLagsResponse,
  json: {
    rules: { prefix, limit },
    read: (fields) => ({ prefix: (fields['prefix'] as string | undefined) ?? '', limit: limitOf(fields) }),
    write: (response) => response,
  },
  run(services, caller, { prefix, limit }) {
    services.admission.admit(caller, 'GroupLags')
    const { authorize } = services.context
    const isWanted = (group: string): boolean =>
      group.startsWith(prefix) && authorize(caller.principal, lagsRow.operation, lagsRow.resource, group)
    const isVisible = (name: string): boolean => authorize(caller.principal, 'describe', 'topic', name)
    const groups = fittingRows(services.lags.worst(Math.min(limit || maxLags, maxLags), isWanted, isVisible))
    return { groups, isWhole: services.lags.isWhole || services.groups.isEmpty }
  },
}

export const listGroups: Operation<codecs.ListGroupsRequest, codecs.ListGroupsResponse> = {
  name: 'ListGroups',
  read: codecs.readListGroupsRequest,
  write: codecs.writeListGroupsResponse,
  json: {
    rules: { prefix, after: prefix, limit },
    read: (fields) => ({
      prefix: (fields['prefix'] as string | undefined) ?? '',
      after: (fields['after'] as string | undefined) ?? '',
      limit: limitOf(fields),
    }),
    write: (response) => response,
  },
  async run(services, caller, request) {
    services.admission.admit(caller, 'ListGroups')
    return consumerGroupPage(services.groups, caller, request)
  },
}
