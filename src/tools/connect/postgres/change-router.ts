/**
 * Decides which of the stream's changes become records: those of followed tables that no copy or earlier pass covers.
 * Runs on: main. Touches: the connector's topics, the database's catalog.
 */
import type { ProducerRecord, Transaction } from '#src/client/index.js'
import { isTransient, type Task } from '../connector.js'
import { keyOf, typeOf } from './catalog.js'
import type { Database } from './database.js'
import { isSameLayout } from './drift.js'
import { reread } from './large-values.js'
import type { Ledger } from './ledger.js'
import { watchFirstRows } from './new-partitions.js'
import { isOutboxMessage, messageRecordOf, missingOutboxColumn, outboxFormat } from './outbox.js'
import { Output } from './output.js'
import { type Begin, type Change, lsnOf, type Message, type Relation, type Row } from './pgoutput.js'
import type { CopiedPart, FollowedTable, Sighting } from './position.js'
import { isKeyUpTo } from './table-rows.js'
import { type Format, type Origin, TableFormat } from './table-format.js'
import { canEmptyTopic, emptyTopic, type Truncation } from './truncation.js'
import { type ColumnType, encodingOf, formOf } from './values.js'

/** The changes that are wanted. */
interface Window {
  /** Those up to this cursor are stored. */
  lsn: bigint
  changes: number
  limit: bigint | undefined
}

interface Route extends Window {
  readonly relation: Relation
  table: FollowedTable | undefined
  fromLsn: bigint
  format: Format | undefined
  /** Set together with `format`. */
  key?: readonly string[]
}

type RowChange = Change & { readonly kind: 'row' }
type TruncateChange = Change & { readonly kind: 'truncate' }

const maxSkippedPrefixes = 10
const maxSightings = 100

export class ChangeRouter {
  /** The commit of the last change since `refresh` that had any effect. */
  lastCommitLsn: bigint | undefined
  private readonly task: Task
  private readonly ledger: Ledger
  private readonly database: Database
  private readonly output: Output
  private readonly routes = new Map<number, Route>()
  private tables = new Map<number, FollowedTable>()
  private front: Window = { lsn: 0n, changes: 0, limit: undefined }
  /** The base types of the types in the stream, which the catalog may have lost since. */
  private readonly typeNames = new Map<number, string>()
  /** PostgreSQL describes a partition right before its first change, which it sends under the root's id. */
  private described: Relation | undefined
  private planned: Truncation[] = []
  /** For the TRUNCATE that is next: whether each table that was tried has got all of its deletions. */
  private readonly emptied = new Map<FollowedTable, boolean>()
  private hasWarnedOfMessages = false
  private readonly skippedPrefixes = new Set<string>()

  constructor(task: Task, ledger: Ledger, database: Database) {
    this.task = task
    this.ledger = ledger
    this.database = database
    this.output = new Output(task, ledger)
  }

  /** Call this at the start of each commit, because copies and surveys change the position between them. */
  refresh(): void {
    const { position } = this.ledger
    this.lastCommitLsn = undefined
    this.front = { lsn: lsnOf(position.lsn), changes: position.changes, limit: undefined }
    this.tables = new Map(position.tables.map((table) => [table.id, table]))
    for (const route of this.routes.values()) this.aim(route)
  }

  learn(message: Message): undefined {
    if (message.kind === 'type') this.typeNames.set(message.typeId, message.name)
    if (message.kind === 'untransactional') this.warnOfMessage(message.prefix)
    if (message.kind !== 'relation') return
    const route: Route = { ...this.front, relation: message, table: undefined, fromLsn: 0n, format: undefined }
    this.routes.set(message.tableId, route)
    this.described = message
    this.aim(route)
  }

