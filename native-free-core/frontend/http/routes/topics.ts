/**
 * The routes that list, create, describe, change and delete topics.
 * Runs on: front-end threads. Touches: what the operations touch.
 */
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { listTopics } from '../../operations/list-topics.js'
import {
  addPartitions,
  alterTopicConfig,
  createTopic,
  deleteTopic,
  describeTopic,
  partialDescribeTopic,
} from '../../operations/topics.js'
import { missingOfTopic } from '#core/client/missing-partitions.js'
import type { Call } from '../call.js'
import { readJson } from '../../validation/fields.js'
import { invalid, shown } from '../../validation/problem.js'
import type { Field, Route } from '../route.js'
import { run, runJson } from '../run-operation.js'
import { arrayOf, flag, integer, json, nextPage, objectOf, struct, text } from '../../validation/schemas.js'

export type Settings = Readonly<Record<string, string | number | boolean | null>>

export const settings: Field = {
  type: 'object',
  additionalProperties: {},
  description: 'Settings by name, as strings, numbers or booleans. Null restores the default.',
}

/** Null becomes the empty string. */
export function settingTexts(given: Settings = {}): Record<string, string> {
  const entries = Object.entries(given).map(([name, value]) => {
    if (typeof value !== 'object' || value === null) return [name, String(value ?? '')]
    throw invalid(`the setting ${shown(name)} is ${shown(value)}; expected a string, number, boolean or null`)
  })
  return Object.fromEntries(entries)
}

const section = 'Topics'
const path = '/v1/topics/{topic}'
const name = text("The topic's name.", { maxLength: 249 })
const partitions = integer('The number of partitions.')
const identity = { name, topicId: text('Changes when the topic is deleted and created again.'), partitions }
const described = objectOf({
  ...identity,
  configs: {
    type: 'object',
    additionalProperties: { type: 'string' },
    description: 'All settings, including defaults.',
  },
})
const newTopic = objectOf(
  {
    name,
    partitions: { ...partitions, default: 1 },
    replicationFactor: integer('The number of copies. The default is 3 with three or more brokers, else 1.'),
    configs: settings,
  },
  ['name'],
)
const change = objectOf({ configs: settings })
const growth = objectOf({ partitions: integer('The new total.') })

