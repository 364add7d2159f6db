/**
 * What the client needs of the runtime it lives in. Everything else in this folder's parent runs in Node.js and in
 * browsers alike.
 * Runs on: main thread of clients, browsers. Touches: nothing (types only).
 */
import type { ErrorName } from '#core/base/errors/error-table.js'
import type { CodecName } from '#core/storage/log/record-batch.js'
import type { HeartbeatReply, HeartbeatCommand } from '../processing/heartbeat-sender.js'

export interface Platform {
  /** Program and version for the broker's log, when the caller gives none. */
  readonly defaultClientName: string
  /** Called and awaited before each connection: loads what the rest needs, or is faster with. */
  prepare(): Promise<void> | void
  /**
   * Starts to open a WebSocket; what becomes of it is told to the listener, never before this returns. Throws for
   * options that can't be used.
   */
  openSocket(request: SocketRequest, listener: SocketListener): Socket
  /** Reports unknown options of TLS, as `checkOptions` does. */
  checkTls?(tls: TlsOptions | undefined, isStrict: boolean | undefined): void
  /** What an error of the socket means. */
  causeOf(error: Error, isSecure: boolean): ConnectionCause
  /** Calls back when what came with this turn of the event loop is handled. */
  atEndOfTurn(callback: () => void): void
  /** A view on a part of `bytes`, of the kind that programs expect here: a Buffer in Node.js. */
  viewOf(bytes: Uint8Array, start: number, end: number): Uint8Array
  /** A part of `bytes` as UTF-8 text; what is none becomes U+FFFD. */
  textOf(bytes: Uint8Array, start: number, end: number): string
  /** The codecs that it can unpack; absent: all. */
  readonly codecs?: readonly PackerName[]
  /** Undefined: it can't be had here. gzip always can. */
  packer(name: PackerName): Packer | undefined
  /** What to do about a packer that can't be had. */
  packerRemedy(name: PackerName): string
  /** Calls back when the process should end, and lets it end when the promise resolves. Returns what undoes that. */
  onStopSignal?(stop: () => Promise<void>): () => void
  /** The process waits for this before it ends by a signal. */
  beforeEnd?(closing: Promise<unknown>): void
  /** Starts the thread that sends heartbeats. Without this, it is a web worker. */
  startHeartbeats?: StartHeartbeats
}

/** Rejects, or stays silent, where there may be no thread. */
export type StartHeartbeats = (onReply: (reply: HeartbeatReply) => void) => Promise<HeartbeatThread> | HeartbeatThread

export interface HeartbeatThread {
  post(command: HeartbeatCommand): void
  end(): void
}

/** Why a connection failed, and what the program should change; an empty remedy: that of the error's row. */
export interface ConnectionCause {
  readonly name: ErrorName
  readonly what: string
  readonly remedy: string
}

export type PackerName = Exclude<CodecName, 'none'>

/** Packs and unpacks one compression. */
export interface Packer {
  /** Loads what packing needs, if that is not there yet. */
  prepareToPack?(): void
  /** Undefined: it is not loaded yet, and the bytes are sent as they are. */
  pack(bytes: Uint8Array): Uint8Array | undefined
  /** Undefined: it unpacks to more than `maxBytes`. Throws an Error for what it can't read. */
  unpack(bytes: Uint8Array, maxBytes: number): Uint8Array | undefined
}

/** A packer that needs no loading. */
export interface ReadyPacker extends Packer {
  pack(bytes: Uint8Array): Uint8Array
}

export interface SocketRequest {
  readonly url: string
  readonly protocol: string
  readonly maxFrameBytes: number
  readonly tls: TlsOptions | undefined
}

/** Certificates for TLS in Node.js. Browsers use their own. */
export interface TlsOptions {
  /** The certificates of the authorities to trust, instead of the system's. */
  readonly ca?: Pem | readonly Pem[] | undefined
  /** This client's certificate with its chain, if the broker asks for one. */
  readonly cert?: Pem | undefined
  readonly key?: Pem | undefined
  /** The name to expect in the broker's certificate, instead of the host in the address. */
  readonly serverName?: string | undefined
  /** False accepts any certificate: then others on the network can read and change everything. */
  readonly rejectUnauthorized?: boolean | undefined
}

/** PEM text, or the content of a PEM file. */
export type Pem = string | Uint8Array

export interface SocketListener {
  opened(): void
  /** One binary message. */
  received(frame: Uint8Array): void
  /** Told once, also when it could not be opened. `error`: what the system said, if it said anything. */
  ended(code: number, reason: string, error: Error | undefined): void
}

export interface Socket {
  readonly isOpen: boolean
  /** The bytes are the caller's again when it returns. `sent` hears when the system has taken them, or cannot. */
  send(bytes: Uint8Array, sent?: (error: Error | undefined) => void): void
  /** Ends it with the closing handshake, and without when the other side does not answer. */
  close(): void
  /** Ends it at once; `ended` is not told. */
  terminate(): void
}
