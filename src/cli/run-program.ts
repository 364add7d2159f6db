/**
 * Runs the command that the arguments name, and prints its error in the form that was asked for.
 * Runs on: main. Touches: stderr.
 */
import { type Command, CommanderError } from 'commander'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { CalledBy } from './called-by.js'
import { typedFor } from './environment.js'
import { ExitCode } from './exit-code.js'
import { translateForeignArguments } from './foreign-arguments.js'
import { buildProgram } from './program.js'
import { asksForJson } from './program/global-options.js'
import { reportError, reportJson } from './report-error.js'
import { withTimeoutAdvice } from './timeout-advice.js'

/** Resolves with the exit code. */
export async function runProgram(argv: readonly string[], called: CalledBy): Promise<number> {
  let exitCode: number = ExitCode.done
  const isJson = asksForJson(argv)
  const end = (code: number) => {
    exitCode = code
  }
  const program = buildProgram({ ...called, isJson, end })
  let running = program
  program.hook('preAction', (_program, command) => void (running = command))
  try {
    await program.parseAsync(translateForeignArguments(program, argv, called.typed), { from: 'user' })
    return exitCode
  } catch (error) {
    if (error instanceof CommanderError) return reportUsage(error, isJson, called.typed)
    const typed = typedFor(called.typed, program.opts())
    return reportError(withTimeoutAdvice(error, pathOf(running), running.args[0] ?? '', typed), isJson, typed)
  }
}

/** Such as "topic create". */
function pathOf(command: Command): string {
  return command.parent === null ? '' : `${pathOf(command.parent)} ${command.name()}`.trim()
}

/** In text mode, commander has already printed its own errors. */
function reportUsage(error: CommanderError & { readonly hint?: string }, isJson: boolean, typed: string): number {
  if (error.exitCode === 0) return ExitCode.done
  if (isJson) {
    const message = error.message.replace(/^error: /, '').replaceAll('\n', ' ')
    reportJson(new StreamBusError('USAGE', message, { remedy: `${error.hint ?? 'See --help'}.` }), typed)
  }
  return ExitCode.usage
}
