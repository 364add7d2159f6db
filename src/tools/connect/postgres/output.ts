/**
 * Writes a source's records into a transaction, in order, and creates their topics. A record that can never be stored
 * becomes a gap, so that it doesn't stop the others.
 * Runs on: main. Touches: those topics.
 */
import { formatQuantity } from '#core/base/config/quantity.js'
import { collisionKeyOf } from '#core/cluster/metadata/topic-name.js'
import { type ProducerRecord, StreamBusError, type TopicDescription, type Transaction } from '#src/client/index.js'
import { failure, type Task } from '../connector.js'
import type { Ledger } from './ledger.js'
import { outboxTopicOf } from './outbox.js'
import type { FollowedTable } from './position.js'

interface Target {
  /** It differs from the name that was asked for if another topic takes its records. */
  readonly name: string
  readonly maxBytes: number
  readonly needsKeys: boolean
}

/** Undefined for a logical message. */
type Source = FollowedTable | undefined

const maxEventTopics = 1000
/** The highest value of the broker's maxFrameBytes. */
const largestFrameBytes = 64 << 20
/** What a batch and a record add to the key, the value and the headers, at most. */
const overheadBytes = 128

export class Output {
  private readonly task: Task
  private readonly ledger: Ledger
  private readonly targets = new Map<string, Target>()
  private eventTopicCount = 0

  constructor(task: Task, ledger: Ledger) {
    this.task = task
    this.ledger = ledger
  }

  /** Returns undefined if more may be written at once, or else a promise to wait for. */
  write(tx: Transaction, records: readonly ProducerRecord[], table: Source): Promise<void> | undefined {
    this.ledger.hasRecords ||= records.length > 0
    for (const record of records) if (!this.isPlain(record)) return this.writeCarefully(tx, records, table)
    let hasRoom = true
    for (const record of records) hasRoom = tx.write(record)
    return hasRoom ? undefined : tx.ready()
  }

  skipOversized(table: FollowedTable): undefined {
    this.ledger.addGap(table, { reason: `a row of ${table.sqlName} was skipped, because no record can be that large` })
  }

  async openTopic(name: string): Promise<Target> {
    const { configs } = await ensureTopic(this.task, name)
    const maxBytes = Math.min(Number(configs['max.message.bytes']), this.frameBytes)
    const target = { name, maxBytes, needsKeys: configs['cleanup.policy']!.includes('compact') }
    this.targets.set(name, target)
    return target
  }

  private get frameBytes(): number {
    return (this.task.store.client.connection.hello?.maxFrameBytes ?? largestFrameBytes) - 1024
  }

  /** A character takes at most three bytes. Headers are rare, and so not worth a short path. */
  private isPlain({ topic, key, value, headers }: ProducerRecord): boolean {
    const target = this.targets.get(topic)
    if (target?.name !== topic || (key === null && target.needsKeys)) return false
    if (this.ledger.server.encoding === 'SQL_ASCII') return false
    const sizeBytes =
      headers === undefined ? 3 * (lengthOf(key) + lengthOf(value)) : sizeOf({ topic, key, value, headers })
    return sizeBytes + overheadBytes <= target.maxBytes
  }

  private async writeCarefully(tx: Transaction, records: readonly ProducerRecord[], table: Source): Promise<void> {
    const isEvent = table?.isOutbox ?? true
    for (const record of records) {
      const known = this.targets.get(record.topic)
      let target = known ?? (await (isEvent ? this.openEventTopic(record.topic) : this.openTopic(record.topic)))
      // The topic's settings may have been changed.
      if (problemOf(record, target) !== undefined) target = await this.openTopic(target.name)
      const problem = problemOf(record, target)
      const what = `${table ? `a record of ${table.sqlName}` : 'an event'}${keyText(record)}`
      if (problem !== undefined) {
        this.skip(record, table, `${what} ${problem[0]}`, problem[1])
        continue
      }
      if (
        this.ledger.server.encoding === 'SQL_ASCII' &&
        typeof record.value === 'string' &&
        record.value.includes('\uFFFD')
      )
        this.ledger.addGap(table, { reason: `${what} had bytes that aren't UTF-8, and has U+FFFD in their place` })
      if (!tx.write({ ...record, topic: target.name })) await tx.ready()
    }
  }

