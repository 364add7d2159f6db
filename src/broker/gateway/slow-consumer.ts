/**
 * The end of a slow consumer: a client that asks for more than it reads loses its connection, so that what waits for it
 * is bounded. Before that, the session pauses deliveries and keeps fetches back.
 * Runs on: main. Touches: the socket.
 */
import type { BrokerConfig } from '#core/base/config/broker-config.js'
import { closeCodes } from './origin-policy.js'
import type { Socket } from './transport.js'

type SendLimits = Pick<BrokerConfig, 'maxSendBufferBytes' | 'maxFrameBytes'>

/**
 * True when `sizeBytes` more would be too much: then the socket was closed. `largeBytes` is the size of a frame with a
 * very large record, behind which other answers still need room.
 */
export function closedAsSlowConsumer(socket: Socket, sizeBytes: number, limits: SendLimits, largeBytes = 0): boolean {
  const { maxSendBufferBytes, maxFrameBytes } = limits
  const buffered = socket.bufferedBytes()
  const moreBytes = Math.max(maxFrameBytes, Math.min(largeBytes + maxFrameBytes / 4, 2 * maxFrameBytes))
  if (buffered === 0 || buffered + sizeBytes <= maxSendBufferBytes + moreBytes) return false
  // No failure message: there is no room for one either.
  socket.close(closeCodes.slow, 'SLOW_CONSUMER')
  return true
}
