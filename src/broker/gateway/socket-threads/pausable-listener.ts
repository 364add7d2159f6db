/**
 * A listening socket that can stop accepting for a while, so that new connections wait in the kernel's queue.
 * Runs on: main. Touches: the listening socket.
 *
 * Node.js can only close a listener. So this keeps a spare descriptor, which holds the port open meanwhile.
 */
import { closeSync } from 'node:fs'
import { createServer, type Server, type Socket } from 'node:net'
import { assert } from '#core/base/errors/assert.js'
import { listenOn } from '../listen-error.js'
import { descriptorOf, type Duplicate } from './duplicate-descriptor.js'

/** The pause before trying again when the process has no descriptor left. */
const retryMs = 100

export class PausableListener {
  private readonly server: Server
  private readonly duplicate: Duplicate
  /** Undefined before `listen` and after `close`. */
  private spare: number | undefined

  constructor(duplicate: Duplicate, onConnection: (socket: Socket) => void) {
    this.duplicate = duplicate
    // Main must not read from a connection, because its thread would miss those bytes.
    this.server = createServer({ pauseOnConnect: true }, onConnection)
    // A failed accept loses only that connection.
    this.server.on('error', () => undefined)
  }

  /** Resolves with the port. Throws ADDRESS_IN_USE and others. */
  async listen(host: string, port: number): Promise<number> {
    const listeningPort = await listenOn(this.server, host, port)
    const spare = this.duplicate(descriptorOf(this.server))
    assert(spare >= 0, 'the broker has no descriptor left at its start')
    this.spare = spare
    return listeningPort
  }

  pause(): void {
    if (this.spare !== undefined && this.server.listening) this.server.close()
  }

  resume(): void {
    if (this.spare === undefined || this.server.listening) return
    const fd = this.duplicate(this.spare)
    if (fd >= 0) this.server.listen({ fd })
    else setTimeout(() => this.resume(), retryMs).unref()
  }

  close(): void {
    this.server.close()
    if (this.spare !== undefined) closeSync(this.spare)
    this.spare = undefined
  }
}
