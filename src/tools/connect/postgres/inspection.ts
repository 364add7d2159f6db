/**
 * Reads the wanted tables and their shapes at one moment, refuses new ones that can't be followed, and publishes the
 * others.
 * Runs on: main. Touches: the database's catalog, the publication.
 */
import { failure, type Task } from '../connector.js'
import type { Database } from './database.js'
import { type Flaw, flawsOf } from './flaws.js'
import { makeFull, planIdentity } from './identity.js'
import { type FollowedTable, healsItself } from './position.js'
import { adjustPublication, type Candidate, isOwn, publishAll, publishGenerated } from './publication.js'
import { readPublication, readShapes, type Shape, type Storage } from './shape.js'
import { findWanted, type Wanted } from './wanted-tables.js'

export interface Inspected extends Wanted {
  /** Undefined if the table was dropped. */
  readonly shape: Shape | undefined
  readonly flaws: readonly Flaw[]
  /** What the connector is about to give REPLICA IDENTITY FULL. */
  readonly due: readonly Storage[]
  /** The configuration has only just named it, or its parent. */
  readonly isNew: boolean
  /** Why PostgreSQL didn't add it to the publication, or remove it. */
  refusal?: string | undefined
}

export interface Inspection {
  readonly tables: readonly Inspected[]
  /** The publication was altered on purpose, so its stamp says nothing. */
  readonly isAltered: boolean
}

/** Leaves a transaction open that has the shapes' snapshot. */
async function read(database: Database, task: Task, followed: readonly FollowedTable[]): Promise<Inspected[]> {
  await database.query('BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY')
  const wanted = await findWanted(database, task, followed)
  const ids = wanted.map(({ facts }) => facts.id)
  const shapes = await readShapes(database, task, ids)
  const newIds = new Set(wanted.flatMap((one) => (one.known || one.replaced || one.facts.parentId ? [] : one.facts.id)))
  const tables: Inspected[] = []
  for (const one of wanted) {
    const { id, parentId = id, isOutbox } = one.facts
    const shape = shapes.get(id)
    const flaws = shape === undefined ? [] : flawsOf({ ...one.facts, key: one.known?.key }, shape, shapes.get(parentId))
    const { due = [], flaw = [] } = (shape && !isOutbox && (await planIdentity(database, task, shape))) || {}
    tables.push({ ...one, shape, due, flaws: flaws.concat(one.flaw ?? [], flaw), isNew: newIds.has(parentId) })
  }
  return tables
}

function candidatesOf(task: Task, tables: readonly Inspected[]): Candidate[] {
  // A table that has left the user's own publication may be meant to stay out.
  const willHeal = (table: FollowedTable): boolean =>
    isOwn(task) && healsItself(task.settings, table) && table.gaps?.some(({ isPassing }) => !isPassing) === true
  const isRecopied = (table: FollowedTable): boolean => (table.recopy && !table.recopy.partitions) || willHeal(table)
  const recopied = new Set(tables.flatMap(({ known }) => (known && isRecopied(known) ? known.id : [])))
  return tables.flatMap(({ facts, known, shape, flaws }) => {
    const isDue = known === undefined || known.copy !== undefined || recopied.has(facts.parentId ?? facts.id)
    // The gap of an outbox is all that can be done for its lost events.
    return shape === undefined ? [] : { shape, flaws, isDue: isDue || facts.isOutbox === true }
  })
}

