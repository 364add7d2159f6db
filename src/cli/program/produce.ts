/**
 * `produce`.
 * Runs on: main. Touches: nothing until it is run.
 */
import { type Command, InvalidArgumentError, Option } from 'commander'
import { codecNames } from '#core/storage/log/record-batch.js'
import { isEncoding } from '#core/base/text/text-reader.js'
import { asFraction, asPartition, asRate, collectHeaders, listOf, parseAcks } from '../arguments.js'
import { type CliEnvironment, invocationOf } from '../environment.js'
import { inputFormats } from '../records/formats.js'
import { examples } from './examples.js'

export function addProduce(program: Command, environment: CliEnvironment): void {
  const command = program
    .command('produce')
    .argument('<TOPIC>')
    .argument('[FILE]')
    .description('send each line of a file or of standard input as a record')
    .optionsGroup('Input:')
    .addOption(
      new Option(
        '--format <FORMAT>',
        'lines: each line is a value; raw: the whole input is one value; ndjson: each line is a record in JSON, as ' +
          'consume --json prints it; csv: each row is a value, a JSON object with the names in the header row',
      )
        .choices(inputFormats)
        .default('lines'),
    )
    .addOption(new Option('--raw', 'the same as --format raw').conflicts('keySeparator'))
    .option(
      '--encoding <NAME>',
      'convert the input from this encoding, such as windows-1252; binary: keep CR and byte order marks',
      asEncoding,
    )
    .addOption(new Option('-k, --key-separator <TEXT>', 'split each line here into key and value').conflicts('key'))
    .option('--key <TEXT>', 'use this key; with ndjson and csv, for records without one')
    .option('-H, --header <NAME=VALUE>', 'add this header; may be repeated', collectHeaders)
    .option('-Z, --null-if-empty', 'send empty values as null (tombstones)')
    .optionsGroup('Schema:')
    .option('--encode', 'take values as JSON, and encode them with the latest schema of TOPIC-value')
    .addOption(
      new Option('--message <NAME>', 'encode as this Protobuf message (default: the first)').implies({ encode: true }),
    )
    .optionsGroup('CSV:')
    .option('--key-column <NAME>', 'use the cell in this column as the key')
    .option('--separator <CHAR>', 'the character between cells, or tab (default: detected)', asSeparator)
    .option('--columns <NAMES>', 'name the columns of a file without a header row: a,b,c', listOf)
    .option('--skip-lines <N>', 'ignore the first N lines, such as a title', asPartition)
    .optionsGroup('Delivery:')
    .option('-p, --partition <N>', 'send to this partition', asPartition)
    .option('--ignore-partition', 'with ndjson, choose partitions by key instead of copying them')
    .addOption(
      new Option(
        '--acks <ACKS>',
        'wait until records are on disk on all in-sync replicas (all) or on the leader (1), or do not wait (0)',
      )
        .argParser(parseAcks)
        .default(-1, 'all'),
    )
    .option('--timeout <SECONDS>', 'give up on a record after this time', asFraction, 120)
    .addOption(new Option('--compression <CODEC>', 'compress batches').choices(codecNames).default('none'))
    .option('--rate <N>', 'send at most N records a second', asRate)
    .optionsGroup('Output:')
    .option('-v, --verbose', 'print the partition and offset of each record')
    .option('--rejects <FILE>', 'write the lines that are not stored to this file, and go on after unreadable ones')
    .option('-q, --quiet', 'print no summary, only failures')
  examples(command, environment, [
    ['produce orders < orders.txt'],
    ["produce orders -k ':' -v", 'the line a:1 becomes key a, value 1'],
    ['produce orders orders.csv --format csv --key-column id'],
    ['produce orders orders.jsonl --encode --rejects refused.jsonl'],
    ['produce images --key logo -H type=png --raw logo.png'],
    [
      'consume orders --until-end --json | PROGRAM produce copy --format ndjson',
      'copy a topic with keys, headers and timestamps',
    ],
  ])
  command.action(async (topic, file, options) => {
    const { produce } = await import('../commands/produce.js')
    environment.end(await produce(invocationOf(command, environment), topic, file, options))
  })
}

function asEncoding(text: string): string {
  if (text === 'binary') return text
  if (isEncoding(text)) return new TextDecoder(text).encoding
  throw new InvalidArgumentError('Expected an encoding such as windows-1252, utf-16le or shift_jis, or binary.')
}

function asSeparator(text: string): string {
  if (text === 'tab' || text === '\\t') return '\t'
  if (/^[^"\r\n]$/u.test(text)) return text
  throw new InvalidArgumentError("Expected one character, such as ';', or tab.")
}
