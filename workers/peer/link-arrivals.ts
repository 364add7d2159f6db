/**
 * Picks shard links out of the listener's new connections, by the tag in their first bytes. That has to happen before
 * TLS begins, because Node.js can't move a TLS session to another thread.
 * Runs on: peer worker. Touches: new sockets, timers.
 */
import { randomBytes } from 'node:crypto'
import type { Socket } from 'node:net'
import { peerLimits } from '#core/base/config/peer-limits.js'
import type { Duplicate } from '#core/threads/mailbox/passed-socket.js'
import { loadDuplicate } from '../shared/duplicate-descriptor.js'

/** A connection that stays silent for longer is served as usual, with the usual limits. */
const firstBytesMs = 1000

export class LinkArrivals {
  private readonly expected = new Map<string, (descriptor: number) => void>()
  /** Oldest first, each with the function that serves it. */
  private readonly held = new Map<Socket, () => void>()
  private duplicate: Duplicate | false | undefined

  /** Returns the tag, which works once, or undefined without libc. `onArrival` must close the descriptor. */
  expect(onArrival: (descriptor: number) => void): string | undefined {
    this.duplicate ??= loadDuplicate() ?? false
    if (!this.duplicate) return undefined
    const tag = `streambus-${randomBytes(16).toString('hex')}`
    this.expected.set(tag, onArrival)
    setTimeout(() => this.expected.delete(tag), peerLimits.handshakeMs).unref()
    return tag
  }

  /** Calls `serve` unless the socket is a link, or closes first. */
  sort(socket: Socket, serve: () => void): void {
    const { held } = this
    if (this.expected.size === 0) return serve()
    // Silent connections must not keep a link out.
    if (held.size >= peerLimits.pendingConnectionsPerAddress) held.values().next().value!()
    const drop = (): void => void socket.destroy()
    const decide = (chunk?: Buffer): void => {
      clearTimeout(timer)
      held.delete(socket)
      if (chunk !== undefined && this.handOver(socket, chunk.toString('latin1'))) drop()
      if (socket.destroyed) return
      socket.pause().off('data', decide).off('error', drop)
      if (chunk !== undefined) socket.unshift(chunk)
      serve()
      // TLS reads the returned bytes in the next tick, and would miss them in a flowing stream.
      process.nextTick(() => socket.resume())
    }
    const timer = setTimeout(decide, firstBytesMs).unref()
    socket.once('close', () => held.delete(socket))
    held.set(socket.on('data', decide).on('error', drop), decide)
  }

  close(): void {
    for (const socket of this.held.keys()) socket.destroy()
  }

  private handOver(socket: Socket, tag: string): boolean {
    const onArrival = this.expected.get(tag)
    if (onArrival === undefined || !this.duplicate) return false
    this.expected.delete(tag)
    const descriptor = this.duplicate(socket)
    if (descriptor >= 0) onArrival(descriptor)
    return true
  }
}
