/**
 * `dead-letters list | show | redrive`: shows the records that consumers gave up on and why, and sends them back to the
 * group that failed.
 * Runs on: main. Touches: the client, stdout; asks on a terminal before letters are sent back.
 */
import { plainWords } from '#core/client/lag-track.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { jsonText, visibleInLine } from '#core/base/text/safe-text.js'
import type { Client, ConsumedRecord, ConsumerOptions } from '#src/client/index.js'
import { deadLetterPrefix, isDeadLetter } from '#src/client/processing/dead-letters.js'
import {
  type DeadLetter,
  DeadLetterCauses,
  type DeadLetterQuery,
  placeOfDeadLetter,
  sendBack,
  pendingDeadLetters,
} from '#src/client/processing/dead-letter-reader.js'
import { isLetterHeader } from '#core/wire/protocol/dead-letter-headers.js'
import { quoted } from '../command-line.js'
import { canAsk, confirm } from '../confirm.js'
import type { Invocation } from '../environment.js'
import { toTheRight } from '../groups/group-lines.js'
import { queueNamed, requireGroup } from '../groups/group-requests.js'
import { countOf, notice, onInterrupt, printFacts, printJson, printLine, printTable, printStderr } from '../output.js'
import { Pace } from '../records/pace.js'
import { bufferOf, textOf } from '../records/value-format.js'
import { ProgressLine, progressText, showsProgress } from '#src/terminal/progress-line.js'
import { countText } from '#core/base/text/quantities.js'
import { requireTopic, withClient } from '../with-client.js'

export interface DeadLetterOptions {
  readonly group?: string
  readonly filter?: string
}

const maxReasonColumns = 200

export async function listDeadLetters(
  invocation: Invocation,
  topic: string,
  options: DeadLetterOptions,
): Promise<void> {
  const causes = new DeadLetterCauses()
  await forEachDeadLetter(invocation, topic, options, (letter) => {
    causes.add(letter)
    return true
  })
  const { count } = causes
  const sorted = causes.sorted()
  if (invocation.isJson) {
    return printJson(sorted.map(({ newestMs, ...cause }) => ({ ...cause, newest: new Date(newestMs).toISOString() })))
  }
  if (count === 0)
    return printStderr(`${topic} has no dead letters${options.group === undefined ? '' : ` for ${options.group}`}`)
  const newestMs = Math.max(...sorted.map((cause) => cause.newestMs))
  printLine(`${topic} has ${countOf(count, 'dead letter')}; the newest failed ${agoText(newestMs)}`)
  printLine('')
  const counts = toTheRight(
    'LETTERS',
    sorted.map((cause) => countText(cause.count)),
  )
  printTable(
    ['LETTERS'.padStart(counts[0]!.length), 'NEWEST', 'GROUP', 'FROM', 'PLACE', 'REASON'],
    sorted.map((cause, index) => [
      counts[index]!,
      agoText(cause.newestMs),
      cause.group === '' ? '-' : cause.group,
      cause.topic,
      cause.place,
      cause.reason.slice(0, maxReasonColumns),
    ]),
  )
  const { typed } = invocation
  printStderr(`\nlook at one: ${typed} dead-letters show ${quoted(topic)} ${sorted[0]!.place}`)
}

function agoText(timeMs: number): string {
  return `${plainWords.span(Date.now() - timeMs)} ago`
}

/** `take` returns whether it wants more. */
async function forEachDeadLetter(
  invocation: Invocation,
  topic: string,
  query: DeadLetterQuery,
  take: (letter: DeadLetter) => boolean,
): Promise<void> {
  await withClient(invocation, async (client) => {
    await requireTopic(invocation, client, topic)
    let isEmpty = true
    for await (const letter of pendingDeadLetters(client, topic, query)) {
      isEmpty = false
      if (!take(letter)) return
    }
    if (isEmpty) await refuseWrongNames(client, topic, query.group)
  })
}

