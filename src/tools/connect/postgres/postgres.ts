/**
 * The connector `postgres`: its settings, and what can be done with it while it doesn't run.
 * Runs on: main. Touches: the database, the connector's position.
 */
import { type ConnectorClass, failure, type Offset, type Retention, type Task } from '../connector.js'
import { checkTopic, countUpTo, durationUpTo, matching, oneOf, type SettingRows } from '../settings.js'
import { prefixOf } from './catalog.js'
import { checkDatabaseUrl, withDatabase } from './database.js'
import { protect } from './inspection.js'
import { gapsOf } from './ledger.js'
import { lsnOf } from './pgoutput.js'
import { isCopying, type Position, withPosition } from './position.js'
import { runSession } from './session.js'
import { dropSlot, findSlot, primaryOf, slotNameOf } from './slot.js'

const plainName = matching(/^[a-z\d_]{1,63}$/, 'up to 63 small letters, digits and "_"')

const rows: SettingRows = {
  'database.url': {
    description: 'The database. For TLS, add ?sslmode=verify-full.',
    kind: 'url',
    check: checkDatabaseUrl,
  },
  'database.ca': {
    description: 'The certificates to trust. Default: those of Node.js.',
    defaultValue: '',
    check: matching(/-----BEGIN CERT/, 'the text of a PEM file'),
  },
  tables: { description: 'The tables to follow, named as in SQL and without patterns.', defaultValue: '' },
  'topic.prefix': {
    description: "The prefix of the tables' topics. Default: NAME.",
    defaultValue: '',
    check: checkTopic,
  },
  'topic.partitions': { description: 'The partitions of a new topic.', defaultValue: '1', check: countUpTo(1000) },
  'outbox.table': { description: 'The table whose inserts are events.', defaultValue: '' },
  'outbox.messages': {
    description: 'The prefix of logical messages that are events.',
    defaultValue: '',
    check: plainName,
  },
  'outbox.topic.prefix': {
    description: "The prefix of the events' topics.",
    defaultValue: 'outbox.event',
    check: checkTopic,
  },
  'snapshot.mode': {
    description: 'Whether existing rows are copied.',
    defaultValue: 'initial',
    check: oneOf('initial', 'no_data'),
  },
  'snapshot.timeout': {
    description: 'How long a copy may wait for its next row.',
    defaultValue: '1h',
    check: durationUpTo('7d'),
  },
  'snapshot.part.rows': {
    description: 'How many rows a snapshot commits at a time.',
    defaultValue: '100000',
    check: countUpTo(10_000_000),
  },
  'value.encoding': {
    description: "With debezium, values have Debezium's default forms. Default: the last one used, or else exact.",
    defaultValue: '',
    check: oneOf('exact', 'debezium'),
  },
  'decimal.handling.mode': {
    description: 'The form of numeric and money. Default: string, or precise with value.encoding: debezium.',
    defaultValue: '',
    check: oneOf('precise', 'string', 'double'),
  },
  'replica.identity': {
    description: 'With keep, no table is altered, and large values that an update lacks are read from the table.',
    defaultValue: 'full',
    check: oneOf('full', 'keep'),
  },
  'recopy.mode': {
    description: 'With manual, a gap or a lost slot waits for streambus connect recopy.',
    defaultValue: 'auto',
    check: oneOf('auto', 'manual'),
  },
  'skipped.operations': {
    description: 'With none, TRUNCATE sends one record with op "t". In a compacted topic, it is a gap instead.',
    defaultValue: 't',
    check: oneOf('t', 'none'),
  },
  'removed.rows': {
    description: 'With keep, rows that TRUNCATE or a dropped partition removes stay in the topic.',
    defaultValue: 'gap',
    check: oneOf('gap', 'keep'),
  },
  'errors.tolerance': {
    description: 'With all, a record that is too large for its topic is a gap, and not a failure.',
    defaultValue: 'none',
    check: oneOf('none', 'all'),
  },
  'slot.name': {
    description: 'The replication slot, unique on the server. Default: streambus_NAME.',
    defaultValue: '',
    check: plainName,
  },
  'publication.name': {
    description:
      "Default: the slot's name. If you create it and set REPLICA IDENTITY FULL, the user needn't own the tables.",
    defaultValue: '',
    check: plainName,
  },
}

export const postgres: ConnectorClass = {
  type: 'source',
  rows,
  conflict: (settings) =>
    settings['tables'] || settings['outbox.table'] || settings['outbox.messages']
      ? undefined
      : ['tables', 'is missing; set it, outbox.table or outbox.messages'],
  run: runSession,
  retained,
  gaps: async ({ store, name, settings }) => gapsOf(await store.position<Position>(name), settings),
  protect: (task) =>
    withDatabase(task, async (database) => {
      const position = await task.store.position<Position>(task.name)
      if (position?.source === (await primaryOf(database)).source) await protect(database, task, position.tables)
    }),
  topics,
  offsets,
  alterOffsets,
  reset,
}

async function retained(task: Task): Promise<Retention> {
  const slot = await withDatabase(task, (database) => findSlot(database, slotNameOf(task)))
  if (!slot?.isLost) return { retainedBytes: slot?.retainedBytes ?? undefined }
  return { loss: `PostgreSQL has given up the slot ${slotNameOf(task)}, so the changes since then are lost` }
}

function reset(task: Task): Promise<void> {
  const { store, name } = task
  return withPosition(task, async (producer, position) => {
    await withDatabase(task, (database) => dropSlot(database, task, position)).catch((error: unknown) => {
      // A connector that never reached its database has nothing there.
      if (position !== undefined) throw error
    })
    await producer.transaction((tx) => {
      for (const { id } of position?.tables ?? []) tx.write(store.positionRecord(`${name}/${id}`, null))
      tx.write(store.positionRecord(name, null))
    })
  })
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
  await withPosition(task, async (producer, position) => {
    const isLsn = typeof lsn === 'string' && /^[\dA-F]{1,8}\/[\dA-F]{1,8}$/i.test(lsn)
    const isCount = typeof changes === 'number' && Number.isSafeInteger(changes) && changes >= 0
    if (position === undefined || given.length > 1 || partition['slot'] !== position.slot || !isLsn || !isCount) {
      throw failure(`${JSON.stringify(given)} is not an offset of ${task.name}`, 'Use the form that GET returns.')
    }
    const slot = await withDatabase(task, (database) => findSlot(database, position.slot))
    if (slot?.lsn && lsnOf(lsn) < lsnOf(slot.lsn))
      throw failure(`the slot has passed ${lsn}`, `Use ${slot.lsn} or later.`)
    if (isCopying(position))
      throw failure(`${task.name} is copying a table`, 'Resume it until the copy is done, or delete its offsets.')
    const moved: Position = { ...position, lsn, changes }
    await producer.transaction((tx) => tx.write(task.store.positionRecord(task.name, moved)))
  })
}
