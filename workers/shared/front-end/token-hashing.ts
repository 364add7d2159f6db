/**
 * How a worker hashes and compares tokens.
 * Runs on: front-end workers. Touches: nothing.
 */
import { createHash, createHmac, randomBytes, timingSafeEqual } from 'node:crypto'
import type { TokenHashing } from '#core/frontend/auth/token-table.js'

const key = randomBytes(32)

export const tokenHashing: TokenHashing = {
  hashOf: (token) => createHash('sha256').update(token).digest(),
  tagOf: (hash) => createHmac('sha256', key).update(hash).digest('hex'),
  isEqual: timingSafeEqual,
}
