/**
 * `queue create | add | work | list | describe | why | set | reset | delete`.
 * Runs on: main. Touches: nothing until one is run.
 */
import { type Command, InvalidArgumentError, Option } from 'commander'
import { parseQuantity } from '#core/base/config/quantity.js'
import { asCount, asTime, collectEntries, collectHeaders } from '../arguments.js'
import { type CliEnvironment, invocationOf } from '../environment.js'
import { examples } from './examples.js'

const topic = ['--topic <TOPIC>', "the topic that has the jobs; default: the queue's name"] as const
const partitions = ['-p, --partitions <N>', 'for a topic that has to be created', asCount] as const
const yes = ['-y, --yes', "don't ask for confirmation"] as const
const jobs = () => import('../commands/queue-jobs.js')
const worker = () => import('../commands/queue-work.js')
const state = () => import('../commands/queue.js')

function asDuration(text: string): number {
  const durationMs = parseQuantity(text, 'ms')
  if (durationMs !== undefined && durationMs >= 0) return durationMs
  throw new InvalidArgumentError('Expected a duration with a unit, such as 500ms, 30s, 5m, 2h or 3d.')
}

function asDate(text: string): Date {
  const date = new Date(/^\d{4}-\d\d-\d\dT.*(Z|[+-]\d\d:\d\d)$/.test(text) ? text : Number.NaN)
  // Date turns February 30 into a day of March.
  const isReal = !Number.isNaN(+date) && new Date(text.slice(0, 10)).toISOString().startsWith(text.slice(0, 10))
  if (isReal) return date
  throw new InvalidArgumentError('Expected a time with its zone, such as 2030-05-01T09:00Z or 2030-05-01T09:00+02:00.')
}

function asStart(text: string): 'earliest' | 'latest' | Date {
  return text === 'earliest' || text === 'latest' ? text : new Date(asTime(text))
}

export function addQueue(program: Command, environment: CliEnvironment): void {
  const queue = program.command('queue').description('add jobs to work queues, run them, and see why they wait')
  const create = queue
    .command('create')
    .argument('<QUEUE>')
    .description('create a queue with its topics, for programs that may not do so at first use')
    .option(...topic)
    .option(...partitions)
    .action(async (name, options, command) =>
      (await state()).createQueue(invocationOf(command, environment), name, options),
    )
  examples(create, environment, [['queue create emails']])
  addJobCommands(queue, environment)
  const list = queue
    .command('list')
    .argument('[PREFIX]')
    .description('list the queues and share groups, with their jobs by state')
    .action(async (prefix, _options, command) =>
      (await state()).listQueues(invocationOf(command, environment), prefix ?? ''),
    )
  examples(list, environment, [['queue list']])
  const describe = queue
    .command('describe')
    .argument('<QUEUE>')
    .description("show a queue's counts, oldest job, partitions and settings")
    .action(async (name, _options, command) => (await state()).describeQueue(invocationOf(command, environment), name))
  examples(describe, environment, [['queue describe emails']])
  const why = queue
    .command('why')
    .argument('<QUEUE>')
    .argument('[ID]', 'as add prints it; default: the job that has waited longest')
    .description('say why a job waits')
    .option(...topic)
    .action(async (name, id, options, command) =>
      (await state()).explainJob(invocationOf(command, environment), name, id, options),
    )
  examples(why, environment, [['queue why emails 0:42']])
  const set = queue
    .command('set')
    .argument('<QUEUE>')
    .argument('<NAME=VALUE...>', 'see docs/using/queues.md; an empty value is the default', collectEntries)
    .description("change a queue's settings")
    .option('--create', "store them although the queue doesn't exist yet")
    .action(async (name, entries, options, command) =>
      (await state()).setQueue(invocationOf(command, environment), name, entries, options),
    )
  examples(set, environment, [['queue set emails queue.backoff=10s..1h share.delivery.count.limit=10']])
  const reset = queue
    .command('reset')
    .argument('<QUEUE>')
    .description('make a queue without workers forget its jobs, and begin again')
    .requiredOption('--to <START>', 'earliest, latest or a time; latest discards all jobs', asStart)
    .option(...topic)
    .option(...yes)
    .action(async (name, options, command) =>
      (await state()).resetQueue(invocationOf(command, environment), name, options),
    )
  examples(reset, environment, [['queue reset emails --to latest --yes', 'discard all jobs, also the delayed ones']])
  const remove = queue
    .command('delete')
    .argument('<QUEUE>')
    .description('delete a queue without workers; its topics stay')
    .option(...yes)
    .action(async (name, options, command) =>
      (await state()).deleteQueue(invocationOf(command, environment), name, options),
    )
  examples(remove, environment, [['queue delete emails --yes']])
}

function addJobCommands(queue: Command, environment: CliEnvironment): void {
  const add = queue
    .command('add')
    .argument('<QUEUE>')
    .argument('[VALUE]', 'usually JSON; default: one job for each line of the input')
    .description('add jobs, and print their ids; the queue is created at first use')
    .option('--key <KEY>', 'jobs with the same key can run in order')
    .option('-H, --header <NAME=VALUE>', 'add a header; may be repeated', collectHeaders)
    .option('--delay <DURATION>', 'run them after this time, such as 30s or 3d', asDuration)
    .addOption(
      new Option('--at <TIME>', 'run them at this time, such as 2030-05-01T09:00Z')
        .argParser(asDate)
        .conflicts('delay'),
    )
    .option('--encoding <NAME>', "the input's encoding, if it isn't UTF-8 and has no byte order mark")
    .option(...topic)
    .option(...partitions)
    .action(async (name, value, options, command) =>
      (await jobs()).addJobs(invocationOf(command, environment), name, value, options),
    )
  examples(add, environment, [
    ['queue add emails \'{"to":"ann@example.org"}\' --delay 3d'],
    ['queue add emails < jobs.ndjson'],
  ])
  const work = queue
    .command('work')
    .argument('<QUEUE>')
    .argument('<COMMAND...>', "gets the job's value as its input; exit code 0 is done, 65 fails for good, others retry")
    .description('run a command for each job, until Ctrl-C')
    .option('--concurrency <N>', 'run this many at once', asCount, 1)
    .addOption(new Option('--order-by <ORDER>', 'key: one job of a key at a time').choices(['key', 'none']))
    .option('--attempts <N>', 'attempts for each job; a new queue has 5', asCount)
    .option('--backoff <RANGE>', 'the wait between them; a new queue has 1s..1m')
    .option('--time-limit <DURATION>', 'end a command that runs longer; default 5m', asDuration)
    .option('-n, --max-jobs <N>', 'stop after N attempts', asCount)
    .option(...topic)
    .option(...partitions)
    .action(async (name, words, options, command) =>
      (await worker()).workOnJobs(invocationOf(command, environment), name, words, options),
    )
  examples(work, environment, [['queue work emails --concurrency 4 -- ./send-mail.sh']])
}
