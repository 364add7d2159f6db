/**
 * Finds what has changed a table's rows, or their form, without a change in PostgreSQL's stream.
 * Runs on: main. Touches: at most one row of each rewritten table.
 */
import { type Database, select } from './database.js'
import type { FollowedTable, Sighting } from './position.js'
import { type Layout, leavesOf, sentColumnsOf, type Shape, type Storage } from './shape.js'

export interface Drift {
  readonly reason: string
  /** Rows have vanished, and nothing else has happened. */
  readonly isRemoval?: boolean
}

/** The two shapes are of one table. Stamps are comparable unless the catalog was rebuilt between them. */
export interface Shapes {
  readonly before: Shape
  readonly now: Shape
  readonly isRebuilt: boolean
}

export async function driftOf(database: Database, table: FollowedTable, shapes: Shapes): Promise<Drift[]> {
  const reasons = publicationDriftOf(shapes)
  if (table.isOutbox) return reasons.map((reason) => ({ reason }))
  const { before, now } = shapes
  const files = new Map(leavesOf(before).map(({ id, file }) => [id, file]))
  // A new partition may have been filled and truncated since the last survey. Its first file had the number of its id.
  const rewritten = leavesOf(now).filter(({ id, kind, file }) => kind !== 'f' && (files.get(id) ?? id) !== file)
  reasons.push(...keyDriftOf(shapes), ...columnDriftOf(shapes, rewritten.length > 0))
  const gone = before.partitions.filter((leaf) => !isKept(leaf, now.partitions, shapes))
  return [
    ...reasons.map((reason) => ({ reason })),
    ...gone.map(({ sqlName }) => ({ reason: detachedText(sqlName, now), isRemoval: true })),
    ...(reasons.length > 0 ? [] : await rewriteDriftOf(database, shapes, rewritten)),
  ]
}

/** The partitions that may have brought rows along. */
export function attachedOf(shapes: Shapes): Storage[] {
  return shapes.now.partitions.filter((leaf) => !isKept(leaf, shapes.before.partitions, shapes))
}

/** The names that older records may have, and that the table lacks now. */
export function formerNamesOf(before: Shape, now: Shape, sightings: readonly Sighting[]): string[] {
  const seen = sightings.flatMap((sighting) => ('layout' in sighting ? sighting.layout.columns : []))
  const names = [...before.formerNames, ...[...sentColumnsOf(before), ...seen].map(({ name }) => name)]
  return [...new Set(names)].filter((name) => !sentColumnsOf(now).some((column) => column.name === name))
}

/** Judges what the stream has met. It may have come and gone between the two shapes. */
export function sightingDriftOf(sighting: Sighting, { before, now }: Shapes): Drift[] {
  if ('partitionId' in sighting) {
    const leaf = now.partitions.find(({ id }) => id === sighting.partitionId)
    const attachment = leaf?.link.split('/').at(-1)
    // A change from before its present attachment shows that it was away in between. Ids have 32 bits, and wrap around.
    const isThere = leaf && (attachment === leaf.birth || ((sighting.transactionId - Number(attachment)) | 0) >= 0)
    return isThere ? [] : [{ reason: detachedText(sighting.name, now), isRemoval: true }]
  }
  const { key, columns } = sighting.layout
  const [earlier, live] = [sentColumnsOf(before), sentColumnsOf(now)]
  // The comparison of the two shapes covers records of either.
  if (isSameLayout(sighting.layout, before)) return []
  const passing = `for a while, the records of ${now.sqlName} had`
  if (`${key}` !== `${now.key}`) return [{ reason: `${passing} ${keyText(key)}` }]
  const places = columns.map(({ name }) => live.findIndex((column) => column.name === name))
  const other = columns.find(({ form }, index) => (live[places[index]!]?.form ?? form) !== form)
  if (other !== undefined) return [{ reason: `${passing} the column ${other.name} as ${other.form}` }]
  const known = [...before.formerNames, ...earlier.map(({ name }) => name)]
  const isUnknown = columns.some(({ name }, index) => places[index] === -1 && !known.includes(name))
  const isLacking = live.some(({ number }, index) => number <= before.columnCount && !places.includes(index))
  const isShuffled = places.filter((place) => place >= 0).some((place, index, all) => place < (all[index - 1] ?? 0))
  return isShuffled || (isUnknown && isLacking) ? [{ reason: `${passing} other names of columns` }] : []
}

export function isSameLayout({ key, columns }: Layout, shape: Shape): boolean {
  const sent = sentColumnsOf(shape)
  return (
    `${key}` === `${shape.key}` &&
    columns.length === sent.length &&
    columns.every(({ name, form }, index) => name === sent[index]!.name && form === sent[index]!.form)
  )
}

