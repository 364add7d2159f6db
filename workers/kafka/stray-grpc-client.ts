/**
 * Speaks just enough HTTP/2 to fail the calls of a gRPC client that has reached the Kafka port.
 * Runs on: Kafka worker. Touches: the socket's output.
 */
import type { Socket } from 'node:net'
import { wrongPortHeaders } from '#core/frontend/connections/wrong-port.js'

const prefaceBytes = 24
const frameHeadBytes = 9
const [headersType, settingsType] = [1, 4]
const [ackFlag, endStreamAndHeaders] = [1, 5]
const maxBytes = 64 * 1024
const patienceMs = 5000

/** HPACK literals. Each text must be shorter than 127 bytes. */
const refusal = Buffer.from(
  Object.entries(wrongPortHeaders('Kafka port'))
    .map((pair) => `\0${pair.map((text) => String.fromCharCode(text.length) + text).join('')}`)
    .join(''),
  'latin1',
)

/** As the length of a Kafka request, these bytes would mean more than a gigabyte. */
export function isHttp2Preface(firstChunk: Uint8Array): boolean {
  return String.fromCharCode(...firstChunk.subarray(0, 4)) === 'PRI '
}

export class StrayGrpcClient {
  private readonly socket: Socket
  private readonly close: () => void
  private readonly received = Buffer.alloc(maxBytes)
  private receivedBytes = 0
  private nextFrame = prefaceBytes

  /** Calls `close` if the client stays too long, or sends too much. */
  constructor(socket: Socket, close: () => void) {
    this.socket = socket
    this.close = close
    const timer = setTimeout(close, patienceMs).unref()
    socket.once('close', () => {
      clearTimeout(timer)
      close()
    })
    this.send(settingsType, 0, 0)
  }

  receive(chunk: Uint8Array): void {
    const { received } = this
    if (this.receivedBytes + chunk.length > maxBytes) return this.close()
    received.set(chunk, this.receivedBytes)
    this.receivedBytes += chunk.length
    while (this.nextFrame + frameHeadBytes <= this.receivedBytes) {
      const at = this.nextFrame
      const [type, flags] = [received[at + 3], received[at + 4]]
      if (type === settingsType && flags === 0) this.send(settingsType, ackFlag, 0)
      if (type === headersType) this.send(headersType, endStreamAndHeaders, received.readUInt32BE(at + 5), refusal)
      this.nextFrame += frameHeadBytes + received.readUIntBE(at, 3)
      if (this.socket.writableLength > maxBytes) return this.close()
    }
  }

  private send(type: number, flags: number, streamId: number, payload: Uint8Array = new Uint8Array()): void {
    const frame = Buffer.concat([Buffer.from([0, 0, 0, type, flags, 0, 0, 0, 0]), payload])
    frame.writeUIntBE(payload.length, 0, 3)
    frame.writeUInt32BE(streamId, 5)
    this.socket.write(frame)
  }
}
