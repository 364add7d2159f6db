/**
 * `group list | describe | reset-offsets | delete | delete-offsets`.
 * Runs on: main. Touches: the client, stdout; asks before a position is moved or deleted.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { aliasOf } from '#core/base/text/name-alias.js'
import { jsonText, visibleInLine } from '#core/base/text/safe-text.js'
import { totalText, upTo } from '#core/client/record-total.js'
import type { Client, GroupPartitionDescription, OffsetReset, StartPoint } from '#src/client/index.js'
import { effectOfMoves, progressOf } from '#src/client/losses.js'
import { deadLetterTopicsOf } from '#src/client/processing/dead-letter-reader.js'
import { quoted } from '../command-line.js'
import { canAsk, confirm } from '../confirm.js'
import type { Invocation } from '../environment.js'
import { behindText, groupLines, recordsText, sentenceOf, toTheRight } from '../groups/group-lines.js'
import {
  explained,
  type GroupRow,
  groupNamed,
  groupRows,
  requireGroup,
  standbyAdvice,
} from '../groups/group-requests.js'
import { type GroupView, sampleGroup, groupSamples, showGroup } from '../groups/group-watch.js'
import { countOf, notice, onInterrupt, printJson, printLine, printOutcome, printTable, printStderr } from '../output.js'
import { coloursFor } from '#src/terminal/colours.js'
import { endBySignal } from '#src/terminal/live-view.js'
import { countText } from '#core/base/text/quantities.js'
import { Terminal } from '#src/terminal/terminal.js'
import { requireAllPartitions, requireTopic, withClient, withSuggestion } from '../with-client.js'

const maxRows = 200

export async function listGroups(invocation: Invocation, prefix: string): Promise<void> {
  const [rows, advice] = await withClient(invocation, (client) =>
    Promise.all([groupRows(client, prefix), standbyAdvice(client)]),
  )
  printGroups(invocation, prefix, rows, advice)
  const missing = rows.flatMap(({ missingPartitions = [] }) => missingPartitions)
  requireAllPartitions([...new Map(missing.map((one) => [`${one.topic} ${one.partition}`, one])).values()])
}

function printGroups(invocation: Invocation, prefix: string, rows: GroupRow[], advice: string | undefined): void {
  if (invocation.isJson) return printJson(rows)
  if (advice !== undefined) printStderr(advice)
  if (advice !== undefined && rows.length === 0) return
  if (rows.length === 0) {
    const start = `${invocation.typed} consume TOPIC --group ${quoted(prefix === '' ? 'my-group' : prefix)}`
    return printStderr(
      `there are no groups${prefix === '' ? '' : ` whose names begin with "${prefix}"`}; start one: ${start}`,
    )
  }
  const behind = toTheRight(
    'BEHIND',
    rows.map(({ lagMs, lagRecords }) => behindText(lagMs, lagRecords)),
  )
  const records = toTheRight(
    'RECORDS',
    rows.map(({ lagRecords, isExact }) => recordsText(lagRecords, isExact)),
  )
  printTable(
    ['GROUP', 'MEMBERS', 'BEHIND'.padStart(behind[0]!.length), 'RECORDS'.padStart(records[0]!.length)],
    rows.map((row, index) => [aliasOf(row.group), row.members, behind[index]!, records[index]!]),
  )
}

export interface DescribeOptions {
  readonly watch?: boolean
}

export async function describeGroup(invocation: Invocation, given: string, { watch }: DescribeOptions): Promise<void> {
  const { typed } = invocation
  await withClient(invocation, async (client) => {
    const name = await groupNamed(client, given)
    if (watch !== true) {
      const view = await explained(client, name, sampleGroup(client, name))
      const look = { colours: coloursFor(process.stdout), columns: columnsOf(), maxRows, typed }
      if (invocation.isJson) printJson(documentOf(view))
      else for (const line of groupLines(view.group, view.track, look)) printLine(line)
      return requireAllPartitions(view.group.missingPartitions)
    }
    if (invocation.isJson || !Terminal.isThere()) {
      return explained(
        client,
        name,
        printSamples(invocation, (signal) => groupSamples(client, name, signal)),
      )
    }
    const end = await explained(client, name, showGroup(client, name, typed))
    if (end !== 'key') endBySignal(end)
  })
}

function columnsOf(): number | undefined {
  return process.stdout.isTTY ? process.stdout.columns : undefined
}

/** Prints a line for each sample, as JSON or as a sentence. */
async function printSamples(
  { isJson }: Invocation,
  views: (signal: AbortSignal) => AsyncGenerator<GroupView>,
): Promise<void> {
  const ending = new AbortController()
  const stopListening = onInterrupt(() => ending.abort())
  try {
    for await (const view of views(ending.signal)) {
      const document = documentOf(view)
      printLine(isJson ? jsonText(document) : `${document.time} ${visibleInLine(document.text)}`)
    }
  } finally {
    stopListening()
  }
}

