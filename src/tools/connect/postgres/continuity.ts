/**
 * Decides whether the server can deliver everything after the stored position, also after a failover or an upgrade.
 * Runs on: main. Touches: the slot, the position.
 */
import { failure, repairCommand, type Task } from '../connector.js'
import { type Database, select, withReplication } from './database.js'
import type { Ledger } from './ledger.js'
import { lsnOf } from './pgoutput.js'
import { type Cursor, familyOf, lowestOf, type Position } from './position.js'
import { readPublication } from './shape.js'
import { isUpgradeOf, type Server, type Slot, slotNameOf } from './slot.js'

export type Timeline = NonNullable<Position['timeline']>

export interface Continuation {
  readonly isUpgraded: boolean
  /** Where the server's log leaves the one that the connector has read. */
  readonly forkLsn: string | undefined
}

export interface Source {
  readonly server: Server
  readonly slot: Slot | undefined
  /** From the oldest to the current one. */
  readonly timelines: readonly Timeline[]
}

/** A promoted standby keeps its system identifier, and reuses the positions after the point where it forked. */
export function readTimelines(task: Task): Promise<Timeline[]> {
  return withReplication(task, async (replication) => {
    const id = Number((await select<{ timeline: string }>(replication, 'IDENTIFY_SYSTEM'))[0]!.timeline)
    const [history] = id === 1 ? [] : await select<{ content: string | Buffer }>(replication, `TIMELINE_HISTORY ${id}`)
    // Each line has an earlier timeline, and the position at which it ended.
    const lines = [...String(history?.content ?? '').matchAll(/^(\d+)\t(\S+)/gm)]
    const ids = [...lines.map((line) => Number(line[1])), id]
    return ids.map((one, index) => ({ id: one, fromLsn: lines[index - 1]?.[2] ?? '0/0' }))
  })
}

export function lossOf(task: Task, what: string): Error {
  return failure(
    what,
    `Changes may be missing. To send what differs from the tables, run: ${repairCommand(task, 'recopy')} --new-slot`,
  )
}

/** Whether the connector replaces its slot by itself: the database is the same, and the slot is gone for good. */
export function isRenewable(task: Task, stored: Position, { server, slot, timelines }: Source): boolean {
  if (task.settings['recopy.mode'] !== 'auto' || (slot !== undefined && !slot.isLost)) return false
  if (stored.source !== server.source || stored.slot !== slotNameOf(task)) return false
  // A copy that has outlasted one slot would outlast the next too.
  if (stored.tables.some(({ copy, recopy }) => copy ?? recopy)) return false
  return forkOf(task, stored, timelines) !== undefined || lsnOf(server.lsn) >= lsnOf(stored.lsn)
}

