/**
 * Writes large WebSocket frames through buffers that are reused. ws takes a new one for each frame, which causes a full
 * garbage collection every 64 MB.
 * Runs on: main thread of clients. Touches: the socket, a pool of its thread.
 */
import type { Socket } from 'node:net'
import { threadBlocks } from '#core/base/bytes/block-pool.js'
import type { Masking } from './node-masking.js'

/** From this size on, a frame's length takes eight bytes. */
export const largeFrameBytes = 65_536
const wholeBinary = 0x82
const maskedAndLong = 0x80 | 127
const lengthAt = 2
const maskAt = 10
const headerBytes = 14
threadBlocks.startTimer = setTimeout

export function writeLargeFrame(
  socket: Socket,
  payload: Uint8Array,
  masking: Masking,
  fillMask: (mask: Uint8Array) => void,
  sent: ((error: Error | undefined) => void) | undefined,
): void {
  const block = threadBlocks.take(payload.length)
  const { bytes, view, start, end } = block
  const at = start - headerBytes
  bytes[at] = wholeBinary
  bytes[at + 1] = maskedAndLong
  view.setBigUint64(at + lengthAt, BigInt(payload.length))
  const mask = bytes.subarray(at + maskAt, start)
  fillMask(mask)
  masking.mask(payload, mask, bytes, start, payload.length)
  socket.write(bytes.subarray(at, end), (error) => {
    if (!error) threadBlocks.release(block)
    sent?.(error ?? undefined)
  })
}
