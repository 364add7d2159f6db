/**
 * Habits from other tools: a test for each row of the table, with the command line as it is built.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import type { Command } from 'commander'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { foreignArguments, translateForeignArguments } from '#src/cli/foreign-arguments.js'
import { buildProgram } from '#src/cli/program.js'

const build = () => buildProgram({ name: 'streambus', typed: 'streambus', isJson: false, end: () => {} })
const ours = (line: string) => translateForeignArguments(build(), line.split(' '), 'streambus').join(' ')

/** Throws what the program has against the line; runs nothing. */
async function parse(line: string): Promise<void> {
  const program = build()
  const silence = (command: Command) => {
    command.action(() => {}).configureOutput({ writeOut: () => {}, writeErr: () => {} })
    for (const one of command.commands) silence(one)
  }
  silence(program)
  const words = line.match(/'[^']*'|\S+/g)!.map((word) => word.replaceAll("'", ''))
  await program.parseAsync(words, { from: 'user' }).catch((error: { code: string; message: string }) => {
    if (error.code !== 'commander.version') throw new Error(`${line}: ${error.message}`)
  })
}

/** A line for each habit that works, and what it means here. */
const lines: readonly (readonly [typed: string, ours: string])[] = [
  ['version', '--version'],
  ['status --json', 'cluster status --json'],
  ['cluster info', 'cluster status'],
  ['cluster health', 'cluster status'],
  ['start --port 9401', 'broker --port 9401'],
  ['restore --topic orders', 'restore --topics orders'],
  ['acl create shop --team shop.', 'acl add shop --team shop.'],
  ['acl --add shop --team shop.', 'acl add shop --team shop.'],
  ['acl --list --topic orders', 'acl list --topic orders'],
  ['acl --remove shop --all', 'acl delete shop --all'],
  ['acl add shop --operation Read --topic a', 'acl add shop --operations Read --topic a'],
  ['acl delete shop --operation READ --topic a', 'acl delete shop --operations READ --topic a'],
  ['serve', 'broker'],
  ['server', 'broker'],
  ['pub orders', 'produce orders'],
  ['publish orders', 'produce orders'],
  ['topic produce orders', 'produce orders'],
  ['sub orders', 'consume orders'],
  ['subscribe orders', 'consume orders'],
  ['topic consume orders', 'consume orders'],
  ['topics list', 'topic list'],
  ['stream ls', 'topic list'],
  ['topic add orders', 'topic create orders'],
  ['topic new orders', 'topic create orders'],
  ['topic --create --topic orders --partitions 3', 'topic create orders --partitions 3'],
  ['topic ls', 'topic list'],
  ['topic --list', 'topic list'],
  ['topic info orders', 'topic describe orders'],
  ['topic show orders', 'topic describe orders'],
  ['topic --describe --topic=orders', 'topic describe orders'],
  ['topic --alter --topic orders --config flush=os', 'topic alter orders --config flush=os'],
  ['topic alter-config orders --unset flush', 'topic alter orders --unset flush'],
  ['topic rm orders -y', 'topic delete orders -y'],
  ['topic remove orders', 'topic delete orders'],
  ['topic --delete --topic orders', 'topic delete orders'],
  ['topic trim-prefix orders --before 5', 'topic delete-records orders --before 5'],
  ['groups', 'group'],
  ['consumer-groups --list', 'group list'],
  ['consumer ls', 'group list'],
  ['group ls', 'group list'],
  ['queues', 'queue'],
  ['queue ls', 'queue list'],
  ['group --list', 'group list'],
  ['group info shop', 'group describe shop'],
  ['group show shop', 'group describe shop'],
  ['group lag shop', 'group describe shop'],
  ['consumer-groups --describe --group shop', 'group describe shop'],
  ['group describe --group shop', 'group describe shop'],
  ['group rm shop', 'group delete shop'],
  ['group --delete --group shop', 'group delete shop'],
  ['group delete --group shop', 'group delete shop'],
  ['group offset-delete shop --topic t', 'group delete-offsets shop --topic t'],
  ['group --delete-offsets --group shop --topic t', 'group delete-offsets shop --topic t'],
  ['group delete-offsets --group shop --topic t', 'group delete-offsets shop --topic t'],
  ['group seek shop --to latest', 'group reset-offsets shop --to latest'],
  ['group reset shop --to latest', 'group reset-offsets shop --to latest'],
  ['group --reset-offsets --group shop --to-earliest --execute', 'group reset-offsets shop --to=earliest --yes'],
  ['group reset-offsets --group shop --to-latest', 'group reset-offsets shop --dry-run --to=latest'],
  ['group reset-offsets shop --to-offset 5', 'group reset-offsets shop --dry-run --to 5'],
  ['group reset-offsets shop --execute --to-offset=5', 'group reset-offsets shop --yes --to=5'],
  [
    'group reset-offsets shop --to-datetime 2026-11-23T10:00',
    'group reset-offsets shop --dry-run --to 2026-11-23T10:00Z',
  ],
  [
    'group reset shop --to-datetime=2024-01-15T10:00:00.000+08',
    'group reset-offsets shop --dry-run --to=2024-01-15T10:00:00.000+08:00',
  ],
  [
    'group reset shop --to-datetime 2024-01-15T10:00:00.000-0530',
    'group reset-offsets shop --dry-run --to 2024-01-15T10:00:00.000-0530',
  ],
  ['group reset shop --to-datetime 2024-01-15', 'group reset-offsets shop --dry-run --to 2024-01-15T00:00Z'],
  ['group reset shop --to-offset -5', 'group reset-offsets shop --dry-run --to earliest'],
  ['group reset-offsets shop --by-duration P1DT2H30M', 'group reset-offsets shop --dry-run --to -1d2h30m'],
  [
    'group --reset-offsets --group shop --topic t:0,2 --to-latest',
    'group reset-offsets shop --topic t --partition 0,2 --dry-run --to=latest',
  ],
  [
    'consumer-groups --group shop --all-topics --to-latest --reset-offsets',
    'group reset-offsets shop --dry-run --to=latest',
  ],
  ['topic --bootstrap-server h:1 --topic orders --describe', 'topic describe orders --server h:1'],
  ['group offset-delete shop -t t:1', 'group delete-offsets shop --topic t --partition 1'],
  ['group seek shop --to start --topics t', 'group reset-offsets shop --to earliest --topic t'],
  ['group seek shop --to 1622505600', 'group reset-offsets shop --to 2021-06-01T00:00:00.000Z'],
  ['group seek shop --to=1622505600123456789', 'group reset-offsets shop --to 2021-06-01T00:00:00.123Z'],
  ['topic consume orders -o start', 'consume orders -o earliest'],
  ['consume orders --offset @1622505600123', 'consume orders --from 2021-06-01T00:00:00.123Z'],
  ['topic produce orders -k alice', 'produce orders --key alice'],
  ['topic produce orders -k :', 'produce orders -k :'],
  ['dlq list orders.dead', 'dead-letters list orders.dead'],
  ['dead-letters redeliver orders.dead', 'dead-letters redrive orders.dead'],
  ['topic list --bootstrap-server h:1', 'topic list --server h:1'],
  ['--brokers=h:1 topic list', '--server=h:1 topic list'],
  ['produce orders --broker-list h:1', 'produce orders --server h:1'],
  ['produce -b h:1 file.txt -t orders', 'produce orders --server h:1 file.txt'],
  ['consume --topic orders --from-beginning', 'consume orders --from=earliest'],
  ['consume orders --offset latest', 'consume orders --from latest'],
  ['consume orders --num 3', 'consume orders --max-messages 3'],
  ['topic create orders --replicas 1', 'topic create orders --replication-factor 1'],
]

