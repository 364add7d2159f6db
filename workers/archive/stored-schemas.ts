/**
 * The schema registry in the archive. Its rows are one object, which points share until it changes.
 * Runs on: the archivist. Touches: the stores, the registry.
 */
import type { PointHead, StoredTable } from '#core/archive/catalog.js'
import type { RestoreRequest } from '#core/archive/archive-api.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { hasRegistry } from '#core/cluster/metadata/internal-topics.js'
import type { RegistryRow } from '#core/wire/schemas/registry-rows.js'
import type { ArchiveHost } from './host.js'
import type { Objects } from './objects.js'
import { refusal } from './refusal.js'
import { reusableTable } from './rekey.js'

/** Call it after the cut, so that it has the schema of every record in the point. */
export async function storeSchemas(
  host: ArchiveHost,
  objects: Objects,
  parent: PointHead | undefined,
): Promise<{ readonly table: StoredTable | undefined; readonly isCurrent: boolean }> {
  const before = parent?.tables?.schemas
  if (!hasRegistry(host.image())) return { table: undefined, isCurrent: true }
  // A registry without a leader must not stop the uploads of other partitions.
  const read = await host.schemas.read(reusableTable(parent, 'schemas')?.digest).catch(() => null)
  if (read?.rows === undefined) return { table: read === undefined ? undefined : before, isCurrent: read !== null }
  const { name } = await objects.putJson((parent?.number ?? -1) + 1, read.rows)
  return { table: { count: read.rows.length, digest: read.digest, name }, isCurrent: true }
}

/** Adds the schemas that the cluster lacks. Returns notes for the operator. */
export async function restoreSchemas(
  host: ArchiveHost,
  objects: Objects,
  head: PointHead,
  { topics, takeOver }: Pick<RestoreRequest, 'topics' | 'takeOver'>,
  way: 'plan' | 'add',
): Promise<string[]> {
  const name = head.tables?.schemas?.name
  if (name === undefined || topics?.length === 0) return []
  const isLossy = head.clusterId !== host.image().clusterId
  const rows = await objects.json<RegistryRow[]>(name).catch((error: unknown) => {
    if (StreamBusError.from(error).name !== 'ARCHIVE_DAMAGED') throw error
  })
  if (rows === undefined) return [`No schema is restored, because ${name} is damaged. Another point may have them.`]
  const { count, conflict } = await host.schemas.write({ rows, way, topics, isLossy })
  if (conflict === undefined) return count === 0 ? [] : [`Versions of schemas that come back with their ids: ${count}.`]
  if (takeOver === true)
    throw refusal(
      `this cluster has schemas, and ${conflict}`,
      'Stop the clients that register them, and delete the subjects permanently',
    )
  const remedy = 'To keep their ids, restore into a cluster without schemas.'
  return [`No schema is restored, because ${conflict}. The records may be decoded wrongly. ${remedy}`]
}

/** Makes a standby's registry that of the point. */
export async function followSchemas(
  host: ArchiveHost,
  objects: Objects,
  head: PointHead,
  isLossy: boolean,
): Promise<void> {
  const name = head.tables?.schemas?.name
  if (name === undefined && !hasRegistry(host.image())) return
  await host.schemas.write({
    rows: name === undefined ? [] : await objects.json<RegistryRow[]>(name),
    way: 'replace',
    isLossy,
  })
}
