/**
 * Tracks a front end's connections, and limits them by principal, by address and before authentication. Logins go to
 * the audit log, and refusals to the broker's log.
 * Runs on: front-end threads. Touches: the connections that have to go, metrics, logs.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { type ConnectionLimitOptions, ConnectionLimits, type SharedCounts } from './connection-limits.js'
import type { AuditSink } from '../auth/audit.js'
import type { FrontEndMetrics, RefusalReason } from '../figures/front-end-metrics.js'
import { UnauthenticatedConnections } from './unauthenticated-connections.js'
import type { Principal } from '../auth/principal.js'
import { RefusalLog } from './refusal-log.js'
import type { Usage } from './usage.js'
import type { Quotas } from '../quotas/quotas.js'

export interface Connection {
  readonly remoteAddress: string
  readonly principal: Principal
  readonly isAuthenticated: boolean
  /** Shared with the principal's other connections. */
  usage: Usage
  fail(error: StreamBusError): void
}

export interface ConnectionsOptions {
  /** The broker's configuration, which may change. */
  readonly limits: ConnectionLimitOptions
  /** The most connections that leave enough file descriptors for everything else. */
  readonly maxByOpenFiles: number
  /** The most unauthenticated connections that may be open. */
  readonly maxUnauthenticated: () => number
  /** Without tokens there are no logins. */
  readonly hasLogins: () => boolean
  readonly metrics: FrontEndMetrics
  readonly log: { info(message: string): void }
  readonly audit: AuditSink
  readonly nowMs: () => number
  readonly quotas?: () => Quotas
}

export class Connections<Of extends Connection> {
  private readonly options: ConnectionsOptions
  private readonly open = new Set<Of>()
  private readonly unauthenticated = new UnauthenticatedConnections<Of>()
  private readonly connectionLimits: ConnectionLimits<object>
  private readonly refusals: RefusalLog

  constructor(options: ConnectionsOptions) {
    this.options = options
    this.connectionLimits = new ConnectionLimits(options.limits, options.maxByOpenFiles, options.quotas)
    this.refusals = new RefusalLog(options.log)
  }

  get all(): ReadonlySet<Of> {
    return this.open
  }

  shareLimits(counts: SharedCounts): void {
    this.connectionLimits.shared = counts
  }

  get countsByPrincipal(): ReadonlyMap<string, number> {
    return this.connectionLimits.byPrincipal
  }

  /** The connection may be closed during this call. */
  add(connection: Of): void {
    this.open.add(connection)
    if (!connection.isAuthenticated) return this.addUnauthenticated(connection)
    const refusal = this.admit(connection, connection.principal)
    if (refusal === undefined) this.logLogin(connection, connection.principal, 'certificate')
    else connection.fail(refusal)
  }

  delete(connection: Of): void {
    this.open.delete(connection)
    this.connectionLimits.delete(connection)
    this.authenticated(connection)
  }

  /** Counts the connection against the principal, or returns why it is refused. */
  admit(connection: Of, principal: Principal): StreamBusError | undefined {
    const isFirst = !this.connectionLimits.has(connection)
    const refusal = this.connectionLimits.admit(connection, principal, connection.remoteAddress)
    // Its usage stays charged to its first principal, even if it authenticates again.
    if (isFirst && refusal === undefined) connection.usage = this.connectionLimits.usageOf(principal)
    if (refusal !== undefined) this.refused('connections', connection.remoteAddress, refusal.message)
    else if (principal.name !== connection.principal.name) this.logLogin(connection, principal, 'token')
    return refusal
  }

  /** Counts an HTTP socket or request as a connection of the principal. Throws TOO_MANY_CONNECTIONS. */
  takeSlot(holder: object, principal: Principal, remoteAddress: string): Usage {
    const isFirst = !this.connectionLimits.has(holder)
    const refusal = this.connectionLimits.admit(holder, principal, remoteAddress)
    if (refusal !== undefined) {
      this.refused('connections', remoteAddress, refusal.message)
      throw refusal
    }
    if (isFirst) this.logLogin({ remoteAddress }, principal, 'http')
    return this.connectionLimits.usageOf(principal)
  }

  releaseSlot(holder: object): void {
    this.connectionLimits.delete(holder)
  }

  /** Stops counting the connection as unauthenticated. */
  authenticated(connection: Of): void {
    this.unauthenticated.delete(connection, connection.remoteAddress)
    this.options.metrics.setUnauthenticated(this.unauthenticated.count)
  }

  /** Counts and logs a refused connection, which may never have been added. */
  refused(reason: RefusalReason, address: string, message: string): void {
    this.options.metrics.refused(reason)
    this.logRefusal(reason, address, message)
  }

  logRefusal(reason: string, address: string, message: string): void {
    this.refusals.add(reason, address, message, this.options.nowMs())
  }

  private addUnauthenticated(connection: Of): void {
    const nowMs = this.options.nowMs()
    this.unauthenticated.add(connection, connection.remoteAddress, nowMs)
    const most = this.options.maxUnauthenticated()
    const evicted = this.unauthenticated.count > most ? this.unauthenticated.surplus(nowMs) : undefined
    if (evicted !== undefined) {
      const what = `${most} connections have not authenticated yet, most of them from this address`
      const remedy = 'Send the token in the first frame, or raise maxUnauthenticatedConnections of the broker.'
      this.refused('connections', evicted.remoteAddress, what)
      evicted.fail(new StreamBusError('TOO_MANY_CONNECTIONS', what, { remedy }))
    }
    this.options.metrics.setUnauthenticated(this.unauthenticated.count)
  }

  private logLogin(
    { remoteAddress }: Pick<Of, 'remoteAddress'>,
    { name, ticket }: Principal,
    by: 'certificate' | 'token' | 'http',
  ): void {
    if (!this.options.hasLogins()) return
    const what = { operation: 'Authenticate', resource: 'cluster', resourceName: '', outcome: 'done' } as const
    const details = ticket === undefined ? { by } : { by: 'ticket', user: ticket.sub }
    this.options.audit.audit({ principal: name, address: remoteAddress, ...what, details })
  }
}
