/**
 * Moves frames between one shard's peer rings and the sockets. It never waits: what doesn't fit is dropped.
 * Runs on: peer worker. Touches: the shard's peer rings and its doorbell.
 */
import { copyBytes } from '#core/base/bytes/copy-bytes.js'
import type { ReplySource } from '#core/frontend/shards/reply-pump.js'
import { PeerFrame, PeerFrameType, type PeerRings } from '#core/threads/mailbox/peer-frames.js'
import { Doorbell } from '#core/threads/ring/doorbell.js'
import { largestBodyBytes, RingConsumer, RingProducer } from '#core/threads/ring/ring.js'
import type { Peer } from './peer.js'
import { Kind, Lane } from '../shared/peer-wire/wire.js'

export class ShardRelay implements ReplySource {
  readonly hasWaiting = false
  /** The frames since the last tick that a link could have carried: by broker, and then by slot. */
  readonly replicatedFrames = new Map<number, Map<number, number>>()
  private readonly outgoing: RingConsumer
  private readonly incoming: RingProducer
  private readonly doorbell: Doorbell
  private readonly peers: ReadonlyMap<number, Peer>
  private willRing = false
  /** True if the shard has neither been seen asleep nor sent anything since the last check. */
  private isUnheard = false

  constructor(rings: PeerRings, peers: ReadonlyMap<number, Peer>) {
    this.outgoing = new RingConsumer(rings.toPeers)
    this.incoming = new RingProducer(rings.fromPeers)
    this.doorbell = new Doorbell(rings.shardDoorbell)
    this.peers = peers
  }

  /** Hands a frame from `brokerId` to the shard. Returns false if it was dropped. */
  deliver(type: number, brokerId: number, frame: Uint8Array): boolean {
    const { incoming } = this
    if (frame.length > largestBodyBytes(incoming.bytes.length)) return false
    const at = incoming.claim(type, frame.length)
    if (at < 0) return false
    copyBytes(frame, incoming.bytes, at)
    incoming.view.setUint32(at + PeerFrame.brokerAt, brokerId, true)
    incoming.publish()
    // Ring once for all frames of a read, so that the shard writes them in one commit.
    if (!this.willRing) process.nextTick(this.ring)
    this.willRing = true
    return true
  }

  /** Call this regularly. Returns true if the shard seems to have been stuck in one step since the last call. */
  lookForStall(): boolean {
    const { isUnheard } = this
    this.isUnheard = !this.doorbell.isParked
    return isUnheard && this.isUnheard
  }

  hasReplies(): boolean {
    return !this.outgoing.isEmpty()
  }

  drain(): boolean {
    const { outgoing } = this
    const mark = outgoing.mark()
    while (!outgoing.hasPassed(mark) && outgoing.next()) {
      const at = outgoing.bodyPosition
      const peer = this.peers.get(outgoing.view.getUint32(at + PeerFrame.brokerAt, true))
      const lane = outgoing.type === PeerFrameType.bulk ? Lane.bulk : Lane.raft
      peer?.send(lane, Kind.shard, outgoing.bytes.subarray(at, at + outgoing.bodyBytes))
      if (peer !== undefined && outgoing.type === PeerFrameType.replicating) {
        this.count(peer.brokerId, outgoing.view.getUint32(at + PeerFrame.slotAt, true))
      }
      outgoing.release()
      this.isUnheard = false
    }
    return false
  }

  private count(brokerId: number, slot: number): void {
    const counts = this.replicatedFrames.get(brokerId) ?? new Map<number, number>()
    this.replicatedFrames.set(brokerId, counts.set(slot, (counts.get(slot) ?? 0) + 1))
  }

  forgetCounts(): void {
    this.replicatedFrames.clear()
  }

  pumpWaiting(): void {}

  flush(): void {}

  private readonly ring = (): void => {
    this.willRing = false
    this.doorbell.ring()
  }
}
