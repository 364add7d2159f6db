/**
 * Picks the produce sockets out of a listener's new connections, by the tag in their first bytes. That has to happen
 * before TLS begins, because Node.js can't move a TLS session to another thread.
 * Runs on: main. Touches: new sockets.
 */
import { randomBytes } from 'node:crypto'
import type { Socket } from 'node:net'
import { loadDuplicate } from '../../process/duplicate-descriptor.js'
import { plainAddress } from '../transport.js'

/** The callee must close the descriptor. */
type OnArrival = (descriptor: number, received: Uint8Array) => void

const tagPattern = /streambus-[0-9a-f]{32}/
/** A connection that stays silent for longer is served as usual, with the usual timeouts. */
const firstBytesMs = 1000

export class Arrivals {
  /** By the client's address, and then by tag. */
  private readonly expected = new Map<string, Map<string, OnArrival>>()

  /** Returns the tag, which works once. */
  expect(address: string, onArrival: OnArrival): string {
    const tag = `streambus-${randomBytes(16).toString('hex')}`
    this.expected.set(address, (this.expected.get(address) ?? new Map()).set(tag, onArrival))
    return tag
  }

  forget(address: string, tag: string): void {
    const byTag = this.expected.get(address)
    if (byTag?.delete(tag) && byTag.size === 0) this.expected.delete(address)
  }

  /** See TransportOptions.holdsBack. */
  holdsBack(socket: Socket, serve: () => void): boolean {
    const address = this.expected.size === 0 ? '' : plainAddress(socket.remoteAddress ?? '')
    if (!this.expected.has(address)) return false
    const drop = (): void => void socket.destroy()
    const decide = (chunk?: Buffer): void => {
      clearTimeout(timer)
      if (chunk !== undefined && this.handOver(socket, address, chunk)) drop()
      if (socket.destroyed) return
      socket.pause().off('data', decide).off('end', drop).off('error', drop)
      if (chunk !== undefined) socket.unshift(chunk)
      serve()
      // TLS reads the returned bytes in the next tick, and would miss them in a flowing stream.
      process.nextTick(() => socket.resume())
    }
    const timer = setTimeout(decide, firstBytesMs).unref()
    socket.on('data', decide).on('end', drop).on('error', drop)
    return true
  }

  private handOver(socket: Socket, address: string, chunk: Buffer): boolean {
    const tag = tagPattern.exec(chunk.toString('latin1'))?.[0] ?? ''
    const onArrival = this.expected.get(address)?.get(tag)
    if (onArrival === undefined) return false
    this.forget(address, tag)
    const descriptor = loadDuplicate()!(socket)
    if (descriptor >= 0) onArrival(descriptor, new Uint8Array(chunk))
    return true
  }
}
