/**
 * Arguments that people type out of habit from kafka-topics.sh, kafka-console-*.sh, rpk, kcat and nats. Each either
 * works, or gives an error that names our command.
 * Runs on: main. Touches: nothing.
 */
import type { Command } from 'commander'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import {
  groupTopics,
  kafkaDuration,
  kafkaOffset,
  kafkaTime,
  type OptionTranslations,
  rpkConsume,
  rpkOffset,
  rpkProduce,
  rpkSeek,
  translated,
} from './foreign-values.js'

interface ForeignArgument {
  /** A command, or a command with an option; `*` is any command. */
  readonly typed: string
  /** Our equivalent. Empty if the option's value becomes the command's first argument. */
  readonly ours?: string
  /** Marks an option without a value that asks for our default behaviour. */
  readonly isDefault?: true
  /** Translates an option's value for our option. */
  readonly value?: (text: string) => string
  /** For a command, the options that mean something else in the original tool. */
  readonly options?: OptionTranslations
  /** The error and remedy if we have no equivalent. PROGRAM stands for how the command line was invoked. */
  readonly instead?: readonly [message: string, remedy: string]
}

const partitions = ['give the new total of partitions instead', 'PROGRAM topic alter TOPIC --partitions 12'] as const

export const foreignArguments: readonly ForeignArgument[] = [
  { typed: 'version', ours: '--version' },
  { typed: 'status', ours: 'cluster status' },
  { typed: 'cluster info', ours: 'cluster status' },
  { typed: 'cluster health', ours: 'cluster status' },
  { typed: 'start', ours: 'broker' },
  { typed: 'serve', ours: 'broker' },
  { typed: 'server', ours: 'broker' },
  { typed: 'pub', ours: 'produce' },
  { typed: 'publish', ours: 'produce' },
  { typed: 'topic produce', ours: 'produce', options: rpkProduce },
  { typed: 'sub', ours: 'consume' },
  { typed: 'subscribe', ours: 'consume' },
  { typed: 'topic consume', ours: 'consume', options: rpkConsume },
  { typed: 'topics', ours: 'topic' },
  { typed: 'stream', ours: 'topic' },
  { typed: 'topic add', ours: 'topic create' },
  { typed: 'topic new', ours: 'topic create' },
  { typed: 'topic --create', ours: 'topic create' },
  { typed: 'topic ls', ours: 'topic list' },
  { typed: 'topic --list', ours: 'topic list' },
  { typed: 'topic info', ours: 'topic describe' },
  { typed: 'topic show', ours: 'topic describe' },
  { typed: 'topic --describe', ours: 'topic describe' },
  { typed: 'topic --alter', ours: 'topic alter' },
  { typed: 'topic alter-config', ours: 'topic alter' },
  { typed: 'topic rm', ours: 'topic delete' },
  { typed: 'topic remove', ours: 'topic delete' },
  { typed: 'topic --delete', ours: 'topic delete' },
  { typed: 'topic trim-prefix', ours: 'topic delete-records' },
  { typed: 'topic add-partitions', instead: partitions },
  { typed: 'groups', ours: 'group' },
  { typed: 'consumer-groups', ours: 'group' },
  { typed: 'consumer', ours: 'group' },
  { typed: 'group ls', ours: 'group list' },
  { typed: 'group --list', ours: 'group list' },
  { typed: 'group info', ours: 'group describe' },
  { typed: 'group show', ours: 'group describe' },
  { typed: 'group lag', ours: 'group describe' },
  { typed: 'group --describe', ours: 'group describe' },
  { typed: 'group describe --group', ours: '' },
  { typed: 'group rm', ours: 'group delete' },
  { typed: 'group --delete', ours: 'group delete' },
  { typed: 'group delete --group', ours: '' },
  { typed: 'group offset-delete', ours: 'group delete-offsets', options: groupTopics },
  { typed: 'group --delete-offsets', ours: 'group delete-offsets', options: groupTopics },
  { typed: 'group delete-offsets --group', ours: '' },
  { typed: 'group seek', ours: 'group reset-offsets', options: rpkSeek },
  { typed: 'group reset', ours: 'group reset-offsets' },
  { typed: 'group --reset-offsets', ours: 'group reset-offsets', options: groupTopics },
  { typed: 'group reset-offsets --group', ours: '' },
  { typed: 'group reset-offsets --to-earliest', ours: '--to=earliest' },
  { typed: 'group reset-offsets --to-latest', ours: '--to=latest' },
  { typed: 'group reset-offsets --to-offset', ours: '--to', value: kafkaOffset },
  { typed: 'group reset-offsets --to-datetime', ours: '--to', value: kafkaTime },
  { typed: 'group reset-offsets --by-duration', ours: '--to', value: kafkaDuration },
  {
    typed: 'group reset-offsets --shift-by',
    instead: [
      'there is no --shift-by; give the new offsets',
      'PROGRAM group reset-offsets GROUP --topic TOPIC --to 0:42,1:7 --dry-run',
    ],
  },
  { typed: 'group reset-offsets --all-topics', isDefault: true },
  { typed: 'group reset-offsets --execute', ours: '--yes' },
  { typed: 'queues', ours: 'queue' },
  { typed: 'queue ls', ours: 'queue list' },
  {
    typed: 'queue redrive',
    instead: ['dead letters have commands of their own', 'PROGRAM dead-letters redrive QUEUE.dead'],
  },
  { typed: 'dlq', ours: 'dead-letters' },
  { typed: 'dead-letters redeliver', ours: 'dead-letters redrive' },
  { typed: 'restore --topic', ours: '--topics' },
  { typed: 'acl create', ours: 'acl add' },
  { typed: 'acl --add', ours: 'acl add' },
  { typed: 'acl --list', ours: 'acl list' },
  { typed: 'acl --remove', ours: 'acl delete' },
  { typed: 'acl add --operation', ours: '--operations' },
  { typed: 'acl delete --operation', ours: '--operations' },
  {
    typed: 'acl add --allow-principal',
    instead: ['the principal is an argument', 'PROGRAM acl add NAME --operations read --topic TOPIC'],
  },
  {
    typed: 'user create --password',
    instead: ["a password can't be an argument, which others can see", 'PROGRAM user password set NAME'],
  },
  { typed: '* --bootstrap-server', ours: '--server' },
  { typed: '* --brokers', ours: '--server' },
  { typed: '* --broker-list', ours: '--server' },
  { typed: '* -b', ours: '--server' },
  { typed: '* --topic', ours: '' },
  { typed: '* -t', ours: '' },
  { typed: 'topic create --replicas', ours: '--replication-factor' },
  { typed: 'consume --from-beginning', ours: '--from=earliest' },
  { typed: 'consume --offset', ours: '--from', value: rpkOffset },
  { typed: 'consume --num', ours: '--max-messages' },
  {
    typed: 'produce --property',
    instead: ['keys have an option of their own', 'PROGRAM produce TOPIC --key-separator :'],
  },
  { typed: 'consume --property', instead: ['keys have an option of their own', "PROGRAM consume TOPIC -k ': '"] },
]

