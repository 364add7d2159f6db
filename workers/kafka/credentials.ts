/**
 * The current tokens, indexed for SASL.
 * Runs on: Kafka worker. Touches: nothing.
 */
import type { Authenticator } from '#core/frontend/auth/authenticator.js'
import type { Principal } from '#core/frontend/auth/principal.js'
import type { TokenTable } from '#core/frontend/auth/token-table.js'

export interface ScramAccount {
  readonly principal: Principal
  readonly keys: Buffer
}

export class Credentials {
  readonly authenticator: Authenticator
  private readonly accounts = new Map<string, ScramAccount[]>()

  /** `table` is undefined if clients need no token. */
  constructor(authenticator: Authenticator, table: TokenTable | undefined) {
    this.authenticator = authenticator
    if (table !== undefined) this.replace(table)
  }

  replace(table: TokenTable): void {
    this.accounts.clear()
    for (const { name, tokenHash = '', scramKeys } of table.entries) {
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
