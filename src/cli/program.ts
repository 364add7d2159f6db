/**
 * Defines the commands, arguments and options for commander. Each group has a file in program/.
 * Runs on: main. Touches: nothing until a command is run.
 */
import { Command } from 'commander'
import { visible } from '#core/base/text/safe-text.js'
import { releaseVersion } from '#core/version.js'
import type { CliEnvironment } from './environment.js'
import { printText } from './output.js'
import { addAcl } from './program/acl.js'
import { addBackup, addRestore } from './program/backup.js'
import { addBench } from './program/bench.js'
import { addBroker } from './program/broker.js'
import { addCertificate } from './program/certificate.js'
import { addChaos } from './program/chaos.js'
import { addCluster } from './program/cluster.js'
import { addCompletion } from './program/completion.js'
import { addConfig } from './program/config.js'
import { addConformance } from './program/conformance.js'
import { addConnect } from './program/connect.js'
import { addConsume } from './program/consume.js'
import { addContext } from './program/context.js'
import { addDeadLetters } from './program/dead-letters.js'
import { addDoctor } from './program/doctor.js'
import { addGroup } from './program/group.js'
import { addGlobalOptions } from './program/global-options.js'
import { helpStyle } from './program/help-style.js'
import { addLog } from './program/log.js'
import { addMigrate } from './program/migrate.js'
import { addOperator } from './program/operator.js'
import { addProduce } from './program/produce.js'
import { addQueue } from './program/queue.js'
import { addQuota } from './program/quota.js'
import { addRegion } from './program/region.js'
import { addSchema } from './program/schema.js'
import { addTicket } from './program/ticket.js'
import { addToken } from './program/token.js'
import { addTop } from './program/top.js'
import { addTopic } from './program/topic.js'
import { addTransaction } from './program/transaction.js'
import { addUser } from './program/user.js'
import { wantsColour } from '#src/terminal/colours.js'
import { writeError } from './write-error.js'

export function buildProgram(environment: CliEnvironment): Command {
  const { name, isJson } = environment
  const program = new Command(name)
    .description('StreamBus, a durable message broker')
    .version(releaseVersion, '-V, --version', 'print the version')
    .helpOption('-h, --help', 'print help')
    .configureHelp(helpStyle())
    .configureOutput({
      getOutHasColors: () => wantsColour(process.stdout.isTTY, process.env),
      getErrHasColors: () => wantsColour(process.stderr.isTTY, process.env),
      writeOut: printText,
      // With --json, the error is printed as JSON instead.
      writeErr: isJson ? () => {} : writeError,
      // The message quotes arguments, which a script may have taken from untrusted input.
      outputError: (text, write) => write(visible(text)),
    })
    .addHelpText('after', footer(name))
  addGlobalOptions(program)
  // Help lists the commands in this order.
  program.commandsGroup('Records:')
  addProduce(program, environment)
  addConsume(program, environment)
  addQueue(program, environment)
  addConnect(program, environment)
  program.commandsGroup('Topics, groups and cluster:')
  addTopic(program, environment)
  addSchema(program, environment)
  addCluster(program, environment)
  addGroup(program, environment)
  addDeadLetters(program, environment)
  addTransaction(program, environment)
  addTop(program, environment)
  addMigrate(program, environment)
  program.commandsGroup('Sharing a cluster:')
  addUser(program, environment)
  addAcl(program, environment)
  addQuota(program, environment)
  program.commandsGroup('Backups and regions:')
  addBackup(program, environment)
  addRestore(program, environment)
  addRegion(program, environment)
  program.commandsGroup('Running a broker:')
  addBroker(program, environment)
  addOperator(program, environment)
  addDoctor(program, environment)
  addConfig(program, environment)
  addCertificate(program, environment)
  addToken(program, environment)
  addTicket(program, environment)
  addLog(program, environment)
  addBench(program, environment)
  addChaos(program, environment)
  addConformance(program, environment)
  program.commandsGroup('This program:')
  addContext(program, environment)
  addCompletion(program, environment)
  program.helpCommand('help [COMMAND]', 'print help for a command')
  finish(program, environment.typed)
  return program
}

/** Every command has --help, which its errors point to. Only the program itself has a `help` command. */
function finish(command: Command, typed: string): void {
  const last = command.registeredArguments.at(-1)
  const runsAnother = last?.variadic === true && last.name() === 'COMMAND'
  const hint = `${runsAnother ? 'Put -- before the command, if it has options. ' : ''}See ${typed} --help`
  command.showHelpAfterError(`  ${hint}`)
  command.exitOverride((error) => {
    throw Object.assign(error, { hint })
  })
  for (const one of command.commands) {
    if (one.commands.length > 0) one.helpCommand(false)
    finish(one, `${typed} ${one.name()}`)
  }
}

function footer(name: string): string {
  return `
Examples:
  ${name} topic create my-topic --partitions 10
  echo "Hello, StreamBus!" | ${name} produce my-topic
  ${name} consume my-topic

Help for one command: ${name} consume --help
Exit codes: 0 success, 1 failure, 2 wrong arguments or configuration, 70 fatal
error of a broker.`
}
