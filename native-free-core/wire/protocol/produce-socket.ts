/**
 * What both ends of a produce socket or a data socket agree on. docs/reference/protocol.md describes the exchange.
 * Runs on: main, shard and network workers, clients in Node.js. Touches: nothing.
 */
import { BatchAttribute, BatchLayout, batchHeaderBytes } from '#core/storage/log/record-batch.js'

export const produceSocketUpgrade = 'streambus.produce.v1'
export const secretHeader = 'streambus-secret'
/** How long an offer holds, and how long the handshake may then take. */
export const openingMs = 5000

const unusual = BatchAttribute.codecMask | BatchAttribute.transactional

/**
 * Whether the batch at bytes[start, start + length) may use a data socket. Only an idempotent batch can be sent again
 * when the socket ends.
 */
export function suitsDataSocket(bytes: Uint8Array, start: number, length: number, acks: number): boolean {
  return length >= batchHeaderBytes && (acks === -1 || acks === 1) && bytes[start + BatchLayout.producerIdAt]! < 0x80
}

/** The same for a produce socket. A shard neither unpacks nor asks coordinators. */
export function suitsProduceSocket(bytes: Uint8Array, start: number, length: number, acks: number): boolean {
  return suitsDataSocket(bytes, start, length, acks) && (bytes[start + BatchLayout.attributesAt + 1]! & unusual) === 0
}
