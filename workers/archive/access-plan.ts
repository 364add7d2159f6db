/**
 * Decides whether a restore brings back users, ACLs, quotas and settings, and from which point.
 * Runs on: the archivist. Touches: the store (reads).
 *
 * An old point has credentials that were revoked since. So only a new cluster gets access entries without asking,
 * and it gets the newest ones, whichever point its records come from.
 */
import type { PlannedAccess, RestoreRequest } from '#core/archive/archive-api.js'
import { type StoredCatalog, summaryOf } from '#core/archive/catalog.js'
import { isSettingAmong, machineSettings, ownSettings } from '#core/archive/access-entries.js'
import { restoreCommand } from '#core/archive/restore-request.js'
import type { RestoreJob } from '#core/cluster/metadata/archive-image.js'
import type { MetadataImage } from '#core/cluster/metadata/metadata-image.js'
import { keyOf, type RowChange, tableNames, type UserRow } from '#core/cluster/metadata/rows.js'
import type { ArchiveHost } from './host.js'
import type { Objects } from './objects.js'
import { listText, refusal } from './refusal.js'
import { changesTo, lacksLoginsFor } from './stored-tables.js'

interface AccessPlan {
  readonly notes: readonly string[]
  readonly access?: PlannedAccess
  readonly rows?: RestoreJob['rows']
}

const subject = 'users, ACLs, quotas and settings'

export function keptSettingsOf({ isTakeOver }: NonNullable<RestoreJob['rows']>): readonly string[] {
  return isTakeOver ? machineSettings : ownSettings
}

export async function planAccess(
  host: ArchiveHost,
  objects: Objects,
  request: RestoreRequest,
  points: { readonly chosen: StoredCatalog; readonly latest: StoredCatalog },
): Promise<AccessPlan> {
  const { access, topics, takeOver = false } = request
  const isAsked = access !== undefined
  const { head, name } = isAsked ? points.chosen : points.latest
  const hasEntries = tableNames.some((table) => head.tables?.[table]?.name !== undefined)
  if (access === false || (!isAsked && (topics !== undefined || !hasEntries))) return { notes: [] }
  if (head.tables === undefined)
    throw refusal(`point ${head.number} is from a release without ${subject}`, 'Choose a later one')
  if (lacksLoginsFor(host, head)) {
    const what = 'the backup has users or ACLs, but this cluster asks for no login'
    if (!isAsked && !takeOver) return { notes: [`Everyone can read the restored topics: ${what}.`] }
    const without =
      access === 'only' ? '' : `, or restore only the topics: ${restoreCommand({ ...request, access: false })}`
    throw refusal(what, `Set tokensFile on every broker${without}`)
  }
  if (!isAsked && !isNew(host.image(), request)) {
    if (!takeOver) {
      const command = restoreCommand({ access: 'only', from: request.from, at: { number: points.chosen.head.number } })
      return { notes: [`This cluster keeps its ${subject}. To replace them by the point's, run ${command}.`] }
    }
    const [keepingCommand, replacingCommand] = [false, true].map((wanted) =>
      restoreCommand({ ...request, access: wanted }),
    )
    throw refusal(
      `this cluster has its own ${subject}`,
      `To replace them, run ${replacingCommand}. To leave them as they are, run ${keepingCommand}`,
    )
  }
  // Of a joined catalog, they are those of its whole point.
  const rows = { point: name.split('+')[0]!, isTakeOver: takeOver }
  const all = await changesTo(host, objects, head)
  const isKept = (change: RowChange): boolean => isSettingAmong(keptSettingsOf(rows), change)
  const changes = all.filter((change) => !isKept(change))
  const kept = all.filter(isKept).map(keyOf)
  const notes = [
    ...(isAsked ? revivalNotes(host.image(), changes) : []),
    ...(kept.length === 0 ? [] : [`These settings belong to one cluster, and stay as they are: ${kept.join(', ')}.`]),
  ]
  return { notes, rows, access: { point: summaryOf(head), tables: countsOf(host.image(), changes) } }
}

/** Another cluster's users must not get rights to topics that are already here. */
function isNew({ rows, topics }: MetadataImage, { takeOver }: RestoreRequest): boolean {
  if (takeOver === true) return tableNames.every((table) => rows[table].size === 0)
  return tableNames.every((table) => rows[table].version === 0) && topics.every(({ isInternal }) => isInternal === true)
}

function countsOf({ rows }: MetadataImage, changes: readonly RowChange[]): PlannedAccess['tables'] {
  return tableNames.map((table) => {
    const counts = { table, added: 0, changed: 0, deleted: 0 }
    for (const change of changes.filter((one) => one.table === table)) {
      const exists = rows[table].get(keyOf(change)) !== undefined
      counts[change.action === 'delete' ? 'deleted' : exists ? 'changed' : 'added']++
    }
    return counts
  })
}

function revivalNotes({ rows }: MetadataImage, changes: readonly RowChange[]): string[] {
  const names = changes.flatMap(({ table, action, row }) => {
    if (table !== 'users') return []
    const present = rows.users.get(row.name)
    const isEnabled = present?.disabled === true && (action === 'delete' || row.disabled !== true)
    const valid = loginsOf(present)
    return isEnabled || loginsOf(row).some((login) => !valid.includes(login)) ? row.name : []
  })
  if (names.length === 0) return []
  return [`Credentials that are not valid now will work again, even if they were revoked: ${listText(names)}.`]
}

function loginsOf(user: UserRow | undefined): string[] {
  if (user === undefined || user.disabled === true) return []
  const { tokens = [], passwords = [], certificateNames = [] } = user
  return [...tokens, ...passwords, ...certificateNames].map((login) => JSON.stringify(login))
}
