/**
 * `topic create | list | describe | alter | delete | delete-records`.
 * Runs on: main. Touches: the client, stdout; asks before records are destroyed.
 */
import { uuidToBase64 } from '#core/base/bytes/uuid.js'
import { valueText } from '#core/base/config/config-row.js'
import { kafkaSettingOf } from '#core/base/config/kafka-topic-settings.js'
import { effectiveTopicConfig, plainTopicEntries, topicConfigRows, topicRowOf } from '#core/base/config/topic-config.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { nearestOf } from '#core/base/errors/nearest.js'
import { internalTopicNames } from '#core/cluster/metadata/internal-topics.js'
import { totalOf, totalText, upTo } from '#core/client/record-total.js'
import type { Client, PartitionCount, StartPoint, TopicDescription, TopicInfo } from '#src/client/index.js'
import { lossOfConfig } from '#src/client/losses.js'
import { ProgressLine } from '#src/terminal/progress-line.js'
import { backupOf } from '#src/client/topic-coverage.js'
import { printWayBack, printWayToRecords, warningOf } from '../archive/topic-backup.js'
import { idsText } from '../cluster/cluster-lines.js'
import { confirm } from '../confirm.js'
import type { Invocation } from '../environment.js'
import {
  countOf,
  notice,
  printFacts,
  printHeading,
  printJson,
  printLine,
  printOutcome,
  printTable,
  printStderr,
} from '../output.js'
import { bytesText, countText } from '#core/base/text/quantities.js'
import { requireAllPartitions, withClient, withSuggestion } from '../with-client.js'

type Entries = Readonly<Record<string, string>>

export interface CreateOptions {
  readonly partitions: number
  readonly replicationFactor?: number
  readonly config?: Entries
  readonly ifNotExists?: boolean
}

export async function createTopic(invocation: Invocation, name: string, options: CreateOptions): Promise<void> {
  const { partitions, replicationFactor, config = {} } = options
  refuseUnknownEntries(Object.keys(config))
  refuseUnitlessRetention(config)
  try {
    const topic = { name, partitions, replicationFactor, configs: config }
    const { topicId, copies } = await withClient(invocation, async (client) => ({
      ...(await client.admin().createTopic(topic)),
      copies: replicationFactor ?? (await copiesOf(client, name))[0]?.replicas.length,
    }))
    const facts = { topic: name, topicId: uuidToBase64(topicId), partitions, replicationFactor: copies, created: true }
    const each = (copies ?? 1) > 1 ? ` in ${copies} copies` : ''
    printOutcome(invocation, `created topic ${name} with ${countOf(partitions, 'partition')}${each}`, facts)
    warnOfIgnored(config)
    warnOfRetention(invocation, config, config)
  } catch (error) {
    if (!options.ifNotExists || !StreamBusError.is(error) || error.name !== 'TOPIC_ALREADY_EXISTS') throw error
    printOutcome(invocation, `topic ${name} exists`, { topic: name, created: false })
  }
}

async function copiesOf(client: Client, name: string): Promise<TopicInfo['partitions']> {
  return (await client.admin().listTopics({ names: [name] }))[0]?.partitions ?? []
}

function warnOfRetention(invocation: Invocation, entries: Entries, changed: Entries): void {
  const isLimited = ['retention.ms', 'retention.bytes'].some((entry) => (changed[entry] ?? '-1') !== '-1')
  if (!isLimited || entries['cleanup.policy'] !== 'compact') return
  notice(
    invocation,
    'Retention has no effect with cleanup.policy=compact. To delete old records too, use compact,delete.',
  )
}

/** Such a number was meant as days or hours. */
function refuseUnitlessRetention({ 'retention.ms': text = '' }: Entries): void {
  if (!/^[1-9]\d{0,2}$/.test(text)) return
  throw new StreamBusError('USAGE', `retention.ms=${text} would delete records after ${text} milliseconds`, {
    remedy: `Add the unit, such as ${text}d or ${text}h. If you mean it, write ${text}ms.`,
  })
}

function refuseUnknownEntries(names: readonly string[]): void {
  const known = Object.keys(topicConfigRows)
  for (const name of names) {
    if (known.includes(name) || kafkaSettingOf(name) !== undefined) continue
    const nearest = nearestOf(name, known)
    throw new StreamBusError('USAGE', `a topic has no configuration entry "${name}"`, {
      remedy: nearest === undefined ? `The entries are ${known.join(', ')}.` : `Did you mean ${nearest}?`,
    })
  }
}

