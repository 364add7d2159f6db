/**
 * Follows a slot. Records and their position are committed together, and only then is the position confirmed.
 * Runs on: main. Touches: a replication connection, the connector's topics.
 */
import type { Transaction } from '#src/client/index.js'
import { isTransient, reasonOf, type Task } from '../connector.js'
import { ChangeRouter } from './change-router.js'
import { lossOf } from './continuity.js'
import { CopyReader } from './copy-reader.js'
import { type Database, withDatabase, withReplication } from './database.js'
import type { Ledger } from './ledger.js'
import { settleFirstRows } from './new-partitions.js'
import { type Begin, lsnOf, lsnText, type Message, parseMessage, statusUpdate } from './pgoutput.js'
import { isBefore } from './position.js'
import { endEarlierReader, publicationOf, slotNameOf } from './slot.js'
import { firstCopiesOf } from './snapshot.js'

/** A backlog is committed this often, between two of PostgreSQL's transactions. */
const commitMs = 200
/** One of PostgreSQL's transactions is committed in parts if it exceeds either of these. */
const maxPartChanges = 100_000
const maxPartMs = 10_000
const confirmMs = 1000
/** Twice the session's wal_sender_timeout. */
const maxSilenceMs = 120_000

/** The stream starts again from an earlier point whenever a copied table must catch up. */
export async function keepStreaming(task: Task, ledger: Ledger): Promise<never> {
  await ledger.until(() => !firstCopiesOf(ledger).some(({ copy }) => copy?.isBlocking))
  const announce = async (): Promise<void> => {
    await ledger.until(() => firstCopiesOf(ledger).length === 0)
    task.log(`following changes from ${ledger.position.lsn}`)
  }
  // It fails only when the run ends, whose own error is reported.
  announce().catch(() => {})
  return withDatabase(task, async (database) => {
    for (;;) {
      await withReplication(task, (replication) => new ChangeStream(task, ledger, database, replication).run())
      await endEarlierReader(database, slotNameOf(task))
    }
  })
}

class ChangeStream {
  private readonly task: Task
  private readonly ledger: Ledger
  private readonly replication: Database
  private readonly router: ChangeRouter
  private readonly messages: CopyReader<Message>
  /** The transaction that PostgreSQL is sending, and how many of its changes have come. */
  private begin: Begin | undefined
  private seenChanges = 0
  /** The next change, if it is a TRUNCATE that waits for its deletions. They are sent between two commits. */
  private truncation: Message | undefined
  /** How far this stream has read; see Cursor. It never moves back. */
  private lsn: bigint
  private changes: number
  private storedLsn: bigint
  private storedAtMs = 0
  private silenceMs = 0
  private isOvertaken = false
  private readonly startLsn: bigint

  constructor(task: Task, ledger: Ledger, database: Database, replication: Database) {
    this.task = task
    this.ledger = ledger
    this.replication = replication
    this.router = new ChangeRouter(task, ledger, database)
    const start = ledger.wanted()
    this.lsn = this.storedLsn = this.startLsn = lsnOf(start.lsn)
    this.changes = start.changes
    // Both names have only letters, digits and "_". Messages are always asked for, because they count as changes.
    const options = `proto_version '1', publication_names '"${publicationOf(task)}"', messages 'true'`
    const command = `START_REPLICATION SLOT "${slotNameOf(task)}" LOGICAL ${lsnText(this.lsn)} (${options})`
    this.messages = new CopyReader(replication, command, (bytes) => {
      this.silenceMs = 0
      return parseMessage(bytes)
    })
  }

  /** Resolves when a table waits for changes that this stream has passed, or needs a new sender. */
  async run(): Promise<void> {
    const timer = setInterval(() => this.confirm(), confirmMs)
    // The answer to this is a first message, even if the database is idle.
    this.replication.connection.once('replicationStart', () => this.confirm())
    try {
      while (!this.isOvertaken) {
        await (this.truncation === undefined ? this.untilMessage() : this.router.emptyTopics())
        await this.ledger.commit((tx) => this.fill(tx))
      }
    } finally {
      clearInterval(timer)
    }
  }

  private confirm(): void {
    const { stream } = this.replication.connection
    if (this.messages.isStarved) this.silenceMs += confirmMs
    if (this.silenceMs > maxSilenceMs) stream.destroy(new Error(`PostgreSQL was silent for ${maxSilenceMs / 1000} s`))
    if (stream.writable) stream.write(statusUpdate(this.ledger.confirmedLsn, Date.now()))
  }

  private async untilMessage(): Promise<void> {
    const hasMore = await this.messages.more().catch((error: unknown) => {
      if (isTransient(error)) throw error
      // It is in the log, so each attempt would meet it again.
      throw lossOf(this.task, `the changes after ${lsnText(this.lsn)} can't be read: ${reasonOf(error)}`)
    })
    if (!hasMore) throw new Error('PostgreSQL ended the replication')
  }

  /** Resolves to whether the position must be stored. */
  private async fill(tx: Transaction): Promise<boolean> {
    const { ledger, router } = this
    const renewalLsn = ledger.renewalAfter(this.startLsn)
    const isStale = (): boolean => renewalLsn !== undefined && this.lsn >= renewalLsn
    this.isOvertaken = isStale() || isBefore(ledger.wanted(), { lsn: lsnText(this.lsn), changes: this.changes })
    if (this.isOvertaken) return false
    const startedMs = performance.now()
    router.refresh()
    for (;;) {
      const message = this.truncation ?? this.messages.next()
      const mustWait = message?.kind === 'truncate' && router.planDeletions(message, this.begin!, this.seenChanges + 1)
      this.truncation = mustWait ? message : undefined
      if (mustWait) break
      if (message === undefined && this.begin === undefined) break
      const seenBefore = this.seenChanges
      const wait = message === undefined ? this.untilMessage() : this.apply(tx, message)
      if (wait !== undefined) await wait
      if ((this.isOvertaken = isStale())) break
      if (this.seenChanges > seenBefore && this.seenChanges % maxPartChanges === 0) break
      if (this.begin !== undefined && wait === undefined) continue
      if (performance.now() - startedMs > (this.begin === undefined ? commitMs : maxPartMs)) break
    }
    const hasCaughtUp = ledger.advance({ lsn: lsnText(this.lsn), changes: this.changes })
    const hasSettled = settleFirstRows(ledger)
    if (router.lastCommitLsn !== undefined) ledger.noteWritten(router.lastCommitLsn + 1n)
    // Without records, the position still follows the log, or the slot would keep what other tables write.
    const isDue = this.lsn > this.storedLsn && startedMs - this.storedAtMs >= confirmMs
    if (router.lastCommitLsn === undefined && !isDue && !hasCaughtUp && !hasSettled) return false
    this.storedLsn = this.lsn
    this.storedAtMs = performance.now()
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
      case 'type':
      case 'untransactional':
        return this.router.learn(message)
      case 'other':
        return undefined
      case 'row':
      case 'truncate':
      case 'message':
        // PostgreSQL sends transactions in the order of their commits, from the position that we asked for.
        if (this.begin?.lsn !== this.lsn)
          throw new RangeError(`PostgreSQL sent a change from before ${lsnText(this.lsn)}`)
        if (++this.seenChanges > this.changes) this.changes = this.seenChanges
        return this.router.write(tx, message, this.begin, this.seenChanges)
    }
  }

  private advance(lsn: bigint): undefined {
    if (lsn <= this.lsn) return
    this.lsn = lsn
    this.changes = 0
  }
}
