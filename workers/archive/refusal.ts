/**
 * The words with which the archive refuses a step, or reports a problem.
 * Runs on: the archive worker. Touches: nothing.
 */
import type { ArchiveProblem, ArchiveProblemCode } from '#core/archive/archive-api.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { ArchiveHost } from './host.js'

export function refusal(what: string, remedy: string): StreamBusError {
  return new StreamBusError('ARCHIVE_REFUSED', what, { remedy: `${remedy}.` })
}

export function requireNoRestore(host: ArchiveHost): void {
  if (host.image().archive?.restore === undefined) return
  throw refusal(
    'a restore is running',
    'Wait for it with `streambus restore --wait`, or give it up with `streambus restore --cancel`',
  )
}

/** `what` begins the sentence, such as "Backups have stopped". */
export function problemOf(what: string, thrown: unknown): ArchiveProblem {
  const error = StreamBusError.from(thrown)
  const { message, remedy, name, retriable } = error
  // An election passes by itself.
  const severity = retriable && name !== 'ARCHIVE_UNAVAILABLE' ? 'warning' : 'error'
  return { code: problemCodeOf(error), severity, what: `${what}: ${message}.`, remedy }
}

function problemCodeOf({ name, reason }: StreamBusError): ArchiveProblemCode {
  if (reason === 'ARCHIVE_KEY_MISSING' || reason === 'FOREIGN_ARCHIVE') return reason
  return name === 'ARCHIVE_DAMAGED' ? name : 'OTHER'
}

export function timeText(timeMs: number): string {
  return `${new Date(timeMs).toISOString().slice(0, 19)}Z`
}

/** Names the first few. */
export function listText(names: readonly string[]): string {
  return names.length <= 5 ? names.join(', ') : `${names.slice(0, 5).join(', ')} and ${names.length - 5} more`
}