/** docs/reference/cli-formats.md describes the fields. */
function documentOf({ group, track }: GroupView) {
  const isWhole = group.missingPartitions.length === 0
  const { direction, caughtUpInMs } = (isWhole ? track.trend : undefined) ?? {}
  const { text } = sentenceOf(group, track)
  const time = new Date(isWhole ? track.last!.timeMs : Date.now()).toISOString()
  const rounded = caughtUpInMs === undefined ? null : Math.round(caughtUpInMs)
  return { time, text, direction: direction ?? null, caughtUpInMs: rounded, ...group }
}

export interface ResetOptions {
  readonly to: StartPoint
  readonly topic?: string
  readonly partition?: readonly number[]
  readonly create?: boolean
  readonly dryRun?: boolean
  readonly yes?: boolean
}

export async function resetOffsets(invocation: Invocation, given: string, options: ResetOptions): Promise<void> {
  const { to, topic, partition: partitions, create = false, dryRun = false } = options
  const { group, resets, effect } = await withClient(invocation, async (client) => {
    const group = await groupNamed(client, given)
    if (!create) await requireGroup(client, group, ' To create it at this position, add --create and --topic.')
    const topics = topic === undefined ? await topicsToMove(invocation, client, group) : [topic]
    const moveIn = (name: string | undefined, isDry: boolean) => {
      const moved = client.admin().resetOffsets(group, to, { topic: name, partitions, dryRun: isDry })
      return explained(client, group, name === undefined ? moved : withSuggestion(invocation, client, name, moved))
    }
    const move = async (isDry: boolean) => (await Promise.all(topics.map((name) => moveIn(name, isDry)))).flat()
    const planned = await move(true)
    refuseOneForMany(options, planned)
    const counted = async (resets: OffsetReset[]) => ({ group, resets, effect: await effectOf(client, resets) })
    if (dryRun) return counted(planned)
    if (options.yes !== true) {
      const effect = await effectOf(client, planned)
      if (canAsk()) printResets(planned, effect)
      await confirm(`move group ${aliasOf(group)}`, canAsk() ? '' : `Then ${effectText(effect)}.`)
    }
    return counted(await move(false))
  })
  if (invocation.isJson) return printJson({ group, dryRun, partitions: resets })
  printResets(resets, effect)
  printLine(
    dryRun
      ? 'nothing was changed (--dry-run)'
      : `moved group ${aliasOf(group)} in ${countOf(resets.length, 'partition')}`,
  )
}

/**
 * Excludes dead-letter topics, because letters that were sent back would be delivered twice. Undefined stands for all
 * topics.
 */
async function topicsToMove(invocation: Invocation, client: Client, group: string): Promise<(string | undefined)[]> {
  const { partitions } = await explained(client, group, client.admin().describeGroup(group, { partial: true }))
  const topics = [...new Set(partitions.map(({ topic }) => topic))]
  const letters = await deadLetterTopicsOf(client, topics)
  for (const name of letters) {
    notice(
      invocation,
      `${name} is left out because it holds dead letters; to move the group there, use --topic ${name}`,
    )
  }
  return letters.length === 0 ? [undefined] : topics.filter((name) => !letters.includes(name))
}

function refuseOneForMany({ to }: ResetOptions, planned: readonly OffsetReset[]): void {
  if (typeof to !== 'number' || planned.length <= 1) return
  const message = `offset ${to} is a different record in each of the ${planned.length} partitions`
  throw new StreamBusError('USAGE', message, {
    remedy: `Add --topic and --partition, or give an offset for each partition: --to 0:${to},1:${to}`,
  })
}

