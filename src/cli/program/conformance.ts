/**
 * `conformance`.
 * Runs on: main. Touches: nothing until it is run.
 */
import type { Command } from 'commander'
import { asPort, asRate } from '../arguments.js'
import { type CliEnvironment, invocationOf } from '../environment.js'
import { examples } from './examples.js'
import { localHelp } from './help-style.js'

export function addConformance(program: Command, environment: CliEnvironment): void {
  const conformance = localHelp(program.command('conformance'))
    .description('test a client that you have written: docs/reference/writing-a-client.md')
    .requiredOption('--listen <PORT>', 'wait for the client on this port of 127.0.0.1', asPort)
    .option('--timeout <SECONDS>', 'how long the client may take for each check (default: 20)', asRate)
    .action(async (options, command) => {
      const { conformance: runChecks } = await import('../commands/conformance.js')
      environment.end(await runChecks(invocationOf(command, environment), options))
    })
  examples(conformance, environment, [
    ['conformance --listen 9500', 'then start your client'],
    ['conformance --listen 9500 --json > report.json', 'in CI: exit code 1 if a check fails'],
  ])
}
