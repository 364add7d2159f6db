/**
 * A key of a streams topic, as lists show it.
 * Runs on: main, the console. Touches: nothing.
 */
import { readStreamHeader, streamHeaderIn } from '#core/coordinators/streams/stream-record.js'
import { expiryMs, type StreamState } from '#core/coordinators/streams/stream-state.js'
import type { KeyRecord } from './key-index.js'

/** Returns undefined if the stream is deleted or has expired. */
export function liveStreamOf({ headers }: KeyRecord, nowMs: number): StreamState | undefined {
  const { state } = readStreamHeader(streamHeaderIn(headers))
  return state.life === 'live' && expiryMs(state) > nowMs ? state : undefined
}
