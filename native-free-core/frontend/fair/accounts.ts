/**
 * Finds the account that pays for a connection's work.
 * Runs on: front-end threads, one for each. Touches: nothing.
 */
import { anonymous, nobody, type Principal, theBroker } from '../auth/principal.js'
import { Account, type AccountTag, brokerAccount } from './account.js'

/** Principals, ticket holders and addresses each have this many accounts at most. */
export const maxAccounts = 20_000

export class Accounts {
  /** Pays for everybody who hasn't logged in, so that more addresses don't get a larger share. */
  readonly strangers = new Account(nobody.name)
  /** Asked whenever a principal's account is looked up. */
  weightOf: (name: string) => number = () => 1
  /** For each principal that is busy on several threads of a listener, their number. Its weight is divided by it. */
  private spreads: ReadonlyMap<string, number> = new Map()
  private readonly principals = new Map<string, Account>()
  private readonly holders = new Map<string, Account>()
  private readonly addresses = new Map<string, Account>()
  private readonly connections = new WeakMap<object, Account>()

  /** `connection` is any object that stands for the socket. Keep the result until the principal changes. */
  of(principal: Principal, remoteAddress: string, connection: object): Account {
    if (principal === anonymous) return this.ofConnection(connection)
    if (principal === nobody) return accountIn(this.addresses, remoteAddress, this.strangers)
    if (principal === theBroker) return brokerAccount
    const account = this.named(principal.name)
    return principal.ticket === undefined ? account : accountIn(this.holders, principal.credential, account)
  }

  named(name: string): Account {
    const account = accountIn(this.principals, name, undefined)
    account.weight = this.weightOf(name) / (this.spreads.get(name) ?? 1)
    return account
  }

  spread(spreads: ReadonlyMap<string, number>): void {
    const names = [...this.spreads.keys(), ...spreads.keys()]
    this.spreads = spreads
    for (const name of names) if (this.principals.has(name)) this.named(name)
  }

  /** For a worker that has no clients of its own, and works for main's. */
  tagged({ id, weight }: AccountTag): Account {
    const account = this.named(String(id))
    account.weight = weight
    return account
  }

  /** Returns one account for each principal. */
  values(): IterableIterator<Account> {
    return this.principals.values()
  }

  /** Without tokens, each connection has a share of its own. */
  private ofConnection(connection: object): Account {
    let account = this.connections.get(connection)
    if (account === undefined) {
      account = new Account(anonymous.name, undefined, this.named(anonymous.name).meter)
      this.connections.set(connection, account)
    }
    return account
  }
}

/** A full table forgets the account that was looked up longest ago. Connections that have it keep using it. */
function accountIn(table: Map<string, Account>, key: string, payer: Account | undefined): Account {
  const known = table.get(key)
  const isCurrent = known !== undefined && (payer === undefined || known.payer === payer)
  if (isCurrent && table.size < maxAccounts / 2) return known
  const account = isCurrent ? known : new Account(payer?.name ?? key, payer)
  table.delete(key)
  table.set(key, account)
  if (table.size > maxAccounts) table.delete(table.keys().next().value!)
  return account
}
