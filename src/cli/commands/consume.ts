/**
 * `consume TOPIC...`: prints records on stdout, as lines, by template or as JSON.
 * Runs on: main. Touches: the client, stdout (data only), stderr.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { Client, Consumer, ConsumerOptions, FailedAt, StartPoint } from '#src/client/index.js'
import type { CommandLine } from '../command-line.js'
import type { Invocation } from '../environment.js'
import { ExitCode } from '../exit-code.js'
import { countOf, DataOutput, notice, onInterrupt, summary, printStderr } from '../output.js'
import { type ConsumeOptions, unreadableError, writerOf } from '../records/consume-options.js'
import { isToFile, outputProgress } from '../records/output-progress.js'
import { recordFilterOf } from '../records/record-filter.js'
import { RecordPrinter } from '../records/record-printer.js'
import { TimeOrder } from '../records/time-order.js'
import { hideProgress, type ProgressLine } from '#src/terminal/progress-line.js'
import { bytesText, countText } from '#core/base/text/quantities.js'
import { requireTopic, withClient } from '../with-client.js'
import { consumeInGroup } from './consume-group.js'
import { startOfLast } from '../last-records.js'

/** Resolves with the exit code. */
export async function consume(
  invocation: Invocation,
  topics: readonly string[],
  options: ConsumeOptions,
  commandLine: CommandLine,
): Promise<number> {
  const write = writerOf(options, invocation.isJson, process.stdout.isTTY)
  if (options.byTime) checkByTime(topics, options)
  await withClient(invocation, async (client) => {
    for (const topic of topics) await requireTopic(invocation, client, topic)
    const { inBroker: filter, here: test } = await recordFilterOf(client, topics[0]!, options)
    const printer = new RecordPrinter({ write, test, maxCount: options.maxMessages ?? Number.POSITIVE_INFINITY })
    const { group } = options
    if (group === undefined)
      return printRecords(invocation, client, topics, { ...options, filter }, printer, commandLine)
    return consumeInGroup(invocation, client, { ...options, filter, group, topics, printer, commandLine })
  })
  return ExitCode.done
}

async function printRecords(
  invocation: Invocation,
  client: Client,
  topics: readonly string[],
  options: ConsumeOptions,
  printer: RecordPrinter,
  commandLine: CommandLine,
): Promise<void> {
  const topic = topics.join(', ')
  const isQuiet = options.quiet ?? false
  if (!isQuiet && !invocation.isJson) printStderr(introduction(topic, options))
  const startMs = performance.now()
  const isSkipping = options.skipUnreadable ?? options.skipMessageOnError ?? false
  let unreadable: { readonly error: StreamBusError; readonly at: FailedAt } | undefined
  const { filter, partition: partitions } = options
  const last = lastCountOf(options)
  const isFiltering = filter !== undefined || printer.isFiltering
  const from = last && topics.length === 1 ? await startOfLast(client, { topic, partitions }, last) : startOf(options)
  const consumerOptions: ConsumerOptions = {
    topics,
    filter,
    decode: options.decode,
    from,
    untilEnd: options.untilEnd,
    partitions,
    onWarning: (warning) => notice(invocation, `${warning.message}. ${warning.remedy}`),
    // Always return 'skip', so that the earlier records are printed. Without --skip-unreadable, the printer then stops.
    onError: (error, at) => {
      if (printer.isDone) return 'skip'
      if (isSkipping) notice(invocation, `skipped: ${error.message}`)
      else {
        unreadable = { error, at }
        printer.stop()
      }
      return 'skip'
    },
  }
  const consumer = options.byTime
    ? await inTimeOrder(client, topic, consumerOptions, printer)
    : client.consumer(consumerOptions)
  const output = new DataOutput(() => void consumer.close())
  const line = outputProgress(invocation, options, consumer, printer)
  await readAll(consumer, output, printer, line)
  // `--from` can only name the partitions of a single topic.
  const next = topics.length > 1 ? {} : { ...consumer.positions(), ...Object.fromEntries(printer.positions) }
  if (unreadable !== undefined) {
    const { error, at } = unreadable
    const resumeAt = topics.length > 1 ? {} : { ...next, [at.partition]: at.offset }
    throw unreadableError(error, resumeCommand(invocation, resumeAt, commandLine, true))
  }
  if (output.isClosed || isQuiet) return
  const readCount = isFiltering ? consumer.progress().scanned : printer.printedCount
  printSummary(invocation, topic, printer, readCount, (performance.now() - startMs) / 1000, next, commandLine)
}

