/**
 * The fixed limits of what brokers send to each other. The limit table explains them.
 * Runs on: every thread. Touches: constants only.
 */

const KiB = 1 << 10
const MiB = 1 << 20

export const peerLimits = {
  /** Connections that have not been admitted yet. */
  pendingConnections: 256,
  pendingConnectionsPerAddress: 32,
  handshakeMs: 5000,
  handshakeFrameBytes: 32 * KiB,
  /** The largest frames are snapshots of the metadata. */
  frameBytes: 256 * MiB,
  /** Bytes queued for one socket. The last frame may exceed the limit. */
  queueBytes: 16 * MiB,
  /** A dropped frame ends a channel. Its own flow control allows a request and a few answers of the largest size. */
  forwardQueueBytes: 80 * MiB,
  connectionsPerBroker: 32,
  /** Connections that this broker relays between two others. A broken link needs eight. */
  relayedConnections: 128,
  /** Bytes queued in each direction of a relayed connection before its source is paused. */
  relayQueueBytes: 256 * KiB,
  /** Forwarded to one broker: bytes that it has not taken, and requests that it has not answered. */
  forwardedBytes: 8 * MiB,
  forwardedRequests: 100_000,
  /**
   * Fetches are counted separately, because they wait a long time. The defaults of maxFetches and maxSubscriptions stay
   * below this.
   */
  forwardedFetches: 400_000,
  /** Connections of another broker that get events from the coordinators here. */
  forwardedMembers: 20_000,
  /** Bytes of requests that wait for a leader, or for space on the connection to it. */
  heldBytes: 16 * MiB,
  /** What an account may have waiting when others have used up `forwardedBytes` or `heldBytes`. */
  accountBytes: 2 * MiB,
  /** What all accounts together may have waiting for leaders, and for each other broker. */
  allAccountsBytes: 64 * MiB,
  /** Senders of another broker that this one tells apart, not counting those whose requests wait. */
  forwardedSenders: 20_000,
  /** How long a leader may hold entries back from a follower that the majority doesn't need. */
  followerLagMs: 10,
  /** The links of one shard to the shards of one other broker. */
  linksPerBroker: 16,
  /** A link closes after this long without a byte from the other shard, or without a message either way. */
  linkSilenceMs: 400,
  linkIdleMs: 10_000,
  answerMs: 30_000,
} as const
