/**
 * The connector `postgres`: its settings, and the order of its steps: slot, snapshot, stream.
 * Runs on: main. Touches: the database, the connector's position.
 */
import type { Producer } from '#src/client/index.js'
import { type ConnectorClass, failure, type Offset, type Task } from '../connector.js'
import { checkTopic, countUpTo, durationUpTo, matching, oneOf, type SettingRows } from '../settings.js'
import { checkTables, findTables, getsSnapshot, keyOf, prefixOf, type Table, topicOf } from './catalog.js'
import { ChangeStream } from './change-stream.js'
import { checkDatabaseUrl, type Database, withDatabase, withReplication } from './database.js'
import { Output } from './output.js'
import { lsnOf } from './pgoutput.js'
import { type Position, storePosition, usualTimeoutMs, withPosition } from './position.js'
import { dropSlot, findSlot, prepareSlot, slotNameOf } from './slot.js'
import { newTablesOf, takeSnapshot } from './snapshot.js'

const plainName = matching(/^[a-z\d_]{1,63}$/, 'up to 63 small letters, digits and "_"')

const rows: SettingRows = {
  'database.url': { description: 'postgres://USER:PASSWORD@HOST:PORT/DATABASE', kind: 'url', check: checkDatabaseUrl },
  'database.ca': {
    description: 'The certificates to trust.',
    defaultValue: '',
    check: matching(/-----BEGIN CERT/, 'the text of a PEM file'),
  },
  tables: { description: 'The tables to follow, named as in SQL.', defaultValue: '' },
  'topic.prefix': { description: "Begins the tables' topics. Default: NAME.", defaultValue: '', check: checkTopic },
  'topic.partitions': { description: 'The partitions of a new topic.', defaultValue: '1', check: countUpTo(1000) },
  'outbox.table': { description: 'The table whose inserts are events.', defaultValue: '' },
  'outbox.messages': {
    description: 'The prefix of logical messages that are events.',
    defaultValue: '',
    check: plainName,
  },
  'outbox.topic.prefix': {
    description: 'Begins the topics of events.',
    defaultValue: 'outbox.event',
    check: checkTopic,
  },
  'snapshot.mode': {
    description: 'Whether existing rows are copied.',
    defaultValue: 'initial',
    check: oneOf('initial', 'no_data'),
  },
  'snapshot.timeout': {
    description: 'How long copying one table may take.',
    defaultValue: '1h',
    check: durationUpTo('7d'),
  },
  'decimal.handling.mode': {
    description: 'The form of numeric and money.',
    defaultValue: 'precise',
    check: oneOf('precise', 'string', 'double'),
  },
  'skipped.operations': {
    description: 'With none, TRUNCATE gives a record.',
    defaultValue: 't',
    check: oneOf('t', 'none'),
  },
  'slot.name': { description: 'The replication slot. Default: streambus_NAME.', defaultValue: '', check: plainName },
  'publication.name': { description: "The publication. Default: the slot's name.", defaultValue: '', check: plainName },
}

export const postgres: ConnectorClass = {
  type: 'source',
  rows,
  conflict: (settings) =>
    settings['tables'] || settings['outbox.table'] || settings['outbox.messages']
      ? undefined
      : ['tables', 'is missing; set it, outbox.table or outbox.messages'],
  run: (task) => withDatabase(task, (database) => run(database, task)),
  async retained(task) {
    const slot = await withDatabase(task, (database) => findSlot(database, slotNameOf(task)))
    if (!slot?.isLost) return { retainedBytes: slot?.retainedBytes ?? undefined }
    return { loss: `PostgreSQL has given up the slot ${slotNameOf(task)}, so the connector can't continue` }
  },
  topics,
  offsets,
  alterOffsets,
  reset: (task) =>
    withPosition(task, usualTimeoutMs, async (producer, position) => {
      await withDatabase(task, (database) => dropSlot(database, task, position)).catch((error: unknown) => {
        // A connector that never reached its database has nothing there.
        if (position !== undefined) throw error
      })
      await storePosition(task, producer, null)
    }),
}