/** Leaves a transaction open that has the shapes' snapshot. */
export async function inspect(database: Database, task: Task, followed: readonly FollowedTable[]): Promise<Inspection> {
  let tables = await read(database, task, followed)
  /** Runs `change` outside of the snapshot, and reads again. */
  const after = async <Result>(change: () => Promise<Result>): Promise<Result> => {
    await database.query('COMMIT')
    const result = await change()
    tables = await read(database, task, followed)
    return result
  }
  const shapes = (): Shape[] => tables.flatMap(({ shape }) => shape ?? [])
  const isBreaking = (): boolean => tables.some(({ flaws }) => flaws.some(({ effect }) => effect === 'breaks'))
  const isAltered = isBreaking() && (await after(() => publishGenerated(database, task, shapes())))
  // A new table can get another child at any moment.
  for (const [tried, altered] = [new Set<number>(), new Set<number>()]; ;) {
    const added = tables.filter(({ isNew }) => isNew)
    // Nothing is altered unless all new tables can be followed afterwards.
    const isMended = ({ id }: Inspected['facts'], due: readonly Storage[]): boolean =>
      due.length > 0 && !altered.has(id)
    refuseFlawed(
      added.flatMap(({ facts, flaws, due }) =>
        flaws.filter(({ effect }) => effect !== 'blurs' || !isMended(facts, due)),
      ),
    )
    refuseHidden(added, tried)
    const partial = tables.filter(({ facts, due }) => isMended(facts, due))
    if (partial.length > 0) {
      for (const { facts } of partial) altered.add(facts.id)
      await after(() => makeAllFull(database, task, partial))
      continue
    }
    const publication = await readPublication(database, task)
    const unlisted = added.flatMap(({ shape }) => (shape?.published === null ? shape : []))
    if (unlisted.length === 0 && publication.stamp !== null) break
    for (const { id } of unlisted) tried.add(id)
    await after(() => publishAll(database, publication, unlisted))
  }
  if (isBreaking() || shapes().some(({ published }) => published === null)) {
    const outcomes = await after(() => adjustPublication(database, task, candidatesOf(task, tables)))
    for (const table of tables) table.refusal = outcomes.get(table.facts.id)
  }
  return { tables, isAltered }
}

/** A new table with large values waits for its lock, so that none of its updates lacks one. */
async function makeAllFull(database: Database, task: Task, tables: readonly Inspected[]): Promise<void> {
  for (const { due, isNew, flaws } of tables) {
    const busy = await makeFull(database, task, due)
    if (busy !== undefined && isNew && flaws.length > 0) throw busy
  }
}

/** Keeps the application's statements working while the connector doesn't run. Its next start finds the gap. */
export async function protect(database: Database, task: Task, followed: readonly FollowedTable[]): Promise<void> {
  const ids = followed.map(({ id }) => id)
  const shapes = await readShapes(database, task, ids)
  for (const { id, isOutbox } of followed) {
    const shape = isOutbox ? undefined : shapes.get(id)
    const { due = [] } = (shape && (await planIdentity(database, task, shape))) ?? {}
    if (due.length === 0) continue
    await makeFull(database, task, due)
    for (const entry of await readShapes(database, task, [id])) shapes.set(...entry)
  }
  if (await publishGenerated(database, task, [...shapes.values()])) return protect(database, task, followed)
  const candidates = followed.flatMap((table) => {
    const shape = shapes.get(table.id)
    return shape === undefined ? [] : { shape, flaws: flawsOf(table, shape, undefined), isDue: false }
  })
  await adjustPublication(database, task, candidates)
}

function refuseFlawed(flaws: readonly Flaw[]): void {
  const [first, ...others] = flaws
  if (first === undefined) return
  const more = others.slice(0, 5).map(({ reason, fix }) => ` Also, ${reason}. ${fix}`)
  const rest = others.length > more.length ? ` There are ${others.length - more.length} more such problems.` : ''
  throw failure(first.reason, `${first.fix}${more.join('')}${rest} Then restart the connector.`)
}

/** A partition is hidden behind its parent, or the parent behind its partitions. `tried` have been added already. */
function refuseHidden(tables: readonly Inspected[], tried: ReadonlySet<number>): void {
  const partitions = new Set(tables.flatMap(({ shape }) => shape?.partitions.map(({ id }) => id) ?? []))
  for (const { shape } of tables) {
    if (shape === undefined || shape.published !== null) continue
    const { name, isViaRoot } = shape.publication
    const isHidden =
      shape.isListed || tried.has(shape.id) || partitions.has(shape.id) || (shape.kind === 'p' && !isViaRoot)
    if (!isHidden) continue
    throw failure(
      `the publication ${name} reports ${shape.sqlName} under another name`,
      shape.kind === 'p' && !isViaRoot
        ? `Run ALTER PUBLICATION ${name} SET (publish_via_partition_root).`
        : 'It is a partition. Name only its partitioned table in tables, which covers it.',
    )
  }
}
