/**
 * `conformance`: a broker that misbehaves as real networks and brokers do, and checks the client that connects.
 * Runs on: main. Touches: a port, stdout.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { type ConformanceReport, runConformance, type Verdict } from '#src/tools/conformance/run-conformance.js'
import { token } from '#src/tools/conformance/scripted-broker.js'
import type { Invocation } from '../environment.js'
import { ExitCode } from '../exit-code.js'
import { notice, printJson, printLine } from '../output.js'
import { visibleInLine } from '#core/base/text/safe-text.js'
import { type Colours, coloursFor } from '#src/terminal/colours.js'

export interface ConformanceArguments {
  readonly listen: number
  readonly timeout?: number
}

/** Resolves with the exit code: 1 if a check failed or no client came. */
export async function conformance(invocation: Invocation, { listen, timeout }: ConformanceArguments): Promise<number> {
  const colours = coloursFor(process.stdout)
  const report = await runConformance({
    port: listen,
    ...(timeout === undefined ? {} : { timeoutMs: timeout * 1000 }),
    onListening: (port) =>
      notice(invocation, `Waiting for a client at ws://127.0.0.1:${port} with the token "${token}".`),
    onVerdict: (verdict) => {
      if (!invocation.isJson) for (const line of linesOf(verdict, colours)) printLine(line)
    },
  }).catch((error: unknown) => {
    throw withAdvice(error)
  })
  if (invocation.isJson) printJson(report)
  else printLine(`\n${summaryOf(report)}`)
  return report.isPassed ? ExitCode.done : ExitCode.failed
}

/** The port is an option here, not in a broker's configuration. */
function withAdvice(error: unknown): unknown {
  if (!StreamBusError.is(error) || error.name !== 'ADDRESS_IN_USE') return error
  return new StreamBusError(error.name, error.message, { cause: error, remedy: 'Choose another port with --listen.' })
}

export function linesOf({ status, about, expected, came, see }: Verdict, colours: Colours): string[] {
  if (status === 'passed') return [`${colours.green('passed')}   ${about}`]
  if (status === 'not run') return [`${colours.dim('not run')}  ${about}`]
  return [
    `${colours.red('FAILED')}   ${about}`,
    `           expected: ${expected}`,
    `           received: ${visibleInLine(came ?? '')}`,
    `           see ${see}`,
  ]
}

export function summaryOf({ checks, clientName }: ConformanceReport): string {
  const count = (status: Verdict['status']): number => checks.filter((check) => check.status === status).length
  const counts = `${count('passed')} passed, ${count('failed')} failed, ${count('not run')} not run`
  return count('not run') === checks.length ? 'No client connected.' : `${visibleInLine(clientName)}: ${counts}`
}