async function run(database: Database, task: Task): Promise<void> {
  const tables = await findTables(database, task)
  await checkTables(database, task, tables)
  const position = await withPosition(task, usualTimeoutMs, (producer, stored) =>
    prepare(database, task, tables, producer, stored),
  )
  task.report()
  if (newTablesOf(tables, position).length > 0) await takeSnapshot(task, tables)
  await withPosition(task, usualTimeoutMs, async (producer, start) => {
    if (start === undefined || newTablesOf(tables, start).length > 0)
      throw new Error('another worker has changed the position')
    task.log(`following changes from ${start.lsn}`)
    await withReplication(task, (replication) =>
      new ChangeStream({ task, database, replication, producer, tables, start }).run(),
    )
  })
}

async function prepare(
  database: Database,
  task: Task,
  tables: readonly Table[],
  producer: Producer,
  stored: Position | undefined,
): Promise<Position> {
  const output = new Output(task)
  for (const table of tables) if (!table.isOutbox) await output.createTopic(topicOf(task, table))
  const start = await prepareSlot(database, task, tables, stored)
  const followed = start.tables.flatMap((known) => {
    const table = tables.find(({ id }) => id === known.id)
    if (table === undefined) task.log(`no longer following the table that was ${known.sqlName}`)
    return table === undefined ? [] : [{ ...known, sqlName: table.sqlName }]
  })
  for (const { id, sqlName } of newTablesOf(tables, start).filter((table) => !getsSnapshot(task, table))) {
    if (start.tables.some((known) => known.sqlName === sqlName)) {
      task.log(
        `warning: ${sqlName} was recreated and gets no snapshot, so rows from before it was published are missing`,
      )
    }
    followed.push({ id, sqlName, key: await keyOf(database, id), fromLsn: start.lsn })
  }
  const position = { ...start, tables: followed }
  await storePosition(task, producer, position)
  return position
}

async function topics(task: Task): Promise<string[]> {
  const { settings, store } = task
  const hasOutbox = settings['outbox.table'] || settings['outbox.messages']
  const prefixes = [settings['tables'] && prefixOf(task), hasOutbox && settings['outbox.topic.prefix']].filter(Boolean)
  const names = (await store.client.admin().listTopics()).map(({ name }) => name)
  return names.filter((name) => prefixes.some((prefix) => name.startsWith(`${prefix}.`)))
}

async function offsets({ store, name }: Task): Promise<Offset[]> {
  const position = await store.position<Position>(name)
  return position === undefined
    ? []
    : [{ partition: { slot: position.slot }, offset: { lsn: position.lsn, changes: position.changes } }]
}

async function alterOffsets(task: Task, given: readonly Offset[]): Promise<void> {
  const {
    partition,
    offset: { lsn, changes = 0 },
  } = given[0]!
  await withPosition(task, usualTimeoutMs, async (producer, position) => {
    const isLsn = typeof lsn === 'string' && /^[\dA-F]{1,8}\/[\dA-F]{1,8}$/i.test(lsn)
    const isCount = typeof changes === 'number' && Number.isSafeInteger(changes) && changes >= 0
    if (position === undefined || given.length > 1 || partition['slot'] !== position.slot || !isLsn || !isCount) {
      throw failure(`${JSON.stringify(given)} is not an offset of ${task.name}`, 'Use the form that GET returns.')
    }
    const slot = await withDatabase(task, (database) => findSlot(database, position.slot))
    if (slot?.lsn && lsnOf(lsn) < lsnOf(slot.lsn))
      throw failure(`the slot has passed ${lsn}`, `Use ${slot.lsn} or later.`)
    await storePosition(task, producer, { ...position, lsn, changes })
  })
}
