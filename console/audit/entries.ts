/**
 * Finds the newest entries of the audit topic that a view and a search ask for.
 * Runs on: browsers. Touches: the broker.
 */
import { auditTopicName } from '#core/cluster/metadata/internal-topics.js'
import type { AuditEntry } from '#core/frontend/auth/audit.js'
import type { Client } from '#src/client/exports.js'

export type StoredEntry = AuditEntry & { readonly time: string; readonly broker: number; readonly offset: number }

export interface FoundEntries {
  /** The newest first. */
  readonly entries: readonly StoredEntry[]
  readonly hasOlder: boolean
}

export const views = [
  {
    path: '',
    name: 'Changes',
    filter: 'value.outcome != "denied" && !(value.operation in ["Authenticate", "Traffic"])',
  },
  { path: 'refusals', name: 'Refusals', filter: 'value.outcome == "denied"' },
  { path: 'logins', name: 'Logins', filter: 'value.operation == "Authenticate"' },
  { path: 'traffic', name: 'Traffic', filter: 'value.operation == "Traffic"' },
] as const

export const maxEntries = 200

export function filterOf(view: (typeof views)[number], search: string, showsRoutine: boolean): string {
  const parts = [
    view.filter,
    view.path === '' && !showsRoutine && '!has(value.details.isRoutine)',
    search && `text.contains(${JSON.stringify(search)})`,
  ]
  return parts.filter(Boolean).join(' && ')
}

/** Searches the last `depth` records. The outcome of a change replaces its start. */
export async function findEntries(
  client: Client,
  filter: string,
  depth: number,
  signal: AbortSignal,
): Promise<FoundEntries> {
  const { partitions } = await client.admin().describeTopic(auditTopicName, { signal })
  const found = new Map<unknown, StoredEntry>()
  const decoder = new TextDecoder()
  for await (const { value, offset } of client
    .consumer({ topic: auditTopicName, from: { last: depth }, filter, untilEnd: true, signal })
    .records()) {
    // Only brokers write to this topic.
    const entry = { ...JSON.parse(decoder.decode(value!)), offset } as StoredEntry
    found.set(entry.changeId ?? offset, entry)
    if (found.size > maxEntries) found.delete(found.keys().next().value)
  }
  return {
    entries: [...found.values()].reverse(),
    hasOlder: partitions[0]!.highWatermark - partitions[0]!.logStartOffset > depth,
  }
}
