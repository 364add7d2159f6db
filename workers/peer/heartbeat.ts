/**
 * The message that a broker sends on each route's control lane, 2.5 times a second. It needs no response.
 * Runs on: peer worker. Touches: nothing.
 */
import { isCount, isFlag, listOf, maybe, objectOf } from '#core/base/text/json-shape.js'
import { objectIn } from '../shared/peer-wire/wire.js'

export interface Heartbeat {
  /** Whether the sender considers the route sound. */
  readonly isSound: boolean
  /** The number of frames that the sender has sent, by connection id. */
  readonly sent: readonly (readonly [id: number, frames: number])[]
  /** The brokers to which the sender can relay traffic. Absent if unchanged. */
  readonly reaches?: readonly number[] | undefined
}

// Validates the shape that the interface declares. A missing count only disables the check of its connection.
const isHeartbeat = objectOf({ isSound: isFlag, sent: listOf(listOf(isCount)), reaches: maybe(listOf(isCount)) }) as (
  value: unknown,
) => value is Heartbeat

export function heartbeatIn(body: Buffer): Heartbeat | undefined {
  const value = objectIn(body)
  return isHeartbeat(value) ? value : undefined
}