function isKept(leaf: Storage, others: readonly Storage[], { isRebuilt }: Shapes): boolean {
  return others.some(({ id, link }) => id === leaf.id && (isRebuilt || link === leaf.link))
}

export function truncatedText(sqlName: string): string {
  return `${sqlName} was truncated or rewritten, and its rows got no deletions`
}

export function detachedText(partition: string, { sqlName }: Shape): string {
  return `the partition ${partition} was detached from ${sqlName} or dropped, and its rows got no deletions`
}

function keyText(key: readonly string[]): string {
  return key.length === 0 ? 'no key' : `the key (${key.join(', ')})`
}

function publicationDriftOf({ before, now, isRebuilt }: Shapes): string[] {
  if (before.published === null || now.published === null || isRebuilt) return []
  const { name, stamp } = now.publication
  if (before.published !== now.published || (!now.isListed && before.link !== now.link))
    return [`${now.sqlName} has left the publication ${name} and come back, so changes may be missing`]
  if (before.publication.stamp !== stamp) return [`the publication ${name} was altered, so changes may be missing`]
  return []
}

function keyDriftOf({ before, now, isRebuilt }: Shapes): string[] {
  if (`${before.key}` !== `${now.key}`)
    return [
      `${now.sqlName} had ${keyText(before.key)} and now has ${keyText(now.key)}, so older records have other keys`,
    ]
  // With any other identity, the stream shows it if the key was missing at a change.
  if (now.identity === 'f' && now.key.length > 0 && before.keyStamp !== now.keyStamp && !isRebuilt)
    return [`the primary key of ${now.sqlName} was recreated, so rows may have shared a key`]
  return []
}

function columnDriftOf({ before, now }: Shapes, isRewritten: boolean): string[] {
  const earlier = sentColumnsOf(before)
  const added = now.columns.filter(({ number }) => number > before.columnCount)
  // One that came and went unseen may have had the name of a new one.
  const hasUnseen = added.length < now.columnCount - before.columnCount
  return sentColumnsOf(now).flatMap(({ number, name, form, type, hasMissing }) => {
    const column = `the column ${name} of ${now.sqlName}`
    const old = earlier.find((one) => one.number === number)
    if (old === undefined) {
      if (number <= before.columnCount || hasMissing || isRewritten)
        return `${column} is new in the records, and older ones lack its values`
      const isReused = hasUnseen || before.formerNames.includes(name) || earlier.some((one) => one.name === name)
      return isReused ? `${column} is new, but older records may have a dropped column of that name` : []
    }
    if (old.name !== name) return `${column} was renamed, and older records call it ${old.name}`
    if (old.form !== form)
      return `the unit or form of ${column} has changed: older records have ${old.form}, newer ones ${form}`
    const isAltered = old.type.members?.some((member, index) => type.members?.length && type.members[index] !== member)
    return isAltered ? `the type of ${column} was altered, and older records have its earlier values` : []
  })
}

/** TRUNCATE and ALTER TABLE write every row anew, whereas VACUUM FULL and CLUSTER keep each row's transaction id. */
async function rewriteDriftOf(
  database: Database,
  { before, now }: Shapes,
  leaves: readonly Storage[],
): Promise<Drift[]> {
  const isAltered = sentColumnsOf(now).some(({ number, stamp }) =>
    before.columns.some((old) => old.number === number && old.stamp !== stamp),
  )
  // The stream reports the truncation of a whole table, and a listed table can't become unlogged.
  const isWatched = now.kind === 'r' && now.isListed && now.publication.operations.includes('truncate')
  if (isWatched && !isAltered) return []
  for (const { sqlName } of leaves) {
    if (await hasRow(database, sqlName, before.horizon)) continue
    if (isWatched && (await hasRow(database, sqlName)) === false) continue
    if (isAltered) return [{ reason: `${sqlName} was rewritten by ALTER TABLE, which may have changed its values` }]
    return [{ reason: truncatedText(sqlName), isRemoval: true }]
  }
  return []
}

/** With `horizon`, only rows of older transactions count. Undefined if the table can't be read. */
export async function hasRow(database: Database, sqlName: string, horizon?: string): Promise<boolean | undefined> {
  await database.query('SAVEPOINT probe')
  try {
    const sql = `SELECT FROM ONLY ${sqlName} WHERE $1::xid IS NULL OR age(xmin) > age($1::xid) LIMIT 1`
    return (await select(database, sql, horizon)).length > 0
  } catch {
    return undefined
  } finally {
    // This also releases the lock.
    await database.query('ROLLBACK TO probe')
  }
}
