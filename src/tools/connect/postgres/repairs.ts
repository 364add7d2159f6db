/**
 * Asks a connector to copy tables again or to accept their gaps, and waits until it has.
 * Runs on: main. Touches: the store.
 */
import { setTimeout as delay } from 'node:timers/promises'
import { nearestOf } from '#core/base/errors/nearest.js'
import { failure, type Gap, type Repair } from '../connector.js'
import type { Manager } from '../manager.js'
import { patiently } from '../store.js'
import { gapsOf } from './ledger.js'
import type { FollowedTable, Position } from './position.js'

const pollMs = 100

/** The followed tables with these names, or all of them. */
export async function chosenTables(manager: Manager, name: string, given: readonly string[]): Promise<FollowedTable[]> {
  if ((await manager.get(name)).config['connector.class'] !== 'postgres')
    throw failure(`connector ${name} follows no tables`, 'Name a connector of the class postgres.')
  const { store } = manager.context
  const position = await patiently(() => store.position<Position>(name))
  if (position === undefined) {
    await store.requireRunning(name)
    throw failure(`connector ${name} hasn't reached its database yet`, "Check its worker's log, and try again.")
  }
  const roots = position.tables.filter(({ parentId }) => parentId === undefined)
  if (given.length === 0) return roots
  return given.map((text) => {
    const table =
      roots.find(({ sqlName }) => sqlName === text) ?? roots.find((one) => one.given === text || one.name === text)
    if (table !== undefined) return table
    const names = roots.map(({ sqlName }) => sqlName)
    const owner = names
      .filter((one) => [text, `public.${text}`].some((full) => full.startsWith(one)))
      .sort()
      .at(-1)
    const nearest = owner ?? nearestOf(text.includes('.') ? text : `public.${text}`, names)
    const remedy = nearest
      ? `Did you mean ${nearest}?`
      : `It follows ${names.slice(0, 10).join(', ') || 'none'}${names.length > 10 ? ' and more' : ''}.`
    throw failure(`${text} is not among the tables of ${name}`, remedy)
  })
}

/** Resolves to the tables' remaining gaps, and how many rows were sent. `onWait` gets what the connector is doing. */
export async function repair(
  manager: Manager,
  name: string,
  wish: Omit<Repair, 'number'>,
  onWait: (text: string) => void,
): Promise<{ gaps: Gap[]; rowCount: number }> {
  const { store } = manager.context
  const chosen = await chosenTables(manager, name, wish.tables)
  const outbox = chosen.find(({ isOutbox }) => isOutbox)
  if (wish.action === 'recopy' && wish.tables.length > 0 && outbox !== undefined)
    throw failure(`${outbox.sqlName} is an outbox, whose events can't be copied`, 'Use streambus connect accept.')
  if (wish.hasNewSlot && wish.tables.length > 0)
    throw failure('a new slot leaves a gap in every table', 'Name no table with --new-slot.')
  const tables = wish.tables.length === 0 ? [] : chosen.map(({ sqlName }) => sqlName)
  const isChosen = (table: string | undefined): boolean => tables.length === 0 || tables.includes(table ?? '')
  // The request restarts a connector that has failed.
  if ((await patiently(() => store.status(name)))?.state !== 'FAILED') await store.requireRunning(name)
  const begun = (await patiently(() => store.position<Position>(name)))?.repair ?? 0
  const number = await manager.askForRepair(name, { ...wish, tables }, begun)
  for (; ; await delay(pollMs)) {
    const position = await patiently(() => store.position<Position>(name))
    const status = await patiently(() => store.status(name))
    // A table that was dropped waits for its return, and its gap says so.
    const isCopying = ({ sqlName, recopy, isDropped }: FollowedTable): boolean =>
      wish.action === 'recopy' && recopy !== undefined && !isDropped && isChosen(sqlName)
    if (position !== undefined && (position.repair ?? 0) >= number && !position.tables.some(isCopying)) {
      const copied = position.tables.filter(({ sqlName }) => wish.action === 'recopy' && isChosen(sqlName))
      const rowCount = copied.reduce((sum, { recopiedCount = 0 }) => sum + recopiedCount, 0)
      return { gaps: gapsOf(position).filter(({ table }) => isChosen(table)), rowCount }
    }
    await store.requireRunning(name)
    onWait(
      status?.progress ?? (status?.state === 'RESTARTING' ? status.trace : undefined) ?? 'waiting for the connector',
    )
  }
}
