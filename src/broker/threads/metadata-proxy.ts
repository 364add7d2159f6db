/**
 * The main thread's proxy for the metadata worker: starts it, passes it commands, and keeps the image up to date.
 * Runs on: main. Touches: the worker's port. Never: the disk.
 */
import { withReason } from '#core/base/errors/error-reasons.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { decodeChanges } from '#core/cluster/metadata/metadata-change.js'
import type { FromMetadata, MetadataSettings } from '#core/cluster/metadata/metadata-control.js'
import type { MetadataCommand } from '#core/cluster/metadata/metadata-command.js'
import { MetadataImage } from '#core/cluster/metadata/metadata-image.js'
import type { CommandValue } from '#core/cluster/metadata/metadata-state.js'
import type { FromQuorum } from '#core/cluster/quorum/quorum-control.js'
import type { QuorumProgress } from '#core/cluster/quorum/quorum-progress.js'
import type { MetadataHandle } from './metadata-handle.js'

export interface MetadataListeners {
  /**
   * Called when the image has changed, before the commands are answered. `changes` is for forwarding to other threads.
   */
  readonly onChanges?: (changes: string) => void
  /** Called when the image has been replaced, with no list of changes. */
  readonly onImage?: () => void
  /** Called when the worker can't continue. The broker then accepts no more metadata changes. */
  readonly onFatal?: (error: StreamBusError) => void
  readonly onQuorum?: (message: FromQuorum) => void
  readonly onLog?: (level: 'debug' | 'info' | 'warn' | 'error', message: string) => void
}

export interface Proposed {
  readonly value: CommandValue
  /** The version of the first image that includes the change, or of a newer one. */
  readonly version: number
}

interface Pending {
  readonly resolve: (proposed: Proposed) => void
  readonly reject: (error: StreamBusError) => void
}

export class MetadataProxy {
  private currentImage: MetadataImage
  /** The encoded image for other threads, or undefined until one needs it. */
  private sharedImage: SharedArrayBuffer | undefined
  private readonly thread: MetadataHandle
  private readonly listeners: MetadataListeners
  private readonly pending = new Map<number, Pending>()
  private readonly pings = new Map<number, () => void>()
  private readonly describing: { resolve(progress: QuorumProgress): void; reject(error: StreamBusError): void }[] = []
  private nextToken = 1
  private failure: StreamBusError | undefined
  private stopping = false

  private constructor(thread: MetadataHandle, bytes: SharedArrayBuffer, listeners: MetadataListeners) {
    this.thread = thread
    this.listeners = listeners
    this.sharedImage = bytes
    this.currentImage = MetadataImage.parse(new Uint8Array(bytes))
  }

  /** The image is updated in place, until a snapshot replaces it. */
  get image(): MetadataImage {
    return this.currentImage
  }

  /** The image for other threads. */
  shareImage(): SharedArrayBuffer {
    return (this.sharedImage ??= this.image.share())
  }

  /** Resolves when all earlier commits are applied. Rejects if the worker can't start. */
  static start(
    thread: MetadataHandle,
    settings: MetadataSettings,
    listeners: MetadataListeners = {},
  ): Promise<MetadataProxy> {
    return new Promise((resolve, reject) => {
      let proxy: MetadataProxy | undefined
      const fail = (error: StreamBusError): void => {
        if (proxy === undefined) reject(error)
        else proxy.fail(error)
      }
      const onMessage = (message: FromMetadata): void => {
        if (message.kind === 'log') listeners.onLog?.(message.level, message.message)
        else if (message.kind === 'quorum') listeners.onQuorum?.(message.message)
        else if (message.kind === 'fatal') {
          fail(StreamBusError.fromCode(message.code, message.message, message.remedy))
        } else if (message.kind === 'ready') {
          proxy = new MetadataProxy(thread, message.image, listeners)
          resolve(proxy)
        } else proxy?.take(message)
      }
      thread.open(settings, { onMessage, onFailed: fail })
    })
  }

  /** Rejects with StreamBusError; NOT_CONTROLLER and REQUEST_TIMED_OUT are retriable. */
  propose(command: MetadataCommand): Promise<Proposed> {
    if (this.stopping) return Promise.reject(new StreamBusError('SHUTTING_DOWN', 'the broker is being stopped'))
    if (this.failure !== undefined) return Promise.reject(this.failure)
    const token = this.nextToken++
    return new Promise((resolve, reject) => {
      this.pending.set(token, { resolve, reject })
      this.thread.send({ kind: 'propose', token, command })
    })
  }

  /** Returns this broker's view of the quorum. Only the leader knows the members. */
  describeQuorum(): Promise<QuorumProgress> {
    if (this.stopping || this.failure !== undefined) {
      return Promise.reject(new StreamBusError('SHUTTING_DOWN', 'the broker is being stopped'))
    }
    this.thread.send({ kind: 'describeQuorum' })
    return new Promise((resolve, reject) => this.describing.push({ resolve, reject }))
  }

  /** Resolves when the worker's event loop responds. Never resolves if it is stuck. */
  ping(): Promise<void> {
    const token = this.nextToken++
    return new Promise((resolve) => {
      this.pings.set(token, resolve)
      this.thread.send({ kind: 'ping', token })
    })
  }

  /** Resolves when all pending commands are answered, the log is closed and the thread has exited. */
  async stop(): Promise<void> {
    if (!this.stopping && this.failure === undefined) this.thread.send({ kind: 'stop' })
    this.stopping = true
    await this.thread.exited
  }

  /** Ends the thread at once, as a crash would; for tests and for a broker that gives up. */
  async terminate(): Promise<void> {
    this.stopping = true
    await this.thread.terminate()
  }

  private take(message: FromMetadata): void {
    if (message.kind === 'changes') {
      this.sharedImage = undefined
      for (const change of decodeChanges(message.changes)) this.image.apply(change)
      this.listeners.onChanges?.(message.changes)
    } else if (message.kind === 'image') {
      this.sharedImage = message.image
      this.currentImage = MetadataImage.parse(new Uint8Array(message.image))
      this.listeners.onImage?.()
    } else if (message.kind === 'pong') {
      this.pings.get(message.token)?.()
      this.pings.delete(message.token)
    } else if (message.kind === 'quorumProgress') this.describing.shift()?.resolve(message.progress)
    else if (message.kind === 'result') this.settle(message)
  }

  private settle(message: FromMetadata & { readonly kind: 'result' }): void {
    const pending = this.pending.get(message.token)
    this.pending.delete(message.token)
    if (message.ok) pending?.resolve({ value: message.value, version: message.version })
    else pending?.reject(withReason(StreamBusError.fromCode(message.code, message.message), message))
  }

  private fail(error: StreamBusError): void {
    const isFirst = this.failure === undefined
    this.failure ??= error
    for (const { reject } of [...this.pending.values(), ...this.describing.splice(0)]) reject(error)
    this.pending.clear()
    if (isFirst && !this.stopping) this.listeners.onFatal?.(error)
  }
}
