/**
 * Follows a slot. Records and their position are committed together, and only then is the position confirmed.
 * Runs on: main. Touches: a replication connection, the connector's topics.
 */
import type { Producer, ProducerRecord, Transaction } from '#src/client/index.js'
import type { Task } from '../connector.js'
import { findTables, getsSnapshot, type Table } from './catalog.js'
import { CopyReader } from './copy-reader.js'
import type { Database } from './database.js'
import { isOutboxMessage, messageRecordOf } from './outbox.js'
import { Output } from './output.js'
import {
  type Begin,
  type Change,
  lsnOf,
  lsnText,
  type Message,
  parseMessage,
  type Relation,
  statusUpdate,
} from './pgoutput.js'
import type { Position } from './position.js'
import { publicationOf, slotNameOf, unpublished } from './slot.js'
import { type Format, formatOf } from './table-format.js'

export interface StreamParts {
  readonly task: Task
  readonly database: Database
  readonly replication: Database
  readonly producer: Producer
  readonly tables: readonly Table[]
  readonly start: Position
}

/** A backlog is committed this often, between two of PostgreSQL's transactions. */
const commitMs = 200
/** One of PostgreSQL's transactions is committed in parts if it exceeds either of these. */
const maxPartChanges = 100_000
const maxPartMs = 10_000
const confirmMs = 1000
const checkTablesMs = 10_000
/** Twice the session's wal_sender_timeout. */
const maxSilenceMs = 120_000
const maxSkippedPrefixes = 10

export class ChangeStream {
  private readonly parts: StreamParts
  private readonly output: Output
  private readonly messages: CopyReader<Message>
  private readonly formats = new Map<number, { format: Format; fromLsn: bigint; table: Table }>()
  /** The transaction that PostgreSQL is sending, and how many of its changes have come. */
  private begin: Begin | undefined
  private seenChanges = 0
  /** How far records are written; see Position. It never moves back. */
  private lsn: bigint
  private changes: number
  private storedLsn: bigint
  private storedAtMs = 0
  private silenceMs = 0
  private hasWarnedOfMessages = false
  private readonly skippedPrefixes = new Set<string>()

  constructor(parts: StreamParts) {
    const { task, replication, start } = parts
    this.parts = parts
    this.output = new Output(task)
    this.lsn = this.storedLsn = lsnOf(start.lsn)
    this.changes = start.changes
    // Both names have only letters, digits and "_". Messages are always asked for, because they count as changes.
    const options = `proto_version '1', publication_names '"${publicationOf(task)}"', messages 'true'`
    const command = `START_REPLICATION SLOT "${slotNameOf(task)}" LOGICAL ${lsnText(this.lsn)} (${options})`
    this.messages = new CopyReader(replication, command, (bytes) => {
      this.silenceMs = 0
      return parseMessage(bytes)
    })
  }

  /** Ends only with an error. */
  async run(): Promise<never> {
    const timer = setInterval(() => this.confirm(), confirmMs)
    try {
      for (let checkedMs = performance.now(); ; ) {
        await this.untilMessage()
        if (await this.parts.producer.transaction((tx) => this.fill(tx))) {
          this.storedLsn = this.lsn
          this.storedAtMs = performance.now()
        }
        if (this.begin !== undefined || performance.now() - checkedMs < checkTablesMs) continue
        await this.checkTables()
        checkedMs = performance.now()
      }
    } finally {
      clearInterval(timer)
    }
  }

  private confirm(): void {
    const { stream } = this.parts.replication.connection
    if (this.messages.isStarved) this.silenceMs += confirmMs
    if (this.silenceMs > maxSilenceMs) stream.destroy(new Error(`PostgreSQL was silent for ${maxSilenceMs / 1000} s`))
    if (stream.writable) stream.write(statusUpdate(this.storedLsn, Date.now()))
  }

  private async untilMessage(): Promise<void> {
    if (!(await this.messages.more())) throw new Error('PostgreSQL ended the replication')
  }

  /** The slot doesn't report that a table was replaced or unpublished: its changes just stop. */
  private async checkTables(): Promise<void> {
    const { database, task, tables } = this.parts
    const replaced = (await findTables(database, task)).find(({ id }, index) => id !== tables[index]!.id)
    const changed = replaced ?? (await unpublished(database, publicationOf(task), tables))[0]
    if (changed !== undefined) throw new Error(`${changed.sqlName} was replaced, or has left the publication`)
  }

