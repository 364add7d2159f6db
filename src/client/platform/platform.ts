/**
 * What the client needs from its runtime. The rest of the client runs in Node.js and browsers alike.
 * Runs on: main thread of clients, browsers. Touches: nothing (types only).
 */
import type { ErrorName } from '#core/base/errors/error-table.js'
import type { CodecName } from '#core/storage/log/record-batch.js'
import type { HeartbeatReply, HeartbeatCommand } from '../processing/heartbeat-sender.js'
import type { Connection } from '../connection.js'
import type { Caller, Run } from '../runs.js'
import type * as spans from '../spans.js'
import type { ByteReader } from '#core/base/bytes/byte-reader.js'
import type { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { ProduceBatch } from '#core/client/produce-batch.js'
import type { Subscription } from '#core/client/subscription.js'
import type { DeliveryPush } from '#core/wire/protocol/codecs.generated.js'
import type { BatchSender, SenderOptions, Slot } from '../batch-sender.js'

export interface Platform {
  /** Program and version for the broker's log, when the caller gives none. */
  readonly defaultClientName: string
  /** Host and process id in at most 50 characters, so that people can find a queue's worker. */
  processName?(): string
  /** Called and awaited before each connection. Loads required modules and optional faster ones. */
  prepare(): Promise<void> | void
  /**
   * Starts to open a WebSocket and reports its events to the listener, never before this returns. Throws for unusable
   * options.
   */
  openSocket(request: SocketRequest, listener: SocketListener): Socket
  /** Absent where the broker's offers of produce sockets are ignored. */
  produceSockets?(home: ProduceSocketHome): ProduceSockets
  /** Refuses unknown options of TLS, as `checkOptions` does. */
  checkTls?(tls: TlsOptions | undefined): void
  /** What an error of the socket means. */
  causeOf(error: Error, isSecure: boolean): ConnectionCause
  /** Calls back after the events of this event-loop turn have been handled. */
  atEndOfTurn(callback: () => void): void
  /** Returns a view of part of `bytes`, in the type that programs expect on this platform: a Buffer in Node.js. */
  viewOf(bytes: Uint8Array, start: number, end: number): Uint8Array
  /** Decodes part of `bytes` as UTF-8. Invalid bytes become U+FFFD. */
  textOf(bytes: Uint8Array, start: number, end: number): string
  /** The codecs that it can decompress; all of them if absent. */
  readonly codecs?: readonly PackerName[]
  /** Returns undefined if the codec is unavailable here. gzip is always available. */
  packer(name: PackerName): Packer | undefined
  /** Returns a promise if the batch at `position` needs a decompressor that has to be loaded first. */
  loadUnpacker?(bytes: Uint8Array, position: number): Promise<unknown> | undefined
  /** Returns advice for a codec that is unavailable. */
  packerRemedy(name: PackerName): string
  /**
   * Calls `stop` when the process should end, and lets it end when the promise resolves. Returns a function that
   * unregisters it.
   */
  onStopSignal?(stop: () => Promise<void>): () => void
  /** The process waits for this before it ends by a signal. */
  beforeEnd?(closing: Promise<unknown>): void
  /** Runs a handler, so that `forCaller` knows it. */
  readonly asCaller?: <Result>(caller: Caller, call: () => Result) => Result
  /** See the function of that name in runs.ts. */
  forCaller?(closing: Promise<void>, runs: Iterable<Run>): Promise<void>
  /** See node-promise-watch.ts. */
  watchPromises?(onLife: () => void): () => void
  /** Receives the timer of each of a client's connections. */
  ticksBy?(connection: Connection, timer: unknown): void
  /** Starts the thread that sends heartbeats. Without this, it is a web worker. */
  startHeartbeats?: StartHeartbeats
  /** Receives the pushes of all of a client's connections. See `ConnectionUser`. */
  pushed?(api: number, body: ByteReader): void
  /** Closes a client's connection, and resolves when the brokers have read what it sent with acks 0. */
  closeWhenRead?(connection: { close(): void }, timeoutMs: number | undefined): Promise<void>
  /** Without these two, the client passes the trace context on but makes no spans, which keeps pages small. */
  readonly withSendSpan?: typeof spans.withSendSpan
  readonly withProcessSpans?: typeof spans.withProcessSpans
}

/** Rejects, or never replies, where threads are not allowed. */
export type StartHeartbeats = (onReply: (reply: HeartbeatReply) => void) => Promise<HeartbeatThread> | HeartbeatThread

export interface HeartbeatThread {
  post(command: HeartbeatCommand): void
  end(): void
}

/**
 * Why a connection failed, and what the program should change. An empty remedy means the default from the error table.
 */
export interface ConnectionCause {
  readonly name: ErrorName
  readonly what: string
  readonly remedy: string
}

export type PackerName = Exclude<CodecName, 'none'>

/** Compresses and decompresses with one codec. */
export interface Packer {
  /** Loads the compressor if it is not loaded yet. */
  prepareToPack?(): void
  /** Returns undefined if the compressor is not loaded yet. The bytes are then sent uncompressed. */
  pack(bytes: Uint8Array): Uint8Array | undefined
  /** Returns undefined if the output exceeds `maxBytes`. Throws an Error for invalid input. */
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
  /** If false, any certificate is accepted, so others on the network can read and change all traffic. */
  readonly rejectUnauthorized?: boolean | undefined
}

/** PEM text, or the content of a PEM file. */
export type Pem = string | Uint8Array

export interface SocketListener {
  opened(): void
  /** One binary message. */
  received(frame: Uint8Array): void
  /** Called once, even if the socket never opened. `error` is the system's error, if there was one. */
  ended(code: number, reason: string, error: Error | undefined): void
}

export interface Socket {
  readonly isOpen: boolean
  /**
   * The caller may reuse the bytes once this returns. `sent` is called when the system has taken them, or has failed
   * to.
   */
  send(bytes: Uint8Array, sent?: (error: Error | undefined) => void): void
  /** Closes with the closing handshake, or without it if the other side does not answer. */
  close(): void
  /** Closes at once, without calling `ended`. */
  terminate(): void
}

/** The connection that gets offers of produce sockets. */
export interface ProduceSocketHome extends Pick<SocketRequest, 'url' | 'tls'> {
  readonly requestTimeoutMs: number
  readonly maxInFlightBytes: number
  drop(error: StreamBusError): void
  readonly maxCreditBytes: number
  /** Receives a delivery from a data socket. */
  delivered(push: DeliveryPush): void
  start: Connection['start']
}

export interface BatchSocket {
  /** Marks the batch as sent, or returns false and activates the slot when there is room. */
  send(sender: BatchSender, slot: Slot, batch: ProduceBatch, acks: number, nowMs: number): boolean
}

/** The sockets between a connection's client and other threads of its broker. They end with the connection. */
export interface ProduceSockets {
  readonly isWaiting: boolean
  offered(api: number, body: ByteReader): void
  /**
   * Moves an active subscription to a data socket, if one can carry it. When that socket ends, so does the
   * subscription, and `subscribeAgain` is called.
   */
  carry(partitionId: number, subscription: Subscription, subscribeAgain: () => void): void
  /** Whether the connection's own deliveries for the subscription must be dropped. */
  carries(subscriptionId: number): boolean
  /** Returns false if the credit belongs on the connection. */
  grant(subscriptionId: number, creditBytes: number): boolean
  /** Call it when a subscription ends. */
  release(subscriptionId: number): void
  /** Returns undefined if the batch must use the connection itself. */
  socketFor(partitionId: number, batch: ProduceBatch, options: SenderOptions): BatchSocket | undefined
  flush(): void
  tick(nowMs: number): void
  close(error: StreamBusError): void
}