type Effect = Awaited<ReturnType<typeof effectOfMoves>>

const positionOf = ({ before, logStartOffset }: OffsetReset): number => Math.max(before, logStartOffset)

function effectOf(client: Client, resets: readonly OffsetReset[]): Promise<Effect> {
  return effectOfMoves(
    client,
    resets.map((one) => ({ topic: one.topic, partition: one.partition, from: positionOf(one), to: one.offset })),
  )
}

/** Prints the resets and their effect on the group's consumers. */
function printResets(resets: readonly OffsetReset[], effect: Effect): void {
  if (resets.length === 0) return printStderr('the group has no partitions')
  printTable(
    ['TOPIC', 'PARTITION', 'FROM', 'TO', 'CHANGE'],
    resets.map((one, index) => [
      one.topic,
      one.partition,
      one.before < 0 ? '-' : one.before,
      one.offset,
      changeText(one, effect.counts[index]!),
    ]),
  )
  printLine(effectText(effect))
}

function effectText({ again, skipped }: Effect): string {
  const parts = [
    ...(again.records === 0 ? [] : [`${totalText(again)} will be read again`]),
    ...(skipped.records === 0 ? [] : [`${totalText(skipped)} will be skipped`]),
  ]
  return parts.length === 0 ? 'it is there already' : parts.join(', ')
}

function changeText(reset: OffsetReset, { records, isExact }: Effect['again']): string {
  if (records <= 0) return records < 0 ? '?' : '0'
  return `${upTo(records, isExact)}${reset.offset > positionOf(reset) ? '+' : '-'}${countText(records)}`
}

async function forgettingText(client: Client, partitions: readonly GroupPartitionDescription[]): Promise<string> {
  const { read, left } = await progressOf(client, partitions)
  return `The records stay. It has read ${totalText(read)}, and has ${totalText(left)} left.`
}

export interface DeleteOptions {
  readonly yes?: boolean
}

export async function deleteGroup(invocation: Invocation, given: string, { yes }: DeleteOptions): Promise<void> {
  await withClient(invocation, async (client) => {
    const group = await groupNamed(client, given)
    if (yes !== true) {
      const { partitions } = await explained(client, group, client.admin().describeGroup(group, { partial: true }))
      await confirm(`delete group ${aliasOf(group)} and its positions`, await forgettingText(client, partitions))
    }
    await explained(client, group, client.admin().deleteGroup(group))
    printOutcome(invocation, `deleted group ${aliasOf(group)}`, { group, deleted: true })
  })
}

export interface DeleteOffsetsOptions extends DeleteOptions {
  readonly topic: string
  readonly partition?: readonly number[]
}

export async function deleteOffsets(
  invocation: Invocation,
  given: string,
  options: DeleteOffsetsOptions,
): Promise<void> {
  const { topic, partition: partitions, yes } = options
  const which = partitions === undefined ? topic : `partition ${partitions.join(', ')} of ${topic}`
  await withClient(invocation, async (client) => {
    const group = await groupNamed(client, given)
    const described = await explained(client, group, client.admin().describeGroup(group, { partial: true }))
    if (!described.partitions.some((one) => one.topic === topic)) {
      await requireTopic(invocation, client, topic)
      throw new StreamBusError('USAGE', `group ${aliasOf(group)} has no positions in ${topic}`, {
        remedy: `\`streambus group describe ${quoted(aliasOf(group))}\` shows the topics that it reads.`,
      })
    }
    if (yes !== true) {
      const own = described.partitions.filter(
        (one) => one.topic === topic && (partitions?.includes(one.partition) ?? true),
      )
      await confirm(`delete the positions of group ${aliasOf(group)} in ${which}`, await forgettingText(client, own))
    }
    const deleted = client.admin().deleteGroupOffsets(group, topic, partitions === undefined ? {} : { partitions })
    await explained(client, group, withSuggestion(invocation, client, topic, deleted))
    printOutcome(invocation, `deleted the positions of group ${aliasOf(group)} in ${which}`, {
      group,
      topic,
      partitions,
    })
  })
}
