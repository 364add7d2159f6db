/**
 * Compares a table's rows with its topic, replayed by key, in bounded memory.
 * Runs on: main. Touches: that table and topic, a temporary file.
 *
 * Both go into one spill, as lines of fields between tabs. A row without a key is its own key, together with
 * its table, and is counted.
 */
import { setTimeout as delay } from 'node:timers/promises'
import type { ConsumedRecord } from '#src/client/index.js'
import type { Task } from '../connector.js'
import type { Database } from './database.js'
import { membersOf, objectOf } from './json-members.js'
import type { FollowedTable } from './position.js'
import { sentColumnsOf, type Shape } from './shape.js'
import { Spill } from './spill.js'
import type { TableFormat } from './table-format.js'
import { formatOf, oversizedRow, TableRows } from './table-rows.js'

export interface Difference {
  readonly key: string | null
  readonly inTopic: string | undefined
  readonly inTable: string | undefined
  /** Those whose values differ. */
  readonly columns: readonly string[]
  /** The rows differ only in columns that the table has dropped. */
  readonly isMinor: boolean
  /** The topic has a change of this key that doesn't count; see TopicChoice. */
  readonly isOutdated: boolean
  readonly format: TableFormat
}

export interface Member {
  readonly table: FollowedTable
  readonly shape: Shape
}

export interface TopicChoice {
  readonly sinceMs?: number | undefined
  /** Whether a change belongs to the moment at which the table was read. */
  counts?(record: ConsumedRecord, transactionId: number | null): boolean
}

interface Stamp {
  readonly timestampMs: number
  readonly lsn: number
}

/** What the two sides have for one key. */
interface Entry {
  inTable?: string
  format?: TableFormat
  inTopic?: string | undefined
  partition?: string
  timestampMs?: number
  isOutdated?: boolean
  /** For a row without a key: how many more the topic has than the table. */
  surplus: number
}

export class Comparison {
  rowCount = 0
  oversizedCount = 0
  recordCount = 0
  /** Records that no connector has written. */
  foreignCount = 0
  /** What it is doing, and how much of that is done. */
  progress: { step: 'table' | 'topic' | 'comparison'; done: number; total?: number } = { step: 'table', done: 0 }
  private readonly task: Task
  /** The root is the first. */
  private readonly members: readonly Member[]
  private readonly memberByTable: ReadonlyMap<string, number>
  private readonly formats: TableFormat[] = []
  private names: ReadonlySet<string>
  private readonly truncations = new Map<string, Stamp>()
  private readonly spill = new Spill()

  constructor(task: Task, members: readonly Member[]) {
    this.task = task
    this.members = members
    this.memberByTable = new Map(
      members.map(({ table }, index) => [`${JSON.stringify(table.schema)}.${JSON.stringify(table.name)}`, index]),
    )
    this.names = new Set(members.flatMap(({ shape }) => sentColumnsOf(shape).map(({ name }) => JSON.stringify(name))))
  }

  /** `database` has the snapshot of the members' shapes. */
  async readTables(database: Database, partitions?: readonly number[]): Promise<void> {
    for (const [index, { table, shape }] of this.members.entries()) {
      const format = formatOf(database, this.task, table, shape)
      this.formats.push(format)
      const rows = await TableRows.open(database, this.task, shape, { partitions })
      while (await rows.more()) {
        for (let row = rows.next(); row !== undefined; row = rows.next()) {
          this.progress.done = ++this.rowCount
          if (row === oversizedRow) {
            this.oversizedCount++
            continue
          }
          const json = format.rowJson(row)
          const wait = this.spill.add(`${format.keyJson(row) ?? this.ownKeyOf(json, index)}\trow\t${json}\t${index}`)
          if (wait !== undefined) await wait
        }
      }
    }
  }

  /** Takes the place of `readTables` for a table that had these columns, and no rows. */
  assumeEmpty(format: TableFormat, columns: readonly { readonly name: string }[]): void {
    this.formats.push(format)
    this.names = new Set(columns.map(({ name }) => JSON.stringify(name)))
  }

  /** Reads all that is committed by now. */
  async readTopic({ sinceMs, counts }: TopicChoice): Promise<void> {
    const { store, signal } = this.task
    const { topic } = this.members[0]!.table
    const { partitions } = await store.client.admin().describeTopic(topic, { signal })
    const total = partitions.reduce((sum, one) => sum + one.highWatermark - one.logStartOffset, 0)
    this.progress = { step: 'topic', done: 0, total }
    for (const { partition, highWatermark, logStartOffset } of partitions) {
      const [doneBefore, state] = [this.progress.done, { isCounted: true }]
      // A reader stops before an open transaction, and the outcome of a committed one takes a moment to arrive.
      for (let position = -1; position < highWatermark && logStartOffset < highWatermark;) {
        if (position >= 0) await delay(20, undefined, { signal })
        const from = position > 0 ? position : sinceMs === undefined ? 'earliest' : { timestampMs: sinceMs }
        const consumer = store.client.consumer({ topic, partitions: [partition], from, untilEnd: true, signal })
        for await (const batch of consumer) {
          for (const record of batch) {
            for (const line of this.linesOf(record, state, counts)) {
              const wait = this.spill.add(line)
              if (wait !== undefined) await wait
            }
          }
          this.progress.done = doneBefore + batch.nextOffset - logStartOffset
        }
        signal.throwIfAborted()
        position = Math.max(position, consumer.position(partition), 0)
      }
    }
  }

