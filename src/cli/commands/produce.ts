/**
 * `produce TOPIC [FILE]`: sends lines, lines of JSON, rows of CSV or the whole input as records.
 * Runs on: main. Touches: stdin or the file, the client, stdout (with -v), stderr.
 */
import { isUtf8 } from 'node:buffer'
import { createReadStream, readFileSync, statSync } from 'node:fs'
import type { Readable } from 'node:stream'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { Client, Producer, ProducerOptions, ProducerRecord } from '#src/client/index.js'
import type { HeaderArgument } from '../arguments.js'
import { quoted } from '../command-line.js'
import type { Invocation } from '../environment.js'
import { ExitCode } from '../exit-code.js'
import { notice, onInterrupt, printStderr } from '../output.js'
import type { CsvOptions } from '../records/csv-rows.js'
import { Deliveries, type DeliveryOptions } from '../records/deliveries.js'
import type { ValueEncoder } from '#src/client/schemas/encode/value-encoder.js'
import type { InputFormat } from '../records/formats.js'
import { showInputProgress } from '../records/input-progress.js'
import { Pace } from '../records/pace.js'
import { readRecords, type RecordTaker, type SourceOptions } from '../records/record-source.js'
import { RejectsFile } from '../records/rejects-file.js'
import { requireTopic, withClient } from '../with-client.js'

export interface ProduceOptions extends CsvOptions, DeliveryOptions {
  readonly format: InputFormat
  readonly encoding?: string
  readonly raw?: boolean
  readonly keySeparator?: string
  readonly key?: string
  readonly header?: readonly HeaderArgument[]
  readonly nullIfEmpty?: boolean
  readonly partition?: number
  readonly ignorePartition?: boolean
  readonly timeout: number
  readonly compression: NonNullable<ProducerOptions['compression']>
  readonly rate?: number
  readonly encode?: boolean
  readonly message?: string
  readonly rejects?: string
}

const defaultTimeoutSeconds = 120

/** Resolves with the exit code; throws when any record was not acknowledged. */
export async function produce(
  invocation: Invocation,
  topic: string,
  path: string | undefined,
  options: ProduceOptions,
): Promise<number> {
  const source = sourceOf(topic, options)
  const input = openInput(path, topic, invocation.typed)
  const deliveries = new Deliveries(invocation, options)
  const inputPath = input === process.stdin ? undefined : path
  if (options.rejects !== undefined) deliveries.rejects = new RejectsFile(options.rejects, inputPath)
  const isPrinting = options.verbose === true && process.stdout.isTTY
  const endProgress =
    options.quiet || invocation.isJson || isPrinting || source.format === 'raw'
      ? undefined
      : showInputProgress(inputPath, () => deliveries.lastNumber)
  try {
    await withClient(
      invocation,
      (client) => produceAll(invocation, client, input, source, options, deliveries),
      (error) => {
        deliveries.breakOff(error)
        input.destroy()
      },
    )
  } finally {
    endProgress?.()
    const { deliveredCount, failed } = deliveries
    // Skip the summary if nothing was read because the topic or the broker is missing.
    if (deliveredCount > 0 || failed.count > 0 || input.readableEnded) deliveries.printSummary(topic)
    deliveries.rejects?.close()
  }
  if (deliveries.error !== undefined) throw explained(deliveries.error, source)
  return ExitCode.done
}

/** Records copied from a topic with more partitions may name partitions that this topic lacks. */
function explained(error: StreamBusError, { format }: SourceOptions): StreamBusError {
  if (format !== 'ndjson' || error.reason !== 'NO_SUCH_PARTITION') return error
  const remedy = `${error.remedy} Add --ignore-partition to choose partitions by key instead of copying them.`
  return new StreamBusError(error.name, error.message, { remedy, cause: error })
}