  /** `number` counts the changes of the transaction, from 1. */
  write(tx: Transaction, change: Change, begin: Begin, number: number): Promise<void> | undefined {
    const { described } = this
    this.described = undefined
    if (change.kind === 'truncate') return this.truncate(tx, change, begin, number)
    if (change.kind === 'message') {
      if (!isWithin(this.front, begin.lsn, number)) return undefined
      if (!isOutboxMessage(this.task, change.prefix)) return this.skip(change.prefix)
      this.lastCommitLsn = begin.lsn
      return this.output.write(tx, [messageRecordOf(this.task, change.prefix, change.content)], undefined)
    }
    const route = this.routes.get(change.tableId)
    if (route?.table === undefined || !isWithin(route, begin.lsn, number)) return undefined
    const part = begin.lsn < route.fromLsn ? partOf(route.table, begin.lsn) : undefined
    if (begin.lsn < route.fromLsn && part === undefined) return undefined
    this.lastCommitLsn = begin.lsn
    const [table, partition] = [route.table, described?.tableId === change.tableId ? undefined : described]
    if (route.format && !partition && !table.firstRows) return this.writeRow(tx, route, change, begin, part)
    if (partition !== undefined) this.sightPartition(table, partition, begin)
    const watched = { ...change, transactionId: begin.transactionId, root: route.relation, partition }
    return watchFirstRows(this.task, this.ledger, this.database, table, watched).then(async () => {
      if (route.format === undefined) await this.prepare(route)
      return this.writeRow(tx, route, change, begin, part)
    })
  }

  /** If this returns true, commit the earlier changes, call `emptyTopics`, and ask again before `write`. */
  planDeletions(change: TruncateChange, begin: Begin, number: number): boolean {
    this.planned = change.tableIds.flatMap((id) => {
      const route = this.routes.get(id)
      if (route?.table === undefined || !isWithin(route, begin.lsn, number) || begin.lsn < route.fromLsn) return []
      const { table, relation } = route
      if (this.emptied.has(table) || !canEmptyTopic(this.task, this.ledger, table)) return []
      return { table, relation, begin, lsn: change.lsn }
    })
    return this.planned.length > 0
  }

  async emptyTopics(): Promise<void> {
    for (const truncation of this.planned)
      this.emptied.set(truncation.table, await emptyTopic(this.task, this.ledger, this.database, truncation))
  }

  private aim(route: Route): void {
    const { ledger, task } = this
    const { tableId, schema, name } = route.relation
    // A recreated table has another id. It is followed by its name, unless a copy will cover it.
    const isUncopied = (one: FollowedTable): boolean => one.isOutbox || task.settings['snapshot.mode'] !== 'initial'
    const table =
      this.tables.get(tableId) ??
      ledger.position.tables.find((one) => one.name === name && one.schema === schema && isUncopied(one))
    if (table !== route.table) route.format = undefined
    route.table = table
    if (table === undefined) return
    const { lsn, changes } = ledger.cursorOf(table)
    Object.assign(route, { lsn: lsnOf(lsn), changes, limit: ledger.limitOf(table), fromLsn: lsnOf(table.fromLsn) })
  }

  private writeRow(
    tx: Transaction,
    route: Route,
    change: RowChange,
    begin: Begin,
    part: CopiedPart | undefined,
  ): Promise<void> | undefined {
    const [table, { before, lsn, isOversized }] = [route.table!, change]
    if (isOversized) return this.output.skipOversized(table)
    let { after } = change
    if (!table.isOutbox && after?.includes(undefined)) {
      // An unchanged large value is never null, so null in the old row means that it wasn't sent either.
      after = after.map((text, index) => (text === undefined ? (before?.[index] ?? undefined) : text))
      if (after.includes(undefined)) return this.writeReread(tx, route, { ...change, after }, begin, part)
    }
    const records = route.format!.recordsOf(before, after, {
      lsn,
      timeUs: begin.timeUs,
      transactionId: begin.transactionId,
    })
    if (part !== undefined) return this.writeCopied(tx, route, records, [before, after], part)
    return this.output.write(tx, records, table)
  }

