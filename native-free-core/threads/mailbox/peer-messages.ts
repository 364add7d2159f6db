/**
 * What the peer worker exchanges with main and with the metadata worker through their ports.
 * Runs on: main, the peer worker, the metadata worker. Touches: types only.
 */
import type { LinkFault, PeerLink } from '#core/cluster/reports/peers.js'
import type { PeerRings } from './peer-frames.js'

export interface PeerTls {
  readonly certificate: string
  readonly key: string
}

export interface PeerSettings {
  readonly brokerId: number
  readonly host: string
  readonly port: number
  readonly secrets: readonly string[]
  readonly tls: PeerTls | undefined
  readonly allowInsecure: boolean
  readonly shardLinks: boolean
  readonly electionTimeoutMs: number
  readonly identity: unknown
  readonly doorbell: SharedArrayBuffer
}

/** A broker that has proved that it knows the secret. */
export interface PeerIdentity {
  readonly brokerId: number
  readonly identity: unknown
}

/** A broker that gets a `ban` from an authenticated one stops. */
export type RefusalCause = 'wrong secret' | 'ban' | 'other'

export interface Refusal {
  /** What is wrong, and what to do. */
  readonly text: string
  readonly cause: RefusalCause
}

/** Another broker won't talk to this one. */
export interface PeerRefusal extends PeerIdentity {
  readonly address: string
  readonly reason: string
  readonly cause: RefusalCause
  /** If false, anybody may have sent the refusal: `brokerId` is -1 and there is no identity. */
  readonly isAuthenticated: boolean
}

/** Where the metadata says that a broker is. */
export interface RegisteredBroker {
  readonly brokerId: number
  readonly address: string
}

/** An injected fault of the network. */
export interface NetworkFault {
  readonly brokers: readonly number[]
  readonly direction: 'in' | 'out' | 'both'
  /** If absent, the traffic is dropped. */
  readonly delayMs?: number | undefined
  /** In ms since 1970. */
  readonly untilMs: number
}

/**
 * Travels both ways on the metadata worker's port. The worker receives a packet without bytes when that broker's
 * process has ended.
 */
export interface MetadataPacket {
  readonly brokerId: number
  readonly bytes?: Uint8Array
  /** Set instead of `bytes`: the process may still be running, but has shown no sign of life for this long. */
  readonly silentMs?: number
}

export type ToPeerWorker =
  | { readonly kind: 'dial'; readonly addresses: readonly string[]; readonly registered: readonly RegisteredBroker[] }
  | { readonly kind: 'identity'; readonly identity: unknown }
  | { readonly kind: 'verdict'; readonly id: number; readonly refusal: Refusal | undefined }
  | { readonly kind: 'readmit' }
  | { readonly kind: 'tls'; readonly tls: PeerTls }
  | { readonly kind: 'secrets'; readonly secrets: readonly string[] }
  | { readonly kind: 'shards'; readonly rings: readonly PeerRings[] }
  | { readonly kind: 'disturb'; readonly disturbances: readonly NetworkFault[] }
  | { readonly kind: 'text'; readonly brokerId: number; readonly text: string }
  | { readonly kind: 'packet'; readonly channel: number; readonly packet: Uint8Array }
  | { readonly kind: 'closeChannel'; readonly channel: number; readonly reason: string }
  | { readonly kind: 'stop' }

export type FromPeerWorker =
  | { readonly kind: 'listening'; readonly port: number }
  | { readonly kind: 'cannotListen'; readonly code: string }
  | { readonly kind: 'admit'; readonly id: number; readonly peer: PeerIdentity }
  | { readonly kind: 'admitted'; readonly peer: PeerIdentity }
  | { readonly kind: 'refused'; readonly refusal: PeerRefusal }
  | { readonly kind: 'found'; readonly address: string; readonly brokerId: number }
  | { readonly kind: 'fault'; readonly address: string; readonly fault: LinkFault | undefined }
  | { readonly kind: 'secretsCompared'; readonly brokerId: number; readonly areSame: boolean }
  | { readonly kind: 'link'; readonly link: PeerLink }
  | { readonly kind: 'text'; readonly brokerId: number; readonly text: string }
  | { readonly kind: 'channelOpened'; readonly channel: number; readonly brokerId: number }
  | { readonly kind: 'packet'; readonly channel: number; readonly packet: Uint8Array }
  | { readonly kind: 'channelClosed'; readonly channel: number }
  | { readonly kind: 'warning'; readonly message: string }