/** Warns about entries that have no effect or are out of range, since the broker accepts whatever Kafka does. */
function warnOfIgnored(entries: Entries): void {
  const plain = plainTopicEntries(entries)
  const inForce = effectiveTopicConfig(plain)
  for (const [entry, text] of Object.entries(plain)) {
    const value = inForce[entry]
    if (entry === 'compression.type') printStderr(`${entry} applies only on brokers with applyCompressionType: true`)
    else if (value === undefined) printStderr(`${entry} is stored for Kafka's tools, but has no effect`)
    else if (text !== '' && value !== text)
      printStderr(`${entry} is out of range; the broker uses ${entryText(entry, value)}`)
  }
}

export interface ListOptions {
  /** Lists the broker's internal topics instead of user topics. */
  readonly internal?: boolean
}

export async function listTopics(invocation: Invocation, { internal = false }: ListOptions): Promise<void> {
  const which = internal ? { names: internalTopicNames } : {}
  const topics = await withClient(invocation, (client) => client.admin().listTopics(which))
  const rows = topics.map(({ name, partitions }) => ({
    name,
    partitions: partitions.length,
    replicationFactor: Math.min(...partitions.map(({ replicas }) => replicas.length)),
  }))
  if (invocation.isJson) return printJson(rows)
  if (rows.length === 0 && internal) return printStderr('the broker has no topics of its own yet')
  if (rows.length === 0) {
    return printStderr(`there are no topics; create one: ${invocation.typed} topic create my-topic`)
  }
  printTable(
    ['TOPIC', 'PARTITIONS', 'COPIES'],
    rows.map((row) => [row.name, row.partitions, row.replicationFactor]),
  )
}

export async function describeTopic(invocation: Invocation, name: string): Promise<void> {
  const { topic, copies, counts } = await withClient(invocation, async (client) => ({
    topic: await withSuggestion(invocation, client, name, client.admin().describeTopic(name, { partial: true })),
    copies: await copiesOf(client, name),
    counts: (await client.admin().countRecords(name)).partitions,
  }))
  printTopic(invocation, topic, copies, counts)
  requireAllPartitions(topic.missingPartitions.map((partition) => ({ topic: name, partition })))
}

function printTopic(
  invocation: Invocation,
  topic: TopicDescription,
  copies: Awaited<ReturnType<typeof copiesOf>>,
  counts: readonly PartitionCount[],
): void {
  const partitions = topic.partitions.map((one) => {
    const { replicas, isr } = copies[one.partition] ?? { replicas: [], isr: [] }
    return { ...one, ...(counts[one.partition] ?? { records: -1, isExact: false }), replicas, isr }
  })
  const hasCopies = partitions.some(({ replicas }) => replicas.length > 1)
  if (invocation.isJson) return printJson({ ...topic, partitions, topicId: uuidToBase64(topic.topicId) })
  const isTiered = topic.configs['remote.storage.enable'] === 'true'
  const known = partitions.filter(({ highWatermark, records }) => highWatermark >= 0 && records >= 0)
  const { records, isExact } = totalOf(known)
  const count = known.length
  const part = count < partitions.length ? ` in ${count} of ${partitions.length} partitions` : ''
  const size = bytesText(known.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0)) + part
  printFacts([
    ['topic', topic.name],
    ['id', uuidToBase64(topic.topicId)],
    ['partitions', topic.partitions.length],
    ['records', count === 0 ? 'unknown' : upTo(records, isExact) + countText(records) + part],
    ['size', count === 0 ? 'unknown' : isTiered ? `${size} on local disks; the archive has any older records` : size],
  ])
  printLine('')
  const heads = [
    'PARTITION',
    'LEADER',
    ...(hasCopies ? ['COPIES', 'IN SYNC'] : []),
    'START',
    'END',
    isTiered ? 'LOCAL SIZE' : 'SIZE',
    'SEGMENTS',
    'SHARD',
  ]
  const rows = partitions.map((one) => [
    one.partition,
    one.leader < 0 ? 'none' : one.leader,
    ...(hasCopies ? [idsText(one.replicas), idsText(one.isr)] : []),
    ...(one.highWatermark < 0
      ? ['?', '?', '?', '?']
      : [countText(one.logStartOffset), countText(one.highWatermark), bytesText(one.sizeBytes), one.segmentCount]),
    one.shard,
  ])
  printTable(heads, rows, { isAllNumbers: true })
  if (Object.keys(topic.configs).length === 0) {
    return printStderr('\nTo see the configuration, you need the describeConfigs permission on this topic.')
  }
  printLine('')
  printHeading('configuration')
  const applies = (entry: string) => topic.configs['cleanup.policy'] !== 'compact' || !entry.startsWith('retention.')
  const shown = Object.entries(topic.configs).filter(([entry, value]) => applies(entry) && isWorthShowing(entry, value))
  printFacts(shown.map(([entry, value]) => [`  ${entry}`, entryText(entry, value)]))
  printStderr(`\nThe other entries have their defaults: ${invocation.typed} config explain`)
}