  /** Waits for a person if a setting can save the record. A row can be copied later, so less is asked for it. */
  private skip(record: ProducerRecord, table: Source, reason: string, fix: string): void {
    const isHopeless = sizeOf(record) > ((table?.isOutbox ?? true) ? largestFrameBytes - 1024 : this.frameBytes)
    // The table's key was another for a while, or this is a TRUNCATE. A recopy makes up for both.
    const isCopyable = record.key === null && table?.isOutbox === false && this.ledger.shapes.get(table.id)?.key.length
    if (!isHopeless && !isCopyable && this.task.settings['errors.tolerance'] === 'none')
      throw failure(reason, `${fix} Or set errors.tolerance: all, which skips it. Then restart the connector.`)
    this.ledger.addGap(table, { reason: `${reason}. It was skipped` })
  }

  /** The application's rows choose these names, so none of them may stop the connector. */
  private async openEventTopic(name: string): Promise<Target> {
    const unknown = outboxTopicOf(this.task, undefined)
    if (++this.eventTopicCount > maxEventTopics && name !== unknown) {
      if (this.eventTopicCount === maxEventTopics + 1)
        this.task.log(`warning: ${name} would exceed ${maxEventTopics} topics, so further types go to ${unknown}`)
      return this.targets.get(unknown) ?? this.openTopic(unknown)
    }
    try {
      return await this.openTopic(name)
    } catch (error) {
      const topics = await this.task.store.client.admin().listTopics()
      const twin = topics.find((topic) => topic.name !== name && collisionKeyOf(topic.name) === collisionKeyOf(name))
      if (twin === undefined) throw error
      this.task.log(`warning: events for ${name} go to ${twin.name}, because "." and "_" count as the same character`)
      const target = await this.openTopic(twin.name)
      this.targets.set(name, target)
      return target
    }
  }
}

export function ensureTopic({ store, settings, signal }: Task, name: string): Promise<TopicDescription> {
  const admin = store.client.admin()
  return admin.describeTopic(name, { signal }).catch(async (error: unknown) => {
    if (StreamBusError.from(error).name !== 'UNKNOWN_TOPIC_OR_PARTITION') throw error
    await admin.createTopic({ name, partitions: Number(settings['topic.partitions']), ifNotExists: true }, { signal })
    return admin.describeTopic(name, { signal })
  })
}

function problemOf(record: ProducerRecord, { name, maxBytes, needsKeys }: Target): [string, string] | undefined {
  if (record.key === null && needsKeys)
    return [
      `has no key, which the compacted topic ${name} needs`,
      `Give it a key, or run streambus topic alter ${name} --config cleanup.policy=delete --config retention.ms=-1.`,
    ]
  if (sizeOf(record) + overheadBytes <= maxBytes) return undefined
  return [
    `has ${sizeOf(record)} bytes, and the topic ${name} takes ${formatQuantity(maxBytes, 'bytes')}`,
    "Raise its max.message.bytes, and the broker's maxFrameBytes if that is less.",
  ]
}

function lengthOf(part: unknown): number {
  return (part as { length?: number } | null | undefined)?.length ?? 0
}

function sizeOf({ key, value, headers = [] }: ProducerRecord): number {
  const parts: unknown[] = [key, value, ...(Array.isArray(headers) ? headers : Object.entries(headers)).flat()]
  return parts.reduce<number>(
    (sum, part) => sum + (typeof part === 'string' ? Buffer.byteLength(part) : lengthOf(part)),
    0,
  )
}

function keyText({ key }: ProducerRecord): string {
  return typeof key === 'string' ? ` with the key ${key.slice(0, 100)}` : ''
}
