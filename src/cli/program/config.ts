/**
 * `config check`, `explain`, `print`, `convert`.
 * Runs on: main. Touches: nothing until it is run.
 */
import type { Command } from 'commander'
import { type CliEnvironment, invocationOf } from '../environment.js'
import { examples } from './examples.js'
import { localHelp } from './help-style.js'

const fileHelp = 'the configuration file; default: only the environment'

export function addConfig(program: Command, environment: CliEnvironment): void {
  const config = program.command('config').description('check, explain, print or convert configuration files')
  const check = config
    .command('check')
    .argument('[FILE]', fileHelp)
    .description('report all that would keep a broker from starting on this machine')
    .action(async (file, _options, command) => {
      const { checkConfig } = await import('../commands/config.js')
      await checkConfig(invocationOf(command, environment), file)
    })
  const explain = config
    .command('explain')
    .argument('[KEY]', 'a key, an environment variable or a topic entry; default: list all')
    .description('explain a key: meaning, default, and how to set it')
    .action(async (key, _options, command) => {
      const { explainKey } = await import('../commands/config.js')
      explainKey(invocationOf(command, environment), key)
    })
  const print = config
    .command('print')
    .argument('[FILE]', fileHelp)
    .description('print all values that a broker would use, and where each comes from')
    .option('--defaults', 'print the defaults with explanations, as a start for your own file')
    .action(async (file, options, command) => {
      const { printConfig } = await import('../commands/config.js')
      printConfig(invocationOf(command, environment), file, options)
    })
  const convert = config
    .command('convert')
    .argument('<FILE>', "a Kafka broker's server.properties, or a Compose or env file with its KAFKA_ variables")
    .option('--service <NAME>', 'the service of a Compose file (default: its first broker)')
    .description("convert Kafka's configuration, and account for every key")
    .action(async (file, options, command) => {
      const { convertConfig } = await import('../commands/config-convert.js')
      convertConfig(invocationOf(command, environment), file, options.service)
    })
  for (const command of [check, explain, print, convert]) localHelp(command)
  examples(convert, environment, [
    ['config convert server.properties > broker.yaml'],
    ['config convert compose.yaml --service kafka-2'],
  ])
  examples(check, environment, [['config check config/broker.yaml']])
  examples(explain, environment, [
    ['config explain', 'list all keys'],
    ['config explain maxConnections'],
    ['config explain retention.ms'],
  ])
  examples(print, environment, [['config print'], ['config print --defaults > broker.yaml']])
}
