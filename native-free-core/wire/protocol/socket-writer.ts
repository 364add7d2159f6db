/**
 * Gathers messages for a socket in memory that is reused. New memory for each write would cause a full garbage
 * collection every 64 MB.
 * Runs on: shard and network workers, clients in Node.js. Touches: its socket, its thread's spare writers.
 */
import type { ByteWriter } from '#core/base/bytes/byte-writer.js'
import { FrameWriter } from './frame.js'

interface Writable {
  write(bytes: Uint8Array, done: (error?: Error | null) => void): unknown
}

/** Gathering more for one write saves nothing. */
const fullWriteBytes = 128 * 1024
const maxSpareWriters = 8
const maxSpareBytes = 2 << 20

export class SocketWriter {
  private readonly socket: Writable
  private readonly spares: FrameWriter[]
  private readonly onWritten: ((sizeBytes: number) => void) | undefined
  private writer: FrameWriter | undefined

  /** Sockets can share `spares`. */
  constructor(socket: Writable, spares: FrameWriter[], onWritten?: (sizeBytes: number) => void) {
    this.socket = socket
    this.spares = spares
    this.onWritten = onWritten
  }

  /** Write the body, and then call `end`. */
  begin(api: number, flags: number, correlationId: number): ByteWriter {
    return (this.writer ??= this.spares.pop() ?? new FrameWriter()).begin(api, flags, correlationId)
  }

  /** Call `flush` after the last message. */
  end(): void {
    this.writer!.end()
    if (this.writer!.sizeBytes >= fullWriteBytes) this.flush()
  }

  flush(): void {
    const { writer, spares } = this
    if (writer === undefined) return
    const { sizeBytes } = writer
    this.writer = undefined
    this.socket.write(writer.view(), (error) => {
      if (error) return
      writer.reset()
      if (spares.length < maxSpareWriters && sizeBytes <= maxSpareBytes) spares.push(writer)
      this.onWritten?.(sizeBytes)
    })
  }
}
