/**
 * How Node.js checks the signatures of tickets.
 * Runs on: main. Touches: nothing.
 */
import { verify } from 'node:crypto'
import type { TicketCrypto } from '#core/frontend/auth/read-ticket.js'

export const ticketCrypto: TicketCrypto = {
  textOf: (base64url) => Buffer.from(base64url, 'base64url').toString(),
  verify(publicKey, signed, signature) {
    const key = { format: 'jwk', key: { kty: 'OKP', crv: 'Ed25519', x: publicKey } } as const
    return verify(null, Buffer.from(signed), key, Buffer.from(signature, 'base64url'))
  },
}
