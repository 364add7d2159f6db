/**
 * What both ends of a produce socket agree on. docs/reference/protocol.md describes the exchange.
 * Runs on: main, shards, clients in Node.js. Touches: nothing.
 */
import { BatchAttribute, BatchLayout, batchHeaderBytes } from '#core/storage/log/record-batch.js'

export const produceSocketUpgrade = 'streambus.produce.v1'
export const secretHeader = 'streambus-secret'
/** How long an offer holds, and how long the handshake may then take. */
export const openingMs = 5000

const unusual = BatchAttribute.codecMask | BatchAttribute.transactional

/**
 * Whether the batch at bytes[start, start + length) may use a produce socket. Unpacking and transactions need main,
 * and only an idempotent batch can be sent again when the socket ends.
 */
export function suitsProduceSocket(bytes: Uint8Array, start: number, length: number, acks: number): boolean {
  if (length < batchHeaderBytes || (acks !== -1 && acks !== 1)) return false
  const hasProducerId = bytes[start + BatchLayout.producerIdAt]! < 0x80
  return hasProducerId && (bytes[start + BatchLayout.attributesAt + 1]! & unusual) === 0
}
