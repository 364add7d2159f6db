/**
 * What `kind: streams` means for the other settings of a topic.
 * Runs on: every thread. Touches: nothing.
 */
import { StreamBusError } from '../errors/streambus-error.js'

type Entries = Readonly<Record<string, string>>

const cutsStreams = 'retention would cut off the start of streams that are in use. Give each stream a TTL instead'

/** The only value that each of these settings may have, and why. */
const fixedSettings: Readonly<Record<string, readonly [string, string]>> = {
  'cleanup.policy': ['delete', 'compaction would keep only the last append of each stream'],
  flush: ['commit', 'after a power cut, offsets that readers have seen would point to other data'],
  'key.index': ['all', 'streams are read through the index'],
  migrating: ['false', 'only plain records can be copied'],
  'retention.bytes': ['-1', cutsStreams],
  'retention.ms': ['-1', cutsStreams],
  'schema.validation': ['none', 'an append is a piece of a stream, and not a value'],
}

/** Space is freed in whole segments, so they are smaller. */
export const streamTopicDefaults: Entries = {
  ...Object.fromEntries(Object.entries(fixedSettings).map(([name, [value]]) => [name, value])),
  'segment.bytes': String(64 << 20),
}

export function holdsStreams(entries: Entries): boolean {
  return entries['kind'] === 'streams'
}

/** Throws INVALID_CONFIG. `before` holds the topic's current entries, if it exists. */
export function checkTopicKind(topic: string, entries: Entries, before = entries): void {
  if (holdsStreams(entries) !== holdsStreams(before)) {
    const remedy = 'Create another topic with the kind that you need.'
    throw new StreamBusError('INVALID_CONFIG', `the kind of topic ${topic} can't be changed`, { remedy })
  }
  if (!holdsStreams(entries)) return
  for (const [name, [value, why]] of Object.entries(fixedSettings)) {
    if ((entries[name] ?? value) === value) continue
    const what = `topic ${topic} holds streams, so ${name} must be ${value}, not ${entries[name]}: ${why}`
    throw new StreamBusError('INVALID_CONFIG', what)
  }
}

/**
 * Whether the topic lies between two stages of a flow or of Kafka Streams, which delete each record once they have
 * processed it. Flows give such a topic these two settings.
 */
export function isTrimmedByReader(topic: { name: string; configs: Readonly<Record<string, string>> }): boolean {
  const { name, configs } = topic
  if (configs['retention.ms'] !== '-1') return false
  return name.endsWith('-repartition') || configs['message.timestamp.after.max.ms'] === `${Number.MAX_SAFE_INTEGER}`
}
