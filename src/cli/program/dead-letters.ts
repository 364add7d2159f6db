/**
 * `dead-letters list | show | redrive`.
 * Runs on: main. Touches: nothing until one is run.
 */
import type { Command } from 'commander'
import { asCount, asPlace, asRate } from '../arguments.js'
import { type CliEnvironment, invocationOf } from '../environment.js'
import { examples } from './examples.js'

const group = ['-g, --group <GROUP>', 'only those of this queue or group'] as const
const filter = ['--filter <FILTER>', 'only those that match; see docs/using/filters.md'] as const

export function addDeadLetters(program: Command, environment: CliEnvironment): void {
  const letters = program.command('dead-letters').description('show records that consumers gave up on, and retry them')
  const list = letters
    .command('list')
    .argument('<TOPIC>')
    .description('show how many dead letters there are, and their causes')
    .option(...group)
    .option(...filter)
    .action(async (topic, options, command) => {
      const { listDeadLetters } = await import('../commands/dead-letters.js')
      await listDeadLetters(invocationOf(command, environment), topic, options)
    })
  examples(list, environment, [['dead-letters list orders.dead']])
  const show = letters
    .command('show')
    .argument('<TOPIC>')
    .argument('[PLACE]', 'partition and offset, as list prints them', asPlace)
    .description('show dead letters with their reason, headers and value')
    .option('-n, --max-messages <N>', 'stop after N dead letters', asCount, 10)
    .option(...group)
    .option(...filter)
    .action(async (topic, place, options, command) => {
      const { showDeadLetters } = await import('../commands/dead-letters.js')
      await showDeadLetters(invocationOf(command, environment), topic, place, options)
    })
  examples(show, environment, [
    ['dead-letters show orders.dead 0:311'],
    ["dead-letters show orders.dead --filter 'value.total > 100' -n 3"],
  ])
  const redrive = letters
    .command('redrive')
    .argument('<TOPIC>')
    .description('send dead letters back to the group that failed; no other reader gets them')
    .option(...group)
    .option(...filter)
    .option('--rate <N>', 'send at most N dead letters a second', asRate)
    .option('--to-topic', "if a queue's topic has deleted a job, add it again; all its readers get it")
    .option('--dry-run', 'only count them')
    .option('-y, --yes', "don't ask for confirmation")
    .action(async (topic, options, command) => {
      const { redriveDeadLetters } = await import('../commands/dead-letters.js')
      await redriveDeadLetters(invocationOf(command, environment), topic, options)
    })
  examples(redrive, environment, [
    ['dead-letters redrive orders.dead --yes'],
    ['dead-letters redrive orders.dead --filter \'value.country == "DE"\' --rate 50 --yes'],
  ])
}