/** The options that only some formats have. */
const formatOptions: readonly (readonly [
  keyof ProduceOptions,
  flag: string,
  readonly InputFormat[],
  remedy: string,
])[] = [
  ['keySeparator', '--key-separator', ['lines'], 'Use --key instead, or --key-column for CSV.'],
  ['encoding', '--encoding', ['lines', 'ndjson', 'csv'], 'Leave it out: raw input is never converted.'],
  ['nullIfEmpty', '--null-if-empty', ['lines', 'raw', 'ndjson'], 'Leave it out: a row is never an empty value.'],
  ['rejects', '--rejects', ['lines', 'ndjson', 'csv'], 'Leave it out: raw input is one record.'],
  ['keyColumn', '--key-column', ['csv'], 'Add --format csv.'],
  ['separator', '--separator', ['csv'], 'Add --format csv, or use -k to split lines into key and value.'],
  ['columns', '--columns', ['csv'], 'Add --format csv.'],
  ['skipLines', '--skip-lines', ['csv'], 'Add --format csv.'],
]

function sourceOf(topic: string, options: ProduceOptions): SourceOptions {
  const format = options.raw ? 'raw' : options.format
  for (const [name, flag, formats, remedy] of formatOptions) {
    if (options[name] === undefined || formats.includes(format)) continue
    const message = `${flag} needs --format ${formats.join(' or ')}, but the format is ${format}`
    throw new StreamBusError('USAGE', message, { remedy })
  }
  if (options.rejects !== undefined && options.acks === 0) {
    throw new StreamBusError('USAGE', '--rejects needs answers, but --acks is 0', { remedy: 'Leave out --acks.' })
  }
  const { key, keySeparator, header: headers = [], columns = [] } = options
  refuseReplacedBytes([key, keySeparator, ...headers.flat(), ...columns])
  return {
    ...options,
    topic,
    format,
    headers,
    nullIfEmpty: options.nullIfEmpty ?? false,
    ignorePartition: options.ignorePartition ?? false,
  }
}

/** Node.js replaces the bytes of an argument that aren't UTF-8 with U+FFFD, before any program sees them. */
function refuseReplacedBytes(texts: readonly (string | undefined)[]): void {
  const text = texts.find((one) => one?.includes('\ufffd'))
  if (text === undefined || wereArgumentsUtf8()) return
  throw new StreamBusError('USAGE', `the argument "${text}" is not UTF-8`, {
    remedy: 'Set the terminal to UTF-8, or give keys and headers in base64 with --format ndjson.',
  })
}

/** Only Linux keeps the original bytes, and only if they didn't pass through npm. */
function wereArgumentsUtf8(): boolean {
  try {
    return process.env['npm_command'] === undefined && isUtf8(readFileSync('/proc/self/cmdline'))
  } catch {
    return false
  }
}

function openInput(path: string | undefined, topic: string, typed: string): Readable {
  if (path === undefined || path === '-') return process.stdin
  try {
    if (statSync(path).isDirectory()) throw Object.assign(new Error('a folder'), { code: 'EISDIR' })
    return createReadStream(path)
  } catch (cause) {
    const { code } = cause as { code?: string }
    const why = code === 'ENOENT' ? 'there is no such file' : `it can't be read (${code})`
    const remedy = `Check the path. To send it as text: echo ${quoted(path)} | ${typed} produce ${topic}`
    throw new StreamBusError('USAGE', `${path}: ${why}`, { cause, remedy })
  }
}

