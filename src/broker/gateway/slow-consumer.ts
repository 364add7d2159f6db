/**
 * Disconnects a slow consumer: a client that requests more than it reads is closed, which bounds the data buffered for
 * it. Before that point, the session pauses deliveries and holds back fetches.
 * Runs on: main. Touches: the socket.
 */
import type { BrokerConfig } from '#core/base/config/broker-config.js'
import { closeCodes } from './origin-policy.js'
import type { Socket } from './transport.js'

type SendLimits = Pick<BrokerConfig, 'maxSendBufferBytes' | 'maxFrameBytes'>

/**
 * Closes the socket and returns true if `sizeBytes` more would exceed the limit. `largeBytes` is the size of a frame
 * with a very large record, behind which other responses still need space.
 */
export function closedAsSlowConsumer(socket: Socket, sizeBytes: number, limits: SendLimits, largeBytes = 0): boolean {
  const { maxSendBufferBytes, maxFrameBytes } = limits
  const buffered = socket.bufferedBytes()
  const moreBytes = Math.max(maxFrameBytes, Math.min(largeBytes + maxFrameBytes / 4, 2 * maxFrameBytes))
  if (buffered === 0 || buffered + sizeBytes <= maxSendBufferBytes + moreBytes) return false
  // Send no failure message, because there is no buffer space for that either.
  socket.close(closeCodes.slow, 'SLOW_CONSUMER')
  return true
}
