/**
 * `schema list | get | add | check | diff | level | types | delete`.
 * Runs on: main. Touches: nothing until one is run.
 */
import { type Command, InvalidArgumentError, Option } from 'commander'
import type { Reference } from '#core/wire/schemas/registry-rows.js'
import { type CliEnvironment, invocationOf } from '../environment.js'
import { examples } from './examples.js'

const commands = () => import('../commands/schema.js')

function collectReferences(text: string, before: readonly Reference[] = []): Reference[] {
  const [, name, subject, version = -1] = /^([^=]+)=(.+?)(?::(\d+)|:latest)?$/.exec(text) ?? []
  if (name !== undefined && subject !== undefined) return [...before, { name, subject, version: Number(version) }]
  throw new InvalidArgumentError('Expected NAME=SUBJECT or NAME=SUBJECT:VERSION, such as shop.Address=address:1.')
}

function withFile(command: Command): Command {
  return command
    .argument('<FILE>', 'an .avsc, .proto or .json file')
    .addOption(
      new Option('--type <TYPE>', "the format, if the file's name doesn't show it").choices([
        'avro',
        'protobuf',
        'json',
      ]),
    )
    .option(
      '--reference <NAME=SUBJECT>',
      'where a type, import or $ref is registered; add :VERSION for an older one',
      collectReferences,
    )
}

export function addSchema(program: Command, environment: CliEnvironment): void {
  const schema = program.command('schema').description('register, check and read schemas')
  const add = (name: string, description: string, ...samples: readonly string[]): Command => {
    const command = schema.command(name).description(description)
    examples(
      command,
      environment,
      samples.map((sample) => [`schema ${name} ${sample}`.trim()]),
    )
    return name === 'list' ? command : command.argument('<SUBJECT>', "TOPIC-value for a topic's values")
  }
  const version = ['[VERSION]', 'a number (default: the latest)'] as const

  add('list', 'list the subjects with their latest versions', '').action(async (_options, command) =>
    (await commands()).list(invocationOf(command, environment)),
  )
  withFile(
    add(
      'add',
      'register a schema, unless the subject has it',
      'orders-value order.avsc',
      'orders-value order.proto --reference money.proto=money',
    ),
  ).action(async (subject, file, options, command) =>
    (await commands()).add(invocationOf(command, environment), subject, file, options),
  )
  withFile(
    add('check', 'fail if the subject would refuse a schema; changes nothing', 'orders-value order.avsc'),
  ).action(async (subject, file, options, command) =>
    (await commands()).check(invocationOf(command, environment), subject, file, options),
  )
  const readers = [
    ['get', 'print a schema', 'orders-value 2'],
    ['diff', 'show what a version has changed', 'orders-value'],
    ['types', 'print TypeScript types for an Avro or JSON schema', 'orders-value > order.ts'],
  ] as const
  for (const [name, description, sample] of readers) {
    add(name, description, sample)
      .argument(...version)
      .action(async (subject, number, _options, command) =>
        (await commands())[name](invocationOf(command, environment), subject, number),
      )
  }
  add(
    'level',
    "show or set a subject's compatibility level",
    'orders-value FULL_TRANSITIVE',
    'events-value --policy lenient',
  )
    .argument('[LEVEL]', 'BACKWARD, FORWARD or FULL, each also with _TRANSITIVE; or NONE')
    .option('--policy <POLICY>', 'strict, or lenient: JSON schemas may gain optional properties')
    .action(async (subject, level, { policy }, command) =>
      (await commands()).level(invocationOf(command, environment), subject, level, policy),
    )
  add('delete', 'hide a subject or a version; records stay readable', 'orders-value 3', 'test-value --permanent')
    .argument('[VERSION]', 'a number, or latest (default: all)')
    .option('--permanent', "also delete the schemas, so that their records can't be decoded")
    .option('-y, --yes', "don't ask")
    .action(async (subject, number, options, command) =>
      (await commands()).remove(invocationOf(command, environment), subject, number, options),
    )
}
