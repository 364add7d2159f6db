/**
 * The routes of work queues.
 * Runs on: main. Touches: the queues through the operations.
 */
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { queueLimits } from '#core/base/config/queue-limits.js'
import type { ApiName } from '#core/wire/protocol/codecs.generated.js'
import { rowOf } from '../../auth/authorize.js'
import { deleteGroup } from '../../operations/groups.js'
import { resetQueue } from '../../operations/queues.js'
import { readJson } from '../../validation/fields.js'
import { invalid, shown } from '../../validation/problem.js'
import { arrayOf, flag, integer, json, nextPage, objectOf, text } from '../../validation/schemas.js'
import type { Call } from '../call.js'
import { addJobs } from '../queues/add-jobs.js'
import { open, placeOfJob, type QueueName } from '../queues/queue-calls.js'
import { redriveQueue } from '../queues/redrive-queue.js'
import { renew, settle, take } from '../queues/take-jobs.js'
import { readStart } from '../records/partition-ranges.js'
import { readDefaults } from '../records/read-records.js'
import type { OwnRight, Route, Schema } from '../route.js'
import { run, runJson } from '../run-operation.js'
import { producerHeaders, readFields, recordFields, storedRecord } from './records.js'
import { type Settings, settings, settingTexts } from './topics.js'

const { jobsPerRequest, minLockMs, maxLockMs, nameCharacters, workerCharacters } = queueLimits
const section = 'Queues'
const path = '/v1/queues/{queue}'
const errors = ['GROUP_ID_NOT_FOUND', 'INVALID_GROUP_ID', 'COORDINATOR_NOT_AVAILABLE', 'NOT_COORDINATOR'] as const
const jobErrors = [...errors, 'UNKNOWN_TOPIC_OR_PARTITION'] as const
const query = { topic: text("The topic that has the jobs. The default is the queue's name.", { maxLength: 249 }) }

function nameOf({ params, query: given }: Call): QueueName {
  return { group: params['queue']!, topic: String(given['topic'] ?? params['queue']) }
}

function rightsOf(...messages: ApiName[]): OwnRight {
  const rows = messages.map((message) => rowOf(message))
  return {
    text: rows.map(({ operation, resource }) => `\`${operation}\` the queue's ${resource}`).join(' and '),
    check(call) {
      const name = nameOf(call)
      for (const row of rows) call.services.admission.rights.enforce(call, row, name[row.resource as keyof QueueName])
    },
  }
}

const id = text('PARTITION:OFFSET.')
const inForce = { type: 'object', additionalProperties: { type: 'string' }, description: 'All settings.' } as const
const summary = {
  group: text("The queue's name."),
  topics: arrayOf({ type: 'string' }, 'The topics that it takes jobs from.'),
  deadLetterTopic: text('Empty if it has none.'),
  workers: integer('Workers that have jobs, or asked for some in the last 15 seconds.'),
  waiting: integer('Jobs that wait for a worker, or for an earlier job of their key.'),
  delayed: integer('Jobs that wait for their due time.'),
  running: integer('Jobs that a worker has.'),
  retrying: integer('Jobs that wait for their next attempt.'),
  dying: integer('Jobs whose dead letters are not stored yet.'),
  done: integer('Jobs that were done.'),
  dead: integer('Dead letters that were stored.'),
  dropped: integer('Jobs that failed for good without a dead-letter topic.'),
  expired: integer('Jobs that the topic deleted before they were finished.'),
  oldest: { description: 'The job that has waited longest, with `topic`, `id` and `waitedMs`. Null: none waits.' },
  isEstimate: flag('`waiting` and `delayed` are right only in their sum.'),
  isExact: flag('Otherwise `waiting` is an upper bound.'),
  holdsRetention: flag("Its first unfinished job is older than the topic's retention, so the topic grows."),
  problem: text("Why dead letters can't be stored or the topic can't be read. Empty if all is well."),
}
const pendingLetters = integer(
  "Dead letters that were not sent back. Absent if their topic is hidden or can't be read.",
)
const withPendingLetters = (fields: Readonly<Record<string, Schema>>): Schema =>
  objectOf({ ...fields, pendingLetters }, Object.keys(fields))