/** Throws for an unknown group or a topic of other records, where "has no dead letters" would be misleading. */
async function refuseWrongNames(client: Client, topic: string, group: string | undefined): Promise<void> {
  const hasOne = async (options: Partial<ConsumerOptions>, isWanted: (record: ConsumedRecord) => boolean) => {
    for await (const record of client.consumer({ topic, untilEnd: true, ...options }).records()) return isWanted(record)
    return false
  }
  const isOther = await hasOne({ from: { last: 1 } }, (record) => !isDeadLetter(record))
  if (isOther && !(await hasOne({ filter: `"${deadLetterPrefix}topic" in headers` }, isDeadLetter))) {
    const names = (await client.admin().listTopics()).map(({ name }) => name)
    const likely = names.find((name) => name.startsWith(`${topic}.`) && /dead|dlq/i.test(name))
    throw new StreamBusError('USAGE', `the records of ${topic} are not dead letters`, {
      remedy: likely === undefined ? 'Give the topic that is in deadLetters.' : `Did you mean "${likely}"?`,
    })
  }
  if (group !== undefined && (await queueNamed(client, group)) === undefined) await requireGroup(client, group)
}

export interface ShowOptions extends DeadLetterOptions {
  readonly maxMessages: number
}

export async function showDeadLetters(
  invocation: Invocation,
  topic: string,
  place: string | undefined,
  options: ShowOptions,
): Promise<void> {
  let shown = 0
  let ofOriginal: string | undefined
  const { maxMessages, ...query } = options
  await forEachDeadLetter(invocation, topic, query, (letter) => {
    if (`${letter.partition}:${letter.offset}` === place) ofOriginal = placeOfDeadLetter(letter)
    if (place !== undefined && placeOfDeadLetter(letter) !== place) return true
    if (invocation.isJson) printLine(jsonText(documentOf(letter)))
    else {
      if (shown > 0) printLine('')
      printDeadLetter(letter)
    }
    return ++shown < maxMessages && place === undefined
  })
  if (shown > 0) return
  if (place === undefined) return printStderr(`${topic} has no dead letters`)
  throw new StreamBusError('OFFSET_OUT_OF_RANGE', `${topic} has no dead letter at ${place}`, {
    remedy:
      ofOriginal === undefined
        ? `It may have been sent back. See \`streambus dead-letters list ${quoted(topic)}\`.`
        : `The job or record ${place} has its dead letter at ${ofOriginal}. Ask for that.`,
  })
}

/** docs/reference/cli-formats.md describes the fields. */
function documentOf(letter: DeadLetter) {
  const { topic, partition, offset, group, attempts, reason, record } = letter
  const [key, keyEncoding] = exactly(record.key)
  const [value, encoding] = exactly(record.value)
  const headers = record.headers.map((header) => [header.key, ...exactly(header.value)])
  const failed = new Date(record.timestampMs).toISOString()
  return {
    place: placeOfDeadLetter(letter),
    topic,
    partition,
    offset,
    group,
    attempts,
    reason,
    failed,
    key,
    keyEncoding,
    value,
    encoding,
    headers,
    ...(letter.omitted !== '' && { omitted: letter.omitted }),
  }
}

/** Bytes that aren't UTF-8 are returned as base64, with the encoding. */
function exactly(bytes: Uint8Array | null): readonly [text: string | null, encoding?: 'base64'] {
  if (bytes === null) return [null]
  const buffer = bufferOf(bytes, 0, bytes.length)
  const text = textOf(buffer)
  return text === undefined ? [buffer.toString('base64'), 'base64'] : [text]
}

function printDeadLetter(letter: DeadLetter): void {
  const { topic, partition, offset, group, attempts, reason, omitted, record } = letter
  const own = record.headers.filter(({ key }) => !isLetterHeader(key))
  const shown = (bytes: Uint8Array | null) => (bytes === null ? 'null' : Buffer.from(bytes).toString())
  const content = [
    ['key', record.keyText() ?? 'null'] as const,
    ...own.map(({ key, value }) => [`header ${key}`, shown(value)] as const),
    ['value', record.text() ?? 'null'] as const,
  ]
  printFacts([
    ['letter', placeOfDeadLetter(letter)],
    ['from', `${topic} partition ${partition} offset ${offset}`],
    ['group', group === '' ? 'none' : group],
    ['failed', `${new Date(record.timestampMs).toISOString()}, after ${countOf(attempts, 'attempt')}`],
    ['reason', reason],
    ...(omitted === '' ? content : [['content', `left out: ${omitted}`] as const]),
  ])
}

export interface RedriveOptions extends DeadLetterOptions {
  readonly rate?: number
  readonly dryRun?: boolean
  readonly toTopic?: boolean
  readonly yes?: boolean
}

