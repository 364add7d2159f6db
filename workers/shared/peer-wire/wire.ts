/**
 * Frames between brokers, and the connections that they travel on.
 * Runs on: peer worker, shards with links. Touches: constants only. Little-endian.
 *
 *  0                  4            8
 *  +------------------+------------+- - - -+- - - - - - - - - - - - - - -+
 *  | body length: u32 | kind: u32  | body  | zeros up to a multiple of 8 |
 *  +------------------+------------+- - - -+- - - - - - - - - - - - - - -+
 *
 * The padding keeps bodies aligned as in the rings, because V8 copies unaligned shared memory byte by byte.
 */

export const peerProtocol = { oldest: 1, newest: 1 } as const

export const wireHeadBytes = 8

export function wireBytesOf(bodyBytes: number): number {
  return (wireHeadBytes + bodyBytes + 7) & ~7
}

export const Kind = {
  greeting: 1,
  proof: 2,
  welcome: 3,
  refusal: 4,
  identity: 5,
  keepAlive: 6,
  ping: 7,
  pong: 8,
  /** JSON between the main threads. */
  text: 9,
  metadata: 10,
  /** A frame of peer-frames.ts. */
  shard: 11,
  /** Forwarded requests and their answers. */
  packet: 12,
  /** See heartbeat.ts. */
  heartbeat: 13,
  /** These two set up a relay. See relays.ts. */
  relay: 14,
  spliced: 15,
  /** From the third broker of a relay: the process at the far end has ended. */
  ended: 16,
  /** `move` and `resume` move a channel out of a relay. See channel-relay.ts. */
  move: 17,
  resume: 18,
  /** An empty liveness frame between two heartbeats. Unlike `keepAlive`, it is subject to injected faults. */
  alive: 19,
  /** One of the sender's shards hangs. See silence-notices.ts. */
  stalled: 20,
  /** One proof for each of the sender's secrets. See secret-rotation.ts. */
  proofs: 21,
  /** A `refusal` whose first byte is its cause. See refusal-frames.ts. */
  refusalWithCause: 22,
  /** Invites one of the receiver's shards to open a link. See link-offers.ts. */
  linkOffer: 23,
} as const

/** Each lane has its own connection, so that no kind of traffic queues behind another. */
export const Lane = { control: 0, raft: 1, bulk: 2, forward: 3 } as const
export const lanes: readonly number[] = Object.values(Lane)
/** In a greeting, marks the connection as one half of a relay. */
export const relayLane = 4

export const noBytes = Buffer.alloc(0)

/** Returns an empty object for anything but a JSON object. */
export function objectIn(body: Buffer): Readonly<Record<string, unknown>> {
  try {
    return Object(JSON.parse(body.toString())) as Record<string, unknown>
  } catch {
    return {}
  }
}

export function jsonBytes(value: unknown): Buffer {
  return Buffer.from(JSON.stringify(value))
}