  async *differences(): AsyncGenerator<Difference> {
    for await (const { lines, share } of this.spill.groups()) {
      this.progress = { step: 'comparison', done: Math.round(share * this.rowCount), total: this.rowCount }
      const entries = new Map<string, Entry>()
      for await (const some of lines) for (const line of some) this.replay(entries, line.split('\t'))
      for (const [key, entry] of entries) yield* this.differencesOf(key, entry)
      this.task.signal.throwIfAborted()
    }
  }

  close(): Promise<void> {
    return this.spill.close()
  }

  /** Older records lack columns that were added since, and have others that were dropped. */
  private ownKeyOf(json: string, member: number): string {
    const columns = [...membersOf(json)].filter(([name, value]) => value !== 'null' && this.names.has(name))
    return `=${member}${objectOf(columns)}`
  }

  private linesOf(record: ConsumedRecord, state: { isCounted: boolean }, counts: TopicChoice['counts']): string[] {
    const [key, text] = [oneLine(record.keyText()), oneLine(record.text())]
    const { partition, timestampMs } = record
    this.recordCount++
    // A tombstone belongs to the deletion before it.
    if (text === null) return key !== null && state.isCounted ? [`${key}\tput\t\t${partition}\t${timestampMs}`] : []
    const members = membersOf(text)
    const [op, before = 'null', after = 'null'] = ['"op"', '"before"', '"after"'].map((name) => members.get(name))
    const source = membersOf(members.get('"source"') ?? '')
    if (op === undefined || source.size === 0) {
      this.foreignCount++
      return []
    }
    const transactionId = source.get('"txId"') ?? 'null'
    state.isCounted = counts?.(record, transactionId === 'null' ? null : Number(transactionId)) ?? true
    if (!state.isCounted) return key === null ? [] : [`${key}\tlater`]
    const [table, lsn] = [`${source.get('"schema"')}.${source.get('"table"')}`, Number(source.get('"lsn"'))]
    if (op === '"t"') {
      if (!this.isTruncated(table, { timestampMs, lsn })) this.truncations.set(table, { timestampMs, lsn })
      return []
    }
    const place = `${partition}\t${timestampMs}\t${lsn}\t${table}`
    if (key !== null) return [`${key}\tput\t${after === 'null' ? '' : after}\t${place}`]
    // The rows of a former child count as the root's.
    const member = this.memberByTable.get(table) ?? 0
    return [
      ...(before === 'null' ? [] : [`${this.ownKeyOf(before, member)}\tless\t${before}\t${place}`]),
      ...(after === 'null' ? [] : [`${this.ownKeyOf(after, member)}\tmore\t${after}\t${place}`]),
    ]
  }

  /** The record of a truncation is in one partition only, so it is ordered by the time at which it was written. */
  private isTruncated(table: string | undefined, { timestampMs, lsn }: Stamp): boolean {
    const last = this.truncations.get(table ?? '')
    return last !== undefined && (timestampMs - last.timestampMs || lsn - last.lsn) < 0
  }

  private replay(
    entries: Map<string, Entry>,
    [key = '', kind, json = '', place = '', time, lsn, table]: string[],
  ): void {
    const timestampMs = Number(time)
    if (this.isTruncated(table, { timestampMs, lsn: Number(lsn) })) return
    const entry = entries.get(key) ?? { surplus: 0 }
    entries.set(key, entry)
    if (kind === 'row') {
      Object.assign(entry, { inTable: json, format: this.formats[Number(place)], surplus: entry.surplus - 1 })
    } else if (kind === 'later') {
      entry.isOutdated = true
    } else if (kind === 'more' || kind === 'less') {
      entry.surplus += kind === 'more' ? 1 : -1
      entry.inTopic = json
      // A key moves to another partition when the topic gets more of them.
    } else if (place === (entry.partition ?? place) || timestampMs >= entry.timestampMs!) {
      Object.assign(entry, { inTopic: json || undefined, partition: place, timestampMs })
    }
  }

  private *differencesOf(
    key: string,
    { inTable, inTopic, surplus, isOutdated = false, format = this.formats[0]! }: Entry,
  ): Generator<Difference> {
    const plain = { key, inTable, inTopic, columns: [], isMinor: false, isOutdated, format }
    if (key[0] === '=') {
      const own = this.formats[Number.parseInt(key.slice(1), 10)]!
      const one = surplus > 0 ? { inTable: undefined } : { inTopic: undefined, inTable: inTable ?? inTopic }
      for (let count = Math.abs(surplus); count > 0; count--) yield { ...plain, ...one, key: null, format: own }
    } else if (inTable === undefined || inTopic === undefined) {
      if (inTable !== inTopic) yield plain
    } else if (inTable !== inTopic) {
      const [wanted, found] = [membersOf(inTable), membersOf(inTopic)]
      const columns = [...wanted]
        .filter(([name, value]) => (found.get(name) ?? 'null') !== value)
        .map(([name]): string => JSON.parse(name))
      if (columns.length > 0 || [...found].some(([name, value]) => value !== 'null' && !wanted.has(name)))
        yield { ...plain, columns, isMinor: columns.length === 0 }
    }
  }
}

/** JSON has these characters only between its tokens. */
function oneLine(text: string | null): string | null {
  return text?.replace(/[\t\n]/g, ' ') ?? null
}