  /** Resolves to whether it has written the position. */
  private async fill(tx: Transaction): Promise<boolean> {
    const startedMs = performance.now()
    const countBefore = this.output.recordCount
    for (;;) {
      const message = this.messages.next()
      if (message === undefined && this.begin === undefined) break
      const seenBefore = this.seenChanges
      const wait = message === undefined ? this.untilMessage() : this.apply(tx, message)
      if (wait !== undefined) await wait
      if (this.seenChanges > seenBefore && this.seenChanges % maxPartChanges === 0) break
      if (this.begin !== undefined && wait === undefined) continue
      if (performance.now() - startedMs > (this.begin === undefined ? commitMs : maxPartMs)) break
    }
    // Without records, the position still follows the log, or the slot would keep what other tables write.
    const isDue = this.lsn > this.storedLsn && startedMs - this.storedAtMs >= confirmMs
    if (this.output.recordCount === countBefore && !isDue) return false
    const { task, start } = this.parts
    const position: Position = { ...start, lsn: lsnText(this.lsn), changes: this.changes }
    tx.write(task.store.positionRecord(task.name, position))
    return true
  }

  private apply(tx: Transaction, message: Message): Promise<void> | undefined {
    switch (message.kind) {
      case 'begin':
        this.begin = message
        this.seenChanges = 0
        return this.advance(message.lsn)
      case 'commit':
        this.begin = undefined
        return this.advance(message.endLsn)
      case 'keepalive':
        return this.begin === undefined ? this.advance(message.endLsn) : undefined
      case 'relation':
        return this.learn(message)
      case 'untransactional':
        return this.warnOfMessage(message.prefix)
      case 'other':
        return undefined
      case 'row':
      case 'truncate':
      case 'message':
        // PostgreSQL sends transactions in the order of their commits, from the position that we asked for.
        if (this.begin?.lsn !== this.lsn)
          throw new RangeError(`PostgreSQL sent a change from before ${lsnText(this.lsn)}`)
        if (++this.seenChanges <= this.changes) return undefined
        this.changes = this.seenChanges
        return this.output.write(tx, this.recordsOf(message, this.begin))
    }
  }

  private advance(lsn: bigint): undefined {
    if (lsn <= this.lsn) return
    this.lsn = lsn
    this.changes = 0
  }

  private warnOfMessage(prefix: string): undefined {
    if (this.hasWarnedOfMessages || !isOutboxMessage(this.parts.task, prefix)) return
    this.hasWarnedOfMessages = true
    this.parts.task.log(
      'warning: messages outside of transactions are skipped; call pg_logical_emit_message(true, ...)',
    )
  }

  /** A prefix may be another program's, or a typing error that loses events. */
  private skip(prefix: string): [] {
    const { task } = this.parts
    const [own, name] = [task.settings['outbox.messages'], prefix.slice(0, 100).split(':', 1)[0]!]
    if (own === '' || this.skippedPrefixes.has(name) || this.skippedPrefixes.size >= maxSkippedPrefixes) return []
    this.skippedPrefixes.add(name)
    task.log(`warning: messages with the prefix ${JSON.stringify(name)} are skipped; an event has ${own}:TYPE:KEY`)
    return []
  }

  private async learn(relation: Relation): Promise<void> {
    const { database, task, tables, start } = this.parts
    const followed = start.tables.find(({ id }) => id === relation.tableId)
    // A recreated table has another id. It is followed by its name, unless a new snapshot will cover it.
    const table =
      tables.find(({ id }) => id === relation.tableId) ??
      tables.find((one) => one.schema === relation.schema && one.name === relation.name && !getsSnapshot(task, one))
    if (table === undefined) return void this.formats.delete(relation.tableId)
    const format = await formatOf(database, task, table, relation, followed?.key ?? [])
    this.formats.set(relation.tableId, { format, fromLsn: lsnOf(followed?.fromLsn ?? start.lsn), table })
  }

  private recordsOf(change: Change, { lsn, timeUs, transactionId }: Begin): ProducerRecord[] {
    const { task } = this.parts
    if (change.kind === 'message')
      return isOutboxMessage(task, change.prefix)
        ? [messageRecordOf(task, change.prefix, change.content)]
        : this.skip(change.prefix)
    const origin = { lsn: change.lsn, timeUs, transactionId }
    if (change.kind === 'row') {
      const known = this.formats.get(change.tableId)
      return known === undefined || lsn < known.fromLsn
        ? []
        : known.format.recordsOf(change.before, change.after, origin)
    }
    return change.tableIds.flatMap((id) => {
      const known = this.formats.get(id)
      if (known === undefined || lsn < known.fromLsn || known.table.isOutbox) return []
      if (task.settings['skipped.operations'] === 'none') return known.format.recordsOf(undefined, undefined, origin)
      task.log(
        `warning: ${known.table.sqlName} was truncated; readers learn of that only with skipped.operations: none`,
      )
      return []
    })
  }
}