export async function redriveDeadLetters(
  invocation: Invocation,
  topic: string,
  options: RedriveOptions,
): Promise<void> {
  const { filter, group, rate, dryRun = false, yes } = options
  const ending = new AbortController()
  const stopListening = onInterrupt(() => ending.abort())
  const tally = new DeadLetterCounts()
  try {
    await withClient(invocation, async (client) => {
      await requireTopic(invocation, client, topic)
      const asks = canAsk() && yes !== true
      const isShown = showsProgress() && !invocation.isJson
      const found = new DeadLetterCounts()
      if (dryRun || asks || isShown) {
        for await (const letter of pendingDeadLetters(client, topic, { filter, group })) found.add(letter)
        if (found.isEmpty) await refuseWrongNames(client, topic, group)
        if (dryRun || found.count === 0) return report(invocation, topic, found, true)
        if (asks) await confirm(`send ${found.text()}`)
      }
      const pace = rate === undefined ? undefined : new Pace(rate)
      const textOf = (seconds: number) =>
        progressText({ done: tally.count, total: found.count, unit: 'dead letters' }, seconds)
      const line = isShown ? new ProgressLine(textOf) : undefined
      await sendBack(client, topic, {
        filter,
        group,
        pace: pace && (() => pace.next()),
        toTopic: options.toTopic,
        onDone: (letter) => tally.add(letter),
        onMissing: () => tally.missing++,
        isEnough: () => ending.signal.aborted,
      }).finally(() => line?.end())
      if (tally.isEmpty && !ending.signal.aborted) await refuseWrongNames(client, topic, group)
      report(invocation, topic, tally, false)
      for (const name of tally.groups.keys()) await warnIfUnread(invocation, client, topic, name)
    })
  } finally {
    stopListening()
  }
}

/** Letters that were sent back, or would be. */
export class DeadLetterCounts {
  /** How many went to each group. */
  readonly groups = new Map<string, number>()
  /** Letters that can't be sent back, because their consumers had no group. */
  withoutGroup = 0
  /** Letters that stay, because the topic has deleted the originals that they need. */
  missing = 0

  add({ group }: DeadLetter): void {
    if (group === '') this.withoutGroup++
    else this.groups.set(group, (this.groups.get(group) ?? 0) + 1)
  }

  get isEmpty(): boolean {
    return this.groups.size === 0 && this.withoutGroup + this.missing === 0
  }

  get count(): number {
    return [...this.groups.values()].reduce((sum, count) => sum + count, 0)
  }

  text(): string {
    const texts = Array.from(this.groups, ([group, count]) => `${countOf(count, 'dead letter')} back to ${group}`)
    // The name of a group comes from a header of the letter, which may hold anything.
    return visibleInLine(texts.join(', '))
  }
}

function report(invocation: Invocation, topic: string, tally: DeadLetterCounts, isDry: boolean): void {
  const { count, withoutGroup, missing } = tally
  const groups = Object.fromEntries(tally.groups)
  if (invocation.isJson)
    printJson({ topic, sent: isDry ? 0 : count, dryRun: isDry, groups, withoutGroup, ...(missing > 0 && { missing }) })
  else if (count === 0) printStderr(`${topic} has no dead letters that can be sent back`)
  else printLine(`${isDry ? 'would send' : 'sent'} ${tally.text()}`)
  const remedy = '--to-topic adds them to it again, where all its readers get them'
  if (missing > 0)
    notice(invocation, `the topic no longer has the jobs of ${countOf(missing, 'dead letter')}; ${remedy}`)
  if (withoutGroup === 0) return
  const text = `${countOf(withoutGroup, 'dead letter')} can't be sent back: they come from flows, or had no group`
  notice(invocation, text)
}

/** Warns that the letters will wait until a consumer reads them, which the user may not expect. */
async function warnIfUnread(invocation: Invocation, client: Client, topic: string, group: string): Promise<void> {
  const queue = await queueNamed(client, group)
  if (queue?.workers === 0) notice(invocation, `queue ${group} has no worker now; the next one gets them`)
  if (queue !== undefined) return
  const members = await client
    .admin()
    .describeGroup(group, { partial: true })
    .then((described) => described.members)
    .catch(() => [])
  if (members.some(({ partitions }) => partitions.some((one) => one.topic === topic))) return
  const how = `run({ deadLetters: '${topic}', eachRecord }), or an SDK with these dead letters,`
  notice(invocation, `no consumer of group ${group} reads ${topic} now; the next one that uses ${how} gets them`)
}
