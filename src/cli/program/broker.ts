/**
 * `broker`, and `broker config` for a running broker.
 * Runs on: main. Touches: nothing until it is run.
 */
import { type Command, InvalidArgumentError } from 'commander'
import { asPort, collectNames } from '../arguments.js'
import { type CliEnvironment, invocationOf } from '../environment.js'
import { type BrokerOptions, overridesOf } from '../plain-arguments.js'
import { examples } from './examples.js'
import type { GlobalOptions } from './global-options.js'

export function addBroker(program: Command, environment: CliEnvironment): void {
  const broker = program
    .command('broker')
    .description('run a broker')
    .option('-c, --config <FILE>', 'read this configuration file')
    .option('--port <N>', 'listen here; 0 takes a free port (default: 9400)', asPort)
    .option('--kafka-port <N>', 'accept Kafka clients on this port, usually 9092', asPort)
    .option('--grpc-port <N>', 'accept gRPC clients on this port, usually 10400', asPort)
    .option('--data-folder <DIR>', 'keep records in this folder (default: ./data)')
    .option('--tokens-file <FILE>', 'accept only clients with a token from this file')
    .option('--tracing-endpoint <URL>', 'send spans to this OpenTelemetry collector')
    .action(async (options: BrokerOptions, command: Command) => {
      const { token, tokenFile } = command.optsWithGlobals<GlobalOptions>()
      if ((token ?? tokenFile) !== undefined) {
        const { printStderr } = await import('../output.js')
        printStderr('warning: a broker ignores --token and --token-file. To require tokens, use --tokens-file.')
      }
      const { runBroker } = await import('#src/broker/run-broker.js')
      const overrides = overridesOf(options)
      environment.end(await runBroker({ configFile: options.config, overrides, cliName: environment.typed }))
    })
  const config = broker.command('config').description('show or change the configuration of a running broker')
  const get = config
    .command('get')
    .argument('[KEY]', 'show only this key')
    .description('show the configuration of a running broker, and where each value comes from')
    .option('--cluster', 'show what is set for the whole cluster instead')
    .action(async (key, options, command) => {
      const { getBrokerConfig, getClusterConfig } = await import('../commands/broker-config.js')
      await (options.cluster ? getClusterConfig : getBrokerConfig)(invocationOf(command, environment), key)
    })
  const set = config
    .command('set')
    .argument('[KEY=VALUE...]', 'the change; KEY+=VALUE adds to a list, KEY-=VALUE removes from it', collectEntry, {})
    .description('change settings of one broker until it restarts, or of the cluster')
    .option('--cluster', 'change all brokers, also after restarts')
    .option('--unset <KEY>', 'undo an earlier change; may be repeated', collectNames, [])
    .option('-y, --yes', "don't ask if the change deletes backups")
    .action(async (changes, options, command) => {
      const { setBrokerConfig } = await import('../commands/broker-config.js')
      await setBrokerConfig(invocationOf(command, environment), changes, options)
    })
  const unset = config
    .command('unset')
    .argument('<KEY...>', 'the settings')
    .description('undo `broker config set`')
    .option('--cluster', "delete the cluster's value, so that each broker uses its own")
    .option('-y, --yes', "don't ask if the change deletes backups")
    .action(async (keys, options, command) => {
      const { setBrokerConfig } = await import('../commands/broker-config.js')
      await setBrokerConfig(invocationOf(command, environment), {}, { ...options, unset: keys })
    })
  examples(broker, environment, [
    ['broker'],
    ['broker --port 9401 --data-folder data-2', 'a second broker on the same machine'],
    ['broker --config config/broker.yaml'],
  ])
  broker.addHelpText('after', brokerNote(environment.name))
  examples(get, environment, [['broker config get'], ['broker config get maxConnections']])
  examples(set, environment, [
    ['broker config set maxConnections=5000'],
    ['broker config set allowedOrigins+=https://dash.example.org', 'allow pages of one more origin'],
    ['broker config set --cluster maxConnections=5000', 'on all brokers, and for good'],
  ])
  examples(unset, environment, [['broker config unset logLevel'], ['broker config unset --cluster maxConnections']])
}

function brokerNote(name: string): string {
  return `
Options override environment variables, and these override the file. Every
setting has a variable, such as STREAMBUS_PORT or STREAMBUS_DATA_FOLDER:
'${name} config explain' lists them.`
}

function collectEntry(text: string, before: Readonly<Record<string, string>>): Record<string, string> {
  const at = text.indexOf('=')
  if (at < 1) throw new InvalidArgumentError('Expected KEY=VALUE, such as maxConnections=5000.')
  const [key, value] = [text.slice(0, at), text.slice(at + 1)]
  // Several additions to one list: allowedOrigins+=A allowedOrigins+=B.
  return { ...before, [key]: /[+-]$/.test(key) && key in before ? `${before[key]},${value}` : value }
}
