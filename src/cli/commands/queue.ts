/**
 * `queue create | list | describe | why | set | reset | delete`.
 * Runs on: main. Touches: the client, stdout; asks before jobs are discarded.
 */
import { totalText, upTo } from '#core/client/record-total.js'
import { nearestOf } from '#core/base/errors/nearest.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { countText, spanText } from '#core/base/text/quantities.js'
import { visibleInLine } from '#core/base/text/safe-text.js'
import { letterTroubleOf } from '#core/frontend/figures/queue-trouble.js'
import type { Client, CountedRange, JobCounts, QueueDescription, QueueSummary } from '#src/client/index.js'
import { quoted } from '../command-line.js'
import { confirm } from '../confirm.js'
import type { Invocation } from '../environment.js'
import { standbyAdvice } from '../groups/group-requests.js'
import { countOf, notice, printFacts, printJson, printLine, printOutcome, printStderr, printTable } from '../output.js'
import { withClient } from '../with-client.js'

interface TopicOption {
  readonly topic?: string
}

const states = ['waiting', 'delayed', 'running', 'retrying'] as const
const stateHeads = states.map((state) => state.toUpperCase())
const maxRows = 50

const openCount = (counts: JobCounts): number => states.reduce((sum, state) => sum + counts[state], counts.dying)

export function createQueue(
  invocation: Invocation,
  name: string,
  options: TopicOption & { readonly partitions?: number },
): Promise<void> {
  return withClient(invocation, async (client) => {
    await client.queue(name, options).create()
    const { topics, deadLetterTopic } = await described(client, name)
    const letters = deadLetterTopic === '' ? '' : `, with dead letters in ${deadLetterTopic}`
    printOutcome(invocation, `queue ${name} takes jobs from ${topics.join(', ')}${letters}`, {
      queue: name,
      topics,
      deadLetterTopic,
    })
  })
}

export async function listQueues(invocation: Invocation, prefix: string): Promise<void> {
  const [queues, advice] = await withClient(invocation, (client) =>
    Promise.all([client.admin().listQueues({ prefix }), standbyAdvice(client)]),
  )
  if (invocation.isJson) return printJson(queues)
  if (queues.length === 0) {
    const none = `there are no queues${prefix === '' ? '' : ` whose names begin with "${prefix}"`}`
    return printStderr(advice ?? `${none}; start one: ${invocation.typed} queue add emails '{"to":"ann@example.org"}'`)
  }
  const rowOf = (one: QueueSummary) => [
    one.group,
    one.workers,
    ...jobCells(one, one.isExact),
    one.done,
    one.dead,
    one.oldest === null ? '-' : spanText(one.oldest.waitedMs),
  ]
  printTable(['QUEUE', 'WORKERS', ...stateHeads, 'DONE', 'DEAD', 'OLDEST'], queues.map(rowOf))
  for (const queue of queues) {
    const { group, problem, holdsRetention, deadLetterTopic } = queue
    const letters = letterTroubleOf(queue)
    if (letters !== '')
      printStderr(visibleInLine(`${group} ${letters}; see: ${lettersCommand(invocation, deadLetterTopic)}`))
    if (problem !== '') printStderr(visibleInLine(`${group}: ${problem}`))
    if (holdsRetention)
      printStderr(visibleInLine(`${group}: its unfinished jobs hold back retention, so its topic grows`))
  }
}

const lettersCommand = ({ typed }: Invocation, topic: string): string => `${typed} dead-letters list ${quoted(topic)}`

function jobCells(counts: JobCounts, isExact: boolean): (string | number)[] {
  const words = upTo(counts.waiting, isExact)
  return states.map((state) =>
    state === 'waiting' && words !== '' ? words + countText(counts.waiting) : counts[state],
  )
}

