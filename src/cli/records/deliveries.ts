/**
 * The outcomes of the records of `produce`: counts them, names the refused lines, and prints the summary.
 * Runs on: main. Touches: stdout (with -v), stderr, the file of rejects.
 */
import { inputLimits } from '#core/base/config/input-limits.js'
import type { ErrorName } from '#core/base/errors/error-table.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { countText } from '#core/base/text/quantities.js'
import { jsonText, visibleInLine } from '#core/base/text/safe-text.js'
import type { RecordMetadata } from '#src/client/index.js'
import type { Invocation } from '../environment.js'
import { countOf, notice, printLine, printStderr, summary } from '../output.js'
import { NumberRanges } from './number-ranges.js'
import type { InputLine } from './record-source.js'
import type { RejectsFile } from './rejects-file.js'

export interface DeliveryOptions {
  readonly acks: -1 | 0 | 1
  readonly verbose?: boolean
  readonly quiet?: boolean
}

/** These concern one record, which is not stored unless the error says so. Others, such as an outage, concern all. */
const refusalNames: readonly ErrorName[] = ['INVALID_RECORD', 'INVALID_TIMESTAMP', 'MESSAGE_TOO_LARGE']

export class Deliveries {
  deliveredCount = 0
  /** The highest line number that has been acknowledged or has failed. */
  lastNumber = 0
  /** The error of the first refused line, unless something worse has happened. */
  error: StreamBusError | undefined
  readonly failed = new NumberRanges()
  rejects: RejectsFile | undefined
  /** The line that `error` refuses, or 0 if it is no refusal. */
  private errorLine = 0
  private readonly doubtful = new NumberRanges()
  private readonly refused: { line: number; name: ErrorName; message: string }[] = []
  private readonly partitions = new Set<number>()
  private readonly invocation: Invocation
  private readonly options: DeliveryOptions

  constructor(invocation: Invocation, options: DeliveryOptions) {
    this.invocation = invocation
    this.options = options
  }

  /** Call it for each line before its outcome. Returns the line's number. */
  begin(from: InputLine): number {
    const { rejects } = this
    if (rejects !== undefined) {
      rejects.head ??= from.head
      rejects.add(from.lineNumber, from.line)
    }
    return from.lineNumber
  }

  delivered({ topic, partition, offset }: RecordMetadata, number: number): void {
    this.lastNumber = Math.max(this.lastNumber, number)
    this.deliveredCount++
    this.partitions.add(partition)
    this.rejects?.stored(number)
    if (!this.options.verbose) return
    if (this.invocation.isJson) printLine(jsonText({ topic, partition, offset, record: number }))
    else printLine(`partition ${partition} offset ${offset}`)
  }

  fail(number: number, thrown: unknown): void {
    const error = StreamBusError.from(thrown)
    this.lastNumber = Math.max(this.lastNumber, number)
    this.failed.add(number)
    this.rejects?.rejected(number)
    if (this.options.verbose) notice(this.invocation, `record ${number} was NOT acknowledged: ${error.message}`)
    if (error.mayBeStored) this.doubtful.add(number)
    if (refusalNames.includes(error.name)) return this.refuse(number, error)
    this.breakOff(error)
  }

  /** Notes an error that concerns no single line. */
  breakOff(error: StreamBusError): void {
    if (this.error === undefined || this.errorLine > 0) [this.error, this.errorLine] = [error, 0]
  }

  private refuse(line: number, cause: StreamBusError): void {
    const { name } = cause
    // The errors of the input's parsers begin with the number already.
    const message = cause.message.replace(new RegExp(`^line ${line}\\b:? `), '')
    const text = `line ${line}: ${visibleInLine(message)}`
    if (!this.invocation.isJson && !this.options.verbose) printStderr(text)
    if (this.invocation.isJson && this.refused.length < inputLimits.listedRefusals)
      this.refused.push({ line, name, message })
    if (this.error !== undefined && this.errorLine < line) return
    const path = this.rejects?.path
    const rest =
      path === undefined ? 'Next time, --rejects FILE collects such lines.' : `The lines to send are in ${path}.`
    this.error = new StreamBusError(name, text, { cause, remedy: `${cause.remedy} ${rest}` })
    this.errorLine = line
  }

  printSummary(topic: string): void {
    const { deliveredCount, failed, partitions, doubtful, rejects } = this
    const { acks, quiet } = this.options
    if (quiet && failed.count === 0) return
    if (doubtful.count > 0) {
      const lines = `${countOf(doubtful.count, 'line')}${rejects === undefined ? '' : ` in ${rejects.path}`}`
      notice(this.invocation, `${lines} got no answer, and may be stored: record ${doubtful.text()}`)
    }
    const what = acks === 0 ? 'sent without waiting for answers' : 'acknowledged'
    const where = `in ${countOf(partitions.size, 'partition')}`
    const missing = failed.count === 0 ? '' : `; ${countText(failed.count)} NOT ${what}: record ${failed.text()}`
    const refused = this.refused.sort((one, other) => one.line - other.line)
    summary(this.invocation, `${topic}: ${countOf(deliveredCount, 'record')} ${what} ${where}${missing}`, {
      topic,
      acknowledged: acks === 0 ? 0 : deliveredCount,
      sent: deliveredCount,
      failed: failed.count,
      ...(failed.count === 0 ? {} : { failedRecords: failed.text(), refused }),
      ...(doubtful.count === 0 ? {} : { mayBeStored: doubtful.text() }),
      partitions: [...partitions].sort((a, b) => a - b),
    })
  }
}
