/**
 * What `key.index` means for the other settings of a topic, and for its records.
 * Runs on: every thread. Touches: nothing.
 */
type Entries = Readonly<Record<string, string>>

const keepingAll: Entries = { 'retention.ms': '-1' }
const compacting: Entries = { ...keepingAll, 'cleanup.policy': 'compact' }
/** Consumers see each change for as long as in any other topic. */
const compactingLate: Entries = { ...compacting, 'min.compaction.lag.ms': String(7 * 86_400_000) }

/** A table keeps its keys, unless the user has chosen what it deletes. Its own entries outweigh the result. */
export function tableDefaultsOf(entries: Entries): Entries {
  const { 'key.index': mode = 'none' } = entries
  if (mode === 'none' || 'cleanup.policy' in entries || 'retention.ms' in entries) return {}
  if (mode === 'all' || 'retention.bytes' in entries) return keepingAll
  return 'max.compaction.lag.ms' in entries ? compacting : compactingLate
}

/** Adds what keeps a change of the index from deleting records. In `changes`, an empty value means the default. */
export function keepingRecords(before: Entries, changes: Entries): Entries {
  const { 'key.index': mode = before['key.index'] } = changes
  const isChosen = Boolean(changes['cleanup.policy'] || changes['retention.ms'])
  const isLess = mode !== before['key.index'] && mode !== 'all'
  return isLess && !isChosen && 'retention.ms' in tableDefaultsOf(before) ? { ...changes, ...keepingAll } : changes
}

/**
 * Whether a flow keeps its state in the topic. A flow writes to the partition of the record that it has read, which
 * need not be that of the key. It gives such topics a name with a dot, and these settings.
 */
export function holdsFlowState({ name, configs }: { readonly name: string; readonly configs: Entries }): boolean {
  const hasSize = configs['segment.bytes'] === String(32 << 20) || configs['max.message.bytes'] === String(16 << 20)
  return hasSize && configs['cleanup.policy'] === 'compact' && name.includes('.')
}