/** Throws if changes would be skipped. */
export async function checkContinuity(
  database: Database,
  task: Task,
  stored: Position,
  { server, slot, timelines }: Source,
): Promise<Continuation> {
  const name = slotNameOf(task)
  const isUpgraded = stored.source !== server.source && isUpgradeOf(stored, server)
  if ((stored.source !== server.source && !isUpgraded) || stored.slot !== name) {
    throw failure(
      `the position belongs to the slot ${stored.slot} of ${stored.source}, not to ${name} of ${server.source}`,
      `Restore database.url and slot.name. If the database has moved, run: ${repairCommand(task, 'recopy')} --new-slot`,
    )
  }
  // Only from version 17 on does pg_upgrade keep slots, so this one was made later.
  if (!slot?.lsn || (isUpgraded && stored.major! < 17)) throw lossOf(task, `the slot ${name} is gone`)
  if (slot.isLost) throw lossOf(task, `the slot ${name} has exceeded max_slot_wal_keep_size, or was invalidated`)
  const publication = await readPublication(database, task)
  if (publication.stamp === null) throw lossOf(task, `the publication ${publication.name} is gone`)
  if (isUpgraded) {
    // pg_upgrade refuses to run while a slot has unread changes, and it keeps the tables' ids.
    const ids = stored.tables.flatMap(({ id, isDropped }) => (isDropped ? [] : id))
    const found = await select(database, 'SELECT FROM pg_class WHERE oid = ANY ($1)', ids)
    if (found.length < ids.length || lsnOf(slot.lsn) < lsnOf(stored.lsn))
      throw lossOf(task, `the server has a new system identifier, and its slot ${name} doesn't continue the old one`)
    return { isUpgraded, forkLsn: undefined }
  }
  const forkLsn = forkOf(task, stored, timelines)
  const { lsn } = lowestOf(stored)
  const start = forkLsn !== undefined && lsnOf(forkLsn) < lsnOf(lsn) ? forkLsn : lsn
  // Only stored positions are ever confirmed, so another program has moved or recreated such a slot.
  if (lsnOf(slot.lsn) > lsnOf(start))
    throw lossOf(task, `the slot ${name} is at ${slot.lsn}, past the stored position ${start}`)
  if (forkLsn === undefined && lsnOf(server.lsn) < lsnOf(stored.lsn))
    throw lossOf(task, `the database's log ends at ${server.lsn}, before the stored position ${stored.lsn}`)
  return { isUpgraded, forkLsn }
}

function forkOf(task: Task, { timeline }: Position, timelines: readonly Timeline[]): string | undefined {
  if (timeline === undefined) return undefined
  const index = timelines.findIndex(
    ({ id, fromLsn }) => id === timeline.id && lsnOf(fromLsn) === lsnOf(timeline.fromLsn),
  )
  if (index >= 0) return timelines[index + 1]?.fromLsn
  throw lossOf(task, `the server doesn't descend from timeline ${timeline.id}, which the connector has read`)
}

/** Takes the position back to the fork, where the new timeline's changes begin. */
export function followFork(task: Task, ledger: Ledger, forkLsn: string): void {
  const { position } = ledger
  const fork = lsnOf(forkLsn)
  task.log(`PostgreSQL has failed over, at ${forkLsn}`)
  const takeBack = (cursor: Cursor | undefined): unknown =>
    cursor && lsnOf(cursor.lsn) >= fork && Object.assign(cursor, { lsn: forkLsn, changes: 0 })
  takeBack(position)
  for (const table of position.tables) {
    takeBack(table.behind)
    if (lsnOf(table.fromLsn) > fork) table.fromLsn = forkLsn
  }
  if (lsnOf(position.writtenLsn ?? '0/0') <= fork) return
  position.writtenLsn = forkLsn
  const what = `the promoted standby lacks commits after ${forkLsn}`
  for (const table of position.tables) {
    table.parts = undefined
    if (table.parentId === undefined)
      ledger.addGap(table, { reason: `${what}, so records of ${table.sqlName} may have changes that were lost` })
  }
  if (task.settings['outbox.messages']) ledger.addGap(undefined, { reason: `${what}, whose events may have been sent` })
}

/** Moves the position to a slot that doesn't continue the old one. */
export function moveTo(ledger: Ledger, lsn: string): void {
  const { position } = ledger
  Object.assign(position, { lsn, changes: 0, writtenLsn: lsn })
  for (const table of position.tables) Object.assign(table, { fromLsn: lsn, behind: undefined, parts: undefined })
}

/** Gives every table a gap, because the changes before the new slot are lost. */
export function startOver(task: Task, ledger: Ledger): void {
  const { position } = ledger
  const reason = 'the slot was replaced, so changes before that are missing'
  for (const root of position.tables.filter(({ parentId }) => parentId === undefined)) {
    root.gaps = undefined
    ledger.addGap(root, { reason: `${reason} from ${root.sqlName}` })
    for (const table of familyOf(position, root)) ledger.setShape(table.id, undefined)
  }
  if (task.settings['outbox.messages']) ledger.addGap(undefined, { reason: `${reason} from the logical messages` })
}
