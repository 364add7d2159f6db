/**
 * Finds one page of a table's rows, in the order of their keys. Users are returned without their secrets.
 * Runs on: main. Touches: nothing.
 */
import type { RowOf, TableName, UserRow } from '#core/cluster/metadata/rows.js'
import type { OperationContext } from '../front-end-services.js'
import type { RowFilter, RowPage, RowQuery, UserView, ViewOf } from './row-documents.js'

const rowsPerTurn = 2000
/** A page of large rows ends early, so that it fits a frame. */
const pageCharacters = 200_000
const searchedFields = ['name', 'principal', 'user', 'clientId']

/** `rest` resolves when the caller may use the thread again. */
export async function pageOf(context: OperationContext, query: RowQuery, rest: () => Promise<void>): Promise<RowPage> {
  const { table, filter = {}, after = '', limit = 100 } = query
  const { rows } = context.cluster.image()
  const isWanted = matcherOf(filter)
  const candidates = table === 'users' && filter.name !== undefined ? [filter.name] : rows[table].entries.keys()
  let keys: string[] = []
  let bound: string | undefined
  let [seen, total] = [0, 0]
  for (const key of candidates) {
    if (++seen % rowsPerTurn === 0) {
      // One key more than the page holds shows that another page follows.
      keys = keys.sort().slice(0, limit + 1)
      bound = keys[limit]
      await rest()
    }
    const row = rows[table].get(key)
    if (row === undefined || !isWanted(row)) continue
    total++
    if (key > after && (bound === undefined || key < bound)) keys.push(key)
  }
  const items: ViewOf<TableName>[] = []
  let characters = 0
  for (const [index, key] of keys.sort().entries()) {
    if (index === limit || characters > pageCharacters) return { items, total, next: keys[index - 1] }
    const item = table === 'users' ? userViewOf(context, rows.users.get(key)) : rows[table].get(key)
    if (item === undefined) continue
    items.push(item)
    characters += JSON.stringify(item).length
  }
  return { items, total }
}

function matcherOf({ search = '', ...fields }: RowFilter): (row: RowOf[TableName]) => boolean {
  const wanted = Object.entries(fields)
  const part = search.toLowerCase()
  const contains = (value: unknown): boolean => typeof value === 'string' && value.toLowerCase().includes(part)
  return (row) =>
    wanted.every(([field, value]) => Reflect.get(row, field) === value) &&
    (part === '' || searchedFields.some((field) => contains(Reflect.get(row, field))))
}

function userViewOf({ authenticator }: OperationContext, user: UserRow | undefined): UserView | undefined {
  if (user === undefined) return undefined
  const { name, roles = [], topics = [], groups = [], certificateNames = [], disabled = false } = user
  const tokens = (user.tokens ?? []).map(({ id, createdAtMs, expiresAtMs }) => ({ id, createdAtMs, expiresAtMs }))
  const passwords = (user.passwords ?? []).map(({ mechanism, iterations }) => ({ mechanism, iterations }))
  const isInTokensFile = authenticator.fileEntriesOf(name).length > 0
  return { name, roles, topics, groups, certificateNames, disabled, tokens, passwords, isInTokensFile }
}
