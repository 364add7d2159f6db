/**
 * The one error class: a row of the error table with a message that says what was wrong and what to do.
 * Runs on: every thread, and browsers. Touches: nothing.
 */
import type { ErrorReason } from './error-reasons.js'
import { type ErrorName, errorNameOf, errorTable } from './error-table.js'

/** Works across copies of this module in one process, where instanceof does not. */
const brand = Symbol.for('streambus.error')

/** Replies have a message but no remedy, so an error that has its own puts it after this. */
const remedyMark = '. Remedy: '

/** A message from which `fromCode` restores the remedy too. */
export function messageWithRemedy({ name, message, remedy }: StreamBusError): string {
  return remedy === errorTable[name].remedy ? message : message + remedyMark + remedy
}

/**
 * Every error of StreamBus. `message` says what failed, `remedy` what to do, `retriable` whether the same call may work
 * later.
 */
export class StreamBusError extends Error {
  override readonly name: ErrorName
  readonly code: number
  readonly retriable: boolean
  readonly remedy: string
  /**
   * True if a write has failed, but some or all of it may be stored, now or later. Sending it again could store it
   * twice. If this is absent, nothing of it is stored.
   */
  declare readonly mayBeStored?: boolean
  /** @internal Tells apart errors with the same name. See error-reasons.ts. */
  declare readonly reason?: ErrorReason
  /** @internal */
  declare readonly subject?: string
  /** @internal */
  readonly [brand] = true

  /** `message` names the value that was wrong; `remedy` and `retriable` default to the row's. */
  constructor(
    name: ErrorName,
    message: string,
    options: { cause?: unknown; remedy?: string; retriable?: boolean } = {},
  ) {
    super(message, options.cause === undefined ? undefined : { cause: options.cause })
    const row = errorTable[name]
    this.name = name
    this.code = row.code
    this.retriable = options.retriable ?? row.retriable
    this.remedy = options.remedy ?? row.remedy
  }

  /** Whether a value is a StreamBusError, even one from another copy of this package. */
  static is(error: unknown): error is StreamBusError {
    return typeof error === 'object' && error !== null && (error as { [brand]?: boolean })[brand] === true
  }

  /** Builds an error from a wire code and message. Between threads, the remedy is passed too. */
  static fromCode(code: number, message: string, remedy?: string): StreamBusError {
    const name = errorNameOf(code)
    const row = errorTable[name]
    const at = remedy === undefined ? message.lastIndexOf(remedyMark) : -1
    if (at > 0) return new StreamBusError(name, message.slice(0, at), { remedy: message.slice(at + remedyMark.length) })
    // A push or a close carries message and remedy in one text. Strip the standard remedy, so that it doesn't appear
    // twice.
    const remedySuffix = `. ${row.remedy}`
    const what =
      remedy === undefined && message.endsWith(remedySuffix) ? message.slice(0, -remedySuffix.length) : message
    return new StreamBusError(name, what || row.meaning, remedy === undefined ? {} : { remedy })
  }

  /** Builds an error from the message that ends a connection, which always includes a remedy. */
  static fromFailure(code: number, message: string): StreamBusError {
    const error = StreamBusError.fromCode(code, message)
    // The broker's own advice, such as a line for its configuration, replaces the table's remedy.
    return error.message === message ? new StreamBusError(error.name, message, { remedy: '' }) : error
  }

  /** Returns a StreamBusError for anything that was thrown. */
  static from(error: unknown): StreamBusError {
    if (StreamBusError.is(error)) return error
    const text = error instanceof Error ? error.message : String(error)
    return new StreamBusError('UNKNOWN_SERVER_ERROR', text, { cause: error })
  }
}
