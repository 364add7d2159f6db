/**
 * `consume TOPIC... --group GROUP`: several instances share the partitions, and a later one resumes where they stopped.
 * Runs on: main. Touches: the client, stdout (data only), stderr.
 */
import type { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { Client, Consumer, TopicPartition } from '#src/client/index.js'
import { type CommandLine, quoted } from '../command-line.js'
import type { Invocation } from '../environment.js'
import { countOf, DataOutput, notice, onInterrupt, summary, printStderr } from '../output.js'
import { type ConsumeOptions, unreadableError } from '../records/consume-options.js'
import { NumberRanges } from '../records/number-ranges.js'
import { outputProgress } from '../records/output-progress.js'
import { PrintedPositions } from '../records/printed-positions.js'
import type { RecordPrinter } from '../records/record-printer.js'
import { bytesText } from '#core/base/text/quantities.js'

export interface GroupConsumeOptions extends ConsumeOptions {
  readonly group: string
  readonly topics: readonly string[]
  readonly printer: RecordPrinter
  readonly commandLine: CommandLine
}

export async function consumeInGroup(
  invocation: Invocation,
  client: Client,
  options: GroupConsumeOptions,
): Promise<void> {
  const { group, topics, printer, commandLine, untilEnd, quiet = false } = options
  const isSkipping = options.skipUnreadable ?? options.skipMessageOnError ?? false
  const isTalking = !quiet && !invocation.isJson
  let unreadable: StreamBusError | undefined
  const partitions = new Partitions(isTalking)
  if (options.from !== undefined || options.last !== undefined) await noticeIfPlaced(invocation, client, group, topics)
  if (isTalking)
    printStderr(`joining group ${group}, ${untilEnd ? 'to the end of its topics' : 'following until Ctrl-C'}`)
  const consumer = client.consumer({
    topics,
    group,
    untilEnd,
    from: options.last === undefined ? options.from : { last: options.last },
    partitions: options.partition,
    filter: options.filter,
    decode: options.decode,
    // Commit manually, because a record counts as processed only once it is printed.
    commit: 'manual',
    onAssigned: (added) => {
      positions.forget(added)
      partitions.add(added)
    },
    onRevoked: async (removed) => {
      await positions.release(removed)
      partitions.remove(removed)
    },
    onLost: (removed) => {
      positions.forget(removed)
      partitions.remove(removed)
    },
    onWarning: (warning) => notice(invocation, `${warning.message}. ${warning.remedy}`),
    onError: (error) => {
      if (printer.isDone) return 'skip'
      if (isSkipping) notice(invocation, `skipped: ${error.message}`)
      else {
        unreadable = error
        printer.stop()
      }
      return 'skip'
    },
  })
  const positions = new PrintedPositions(consumer, (message) => notice(invocation, message))
  const reader = new Reader(consumer, printer, positions)
  const startMs = performance.now()
  const line = outputProgress(invocation, options, consumer, printer)
  try {
    await reader.toEnd()
  } finally {
    line?.end()
    positions.end()
    partitions.end()
  }
  if (unreadable !== undefined) throw unreadableError(unreadable)
  if (reader.output.isClosed || quiet) return
  const seconds = (performance.now() - startMs) / 1000
  const resume = commandLine.again(invocation.environment.typed, ['from', 'last'], [])
  const { printedCount, printedBytes } = printer
  const came = `${countOf(printedCount, 'record')}, ${bytesText(printedBytes)} in ${seconds.toFixed(1)} s`
  summary(invocation, `${topics.join(', ')}: ${came}\ngroup ${group} goes on with: ${resume}`, {
    topics,
    group,
    records: printedCount,
    bytes: printedBytes,
    seconds: Number(seconds.toFixed(3)),
    resume,
  })
}

/** Warns if the group has committed offsets, because a start position applies only to topics that it has never read. */
async function noticeIfPlaced(
  invocation: Invocation,
  client: Client,
  group: string,
  topics: readonly string[],
): Promise<void> {
  // A group that does not exist yet has no positions.
  const described = await client
    .admin()
    .describeGroup(group, { partial: true })
    .catch(() => undefined)
  const isPlaced = described?.partitions.some((one) => one.committedOffset >= 0 && topics.includes(one.topic)) ?? false
  if (!isPlaced) return
  const move = `${invocation.typed} group reset-offsets ${quoted(group)} --to WHERE`
  notice(invocation, `group ${group} goes on where it was: --from and --last don't move it; this does: ${move}`)
}

/** Prints until the end, Ctrl-C, or the output is closed. A batch in progress is finished first. */
class Reader {
  readonly output: DataOutput
  private isEnding = false
  private readonly consumer: Consumer
  private readonly printer: RecordPrinter
  private readonly positions: PrintedPositions
  private isPrinting = false

  constructor(consumer: Consumer, printer: RecordPrinter, positions: PrintedPositions) {
    this.consumer = consumer
    this.printer = printer
    this.positions = positions
    this.output = new DataOutput(() => this.end())
  }

  async toEnd(): Promise<void> {
    const stopListening = onInterrupt(() => this.end())
    try {
      for await (const batch of this.consumer) {
        this.isPrinting = true
        const { topic, partition } = batch
        const bytes = this.printer.print(batch)
        const whole = this.printer.isDone ? batch.baseOffset : batch.nextOffset
        const nextOffset = this.printer.positions.get(partition) ?? whole
        await this.output.writeThrough(bytes)
        if (!this.output.isClosed) this.positions.add({ topic, partition, nextOffset })
        this.isPrinting = false
        if (this.isEnding || this.printer.isDone) break
      }
    } finally {
      this.isEnding = true
      stopListening()
      await this.consumer.close()
    }
  }

  private end(): void {
    this.isEnding = true
    if (!this.isPrinting) void this.consumer.close()
  }
}

/** Assignment changes come in bursts, and a consumer that exits gives up all its partitions. */
const settledMs = 200

/** The partitions that this command currently reads. Prints them once they stop changing. */
class Partitions {
  private held: readonly TopicPartition[] = []
  private readonly isTalking: boolean
  private timer: ReturnType<typeof setTimeout> | undefined

  constructor(isTalking: boolean) {
    this.isTalking = isTalking
  }

  add(added: readonly TopicPartition[]): void {
    this.remove(added)
    this.held = [...this.held, ...added]
  }

  remove(removed: readonly TopicPartition[]): void {
    const isRemoved = (one: TopicPartition) =>
      removed.some(({ topic, partition }) => topic === one.topic && partition === one.partition)
    this.held = this.held.filter((one) => !isRemoved(one))
    this.end()
    if (this.isTalking) this.timer = setTimeout(() => printStderr(this.text()), settledMs)
  }

  private text(): string {
    if (this.held.length === 0) return 'waiting: the other consumers of the group have all partitions'
    return `reading ${textOf(this.held)}`
  }

  end(): void {
    clearTimeout(this.timer)
  }
}

/** `orders 0 to 2; refunds 1`. */
function textOf(partitions: readonly TopicPartition[]): string {
  const ranges = new Map<string, NumberRanges>()
  for (const { topic, partition } of partitions) {
    if (!ranges.has(topic)) ranges.set(topic, new NumberRanges())
    ranges.get(topic)!.add(partition)
  }
  return Array.from(ranges, ([topic, numbers]) => `${topic} ${numbers.text()}`).join('; ')
}