  private async writeReread(
    tx: Transaction,
    route: Route,
    { before, after, lsn }: RowChange,
    { timeUs, transactionId }: Begin,
    part: CopiedPart | undefined,
  ): Promise<void> {
    const [table, { relation, key }] = [route.table!, route]
    const update = { shape: this.ledger.shapes.get(table.id), relation, key: key!, row: after!, transactionId }
    const found = await reread(this.database, update, this.task.signal)
    if ('problem' in found)
      return this.addGap(
        table,
        `an update of ${table.sqlName} was skipped for lack of its large values: ${found.problem}`,
      )
    const origin = { lsn, timeUs, transactionId }
    const records = route.format!.recordsOf(before, found.row ?? after!.map((text) => text ?? null), origin)
    // Of a row that is gone, only the deletion of its former key is left to send.
    const last = records.pop()!
    const names = relation.columns.filter((_, index) => after![index] === undefined).map(({ name }) => name)
    const headers = Object.assign({ 'streambus-reread': JSON.stringify(names) }, last.headers)
    if (found.row) records.push({ ...last, headers })
    if (records.length === 0) return
    if (part !== undefined) return this.writeCopied(tx, route, records, [before, found.row], part)
    return this.output.write(tx, records, table)
  }

  /** The change is between two snapshots of one copy. It counts only for the rows that the earlier ones cover. */
  private async writeCopied(
    tx: Transaction,
    { table, relation }: Route,
    records: readonly ProducerRecord[],
    [before, after]: readonly (Row | undefined)[],
    { lastKey }: CopiedPart,
  ): Promise<void> {
    const shape = this.ledger.shapes.get(table!.id)
    const indexes = table!.key.map((name) => relation.columns.findIndex((column) => column.name === name))
    const isCovered = async (row: Row): Promise<boolean> => {
      const key = indexes.map((index) => row[index] ?? before?.[index] ?? null)
      try {
        if (shape !== undefined && !key.includes(null))
          return await isKeyUpTo(this.database, shape.sqlName, table!.key, [key, lastKey])
      } catch (error) {
        if (!(error instanceof Error && 'severity' in error) || isTransient(error)) throw error
      }
      this.ledger.requestRecopy(table!)
      return true
    }
    // A change of the key gives a deletion, its tombstone and an insert.
    if (records.length < 3)
      return (await isCovered(after ?? before!)) ? this.output.write(tx, records, table) : undefined
    const [wasCovered, isNowCovered] = [await isCovered(before!), await isCovered(after!)]
    await this.output.write(tx, records.slice(wasCovered ? 0 : 2, isNowCovered ? 3 : 2), table)
  }

  private async truncate(tx: Transaction, change: TruncateChange, begin: Begin, number: number): Promise<void> {
    const origin: Origin = { ...begin, lsn: change.lsn }
    for (const route of change.tableIds.flatMap((id) => this.routes.get(id) ?? [])) {
      const { table } = route
      if (table === undefined || table.isOutbox || !isWithin(route, begin.lsn, number)) continue
      if (begin.lsn < route.fromLsn && partOf(table, begin.lsn) === undefined) continue
      this.lastCommitLsn = begin.lsn
      table.firstRows = undefined
      if (begin.lsn < route.fromLsn) {
        this.ledger.requestRecopy(table)
      } else if (this.task.settings['skipped.operations'] === 'none') {
        if (route.format === undefined) await this.prepare(route)
        await this.output.write(tx, route.format!.recordsOf(undefined, undefined, origin), table)
      } else if (!this.emptied.get(table)) {
        const reason = `${table.sqlName} was truncated, and its rows got no deletions`
        this.ledger.addRemoval(table, reason, this.ledger.isHealing(table))
      }
    }
    this.emptied.clear()
  }

