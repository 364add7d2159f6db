/**
 * The tokens in force. Tickets are for browsers, and this listener accepts none.
 * Runs on: Kafka worker. Touches: nothing.
 */
import { createHash, createHmac, randomBytes, timingSafeEqual } from 'node:crypto'
import { Authenticator } from '#core/frontend/auth/authenticator.js'
import type { Principal } from '#core/frontend/auth/principal.js'
import { type TokenEntry, type TokenHashing, TokenTable } from '#core/frontend/auth/token-table.js'
import { eventLoop } from '../shared/event-loop.js'

const key = randomBytes(32)

const hashing: TokenHashing = {
  hashOf: (token) => createHash('sha256').update(token).digest(),
  tagOf: (hash) => createHmac('sha256', key).update(hash).digest('hex'),
  isEqual: timingSafeEqual,
}

export interface ScramAccount {
  readonly principal: Principal
  readonly keys: Buffer
}

export class Credentials {
  readonly authenticator = new Authenticator(undefined, eventLoop.timeMs)
  private readonly accounts = new Map<string, ScramAccount[]>()

  /** Undefined: clients need no token. */
  constructor(entries: readonly TokenEntry[] | undefined) {
    if (entries !== undefined) this.replace(entries)
  }

  replace(entries: readonly TokenEntry[]): void {
    const table = new TokenTable(entries, hashing)
    this.authenticator.replace(table)
    this.accounts.clear()
    for (const { name, tokenHash = '', scramKeys } of entries) {
      const principal = table.byTokenHash(tokenHash)
      if (principal === undefined || scramKeys === undefined) continue
      const accounts = this.accounts.get(name) ?? []
      accounts.push({ principal, keys: Buffer.from(scramKeys, 'base64url') })
      this.accounts.set(name, accounts)
    }
  }

  /** A name has several tokens while one replaces another. */
  scramAccountsOf(name: string): readonly ScramAccount[] {
    return this.accounts.get(name) ?? []
  }
}