/** The entries that are always shown, because people ask for them first. */
const mainEntries = ['flush', 'retention.ms', 'retention.bytes']

function isWorthShowing(entry: string, value: string): boolean {
  return mainEntries.includes(entry) || value !== String(topicRowOf(entry)?.defaultValue)
}

/** Sizes and durations with units. */
function entryText(entry: string, value: string): string {
  if (value === '-1') return 'no limit'
  const row = topicRowOf(entry)
  return row?.type === 'integer' ? valueText(Number(value), row) : value
}

export interface DestroyOptions {
  readonly yes?: boolean
}

export interface AlterOptions extends DestroyOptions {
  readonly config?: Entries
  readonly unset?: readonly string[]
  readonly partitions?: number
}

async function alterWithProgress(client: Client, name: string, entries: Record<string, string>): Promise<void> {
  let line: ProgressLine | undefined
  const onProgress = (text: string): void => {
    line?.end()
    line = new ProgressLine(() => text)
  }
  try {
    await client.admin().alterTopicConfig(name, entries, { onProgress })
  } finally {
    line?.end()
  }
}

export async function alterTopic(
  invocation: Invocation,
  name: string,
  { config = {}, unset = [], partitions, yes }: AlterOptions,
): Promise<void> {
  const entries = { ...config, ...Object.fromEntries(unset.map((entry) => [entry, ''])) }
  const hasEntries = Object.keys(entries).length > 0
  if (!hasEntries && partitions === undefined) {
    throw new StreamBusError('USAGE', 'there is nothing to change', {
      remedy: 'Give --config NAME=VALUE, --unset NAME or --partitions N.',
    })
  }
  refuseUnknownEntries(Object.keys(entries))
  const concernsKeys = Object.keys(entries).some((entry) => /^(key|retention|cleanup)\./.test(entry))
  await withClient(invocation, async (client) => {
    const admin = client.admin()
    const loss =
      hasEntries && !yes && (await withSuggestion(invocation, client, name, lossOfConfig(client, name, entries)))
    if (loss) await confirm(`delete ${totalText(loss)} of topic ${name} by ${loss.causes}`)
    else if (!yes) refuseUnitlessRetention(config)
    if (hasEntries) await withSuggestion(invocation, client, name, alterWithProgress(client, name, entries))
    // The change is already made, so a failure to describe the topic only loses the warning.
    if (concernsKeys) {
      const { configs = {} } = (await admin.describeTopic(name, { partial: true }).catch(() => undefined)) ?? {}
      warnOfRetention(invocation, configs, config)
      const isExpiring = configs['cleanup.policy'] !== 'compact' && (config['retention.ms'] ?? '-1') !== '-1'
      if (isExpiring && (configs['key.index'] ?? 'none') !== 'none')
        notice(
          invocation,
          'A key now expires unless it is written again in that time. Use --unset retention.ms to undo.',
        )
    }
    if (partitions === undefined) return
    await withSuggestion(invocation, client, name, admin.addPartitions(name, { partitions }))
  })
  printOutcome(invocation, `changed topic ${name}`, { topic: name, set: config, unset, partitions })
  warnOfIgnored(config)
  if (partitions === undefined || invocation.isJson) return
  printStderr(
    'Most keys now map to another partition, so readers may get the new records of a key before its old ones.',
  )
}

export async function deleteTopic(invocation: Invocation, name: string, { yes }: DestroyOptions): Promise<void> {
  const backup = await withClient(invocation, async (client) => {
    // A token may delete topics without the right to see the status.
    const found = await backupOf(client, name).catch(() => 'unknown' as const)
    if (typeof found === 'object' && found.gap !== undefined) notice(invocation, warningOf(name, found))
    if (!yes) {
      const count = await withSuggestion(invocation, client, name, client.admin().countRecords(name))
      if (found === 'off') notice(invocation, 'warning: backups are off, so this is for good')
      const ending = typeof found === 'object' && found.gap !== undefined ? ' for good' : ''
      await confirm(`delete topic ${name} with ${totalText(count)}${ending}`)
    }
    await withSuggestion(invocation, client, name, client.admin().deleteTopic(name))
    return found
  })
  printOutcome(invocation, `deleted topic ${name}`, { topic: name, deleted: true })
  if (!invocation.isJson && typeof backup === 'object') printWayBack(invocation, name, backup)
}

