/**
 * Finds what keeps a table from being followed faithfully, as it is now.
 * Runs on: main. Touches: nothing.
 */
import { missingOutboxColumn } from './outbox.js'
import type { FollowedTable } from './position.js'
import { leavesOf, sentColumnsOf, type Shape, type Storage } from './shape.js'

export interface Flaw {
  readonly reason: string
  readonly fix: string
  /**
   * - breaks: PostgreSQL refuses the application's updates while the table is published.
   * - bars: PostgreSQL doesn't publish it.
   * - loses: rows or keys are missing from the topic.
   * - blurs: the topic is right by key, but `before` is incomplete, or a large value is read late.
   * - risks: an ordinary statement would make it break.
   */
  readonly effect: 'breaks' | 'bars' | 'loses' | 'blurs' | 'risks'
}

const maxStatements = 20

type Role = Pick<FollowedTable, 'isOutbox'> & { readonly key?: readonly string[] | undefined }

export function flawsOf(table: Role, shape: Shape, parent: Shape | undefined): Flaw[] {
  return [
    ...leavesOf(shape).flatMap((leaf) => storageFlawOf(table, shape, leaf) ?? []),
    ...publicationFlawsOf(table, shape),
    ...(table.isOutbox
      ? outboxFlawsOf(shape)
      : [keyFlawOf(shape, parent) ?? [], partitionFlawsOf(shape), defaultFlawsOf(shape)].flat()),
  ]
}

export function canBePublished(flaws: readonly Flaw[]): boolean {
  return flaws.every(({ effect }) => effect !== 'breaks' && effect !== 'bars')
}

/** The generated columns that PostgreSQL 18 would miss in the old row of an update. */
export function unsentIdentityOf(shape: Shape, { identity, key, generated }: Storage): string[] {
  const { major, operations } = shape.publication
  if (major < 18 || !(operations.includes('update') || operations.includes('delete'))) return []
  const sent = sentColumnsOf(shape).map(({ name }) => name)
  return generated.filter((name) => (identity === 'f' || key.includes(name)) && !sent.includes(name))
}

export function fullStatementsOf(tables: readonly Storage[]): string {
  const statements = tables.slice(0, maxStatements).map(({ sqlName }) => `ALTER TABLE ${sqlName} REPLICA IDENTITY FULL`)
  const rest = tables.length > maxStatements ? ` Do the same for ${tables.length - maxStatements} more partitions.` : ''
  return `Run ${statements.join('; ')}.${rest}`
}

function storageFlawOf(table: Role, shape: Shape, leaf: Storage): Flaw | undefined {
  const { sqlName, identity, key } = leaf
  const { name, operations, sendsGenerated } = shape.publication
  if (leaf.kind === 'f' || !leaf.isLogged) {
    return {
      reason: `${sqlName} is ${leaf.kind === 'f' ? 'foreign' : 'unlogged'}, so PostgreSQL doesn't send its changes`,
      fix: leaf.kind === 'f' ? 'Follow the other tables one by one.' : `Run ALTER TABLE ${sqlName} SET LOGGED.`,
      effect: leaf === shape ? 'bars' : 'loses',
    }
  }
  if (!operations.includes('update') && !operations.includes('delete')) return undefined
  const refusal = 'so PostgreSQL refuses your updates while it is published'
  if (identity === 'n' || (identity !== 'f' && key.length === 0)) {
    let fix = `Run ALTER TABLE ${sqlName} REPLICA IDENTITY ${key.length > 0 ? 'DEFAULT' : 'FULL'}.`
    if (shape.hasDeferredKey) fix = deferredFixOf(sqlName)
    // Its topic is compacted, and takes no record without a key.
    else if (table.key?.length && shape.key.length === 0 && !table.isOutbox)
      fix = `Add a primary key to ${shape.sqlName}.`
    else if (identity === 'd') fix = `Add a primary key, or run ALTER TABLE ${sqlName} REPLICA IDENTITY FULL.`
    return { reason: `${sqlName} has no replica identity, ${refusal}`, fix, effect: 'breaks' }
  }
  const [unsent] = unsentIdentityOf(shape, leaf)
  if (unsent === undefined) return undefined
  return {
    reason: `the replica identity of ${sqlName} has the unpublished generated column ${unsent}, ${refusal}`,
    fix: sendsGenerated
      ? `Make the column STORED, or give the table a primary key and run ` +
        `ALTER TABLE ${sqlName} REPLICA IDENTITY DEFAULT.`
      : `Run ALTER PUBLICATION ${name} SET (publish_generated_columns = stored).`,
    effect: 'breaks',
  }
}