async function produceAll(
  invocation: Invocation,
  client: Client,
  input: Readable,
  source: SourceOptions,
  options: ProduceOptions,
  deliveries: Deliveries,
): Promise<void> {
  const { topic } = source
  await requireTopic(invocation, client, topic)
  const encoder = await encoderFor(invocation, client, source, options)
  const producer = client.producer({
    acks: options.acks,
    lingerMs: 5,
    // The client's default is the same, but doesn't count the time that a quota holds records back.
    deliveryTimeoutMs: options.timeout === defaultTimeoutSeconds ? undefined : Math.max(1, options.timeout * 1000),
    compression: options.compression,
    onRetry: retryReporter(invocation, options.timeout),
  })
  if (input === process.stdin && process.stdin.isTTY && !options.quiet) {
    printStderr(`${invitations[source.format]} for ${topic}; Ctrl-D ends`)
  }
  const stopListening = onInterrupt(() => input.destroy())
  const pace = options.rate === undefined ? undefined : new Pace(options.rate)
  const taker: RecordTaker = {
    record(given, from) {
      const number = deliveries.begin(from)
      let record = given
      try {
        if (encoder !== undefined) record = encoded(given, encoder)
      } catch (error) {
        deliveries.fail(number, error)
        return undefined
      }
      if (pace === undefined) return send(producer, record, number, deliveries)
      return pace.next().then(() => send(producer, record, number, deliveries))
    },
    unreadable: deliveries.rejects && ((error, from) => deliveries.fail(deliveries.begin(from), error)),
    chunk: () => producer.ready(),
  }
  try {
    const isCutOff = await readRecords(input, { ...source, encoder }, taker)
    if (isCutOff) notice(invocation, 'the last line was not complete, and was not sent')
  } finally {
    stopListening()
    // Closing the producer waits for all responses. Failures are counted per record.
    await producer.close()
  }
}

/** Reports why sending is stalled once the refusals persist, rather than for each brief one. */
function retryReporter(invocation: Invocation, timeoutSeconds: number): (error: StreamBusError) => void {
  let sinceMs = 0
  let lastMs = Number.NEGATIVE_INFINITY
  let reportedAtMs = Number.NEGATIVE_INFINITY
  return ({ message, reason }) => {
    // The client reports quotas by itself, and keeps trying for as long as they take.
    if (reason === 'ABOVE_QUOTA') return
    const nowMs = performance.now()
    if (nowMs - lastMs > retryPauseMs) sinceMs = nowMs
    lastMs = nowMs
    if (nowMs - sinceMs < reportAfterMs || nowMs - reportedAtMs < repeatMs) return
    reportedAtMs = nowMs
    notice(invocation, `the broker refuses records for now (${message}); trying again for up to ${timeoutSeconds} s`)
  }
}

/** Refusals further apart than this are unrelated, because retries come more often. */
const retryPauseMs = 10_000
const reportAfterMs = 2000
const repeatMs = 30_000

const invitations: Readonly<Record<InputFormat, string>> = {
  lines: 'each line is a record',
  raw: 'all input is one record',
  ndjson: 'each line is a record in JSON',
  csv: 'each row after the header is a record',
}

/** Never rejects: failures are counted. */
function send(producer: Producer, record: ProducerRecord, number: number, deliveries: Deliveries): undefined {
  producer.send(record).then(
    (metadata) => deliveries.delivered(metadata, number),
    (error: unknown) => deliveries.fail(number, error),
  )
}

/** CSV can fill a topic that checks its values only with the schema's types, so it needs no --encode there. */
async function encoderFor(
  invocation: Invocation,
  client: Client,
  { topic, format }: SourceOptions,
  { encode: isAsked = false, message }: ProduceOptions,
): Promise<ValueEncoder | undefined> {
  const validation = format === 'csv' && !isAsked ? await validationOf(client, topic) : 'none'
  if (!isAsked && validation === 'none') return undefined
  const { loadEncoder } = await import('../records/topic-schema.js')
  return loadEncoder(invocation, client, { topic, isAsked, takesPlainJson: validation === 'value', message })
}

async function validationOf(client: Client, topic: string): Promise<string> {
  try {
    return (await client.admin().describeTopic(topic, { partial: true })).configs['schema.validation'] ?? 'none'
  } catch (error) {
    // A token may have the right to write without the right to see settings.
    if (StreamBusError.from(error).name === 'TOPIC_AUTHORIZATION_FAILED') return 'none'
    throw error
  }
}

/** Throws INVALID_RECORD. A tombstone has no schema. */
function encoded(record: ProducerRecord, encoder: ValueEncoder): ProducerRecord {
  return record.value === null ? record : { ...record, value: encoder.encode(record.value as Buffer) }
}