const description = withPendingLetters({
  ...summary,
  settings: inForce,
  partitions: arrayOf({ type: 'object' }, 'The counts and offsets of each partition.'),
  jobs: arrayOf({ type: 'object' }, 'Up to 50 unfinished jobs.'),
  members: arrayOf({ type: 'object' }, "The workers that use Kafka's protocol."),
  warnings: arrayOf({ type: 'string' }, 'What puts its jobs at risk or holds them up.'),
})
const explanation = objectOf(
  {
    id,
    reason: text('The answer for programs, such as `delayed`, `backoff`, `behindKey`, `running` or `finished`.'),
    text: text('The answer for people.'),
    attempts: integer('How often a worker has had it.'),
    atMs: integer('When it may run, or when it began to.'),
    error: text('Why its last attempt failed.'),
    behind: text('The id of the job that holds its key.'),
    worker: text('The worker that has it.'),
    ahead: integer('About how many jobs of its partition go first.'),
  },
  ['id', 'reason', 'text', 'attempts'],
)
const opening = objectOf(
  { partitions: integer('For a topic that has to be created.', { minimum: 1, default: 1 }), settings },
  [],
)
const change = objectOf({ settings })
const reset = objectOf({ to: text('`earliest`, `latest`, a time ago (`-15m`) or a time (`2027-11-23T10:00Z`).') })

const numberOrText = [{ type: 'integer' }, { type: 'string' }] as const
const { timestamp: _timestamp, ...jobFields } = recordFields
const newJob = objectOf(
  {
    ...jobFields,
    delay: { anyOf: numberOrText, description: 'How long the job waits: milliseconds, or text such as `30s` or `3d`.' },
    at: {
      anyOf: numberOrText,
      description: 'When it is due: milliseconds since 1970, or a time, in UTC unless it names a zone.',
    },
  },
  ['value'],
)
const receipt = text('Names this attempt when you settle or renew it.', { maxLength: 100 })
const takenJob = objectOf({ id, attempt: integer('1 for the first attempt.'), receipt, ...storedRecord.properties }, [
  'id',
  'attempt',
  'receipt',
])
const listOf = (items: Schema, about: string): Schema => ({ ...arrayOf(items, about), maxItems: jobsPerRequest })
const worker = text("The worker's own id.", { maxLength: workerCharacters })
const settlement = objectOf(
  {
    receipt,
    outcome: text('`reject` fails the job for good. `giveBack` returns it without counting the attempt.', {
      enum: ['done', 'retry', 'reject', 'giveBack'],
    }),
    delay: { anyOf: numberOrText, description: "With `retry`: replaces the queue's backoff. At most a day." },
    reason: text(`Why it failed. The broker keeps ${queueLimits.reasonCharacters} characters.`),
  },
  ['receipt', 'outcome'],
)
const settlements = listOf(settlement, 'What became of jobs that you took.')
const stale = arrayOf({ type: 'string' }, 'The receipts that changed nothing, because their attempts had ended.')
const taking = objectOf(
  {
    worker: { ...worker, description: "The worker's own id. By default, the workers of one address share one." },
    max: integer('The most jobs to return.', { minimum: 1, maximum: jobsPerRequest, default: 1 }),
    waitMs: { ...readFields.waitMs, description: 'How long to wait for a job.', default: readDefaults.waitMs },
    lockMs: integer("How long the locks last. The default is the queue's.", { minimum: minLockMs, maximum: maxLockMs }),
    number: integer("Counts the worker's takes. Repeat it after a failure, to get the jobs of a lost answer.", {
      minimum: 1,
      maximum: 2 ** 31 - 1,
    }),
    encoding: readFields.encoding,
    settle: settlements,
  },
  [],
)
const settling = objectOf({ settle: settlements, worker, leave: flag("Then give back the worker's other jobs.") }, [])
const renewing = objectOf(
  {
    receipts: listOf(receipt, 'The jobs to renew.'),
    worker: { ...worker, description: 'Or all jobs of this worker.' },
  },
  [],
)
const redriving = objectOf(
  {
    filter: text('Only the letters that match this filter.', { maxLength: fixedLimits.filterCharacters }),
    toTopic: flag("If the topic has deleted a letter's job, add the letter's copy as a new job."),
    after: text("The last answer's `next`.", { maxLength: 100 }),
  },
  [],
)
const redriven = objectOf({
  sent: integer('The letters that this request sent back.'),
  missing: integer('The letters that stay, because the topic has deleted their jobs.'),
  next: nextPage,
})

