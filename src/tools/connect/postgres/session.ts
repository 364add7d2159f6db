/**
 * One run of a connector: it checks the slot, and then streams, copies and surveys side by side.
 * Runs on: main. Touches: the database, the connector's position.
 */
import type { Producer } from '#src/client/index.js'
import { failure, reasonOf, type Repair, type Task } from '../connector.js'
import { keepStreaming } from './change-stream.js'
import {
  checkContinuity,
  followFork,
  isRenewable,
  moveTo,
  readTimelines,
  type Source,
  startOver,
} from './continuity.js'
import { type Database, pinToOneServer, select, withDatabase, withReplication } from './database.js'
import { keepHealing } from './healing.js'
import { inspect } from './inspection.js'
import { Ledger } from './ledger.js'
import { findMissingLimit, missingLimitError, setLimit } from './log-limit.js'
import { ensureTopic } from './output.js'
import { type Position, settingsAt, withPosition } from './position.js'
import { recopy, recopiesOf } from './recopy.js'
import { createSlot, endEarlierReader, findSlot, primaryOf, slotNameOf } from './slot.js'
import { firstCopiesOf, takeSnapshot } from './snapshot.js'
import { keepSurveying, survey } from './survey.js'
import { refuseMixing } from './topics.js'
import { findWanted } from './wanted-tables.js'

export async function runSession(given: Task): Promise<void> {
  const ending = new AbortController()
  const task = { ...given, signal: AbortSignal.any([given.signal, ending.signal]) }
  pinToOneServer(task)
  await withDatabase(task, (database) =>
    withPosition(task, async (producer, stored) => {
      task.settings = settingsAt(task.settings, stored)
      const ledger = await begin(database, task, producer, stored)
      task.report()
      const loops = [
        keepStreaming(task, ledger),
        keepCopying(task, ledger),
        keepSurveying(database, task, ledger),
        keepHealing(task, ledger),
      ]
      try {
        await Promise.race(loops)
      } finally {
        ending.abort()
        await Promise.allSettled(loops)
      }
    }),
  )
}

async function keepCopying(task: Task, ledger: Ledger): Promise<never> {
  for (;;) {
    await ledger.until(() => firstCopiesOf(ledger).length + recopiesOf(ledger).length > 0)
    const [tables, [root]] = [firstCopiesOf(ledger), recopiesOf(ledger)]
    if (tables.length > 0) await takeSnapshot(task, ledger, tables)
    else if (root !== undefined) await recopy(task, ledger, root)
  }
}

async function begin(
  database: Database,
  task: Task,
  producer: Producer,
  stored: Position | undefined,
): Promise<Ledger> {
  const source = await findSource(database, task)
  const { server } = source
  for (const { facts } of await findWanted(database, task, stored?.tables ?? []))
    if (!facts.isOutbox && facts.parentId === undefined) await ensureTopic(task, facts.topic)
  const repairs = task.repairs.filter(({ number }) => stored !== undefined && number > (stored.repair ?? 0))
  const isContinued =
    stored !== undefined && !repairs.some(({ hasNewSlot }) => hasNewSlot) && !isRenewable(task, stored, source)
  const continuation = isContinued ? await checkContinuity(database, task, stored, source) : undefined
  const lsn = isContinued ? await keepSlot(task, source) : await takeSlot(database, task, source, stored)
  const position = stored ?? { version: 1, source: '', slot: '', lsn, changes: 0, tables: [] }
  const ledger = await Ledger.open(task, producer, position, server)
  // All this is stored only with the first survey, which must allow for an upgrade.
  if (continuation?.forkLsn !== undefined) followFork(task, ledger, continuation.forkLsn)
  if (continuation?.isUpgraded) task.log(`PostgreSQL was upgraded to version ${server.major}`)
  if (stored !== undefined && (continuation?.isUpgraded ?? true)) moveTo(ledger, lsn)
  for (const repair of repairs) beginRepair(ledger, repair)
  const hasPlaceholders = stored !== undefined && stored.encoding === undefined
  position.encoding = task.settings['value.encoding'] || 'exact'
  if (stored !== undefined && !isContinued) startOver(task, ledger)
  position.repair = Math.max(position.repair ?? 0, ...task.repairs.map(({ number }) => number))
  Object.assign(position, { source: server.source, slot: slotNameOf(task), major: server.major })
  position.timeline = source.timelines.at(-1)!
  // A release that didn't note this may have written anything before its position.
  position.writtenLsn ??= position.lsn
  await survey(database, task, ledger, { isUpgraded: continuation?.isUpgraded ?? false, hasPlaceholders })
  await ledger.commit(() => {})
  const limit = stored && (await findMissingLimit(database, task))
  const unset = limit && (await setLimit(database, task, limit))
  if (unset !== undefined) task.log(`warning: ${reasonOf(missingLimitError(unset))}`)
  return ledger
}