const byTyped = new Map(foreignArguments.map((foreignArgument) => [foreignArgument.typed, foreignArgument]))

/**
 * Translates foreign arguments to ours, and leaves ours unchanged. Throws USAGE with the alternative if there is no
 * equivalent. `called` is how to invoke this program.
 */
export function translateForeignArguments(
  program: Command,
  argv: readonly string[],
  called: string,
): readonly string[] {
  const again = (changed: readonly string[]) => translateForeignArguments(program, changed, called)
  const asCommand = ({ ours = '', options = {} }: ForeignArgument, places: readonly number[]) =>
    again([
      ...ours.split(' '),
      ...translated(
        argv.filter((_, at) => !places.includes(at)),
        options,
      ),
    ])
  const path: string[] = []
  const places: number[] = []
  let command = program
  for (let at = 0; at < argv.length && argv[at] !== '--'; at++) {
    const word = argv[at]!
    if (word.startsWith('-') && word !== '-') {
      const [flag = word, value] = word.startsWith('--') ? word.split(/=(.*)/s, 2) : [word]
      const option = optionOf(command, flag)
      if (option?.required === true && value === undefined && (flag.startsWith('--') || flag.length === 2)) at++
      if (option !== undefined) continue
      // Kafka's tools take their action, such as --describe, anywhere among the options.
      const actionAt = command.commands.length > 0 ? argv.findIndex((one) => isAction([...path, one])) : -1
      if (actionAt >= 0) return asCommand(byTyped.get([...path, argv[actionAt]].join(' '))!, [...places, actionAt])
      const foreignArgument =
        findForeignArgument([...path, flag].join(' '), called) ?? findForeignArgument(`* ${flag}`, called)
      if (foreignArgument?.isDefault) return again(argv.filter((_, index) => index !== at))
      if (foreignArgument?.ours === undefined) continue
      const { ours, value: translate = (text) => text } = foreignArgument
      if (isTarget(flag)) refuseSeveralTargets(argv)
      const before = [...argv.slice(0, at), ...(isPreview(flag, argv) ? ['--dry-run'] : [])]
      const after = argv.slice(at + 1)
      if (value === undefined && after[0] !== undefined) after[0] = translate(after[0])
      if (ours !== '') return again([...before, value === undefined ? ours : `${ours}=${translate(value)}`, ...after])
      // Insert the value right after the command, because `produce --topic orders FILE` has two arguments.
      before.splice((places.at(-1) ?? -1) + 1, 0, ...(value === undefined ? after.splice(0, 1) : [value]))
      return again([...before, ...after])
    }
    if (command.commands.length === 0) continue
    path.push(word)
    places.push(at)
    const known = command.commands.find((one) => one.name() === word)
    if (known === undefined) {
      const foreignArgument = findForeignArgument(path.join(' '), called)
      return foreignArgument?.ours === undefined ? argv : asCommand(foreignArgument, places)
    }
    command = known
  }
  return argv
}

