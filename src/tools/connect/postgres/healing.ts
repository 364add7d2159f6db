/**
 * Starts a recopy of each table whose gaps it can heal. The backoff is in the position, so it outlasts a restart.
 * Runs on: main. Touches: the position.
 */
import { randomUUID } from 'node:crypto'
import { backoffMs } from '#core/client/backoff.js'
import type { Task } from '../connector.js'
import { patiently } from '../store.js'
import type { Ledger } from './ledger.js'
import { type FollowedTable, familyOf, healsItself, type Position } from './position.js'
import { isTrimmed } from './topics.js'

const pollMs = 1000
const backoff = { firstMs: 10_000, maxMs: 86_400_000 }
/** A table whose gaps keep coming is compared for at most a tenth of the time. */
const pauseFactor = 9

export async function keepHealing(task: Task, ledger: Ledger): Promise<never> {
  for (;;) {
    for (const root of ledger.position.tables.filter((table) => isDue(task, ledger, table))) {
      const danger = await dangerOf(task, root)
      await ledger.commit(() => {
        if (!isDue(task, ledger, root)) return false
        if (danger === undefined) return (root.recopy = { id: randomUUID(), isAutomatic: true })
        task.log(`warning: ${root.sqlName} isn't copied again unless you ask for it, because ${danger}`)
        return (root.isManual = true)
      })
    }
    await ledger.until(() => false, pollMs)
  }
}

function isDue({ settings }: Task, ledger: Ledger, root: FollowedTable): boolean {
  const lasting = root.gaps?.filter(({ isPassing }) => !isPassing) ?? []
  if (lasting.length === 0 || lasting.some(({ fix }) => fix) || !healsItself(settings, root)) return false
  if (root.recopy !== undefined || Date.now() < (root.healing?.dueMs ?? 0)) return false
  return familyOf(ledger.position, root).every(({ id, copy, key }) => {
    const shape = ledger.shapes.get(id)
    const hasLostKey = key.length > 0 && shape?.key.length === 0
    return copy === undefined && shape !== undefined && shape.published !== null && !hasLostKey
  })
}

/** Says what a recopy would do that the user may not want. */
export async function dangerOf(
  { store, name, settings, signal }: Task,
  { topic }: FollowedTable,
): Promise<string | undefined> {
  const description = await store.client.admin().describeTopic(topic, { signal })
  if (description.configs['cleanup.policy'] !== 'compact' && isTrimmed(description))
    return `readers would get the rows again that ${topic} has let expire`
  for (const [other, { config }] of await store.list()) {
    if (other === name || (config['topic.prefix'] || other) !== (settings['topic.prefix'] || name)) continue
    const position = await patiently(() => store.position<Position>(other))
    if (position?.tables.some((table) => table.topic === topic))
      return `that would delete the rows of connector ${other}`
  }
  return undefined
}

/** Call this after each recopy of a whole table, also one that has failed. */
export function postponeHealing(root: FollowedTable, tookMs: number): void {
  const failureCount = root.gaps?.some(({ isPassing }) => !isPassing) ? (root.healing?.failureCount ?? 0) + 1 : 0
  const waitMs = failureCount === 0 ? 0 : backoffMs(failureCount - 1, backoff, Math.random())
  root.healing = { failureCount, dueMs: Date.now() + Math.max(waitMs, Math.round(pauseFactor * tookMs)) }
}
