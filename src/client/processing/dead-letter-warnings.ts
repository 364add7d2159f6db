/**
 * Warns about records that became dead letters, so that they show in the program's log. In a flood, it reports the
 * first few and counts the rest.
 * Runs on: main thread of clients, browsers. Touches: nothing.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { FailedAt } from '../batch-reader.js'
import { commandText } from './command-text.js'
import { reasonOf } from './dead-letters.js'

const windowMs = 10_000
const maxInWindow = 10

export class DeadLetterWarnings {
  private readonly remedy: string
  private readonly warn: (warning: StreamBusError) => void
  private windowStartMs = Number.NEGATIVE_INFINITY
  private countInWindow = 0

  constructor(topic: string, server: string, warn: (warning: StreamBusError) => void) {
    this.remedy = `See them with: ${commandText('dead-letters list', topic, ['--server', server])}`
    this.warn = warn
  }

  add({ topic, partition, offset, lastOffset }: FailedAt, cause: unknown, nowMs: number): void {
    if (nowMs - this.windowStartMs >= windowMs) {
      this.end()
      this.windowStartMs = nowMs
    }
    if (++this.countInWindow > maxInWindow) return
    const which = offset === lastOffset ? `record ${offset}` : `records ${offset} to ${lastOffset}`
    const message = `${which} of ${topic}-${partition} went to the dead letters: ${reasonOf(cause)}`
    this.warn(new StreamBusError('PROCESSING_FAILED', message, { cause, remedy: this.remedy }))
  }

  /** Reports how many letters were counted without a warning of their own. */
  end(): void {
    const more = this.countInWindow - maxInWindow
    this.countInWindow = 0
    if (more <= 0) return
    const message = `${more} more went to the dead letters`
    this.warn(new StreamBusError('PROCESSING_FAILED', message, { remedy: this.remedy }))
  }
}
