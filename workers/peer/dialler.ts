/**
 * Keeps one connection per lane to one address. The control lane connects first, and identifies the broker there.
 * Runs on: peer worker. Touches: timers, the resolver, its connections.
 */
import { isIP } from 'node:net'
import { assert } from '#core/base/errors/assert.js'
import type { LinkFault } from '#core/cluster/reports/peers.js'
import { DialPlan, recheckMs } from '#core/cluster/links/dial-plan.js'
import type { Connection } from './connection.js'
import type { Introduction } from './handshake.js'
import { NameLookup } from './name-lookup.js'
import type { Endpoint } from './sockets.js'
import { Lane, lanes } from '../shared/peer-wire/wire.js'

export interface DiallerHost {
  /**
   * `onFound` is also called if the address leads to this broker itself. The connection is already closed in that case.
   */
  connect(endpoint: Endpoint, lane: number, onFound: (other: Introduction) => void): Connection
  /** Called when the process that was at the address has exited. */
  ended(other: Introduction): void
  faultChanged(address: string, fault: LinkFault | undefined): void
  warn(message: string): void
}

/** Brokers start one after the other, so the first failures are not worth a warning. */
const quietMs = 3000

function remedyFor(code: string): string {
  if (code === 'INSECURE') return 'Beyond loopback, set tlsCertificateFile and tlsKeyFile, or allowInsecure: true'
  if (code === 'ENOTFOUND') return 'Its name does not resolve; check clusterPeers'
  if (/REFUSED|TIMEDOUT|UNREACH/.test(code)) {
    return 'Check that it runs and that no firewall blocks its peerPort. If it was removed, update clusterPeers'
  }
  return 'Check that this is its peerPort, and that either all brokers use TLS or none'
}

export class Dialler {
  private readonly address: string
  private readonly port: number
  private readonly host: DiallerHost
  private readonly plan = new DialPlan()
  /** Undefined if the host is an IP address. */
  private readonly lookup: NameLookup | undefined
  private readonly connections = new Map<number, Connection>()
  /** The process that responded last, and its endpoint. */
  private found: { readonly other: Introduction; readonly endpoint: Endpoint } | undefined
  private hasControl = false
  private fault: LinkFault | undefined
  private failingSinceMs: number | undefined
  private timer: NodeJS.Timeout | undefined
  private dueMs = 0
  private isStopped = false

  /** `address` is HOST:PORT. Dialling starts with the first call of `expect`. */
  constructor(address: string, host: DiallerHost) {
    const colon = address.lastIndexOf(':')
    const name = address.slice(0, colon).replace(/^\[|\]$/g, '')
    this.address = address
    this.port = Number(address.slice(colon + 1))
    this.host = host
    if (isIP(name) === 0) this.lookup = new NameLookup(name, (addresses) => this.resolved(addresses))
    else this.plan.resolved([name])
  }

  /** Names the brokers that are registered at the address. */
  expect(brokerIds: readonly number[]): void {
    this.plan.expected = brokerIds
    if (this.timer === undefined) this.dial()
  }

  /** Stops dialling. Open connections are kept, because the broker may have another address in the list. */
  stop(): void {
    this.isStopped = true
    clearTimeout(this.timer)
  }

  private dial(): void {
    if (this.isStopped) return
    if (this.hasControl) return this.complete()
    if (this.connections.has(Lane.control)) return
    this.lookup?.refresh()
    const ip = this.plan.target
    if (ip === undefined) this.dialAfter(recheckMs / 2)
    else this.connect({ address: this.address, ip, port: this.port }, Lane.control)
  }

  private complete(): void {
    const { other, endpoint } = this.found!
    for (const lane of lanes) if (!this.connections.has(lane)) this.connect(endpoint, lane)
    if (this.lookup === undefined || !this.plan.doubts(other.brokerId)) return
    this.lookup.refresh()
    this.dialAfter(recheckMs)
  }

  private resolved(addresses: readonly string[]): void {
    if (this.isStopped) return
    const { plan, found } = this
    const before = plan.target
    if (addresses.length > 0) plan.resolved(addresses)
    else plan.unresolved()
    if (plan.fault === 'unknown name') this.warnIfLasting('ENOTFOUND')
    this.reportFault()
    if (this.hasControl && plan.leaves(found!.endpoint.ip, found!.other.brokerId)) {
      // The connections stay open: the broker that they lead to may be using them.
      this.connections.clear()
      this.hasControl = false
      this.dialAfter(0)
    } else if (plan.target !== before) this.dialAfter(0)
  }

  private connect(endpoint: Endpoint, lane: number): void {
    // Only the connection in the map is redialled when it closes.
    assert(!this.connections.has(lane), 'a lane is dialled twice')
    let wasAdmitted = false
    const connection = this.host.connect(endpoint, lane, (other) => {
      wasAdmitted = true
      if (connection.isClosed) return this.foundSelf(other)
      if (this.connections.get(lane) === connection) this.admitted(endpoint, lane, other)
    })
    this.connections.set(lane, connection)
    connection.onClose((code) => {
      if (this.connections.get(lane) !== connection) return
      this.connections.delete(lane)
      if (lane === Lane.control) this.hasControl = false
      if (this.isStopped) return
      if (code === 'ECONNREFUSED' && !this.hasControl) this.noteEnd(endpoint)
      const isAttempt = lane === Lane.control && !wasAdmitted
      this.dialAfter(isAttempt ? this.plan.failed(endpoint.ip, code) : this.plan.pauseAfter(code))
      this.reportFault()
      if (!['REFUSAL', 'SECRET', 'SELF'].includes(code)) this.warnIfLasting(code)
    })
  }

  private admitted(endpoint: Endpoint, lane: number, other: Introduction): void {
    this.plan.admitted()
    this.failingSinceMs = undefined
    this.reportFault()
    if (lane !== Lane.control) return
    this.found = { other, endpoint }
    this.hasControl = true
    this.dial()
  }

  /**
   * This broker's own address isn't dialled again until `expect` is called. Any other address may lead elsewhere later.
   */
  private foundSelf({ brokerId }: Introduction): void {
    if (this.plan.expected.length !== 1 || this.plan.doubts(brokerId)) return
    clearTimeout(this.timer)
    this.timer = undefined
  }

  /** A refused connection at another IP address of the same name says nothing about the process. */
  private noteEnd({ ip }: Endpoint): void {
    if (this.found?.endpoint.ip !== ip) return
    this.host.ended(this.found.other)
    this.found = undefined
  }

  private reportFault(): void {
    if (this.plan.fault === this.fault) return
    this.fault = this.plan.fault
    this.host.faultChanged(this.address, this.fault)
  }

  private warnIfLasting(code: string): void {
    this.failingSinceMs ??= performance.now()
    if (performance.now() - this.failingSinceMs <= quietMs) return
    this.host.warn(`can't connect to the broker at ${this.address} (${code}). ${remedyFor(code)}.`)
  }

  private dialAfter(pauseMs: number): void {
    const dueMs = performance.now() + pauseMs
    if (this.timer !== undefined && this.dueMs <= dueMs) return
    clearTimeout(this.timer)
    this.dueMs = dueMs
    this.timer = setTimeout(() => {
      this.timer = undefined
      this.dial()
    }, pauseMs)
  }
}
