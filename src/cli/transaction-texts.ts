/**
 * Transactions in words, for `transaction` and `doctor`.
 * Runs on: main. Touches: nothing.
 */
import { aliasOf } from '#core/base/text/name-alias.js'
import { spanText } from '#core/base/text/quantities.js'
import type { UnfinishedTransaction } from '#src/client/index.js'
import { quoted } from './command-line.js'
import { printable } from '#src/terminal/text-width.js'

const maxNamed = 3

export function nameOf({ transactionalId, producerId }: UnfinishedTransaction): string {
  return transactionalId === null ? `producer ${producerId}` : `"${printable(aliasOf(transactionalId))}"`
}

export const ageOf = ({ ageMs }: UnfinishedTransaction): string => spanText(ageMs)

/** Names the offsets at which readers wait for the transaction. Empty if there are none. */
export function heldText({ partitions }: UnfinishedTransaction): string {
  const held = partitions.filter(({ firstOffset }) => firstOffset >= 0)
  const named = held
    .slice(0, maxNamed)
    .map(({ topic, partition, firstOffset }) => `${topic}-${partition} at ${firstOffset}`)
  return named.join(', ') + (held.length > maxNamed ? ` and ${held.length - maxNamed} more` : '')
}

/** Returns the abort command, without the program's name. */
export function abortCommand({ transactionalId, producerId }: UnfinishedTransaction): string {
  const isPlain = transactionalId !== null && !transactionalId.startsWith('-')
  return `transaction abort ${isPlain ? quoted(aliasOf(transactionalId)) : `--producer ${producerId}`}`
}
