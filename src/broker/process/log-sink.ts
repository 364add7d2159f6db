/**
 * The interface of a broker's log, and a silent implementation.
 * Runs on: main. Touches: nothing. A broker in a program brings its own log and loads no other.
 */
import { jsonText } from '#core/base/text/safe-text.js'
import type { AuditEntry, AuditSink } from '#core/frontend/auth/audit.js'

/** Receives a broker's log messages. */
export interface Log {
  /** Details for StreamBus developers. */
  debug(message: string): void
  /** A normal event. */
  info(message: string): void
  /** Something that someone should look at soon. */
  warn(message: string): void
  /** Something that someone should look at now. */
  error(message: string): void
  /** An administrative change, or an attempt at one. Without this method it goes to `info`, as JSON. */
  audit?(entry: AuditEntry): void
  /** Omit it if the broker must not change the log's level. */
  setLevel?(level: string): void
}

export function auditSinkOf(log: Log): AuditSink {
  return { audit: (entry) => (log.audit === undefined ? log.info(jsonText({ audit: entry })) : log.audit(entry)) }
}

const nothing = (): void => undefined

export const silentLog: Log = { debug: nothing, info: nothing, warn: nothing, error: nothing, audit: nothing }
