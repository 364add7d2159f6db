/**
 * Copies the rows that tables have when a connector first sees them.
 * Runs on: main. Touches: those tables and their topics.
 *
 * Rows are committed in parts, in the order of their keys. After an interruption, a newer snapshot continues behind the
 * last key. The table's changes wait in the slot meanwhile, and each is then sent only if its row was copied before it.
 */
import { countText } from '#core/base/text/quantities.js'
import type { Task } from '../connector.js'
import { type Database, withDatabase } from './database.js'
import type { Ledger } from './ledger.js'
import { Output } from './output.js'
import { lsnOf, type Row } from './pgoutput.js'
import type { FollowedTable } from './position.js'
import { readShapes, sentColumnsOf, type Shape } from './shape.js'
import { beginSnapshot, formatOf, oversizedRow, TableRows } from './table-rows.js'

/** A part is shorter while other tables stream, because they wait for it. */
const maxPartMs = { blocking: 10_000, streaming: 300 }
const maxInterruptions = 100
const progressMs = 5000
/** An extension's type may compare differently in ORDER BY and in WHERE, if its schema isn't on the search path. */
const orderedTypes = /^(int[248]|text|varchar|bpchar|uuid|numeric|date|timestamp(tz)?|bytea|bool)$/

/** The tables whose first copy can run now. */
export function firstCopiesOf(ledger: Ledger): FollowedTable[] {
  return ledger.position.tables.filter((table) => {
    if (table.copy === undefined || (ledger.shapes.get(table.id)?.published ?? null) === null) return false
    return (ledger.tableOf(table.parentId) ?? table).recopy === undefined
  })
}

export async function takeSnapshot(task: Task, ledger: Ledger, tables: readonly FollowedTable[]): Promise<void> {
  await ledger.commit(() => {
    for (const table of tables) ledger.hold(table, 0n)
  })
  await withDatabase(task, async (database) => {
    const lsn = await beginSnapshot(database, task)
    const ids = tables.map(({ id }) => id)
    const shapes = await readShapes(database, task, ids)
    for (const table of tables) {
      const shape = shapes.get(table.id)
      if (!firstCopiesOf(ledger).includes(table)) continue
      if (shape === undefined || shape.published === null)
        throw new Error(`${table.sqlName} left the publication during the snapshot`)
      if (!table.copy!.isBegun || canContinue(ledger, table, shape))
        await copyTable(database, task, ledger, { table, shape, lsn })
      else await ledger.commit(() => ledger.requestRecopy(table))
    }
  })
}

function isOrdered(shape: Shape): boolean {
  const types = shape.key.map((name) => sentColumnsOf(shape).find((column) => column.name === name)?.type)
  return types.length > 0 && types.every((type) => type && orderedTypes.test(type.name) && !type.members?.length)
}

/** If not, the table is compared with what its topic has so far. */
function canContinue(ledger: Ledger, table: FollowedTable, shape: Shape): boolean {
  const { gaps } = ledger.tableOf(table.parentId) ?? table
  const hasParts = table.parts !== undefined && table.parts.length < maxInterruptions
  return hasParts && gaps === undefined && `${table.key}` === `${shape.key}` && isOrdered(shape)
}

async function copyTable(
  database: Database,
  task: Task,
  ledger: Ledger,
  { table, shape, lsn }: { table: FollowedTable; shape: Shape; lsn: string },
): Promise<void> {
  const earlier = table.parts ?? []
  const order = isOrdered(shape) ? { lastKey: earlier.at(-1)?.lastKey } : undefined
  const [output, format] = [new Output(task, ledger), formatOf(database, task, table, shape)]
  await output.openTopic(table.topic)
  if (earlier.length > 0) task.log(`snapshot of ${table.sqlName}: continuing after the key (${order!.lastKey})`)
  const rows = await TableRows.open(database, task, shape, { order })
  const keyIndexes = shape.key.map((name) => sentColumnsOf(shape).findIndex((column) => column.name === name))
  const origin = { lsn: lsnOf(lsn), timeUs: Date.now() * 1000, transactionId: null }
  const partMs = table.copy!.isBlocking ? maxPartMs.blocking : maxPartMs.streaming
  let count = 0
  let last: Row | undefined
  const progress = setInterval(
    () => task.reportProgress(`snapshot of ${table.sqlName}: ${countText(count)} rows so far`),
    progressMs,
  )
  try {
    for (let hasMore: boolean | undefined; hasMore !== false;) {
      hasMore = await rows.more()
      await ledger.commit(async (tx) => {
        // A survey has found that the table was replaced, or has left the publication.
        if (ledger.tableOf(table.id) !== table || table.behind === undefined)
          throw new Error(`${table.sqlName} was altered during the snapshot`)
        if (!table.copy!.isBegun) ledger.setShape(table.id, shape)
        const [endMs, endCount] = [performance.now() + partMs, count + Number(task.settings['snapshot.part.rows'])]
        while (hasMore && count < endCount && performance.now() < endMs) {
          for (let row = rows.next(); row !== undefined; row = count < endCount ? rows.next() : undefined) {
            count++
            if (row !== oversizedRow) last = row
            const wait =
              row === oversizedRow
                ? output.skipOversized(table)
                : output.write(tx, format.recordsOf(undefined, row, origin), table)
            if (wait === undefined) continue
            await wait
            if (performance.now() >= endMs) break
          }
          hasMore = await rows.moreWithin(endMs - performance.now())
        }
        ledger.noteWritten(origin.lsn)
        Object.assign(table, { key: shape.key, fromLsn: lsn })
        table.copy = hasMore === false ? undefined : { ...table.copy, isBegun: true }
        const own = table.copy && order && last ? [{ lsn, lastKey: keyIndexes.map((index) => last![index]!) }] : []
        table.parts = earlier.length + own.length > 0 ? [...earlier, ...own] : undefined
        if (table.copy === undefined) ledger.release(table)
      })
    }
  } finally {
    clearInterval(progress)
    task.reportProgress(undefined)
  }
  task.log(`snapshot of ${table.sqlName}: done, ${countText(count)} ${count === 1 ? 'row' : 'rows'}`)
}
