/**
 * `connect`.
 * Runs on: main. Touches: nothing until it is run.
 */
import { type Command, InvalidArgumentError, Option } from 'commander'
import { asCount, asPort, collectList } from '../arguments.js'
import { type CliEnvironment, invocationOf } from '../environment.js'
import { examples } from './examples.js'

function asGroup(text: string): string {
  if (/^[a-z\d-]{1,40}$/i.test(text)) return text
  throw new InvalidArgumentError('Expected up to 40 letters, digits and "-".')
}

export function addConnect(program: Command, environment: CliEnvironment): void {
  const connect = program
    .command('connect')
    .description('run connectors: PostgreSQL in, webhooks out')
    .option('--config <FILE>', 'create or update the connectors of this YAML file')
    .option('--group <NAME>', 'share connectors only with workers of this name', asGroup)
    .option('--port <PORT>', "serve Kafka Connect's REST API", asPort)
    .option('--host <HOST>', 'the address of that API', '127.0.0.1')
    .option('--api-cert <FILE>', 'serve it over TLS, with this certificate')
    .option('--api-key <FILE>', 'the key of that certificate')
    .option('--insecure', 'serve it to a network without TLS or tokens')
    .option('--allow-host <HOST,...>', 'hosts that connectors outside the file may reach', collectList)
    .option('--allow-env <NAME,...>', 'variables that connectors outside the file may read', collectList)
    .addOption(
      new Option('--delete <NAME>', 'delete a connector with its position and slot, and exit').conflicts('port'),
    )
    .option('--force', "with --delete: also if the slot can't be dropped")
    .option('-y, --yes', "with --delete: don't ask for confirmation")
    .action(async (options, command) => {
      const { runConnect } = await import('../commands/connect.js')
      await runConnect(invocationOf(command, environment), options)
    })
  examples(connect, environment, [
    ['connect --config connectors.yaml'],
    ['connect --port 8083 --allow-host db --allow-env DATABASE_URL'],
    ['connect --config connectors.yaml --delete shop'],
  ])
  addStateCommands(connect, environment)
  addTableCommands(connect, environment)
}

/** They take --group from `connect`, and need neither the worker's file nor its port. */
function addStateCommands(connect: Command, environment: CliEnvironment): void {
  const commands = () => import('../commands/connect-state.js')
  const list = connect.command('list').description('list the connectors of all groups, and what is wrong with them')
  examples(list, environment, [['connect list']])
  list.action(async (_options, command) => {
    await (await commands()).listConnectors(invocationOf(command, environment), command.optsWithGlobals().group)
  })
  const descriptions = {
    status: "show a connector's state, tables and gaps; exits with 1 if it has a problem",
    pause: 'pause a connector; PostgreSQL keeps its log meanwhile',
    resume: 'let a paused or stopped connector run',
    restart: 'start a connector again, such as one that has failed',
  }
  for (const action of ['status', 'pause', 'resume', 'restart'] as const) {
    const one = connect.command(action).description(descriptions[action])
    examples(one, environment, [[`connect ${action} shop`]])
    one
      .argument('<CONNECTOR>', "its name; add its worker's --group, if that has one")
      .action(async (name, _options, command) => {
        const { showConnector, changeConnector } = await commands()
        const [invocation, { group }] = [invocationOf(command, environment), command.optsWithGlobals()]
        if (action === 'status') environment.end(await showConnector(invocation, { name, group }))
        else await changeConnector(invocation, action, { name, group })
      })
  }
}

/** They take --config, --group, --allow-host and --allow-env from `connect`. */
function addTableCommands(connect: Command, environment: CliEnvironment): void {
  const commands = () => import('../commands/connect-tables.js')
  const add = (name: string, description: string, ...samples: readonly string[]): Command => {
    const command = connect.command(name).description(description)
    examples(
      command,
      environment,
      samples.map((sample) => [`connect ${name} ${sample}`]),
    )
    return command
      .argument('<CONNECTOR>', "its name; add its worker's --group, if that has one")
      .argument('[TABLE...]', 'default: all of its tables')
  }
  add(
    'verify',
    "compare tables with their topics while both change; needs the worker's --config",
    'shop --config connectors.yaml',
    'shop public.orders --config connectors.yaml --show 100',
  )
    .option('--show <N>', 'name this many keys of each table', asCount, 20)
    .action(async (name, tables, _options, command) => {
      const { runVerify } = await commands()
      const invocation = invocationOf(command, environment)
      environment.end(await runVerify(invocation, { name, tables }, command.optsWithGlobals()))
    })
  const repairs = {
    recopy: add(
      'recopy',
      'send the rows in which a topic differs from its table',
      'shop public.orders',
      'shop --new-slot',
    ).option('--new-slot', 'first replace the slot, and give up the changes that it holds'),
    accept: add('accept', 'clear gaps, and leave the topics as they are', 'shop public.orders'),
  }
  for (const action of ['recopy', 'accept'] as const) {
    repairs[action].action(async (name, tables, _options, command) => {
      const { runRepair } = await commands()
      const invocation = invocationOf(command, environment)
      environment.end(await runRepair(invocation, action, { name, tables }, command.optsWithGlobals()))
    })
  }
}
