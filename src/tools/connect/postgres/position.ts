/**
 * How far a connector has read, and the producer that stores this together with the records.
 * Runs on: main. Touches: the connector's transactional id.
 */
import type { Producer } from '#src/client/index.js'
import type { Gap, Task } from '../connector.js'
import type { Settings } from '../settings.js'
import { lsnOf } from './pgoutput.js'
import type { Layout } from './shape.js'

/** A place in the order of commits. */
export interface Cursor {
  /** Every transaction whose commit record begins before this is stored. */
  lsn: string
  /** How many changes are stored of the transaction whose commit record begins at `lsn`. */
  changes: number
}

export interface Position extends Cursor {
  /** The lowest that is safe; see versionOf. */
  version: 1 | 2 | 3
  /** The setting value.encoding. Releases before 0.27 stored none, and wrote Debezium's. */
  encoding?: string
  /** The server's system identifier, and the database's name. */
  source: string
  slot: string
  /** The server's major version. Releases before 0.20 stored neither this nor the next two. */
  major?: number
  timeline?: { readonly id: number; readonly fromLsn: string }
  /** The records reflect nothing of the log from here on. */
  writtenLsn?: string
  /** The number of the last repair that was begun. */
  repair?: number
  /** Gaps of the logical messages, which have no table. */
  gaps?: TableGap[] | undefined
  tables: FollowedTable[]
}

export interface TableGap extends Pick<Gap, 'reason' | 'fix'> {
  /** Nothing is missing once the cause is gone, so the gap ends by itself. */
  readonly isPassing?: true | undefined
  /** The copy in progress covers it. */
  isHealing?: true | undefined
}

/** A table of the configuration, or a child by inheritance, whose records go to its parent's topic. */
export interface FollowedTable {
  readonly id: number
  /** With its schema, and quoted for SQL. A child keeps its first name, which is part of its keys. */
  sqlName: string
  /** As the configuration names it. Releases before 0.20 stored neither this nor the next three. */
  given: string
  schema: string
  name: string
  topic: string
  isOutbox?: boolean
  parentId?: number
  isDropped?: true | undefined
  /** Releases before 0.27 stored neither this nor the next three. A child has none of them. */
  topicId?: string
  /** The topic has the default retention, and the worker can't change it. */
  isExpiring?: true | undefined
  /** A recopy could repeat expired rows, or delete those of another writer, so only a person starts the next one. */
  isManual?: true | undefined
  /** How many recopies in a row have left a gap, and when the connector may start the next. */
  healing?: { readonly failureCount: number; readonly dueMs: number }
  /** As of the last copy. */
  key: readonly string[]
  /** The table's snapshot holds the transactions before this. */
  fromLsn: string
  /** The table's own cursor, from the start of a copy until its changes have caught up with the others'. */
  behind?: Cursor | undefined
  /** The first copy, until it is complete. */
  copy?: FirstCopy | undefined
  /** Each snapshot but the last of a first copy that was interrupted, and the last key that it covers. */
  parts?: CopiedPart[] | undefined
  /** A comparison with the topic that is due. A child's is its parent's. */
  recopy?: Recopy | undefined
  /** How many rows differed at the last one. */
  recopiedCount?: number
  /** A child's are its parent's. */
  gaps?: TableGap[] | undefined
  /** What the stream has met that the table's shape doesn't explain, until the next survey judges it. */
  sightings?: Sighting[] | undefined
  /** By a hash of the key; see new-partitions.ts. */
  firstRows?: Readonly<Record<string, FirstRow>> | undefined
}

/** A new partition's first row: the gap if it is lost, and whether the table lacked it shortly before `lsn`. */
export interface FirstRow {
  readonly reason: string
  readonly transactionId: number
  readonly isMissing: boolean
  readonly lsn: string
}

export interface FirstCopy {
  /** No change of any table is sent before it is complete. */
  readonly isBlocking?: boolean
  isBegun?: true
}

export interface CopiedPart {
  readonly lsn: string
  /** In PostgreSQL's text. */
  lastKey: readonly string[]
}

export interface Recopy {
  /** Distinguishes a request from one that came while the copy ran. */
  readonly id: string
  /** Only these partitions are compared, with the records since `sinceMs`. */
  readonly partitions?: readonly number[]
  readonly sinceMs?: number
  /** The connector has asked for it, and gives it up if it fails. */
  readonly isAutomatic?: true
}

export type Sighting =
  /** A new partition, and the transaction of its first change. */
  { readonly partitionId: number; readonly name: string; readonly transactionId: number } | { readonly layout: Layout }

/** A release that knows only 2 would write another encoding, and one that knows only 1 would skip a copy's rows. */
export function versionOf(position: Position): Position['version'] {
  return position.encoding === 'exact' ? 3 : isCopying(position) ? 2 : 1
}

export function isCopying({ tables }: Position): boolean {
  return tables.some(({ copy, behind }) => copy ?? behind)
}

/** A connector keeps the encoding of its earlier records, unless its configuration names one. */
export function settingsAt(settings: Settings, position: Position | undefined): Settings {
  if (position === undefined || settings['value.encoding']) return settings
  return { ...settings, 'value.encoding': position.encoding ?? 'debezium' }
}

/** A recopy would send the rows that `no_data` leaves out, and delete those that `keep` keeps. */
export function healsItself(settings: Settings, { isOutbox, isManual }: FollowedTable): boolean {
  const isMirror = settings['snapshot.mode'] === 'initial' && settings['removed.rows'] === 'gap'
  return isMirror && settings['recopy.mode'] === 'auto' && !isOutbox && !isManual
}

export function isBefore(one: Cursor, other: Cursor): boolean {
  return one.lsn === other.lsn ? one.changes < other.changes : lsnOf(one.lsn) < lsnOf(other.lsn)
}

/** The slot must keep the log from here on. */
export function lowestOf(position: Position): Cursor {
  return position.tables.reduce<Cursor>((low, { behind }) => (behind && isBefore(behind, low) ? behind : low), position)
}

/** The table and its children. */
export function familyOf({ tables }: Position, root: FollowedTable): FollowedTable[] {
  return tables.filter((table) => table === root || table.parentId === root.id)
}

/** Fences earlier owners, and only then reads the position, so that none of them can move it afterwards. */
export async function withPosition<Result>(
  { store, name, signal }: Task,
  act: (producer: Producer, position: Position | undefined) => Promise<Result>,
): Promise<Result> {
  signal.throwIfAborted()
  const producer = store.client.producer({
    transactionalId: store.idOf(name),
    transactionTimeoutMs: 60_000,
    bufferBytes: 2 << 20,
    lingerMs: 20,
  })
  try {
    await producer.transaction(() => {})
    return await act(producer, await store.position<Position>(name))
  } finally {
    await producer.close()
  }
}
