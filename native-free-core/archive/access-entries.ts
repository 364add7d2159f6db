/**
 * Access entries are users, ACLs, quotas and settings. This decides which of them a restore or a standby copies, and
 * which changes make a cluster equal to their source.
 * Runs on: the archive worker, front-end threads. Touches: nothing.
 */
import type { BrokerConfig } from '#core/base/config/broker-config.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { roleText } from '#core/cluster/metadata/archive-commands.js'
import { regionOf } from '#core/cluster/metadata/archive-image.js'
import type { MetadataImage } from '#core/cluster/metadata/metadata-image.js'
import type { RowTables } from '#core/cluster/metadata/row-tables.js'
import { keyOf, type RowChange, type RowOf, type TableName, tableNames } from '#core/cluster/metadata/rows.js'

export type AccessEntryLists = Partial<Record<TableName, readonly RowOf[TableName][]>>

/** Values from other machines could make a cluster unreachable, or stop its writes. */
export const machineSettings: readonly string[] = [
  'allowedHosts',
  'archiveCacheBytes',
  'diskReserveBytes',
  'maxInFlightBytes',
] satisfies (keyof BrokerConfig)[]

/** The others belong to an archive, so only a takeover restores them. */
export const ownSettings: readonly string[] = [
  ...machineSettings,
  ...(['archiveBytesPerSecond', 'archiveIntervalMs', 'backupRetentionMs'] satisfies (keyof BrokerConfig)[]),
]

export function isSettingAmong(names: readonly string[], change: RowChange): boolean {
  return change.table === 'settings' && names.includes(change.row.name)
}

/** A table that `wanted` lacks stays as it is. */
export function changesTowards(tables: RowTables, wanted: AccessEntryLists): RowChange[] {
  const changes: RowChange[] = []
  for (const table of tableNames) {
    if (wanted[table] === undefined) continue
    const others = new Map<string, readonly [number, unknown]>(tables[table].entries)
    for (const row of wanted[table]) {
      const change = { table, action: 'set', row } as RowChange
      const key = keyOf(change)
      if (JSON.stringify(tables[table].get(key)) !== JSON.stringify(row)) changes.push(change)
      others.delete(key)
    }
    for (const [, row] of others.values()) changes.push(deletionOf({ table, action: 'delete', row } as RowChange))
  }
  return changes.sort((one, other) => stepOf(one) - stepOf(other))
}

function deletionOf(change: RowChange): RowChange {
  return change.table === 'users' ? { ...change, row: { name: change.row.name } } : change
}

/** The changes may take many commands. In this order, rights are withdrawn before any are granted. */
function stepOf({ table, action, row }: RowChange): number {
  const isDenial = table === 'acls' && row.permission === 'deny'
  if (action === 'delete') return isDenial ? 4 : 0
  if (table !== 'acls') return 2
  return isDenial ? 1 : 3
}

/** Throws NOT_PRIMARY if the other region's next point would undo the change. */
export function checkRegionOfAccessChanges(image: MetadataImage, changes: readonly RowChange[]): void {
  const region = regionOf(image)
  if (region.role !== 'standby' && region.change !== 'switch') return
  if (changes.every((change) => isSettingAmong(ownSettings, change))) return
  const remedy = 'change users, ACLs, quotas and shared settings in the primary region'
  throw new StreamBusError('NOT_PRIMARY', `this cluster is ${roleText(region)}; ${remedy}`)
}