function deferredFixOf(sqlName: string): string {
  return (
    `Make the primary key NOT DEFERRABLE, or run ` +
    `ALTER TABLE ${sqlName} REPLICA IDENTITY USING INDEX with another unique index.`
  )
}

function publicationFlawsOf({ isOutbox }: Role, { publication }: Shape): Flaw[] {
  const wanted = isOutbox ? ['insert'] : ['insert', 'update', 'delete']
  const missing = wanted.filter((one) => !publication.operations.includes(one))
  if (missing.length === 0) return []
  return [
    {
      reason: `the publication ${publication.name} sends no ${missing.join(' or ')}`,
      fix: `Run ALTER PUBLICATION ${publication.name} SET (publish = 'insert, update, delete, truncate').`,
      effect: 'loses',
    },
  ]
}

function outboxFlawsOf(shape: Shape): Flaw[] {
  const missing = missingOutboxColumn(sentColumnsOf(shape))
  if (missing === undefined) return []
  const fix = 'It needs aggregatetype, aggregateid and payload.'
  return [{ reason: `the outbox ${shape.sqlName} has no column ${missing}`, fix, effect: 'loses' }]
}

function keyFlawOf(shape: Shape, parent: Shape | undefined): Flaw | undefined {
  const { sqlName, key, publication } = shape
  const loses = (reason: string, fix: string): Flaw => ({ reason, fix, effect: 'loses' })
  const unsent = key.find((name) => !sentColumnsOf(shape).some((column) => column.name === name))
  if (unsent !== undefined) {
    const reason =
      `PostgreSQL doesn't send the column ${unsent} of ${sqlName}, ` + `so different rows would get the same key`
    const another = `run ALTER TABLE ${sqlName} REPLICA IDENTITY USING INDEX with a unique index of other columns.`
    const isGenerated = shape.generated.includes(unsent)
    if (isGenerated && publication.major < 18) return loses(reason, `Use PostgreSQL 18, or ${another}`)
    return loses(reason, `Add the column to the publication ${publication.name}, or ${another}`)
  }
  if (key.length > 0) return undefined
  if (shape.hasDeferredKey)
    return loses(
      `the primary key of ${sqlName} is deferrable, so two rows can share it for a moment`,
      deferredFixOf(sqlName),
    )
  if (parent !== undefined && parent.key.length > 0)
    return loses(`${sqlName} has no key, although its parent has one`, `Add a primary key to ${sqlName}.`)
  if (shape.kind !== 'p') return undefined
  const fix = `Add a primary key to ${sqlName}, or name its partitions in tables.`
  if (shape.partitions.some((leaf) => leaf.key.length > 0))
    return loses(`only the partitions of ${sqlName} have keys, so its records would have none`, fix)
  if (shape.identity !== 'f')
    return loses(`${sqlName} has neither a key nor REPLICA IDENTITY FULL, so its old rows don't arrive`, fix)
  if (shape.published !== null) return undefined
  return {
    reason: `${sqlName} has no key, so PostgreSQL would refuse your updates in each new partition`,
    fix,
    effect: 'risks',
  }
}

function partitionFlawsOf({ sqlName, kind, key, identity, partitions }: Shape): Flaw[] {
  if (kind === 'p' && identity === 'n') {
    const fix = `Run ALTER TABLE ${sqlName} REPLICA IDENTITY DEFAULT.`
    return [{ reason: `${sqlName} has no replica identity, so its records would have no keys`, fix, effect: 'loses' }]
  }
  const partial = partitions.filter((leaf) => 'di'.includes(leaf.identity) && leaf.key.length > 0 && key.length > 0)
  const lacking = partial.filter((leaf) => !key.every((name) => leaf.key.includes(name)))
  const flawed = identity === 'f' ? partial : lacking
  if (flawed.length === 0) return []
  const fix = fullStatementsOf(flawed)
  if (lacking.length > 0)
    return [
      { reason: `the replica identity of ${lacking[0]!.sqlName} lacks the key of ${sqlName}`, fix, effect: 'loses' },
    ]
  const reason = `${sqlName} has REPLICA IDENTITY FULL, but not all of its partitions, which then send no old rows`
  return [{ reason, fix, effect: 'blurs' }]
}

/** Version 14 reads a partition's old row as one of the root, which doesn't know the defaults of added columns. */
function defaultFlawsOf({ key, partitions, publication }: Shape): Flaw[] {
  if (publication.major > 14) return []
  return partitions
    .filter(({ identity, hasMissing }) => identity === 'f' && hasMissing)
    .map(({ sqlName }) => ({
      reason: `PostgreSQL 14 sends null for the default of a column that was added to ${sqlName}, in old rows`,
      fix: `Run VACUUM FULL ${sqlName}, which locks it meanwhile.`,
      effect: key.length === 0 ? 'loses' : 'blurs',
    }))
}
