/**
 * A shard's own sockets to shards of other brokers. They carry appends and their replies, which then wake no peer
 * worker. Heartbeats and votes never take them, so elections don't depend on them.
 * Runs on: shard worker. Touches: its links, a timer.
 */
import { peerLimits } from '#core/base/config/peer-limits.js'
import type { LinkStart } from '#core/threads/mailbox/peer-frames.js'
import { type LinkHost, linkTickMs, ShardLink, type ShardPlace } from './shard-link.js'

export class ShardLinks implements LinkHost {
  readonly place: ShardPlace
  /** Asks for a turn of the shard, once all sockets have been read. */
  wake: () => void = () => undefined
  /** Links that never opened, or fell silent. */
  failureCount = 0
  /** What has arrived since SocketLoop last stepped the shard. */
  newBytes = 0
  private readonly deliver: (brokerId: number, payload: Uint8Array) => void
  /** Oldest first. The array is replaced on each change, because a loop over it may close links. */
  private links: readonly ShardLink[] = []
  /** Without a living link, V8 forgets their shape and throws away the compiled code of the shard's turn. */
  protected lastClosed: ShardLink | undefined
  private timer: NodeJS.Timeout | undefined

  constructor(place: ShardPlace, deliver: (brokerId: number, payload: Uint8Array) => void) {
    this.place = place
    this.deliver = deliver
  }

  get isEmpty(): boolean {
    return this.links.length === 0
  }

  get openCount(): number {
    return this.links.filter(({ other }) => other !== undefined).length
  }

  open(brokerId: number, start: LinkStart): void {
    const toBroker = this.links.filter((link) => link.brokerId === brokerId)
    const link = new ShardLink(this, brokerId, start)
    this.links = [...this.links, link]
    this.timer ??= setInterval(() => this.links.forEach((one) => one.tick()), linkTickMs)
    if (toBroker.length >= peerLimits.linksPerBroker) link.close()
  }

  find(brokerId: number, slot: number): ShardLink | undefined {
    for (const link of this.links) if (link.carries(brokerId, slot)) return link
    return undefined
  }

  flush(): void {
    for (const link of this.links) link.flush()
  }

  closeTo(brokerId: number): void {
    for (const link of this.links) if (link.brokerId === brokerId) link.close()
  }

  closeAll(): void {
    for (const link of this.links) link.close()
  }

  /** A new link replaces an earlier one between the same shards. */
  opened(link: ShardLink): void {
    for (const old of this.links) if (old !== link && old.carries(link.brokerId, link.other!.shard)) old.close()
  }

  received({ brokerId }: ShardLink, payload: Uint8Array): void {
    this.newBytes += payload.length
    this.deliver(brokerId, payload)
    this.wake()
  }

  closed(link: ShardLink, isFailure: boolean): void {
    this.links = this.links.filter((other) => other !== link)
    this.lastClosed = link
    if (isFailure) this.failureCount++
    this.wake()
    if (!this.isEmpty) return
    clearInterval(this.timer)
    this.timer = undefined
  }
}
