/**
 * The frames with which one broker refuses another.
 * Runs on: peer worker. Touches: the connection that is refused.
 */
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

/** A refusal without a special cause is plain text, so that a broker that is too old can log it too. */
export function sendRefusal(connection: Pick<Connection, 'send'>, { text, cause }: Refusal): void {
  const bytes = Buffer.from(text).subarray(0, longestTextBytes)
  if (cause === 'other') connection.send(Kind.refusal, bytes)
  else connection.send(Kind.refusalWithCause, Buffer.from([causes.indexOf(cause), ...bytes]))
}

export function refusalIn(kind: number, body: Buffer): Refusal {
  const textAt = kind === Kind.refusal ? 0 : 1
  const text = visibleInLine(body.toString('utf8', textAt, textAt + longestTextBytes))
  return { text, cause: (kind === Kind.refusalWithCause && causes[body[0] ?? 0]) || 'other' }
}
