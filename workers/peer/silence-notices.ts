/**
 * Notifies quiet raft groups when another broker goes silent or a shard hangs.
 * Runs on: peer worker, at each tick. Touches: the shards' peer rings, the metadata worker's port, the control lanes.
 */
import type { MessagePort } from 'node:worker_threads'
import { PeerFrame, PeerFrameType } from '#core/threads/mailbox/peer-frames.js'
import type { MetadataPacket } from '#core/threads/mailbox/peer-messages.js'
import type { Peer } from './peer.js'
import { tickMs } from './route.js'
import type { ShardRelay } from './shard-relay.js'
import { Kind, Lane, noBytes } from '../shared/peer-wire/wire.js'

/** A running broker sends a frame with each tick. */
const lateMs = 1.5 * tickMs
/** A notified group stays awake, so later notices would only wake threads needlessly. */
const lastNoticeMs = 10 * tickMs

export class SilenceNotices {
  private readonly peers: ReadonlyMap<number, Peer>
  private readonly metadataPort: MessagePort
  private readonly shardRelays: () => readonly ShardRelay[]
  /** For each broker, the number of consecutive ticks for which it has been silent or down. */
  private readonly silentTicks = new Map<number, number>()

  constructor(peers: ReadonlyMap<number, Peer>, metadataPort: MessagePort, shardRelays: () => readonly ShardRelay[]) {
    this.peers = peers
    this.metadataPort = metadataPort
    this.shardRelays = shardRelays
  }

  tick(): void {
    let isAnyStalled = false
    for (const relay of this.shardRelays()) if (relay.lookForStall()) isAnyStalled = true
    for (const peer of this.peers.values()) {
      if (isAnyStalled) peer.send(Lane.control, Kind.stalled, noBytes)
      const { brokerId, silentMs, isUp } = peer
      const ticks = isUp && silentMs < lateMs ? 0 : (this.silentTicks.get(brokerId) ?? 0) + 1
      this.silentTicks.set(brokerId, ticks)
      if (ticks === 0 || ticks * tickMs > lastNoticeMs) continue
      const packet = { brokerId, silentMs: Math.round(Math.min(lastNoticeMs, Math.max(lateMs, silentMs))) }
      this.notifyShards(brokerId, packet.silentMs)
      this.metadataPort.postMessage(packet satisfies MetadataPacket)
    }
  }

  /** Handles a broker's report that one of its shards has been stuck in one step since its last tick. */
  stalled(brokerId: number): void {
    this.notifyShards(brokerId, tickMs)
  }

  private notifyShards(brokerId: number, silentMs: number): void {
    const frame = Buffer.alloc(PeerFrame.payloadAt)
    frame.writeUInt32LE(silentMs, PeerFrame.silentMsAt)
    for (const relay of this.shardRelays()) relay.deliver(PeerFrameType.brokerSilent, brokerId, frame)
  }
}
