/**
 * `topic create | list | describe | alter | delete | undelete | delete-records`.
 * Runs on: main. Touches: nothing until one is run.
 */
import type { Command } from 'commander'
import { asCount, collectEntries, collectNames, collectPartitions, parseFrom } from '../arguments.js'
import { type CliEnvironment, invocationOf } from '../environment.js'
import { examples } from './examples.js'

const configs = ['--config <NAME=VALUE>', 'set a configuration entry; may be repeated'] as const
const yes = ['-y, --yes', "don't ask for confirmation"] as const

export function addTopic(program: Command, environment: CliEnvironment): void {
  const topic = program.command('topic').description('create, list, describe, change and delete topics')
  addCreate(topic, environment)
  addRead(topic, environment)
  addAlter(topic, environment)
  addDelete(topic, environment)
  addUndelete(topic, environment)
  addDeleteRecords(topic, environment)
}

function addCreate(topic: Command, environment: CliEnvironment): void {
  const create = topic
    .command('create')
    .argument('<NAME>')
    .description('create a topic')
    .option('-p, --partitions <N>', 'split the topic into N partitions', asCount, 1)
    .option(
      '-r, --replication-factor <N>',
      'keep N copies of each partition (default: 3, or 1 with fewer than three brokers)',
      asCount,
    )
    .option(...configs, collectEntries)
    .option('--if-not-exists', 'do nothing if the topic exists')
    .action(async (name, options, command) => {
      const { createTopic } = await import('../commands/topic.js')
      await createTopic(invocationOf(command, environment), name, options)
    })
  examples(create, environment, [
    ['topic create orders --partitions 10'],
    ['topic create audit --config retention.ms=-1 --config flush=commit', 'never delete old records'],
  ])
}

function addRead(topic: Command, environment: CliEnvironment): void {
  const list = topic
    .command('list')
    .description('list topics')
    .option('--internal', "list the broker's own topics instead")
    .action(async (options, command) => {
      const { listTopics } = await import('../commands/topic.js')
      await listTopics(invocationOf(command, environment), options)
    })
  examples(list, environment, [['topic list'], ["topic list --json | jq -r '.[].name'"]])
  const describe = topic
    .command('describe')
    .argument('<TOPIC>')
    .description("show a topic's configuration, offsets and size")
    .action(async (name, _options, command) => {
      const { describeTopic } = await import('../commands/topic.js')
      await describeTopic(invocationOf(command, environment), name)
    })
  examples(describe, environment, [['topic describe orders']])
}

function addAlter(topic: Command, environment: CliEnvironment): void {
  const alter = topic
    .command('alter')
    .argument('<TOPIC>')
    .description("change a topic's configuration, or add partitions")
    .option('-p, --partitions <N>', 'add partitions until the topic has N', asCount)
    .option(...configs, collectEntries)
    .option('--unset <NAME>', 'reset an entry to its default; may be repeated', collectNames)
    .option('-y, --yes', "don't ask if the change deletes records")
    .action(async (name, options, command) => {
      const { alterTopic } = await import('../commands/topic.js')
      await alterTopic(invocationOf(command, environment), name, options)
    })
  examples(alter, environment, [
    ['topic alter orders --config retention.ms=1h', 'keep records for an hour; asks if older ones go'],
    ['topic alter orders --unset retention.ms'],
    ['topic alter orders --partitions 12'],
  ])
}

function addDelete(topic: Command, environment: CliEnvironment): void {
  const remove = topic
    .command('delete')
    .argument('<TOPIC>')
    .description('delete a topic and its records')
    .option(...yes)
    .action(async (name, options, command) => {
      const { deleteTopic } = await import('../commands/topic.js')
      await deleteTopic(invocationOf(command, environment), name, options)
    })
  examples(remove, environment, [['topic delete orders --yes']])
}

function addUndelete(topic: Command, environment: CliEnvironment): void {
  const undelete = topic
    .command('undelete')
    .argument('<NAME>')
    .description('restore a deleted topic from its last backup')
    .option(...configs, collectEntries)
    .option('--no-wait', 'return at once; the cluster continues by itself')
    .option(...yes)
    .action(async (name, options, command) => {
      const { restore } = await import('../commands/restore.js')
      await restore(invocationOf(command, environment), { ...options, topics: [name] })
    })
  examples(undelete, environment, [['topic undelete orders', '`backup list` shows the deleted topics']])
}

function addDeleteRecords(topic: Command, environment: CliEnvironment): void {
  const remove = topic
    .command('delete-records')
    .argument('<TOPIC>')
    .description('delete old records, but keep the topic')
    .requiredOption(
      '--before <WHERE>',
      'delete records before: latest (deletes all), an offset, an offset for each partition (0:42,1:7), a time ' +
        '(2026-11-23T10:00) or a time ago (-7d)',
      parseFrom,
    )
    .option('-p, --partition <N,...>', 'only in these partitions', collectPartitions)
    .option(...yes)
    .action(async (name, options, command) => {
      const { deleteRecords } = await import('../commands/topic.js')
      await deleteRecords(invocationOf(command, environment), name, options)
    })
  examples(remove, environment, [
    ['topic delete-records orders --before -7d --yes', 'everything older than a week'],
    ['topic delete-records orders --before 42 -p 3 --yes'],
    ['topic delete-records orders --before latest --yes', 'all records'],
  ])
}
