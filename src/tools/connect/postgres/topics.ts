/**
 * Makes the topic of a table keep its rows, and finds out whether it has lost any, or has those of another writer.
 * Runs on: main. Touches: the settings of those topics.
 */
import { largestBatchBytes } from '#core/base/config/batch-limits.js'
import { effectiveTopicConfig } from '#core/base/config/topic-config.js'
import type { TopicDescription } from '#src/client/index.js'
import { failure, isTransient, type Task } from '../connector.js'
import type { Database } from './database.js'
import type { Inspected } from './inspection.js'
import type { Ledger } from './ledger.js'
import { ensureTopic } from './output.js'
import type { FollowedTable, TableGap } from './position.js'
import { sentColumnsOf, type Shape } from './shape.js'
import { encodingOf, formOf } from './values.js'

type Configs = Readonly<Record<string, string>>

export interface TopicFinding {
  readonly description: TopicDescription
  /** The connector meets this topic for the first time. */
  readonly isNew: boolean
  /** Nobody had chosen its retention, so it has deleted rows after a week, or would. */
  readonly wasExpiring: boolean
  readonly isExpiring: boolean
}

const defaults = effectiveTopicConfig({})
/** Readers have as long to see every change as in any other topic. */
const compacted: Configs = { 'cleanup.policy': 'compact', 'min.compaction.lag.ms': defaults['retention.ms']! }
const unlimited: Configs = { 'retention.ms': '-1' }

/** The best comes first. Compaction needs a key in every record, and a tiered topic refuses it. */
function keepingOf({ settings }: Task, key: readonly string[]): Configs[] {
  return key.length > 0 && settings['skipped.operations'] !== 'none' ? [compacted, unlimited] : [unlimited]
}

export function isTrimmed({ partitions }: TopicDescription): boolean {
  return partitions.some(({ logStartOffset }) => logStartOffset > 0)
}

function hasRecords({ partitions }: TopicDescription): boolean {
  return partitions.some(({ logStartOffset, highWatermark }) => logStartOffset < highWatermark)
}

/** A topic is altered when it is new to the connector. If that is refused, each start tries again. */
export async function tendTopic(task: Task, inspected: Inspected, isStart: boolean): Promise<TopicFinding | undefined> {
  const { facts, shape, known, replaced } = inspected
  if (facts.isOutbox || facts.parentId !== undefined || shape === undefined) return undefined
  if (!isStart && known?.topicId !== undefined && !known.isExpiring) return undefined
  const [description, earlier] = [await ensureTopic(task, facts.topic), known ?? replaced]
  const isNew = earlier?.topicId !== description.topicId
  const isDefault = (name: string): boolean => description.configs[name] === defaults[name]
  const wasExpiring =
    (isNew || earlier?.isExpiring === true) && ['cleanup.policy', 'retention.ms', 'retention.bytes'].every(isDefault)
  const alter = async (choices: readonly Configs[]): Promise<boolean> => {
    for (const configs of choices) {
      try {
        await task.store.client.admin().alterTopicConfig(facts.topic, configs, { signal: task.signal })
        return true
      } catch (error) {
        if (isTransient(error)) throw error
      }
    }
    return false
  }
  // An update's record has the row twice.
  if (isNew && isDefault('max.message.bytes')) await alter([{ 'max.message.bytes': String(largestBatchBytes) }])
  const isExpiring = wasExpiring && !((isNew || isStart) && (await alter(keepingOf(task, shape.key))))
  if (wasExpiring && !isExpiring && (isNew || isStart)) task.log(`${facts.topic} keeps its rows from now on`)
  return { description, isNew, wasExpiring, isExpiring }
}

/** `earlier` is the table's entry before this survey. Those of releases before 0.27 lack the topic's id. */
export function noteTopic(
  task: Task,
  ledger: Ledger,
  table: FollowedTable,
  earlier: FollowedTable | undefined,
  { description, isNew, wasExpiring, isExpiring }: TopicFinding,
): void {
  const { name, topicId } = description
  const isOwn = earlier !== undefined && (earlier.topic ?? name) === name
  const isRecreated = isOwn && isNew && earlier.topicId !== undefined
  Object.assign(table, {
    topicId,
    isExpiring: isExpiring || undefined,
    isManual: isNew ? undefined : earlier!.isManual,
  })
  if (isRecreated) ledger.addGap(table, { reason: `the topic ${name} was recreated, so rows may be missing` })
  const addManualGap = (reason: string): void => {
    table.isManual = true
    ledger.addGap(table, { reason })
  }
  if (!isOwn && hasRecords(description))
    addManualGap(`${name} had records before ${table.sqlName} was followed, which may be of rows that are gone`)
  else if (
    isOwn &&
    wasExpiring &&
    !isExpiring &&
    isTrimmed(description) &&
    task.settings['snapshot.mode'] === 'initial'
  )
    addManualGap(`retention has deleted old records of ${name}, so rows may be missing`)
}

export function expiryGapOf(task: Task, { topic }: FollowedTable, { key }: Shape): TableGap {
  const options = Object.entries(keepingOf(task, key)[0]!).map(([name, value]) => `--config ${name}=${value}`)
  return {
    reason: `the topic ${topic} deletes rows after 7 days, and the worker can't change that`,
    fix: `As an admin, run streambus topic alter ${topic} ${options.join(' ')}.`,
    isPassing: true,
  }
}

/** A new connector can't know how the records in a topic encode their values. */
export async function refuseMixing(database: Database, task: Task, tables: readonly Inspected[]): Promise<void> {
  if (task.settings['value.encoding'] !== '') return
  const encodings = ['exact', 'debezium'].map((one) =>
    encodingOf({ ...task.settings, 'value.encoding': one }, database),
  )
  for (const { facts, shape } of tables) {
    if (facts.isOutbox || shape === undefined) continue
    const column = sentColumnsOf(shape).find(({ type }) => formOf(type, encodings[0]!) !== formOf(type, encodings[1]!))
    if (column === undefined || !hasRecords(await ensureTopic(task, facts.topic))) continue
    throw failure(
      `the topic ${facts.topic} has records already, which may encode the column ${column.name} in another way`,
      'Set value.encoding: debezium if Debezium or a connector from before 0.27 wrote them, and otherwise exact.',
    )
  }
}
