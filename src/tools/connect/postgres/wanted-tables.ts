/**
 * Finds the tables that a configuration names, and their children, and matches them with those of the position.
 * Runs on: main. Touches: the database's catalog.
 */
import { collisionKeyOf } from '#core/cluster/metadata/topic-name.js'
import { failure, type Task } from '../connector.js'
import { itemsOf } from '../settings.js'
import { findChildren, findTable, type Table, topicOf } from './catalog.js'
import type { Database } from './database.js'
import type { Flaw } from './flaws.js'
import type { FollowedTable } from './position.js'

export interface Wanted {
  readonly facts: Table & Pick<FollowedTable, 'given' | 'topic' | 'isOutbox' | 'parentId'>
  /** The position's entry, if it has this table in this role. */
  readonly known?: FollowedTable | undefined
  /** The position's entry for the table that had this name before. */
  readonly replaced?: FollowedTable | undefined
  /** No table has the name any more. A renamed one is still followed. */
  readonly isMissing?: boolean
  /** Why one of its children isn't followed. */
  flaw?: Flaw
}

/** Each has an entry in the position, which is one record. */
const maxChildren = 2000

function twinFlawOf({ sqlName }: Table, parent: string): Flaw {
  const fix = `Add ${sqlName} to tables, which gives it a topic of its own.`
  return { reason: `${sqlName} inherits from ${parent}, but goes to the topic of another parent`, fix, effect: 'loses' }
}

function excessFlawOf(parent: string): Flaw {
  const fix = 'Use partitions in place of inheritance, or give the table a connector of its own.'
  return {
    reason: `the children of ${parent} exceed the ${maxChildren} that a connector follows`,
    fix,
    effect: 'loses',
  }
}

export async function findWanted(
  database: Database,
  task: Task,
  followed: readonly FollowedTable[],
): Promise<Wanted[]> {
  const roots = await findRoots(database, task, followed)
  checkTopics(roots)
  const byId = new Map(roots.map(({ facts }) => [facts.id, facts]))
  const knownById = new Map(followed.map((table) => [table.id, table]))
  const names = new Set(followed.flatMap(({ parentId, sqlName }) => (parentId === undefined ? [] : sqlName)))
  const children: Wanted[] = []
  for (const child of await findChildren(database, [...byId.keys()])) {
    const { given, topic, isOutbox = false } = byId.get(child.parentId)!
    const known = knownById.get(child.id)
    const flaw =
      children.at(-1)?.facts.id === child.id
        ? twinFlawOf(child, given)
        : children.length >= maxChildren
          ? excessFlawOf(given)
          : undefined
    if (flaw !== undefined) {
      roots.find(({ facts }) => facts.id === child.parentId)!.flaw ??= flaw
      continue
    }
    if (known?.parentId === child.parentId) {
      const { sqlName, schema, name } = known
      children.push({ facts: { ...child, sqlName, schema, name, given, topic, isOutbox }, known })
    } else {
      // The name is part of its keys, and a renamed child may still have it.
      const sqlName = names.has(child.sqlName) ? `${child.sqlName}#${child.id}` : child.sqlName
      children.push({ facts: { ...child, sqlName, given, topic, isOutbox } })
    }
  }
  return [...roots, ...children]
}

async function findRoots(database: Database, task: Task, followed: readonly FollowedTable[]): Promise<Wanted[]> {
  const earlier = followed.filter(({ parentId }) => parentId === undefined)
  const roots: Wanted[] = []
  for (const key of ['tables', 'outbox.table']) {
    const isOutbox = key === 'outbox.table'
    const peers = earlier.filter((one) => (one.isOutbox ?? isOutbox) === isOutbox)
    for (const given of itemsOf(task.settings[key]!)) {
      const table = await findTable(database, given)
      if (table === undefined) {
        const known = peers.find((one) => one.given === given)
        // This is transient, because the application may create its tables after the worker has started.
        if (known === undefined)
          throw new Error(`there is no table ${given}. Create it, or correct ${key}; capitals need double quotes.`)
        const { id, schema, name, sqlName, topic } = known
        roots.push({ facts: { id, schema, name, sqlName, given, topic, isOutbox }, known, isMissing: true })
        continue
      }
      const topic = topicOf(task, table)
      const isSame = (one: FollowedTable): boolean => isOutbox || (one.given ?? given) === given || one.topic === topic
      const known = peers.find((one) => one.id === table.id && isSame(one))
      const replaced = known ? undefined : peers.find((one) => one.sqlName === table.sqlName || one.given === given)
      roots.push({ facts: { ...table, given, topic, isOutbox }, known, replaced })
    }
  }
  // A missing table may have been given the name of another. No table has a negative id.
  return roots.map((root) =>
    root.isMissing && roots.some((other) => other !== root && other.facts.id === root.facts.id)
      ? { facts: { ...root.facts, id: -root.facts.id }, replaced: root.known, isMissing: true }
      : root,
  )
}

function checkTopics(roots: readonly Wanted[]): void {
  const topics = new Map<string, Table>()
  for (const { facts } of roots) {
    const other = topics.get(collisionKeyOf(facts.topic))
    if (other !== undefined) {
      throw failure(
        `${other.sqlName} and ${facts.sqlName} would share the topic ${facts.topic}`,
        'Name each table once, or give one a connector of its own.',
      )
    }
    topics.set(collisionKeyOf(facts.topic), facts)
  }
}