function checkByTime(topics: readonly string[], options: ConsumeOptions): void {
  if (topics.length > 1) {
    const remedy = 'Run it for each topic.'
    throw new StreamBusError('USAGE', `--by-time reads one topic, but ${topics.length} are named`, { remedy })
  }
  const last = lastCountOf(options)
  if (last === undefined) return
  const remedy = 'Start at a time instead, such as --from -5m.'
  throw new StreamBusError('USAGE', `--by-time can't start with the last ${countOf(last, 'record')}`, { remedy })
}

async function inTimeOrder(
  client: Client,
  topic: string,
  options: ConsumerOptions,
  printer: RecordPrinter,
): Promise<TimeOrder> {
  const all = async () => (await client.admin().listOffsets(topic, 'latest')).map(({ partition }) => partition)
  const partitions = options.partitions ?? (await all())
  return new TimeOrder(client, options, partitions, () => printer.isDone)
}

/** Reads until the end, Ctrl-C, or the output is closed. */
async function readAll(
  consumer: Consumer | TimeOrder,
  output: DataOutput,
  printer: RecordPrinter,
  line: ProgressLine | undefined,
): Promise<void> {
  const sharesTerminal = line !== undefined && !isToFile()
  let wasInterrupted = false
  const stopListening = onInterrupt(() => {
    wasInterrupted = true
    void consumer.close()
  })
  try {
    for await (const batch of consumer) {
      if (wasInterrupted) break
      if (sharesTerminal) hideProgress()
      await output.writeThrough(printer.print(batch))
      if (printer.isDone || output.isClosed) break
    }
  } finally {
    line?.end()
    stopListening()
    await consumer.close()
  }
}

function lastCountOf({ from, last }: ConsumeOptions): number | undefined {
  return last ?? (typeof from === 'object' && 'last' in from ? from.last : undefined)
}

function startOf({ from, last }: ConsumeOptions): StartPoint {
  return last === undefined ? (from ?? 'earliest') : { last }
}

function introduction(topic: string, options: ConsumeOptions): string {
  const { untilEnd, maxMessages } = options
  const end = untilEnd ? 'to its current end' : 'following until Ctrl-C'
  const most = maxMessages === undefined ? '' : `, at most ${countOf(maxMessages, 'record')}`
  return `reading ${topic} from ${describe(startOf(options))}, ${end}${most}`
}

function describe(from: StartPoint): string {
  if (typeof from === 'number') return `offset ${from}`
  if (typeof from === 'string') return from
  if ('last' in from) return from.last === 1 ? 'its last record' : `its last ${countText(from.last)} records`
  return 'timestampMs' in from ? new Date(from.timestampMs).toISOString() : 'given offsets'
}

/** Returns the command that resumes from these offsets, or undefined if none is known. */
function resumeCommand(
  { environment }: Invocation,
  next: Readonly<Record<number, number>>,
  commandLine: CommandLine,
  isSkipping = false,
): string | undefined {
  const from = Object.entries(next)
    .map(([partition, offset]) => `${partition}:${offset}`)
    .join(',')
  const added = ['--from', from, ...(isSkipping ? ['--skip-unreadable'] : [])]
  return from === '' ? undefined : commandLine.again(environment.typed, ['from', 'last'], added)
}

function printSummary(
  invocation: Invocation,
  topic: string,
  { printedCount, printedBytes }: RecordPrinter,
  readCount: number,
  seconds: number,
  next: Readonly<Record<number, number>>,
  commandLine: CommandLine,
): void {
  const recordsPerSecond = readCount / Math.max(seconds, 0.001)
  const resume = resumeCommand(invocation, next, commandLine)
  const of = printedCount === readCount ? '' : ` of ${countText(readCount)} read`
  const lines = [
    `${topic}: ${countOf(printedCount, 'record')}${of}, ${bytesText(printedBytes)} in ${seconds.toFixed(1)} s ` +
      `(${countText(recordsPerSecond)} records/s)`,
  ]
  if (resume !== undefined) lines.push(`go on with: ${resume}`)
  summary(invocation, lines.join('\n'), {
    topic,
    records: printedCount,
    recordsRead: readCount,
    bytes: printedBytes,
    seconds: Number(seconds.toFixed(3)),
    recordsPerSecond: Math.round(recordsPerSecond),
    next,
    resume,
  })
}
