/**
 * Reports why a command failed, in the requested format.
 * Runs on: main. Touches: stderr.
 */
import type { ErrorName } from '#core/base/errors/error-table.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { jsonText, visible } from '#core/base/text/safe-text.js'
import { commandLineRemedyOf } from './command-line-remedies.js'
import { ExitCode } from './exit-code.js'
import { writeError } from './write-error.js'

/** Returns the exit code. `typed` is how the user invokes this program. */
export function reportError(error: unknown, isJson: boolean, typed: string): number {
  if (isClosedPipe(error)) return ExitCode.done
  const reported = StreamBusError.from(error)
  const { exitCode, terminalText } = reported as StreamBusError & ErrorOverrides
  if (isJson) reportJson(reported, typed)
  else if (terminalText !== undefined && process.stderr.isTTY) {
    process.stderr.write(terminalText.call(reported, hasColours(process.env)))
  } else reportText(reported, error, typed)
  return exitCode ?? (usageErrors.includes(reported.name) ? ExitCode.usage : ExitCode.failed)
}

/** These errors need a person to change something, so supervisors need not retry. */
const usageErrors: readonly string[] = ['USAGE', 'INSECURE_LISTENER', 'INVALID_CERTIFICATE'] satisfies ErrorName[]

/** An error may override its exit code and its text on a terminal. */
interface ErrorOverrides {
  readonly exitCode?: number
  readonly terminalText?: (isColoured: boolean) => string
}

function hasColours(variables: Readonly<Record<string, string | undefined>>): boolean {
  return (variables['NO_COLOR'] ?? '') === '' && variables['TERM'] !== 'dumb'
}

export function reportJson(error: StreamBusError, typed: string): void {
  const { name, code, message, retriable } = error
  const remedy = commandLineRemedyOf(error, typed)
  process.stderr.write(`${jsonText({ error: { name, code, message, remedy, retriable } })}\n`)
}

/** An internal error is printed with its stack trace. */
function reportText(error: StreamBusError, thrown: unknown, typed: string): void {
  const { name, message } = error
  const remedy = commandLineRemedyOf(error, typed)
  writeError(visible(`error: ${message}\n${remedy === '' ? '' : `  ${remedy}\n`}`))
  if (name === 'UNKNOWN_SERVER_ERROR' && thrown instanceof Error) writeError(visible(`${thrown.stack}\n`))
}

function isClosedPipe(error: unknown): boolean {
  return (error as { code?: string } | undefined)?.code === 'EPIPE'
}
