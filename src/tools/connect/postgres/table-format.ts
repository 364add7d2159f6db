/**
 * Turns the changes of a table into records with Debezium's keys and envelope.
 * Runs on: main. Touches: the database's catalog, once for each layout of a table.
 */
import { releaseVersion } from '#core/version.js'
import type { ProducerRecord } from '#src/client/index.js'
import type { Task } from '../connector.js'
import { keyOf, prefixOf, type Table, topicOf, typeOf } from './catalog.js'
import type { Database } from './database.js'
import { outboxFormat } from './outbox.js'
import type { Relation, Row } from './pgoutput.js'
import { converterOf, type ToJson, unavailableJson } from './values.js'

export interface Origin {
  readonly lsn: bigint
  readonly timeUs: number
  /** Null in a snapshot. */
  readonly transactionId: number | null
}

export interface Format {
  /** An insert has only `after`, a deletion only `before`, and TRUNCATE neither. */
  recordsOf(before: Row | undefined, after: Row | undefined, origin: Origin): ProducerRecord[]
}

interface Field {
  readonly index: number
  readonly label: string
  readonly toJson: ToJson
  readonly unavailable: string
}

interface Layout {
  readonly fields: readonly Field[]
  readonly key: readonly Field[]
  readonly isFull: boolean
}

/** `earlierKey` serves if the catalog has changed since `relation` was logged. */
export async function formatOf(
  database: Database,
  task: Task,
  table: Table,
  relation: Relation,
  earlierKey: readonly string[],
): Promise<Format> {
  const { columns, isFull, tableId } = relation
  if (table.isOutbox) return outboxFormat(task, table, columns)
  const fields = new Map<string, Field>()
  for (const [index, { name, typeId, modifier }] of columns.entries()) {
    const type = await typeOf(database, typeId, modifier)
    const toJson = converterOf(type, task.settings['decimal.handling.mode']!)
    fields.set(name, { index, label: `${JSON.stringify(name)}:`, toJson, unavailable: unavailableJson(type) })
  }
  const identity = columns.filter(({ isIdentity }) => isIdentity).map(({ name }) => name)
  const fits = (names: readonly string[]): boolean =>
    names.length > 0 && names.every((name) => identity.includes(name)) && (isFull || names.length === identity.length)
  const key = [await keyOf(database, tableId), earlierKey].find(fits) ?? (isFull ? [] : identity)
  return new TableFormat(task, table, database.database!, {
    fields: [...fields.values()],
    key: key.map((name) => fields.get(name)!),
    isFull,
  })
}

function rowJson(fields: readonly Field[], row: Row): string {
  let json = '{'
  let comma = ''
  for (const field of fields) {
    const text = row[field.index]
    json += comma + field.label + (text === null ? 'null' : text === undefined ? field.unavailable : field.toJson(text))
    comma = ','
  }
  return `${json}}`
}

/** Keeps the last text, because many records in a row have the same time. */
class Times {
  private timeUs = -1
  private text = ''

  json(timeUs: number): string {
    if (timeUs !== this.timeUs)
      this.text = [`"ts_ms":${Math.floor(timeUs / 1000)}`, `"ts_us":${timeUs}`, `"ts_ns":${timeUs}000`].join()
    this.timeUs = timeUs
    return this.text
  }
}

class TableFormat implements Format {
  private readonly topic: string
  private readonly layout: Layout
  /** The fields of `source` that never change. */
  private readonly source: string
  private readonly committed = new Times()
  private readonly processed = new Times()

  constructor(task: Task, table: Table, db: string, layout: Layout) {
    this.topic = topicOf(task, table)
    this.layout = layout
    const source = {
      version: releaseVersion,
      connector: 'postgresql',
      name: prefixOf(task),
      db,
      schema: table.schema,
      table: table.name,
    }
    this.source = JSON.stringify(source).slice(1, -1)
  }

  recordsOf(before: Row | undefined, after: Row | undefined, origin: Origin): ProducerRecord[] {
    if (after === undefined)
      return before === undefined ? [this.record('t', null, null, origin)] : this.deletion(before, origin)
    if (before === undefined) return [this.record(origin.transactionId === null ? 'r' : 'c', null, after, origin)]
    if (before.length === 0) return [this.record('u', null, after, origin)]
    // An unchanged large value is never null, so null in the old row means that it wasn't sent either.
    const whole = after.map((text, index) => (text === undefined ? (before[index] ?? undefined) : text))
    const { key, isFull } = this.layout
    if (key.every(({ index }) => before[index] === whole[index]))
      return [this.record('u', isFull ? before : null, whole, origin)]
    return [
      ...this.deletion(before, origin).map((record) => ({
        ...record,
        headers: { '__debezium.newkey': rowJson(key, whole) },
      })),
      { ...this.record('c', null, whole, origin), headers: { '__debezium.oldkey': rowJson(key, before) } },
    ]
  }

  private deletion(before: Row, origin: Origin): ProducerRecord[] {
    const record = this.record('d', before, null, origin)
    return record.key === null ? [record] : [record, { ...record, value: null }]
  }

  private record(
    op: string,
    before: Row | null,
    after: Row | null,
    { lsn, timeUs, transactionId }: Origin,
  ): ProducerRecord {
    const { fields, key } = this.layout
    const row = after ?? before
    const rows = `"before":${before && rowJson(fields, before)},"after":${after && rowJson(fields, after)}`
    const place = `"snapshot":"${op === 'r'}","txId":${transactionId},"lsn":${lsn}`
    const source = `"source":{${this.source},${this.committed.json(timeUs)},${place}}`
    const value = `{${rows},${source},"transaction":null,"op":"${op}",${this.processed.json(Date.now() * 1000)}}`
    return { topic: this.topic, key: key.length === 0 || row === null ? null : rowJson(key, row), value }
  }
}
