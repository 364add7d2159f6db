/**
 * Offsets as clients see them: a stream's generation and a position in it, 16 digits each, so that they sort as text.
 * Runs on: front-end threads. Touches: nothing.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { TopicImage } from '#core/cluster/metadata/metadata-image.js'
import type { StreamState } from '#core/coordinators/streams/stream-state.js'
import { invalid, quoted } from './stream-errors.js'

const digits = (number: number): string => String(number).padStart(16, '0')
/** Clients of other servers send this for the beginning of any stream. */
const zero = `${digits(0)}_${digits(0)}`

const generationLimit = 9e15
const generationsPerLoss = 1_000_000_007

/**
 * Returns the state as clients see it. After a restore that lost records, positions get other data, so the topic's
 * streams get another generation. An earlier offset then fails with STREAM_GONE.
 */
export function shownState(state: StreamState, { archive }: TopicImage): StreamState {
  const losses = archive?.losses ?? 0
  return losses === 0
    ? state
    : { ...state, generation: (state.generation + losses * generationsPerLoss) % generationLimit }
}

export function offsetOf(state: StreamState, position = state.position): string {
  return `${digits(state.generation)}_${digits(position)}`
}

/** Returns the position that an offset names, before the stream is known. Undefined means the stream's end. */
export function wantedPosition(offset: string): number | undefined {
  if (offset === 'now') return undefined
  if (offset === '-1') return 0
  if (/^\d{16}_\d{16}$/.test(offset)) return Math.min(Number(offset.slice(17)), Number.MAX_SAFE_INTEGER)
  throw invalid(`${quoted(offset)} is not an offset`, 'Use -1, now, or the Stream-Next-Offset of an earlier answer.')
}

/** Throws unless the offset belongs to this exact stream. */
export function positionIn(state: StreamState, offset: string): number {
  const position = wantedPosition(offset) ?? state.position
  if (offset.includes('_') && offset !== zero && !offset.startsWith(digits(state.generation))) {
    throw new StreamBusError(
      'STREAM_GONE',
      `offset ${offset} belongs to another stream, or an earlier one at this path`,
    )
  }
  if (position <= state.position) return position
  throw invalid(`offset ${offset} is beyond the stream's end, ${offsetOf(state)}`, 'Use an offset of this stream.')
}