export const topicRoutes: readonly Route[] = [
  {
    name: 'listTopics',
    section,
    method: 'GET',
    path: '/v1/topics',
    summary: 'List topics',
    description: 'In a cluster, sizes and rates cover all brokers, and count each record once.',
    right: 'ListTopics',
    query: {
      q: text('Search the names.', { maxLength: 249 }),
      sort: text('The order.', {
        enum: ['name', 'written', 'read', 'size', 'records', 'partitions', 'expires'],
        default: 'name',
      }),
      after: text("The last page's `next`."),
      skip: integer('Leave out so many topics.', { minimum: 0, default: 0 }),
      limit: integer('The most topics in a page.', { minimum: 1, maximum: fixedLimits.listItems, default: 100 }),
      internal: flag("Include the broker's own topics."),
    },
    answers: {
      200: json(
        'A page of the topics that you may see.',
        objectOf({
          items: arrayOf(struct('TopicSummary'), 'The topics.'),
          next: nextPage,
          total: integer('How many topics match.'),
        }),
      ),
    },
    errors: [],
    handle: sendList,
  },
  {
    name: 'createTopic',
    section,
    method: 'POST',
    path: '/v1/topics',
    summary: 'Create a topic',
    right: 'CreateTopic',
    body: json('The new topic.', newTopic),
    answers: { 201: { ...json('The topic exists.', objectOf(identity)), headers: { Location: 'Its path.' } } },
    errors: [
      'TOPIC_ALREADY_EXISTS',
      'INVALID_TOPIC_EXCEPTION',
      'INVALID_PARTITIONS',
      'TOO_MANY_PARTITIONS',
      'INVALID_REPLICATION_FACTOR',
      'INVALID_CONFIG',
      'NOT_CONTROLLER',
    ],
    async handle(call) {
      const body = await readJson<{ name: string; partitions?: number; configs?: Settings }>(call, newTopic)
      const created = await runJson(call, createTopic, {
        ...body,
        topic: body.name,
        configs: settingTexts(body.configs),
      })
      call.json(
        201,
        { name: body.name, ...created, partitions: body.partitions ?? 1 },
        { location: `/v1/topics/${body.name}` },
      )
    },
  },
  {
    name: 'describeTopic',
    section,
    method: 'GET',
    path,
    summary: 'Describe a topic',
    right: 'DescribeTopic',
    answers: { 200: json('The topic.', described) },
    errors: ['UNKNOWN_TOPIC_OR_PARTITION'],
    handle: sendTopic,
  },
  {
    name: 'changeTopic',
    section,
    method: 'PATCH',
    path,
    summary: "Change a topic's settings",
    right: 'AlterTopicConfig',
    body: json('The settings to change.', change),
    answers: { 200: json('The topic after the change.', described) },
    errors: ['UNKNOWN_TOPIC_OR_PARTITION', 'INVALID_CONFIG', 'NOT_CONTROLLER', 'KEY_INDEX_BUILDING'],
    async handle(call) {
      const { configs } = await readJson<{ configs: Settings }>(call, change)
      await runJson(call, alterTopicConfig, { ...call.params, configs: settingTexts(configs) })
      sendTopic(call)
    },
  },
  {
    name: 'deleteTopic',
    section,
    method: 'DELETE',
    path,
    summary: 'Delete a topic',
    right: 'DeleteTopic',
    answers: { 204: { description: 'The topic and its records are gone.' } },
    errors: ['UNKNOWN_TOPIC_OR_PARTITION', 'NOT_CONTROLLER'],
    async handle(call) {
      await runJson(call, deleteTopic, call.params)
      call.answer(204)
    },
  },
  {
    name: 'listPartitions',
    section,
    method: 'GET',
    path: `${path}/partitions`,
    summary: "List a topic's partitions",
    right: 'DescribeTopic',
    query: { partial: flag("Answer even if some partitions can't be reached. Their offsets and sizes are -1.") },
    answers: {
      200: json(
        'All partitions.',
        objectOf(
          {
            items: arrayOf(struct('PartitionDetail'), 'The partitions.'),
            missingPartitions: arrayOf({ type: 'integer' }, "Only with `partial`: those that can't be reached."),
          },
          ['items'],
        ),
      ),
    },
    errors: ['UNKNOWN_TOPIC_OR_PARTITION', 'NOT_LEADER_OR_FOLLOWER'],
    async handle(call) {
      const isPartial = call.query['partial'] === true
      const operation = isPartial ? partialDescribeTopic : describeTopic
      const { partitions: items } = await run(call, operation, { name: call.params['topic']! })
      call.json(200, isPartial ? { items, missingPartitions: missingOfTopic(items) } : { items })
    },
  },
  {
    name: 'addPartitions',
    section,
    method: 'POST',
    path: `${path}/partitions`,
    summary: 'Add partitions',
    description: 'Afterwards, new records of a key may go to another partition than its old ones.',
    right: 'AddPartitions',
    body: json('How many there should be.', growth),
    answers: { 200: json('The topic after the change.', described) },
    errors: ['UNKNOWN_TOPIC_OR_PARTITION', 'INVALID_PARTITIONS', 'TOO_MANY_PARTITIONS', 'NOT_CONTROLLER'],
    async handle(call) {
      await runJson(call, addPartitions, { ...call.params, ...(await readJson<object>(call, growth)) })
      sendTopic(call)
    },
  },
]

async function sendList(call: Call): Promise<void> {
  const { q = '', sort, after = '', limit, internal } = call.query
  if (!/^\d{0,9}$/.test(String(after))) throw invalid(`after is ${shown(after)}; expected the last page's next`)
  const skip = Number(after || call.query['skip'])
  const request = {
    query: String(q),
    sort: String(sort),
    skip,
    limit: Number(limit),
    internal: internal === true,
    points: 0,
  }
  const { items, total } = await run(call, listTopics, request)
  call.json(200, { items, next: skip + items.length < total ? String(skip + items.length) : null, total })
}

/** The route's right is enough, so that a change that was made is never answered with a refusal. */
function sendTopic(call: Call): void {
  const { services } = call
  const name = call.params['topic']!
  const topic = services.context.cluster.image().topicByName(name) ?? services.topicNamed(call, name)
  const configs = services.admission.rights.visibleConfigs(call, topic)
  call.json(200, { name: topic.name, topicId: topic.topicId, partitions: topic.partitions.length, configs })
}