function isAction(words: readonly string[]): boolean {
  return words.at(-1)!.startsWith('--') && /^\w/.test(byTyped.get(words.join(' '))?.ours ?? '')
}

function isTarget(word: string): boolean {
  return /^--(to-|by-duration)/.test(word)
}

/** They all become --to, so only the last would count. */
function refuseSeveralTargets(argv: readonly string[]): void {
  const targets = argv.filter(isTarget)
  if (targets.length < 2) return
  throw new StreamBusError('USAGE', `${targets.join(' and ')} contradict each other`, { remedy: 'Give one of them.' })
}

/** Without --execute, Kafka's --to-latest and its siblings only show what would change. */
function isPreview(flag: string, argv: readonly string[]): boolean {
  return isTarget(flag) && !argv.some((word) => ['--execute', '--yes', '-y', '--dry-run'].includes(word))
}

function findForeignArgument(typed: string, called: string): ForeignArgument | undefined {
  const foreignArgument = byTyped.get(typed)
  if (foreignArgument?.instead === undefined) return foreignArgument
  const [message, remedy] = foreignArgument.instead
  throw new StreamBusError('USAGE', message, { remedy: remedy.replaceAll('PROGRAM', called) })
}

function optionOf(command: Command, flag: string): { readonly required: boolean } | undefined {
  if (flag === '-h' || flag === '--help') return { required: false }
  // A value may be attached to a short option, as in -n5.
  const short = flag.startsWith('--') ? undefined : flag.slice(0, 2)
  for (let of: Command | null = command; of !== null; of = of.parent) {
    const found = of.options.find((option) => option.long === flag || (short !== undefined && option.short === short))
    if (found !== undefined) return found
  }
  return undefined
}