describe('habits from other tools', () => {
  for (const [typed, wanted] of lines) {
    it(`"${typed}" works`, async () => {
      expect(ours(typed)).to.equal(wanted)
      await parse(wanted)
    })
  }

  for (const { typed, instead } of foreignArguments) {
    if (instead === undefined) {
      const words = typed.replace('* ', '').split(' ')
      if (!lines.some(([line]) => words.every((word) => line.includes(word))))
        it(`"${typed}" has a line above`, () => expect.fail())
      continue
    }
    it(`"${typed}" gets a hint that can be copied`, async () => {
      const error = await Promise.resolve(`${typed} x`)
        .then(ours)
        .catch((thrown: unknown) => thrown)
      if (!StreamBusError.is(error)) throw new Error(`${typed} was taken`)
      expect(error.name).to.equal('USAGE')
      expect(error.message).to.equal(instead[0])
      for (const [, command] of error.remedy.matchAll(/streambus ([^|]*)/g)) await parse(command!.trim())
    })
  }

  it('refuses what it could only guess at', () => {
    expect(() => ours('topic consume orders -o 10:20')).to.throw('could be a range')
    expect(() => ours('group --reset-offsets --group g --topic a --topic b --to-latest')).to.throw(
      '--topic is given twice',
    )
    expect(() => ours('group reset g --to-datetime yesterday')).to.throw('--to-datetime is "yesterday"')
    expect(() => ours('group reset g --to-datetime=2024-01-15 --to-latest --execute')).to.throw('contradict')
    expect(() => ours('group reset g --by-duration 1h')).to.throw('--by-duration is "1h"')
  })

  it('are not looked for in values, after -- and in commands that have the option', () => {
    for (const line of [
      'produce orders --key --from-beginning',
      'produce orders -- --topic',
      'consume orders -n5 --key -t',
      'bench produce --topic x',
      'complete -- topic rm',
      'nonsense --topic x',
      'topic nonsense',
    ]) {
      expect(ours(line)).to.equal(line)
    }
  })
})
