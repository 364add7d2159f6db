/**
 * What `delay.max.ms` means for the other settings of a topic.
 * Runs on: every thread. Touches: nothing.
 */
import { StreamBusError } from '../errors/streambus-error.js'
import { hasCompactPolicy, hasDelays, isTiered, keyIndexModeOf } from './topic-config.js'
import { holdsStreams } from './topic-kind.js'

type Entries = Readonly<Record<string, string>>

/** Returns the setting that contradicts delays, and why. */
function obstacleOf(entries: Entries): readonly [string, string] | undefined {
  if (holdsStreams(entries)) return ['kind', 'streams have no jobs']
  if (entries['message.timestamp.type'] === 'LogAppendTime') {
    return ['message.timestamp.type', "the broker's time would replace each job's due time"]
  }
  if (Number(entries['retention.bytes']) >= 0) return ['retention.bytes', 'it would delete jobs before they are due']
  if (hasCompactPolicy(entries)) return ['cleanup.policy', 'compaction would delete jobs before they are due']
  if (isTiered(entries)) return ['remote.storage.enable', 'the index of due times needs all records on the disk']
  return keyIndexModeOf(entries) === 'none' ? undefined : ['key.index', 'a topic has one index, of keys or due times']
}

/** Throws INVALID_CONFIG. `before` holds the topic's current entries, if it exists. */
export function checkDelays(topic: string, entries: Entries, before = entries): void {
  if (hasDelays(before) && !hasDelays(entries)) {
    const what = `delay.max.ms of topic ${topic} can't be switched off, because jobs may still wait for their time`
    throw new StreamBusError('INVALID_CONFIG', what, { remedy: 'Set it to 1 to stop long delays, or use a new topic.' })
  }
  const obstacle = hasDelays(entries) ? obstacleOf(entries) : undefined
  if (obstacle === undefined) return
  const [name, why] = obstacle
  const what = `topic ${topic} can't have both delay.max.ms and ${name}=${entries[name]}: ${why}`
  throw new StreamBusError('INVALID_CONFIG', what, { remedy: 'Give delayed jobs a topic of their own.' })
}
