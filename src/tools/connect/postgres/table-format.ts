/**
 * Turns the changes of a table into records with Debezium's keys and envelope.
 * Runs on: main. Touches: nothing.
 */
import { assert } from '#core/base/errors/assert.js'
import { releaseVersion } from '#core/version.js'
import type { ProducerRecord } from '#src/client/index.js'
import type { Task } from '../connector.js'
import { prefixOf } from './catalog.js'
import type { Database } from './database.js'
import type { Row } from './pgoutput.js'
import type { FollowedTable } from './position.js'
import { type ColumnType, converterOf, encodingOf, type ToJson } from './values.js'

export interface Origin {
  readonly lsn: bigint
  readonly timeUs: number
  /** Null in a copy. */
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
}

export interface Columns {
  readonly columns: readonly { readonly name: string; readonly type: ColumnType }[]
  readonly key: readonly string[]
  /** An update's old row has all columns. */
  readonly isFull: boolean
}

function labelOf(name: string, place: number): string {
  return [place === 0 ? '{' : ',', JSON.stringify(name), ':'].join('')
}

/** The object lacks its closing brace. */
function openJson(fields: readonly Field[], row: Row): string {
  let json = fields.length === 0 ? '{' : ''
  for (const field of fields) {
    const text = row[field.index]
    assert(text !== undefined, 'a row has all of its values')
    json += field.label + (text === null ? 'null' : field.toJson(text))
  }
  return json
}

function timesJson(timeUs: number): string {
  return `"ts_ms":${Math.floor(timeUs / 1000)},"ts_us":${timeUs},"ts_ns":${timeUs}000`
}

export class TableFormat implements Format {
  private readonly topic: string
  private readonly fields: readonly Field[]
  private readonly key: readonly Field[]
  private readonly isFull: boolean
  /** Children by inheritance share a topic but no index, so their keys name them, as Debezium's do after rerouting. */
  private readonly keyEnd: string
  /** The fields of `source` that never change. */
  private readonly source: string
  /** The texts before and after `lsn`, which many records in a row share. `join` makes them flat, and quick to copy. */
  private middle = { timeUs: -1, transactionId: null as number | null, text: '' }
  private end = { nowMs: -1, op: '', text: '' }

  constructor(task: Task, table: FollowedTable, database: Database, { columns, key, isFull }: Columns) {
    this.topic = table.topic
    this.fields = columns.map(({ name, type }, index) => ({
      index,
      label: labelOf(name, index),
      toJson: converterOf(type, encodingOf(task.settings, database)),
    }))
    this.key = key.map((name, place) => ({
      ...this.fields[columns.findIndex((column) => column.name === name)]!,
      label: labelOf(name, place),
    }))
    this.isFull = isFull
    this.keyEnd =
      table.parentId === undefined ? '}' : `,"__dbz__physicalTableIdentifier":${JSON.stringify(table.sqlName)}}`
    const source = {
      version: releaseVersion,
      connector: 'postgresql',
      name: prefixOf(task),
      db: database.database,
      schema: table.schema,
      table: table.name,
    }
    this.source = JSON.stringify(source).slice(1, -1)
  }

  rowJson(row: Row): string {
    return `${openJson(this.fields, row)}}`
  }

  keyJson(row: Row): string | null {
    return this.key.length === 0 ? null : openJson(this.key, row) + this.keyEnd
  }

  recordsOf(before: Row | undefined, after: Row | undefined, origin: Origin): ProducerRecord[] {
    if (after === undefined) {
      if (before === undefined) return [this.record('t', null, null, null, origin)]
      return this.correctionOf(this.keyJson(before), this.rowJson(before), null, origin)
    }
    if (before === undefined || before.length === 0) {
      const op = before !== undefined ? 'u' : origin.transactionId === null ? 'r' : 'c'
      return [this.record(op, this.keyJson(after), null, this.rowJson(after), origin)]
    }
    const [oldKey, key] = [this.keyJson(before), this.keyJson(after)]
    if (this.key.every(({ index }) => before[index] === after[index]))
      return [this.record('u', key, this.isFull ? this.rowJson(before) : null, this.rowJson(after), origin)]
    return [
      ...this.recordsOf(before, undefined, origin).map((record) => ({
        ...record,
        headers: { '__debezium.newkey': key },
      })),
      { ...this.record('c', key, null, this.rowJson(after), origin), headers: { '__debezium.oldkey': oldKey } },
    ]
  }

  /** The records that turn one row's JSON into another. Null is no row. */
  correctionOf(key: string | null, before: string | null, after: string | null, origin: Origin): ProducerRecord[] {
    const record = this.record(after === null ? 'd' : before === null ? 'r' : 'u', key, before, after, origin)
    return after !== null || key === null ? [record] : [record, { ...record, value: null }]
  }

  private record(
    op: string,
    key: string | null,
    before: string | null,
    after: string | null,
    { lsn, timeUs, transactionId }: Origin,
  ): ProducerRecord {
    if (this.middle.timeUs !== timeUs || this.middle.transactionId !== transactionId) {
      const place = `"snapshot":"${transactionId === null}","txId":${transactionId},"lsn":`
      this.middle = { timeUs, transactionId, text: [`,"source":{${this.source}`, timesJson(timeUs), place].join() }
    }
    const nowMs = Date.now()
    if (this.end.nowMs !== nowMs || this.end.op !== op)
      this.end = { nowMs, op, text: [`},"transaction":null,"op":"${op}"`, `${timesJson(nowMs * 1000)}}`].join() }
    const start = before === null ? '{"before":null,"after":' : `{"before":${before},"after":`
    return { topic: this.topic, key, value: `${start}${after}${this.middle.text}${lsn}${this.end.text}` }
  }
}
