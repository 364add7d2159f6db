/**
 * The error for a record that a group's consumer can't get past.
 * Runs on: main thread of clients, browsers. Touches: nothing.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { FailedAt } from '../batch-reader.js'
import { commandText } from './command-text.js'
import { reasonOf } from './dead-letters.js'

/** `firstOffset` is the partition's first unfinished offset, for when records of other keys may be unfinished too. */
export function stoppedError(
  at: FailedAt & { readonly firstOffset?: number },
  cause: unknown,
  attempts: number,
  group: string,
  server: string,
): StreamBusError {
  const { topic, partition, offset, lastOffset, firstOffset = -1 } = at
  const tried = attempts === 1 ? '' : ` after ${attempts} attempts`
  const message = `${topic}-${partition} has stopped at offset ${offset}${tried}: ${reasonOf(cause)}`
  const place = ['--topic', topic, '--partition', `${partition}`, '--to', `${lastOffset + 1}`]
  const others =
    firstOffset >= 0 && firstOffset < offset ? ` and all unfinished ones from offset ${firstOffset} to it` : ''
  const remedy =
    `Fix the cause and start the consumer again. To skip the record${others}, end the group's consumers and run: ` +
    // `--create` is needed because a group without committed offsets disappears with its last member.
    commandText('group reset-offsets', group, [...place, '--server', server, '--create'])
  return new StreamBusError('PROCESSING_FAILED', message, { cause, remedy })
}
