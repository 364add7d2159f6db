/**
 * What the peer worker has reported about links and addresses, joined into one link for each broker.
 * Runs on: main. Touches: nothing.
 */
import type { LinkFault, PeerLink } from '#core/cluster/reports/peers.js'
import type { RegisteredBroker } from '#core/threads/mailbox/peer-messages.js'

export class LinkTable {
  private readonly reported = new Map<number, PeerLink>()
  private readonly brokersByAddress = new Map<string, number>()
  private readonly faultsByAddress = new Map<string, LinkFault | undefined>()
  private registered = new Map<number, string>()
  private joined: readonly PeerLink[] | undefined

  links(): readonly PeerLink[] {
    this.joined ??= [...new Set([...this.reported.keys(), ...this.registered.keys()])].flatMap((id) => this.linkOf(id))
    return this.joined
  }

  isUp(brokerId: number): boolean {
    return this.reported.get(brokerId)?.isUp === true
  }

  viaOf(brokerId: number): number | undefined {
    return this.reported.get(brokerId)?.via
  }

  brokerAt(address: string): number | undefined {
    return this.brokersByAddress.get(address)
  }

  expect(dialled: readonly string[], others: readonly RegisteredBroker[]): void {
    this.registered = new Map(others.map(({ brokerId, address }) => [brokerId, address]))
    for (const address of this.faultsByAddress.keys())
      if (!dialled.includes(address)) this.faultsByAddress.delete(address)
    this.joined = undefined
  }

  noteLink(link: PeerLink): void {
    this.reported.set(link.brokerId, link)
    this.joined = undefined
  }

  noteFound(address: string, brokerId: number): void {
    this.brokersByAddress.set(address, brokerId)
    this.joined = undefined
  }

  noteFault(address: string, fault: LinkFault | undefined): void {
    this.faultsByAddress.set(address, fault)
    this.joined = undefined
  }

  private linkOf(brokerId: number): PeerLink[] {
    const link = this.reported.get(brokerId)
    if (link?.isUp && link.via === undefined) return [link]
    const fault = this.dialFaultOf(brokerId)
    if (link === undefined)
      return fault === undefined ? [] : [{ brokerId, isUp: false, roundTripMs: Number.NaN, fault }]
    // It answers through a third broker, so a firewall has refused the connection.
    if (link.isUp && fault === 'not running') return [{ ...link, fault: 'refused' }]
    return [{ ...link, fault: fault ?? 'unreachable' }]
  }

  private dialFaultOf(brokerId: number): LinkFault | undefined {
    const address = this.registered.get(brokerId) ?? [...this.brokersByAddress].find(([, id]) => id === brokerId)?.[0]
    if (address === undefined) return undefined
    const isOther = (this.brokerAt(address) ?? brokerId) !== brokerId
    return this.faultsByAddress.get(address) ?? (isOther ? 'refused' : undefined)
  }
}
