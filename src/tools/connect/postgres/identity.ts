/**
 * Gives tables REPLICA IDENTITY FULL. Only then does PostgreSQL log a large value that an update leaves unchanged, and
 * accept updates of a published table whose primary key was dropped.
 * Runs on: main. Touches: those tables.
 */
import { isTransient, reasonOf, type Task } from '../connector.js'
import { type Database, select } from './database.js'
import { type Flaw, fullStatementsOf, unsentIdentityOf } from './flaws.js'
import { leavesOf, sentColumnsOf, type Shape, type Storage } from './shape.js'

export interface IdentityPlan {
  /** What the connector can alter itself. */
  readonly due: readonly Storage[]
  /** Undefined if the table can't have large values. */
  readonly flaw: Flaw | undefined
}

interface Facts {
  readonly hasLargeValues: boolean
  readonly isOwner: boolean
  /** The publications of the table, a partition or a parent, whoever reads them. */
  readonly withColumnList: string | null
  readonly withoutGenerated: string | null
}

/** The application's statements queue behind a statement that waits for its lock. */
const lockTimeout = '200ms'

const factsSql = `WITH tree AS (SELECT id FROM unnest($1::oid[]) id
    UNION SELECT relid::oid FROM unnest($1::oid[]) id, pg_partition_ancestors(id))
  SELECT EXISTS (SELECT FROM pg_class c JOIN pg_attribute ON attrelid = c.oid
      WHERE c.oid = ANY ($1) AND reltoastrelid <> 0 AND attstorage <> 'p' AND attname = ANY ($2)) AS "hasLargeValues",
    (SELECT bool_and(pg_has_role(relowner, 'USAGE')) FROM pg_class WHERE oid = ANY ($1)) AS "isOwner",
    (SELECT min(pubname::text) FROM pg_publication_rel r JOIN pg_publication p ON p.oid = prpubid
      WHERE prrelid IN (TABLE tree) AND (pubupdate OR pubdelete) AND to_json(r) ->> 'prattrs' IS NOT NULL)
      AS "withColumnList",
    (SELECT min(pubname::text) FROM pg_publication p
      WHERE $3 AND (pubupdate OR pubdelete) AND to_json(p) ->> 'pubgencols' <> 's'
        AND EXISTS (SELECT FROM pg_get_publication_tables(pubname::text) t WHERE t.relid IN (TABLE tree)))
      AS "withoutGenerated"`

/** Undefined if there is nothing to do. To follow a table without a key is the user's choice. */
export async function planIdentity(database: Database, task: Task, shape: Shape): Promise<IdentityPlan | undefined> {
  if (task.settings['replica.identity'] === 'keep' || (shape.key.length === 0 && shape.identity !== 'f'))
    return undefined
  const leaves = leavesOf(shape).filter(({ kind, identity }) => kind === 'r' && identity !== 'f')
  // The root comes last, because its identity promises whole old rows to the stream.
  const lacking = shape.kind === 'p' && shape.identity === 'd' ? [...leaves, shape] : leaves
  if (lacking.length === 0) return undefined
  const names = sentColumnsOf(shape).flatMap(({ name }) => (shape.key.includes(name) ? [] : name))
  const hasGenerated = lacking.some(({ generated }) => generated.length > 0)
  const ids = lacking.map(({ id }) => id)
  const facts = (await select<Facts>(database, factsSql, ids, names, hasGenerated))[0]!
  const obstacle = obstacleOf(shape, lacking, facts)
  const flaw: Flaw = {
    reason: `${shape.sqlName} lacks REPLICA IDENTITY FULL, so PostgreSQL leaves large values out of its updates`,
    fix: `${obstacle ?? fullStatementsOf(lacking)} Or set replica.identity: keep, which reads them from the table.`,
    effect: 'blurs',
  }
  return { due: obstacle === undefined && facts.isOwner ? lacking : [], flaw: facts.hasLargeValues ? flaw : undefined }
}

/** Returns what to do first, if FULL would lose the table's key, or make PostgreSQL refuse its updates. */
function obstacleOf(shape: Shape, lacking: readonly Storage[], facts: Facts): string | undefined {
  const chosen = lacking.filter(({ identity }) => identity !== 'd')
  if (chosen.includes(shape) && shape.keyStamp === null)
    return `Make its key the primary key, and run ALTER TABLE ${shape.sqlName} REPLICA IDENTITY FULL.`
  if (facts.withColumnList !== null) return `Remove its list of columns from the publication ${facts.withColumnList}.`
  const [unsent] = lacking.flatMap((one) => unsentIdentityOf(shape, { ...one, identity: 'f' }))
  const stingy =
    unsent !== undefined && !shape.publication.sendsGenerated ? shape.publication.name : facts.withoutGenerated
  if (stingy !== null) return `Run ALTER PUBLICATION ${stingy} SET (publish_generated_columns = stored).`
  if (unsent !== undefined) return `Make the column STORED: FULL rules out the virtual generated column ${unsent}.`
  // See defaultFlawsOf.
  const stale = shape.kind === 'p' && shape.publication.major === 14 && lacking.find(({ hasMissing }) => hasMissing)
  if (stale) return `Run VACUUM FULL ${stale.sqlName}, which locks it meanwhile.`
  return chosen.length > 0 ? fullStatementsOf(lacking) : undefined
}

/** Returns a transient error if the table is busy or PostgreSQL is away. A later survey tries again. */
export async function makeFull(database: Database, task: Task, due: readonly Storage[]): Promise<Error | undefined> {
  for (const { sqlName } of due) {
    try {
      await database.query(
        `SET LOCAL lock_timeout = '${lockTimeout}'; ALTER TABLE ONLY ${sqlName} REPLICA IDENTITY FULL`,
      )
      task.log(`gave ${sqlName} REPLICA IDENTITY FULL, so that PostgreSQL sends its whole rows`)
    } catch (error) {
      if (!isTransient(error)) return undefined
      return new Error(
        `can't give ${sqlName} REPLICA IDENTITY FULL while other transactions use it: ${reasonOf(error)}`,
      )
    }
  }
  return undefined
}