export const queueRoutes: readonly Route[] = [
  {
    name: 'addJobs',
    section,
    method: 'POST',
    path: `${path}/jobs`,
    summary: 'Add jobs',
    description: 'It creates what is missing, as PUT does. The answer comes once the jobs are stored.',
    right: rightsOf('Produce'),
    work: 'produce',
    query,
    headers: producerHeaders,
    body: json('A job, or an array of jobs.', { anyOf: [newJob, { type: 'array', items: newJob }] }),
    answers: { 200: json('The jobs are stored.', objectOf({ items: arrayOf(objectOf({ id }), 'In your order.') })) },
    errors: [...errors.slice(1), 'INVALID_TIMESTAMP', 'MESSAGE_TOO_LARGE', 'NOT_LEADER_OR_FOLLOWER'],
    handle: (call) => addJobs(call, nameOf(call)),
  },
  {
    name: 'takeJobs',
    section,
    method: 'POST',
    path: `${path}/take`,
    summary: 'Take jobs',
    description: 'It first applies `settle`. A take that settles nothing creates a missing queue.',
    right: rightsOf('TakeJobs', 'Fetch'),
    work: 'consume',
    query,
    body: json('All fields are optional.', taking),
    answers: {
      200: json(
        'The jobs are locked for you.',
        objectOf({ items: arrayOf(takenJob, 'Empty after `waitMs`.'), lockMs: integer("The locks' time."), stale }),
      ),
    },
    errors: jobErrors,
    handle: async (call) => take(call, nameOf(call), await readJson(call, taking)),
  },
  {
    name: 'settleJobs',
    section,
    method: 'POST',
    path: `${path}/settle`,
    summary: 'Settle jobs',
    right: rightsOf('SettleJobs', 'Fetch'),
    query,
    body: json('The outcomes. `leave` needs `worker`.', settling),
    answers: { 200: json('The outcomes are stored, except for the stale ones.', objectOf({ stale })) },
    errors: jobErrors,
    handle: async (call) => call.json(200, { stale: await settle(call, nameOf(call), await readJson(call, settling)) }),
  },
  {
    name: 'renewJobs',
    section,
    method: 'POST',
    path: `${path}/renew`,
    summary: 'Renew locks',
    description: 'Each lock lasts as long again as at its take. No quota holds this request back.',
    right: rightsOf('RenewJobs', 'Fetch'),
    isNeverHeld: true,
    query,
    body: json('One of the two fields.', renewing),
    answers: { 200: json('The locks are renewed.', objectOf({ count: integer('How many jobs.'), stale })) },
    errors: jobErrors,
    handle: async (call) => renew(call, nameOf(call), await readJson(call, renewing)),
  },
  {
    name: 'explainJob',
    section,
    method: 'GET',
    path: `${path}/jobs/{id}`,
    summary: 'Ask why a job waits',
    right: rightsOf('ExplainJob', 'Fetch'),
    query,
    answers: { 200: json("The job's state.", explanation) },
    errors: [...jobErrors, 'OFFSET_OUT_OF_RANGE'],
    async handle(call) {
      const { group, topic } = nameOf(call)
      call.json(200, await call.services.queues.admin.explain(call, group, topic, placeOfJob(call.params['id']!)))
    },
  },
  {
    name: 'listQueues',
    section,
    method: 'GET',
    path: '/v1/queues',
    summary: 'List queues',
    right: 'ListQueues',
    query: {
      prefix: text('Only queues whose names start with this.', { maxLength: nameCharacters }),
      after: text("The last page's `next`.", { maxLength: fixedLimits.nameBytes }),
      limit: integer('The most queues in a page.', { minimum: 1, maximum: 200, default: 100 }),
    },
    answers: {
      200: json(
        'A page of the queues that you may see.',
        objectOf({ items: arrayOf(withPendingLetters(summary), 'The queues, by name.'), next: nextPage }),
      ),
    },
    errors: ['COORDINATOR_NOT_AVAILABLE'],
    async handle(call) {
      const { queues, next } = await call.services.queues.admin.list(call, {
        prefix: '',
        after: '',
        limit: 0,
        ...call.query,
      })
      call.json(200, { items: queues, next: next || null })
    },
  },
  {
    name: 'openQueue',
    section,
    method: 'PUT',
    path,
    summary: 'Open a queue',
    description:
      'It creates the queue, its topic and its dead-letter topic, as far as they are missing and you may. With ' +
      '`settings`, you open it as a worker, and must be allowed to read its group and topic. They apply for the ' +
      "queue's first worker, or with the right `alterConfigs`. If order by key is refused, the request fails.",
    right: rightsOf('OpenQueue'),
    query,
    body: json('All fields are optional.', opening),
    answers: {
      200: json(
        'The queue is open.',
        objectOf({
          settings: inForce,
          refused: arrayOf({ type: 'string' }, 'The settings that you may not change.'),
          maxDelayMs: integer("The topic's longest delay. 0: it takes no delayed jobs."),
        }),
      ),
    },
    errors: [...errors.slice(1), 'INVALID_CONFIG', 'INVALID_TOPIC_EXCEPTION', 'INVALID_PARTITIONS'],
    async handle(call) {
      const { partitions = 1, settings: given } = await readJson<{ partitions?: number; settings?: Settings }>(
        call,
        opening,
      )
      const isWorker = given !== undefined
      call.json(200, await open(call, { ...nameOf(call), partitions, isWorker, settings: settingTexts(given) }))
    },
  },
  {
    name: 'describeQueue',
    section,
    method: 'GET',
    path,
    summary: 'Describe a queue',
    right: rightsOf('DescribeQueue'),
    answers: { 200: json('The queue, for the topics that you may see.', description) },
    errors,
    handle: async (call) => call.json(200, await call.services.queues.admin.describe(call, nameOf(call).group)),
  },
  {
    name: 'changeQueue',
    section,
    method: 'PATCH',
    path,
    summary: "Change a queue's settings",
    description: 'Settings may be set before their queue exists.',
    right: rightsOf('ConfigureQueue'),
    body: json('The settings to change.', change),
    answers: { 200: json('They are changed.', objectOf({ settings: inForce })) },
    errors: [...errors.slice(1), 'INVALID_CONFIG'],
    async handle(call) {
      const changes = settingTexts((await readJson<{ settings: Settings }>(call, change)).settings)
      call.json(200, { settings: await call.services.queues.admin.configure(call, nameOf(call).group, changes) })
    },
  },
  {
    name: 'resetQueue',
    section,
    method: 'POST',
    path: `${path}/reset`,
    summary: 'Reset a queue',
    description: 'The queue forgets its jobs, and begins again. `latest` discards them. It must have no workers.',
    right: rightsOf('ResetQueue', 'Fetch'),
    query,
    body: json('Where the queue should begin.', reset),
    answers: { 204: { description: 'The queue is reset.' } },
    errors: [...jobErrors, 'NON_EMPTY_GROUP'],
    async handle(call) {
      const name = nameOf(call)
      const { to } = await readJson<{ to: string }>(call, reset)
      await run(call, resetQueue, { ...name, timestampMs: timestampOf(call, name, to) })
      call.answer(204)
    },
  },
  {
    name: 'redriveQueue',
    section,
    method: 'POST',
    path: `${path}/redrive`,
    summary: 'Send dead letters back',
    description:
      'Each letter goes back once, whoever asks and however often. Repeat the request with `after` until `next` is ' +
      "null. You must be allowed to read the jobs' topic and the dead-letter topic, and with `toTopic` to add jobs.",
    right: rightsOf('RedriveJobs'),
    body: json('All fields are optional.', redriving),
    answers: { 200: json('The letters of this page are sent back.', redriven) },
    errors: [...jobErrors, 'TOPIC_AUTHORIZATION_FAILED', 'INVALID_FILTER', 'GROUP_MAX_SIZE_REACHED'],
    async handle(call) {
      const given = await readJson<{ filter?: string; toTopic?: boolean; after?: string }>(call, redriving)
      const page = await redriveQueue(call, { filter: '', toTopic: false, after: '', ...given, ...nameOf(call) })
      call.json(200, { ...page, next: page.next || null })
    },
  },
  {
    name: 'deleteQueue',
    section,
    method: 'DELETE',
    path,
    summary: 'Delete a queue',
    description: 'Its topics stay, so a new queue of this name would run their jobs again. It must have no workers.',
    right: rightsOf('DeleteGroup', 'DescribeQueue'),
    answers: { 204: { description: 'The queue and its settings are gone.' } },
    errors: [...errors, 'NON_EMPTY_GROUP'],
    async handle(call) {
      const { group } = nameOf(call)
      // This path must not delete a consumer group.
      await call.services.queues.admin.describe(call, group)
      await runJson(call, deleteGroup, { group })
      call.answer(204)
    },
  },
]

function timestampOf(call: Call, { topic }: QueueName, to: string): number {
  const isTime = /^(earliest$|latest$|-\d.*[a-z]$|\d{4}-)/.test(to)
  const start = isTime ? readStart(call, call.services.topicNamed(call, topic), 'to', to) : undefined
  if (typeof start === 'string') return start === 'earliest' ? -2 : -1
  if (typeof start === 'object' && 'timestampMs' in start) return start.timestampMs
  throw invalid(`to is ${shown(to)}; expected earliest, latest, a time (2027-11-23T10:00Z) or a time ago (-15m)`)
}
