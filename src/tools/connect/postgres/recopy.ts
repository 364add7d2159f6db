/**
 * Brings a topic in line with its table, while the other tables stream. It sends only what differs, with the topic's
 * row as `before`, so that readers who add rows up count nothing twice.
 * Runs on: main. Touches: that table and topic.
 *
 * The table's changes stop at the snapshot, so the topic shows the same moment. They catch up afterwards.
 */
import { AssertionError } from '#core/base/errors/assert.js'
import { countText } from '#core/base/text/quantities.js'
import { reasonOf, type Task } from '../connector.js'
import { Comparison, type Difference, type Member } from './comparison.js'
import { withDatabase } from './database.js'
import { flawsOf } from './flaws.js'
import { postponeHealing } from './healing.js'
import type { Ledger } from './ledger.js'
import { Output } from './output.js'
import { lsnOf } from './pgoutput.js'
import { familyOf, type FollowedTable } from './position.js'
import { readShapes } from './shape.js'
import { standingGapsOf } from './survey.js'
import type { Origin } from './table-format.js'
import { beginSnapshot } from './table-rows.js'

const maxPartLength = 4 << 20
const progressMs = 5000

export function recopiesOf(ledger: Ledger): FollowedTable[] {
  return ledger.position.tables.filter(({ id, recopy }) => recopy !== undefined && ledger.shapes.has(id))
}

export async function recopy(task: Task, ledger: Ledger, root: FollowedTable): Promise<void> {
  const family = familyOf(ledger.position, root)
  const [request, startedMs] = [root.recopy!, performance.now()]
  const { partitions, sinceMs } = root.copy === undefined ? request : { partitions: undefined, sinceMs: undefined }
  const what = `${partitions === undefined ? 'copy of' : 'copy of new partitions of'} ${root.sqlName}`
  task.log(`${what}: comparing with ${root.topic}`)
  await ledger.commit(() => {
    for (const table of family) ledger.hold(table, 0n)
    if (partitions === undefined) ledger.beginHealing(root)
  })
  let comparison: Comparison | undefined
  const progress = setInterval(() => task.reportProgress(`${what}: ${progressText(comparison)}`), progressMs)
  try {
    const [lsn, members] = await withDatabase(task, async (database) => {
      const lsn = await beginSnapshot(database, task)
      const ids = family.map(({ id }) => id)
      const shapes = await readShapes(database, task, ids)
      if (!shapes.has(root.id)) throw new Error(`${root.sqlName} was dropped during its copy`)
      const members = family.flatMap((table) => (shapes.has(table.id) ? { table, shape: shapes.get(table.id)! } : []))
      await ledger.commit(() => {
        for (const table of family) ledger.hold(table, lsnOf(lsn))
        if (partitions === undefined) rebase(ledger, members)
      })
      comparison = new Comparison(task, members)
      await comparison.readTables(database, partitions)
      return [lsn, members] as const
    })
    const isReady = (table: FollowedTable): boolean =>
      table.copy !== undefined || ledger.tableOf(table.id) !== table || lsnOf(ledger.cursorOf(table).lsn) >= lsnOf(lsn)
    await ledger.until(() => family.every(isReady))
    const output = new Output(task, ledger)
    await output.openTopic(root.topic)
    if (partitions === undefined || comparison!.rowCount > 0) await comparison!.readTopic({ sinceMs })
    const isWanted = ({ inTable, isMinor }: Difference): boolean =>
      partitions === undefined || (inTable !== undefined && !isMinor)
    const origin = { lsn: lsnOf(lsn), timeUs: Date.now() * 1000, transactionId: null }
    const sending = { root, origin, writtenLsn: origin.lsn, isWanted, differences: comparison!.differences() }
    const { count, deletedCount } = await sendDifferences(ledger, output, sending)
    await ledger.commit(() => {
      if (root.recopy?.id === request.id) root.recopy = undefined
      for (const table of family) ledger.release(table)
      Object.assign(root, { fromLsn: lsn, recopiedCount: count })
      if (partitions === undefined) finish(ledger, members, lsn)
      if (comparison!.oversizedCount > 0) output.skipOversized(root)
      if (partitions === undefined) postponeHealing(root, performance.now() - startedMs)
    })
    const early = partitions?.filter((id) => ledger.earlyPartitions.delete(id)) ?? []
    if (early.length > 0 && count > 0) {
      task.log(
        `warning: a partition of ${root.sqlName} changed between its ATTACH and its copy. The topic is right by key, ` +
          'but a reader that adds rows up may have subtracted an old row that it never got',
      )
    }
    task.log(`${what}: done, ${countText(count)} of ${countText(comparison!.rowCount + deletedCount)} rows differed`)
  } catch (error) {
    if (!root.recopy?.isAutomatic || error instanceof AssertionError) throw error
    // Nobody has asked for this copy, so its failure must not stop the stream.
    await ledger.commit(() => {
      if (root.recopy?.id === request.id) root.recopy = undefined
      for (const table of family) ledger.release(table)
      ledger.abandonHealing(root)
      postponeHealing(root, performance.now() - startedMs)
    })
    task.log(`warning: the ${what} has failed, and is repeated later: ${reasonOf(error)}`)
  } finally {
    clearInterval(progress)
    task.reportProgress(undefined)
    await comparison?.close()
  }
}

