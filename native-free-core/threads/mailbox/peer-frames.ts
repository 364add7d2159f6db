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
  /** From shards: like `raft`, but a shard link could have carried it. */
  replicating: 5,
  /** To shards: a LinkStart in JSON. */
  link: 6,
  /** To shards, without payload: close all links to the broker. */
  unlink: 7,
} as const

/** What a shard needs to open a link to a shard of another broker. */
export interface LinkStart {
  /** Both peer workers have it from their authenticated connection. It is used once. */
  readonly secret: string
  /** A shard is silent while it waits for its disk, so links are at least as patient as elections. */
  readonly silenceMs: number
  readonly tls: { readonly certificate: string; readonly key: string } | undefined
  /** The descriptor of a connection that has arrived, which the shard closes, or where to dial. */
  readonly socket: number | { readonly ip: string; readonly port: number; readonly tag: string }
}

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
