/**
 * The shard's end of its rings to the peer worker, its links, and its raft module. Only a cluster loads this.
 * Runs on: shard worker. Touches: those two rings, the peer worker's doorbell, the links' sockets.
 */
import { getRandomValues } from 'node:crypto'
import { copyBytes, copyOfBytes } from '#core/base/bytes/copy-bytes.js'
import { brokerOfCopy } from '#core/cluster/placement/cluster-image.js'
import { largestBatchBytes } from '#core/base/config/batch-limits.js'
import { type LinkStart, PeerFrame, PeerFrameType, type PeerRings } from '#core/threads/mailbox/peer-frames.js'
import { RaftInstance } from '#core/cluster/metadata/raft/raft-instance.js'
import { decodePeerMessage, encodePeerMessage } from '#core/cluster/replica-set/peer-codec.js'
import type { PeerContent, PeerMessage } from '#core/cluster/replica-set/peer-message.js'
import { Doorbell } from '#core/threads/ring/doorbell.js'
import { RingConsumer, RingProducer } from '#core/threads/ring/ring.js'
import { loadRaftModule } from '../../shared/raft-module.js'
import type { PeerNetwork, PeerReceiver, Replication } from './set-context.js'
import type { ShardPlace } from './shard-link.js'
import { ShardLinks } from './shard-links.js'

/** No broker may join a cluster with a smaller journal. */
const smallestJournalBytes = 16 << 20

export function replicationOver(rings: PeerRings, place: ShardPlace, log: (message: string) => void): Replication {
  const raft = new RaftInstance(loadRaftModule(), {
    nowMs: () => performance.now(),
    fillRandom: (into) => void getRandomValues(into),
    fillElectionRandom: (into) => void getRandomValues(into),
    write: (text) => log(`raft: ${text}`),
    log: (_nodeId, _level, text) => log(`raft: ${text}`),
  })
  return {
    raft,
    smallestJournalBytes,
    largestBatchBytes,
    network: new PeerPort(rings, place),
    clockMs: () => performance.now(),
  }
}

export class PeerPort implements PeerNetwork {
  readonly links: ShardLinks
  /** Set by the first `drain`, which precedes any link. */
  private receiver: PeerReceiver | undefined
  private readonly outgoing: RingProducer
  private readonly incoming: RingConsumer
  private readonly doorbell: Doorbell
  private hasSent = false
  /** Holds messages copied out of the ring. A new buffer for each would keep the garbage collector busy. */
  private readonly received = new Uint8Array(8 << 20)
  private receivedBytes = 0

  constructor({ toPeers, fromPeers, peerDoorbell }: PeerRings, place: ShardPlace) {
    this.links = new ShardLinks(place, (brokerId, payload) => this.takeFromLink(brokerId, payload))
    this.outgoing = new RingProducer(toPeers)
    this.incoming = new RingConsumer(fromPeers)
    this.doorbell = new Doorbell(peerDoorbell)
  }

  send(message: PeerMessage): boolean {
    const { outgoing } = this
    const parts = encodePeerMessage(message)
    const type = frameTypeOf(message.content)
    const brokerId = brokerOfCopy(message.to)
    const link = type === PeerFrameType.replicating ? this.links.find(brokerId, message.slot) : undefined
    if (link !== undefined) return link.send(parts)
    const sizeBytes = parts.reduce<number>((sum, { length }) => sum + length, PeerFrame.payloadAt)
    const start = outgoing.claim(type, sizeBytes)
    if (start < 0) return false
    outgoing.view.setUint32(start + PeerFrame.brokerAt, brokerId, true)
    outgoing.view.setUint32(start + PeerFrame.slotAt, message.slot, true)
    let at = start + PeerFrame.payloadAt
    for (const part of parts) {
      copyBytes(part, outgoing.bytes, at)
      at += part.length
    }
    outgoing.publish()
    this.hasSent = true
    return true
  }

  flush(): void {
    this.links.flush()
    if (this.hasSent) this.doorbell.ring()
    this.hasSent = false
  }

  get hasMessages(): boolean {
    return !this.incoming.isEmpty()
  }

  private keep(payload: Uint8Array): Uint8Array {
    const { received, receivedBytes: at } = this
    if (at + payload.length > received.length) return copyOfBytes(payload)
    copyBytes(payload, received, at)
    this.receivedBytes += payload.length
    return received.subarray(at, this.receivedBytes)
  }

  drain(receiver: PeerReceiver): void {
    const { incoming } = this
    this.receiver = receiver
    if (incoming.isEmpty()) return
    if (!receiver.keepsMessages) this.receivedBytes = 0
    for (const mark = incoming.mark(); !incoming.hasPassed(mark) && incoming.next(); incoming.release()) {
      this.takeFrame(receiver)
    }
  }

  private takeFrame(receiver: PeerReceiver): void {
    const { view, bytes, bodyPosition: at, bodyBytes, type } = this.incoming
    const brokerId = view.getUint32(at + PeerFrame.brokerAt, true)
    const payload = bytes.subarray(at + PeerFrame.payloadAt, at + bodyBytes)
    switch (type) {
      case PeerFrameType.brokerDown:
        return receiver.brokerDown(brokerId)
      case PeerFrameType.brokerSilent:
        return receiver.brokerSilent(brokerId, view.getUint32(at + PeerFrame.silentMsAt, true))
      case PeerFrameType.link:
        return this.links.open(brokerId, JSON.parse(Buffer.from(payload).toString()) as LinkStart)
      case PeerFrameType.unlink:
        return this.links.closeTo(brokerId)
    }
    const message = decodePeerMessage(this.keep(payload), view.getUint32(at + PeerFrame.slotAt, true))
    if (message !== undefined && brokerOfCopy(message.from) === brokerId) receiver.receive(message)
  }

  /** This runs between turns. Only moves read a message's slot, and theirs take no link. */
  private takeFromLink(brokerId: number, payload: Uint8Array): void {
    const receiver = this.receiver!
    if (!receiver.keepsMessages) this.receivedBytes = 0
    const message = decodePeerMessage(this.keep(payload), 0)
    if (message?.content.kind === 'raft' && brokerOfCopy(message.from) === brokerId) receiver.receive(message)
  }
}

function frameTypeOf(content: PeerContent): number {
  if (content.kind === 'pulled') return PeerFrameType.bulk
  return content.kind === 'raft' && content.isReplicating === true ? PeerFrameType.replicating : PeerFrameType.raft
}
