/**
 * The shard's end of its rings to the peer worker, and its raft module. Only a shard in a cluster loads this.
 * Runs on: shard worker. Touches: those two rings, the peer worker's doorbell.
 */
import { getRandomValues } from 'node:crypto'
import { copyBytes } from '#core/base/bytes/copy-bytes.js'
import { brokerOfCopy } from '#core/cluster/placement/cluster-image.js'
import { largestBatchBytes } from '#core/base/config/batch-limits.js'
import { PeerFrame, PeerFrameType, type PeerRings } from '#core/threads/mailbox/peer-frames.js'
import { RaftInstance } from '#core/cluster/metadata/raft/raft-instance.js'
import { decodePeerMessage, encodePeerMessage } from '#core/cluster/replica-set/peer-codec.js'
import type { PeerMessage } from '#core/cluster/replica-set/peer-message.js'
import { Doorbell } from '#core/threads/ring/doorbell.js'
import { RingConsumer, RingProducer } from '#core/threads/ring/ring.js'
import { loadRaftModule } from '../../shared/raft-module.js'
import type { PeerNetwork, PeerReceiver, Replication } from './set-context.js'

/** No broker may join a cluster with a smaller journal. */
const smallestJournalBytes = 16 << 20

export function replicationOver(rings: PeerRings, log: (message: string) => void): Replication {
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
    network: new PeerPort(rings),
    clockMs: () => performance.now(),
  }
}

class PeerPort implements PeerNetwork {
  private readonly outgoing: RingProducer
  private readonly incoming: RingConsumer
  private readonly doorbell: Doorbell
  private hasSent = false
  /** Holds messages copied out of the ring. A new buffer for each would keep the garbage collector busy. */
  private readonly received = new Uint8Array(8 << 20)
  private receivedBytes = 0

  constructor({ toPeers, fromPeers, peerDoorbell }: PeerRings) {
    this.outgoing = new RingProducer(toPeers)
    this.incoming = new RingConsumer(fromPeers)
    this.doorbell = new Doorbell(peerDoorbell)
  }

  send(message: PeerMessage): boolean {
    const { outgoing } = this
    const parts = encodePeerMessage(message)
    const sizeBytes = parts.reduce<number>((sum, { length }) => sum + length, PeerFrame.payloadAt)
    const start = outgoing.claim(message.content.kind === 'pulled' ? PeerFrameType.bulk : PeerFrameType.raft, sizeBytes)
    if (start < 0) return false
    outgoing.view.setUint32(start + PeerFrame.brokerAt, brokerOfCopy(message.to), true)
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
    if (this.hasSent) this.doorbell.ring()
    this.hasSent = false
  }

  get hasMessages(): boolean {
    return !this.incoming.isEmpty()
  }

  private keep(payload: Uint8Array): Uint8Array {
    const { received, receivedBytes: at } = this
    if (at + payload.length > received.length) return payload.slice()
    copyBytes(payload, received, at)
    this.receivedBytes += payload.length
    return received.subarray(at, this.receivedBytes)
  }

  drain(receiver: PeerReceiver): void {
    const { incoming } = this
    if (!receiver.keepsMessages) this.receivedBytes = 0
    for (const mark = incoming.mark(); !incoming.hasPassed(mark) && incoming.next(); incoming.release()) {
      const { view, bytes, bodyPosition: at, bodyBytes, type } = incoming
      const brokerId = view.getUint32(at + PeerFrame.brokerAt, true)
      if (type === PeerFrameType.brokerDown) {
        receiver.brokerDown(brokerId)
        continue
      }
      if (type === PeerFrameType.brokerSilent) {
        receiver.brokerSilent(brokerId, view.getUint32(at + PeerFrame.silentMsAt, true))
        continue
      }
      const payload = this.keep(bytes.subarray(at + PeerFrame.payloadAt, at + bodyBytes))
      const message = decodePeerMessage(payload, view.getUint32(at + PeerFrame.slotAt, true))
      if (message !== undefined && brokerOfCopy(message.from) === brokerId) receiver.receive(message)
    }
  }
}
