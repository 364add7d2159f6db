/**
 * Frames in the rings between a shard and the peer worker, which doesn't look into their payloads.
 * Runs on: shards, the peer worker. Touches: constants only. Little-endian.
 *
 *  0                      4            8
 *  +----------------------+------------+- - - - -+
 *  | the other broker u32 | slot u32   | payload |      The receiver's shard is slot % its number of shards.
 *  +----------------------+------------+- - - - -+
 *
 * Any frame may be dropped: nothing waits for a full ring or a slow socket.
 */

export const PeerFrameType = {
  /** Raft's messages with their records. */
  raft: 1,
  /** Catching up: it travels on a connection of its own. */
  bulk: 2,
  /** To shards, without payload: the broker's connection was reset, and a new one refused. */
  brokerDown: 3,
  /** Sent to shards, without payload: the broker has shown no sign of life. The slot field holds for how many ms. */
  brokerSilent: 4,
} as const

export const PeerFrame = { brokerAt: 0, slotAt: 4, silentMsAt: 4, payloadAt: 8 } as const

/** The largest batch, and the bounds of all partitions that a pull may name. */
export const largestPeerFrameBytes = 18 << 20

/** The rings of one shard. */
export interface PeerRings {
  readonly toPeers: SharedArrayBuffer
  readonly fromPeers: SharedArrayBuffer
  readonly shardDoorbell: SharedArrayBuffer
  readonly peerDoorbell: SharedArrayBuffer
}
