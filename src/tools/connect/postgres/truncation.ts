/**
 * Sends a deletion for each row that a truncated table has in its topic, while the stream waits at the TRUNCATE.
 * Runs on: main. Touches: that topic, a temporary file.
 *
 * The cursor passes the TRUNCATE only afterwards. After a kill, the stream meets it again and deletes what is left.
 */
import { AssertionError } from '#core/base/errors/assert.js'
import { countText } from '#core/base/text/quantities.js'
import { isTransient, reasonOf, type Task } from '../connector.js'
import { Comparison } from './comparison.js'
import type { Database } from './database.js'
import { dangerOf } from './healing.js'
import type { Ledger } from './ledger.js'
import { Output } from './output.js'
import type { Begin, Relation } from './pgoutput.js'
import { familyOf, type FollowedTable, healsItself } from './position.js'
import { sendDifferences } from './recopy.js'
import { formatOf } from './table-rows.js'

export interface Truncation {
  readonly table: FollowedTable
  readonly relation: Relation
  readonly begin: Begin
  readonly lsn: bigint
}

/** A parent and its children share a topic, but can be truncated separately. */
export function canEmptyTopic({ settings }: Task, ledger: Ledger, table: FollowedTable): boolean {
  if (!healsItself(settings, table) || settings['skipped.operations'] === 'none') return false
  const isAlone = table.parentId === undefined && familyOf(ledger.position, table).length === 1
  return isAlone && ledger.shapes.has(table.id)
}

/** All earlier changes must be committed. Resolves to false if rows may be left in the topic. */
export async function emptyTopic(
  task: Task,
  ledger: Ledger,
  database: Database,
  { table, relation, begin, lsn }: Truncation,
): Promise<boolean> {
  if ((await dangerOf(task, table)) !== undefined || !canEmptyTopic(task, ledger, table)) return false
  const shape = ledger.shapes.get(table.id)!
  const comparison = new Comparison(task, [{ table, shape }])
  try {
    comparison.assumeEmpty(formatOf(database, task, table, shape), relation.columns)
    await comparison.readTopic({})
    // A new child may have been copied into the topic meanwhile.
    if (!canEmptyTopic(task, ledger, table)) return false
    const { deletedCount } = await sendDifferences(ledger, new Output(task, ledger), {
      root: table,
      origin: { ...begin, lsn },
      writtenLsn: begin.lsn + 1n,
      differences: comparison.differences(),
    })
    const rows = `${countText(deletedCount)} ${deletedCount === 1 ? 'row' : 'rows'}`
    task.log(`${table.sqlName} was truncated: deleted ${rows} from ${table.topic}`)
    return true
  } catch (error) {
    if (task.signal.aborted || isTransient(error) || error instanceof AssertionError) throw error
    // A lasting failure, such as a full TMPDIR, must not stop the stream.
    task.log(`warning: the deletions for the TRUNCATE of ${table.sqlName} have failed: ${reasonOf(error)}`)
    return false
  } finally {
    await comparison.close()
  }
}
