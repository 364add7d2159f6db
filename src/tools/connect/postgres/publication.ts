/**
 * Keeps a connector's publication such that it has the tables, and breaks none of the application's statements.
 * Runs on: main. Touches: that publication.
 */
import { reasonOf, type Task } from '../connector.js'
import type { Database } from './database.js'
import { canBePublished, type Flaw, unsentIdentityOf } from './flaws.js'
import { leavesOf, type Publication, type Shape } from './shape.js'

export interface Candidate {
  readonly shape: Shape
  readonly flaws: readonly Flaw[]
  /** A copy is due, or it needs none, so nothing is lost by publishing it only now. */
  readonly isDue: boolean
}

/** A publication with a name of the user's choice may serve others, so nothing in it is changed or taken away. */
export function isOwn({ settings }: Task): boolean {
  return !settings['publication.name']
}

/** Returns whether it has changed the publication. One of an earlier release, or from version 17, lacks the option. */
export async function publishGenerated(database: Database, task: Task, shapes: readonly Shape[]): Promise<boolean> {
  const needy = shapes.find((shape) => leavesOf(shape).some((leaf) => unsentIdentityOf(shape, leaf).length > 0))
  if (needy === undefined || needy.publication.sendsGenerated || !isOwn(task)) return false
  const name = database.escapeIdentifier(needy.publication.name)
  task.log(`publishing stored generated columns, because PostgreSQL would refuse updates of ${needy.sqlName}`)
  return database.query(`ALTER PUBLICATION ${name} SET (publish_generated_columns = stored)`).then(
    () => true,
    (error: unknown) => (task.log(`warning: can't alter the publication: ${reasonOf(error)}`), false),
  )
}

/** Creates the publication if it is missing. If one of the tables can't be added, nothing remains. */
export async function publishAll(
  database: Database,
  publication: Publication,
  shapes: readonly Shape[],
): Promise<void> {
  const name = database.escapeIdentifier(publication.name)
  const generated = publication.major >= 18 ? ', publish_generated_columns = stored' : ''
  const create = `CREATE PUBLICATION ${name} WITH (publish_via_partition_root${generated})`
  const statements = shapes.map(({ sqlName }) => `ALTER PUBLICATION ${name} ADD TABLE ONLY ${sqlName}`)
  // Statements that are sent together are one transaction.
  await database.query([...(publication.stamp === null ? [create] : []), ...statements].join(';'))
}

/** Adds and removes single tables. Returns why PostgreSQL has refused, by the table's id; undefined if it hasn't. */
export async function adjustPublication(
  database: Database,
  task: Task,
  candidates: readonly Candidate[],
): Promise<Map<number, string | undefined>> {
  const outcomes = new Map<number, string | undefined>()
  for (const { shape, flaws, isDue } of candidates) {
    const isHarmful = shape.isListed && isOwn(task) && flaws.some(({ effect }) => effect === 'breaks')
    const isWanted = isDue && shape.published === null && !shape.isListed && canBePublished(flaws)
    if (!isHarmful && !isWanted) continue
    const name = database.escapeIdentifier(shape.publication.name)
    // The wait is short, because the application's statements can queue behind this one.
    const sql = `SET LOCAL lock_timeout = '2s';
      ALTER PUBLICATION ${name} ${isWanted ? 'ADD' : 'DROP'} TABLE ONLY ${shape.sqlName}`
    const refusal = await database.query(sql).then(() => undefined, reasonOf)
    outcomes.set(shape.id, refusal)
    if (isHarmful && refusal === undefined)
      task.log(`warning: ${shape.sqlName} is no longer published, so that your updates of it work`)
  }
  return outcomes
}
