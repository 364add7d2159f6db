/**
 * `region status | follow | switch | promote | rejoin | drill`.
 * Runs on: main. Touches: nothing until one is run.
 */
import type { Command } from 'commander'
import { type CliEnvironment, invocationFor, invocationOf } from '../environment.js'
import { ExitCode } from '../exit-code.js'
import { examples } from './examples.js'

const yes = ['-y, --yes', "don't ask for confirmation"] as const
const commands = () => import('../commands/region.js')

export function addRegion(program: Command, environment: CliEnvironment): void {
  const region = program.command('region').description('run a standby in another region, and switch to it')
  const status = region
    .command('status')
    .description("show the roles of both regions, and the standby's lag")
    .action(async (_options, command) => {
      if (!(await (await commands()).regionStatus(invocationOf(command, environment)))) environment.end(ExitCode.failed)
    })
  examples(status, environment, [['region status']])
  const follow = region
    .command('follow')
    .description('make this empty cluster the standby of peerArchiveUrl')
    .option('--no-wait', 'return at once; the cluster continues by itself')
    .action(async (options, command) => (await commands()).follow(invocationOf(command, environment), options))
  examples(follow, environment, [['region follow --context us']])
  addRoleChanges(region, environment)
  addDrill(region, environment)
}

function addRoleChanges(region: Command, environment: CliEnvironment): void {
  const change = region
    .command('switch')
    .description('on the primary: swap roles with the standby, without loss')
    .action(async (_options, command) => (await commands()).switchRegion(invocationOf(command, environment)))
  examples(change, environment, [['region switch --context eu']])
  const promote = region
    .command('promote')
    .description('on the standby: take over from a primary that is lost')
    .option('--force', 'accept that the newest records may be lost')
    .option(...yes)
    .action(async (options, command) => (await commands()).promote(invocationOf(command, environment), options))
  examples(promote, environment, [['region promote --force --yes --context us']])
  const rejoin = region
    .command('rejoin')
    .description('on a fenced primary: set unsent records aside, and follow')
    .option(...yes)
    .action(async (options, command) => (await commands()).rejoin(invocationOf(command, environment), options))
  examples(rejoin, environment, [['region rejoin --yes --context eu']])
}

function addDrill(region: Command, environment: CliEnvironment): void {
  const drill = region
    .command('drill')
    .description('switch there and back, and measure the loss and the pause')
    .requiredOption('--standby <CONTEXT|ADDRESS>', "the standby's saved context, or its HOST:PORT")
    .option('--stay', "don't switch back")
    .option(...yes)
    .action(async (options, command) => {
      const { drill } = await import('../commands/region-drill.js')
      const standby = invocationFor(options.standby, command, environment)
      if (!(await drill(invocationOf(command, environment), standby, options))) environment.end(ExitCode.failed)
    })
  examples(drill, environment, [['region drill --context eu --standby us --yes', 'this interrupts real clients']])
}