function progressText(comparison: Comparison | undefined): string {
  if (comparison === undefined) return 'waiting for open transactions'
  const { step, done, total } = comparison.progress
  return `${countText(done)}${total === undefined ? '' : ` of ${countText(total)}`} rows of the ${step} so far`
}

/** Later surveys compare with the snapshot's shapes. What is wrong with those stays a gap. */
function rebase(ledger: Ledger, members: readonly Member[]): void {
  for (const { table, shape } of members) {
    if (ledger.tableOf(table.id) !== table) continue
    ledger.setShape(table.id, shape)
    table.sightings = table.firstRows = undefined
    for (const gap of standingGapsOf(shape, flawsOf(table, shape, members[0]!.shape))) ledger.addGap(table, gap)
  }
}

function finish(ledger: Ledger, members: readonly Member[], fromLsn: string): void {
  for (const { table, shape } of members)
    Object.assign(table, { key: shape.key, fromLsn, copy: undefined, parts: undefined, isManual: undefined })
  ledger.noteWritten(lsnOf(fromLsn))
  ledger.endHealing(members[0]!.table)
}

interface Sending {
  readonly root: FollowedTable
  readonly origin: Origin
  /** See Position.writtenLsn. */
  readonly writtenLsn: bigint
  readonly differences: AsyncIterable<Difference>
  isWanted?(difference: Difference): boolean
}

/** Commits the corrections in parts. `deletedCount` counts the rows that only the topic had. */
export async function sendDifferences(
  ledger: Ledger,
  output: Output,
  { root, origin, writtenLsn, differences, isWanted = () => true }: Sending,
): Promise<{ count: number; deletedCount: number }> {
  let [count, deletedCount, length] = [0, 0, 0]
  const part: Difference[] = []
  const commit = (): Promise<void> =>
    ledger.commit(async (tx) => {
      if (ledger.tableOf(root.id) !== root) throw new Error(`${root.sqlName} was replaced during its copy`)
      for (const { format, key, inTopic, inTable } of part.splice(0))
        await output.write(tx, format.correctionOf(key, inTopic ?? null, inTable ?? null, origin), root)
      ledger.noteWritten(writtenLsn)
    })
  for await (const difference of differences) {
    if (!isWanted(difference)) continue
    count++
    if (difference.inTable === undefined) deletedCount++
    part.push(difference)
    length += (difference.inTable?.length ?? 0) + (difference.inTopic?.length ?? 0) + 300
    if (length < maxPartLength) continue
    length = 0
    await commit()
  }
  await commit()
  return { count, deletedCount }
}
