/**
 * The routes that list, describe, move and delete consumer groups.
 * Runs on: front-end threads. Touches: the coordinators through the operations.
 */
import { ByteReader } from '#core/base/bytes/byte-reader.js'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { rowOf } from '../../auth/authorize.js'
import { groupNames } from '../../groups/group-list.js'
import {
  commitOffsets,
  deleteGroup,
  describeGroup,
  fetchOffsets,
  groupLag,
  listGroups,
  received,
} from '../../operations/groups.js'
import { partialGroupLag } from '../../operations/group-history.js'
import { totalLagOf } from '#core/client/missing-partitions.js'
import { codecs } from '#core/wire/protocol/codecs.generated.js'
import { aliasOf, mayBeAlias, prefixOfAlias, resolveAlias } from '#core/base/text/name-alias.js'
import type { Call } from '../call.js'
import { check, readJson } from '../../validation/fields.js'
import { partitionsOf, placesOf, readStart } from '../records/partition-ranges.js'
import type { Route } from '../route.js'
import { run, runJson } from '../run-operation.js'
import { arrayOf, flag, integer, json, nextPage, objectOf, struct, text } from '../../validation/schemas.js'
import { partitionList, starts } from './records.js'

const section = 'Consumer groups'
const path = '/v1/groups/{group}'
const errors = ['GROUP_ID_NOT_FOUND', 'COORDINATOR_NOT_AVAILABLE', 'NOT_COORDINATOR'] as const
const reset = objectOf({ topic: text('The topic.'), to: text(starts), partition: partitionList }, ['topic', 'to'])
const moved = objectOf({
  partition: integer('The partition.'),
  before: integer('The committed offset until now. -1: there was none.'),
  offset: integer('The new one.'),
})
const aliases = {
  ...objectOf({}),
  additionalProperties: text('The name.'),
  description: 'Only if some names are empty, long or have control characters: what stands for each in a path.',
}
const partial = flag("Answer even if some partitions can't be reached. Their lag is -1, and so is any total.")
const missingPartitions = arrayOf(
  objectOf({ topic: text('The topic.'), partition: integer('The partition.') }),
  "Only with `partial`: the partitions that can't be reached.",
)
const described = objectOf(
  {
    state: text("The group's state."),
    members: arrayOf({ type: 'object' }, 'The members, with their partitions.'),
    lagRecords: integer('The records that the group has yet to read.'),
    isExact: flag('Otherwise `lagRecords` is an upper bound.'),
    lagMs: integer('The age of the oldest of them.'),
    missingPartitions,
  },
  ['state', 'members', 'lagRecords', 'isExact', 'lagMs'],
)

async function lagAsAsked(call: Call, group: string) {
  const isPartial = call.query['partial'] === true
  const { partitions } = await run(call, isPartial ? partialGroupLag : groupLag, { group })
  const { missingPartitions, ...totals } = totalLagOf(partitions)
  return { partitions, totals, missing: isPartial ? { missingPartitions } : {} }
}

