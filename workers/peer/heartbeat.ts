/**
 * What a broker sends on each route's control lane, two and a half times a second. It needs no answer.
 * Runs on: peer worker. Touches: nothing.
 */
import { isCount, isFlag, listOf, maybe, objectOf } from '#core/base/text/json-shape.js'
import { objectIn } from './wire.js'

export interface Heartbeat {
  /** The sender's verdict on the route. */
  readonly isSound: boolean
  /** How many frames it has sent, by the connection's id. */
  readonly sent: readonly (readonly [id: number, frames: number])[]
  /** The brokers to which it can pass traffic on. Absent: the same as before. */
  readonly reaches?: readonly number[] | undefined
}

// The shape checks what the interface promises; a missing count only disables the check of its connection.
const isHeartbeat = objectOf({ isSound: isFlag, sent: listOf(listOf(isCount)), reaches: maybe(listOf(isCount)) }) as (
  value: unknown,
) => value is Heartbeat

export function heartbeatIn(body: Buffer): Heartbeat | undefined {
  const value = objectIn(body)
  return isHeartbeat(value) ? value : undefined
}