/** Adds the nearest name to the error for an unknown queue. */
async function described(client: Client, name: string): Promise<QueueDescription> {
  try {
    return await client.queue(name).describe()
  } catch (error) {
    if (!StreamBusError.is(error) || error.name !== 'GROUP_ID_NOT_FOUND') throw error
    const nearest = nearestOf(
      name,
      (await client.admin().listQueues()).map(({ group }) => group),
    )
    const remedy =
      (await standbyAdvice(client)) ?? (nearest === undefined ? error.remedy : `Did you mean "${nearest}"?`)
    throw new StreamBusError(error.name, error.message, { remedy })
  }
}

function topicOf({ group, topics }: QueueDescription, { topic }: TopicOption): string {
  const chosen = topic ?? (topics.length === 1 ? topics[0] : undefined)
  if (chosen !== undefined && topics.includes(chosen)) return chosen
  const message = `queue ${group} takes jobs from ${topics.join(', ') || 'no topic that exists and that you may see'}`
  throw new StreamBusError('USAGE', message, { remedy: 'Name one of its topics with --topic.' })
}

export function describeQueue(invocation: Invocation, name: string): Promise<void> {
  return withClient(invocation, async (client) => {
    const queue = await described(client, name)
    if (invocation.isJson) return printJson(queue)
    const { oldest, deadLetterTopic, partitions, isEstimate, pendingLetters } = queue
    const why =
      oldest &&
      (await client
        .queue(name, { topic: oldest.topic })
        .why(oldest.id)
        .catch(() => undefined))
    const isRough = (state: string): boolean => isEstimate && (state === 'waiting' || state === 'delayed')
    const wordsOf = (state: string): string =>
      isRough(state) ? 'about ' : state === 'waiting' ? upTo(queue.waiting, queue.isExact) : ''
    const counts = states.map((state) => `${wordsOf(state)}${countText(queue[state])} ${state}`)
    const others = (['dropped', 'expired'] as const).flatMap((total) =>
      queue[total] > 0 ? `${countText(queue[total])} ${total}` : [],
    )
    const pending = queue.dead > 0 && pendingLetters !== undefined ? `${countText(pendingLetters)} pending; ` : ''
    printFacts([
      ['queue', name],
      ['topics', queue.topics.join(', ') || 'none'],
      ['workers', queue.workers],
      ['jobs', [...counts, ...(queue.dying > 0 ? [`${countText(queue.dying)} dying`] : [])].join(', ')],
      ['so far', [`${countText(queue.done)} done`, countOf(queue.dead, 'dead letter'), ...others].join(', ')],
      [
        'oldest',
        oldest === null
          ? 'no job waits'
          : `${oldest.id} has waited ${spanText(oldest.waitedMs)}${why ? `: ${why.text}` : ''}`,
      ],
      ['dead letters', deadLetterTopic === '' ? 'none' : pending + lettersCommand(invocation, deadLetterTopic)],
    ])
    if (partitions.length > 1) {
      const busiest = [...partitions].sort((one, other) => openCount(other) - openCount(one)).slice(0, maxRows)
      const shown = partitions.filter((one) => busiest.includes(one))
      printLine('')
      printTable(
        ['TOPIC', 'PARTITION', ...stateHeads],
        shown.map((one) => [one.topic, one.partition, ...jobCells(one, queue.isExact)]),
      )
      if (shown.length < partitions.length)
        printStderr(`these are the busiest of ${partitions.length} partitions; --json has all`)
    }
    if (Object.keys(queue.settings).length > 0) {
      printLine('')
      printTable(['SETTING', 'VALUE'], Object.entries(queue.settings))
    }
    for (const line of [queue.problem, ...queue.warnings])
      if (line !== '') printStderr(`warning: ${visibleInLine(line)}`)
  })
}

export function explainJob(
  invocation: Invocation,
  name: string,
  id: string | undefined,
  options: TopicOption,
): Promise<void> {
  return withClient(invocation, async (client) => {
    const queue = await described(client, name)
    const job = id === undefined ? (queue.oldest ?? queue.jobs[0]) : { id, topic: topicOf(queue, options) }
    if (job === undefined) {
      const text = queue.delayed === 0 ? 'no job waits' : `no job waits, except for ${countText(queue.delayed)} delayed`
      return invocation.isJson ? printJson(null) : printLine(text)
    }
    const answer = await client.queue(name, { topic: job.topic }).why(job.id)
    printOutcome(invocation, visibleInLine(`${answer.id}: ${answer.text}`), { ...answer })
  })
}

