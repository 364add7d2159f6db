/**
 * `consume`.
 * Runs on: main. Touches: nothing until it is run.
 */
import { type Command, Option } from 'commander'
import { asCount, asRegex, collectHeaderFilters, collectNames, collectPartitions, parseFrom } from '../arguments.js'
import { CommandLine } from '../command-line.js'
import { type CliEnvironment, invocationOf } from '../environment.js'
import { valueFormats } from '../records/formats.js'
import { examples } from './examples.js'

const template = `
Template:
  %v value   %k key         %h headers: NAME=VALUE,...
  %t topic   %p partition   %o offset
  %d time    %T time in milliseconds since 1970
  %S size of the value      %K size of the key (-1: null)
  %R size of the value as four bytes
  %% percent sign, and \\n \\r \\t \\0 \\\\ \\x1f
For one record a line, end the template with \\n.`

export function addConsume(program: Command, environment: CliEnvironment): void {
  const command = program
    .command('consume')
    .argument('<TOPIC...>')
    .description('print the records of topics, then wait for new ones')
    .optionsGroup('Start and end:')
    .option(
      '-o, --from <WHERE>',
      'start at: earliest (default), latest, an offset (42), the last records (-10), a time (2026-11-23T10:00), a ' +
        'time ago (-90s, -5m, -2h, -1d), or an offset for each partition (0:42,1:7)',
      parseFrom,
    )
    .addOption(new Option('--last <N>', 'start with the newest N records').argParser(asCount).conflicts('from'))
    .option('-p, --partition <N,...>', 'read only these partitions, such as 3 or 0,2 or 0-5', collectPartitions)
    .option('-n, --max-messages <N>', 'stop after N records', asCount)
    .option('--until-end', "stop at the topic's current end")
    .addOption(
      new Option('--by-time', "merge the partitions in order of time, and stop at the topic's current end")
        .implies({ untilEnd: true })
        .conflicts('group'),
    )
    .option(
      '-g, --group <GROUP>',
      'share the partitions with the other consumers of this group, and continue where it was',
    )
    .optionsGroup('Filters:')
    .addOption(
      new Option(
        '--filter <FILTER>',
        "only records that match: words ('alice apples'), or an expression ('value.total > 100'); see " +
          'docs/using/filters.md',
      ).conflicts(['key', 'keyRegex', 'header', 'grep']),
    )
    .option('--key <TEXT>', 'only records with this key; may be repeated', collectNames)
    .option('--key-regex <REGEX>', 'only records whose key matches', asRegex)
    .option(
      '--header <NAME[=VALUE]>',
      'only records with this header; if repeated, with all of them',
      collectHeaderFilters,
    )
    .option('--grep <REGEX>', 'only records whose value matches', asRegex)
    .option('-i, --ignore-case', 'ignore case in --grep and --key-regex')
    .optionsGroup('Output:')
    .option('--decode', 'print keys and values that name a registered schema as JSON')
    .addOption(
      new Option('-f, --format <TEMPLATE>', "print records in this format, such as '%k %v\\n'; see below").conflicts(
        'keySeparator',
      ),
    )
    .option('-k, --key-separator <TEXT>', 'print the key and this text before the value')
    .addOption(
      new Option('--value-format <FORMAT>', 'print values as text, as one line of JSON, in hex or in base64')
        .choices(valueFormats)
        .default('text'),
    )
    .addOption(new Option('--key-format <FORMAT>', 'print keys in this format').choices(valueFormats).default('text'))
    .option('--skip-unreadable', "skip records that can't be read, and report each on stderr")
    .addOption(new Option('--skip-message-on-error').hideHelp())
    .option('-q, --quiet', 'print no summary, only errors')
    .addHelpText('after', template)
  examples(command, environment, [
    ['consume orders --last 10', 'the newest ten records, then new ones'],
    [
      "consume orders -o -5m --until-end -f '%d %p/%o %k %v\\n'",
      'the last five minutes, with time, partition and offset',
    ],
    ['consume orders -o 42 -p 3 -n 1', 'one record'],
    ['consume orders --until-end --json | jq -r \'select(.key == "a").value\'', 'see docs/reference/cli-formats.md'],
    ['consume orders --until-end --filter \'value.country == "DE"\'', 'search the topic; the broker looks through it'],
    ["consume orders --grep 'error|failed' -i", 'wait for records that match'],
    ['consume orders refunds --group shop', 'run it twice, and each gets a part'],
  ])
  const commandLine = new CommandLine(command)
  command.action(async (topics: string[], options) => {
    const { consume } = await import('../commands/consume.js')
    environment.end(await consume(invocationOf(command, environment), topics, options, commandLine))
  })
}