export const groupRoutes: readonly Route[] = [
  {
    name: 'listGroups',
    section,
    method: 'GET',
    path: '/v1/groups',
    summary: 'List groups',
    right: 'ListGroups',
    query: {
      prefix: text('Only groups whose names start with this.', { maxLength: fixedLimits.nameBytes }),
      after: text("The last page's `next`.", { maxLength: fixedLimits.nameBytes }),
      limit: integer('The most groups in a page.', { minimum: 1, maximum: fixedLimits.listItems, default: 100 }),
    },
    answers: {
      200: json(
        'A page of the groups that you may see.',
        objectOf({ items: arrayOf(struct('GroupInfo'), 'The groups, by name.'), aliases, next: nextPage }, [
          'items',
          'next',
        ]),
      ),
    },
    errors: ['COORDINATOR_NOT_AVAILABLE'],
    async handle(call) {
      const asked = listGroups.json!.read(call.query, call.services, call)
      const { groups, next } = await run(call, listGroups, { ...asked, after: await cursorOf(call, asked.after) })
      const odd = groups.map(({ group }) => [aliasOf(group), group]).filter(([alias, group]) => alias !== group)
      const named = odd.length === 0 ? {} : { aliases: Object.fromEntries(odd) }
      call.json(200, { items: groups, ...named, next: next === '' ? null : aliasOf(next) })
    },
  },
  {
    name: 'describeGroup',
    section,
    method: 'GET',
    path,
    summary: 'Describe a group',
    right: 'DescribeGroup',
    query: { partial },
    answers: { 200: json("The document of the protocol's DescribeGroup, with the lag.", described) },
    errors,
    async handle(call) {
      const group = await groupOf(call)
      const document = await runJson(call, describeGroup, { group })
      const { totals, missing } = await lagAsAsked(call, group)
      call.json(200, { ...document, ...totals, ...missing })
    },
  },
  {
    name: 'deleteGroup',
    section,
    method: 'DELETE',
    path,
    summary: 'Delete a group',
    right: 'DeleteGroup',
    answers: { 204: { description: 'The group and its offsets are gone.' } },
    errors: [...errors, 'NON_EMPTY_GROUP'],
    async handle(call) {
      await runJson(call, deleteGroup, { group: await groupOf(call) })
      call.answer(204)
    },
  },
  {
    name: 'listGroupOffsets',
    section,
    method: 'GET',
    path: `${path}/offsets`,
    summary: "List a group's offsets and lag",
    right: 'GroupLag',
    query: { partial },
    answers: {
      200: json(
        'The offsets.',
        objectOf({ items: arrayOf(struct('PartitionLag'), 'By topic and partition.'), missingPartitions }, ['items']),
      ),
    },
    errors,
    async handle(call) {
      const { partitions, missing } = await lagAsAsked(call, await groupOf(call))
      call.json(200, { items: partitions, ...missing })
    },
  },
  {
    name: 'setGroupOffsets',
    section,
    method: 'PUT',
    path: `${path}/offsets`,
    summary: "Set a group's offsets",
    description: 'The group must have no members. It is created if needed. You also need the right to read the topic.',
    right: 'CommitOffsets',
    query: { dryRun: flag('Only show what would change.') },
    body: json('Where the group should continue.', reset),
    answers: {
      200: json(
        'The offsets.',
        objectOf({ items: arrayOf(moved, 'By partition.'), dryRun: flag('Nothing was changed.') }),
      ),
    },
    errors: ['UNKNOWN_TOPIC_OR_PARTITION', 'OFFSET_OUT_OF_RANGE', 'NON_EMPTY_GROUP', 'NOT_COORDINATOR'],
    handle: setOffsets,
  },
]

function resolved(call: Call, name: string): Promise<string> {
  return resolveAlias(name, (prefix) => groupNames(call.services.groups, call, prefix))
}

function groupOf(call: Call): Promise<string> {
  check(call.params['group'], { type: 'string', maxLength: fixedLimits.nameBytes }, 'the group')
  return resolved(call, call.params['group']!)
}

/** If the group of an alias is gone, the list repeats some groups rather than skipping any. */
async function cursorOf(call: Call, after: string): Promise<string> {
  if (!mayBeAlias(after)) return after
  const prefix = prefixOfAlias(after)
  return (
    (await groupNames(call.services.groups, call, prefix)).find((name) => aliasOf(name) === after) ??
    prefix.slice(0, -1)
  )
}

async function setOffsets(call: Call): Promise<void> {
  const body = await readJson<{ topic: string; to: string; partition?: string }>(call, reset)
  const topic = call.services.topicNamed(call, body.topic)
  call.services.admission.rights.enforce(call, rowOf('Subscribe'), topic.name)
  const start = readStart(call, topic, 'to', body.to)
  // Offsets for some partitions say nothing about the others.
  const isMeant = (partition: number): boolean =>
    typeof start !== 'object' || !('offsets' in start) || partition in start.offsets
  const places = await placesOf(call, topic, partitionsOf(call, topic, body.partition).filter(isMeant), start)
  const group = await groupOf(call)
  const before = await committedOffsets(call, group, topic.topicId)
  const items = places.map(({ partition, offset, startOffset }) => ({
    partition,
    before: before.get(partition) ?? -1,
    offset: Math.max(offset, startOffset),
  }))
  const dryRun = call.query['dryRun'] === true
  if (!dryRun) await commit(call, group, topic.topicId, items)
  call.json(200, { items, dryRun })
}

async function committedOffsets(call: Call, group: string, topicId: string): Promise<Map<number, number>> {
  const { request, response } = codecs.FetchOffsets
  const answer = await run(call, fetchOffsets, received(request, { group, topicIds: [topicId] }))
  return new Map(response.read(new ByteReader(answer)).offsets.map(({ partition, offset }) => [partition, offset]))
}

export async function commit(
  call: Call,
  group: string,
  topicId: string,
  places: readonly { partition: number; offset: number }[],
): Promise<void> {
  const { request, response } = codecs.CommitOffsets
  const offsets = places.map(({ partition, offset }) => ({ topicId, partition, offset, leaderEpoch: -1, metadata: '' }))
  const answer = await run(call, commitOffsets, received(request, { group, memberId: '', memberEpoch: -1, offsets }))
  const [problem] = response.read(new ByteReader(answer)).problems
  if (problem !== undefined) throw StreamBusError.fromCode(problem.code, problem.message)
}
