/**
 * `migrate plan | copy | verify | finish`.
 * Runs on: main. Touches: nothing until one is run.
 */
import { type Command, InvalidArgumentError, Option } from 'commander'
import { parseQuantity } from '#core/base/config/quantity.js'
import { asCount, collectEntries, listOf } from '../arguments.js'
import { type CliEnvironment, invocationOf } from '../environment.js'
import { examples } from './examples.js'

const commands = () => import('../commands/migrate.js')
const collectList = (text: string, before: readonly string[] = []) => [...before, ...listOf(text)]
const rate = ['--rate <SIZE>', 'read at most so much a second, such as 50MiB', asByteRate] as const
const noAccess = ['--no-access', "don't copy ACLs and quotas"] as const

function asByteRate(text: string): number {
  const value = parseQuantity(text.replace(/\/s$/, ''), 'bytes') ?? 0
  if (value >= 1024) return value
  throw new InvalidArgumentError('Expected a size of at least 1KiB, with its unit, such as 50MiB.')
}

function asDuration(text: string): number {
  const value = parseQuantity(text, 'ms') ?? -1
  if (value >= 0) return value
  throw new InvalidArgumentError('Expected a duration with its unit, such as 30s.')
}

function duration(flags: string, description: string, usual: string): Option {
  return new Option(flags, description).argParser(asDuration).default(asDuration(usual), usual)
}

const idle = () => duration('--idle <DURATION>', 'how long the source must be unused before the switch', '5s')

function step(migrate: Command, name: string, description: string): Command {
  return migrate
    .command(name, { isDefault: name === 'plan' })
    .description(description)
    .option('--from <HOST:PORT,...>', 'move from this Kafka to StreamBus')
    .option('--to <HOST:PORT,...>', 'move from StreamBus to this Kafka')
    .option('--kafka-config <FILE>', "a Kafka client's properties, for TLS and SASL")
    .option('--registry <URL>', "that Kafka's schema registry; all schemas move with their ids")
    .option('--topics <PATTERN,...>', 'only these topics; * stands for any text', collectList)
    .option('--exclude <PATTERN,...>', 'leave these topics out', collectList)
    .option(
      '--compacted-ends <PATTERN,...>',
      'in these compacted topics, skip last offsets that return nothing',
      collectList,
    )
}

function withChoices(command: Command): Command {
  return command
    .option('--exclude-groups <PATTERN,...>', 'leave these groups out', collectList)
    .option(...noAccess)
    .option('--config <NAME=VALUE>', 'give every copy this setting; NAME= leaves it out', collectEntries)
    .option(
      '-r, --replication-factor <N>',
      'keep N copies of each partition (default: 3 if there are the brokers)',
      asCount,
    )
}

export function addMigrate(program: Command, environment: CliEnvironment): void {
  const migrate = program.command('migrate').description('move topics and groups from Kafka, or back')
  const plan = withChoices(step(migrate, 'plan', 'show what would be copied, and what has no counterpart'))
  plan.action(async (options, command) => (await commands()).plan(invocationOf(command, environment), options))
  examples(plan, environment, [['migrate plan --from kafka:9092'], ['migrate plan --to kafka:9092', 'the way back']])

  const copy = withChoices(step(migrate, 'copy', 'copy records, settings and groups, and keep following them'))
    .option(...rate)
    .option('--until-caught-up', 'end once the copy has caught up')
    .addOption(idle())
    .action(async (options, command) => (await commands()).copy(invocationOf(command, environment), options))
  examples(copy, environment, [
    ['migrate copy --from kafka:9092', 'run it again to continue'],
    ["migrate copy --from kafka:9092 --topics 'shop.*' --rate 50MiB"],
  ])

  const verify = step(migrate, 'verify', 'compare the copy with its source, record by record')
    .option(...rate)
    .action(async (options, command) => (await commands()).verify(invocationOf(command, environment), options))
  examples(verify, environment, [['migrate verify --from kafka:9092']])

  const finish = step(migrate, 'finish', 'copy the rest, and open the topics to producers')
    .option('--exclude-groups <PATTERN,...>', 'leave these groups out', collectList)
    .option(...noAccess)
    .addOption(idle())
    .addOption(duration('--timeout <DURATION>', 'give up if the source is still in use after so long', '60s'))
    .option('--force', 'finish although the source is in use')
    .action(async (options, command) => (await commands()).finish(invocationOf(command, environment), options))
  examples(finish, environment, [['migrate finish --from kafka:9092', 'after stopping the clients of Kafka']])
}
