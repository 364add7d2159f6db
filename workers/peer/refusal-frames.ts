/**
 * The frames with which one broker refuses another.
 * Runs on: peer worker. Touches: the connection that is refused.
 */
import { isBan, isWrongSecret } from '#core/base/errors/released-words.js'
import { visibleInLine } from '#core/base/text/safe-text.js'
import type { Refusal, RefusalCause } from '#core/threads/mailbox/peer-messages.js'
import type { Connection } from './connection.js'
import { Kind } from '../shared/peer-wire/wire.js'

const longestTextBytes = 2000
/** A cause's index goes over the wire, so only append. */
const causes: readonly RefusalCause[] = ['other', 'wrong secret', 'ban']

export function isRefusal(kind: number): boolean {
  return kind === Kind.refusal || kind === Kind.refusalWithCause
}

export function sendRefusal(connection: Pick<Connection, 'send' | 'readsCauses'>, { text, cause }: Refusal): void {
  const bytes = Buffer.from(text).subarray(0, longestTextBytes)
  if (connection.readsCauses) connection.send(Kind.refusalWithCause, Buffer.from([causes.indexOf(cause), ...bytes]))
  else connection.send(Kind.refusal, bytes)
}

export function refusalIn(kind: number, body: Buffer, ownBrokerId: number): Refusal {
  const textAt = kind === Kind.refusal ? 0 : 1
  const text = visibleInLine(body.toString('utf8', textAt, textAt + longestTextBytes))
  if (kind === Kind.refusalWithCause) return { text, cause: causes[body[0] ?? 0] ?? 'other' }
  // Releases up to 0.20 send only words.
  return { text, cause: isBan(text, ownBrokerId) ? 'ban' : isWrongSecret(text) ? 'wrong secret' : 'other' }
}
