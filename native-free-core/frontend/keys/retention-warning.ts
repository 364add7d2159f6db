/**
 * The warning for a topic whose key index will lose keys to retention.
 * Runs on: main, the command line, the console. Touches: nothing.
 */

/** `entries` is the topic's configuration, with or without defaults. */
export function retentionWarningOf(topic: string, entries: Readonly<Record<string, string>>): string | undefined {
  const limits = retentionLimitsOf(entries)
  if ((entries['key.index'] ?? 'none') === 'none' || limits.length === 0) return undefined
  const remedy = `To keep them, set ${limits.map((name) => `${name}=-1`).join(' and ')}, or cleanup.policy=compact.`
  return `Retention will delete the keys of ${topic} that haven't been written for a while. ${remedy}`
}

/** The settings that make a topic delete records even if they are the latest of their key. */
export function retentionLimitsOf(entries: Readonly<Record<string, string>>): string[] {
  if (entries['kind'] === 'streams' || entries['cleanup.policy'] === 'compact') return []
  const limits = { 'retention.ms': entries['retention.ms'], 'retention.bytes': entries['retention.bytes'] ?? '-1' }
  return Object.entries(limits).flatMap(([name, value]) => (value === '-1' ? [] : name))
}
