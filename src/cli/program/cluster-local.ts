/**
 * `cluster local`.
 * Runs on: main. Touches: nothing until it is run.
 */
import { type Command, InvalidArgumentError } from 'commander'
import type { CliEnvironment } from '../environment.js'
import { examples } from './examples.js'
import { localHelp } from './help-style.js'

export function addClusterLocal(cluster: Command, environment: CliEnvironment): void {
  const local = cluster
    .command('local')
    .description('run three brokers on this machine, and restart those that die')
    .option('-c, --config <FILE>', 'give all three brokers the settings of this file')
    .option('--port <N>', 'listen on N, N+10 and N+20 (default: 9400)', asFirstPort)
    .option('--kafka-port <N>', 'accept Kafka clients on N, N+10 and N+20', asFirstPort)
    .option('--grpc-port <N>', 'serve gRPC on N, N+10 and N+20 (default: --port plus 1000)', asFirstPort)
    .option('--data-folder <DIR>', 'keep records and logs in this folder (default: data-cluster)')
    .action(async (options) => {
      const { runLocalCluster } = await import('../commands/cluster-local.js')
      await runLocalCluster(environment, options)
    })
  examples(localHelp(local), environment, [
    ['cluster local'],
    ['cluster local --port 9500 --data-folder data-cluster-2', 'a second cluster'],
  ])
  local.addHelpText('after', '\nVariables such as STREAMBUS_LOG_LEVEL apply to all three brokers, too.')
}

function asFirstPort(text: string): number {
  const port = Number(text)
  if (Number.isInteger(port) && port >= 1 && port <= 65_000) return port
  throw new InvalidArgumentError('Expected a port from 1 to 65000.')
}
