/**
 * Turns the outcomes that refuse a command into errors.
 * Runs on: front-end threads. Touches: nothing.
 */
import type { ErrorName } from '#core/base/errors/error-table.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { StreamVerdict, StreamOutcome, Verdict } from '#core/coordinators/streams/stream-commands.js'
import type { StreamState } from '#core/coordinators/streams/stream-state.js'

type Refused = Pick<StreamVerdict, 'kind' | 'state' | 'producer'>
type Wording = readonly [name: ErrorName, message: string, remedy?: string]

/** Carries what a client needs to recover: the final offset, the current epoch, the expected sequence. */
export class StreamRefusal extends StreamBusError {
  readonly outcome: Refused

  constructor(path: string, outcome: Refused) {
    const [name, message, remedy] = wordings[outcome.kind]!(outcome)
    super(name, `stream ${quoted(path)} ${message}`, remedy === undefined ? {} : { remedy })
    this.outcome = outcome
  }
}

const keptForForks = 'was deleted, and is kept only for its forks'

const wordings: Partial<Record<Verdict, (outcome: Refused) => Wording>> = {
  deleted: () => ['STREAM_GONE', keptForForks, 'Use one of its forks, or another path.'],
  closed: () => ['STREAM_CLOSED', 'is closed'],
  conflict: ({ state }) =>
    state.life === 'live'
      ? ['STREAM_CONFLICT', `exists with other settings (${settingsOf(state)})`, 'Delete it, or use another path.']
      : ['STREAM_CONFLICT', keptForForks, 'Use another path.'],
  wrongType: ({ state }) => ['STREAM_CONFLICT', `holds ${state.contentType}`, 'Send that Content-Type.'],
  staleSeq: ({ state }) => [
    'STREAM_CONFLICT',
    `has already accepted Stream-Seq ${quoted(state.seq ?? '')}`,
    'Send one that sorts after it as text.',
  ],
  staleEpoch: ({ producer }) => ['INVALID_PRODUCER_EPOCH', `knows this producer with epoch ${producer?.epoch}`],
  epochNotAtZero: () => ['INVALID_REQUEST', "hasn't seen this epoch before", 'Begin each epoch with sequence 0.'],
  reused: () => [
    'STREAM_CONFLICT',
    'has other data with this sequence from this producer',
    'Raise the sequence for each append. After a restart, raise the epoch and begin at sequence 0.',
  ],
  gap: ({ producer }) => [
    'OUT_OF_ORDER_SEQUENCE_NUMBER',
    `expects sequence ${producer?.seq} from this producer`,
    'Send the missing appends first.',
  ],
}

function settingsOf({ contentType, isClosed, ttlSeconds, expiresAtMs, source }: StreamState): string {
  const settings = [contentType, isClosed ? 'closed' : 'open']
  if (ttlSeconds !== undefined) settings.push(`TTL ${ttlSeconds} s`)
  if (expiresAtMs !== undefined) settings.push(`expires ${new Date(expiresAtMs).toISOString()}`)
  if (source !== undefined) settings.push(`forked at position ${source.position}`)
  return settings.join(', ')
}

/** Throws unless the command was carried out, now or earlier. */
export function accepted(path: string, outcome: StreamOutcome): StreamVerdict {
  if (!('state' in outcome)) throw outcome.kind === 'sourceDeleted' ? deletedSource(path) : notFound(path)
  if (wordings[outcome.kind] !== undefined) throw new StreamRefusal(path, outcome)
  return outcome
}

export function notFound(path: string): StreamBusError {
  return new StreamBusError('STREAM_NOT_FOUND', `there is no stream ${quoted(path)}`)
}

export function deletedMeanwhile(path: string): StreamBusError {
  return new StreamBusError('STREAM_NOT_FOUND', `stream ${quoted(path)} has just expired or been deleted`)
}

export function deletedSource(path: string): StreamBusError {
  const remedy = 'Fork one of its forks instead.'
  return new StreamBusError('STREAM_CONFLICT', `stream ${quoted(path)} ${keptForForks}`, { remedy })
}

export function invalid(message: string, remedy: string): StreamBusError {
  return new StreamBusError('INVALID_REQUEST', message, { remedy })
}

export function quoted(text: string): string {
  return JSON.stringify(text.length > 200 ? `${text.slice(0, 200)}...` : text)
}
