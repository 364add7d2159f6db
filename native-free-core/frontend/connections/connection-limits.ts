/**
 * How many connections there are, in all, of each principal and from each address; refuses those beyond the limits.
 * Runs on: front-end threads. Touches: nothing.
 *
 * Connections from this machine have no limit by address: programs in development and a reverse proxy all come from
 * there. Without tokens everybody is the same principal, which has no limit of its own.
 */
import type { BrokerConfig } from '#core/base/config/broker-config.js'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { anonymous, type Principal } from '../auth/principal.js'
import { isLoopbackAddress, networkOf } from '../auth/addresses.js'
import { Usage } from './usage.js'
import type { Quotas } from '../quotas/quotas.js'

export type ConnectionLimitOptions = Pick<
  BrokerConfig,
  'maxConnections' | 'maxConnectionsPerPrincipal' | 'maxConnectionsPerAddress'
>

interface Admitted {
  readonly principal: string
  readonly network: string
  /** The user of a ticket; empty without one. */
  readonly holder: string
}

/** The counts of the listener's other threads. A key stands for all connections, a principal or a network. */
export interface SharedCounts {
  add(key: string, difference: number): void
  elsewhere(key: string): number
}

const keysOf = (principal: string, network: string) => ['', `principal ${principal}`, `network ${network}`] as const

export class ConnectionLimits<Connection> {
  shared: SharedCounts | undefined
  /** The broker's configuration, which may change. */
  private readonly limits: ConnectionLimitOptions
  /** The most connections that leave enough file descriptors for everything else. */
  private readonly byOpenFiles: number
  private readonly admitted = new Map<Connection, Admitted>()
  private readonly quotas: (() => Quotas) | undefined
  readonly byPrincipal = new Map<string, number>()
  private readonly byHolder = new Map<string, number>()
  private readonly usages = new Map<string, Usage>()
  private readonly all = new Usage()
  private readonly byNetwork = new Map<string, number>()

  constructor(limits: ConnectionLimitOptions, byOpenFiles = Number.POSITIVE_INFINITY, quotas?: () => Quotas) {
    this.quotas = quotas
    this.limits = limits
    this.byOpenFiles = byOpenFiles
  }

  has(connection: Connection): boolean {
    return this.admitted.has(connection)
  }

  /**
   * Counts the connection against the principal, or returns why it is refused. It may have belonged to another
   * principal before.
   */
  admit(connection: Connection, principal: Principal, address: string): StreamBusError | undefined {
    const before = this.admitted.get(connection)
    const holder = holderOf(principal)
    if (before?.principal === principal.name && before.holder === holder) return undefined
    this.delete(connection)
    const network = networkOf(address)
    const error = this.refusalOf(principal, address, network)
    if (error !== undefined) return error
    this.admitted.set(connection, { principal: principal.name, network, holder })
    add(this.byHolder, holder, 1)
    add(this.byPrincipal, principal.name, 1)
    add(this.byNetwork, network, 1)
    if (this.shared !== undefined) for (const key of keysOf(principal.name, network)) this.shared.add(key, 1)
    return undefined
  }

  private refusalOf(principal: Principal, address: string, network: string): StreamBusError | undefined {
    const maxConnections = Math.min(this.limits.maxConnections, this.byOpenFiles)
    const isKnownAdmin = principal.isAdmin && principal !== anonymous
    const [others = 0, principalsOthers = 0, networksOthers = 0] =
      this.shared === undefined ? [] : keysOf(principal.name, network).map((key) => this.shared!.elsewhere(key))
    const open = this.admitted.size + others
    if (open >= maxConnections + (isKnownAdmin ? fixedLimits.adminConnections : 0)) {
      return tooMany(`${open} connections are open`, maxConnections === this.byOpenFiles ? openFiles : 'maxConnections')
    }
    if (isKnownAdmin) return undefined
    const { ticket } = principal
    if (ticket !== undefined && (this.byHolder.get(holderOf(principal)) ?? 0) >= fixedLimits.connectionsPerTicketUser) {
      const what = `the tickets of ${ticket.sub} have ${fixedLimits.connectionsPerTicketUser} open connections`
      return new StreamBusError('TOO_MANY_CONNECTIONS', what, {
        remedy: 'Close some. Give each user their own ticket.',
      })
    }
    const half = Math.ceil(maxConnections / 2)
    const ownCount = this.byPrincipal.get(principal.name) ?? 0
    const ofPrincipal = ownCount + principalsOthers
    if (principal !== anonymous && ofPrincipal >= (this.limits.maxConnectionsPerPrincipal || half)) {
      return tooMany(`${principal.name} has ${ofPrincipal} open connections`, 'maxConnectionsPerPrincipal')
    }
    const ofNetwork = (this.byNetwork.get(network) ?? 0) + networksOthers
    if (!isLoopbackAddress(address) && ofNetwork >= (this.limits.maxConnectionsPerAddress || half)) {
      return tooMany(`${address} has ${ofNetwork} open connections`, 'maxConnectionsPerAddress')
    }
    return principal === anonymous ? undefined : this.quotas?.().connectionRefusal(principal.name, ownCount)
  }

  /** What the principal's connections use, for the limits that they share. */
  usageOf(principal: Principal): Usage {
    if (principal === anonymous) return this.all
    const usage = this.usages.get(principal.name) ?? new Usage(this.all)
    this.usages.set(principal.name, usage)
    return usage
  }

  delete(connection: Connection): void {
    const admitted = this.admitted.get(connection)
    if (admitted === undefined) return
    this.admitted.delete(connection)
    add(this.byPrincipal, admitted.principal, -1)
    if (!this.byPrincipal.has(admitted.principal)) this.usages.delete(admitted.principal)
    add(this.byNetwork, admitted.network, -1)
    add(this.byHolder, admitted.holder, -1)
    if (this.shared !== undefined)
      for (const key of keysOf(admitted.principal, admitted.network)) this.shared.add(key, -1)
  }
}

function holderOf({ ticket, credential }: Principal): string {
  return ticket === undefined ? '' : credential
}

function add(counts: Map<string, number>, key: string, difference: number): void {
  const count = (counts.get(key) ?? 0) + difference
  if (count === 0) counts.delete(key)
  else counts.set(key, count)
}

const openFiles = 'the limit of open files (LimitNOFILE= of systemd, ulimit -n)'

function tooMany(what: string, setting: string): StreamBusError {
  const remedy = `Close some, or raise ${setting}${setting === openFiles ? '' : " in the broker's configuration"}.`
  return new StreamBusError('TOO_MANY_CONNECTIONS', `${what}; ${setting} allows no more`, { remedy })
}