export interface DeleteRecordsOptions extends DestroyOptions {
  readonly before: StartPoint
  readonly partition?: readonly number[]
}

/** Deletes the records before an offset or a time, or all of them, and prints each log start offset. */
export async function deleteRecords(
  invocation: Invocation,
  name: string,
  options: DeleteRecordsOptions,
): Promise<void> {
  const [starts, backup] = await withClient(invocation, async (client) => {
    const topic = await withSuggestion(invocation, client, name, client.admin().describeTopic(name))
    const before = await offsetsBefore(client, topic, options)
    refuseBeyondEnd(topic, before)
    const ranges = Array.from(before, ([partition, endOffset]) => ({ partition, endOffset }))
    const count = await client.admin().countRecords(name, { ranges })
    const found = count.records === 0 ? undefined : await backupOf(client, name).catch(() => undefined)
    if (typeof found === 'object' && found.gap !== undefined) notice(invocation, `warning: topic ${name} ${found.gap}.`)
    if (!options.yes) await confirm(`delete ${totalText(count)} of topic ${name}`)
    return [await deleteBefore(client, name, before), found] as const
  })
  if (invocation.isJson) return printJson({ topic: name, partitions: starts })
  for (const { partition, logStartOffset } of starts) {
    printLine(`${name} partition ${partition} now begins at offset ${logStartOffset}`)
  }
  if (typeof backup === 'object') printWayToRecords(invocation, name, backup)
}

function refuseBeyondEnd({ name, partitions }: TopicDescription, before: ReadonlyMap<number, number>): void {
  for (const { partition, highWatermark } of partitions) {
    const offset = before.get(partition) ?? 0
    if (offset <= highWatermark) continue
    const message = `partition ${partition} of ${name} has no offset ${offset} yet: it ends at ${highWatermark}`
    throw new StreamBusError('OFFSET_OUT_OF_RANGE', message, { remedy: 'To delete all records, use --before latest.' })
  }
}

async function deleteBefore(
  client: Client,
  name: string,
  before: ReadonlyMap<number, number>,
): Promise<{ partition: number; logStartOffset: number }[]> {
  const admin = client.admin()
  const starts: { partition: number; logStartOffset: number }[] = []
  for (const [partition, offset] of before) {
    starts.push({ partition, ...(await admin.deleteRecords(name, partition, offset)) })
  }
  return starts
}

/** Returns an offset for each partition. Throws USAGE if a single offset is given for several partitions. */
async function offsetsBefore(
  client: Client,
  topic: TopicDescription,
  { before, partition: wanted }: DeleteRecordsOptions,
): Promise<Map<number, number>> {
  if (typeof before === 'object' && 'offsets' in before) return ofPartitions(before.offsets, wanted)
  const partitions = wanted ?? topic.partitions.map(({ partition }) => partition)
  if (typeof before === 'number') {
    if (partitions.length === 1) return new Map([[partitions[0]!, before]])
    throw new StreamBusError(
      'USAGE',
      `offset ${before} is a different record in each of the ${partitions.length} partitions`,
      {
        remedy: `Add --partition, or give an offset for each partition: --before 0:${before},1:${before}`,
      },
    )
  }
  const admin = client.admin()
  const ends = await admin.listOffsets(topic.name, 'latest', { partitions })
  const found = before === 'latest' ? ends : await admin.listOffsets(topic.name, timeOf(before), { partitions })
  // If no record is at or after that time, all are older.
  return new Map(found.map(({ partition, offset }, index) => [partition, offset < 0 ? ends[index]!.offset : offset]))
}

function ofPartitions(offsets: Readonly<Record<number, number>>, wanted: readonly number[] | undefined) {
  const entries = Object.entries(offsets).map(([partition, offset]) => [Number(partition), offset] as const)
  return new Map(entries.filter(([partition]) => wanted === undefined || wanted.includes(partition)))
}

function timeOf(before: StartPoint): { timestampMs: number } {
  if (typeof before === 'object' && 'timestampMs' in before) return before
  throw new StreamBusError('USAGE', "--before can't start there", {
    remedy: 'Use latest for all records, an offset, an offset for each partition (0:42,1:7), a time or a time ago.',
  })
}
