/**
 * Counts what a flow has committed, and words its warnings and the error that stops it.
 * Runs on: main thread of clients. Touches: the console, for warnings that the program does not take.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { warn } from '../../processing/consumer-driver.js'
import { DeadLetterWarnings } from '../../processing/dead-letter-warnings.js'
import { reasonOf } from '../../processing/dead-letters.js'
import { ProgramError } from '../checks.js'
import type { FlowRunOptions } from '../flow-types.js'
import type { Graph } from '../graph.js'
import type { Failure, Task } from '../task.js'

const lateWarningMs = 60_000

export function stopError({ record, error }: Failure): StreamBusError {
  if (error instanceof ProgramError) return error
  const { topic, partition, offset, key } = record
  const what = offset < 0 ? `the entry ${JSON.stringify(key)}` : `offset ${offset}`
  const message = `the flow has stopped at ${what} of ${topic}-${partition}: ${reasonOf(error)}`
  const remedy = "Fix the cause and run it again, or set such records aside with the option deadLetters: 'TOPIC'."
  return new StreamBusError('PROCESSING_FAILED', message, { cause: error, remedy })
}

export class Reporter {
  readonly counts = { records: 0, late: 0, deadLetters: 0 }
  /** The last warning that may explain why the flow makes no progress. */
  warning = { text: '', timeMs: 0 }
  private readonly name: string
  private readonly options: FlowRunOptions
  private readonly letters: DeadLetterWarnings
  private reportedLateCount = 0
  private lateReportedAtMs = 0

  constructor({ name, deadLetters = '' }: Graph, server: string, options: FlowRunOptions) {
    this.name = name
    this.options = options
    this.letters = new DeadLetterWarnings(deadLetters, server, (warning) => warn(options, warning))
  }

  committed({ recordCount, lateCount, deadLetters }: Task, nowMs: number): void {
    this.counts.records += recordCount
    this.counts.late += lateCount
    this.counts.deadLetters += deadLetters.length
    for (const { record, error } of deadLetters) {
      const { topic, partition, offset } = record
      this.letters.add({ topic, partition, offset, lastOffset: offset }, error, nowMs)
    }
    if (nowMs - this.lateReportedAtMs >= lateWarningMs) this.reportLate(nowMs)
  }

  warn(what: string, remedy: string, cause?: StreamBusError): void {
    const message = `flow "${this.name}" ${what}`
    warn(this.options, new StreamBusError(cause?.name ?? 'PROCESSING_FAILED', message, { cause, remedy }))
  }

  continues(what: string, cause?: StreamBusError): void {
    this.warning = { text: `It ${what}`, timeMs: Date.now() }
    this.warn(what, 'It continues by itself.', cause)
  }

  end(): void {
    this.letters.end()
    this.reportLate(Date.now())
  }

  private reportLate(nowMs: number): void {
    const count = this.counts.late - this.reportedLateCount
    if (count === 0) return
    this.reportedLateCount += count
    this.lateReportedAtMs = nowMs
    const what = `got ${count} ${count === 1 ? 'record' : 'records'} too late for a window or a join`
    this.warn(
      what,
      `They are in that step's late topic, by default ${this.name}.<step>.late. Raise the step's grace to count them.`,
    )
  }
}