async function findSource(database: Database, task: Task): Promise<Source> {
  const server = await primaryOf(database)
  if (server.major < 14) throw failure(`PostgreSQL has version ${server.major}`, 'Use 14 or later.')
  if (server.walLevel !== 'logical')
    throw failure(
      `wal_level is ${server.walLevel}`,
      'Run ALTER SYSTEM SET wal_level = logical, and restart PostgreSQL. Then restart the connector.',
    )
  await endEarlierReader(database, slotNameOf(task))
  return { server, slot: await findSlot(database, slotNameOf(task)), timelines: await readTimelines(task) }
}

async function keepSlot(task: Task, { server, slot }: Source): Promise<string> {
  const name = slotNameOf(task)
  // The slot is ours, and its last reader may still be ending.
  if (slot!.readerPid) throw new Error(`process ${slot!.readerPid} of PostgreSQL is reading the slot ${name}`)
  if (server.major >= 17 && !slot!.isFailover)
    await withReplication(task, (replication) => replication.query(`ALTER_REPLICATION_SLOT "${name}" (FAILOVER true)`))
  return slot!.lsn!
}

/** Publishes the tables, and returns where the slot begins. One that `stored` has read is replaced. */
async function takeSlot(database: Database, task: Task, source: Source, stored: Position | undefined): Promise<string> {
  const [name, { server, slot }] = [slotNameOf(task), source]
  if (slot !== undefined && (!slot.isSuitable || (slot.isLost && stored === undefined)))
    throw failure(`the slot ${name} exists, and can't be used for this database`, 'Drop it, or set slot.name.')
  if (slot?.readerPid) {
    const what = `process ${slot.readerPid} of PostgreSQL is reading the slot ${name}`
    throw failure(what, 'Stop the program that it serves, or set slot.name.')
  }
  const limit = stored === undefined ? await findMissingLimit(database, task) : undefined
  if (limit?.obstacle !== undefined) throw missingLimitError(limit)
  // The publication must be older than the slot, which looks it up as of each change.
  const { tables } = await inspect(database, task, stored?.tables ?? [])
  await database.query('COMMIT')
  await refuseMixing(database, task, tables)
  const unset = limit && (await setLimit(database, task, limit))
  if (unset !== undefined) throw missingLimitError(unset)
  if (slot !== undefined && stored === undefined) {
    task.log(`warning: the slot ${name} exists already, and this connector takes it over`)
    return keepSlot(task, source)
  }
  if (slot !== undefined) await select(database, 'SELECT pg_drop_replication_slot($1)', name)
  await createSlot(database, task, server)
  return (await findSlot(database, name))!.lsn!
}

function beginRepair(ledger: Ledger, { action, tables }: Repair): void {
  const { position } = ledger
  if (action === 'accept' && tables.length === 0) position.gaps = undefined
  for (const root of position.tables) {
    if (root.parentId !== undefined || (tables.length > 0 && !tables.includes(root.sqlName))) continue
    if (action === 'accept') root.gaps = undefined
    else if (!root.isOutbox) ledger.requestRecopy(root)
  }
}
