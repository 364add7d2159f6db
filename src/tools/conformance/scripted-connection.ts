/**
 * One connection of the scripted broker: frames, the handshake, and responses that may be late, repeated or fragmented.
 * Runs on: main. Touches: its socket.
 */
import type { WebSocket } from 'ws'
import type { ByteReader } from '#core/base/bytes/byte-reader.js'
import type { ByteWriter } from '#core/base/bytes/byte-writer.js'
import type { ErrorName } from '#core/base/errors/error-table.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { Api, writeFailurePush } from '#core/wire/protocol/codecs.generated.js'
import { FrameWriter, MessageFlag, type MessageHeader, readFrame } from '#core/wire/protocol/frame.js'
import type { RuleName } from './client-rules.js'
import type { MemoryPartition } from './memory-partition.js'

export interface Subscription {
  readonly partition: MemoryPartition
  nextOffset: number
  creditBytes: number
}

export type WriteBody = (body: ByteWriter) => void

/** How messages are put into frames. All styles are valid, and a client must treat them alike. */
export type FrameStyle = 'merged' | 'single' | 'fragments' | 'with strangers'

export interface ConnectionOwner {
  readonly frameStyle: FrameStyle
  /** Handles one message after the handshake, and responds through the connection. */
  onRequest(connection: ScriptedConnection, header: MessageHeader, body: ByteReader): void
  onFrame(connection: ScriptedConnection): void
  onClose(connection: ScriptedConnection): void
  broken(rule: RuleName, what: string): void
}

const strangerApi = 900

export class ScriptedConnection {
  readonly subscriptions = new Map<number, Subscription>()
  isReady = false
  isGreeted = false
  lastReceivedMs = performance.now()
  /** Unacknowledged batches, by correlation id. */
  readonly unanswered = new Map<number, { readonly partitionId: number; readonly sizeBytes: number }>()
  private readonly socket: WebSocket
  private readonly owner: ConnectionOwner
  private readonly out = new FrameWriter()
  private readonly openIds = new Set<number>()
  private answeredIds: number[] = []

  constructor(socket: WebSocket, owner: ConnectionOwner) {
    this.socket = socket
    this.owner = owner
    socket.on('message', (data, isBinary) => this.onMessage(data as Buffer, isBinary))
    socket.on('close', () => owner.onClose(this))
    socket.on('error', () => undefined)
  }

  get isOpen(): boolean {
    return this.socket.readyState === this.socket.OPEN
  }

  private onMessage(frame: Buffer, isBinary: boolean): void {
    if (!this.isOpen) return
    this.lastReceivedMs = performance.now()
    try {
      if (!isBinary) throw new StreamBusError('MALFORMED_FRAME', 'a text frame')
      readFrame(frame, (header, body) => this.onRequest(header, body))
    } catch (error) {
      const { name, message } = StreamBusError.from(error)
      this.owner.broken('frames', message)
      this.fail(name, message, 4400)
    }
    this.owner.onFrame(this)
    this.flush()
  }

  private onRequest(header: MessageHeader, body: ByteReader): void {
    if (!this.isOpen) return
    const { api, flags, correlationId } = header
    if (flags !== 0) throw new StreamBusError('MALFORMED_FRAME', `flags ${flags} in a message of api ${api}`)
    if (this.openIds.has(correlationId)) {
      this.owner.broken('frames', `correlation id ${correlationId} was used again before its answer`)
    }
    if (api !== Api.Credit) this.openIds.add(correlationId)
    this.owner.onRequest(this, header, body)
  }

  // ---- answers

  answer({ api, correlationId }: MessageHeader, write: WriteBody): void {
    write(this.out.begin(api, MessageFlag.response, correlationId))
    this.finish(correlationId)
  }

  refuse({ api, correlationId }: MessageHeader, error: StreamBusError): void {
    this.out.error(api, correlationId, { code: error.code, message: error.message })
    this.answeredIds.push(correlationId)
    if (this.owner.frameStyle !== 'merged') this.flush()
  }

  push(api: number, write: WriteBody): void {
    write(this.out.begin(api, 0, 0))
    this.finish(0)
  }

  private finish(correlationId: number): void {
    this.out.end()
    this.answeredIds.push(correlationId)
    if (this.owner.frameStyle !== 'merged') this.flush()
  }

  /** Sends the responses written since the last flush. */
  flush(): void {
    for (const id of this.answeredIds) {
      this.openIds.delete(id)
      this.unanswered.delete(id)
    }
    this.answeredIds = []
    if (this.out.messageCount === 0) return
    if (this.owner.frameStyle === 'with strangers') this.addStranger()
    const frame = Buffer.from(this.out.view())
    this.out.reset()
    if (!this.isOpen) return
    if (this.owner.frameStyle !== 'fragments') return this.socket.send(frame)
    const third = Math.ceil(frame.length / 3)
    this.socket.send(frame.subarray(0, third), { fin: false })
    this.socket.send(frame.subarray(third, 2 * third), { fin: false })
    this.socket.send(frame.subarray(2 * third), { fin: true })
  }

  /** A push that this version of the protocol doesn't have. */
  private addStranger(): void {
    this.out.begin(strangerApi, 0, 0).string('a message of a later version')
    this.out.end()
  }

  // ---- ends

  /** Sends the reason, and closes the connection. */
  fail(name: ErrorName, what: string, closeCode: number): void {
    this.flush()
    if (!this.isOpen) return
    const { code, message } = new StreamBusError(name, what)
    writeFailurePush(this.out.begin(Api.Failure, 0, 0), { code, message })
    this.out.end()
    this.flush()
    this.socket.close(closeCode, name)
  }

  /** Simulates a network failure: unsent data is lost. */
  drop(): void {
    this.out.reset()
    this.socket.terminate()
  }
}
