/**
 * Remedies for a command that has timed out. The error's own remedy is meant for producers.
 * Runs on: main. Touches: nothing.
 */
import { errorTable } from '#core/base/errors/error-table.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { quoted } from './command-line.js'

/**
 * For each command that changes something, the command that shows whether it took effect. NAME is its first argument.
 */
const checks: readonly (readonly [command: RegExp, check: string])[] = [
  [/^(restore|topic undelete|backup (reset|start-over))$/, 'backup status'],
  [/^backup (keep|forget)$/, 'backup list'],
  [/^region (?!status$)/, 'region status'],
  [/^topic delete$/, 'topic list'],
  [/^topic (?!list$|describe$)/, 'topic describe NAME'],
  [/^group delete$/, 'group list'],
  [/^group (?!list$|describe$)/, 'group describe NAME'],
  [/^cluster (?!status$)/, 'cluster status'],
  [/^transaction (?!list$)/, 'transaction list'],
  [/^broker config set$/, 'broker config get'],
]

/** `command` is a path such as "topic create". Other errors are returned unchanged. */
export function withTimeoutAdvice(error: unknown, command: string, name: string, typed: string): unknown {
  if (!StreamBusError.is(error) || error.name !== 'REQUEST_TIMED_OUT') return error
  if (error.remedy !== errorTable.REQUEST_TIMED_OUT.remedy) return error
  const check = checks.find(([pattern]) => pattern.test(command))?.[1].replace('NAME', () => quoted(name))
  const remedy =
    check === undefined
      ? `The broker is busy or can't reach its cluster. See what is wrong: ${typed} cluster status`
      : `The broker may still finish it. Before you run it again, check: ${typed} ${check}`
  return new StreamBusError(error.name, error.message, { cause: error, remedy })
}
