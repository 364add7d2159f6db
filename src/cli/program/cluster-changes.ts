/**
 * `cluster add | drain | remove | replace-disk | rebalance | replicate | unassign | recover-set`.
 * Runs on: main. Touches: nothing until one is run.
 */
import type { Command } from 'commander'
import { asCount, asId } from '../arguments.js'
import { type CliEnvironment, invocationOf } from '../environment.js'
import { examples } from './examples.js'
import { needlessYes } from './yes-option.js'

const noWait = ['--no-wait', 'return at once; the cluster continues by itself'] as const
const broker = ['<ID>', "the broker's brokerId", asId] as const
const collect = (text: string, before: readonly number[] = []) => [...before, asId(text)]
const changes = () => import('../commands/cluster-changes.js')

export function addClusterChanges(cluster: Command, environment: CliEnvironment): void {
  addBrokerChanges(cluster, environment)
  addMoves(cluster, environment)
  addUnassign(cluster, environment)
  addReplaceDisk(cluster, environment)
  addRecoverSet(cluster, environment)
}

function addBrokerChanges(cluster: Command, environment: CliEnvironment): void {
  const add = cluster
    .command('add')
    .argument(...broker)
    .description('give a new or drained broker its share')
    .option(...noWait)
    .action(async (id, options, command) =>
      (await changes()).addBroker(invocationOf(command, environment), id, options),
    )
  examples(add, environment, [['cluster add 3', 'waits until broker 3 has started']])
  const drain = cluster
    .command('drain')
    .argument(...broker)
    .description("move a broker's copies to other brokers")
    .option(...noWait)
    .action(async (id, options, command) =>
      (await changes()).drainBroker(invocationOf(command, environment), id, options),
    )
  examples(drain, environment, [['cluster drain 2']])
  const remove = cluster
    .command('remove')
    .argument(...broker)
    .description('take a drained broker out for good')
    .option(...needlessYes)
    .action(async (id, _options, command) => (await changes()).removeBroker(invocationOf(command, environment), id))
  examples(remove, environment, [['cluster remove 2']])
}

function addMoves(cluster: Command, environment: CliEnvironment): void {
  const balance = cluster
    .command('rebalance')
    .description('spread copies and leaders evenly')
    .option('--by-load', 'keep bytes and traffic even from now on, with slow moves')
    .option('--dry-run', 'only show what would move')
    .option(...noWait)
    .action(async (options, command) => {
      const invocation = invocationOf(command, environment)
      if (options.byLoad) return (await import('../commands/cluster-balance.js')).balanceByLoad(invocation, options)
      const { previewRebalance, rebalance } = await changes()
      await (options.dryRun ? previewRebalance(invocation) : rebalance(invocation, options))
    })
  examples(balance, environment, [
    ['cluster rebalance --dry-run'],
    ['cluster rebalance'],
    ['cluster rebalance --by-load --dry-run'],
  ])
  const replicate = cluster
    .command('replicate')
    .argument('[TOPIC...]')
    .description('change the number of copies of topics')
    .option('--all', 'all topics, including the offsets of groups')
    .option('-r, --replication-factor <N>', 'keep N copies of each partition', asCount, 3)
    .option(...noWait)
    .action(async (names, options, command) =>
      (await changes()).replicate(invocationOf(command, environment), names, options),
    )
  examples(replicate, environment, [
    ['cluster replicate --all', 'three copies of everything'],
    ['cluster replicate clicks -r 1'],
  ])
}

function addUnassign(cluster: Command, environment: CliEnvironment): void {
  const unassign = cluster
    .command('unassign')
    .argument('<TOPIC>')
    .argument('[PARTITION...]', 'only these partitions; default: all', collect)
    .description("let the cluster choose a topic's brokers again")
    .option(...noWait)
    .action(async (topic, numbers, options, command) =>
      (await changes()).unassign(invocationOf(command, environment), topic, numbers ?? [], options),
    )
  examples(unassign, environment, [['cluster unassign orders'], ['cluster unassign orders 0 3']])
}

function addReplaceDisk(cluster: Command, environment: CliEnvironment): void {
  const replace = cluster
    .command('replace-disk')
    .argument(...broker)
    .description("give up a broker's old data folder")
    .option('-y, --yes', 'accept the loss without being asked')
    .action(async (id, options, command) =>
      (await changes()).replaceDisk(invocationOf(command, environment), id, options),
    )
  examples(replace, environment, [['cluster replace-disk 2', 'if it waits with an empty folder']])
}

function addRecoverSet(cluster: Command, environment: CliEnvironment): void {
  const recover = cluster
    .command('recover-set')
    .argument('[SET...]', 'only these sets; default: all that has lost its majority', collect)
    .description('last resort: continue without lost copies')
    .option('--dry-run', 'only list the offsets at risk')
    .option('-y, --yes', 'accept the loss without being asked')
    .action(async (setIds, options, command) => {
      const { recoverSets } = await import('../commands/recover-set.js')
      await recoverSets(invocationOf(command, environment), setIds ?? [], options)
    })
  examples(recover, environment, [['cluster recover-set --dry-run'], ['cluster recover-set 2']])
}
