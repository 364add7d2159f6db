/**
 * How Node.js hashes and compares tokens, and how it makes new ones.
 * Runs on: main, the command line. Touches: the system's generator of random numbers.
 */
import { createHash, createHmac, pbkdf2Sync, randomBytes, timingSafeEqual } from 'node:crypto'
import { type TokenHashing, tokenPrefix } from '#core/frontend/auth/token-table.js'
import { scramIterations, scramMechanisms, scramSalt } from '#core/wire/kafka/scram-keys.js'

const key = randomBytes(32)

export const tokenHashing: TokenHashing = {
  hashOf: (token) => createHash('sha256').update(token).digest(),
  tagOf: (hash) => createHmac('sha256', key).update(hash).digest('hex'),
  isEqual: timingSafeEqual,
}

/** Returns a new token, to be shown once, and the hash that the tokens file stores. */
export function createToken(): { readonly token: string; readonly tokenHash: string } {
  const token = `${tokenPrefix}${randomBytes(32).toString('base64url')}`
  return { token, tokenHash: Buffer.from(tokenHashing.hashOf(token)).toString('hex') }
}

/** Returns the keys that a broker needs to check the token with SCRAM. The token can't be computed from them. */
export function scramKeysOf(token: string): string {
  const keys = scramMechanisms.flatMap(({ hash, keyBytes }) => {
    const salted = pbkdf2Sync(token, scramSalt, scramIterations, keyBytes, hash)
    const keyFor = (purpose: string): Buffer => createHmac(hash, salted).update(purpose).digest()
    return [createHash(hash).update(keyFor('Client Key')).digest(), keyFor('Server Key')]
  })
  return Buffer.concat(keys).toString('base64url')
}