  private async prepare(route: Route): Promise<void> {
    const { database, task } = this
    const [table, { columns, isFull, tableId }] = [route.table!, route.relation]
    if (table.isOutbox) {
      const missing = missingOutboxColumn(columns)
      if (missing !== undefined) this.addGap(table, `events of ${table.sqlName} were skipped, for lack of ${missing}`)
      route.format = missing === undefined ? outboxFormat(task, columns) : { recordsOf: () => [] }
      return
    }
    const typed: { name: string; type: ColumnType }[] = []
    for (const { name, typeId, modifier } of columns) {
      const type = (await typeOf(database, typeId, modifier)) ?? {
        name: this.typeNames.get(typeId) ?? 'text',
        modifier,
      }
      typed.push({ name, type })
    }
    const identity = columns.filter(({ isIdentity }) => isIdentity).map(({ name }) => name)
    const fits = (names: readonly string[]): boolean =>
      names.length > 0 && names.every((name) => identity.includes(name)) && (isFull || names.length === identity.length)
    // The table's earlier key serves if the catalog has changed since the relation was logged.
    const key = [await keyOf(database, tableId), table.key].find(fits) ?? (isFull ? [] : identity)
    const shape = this.ledger.shapes.get(table.id)
    const arePartitionsFull = shape?.kind === 'p' && shape.partitions.every((leaf) => leaf.identity === 'f')
    route.key = key
    route.format = new TableFormat(task, table, database, {
      columns: typed,
      key,
      isFull: isFull || arePartitionsFull,
    })
    const forms = typed.map(({ name, type }) => ({ name, form: formOf(type, encodingOf(task.settings, database)) }))
    if (shape !== undefined && !isSameLayout({ key, columns: forms }, shape))
      this.sight(table, { layout: { key, columns: forms } })
  }

  private sightPartition(
    table: FollowedTable,
    { tableId, schema, name, isFull }: Relation,
    { transactionId }: Begin,
  ): void {
    const shape = this.ledger.shapes.get(table.id)
    if (shape?.kind !== 'p' || table.isOutbox) return
    if (shape.partitions.some(({ id }) => id === tableId) && !table.recopy?.partitions?.includes(tableId)) return
    if (!table.sightings?.some((one) => 'partitionId' in one && one.partitionId === tableId))
      this.sight(table, { partitionId: tableId, name: `${schema}.${name}`, transactionId })
    if (isFull) this.ledger.earlyPartitions.add(tableId)
  }

  private sight(table: FollowedTable, sighting: Sighting): void {
    const [others, text] = [table.sightings ?? [], JSON.stringify(sighting)]
    if (this.ledger.isHealing(table) || others.some((other) => JSON.stringify(other) === text)) return
    if (others.length < maxSightings) table.sightings = [...others, sighting]
    else this.addGap(table, `${table.sqlName} was altered too often to tell whether rows are missing`)
  }

  private addGap(table: FollowedTable, reason: string): void {
    this.ledger.addGap(table, { reason, ...(this.ledger.isHealing(table) && { isHealing: true }) })
  }

  private warnOfMessage(prefix: string): void {
    if (this.hasWarnedOfMessages || !isOutboxMessage(this.task, prefix)) return
    this.hasWarnedOfMessages = true
    this.task.log('warning: messages outside of transactions are skipped; call pg_logical_emit_message(true, ...)')
  }

  /** A prefix may be another program's, or a typing error that loses events. */
  private skip(prefix: string): undefined {
    const [own, name] = [this.task.settings['outbox.messages'], prefix.slice(0, 100).split(':', 1)[0]!]
    if (own === '' || this.skippedPrefixes.has(name) || this.skippedPrefixes.size >= maxSkippedPrefixes) return
    this.skippedPrefixes.add(name)
    this.task.log(`warning: messages with the prefix ${JSON.stringify(name)} are skipped; an event has ${own}:TYPE:KEY`)
  }
}

function isWithin({ lsn, changes, limit }: Window, commitLsn: bigint, number: number): boolean {
  return (commitLsn > lsn || (commitLsn === lsn && number > changes)) && (limit === undefined || commitLsn < limit)
}

/** The last snapshot before a commit. */
function partOf({ parts }: FollowedTable, commitLsn: bigint): CopiedPart | undefined {
  return parts?.filter(({ lsn }) => lsnOf(lsn) <= commitLsn).at(-1)
}
