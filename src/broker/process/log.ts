/**
 * The broker's log: JSON for collectors, text for people, and text with a priority for journald.
 * Runs on: main. Touches: standard error, which it writes at once, so that the last lines before an end are kept.
 */
import { createRequire } from 'node:module'
import type { DestinationStream, pino as pinoPackage } from 'pino'
import { visibleInLine, visibleInLog } from '#core/base/text/safe-text.js'
import type { AuditEntry } from '#core/frontend/auth/audit.js'
import { isJournal, journaldLines, type Level, standardErrorStream } from './journald.js'
import type { Log } from './log-sink.js'

export type LogFormat = 'json' | 'text' | 'journald'

const colours: Readonly<Record<Level, number>> = { debug: 90, info: 36, warn: 33, error: 31 }
const ranks = ['trace', 'debug', 'info', 'warn', 'error', 'silent']

export interface LogDestination {
  readonly environment: Readonly<Record<string, string | undefined>>
  readonly isTerminal: boolean
  /** The device and inode of standard error, in the format of JOURNAL_STREAM. */
  readonly stream: string
}

function currentDestination(): LogDestination {
  return { environment: process.env, isTerminal: process.stderr.isTTY === true, stream: standardErrorStream() }
}

export function formatFor(wanted: string, logDestination: LogDestination = currentDestination()): LogFormat {
  if (wanted !== 'auto') return wanted as LogFormat
  if (isJournal(logDestination.environment, () => logDestination.stream)) return 'journald'
  return logDestination.isTerminal ? 'text' : 'json'
}

/**
 * A log that loads pino on the first message or on `load`, because pino takes longer to load than everything else
 * needed to begin startup.
 */
export interface LateLog extends Log {
  /**
   * Call it when there is time to spare. The first message may come too late: it may report that no more files can be
   * opened.
   */
  load(): void
}

export function createLog(level: string, format: LogFormat, isColoured = false): LateLog {
  return levelled(
    level,
    once(() => (format === 'json' ? jsonLines() : textLines(format, isColoured))),
  )
}

/** Writes lines in either format, without filtering by level. */
interface Lines {
  write(level: Level, message: string): void
  audit(entry: AuditEntry): void
}

function jsonLines(): Lines {
  const pino = loadPino()
  const logger = pino({ level: 'trace', base: { name: 'streambus' } }, standardError(pino))
  const auditLogger = logger.child({ audit: true })
  return {
    write: (level, message) => logger[level](message),
    audit: (entry) => auditLogger.info(entry, textOf(entry)),
  }
}

function textLines(format: 'text' | 'journald', isColoured: boolean): Lines {
  const output = standardError(loadPino())
  const lineOf = format === 'journald' ? journaldLines : (of: Level, text: string) => textLine(of, text, isColoured)
  const write = (level: Level, message: string): void => output.write(`${lineOf(level, visibleInLog(message))}\n`)
  return { write, audit: (entry) => write('info', `audit: ${textOf(entry)}${detailsOf(entry)}`) }
}

type Pino = typeof pinoPackage

function loadPino(): Pino {
  return (createRequire(import.meta.url)('pino') as { readonly pino: Pino }).pino
}

function standardError(pino: Pino): DestinationStream {
  return pino.destination({ dest: 2, sync: true })
}

function once<Of>(make: () => Of): () => Of {
  let made: Of | undefined
  return () => (made ??= make())
}

function levelled(level: string, lines: () => Lines): LateLog {
  let rank = ranks.indexOf(level)
  const say = (of: Level) => (message: string) => {
    if (ranks.indexOf(of) >= rank) lines().write(of, message)
  }
  return {
    // Audit entries ignore every level but silent: an operator who wants fewer lines still needs to know who deleted a
    // topic.
    audit: (entry) => {
      if (rank !== ranks.indexOf('silent')) lines().audit(entry)
    },
    debug: say('debug'),
    info: say('info'),
    warn: say('warn'),
    error: say('error'),
    setLevel: (next) => {
      rank = ranks.indexOf(next)
    },
    load: () => void lines(),
  }
}

/** Formats a line such as `14:03:07.120 warn  the message`, in local time. */
function textLine(level: Level, message: string, isColoured: boolean): string {
  const now = new Date()
  const parts = [now.getHours(), now.getMinutes(), now.getSeconds()].map((part) => String(part).padStart(2, '0'))
  const time = `${parts.join(':')}.${String(now.getMilliseconds()).padStart(3, '0')}`
  const name = level.padEnd(5)
  return `${time} ${isColoured ? `\u001b[${colours[level]}m${name}\u001b[0m` : name} ${message}`
}

function textOf({ principal, address, operation, resource, resourceName, outcome, error }: AuditEntry): string {
  const who = principal === '' ? 'unknown' : principal
  const from = address === '' ? '' : ` from ${address}`
  const what = resourceName === '' ? resource : `${resource} ${resourceName}`
  return visibleInLine(`${who}${from}: ${operation} ${what}: ${outcome}${error === undefined ? '' : ` (${error})`}`)
}

/** The rest of the entry: `, partitions 3, configs {"retention.ms":"1000"}: the message of an error`. */
function detailsOf({ details: { message, ...others } }: AuditEntry): string {
  const pairs = Object.entries(others).filter(([, value]) => value !== undefined)
  const fields = pairs.map(([name, value]) => `, ${name} ${plainText(value)}`).join('')
  return visibleInLine(message === undefined ? fields : `${fields}: ${plainText(message)}`)
}

function plainText(value: unknown): string {
  return typeof value === 'string' ? value : JSON.stringify(value)
}
