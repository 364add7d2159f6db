/**
 * Users, ACLs, quotas and settings in the archive. Each table is one object, which points share until it changes.
 * Runs on: the archivist. Touches: the stores, the metadata.
 */
import type { ArchiveProblem } from '#core/archive/archive-api.js'
import { type PointHead, type StoredTable, type StoredTables, tableObjectsOf } from '#core/archive/catalog.js'
import { changesTowards, isSettingAmong, type AccessEntryLists } from '#core/archive/access-entries.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { inCommands } from '#core/cluster/metadata/row-commands.js'
import type { RowTable } from '#core/cluster/metadata/row-tables.js'
import { keyOf, type RowChange, type RowOf, type TableName, tableNames } from '#core/cluster/metadata/rows.js'
import { hashOf } from './blob-format.js'
import type { ArchiveHost } from './host.js'
import type { Objects } from './objects.js'
import { reusableTable } from './rekey.js'

const digests = new WeakMap<RowTable<unknown>, { readonly version: number; readonly digest: string }>()

/** Equal tables have equal digests in any cluster, whatever the order of their entries. */
function digestOf(table: RowTable<unknown>): string {
  const known = digests.get(table)
  if (known?.version === table.version) return known.digest
  const lines = Array.from(table.values(), (row) => JSON.stringify(row)).sort()
  const digest = hashOf([Buffer.from(lines.join('\n'))])
  digests.set(table, { version: table.version, digest })
  return digest
}

export function hasLogins({ config }: ArchiveHost): boolean {
  return config.tokensFile !== '' || config.tokenEntries !== ''
}

/** A broker without logins would refuse all clients once it has users, and would ignore ACLs. */
function canHold(host: ArchiveHost, table: TableName): boolean {
  return hasLogins(host) || table === 'quotas' || table === 'settings'
}

/** Whether the point has users or ACLs that this cluster can't take. */
export function lacksLoginsFor(host: ArchiveHost, { tables }: PointHead): boolean {
  return tableNames.some((table) => !canHold(host, table) && tables?.[table]?.name !== undefined)
}

/** Whether the point's cluster asks for logins, if only by its tokens file. */
export function asksForLogin({ tables }: PointHead): boolean {
  return tables?.users !== undefined
}

/** Whether everyone could read in this cluster what needs a login in the point's. */
export function wouldExpose(host: ArchiveHost, head: PointHead): boolean {
  return asksForLogin(head) && !hasLogins(host)
}

/** Uploads the tables that have changed since `parent`. They are all of one moment. */
export async function storeTables(
  host: ArchiveHost,
  objects: Objects,
  parent: PointHead | undefined,
): Promise<StoredTables | undefined> {
  const image = host.image()
  // Another takeover would read the newest point, so it must keep the old cluster's entries until they are restored.
  if (image.archive?.restore?.rows?.isTakeOver === true) return parent?.tables
  const store = async (table: TableName): Promise<[TableName, StoredTable]> => {
    const rows = image.rows[table]
    const [facts, before] = [{ count: rows.size, digest: digestOf(rows) }, reusableTable(parent, table)]
    if (before?.digest === facts.digest) return [table, before]
    if (facts.count === 0) return [table, facts]
    const { name } = await objects.putJson((parent?.number ?? -1) + 1, [...rows.values()])
    return [table, { ...facts, name }]
  }
  // An empty table would make the other region delete the entries that this one could not follow.
  const known = tableNames.filter((table) => canHold(host, table) || image.rows[table].size > 0)
  return Object.fromEntries(await Promise.all(known.map(store)))
}

/** The next point stores the tables with these objects again, because their digests match nothing. */
export function withStaleTables(head: PointHead, names: readonly string[]): PointHead {
  if (names.length === 0) return head
  const entries = Object.entries(head.tables ?? {})
  const tables = entries.map(([table, one]) => [table, names.includes(one.name ?? '') ? { ...one, digest: '' } : one])
  return { ...head, tables: Object.fromEntries(tables) as StoredTables }
}

/** Returns the objects of the point's tables that can't be read back. */
export async function damagedTablesOf(objects: Objects, head: PointHead): Promise<string[]> {
  const damaged: string[] = []
  for (const name of tableObjectsOf(head)) {
    await objects.sealed({ name }).catch((error: unknown) => {
      if (StreamBusError.from(error).name === 'ARCHIVE_DAMAGED') damaged.push(name)
    })
  }
  return damaged
}

/** Returns how the point's access entries differ from the cluster's. It downloads only the tables that differ. */
export async function changesTo(host: ArchiveHost, objects: Objects, { tables }: PointHead): Promise<RowChange[]> {
  const wanted: AccessEntryLists = {}
  for (const table of tableNames) {
    const stored = tables?.[table]
    if (stored === undefined || !canHold(host, table) || stored.digest === digestOf(host.image().rows[table])) continue
    wanted[table] = stored.name === undefined ? [] : await objects.json<RowOf[TableName][]>(stored.name)
  }
  return changesTowards(host.image().rows, wanted)
}

/** Gives the cluster the point's access entries. It can be repeated. Returns a problem for each refused setting. */
export async function copyTables(
  host: ArchiveHost,
  objects: Objects,
  head: PointHead,
  keptSettings: readonly string[],
  archiveRevision: number,
): Promise<ArchiveProblem[]> {
  const changes = (await changesTo(host, objects, head)).filter((change) => !isSettingAmong(keptSettings, change))
  const store = async (some: readonly RowChange[]): Promise<void> => {
    for (const command of inCommands(some)) await host.change({ ...command, archiveRevision })
  }
  await store(changes.filter(({ table }) => table !== 'settings'))
  const refused: ArchiveProblem[] = []
  for (const change of changes.filter(({ table }) => table === 'settings')) {
    await store([change]).catch((error: unknown) => {
      if (!StreamBusError.is(error) || error.name !== 'INVALID_CONFIG') throw error
      const what = `The setting ${keyOf(change)} was not copied: ${error.message}.`
      refused.push({
        code: 'OTHER',
        severity: 'warning',
        what,
        remedy: 'Give both clusters the same release and configuration.',
      })
    })
  }
  const count = changes.length - refused.length
  if (count > 0)
    host.log('info', `archive: changed ${count} users, ACLs, quotas or settings as of point ${head.number}`)
  return refused
}
