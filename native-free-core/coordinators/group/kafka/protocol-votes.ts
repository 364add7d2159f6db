/**
 * Tracks which protocols all classic members of a group support, and which of those they prefer.
 * Runs on: shard workers. Touches: itself.
 */
import type { ClassicProtocol } from '../member.js'

type Protocols = readonly ClassicProtocol[]

export class ProtocolVotes {
  private readonly supporters = new Map<string, number>()
  private count = 0

  /** The number of classic members. */
  get size(): number {
    return this.count
  }

  /** Members of other kinds have no protocols, and don't count. */
  add(protocols: Protocols): void {
    this.change(protocols, 1)
  }

  remove(protocols: Protocols): void {
    this.change(protocols, -1)
  }

  private change(protocols: Protocols, by: number): void {
    if (protocols.length > 0) this.count += by
    for (const { name } of protocols) {
      const count = (this.supporters.get(name) ?? 0) + by
      if (count === 0) this.supporters.delete(name)
      else this.supporters.set(name, count)
    }
  }

  /** Whether a common protocol is left if a member with `offered` takes the place of one with `replaced`. */
  accepts(offered: Protocols, replaced: Protocols = []): boolean {
    this.remove(replaced)
    const isAccepted = offered.some(({ name }) => this.isCommon(name))
    this.add(replaced)
    return isAccepted
  }

  /** Each member votes for the first common protocol on its list. */
  winner(members: Iterable<{ readonly facts: { readonly protocols: Protocols } }>): string {
    const votes = new Map<string, number>()
    let winner = ''
    for (const { facts } of members) {
      const { name } = facts.protocols.find((protocol) => this.isCommon(protocol.name)) ?? facts.protocols[0]!
      votes.set(name, (votes.get(name) ?? 0) + 1)
      if (votes.get(name)! > (votes.get(winner) ?? 0)) winner = name
    }
    return winner
  }

  private isCommon(name: string): boolean {
    return (this.supporters.get(name) ?? 0) === this.count
  }
}
