/**
 * Compares a table with its topic while both change, and writes nothing.
 * Runs on: main. Touches: that table and topic, a temporary slot.
 *
 * The table is read at one snapshot. Once the connector has passed that, the topic is replayed without the transactions
 * that the snapshot didn't see.
 *
 * An update whose large values the connector reads from the table can depend on such a transaction: it gets the newer
 * values, or is skipped if the row is gone. So in a table with large values, keys with later changes aren't judged.
 * A TRUNCATE doesn't name the keys of skipped updates, so the comparison starts over after one.
 */
import { setTimeout as delay } from 'node:timers/promises'
import { failure, type Task } from '../connector.js'
import { patiently } from '../store.js'
import { Comparison, type Difference } from './comparison.js'
import { select, withDatabase } from './database.js'
import { hasLargeValues } from './large-values.js'
import { lsnOf } from './pgoutput.js'
import { familyOf, type FollowedTable, type Position, settingsAt } from './position.js'
import { leavesOf, readShapes, type Shape } from './shape.js'
import { primaryOf } from './slot.js'
import { beginSnapshot, visibilityOf } from './table-rows.js'

export interface Verdict {
  readonly table: string
  readonly topic: string
  readonly rows: number
  /** Rows that the topic lacks, rows that only the topic has, and rows with other values. */
  missing: number
  extra: number
  changed: number
  /** Rows that are too large for any record. */
  readonly oversized: number
  /** Records that no connector has written. */
  readonly foreign: number
  /** The topic has deleted its oldest records, which may explain missing rows. */
  readonly isTrimmed: boolean
}

export interface VerifyListener {
  onStep(step: () => Comparison['progress'] | string): void
  onDifference(kind: 'missing' | 'extra' | 'changed', difference: Difference): void
}

const pollMs = 100

export async function verifyTable(task: Task, sqlName: string, listener: VerifyListener): Promise<Verdict> {
  for (let attempt = 1; ; attempt++) {
    listener.onStep(() => 'waiting for its copy to finish')
    const position = await untilPosition(task, sqlName, (family) => !isBeingCopied(family))
    const own = { ...task, settings: settingsAt(task.settings, position) }
    const verdict = await compare(own, position, familyIn(position, sqlName), listener).catch((error: unknown) => {
      if (attempt >= 3 || !(error instanceof Error) || error.constructor !== Error || task.signal.aborted) throw error
    })
    if (verdict !== undefined) return verdict
  }
}

/** A copy that waits for a gap's fix doesn't count. */
function isBeingCopied(family: readonly FollowedTable[]): boolean {
  const { recopy, gaps, isDropped } = family[0]!
  return !isDropped && (recopy !== undefined || (gaps === undefined && family.some(({ copy }) => copy)))
}

function familyIn(position: Position, sqlName: string): FollowedTable[] {
  const root = position.tables.find((table) => table.sqlName === sqlName && table.parentId === undefined)
  if (root?.topic !== undefined) return familyOf(position, root)
  throw failure(
    `${sqlName} isn't followed by a worker of this release`,
    'Upgrade the workers, and resume the connector.',
  )
}

async function untilPosition(
  { store, name, signal }: Task,
  sqlName: string,
  condition: (family: FollowedTable[], position: Position) => boolean,
): Promise<Position> {
  for (; ; await delay(pollMs, undefined, { signal })) {
    const position = await patiently(() => store.position<Position>(name))
    if (position !== undefined && condition(familyIn(position, sqlName), position)) return position
    await store.requireRunning(name)
  }
}

function untilPassed(task: Task, sqlName: string, lsn: string): Promise<Position> {
  return untilPosition(task, sqlName, (family, position) =>
    family.every(({ behind = position, copy }) => copy !== undefined || lsnOf(behind.lsn) >= lsnOf(lsn)),
  )
}

function filesOf(shapes: ReadonlyMap<number, Shape>): Set<number> {
  return new Set(shapes.values().flatMap((shape) => leavesOf(shape).map(({ file }) => file)))
}

async function compare(
  task: Task,
  stored: Position,
  family: FollowedTable[],
  listener: VerifyListener,
): Promise<Verdict> {
  const { sqlName, topic } = family[0]!
  const { partitions } = await task.store.client.admin().describeTopic(topic)
  const ids = family.map(({ id }) => id)
  let comparison: Comparison | undefined
  try {
    listener.onStep(() => comparison?.progress ?? 'waiting for open transactions')
    const [lsn, isVisible, mayReread, files] = await withDatabase(task, async (database) => {
      const { source } = await primaryOf(database)
      if (source !== stored.source)
        throw failure(
          `the connector has read ${stored.source}, but this is ${source}`,
          "Use the worker's database.url.",
        )
      const lsn = await beginSnapshot(database, task)
      const shapes = await readShapes(database, task, ids)
      if (!shapes.has(ids[0]!)) throw new Error(`there is no table ${sqlName}, or it was replaced just now`)
      const [seen] = await select<{ text: string }>(database, 'SELECT pg_current_snapshot()::text AS text')
      const members = family.flatMap((table) => (shapes.has(table.id) ? { table, shape: shapes.get(table.id)! } : []))
      const leafIds = members.flatMap(({ shape }) => leavesOf(shape).map(({ id }) => id))
      const mayReread = await hasLargeValues(database, leafIds)
      comparison = new Comparison(task, members)
      await comparison.readTables(database)
      return [lsn, visibilityOf(seen!.text), mayReread, filesOf(shapes)] as const
    })
    listener.onStep(() => 'waiting for the connector to catch up')
    await untilPassed(task, sqlName, lsn)
    // The topic must also have every change that the connector may have seen in the table by now.
    if (mayReread) {
      const laterLsn = await withDatabase(task, async (database) => {
        const lsn = await beginSnapshot(database, task)
        if (files.isSubsetOf(filesOf(await readShapes(database, task, ids)))) return lsn
        throw new Error(`${sqlName} was truncated or rewritten during the comparison. Verify it when that has ended.`)
      })
      await untilPassed(task, sqlName, laterLsn)
    }
    listener.onStep(() => comparison!.progress)
    await comparison!.readTopic({
      counts({ partition, offset }, transactionId) {
        // The ids of old transactions may have wrapped around.
        if (offset < (partitions[partition]?.highWatermark ?? 0)) return true
        if (transactionId === null) throw new Error(`${sqlName} was copied during the comparison`)
        return isVisible(transactionId)
      },
    })
    const { rowCount: rows, oversizedCount, foreignCount } = comparison!
    const isTrimmed = partitions.some(({ logStartOffset }) => logStartOffset > 0)
    const counts = { missing: 0, extra: 0, changed: 0, oversized: oversizedCount, foreign: foreignCount }
    for await (const difference of comparison!.differences()) {
      if (difference.isMinor || (mayReread && difference.isOutdated)) continue
      const kind = difference.inTopic === undefined ? 'missing' : difference.inTable === undefined ? 'extra' : 'changed'
      counts[kind]++
      listener.onDifference(kind, difference)
    }
    return { table: sqlName, topic, rows, ...counts, isTrimmed }
  } finally {
    await comparison?.close()
  }
}