export function setQueue(
  invocation: Invocation,
  name: string,
  entries: Readonly<Record<string, string>>,
  options: { readonly create?: boolean },
): Promise<void> {
  return withClient(invocation, async (client) => {
    await (options.create === true ? undefined : described(client, name))?.catch((error: unknown) => {
      const { name: code, message, remedy } = StreamBusError.from(error)
      if (code !== 'GROUP_ID_NOT_FOUND') throw error
      throw new StreamBusError(code, message, {
        remedy: `${remedy} To store settings for a queue that comes later, add --create.`,
      })
    })
    const settings = await client.queue(name).configure(entries)
    const changed = Object.keys(entries).map((key) => `${key}=${settings[key]}`)
    printOutcome(invocation, `queue ${name} has ${changed.join(', ')}`, { queue: name, settings })
  })
}

export interface ResetQueueOptions extends TopicOption {
  readonly to: 'earliest' | 'latest' | Date
  readonly yes?: boolean
}

export function resetQueue(invocation: Invocation, name: string, options: ResetQueueOptions): Promise<void> {
  const { to } = options
  return withClient(invocation, async (client) => {
    const queue = await described(client, name)
    const topic = topicOf(queue, options)
    const start = to instanceof Date ? to.toISOString() : to === 'earliest' ? 'the start' : 'the end'
    const open = queue.partitions.reduce((sum, one) => sum + (one.topic === topic ? openCount(one) : 0), 0)
    const unfinished = totalText({ records: open, isExact: queue.isExact }, 'job')
    if (options.yes !== true) {
      await confirm(to === 'latest' ? `discard ${unfinished}` : await rerunText(client, topic, to))
    }
    await client.queue(name, { topic }).reset(to)
    const discarded = to === 'latest' ? `, and has discarded ${unfinished}` : ''
    printOutcome(invocation, `queue ${name} begins again at ${start} of ${topic}${discarded}`, {
      queue: name,
      topic,
      to,
    })
  })
}

async function rerunText(client: Client, topic: string, to: 'earliest' | Date): Promise<string> {
  const admin = client.admin()
  if (to === 'earliest') return `run ${totalText(await admin.countRecords(topic), 'job')} in ${topic} from the start`
  const starts = await admin.listOffsets(topic, to)
  const earlier = starts.map(({ partition, offset }) => ({ partition, endOffset: offset }))
  const later = starts.flatMap(({ partition, offset }) => (offset < 0 ? [] : { partition, fromOffset: offset }))
  const jobsIn = async (ranges: CountedRange[]) => totalText(await admin.countRecords(topic, { ranges }), 'job')
  return `skip ${await jobsIn(earlier)} from before ${to.toISOString()}, and run ${await jobsIn(later)} from then on`
}

export function deleteQueue(invocation: Invocation, name: string, options: { readonly yes?: boolean }): Promise<void> {
  return withClient(invocation, async (client) => {
    const queue = await described(client, name)
    const unfinished = totalText({ records: openCount(queue), isExact: queue.isExact }, 'unfinished job')
    if (options.yes !== true) await confirm(`delete queue ${name}, which has ${unfinished}`)
    await client.admin().deleteGroup(name)
    printOutcome(invocation, `deleted queue ${name}`, { queue: name, deleted: true })
    if (queue.deadLetterTopic !== '') notice(invocation, `its dead letters stay in topic ${queue.deadLetterTopic}`)
    const [topic] = queue.topics
    if (topic === undefined) return
    const how = `${invocation.typed} topic delete ${quoted(topic)}`
    notice(
      invocation,
      `its topics stay, and a new queue on them would run all their jobs again. To prevent that: ${how}`,
    )
  })
}
