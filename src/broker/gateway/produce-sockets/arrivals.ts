/**
 * Picks the produce sockets out of a listener's new connections, by the tag in their first bytes. That has to happen
 * before TLS begins, because Node.js can't move a TLS session to another thread.
 * Runs on: main. Touches: new sockets, libc through the optional package koffi.
 */
import { randomBytes } from 'node:crypto'
import { createRequire } from 'node:module'
import type { Socket } from 'node:net'
import { plainAddress } from '../transport.js'

/** The callee must close the descriptor. */
type OnArrival = (descriptor: number, received: Uint8Array) => void
type Fcntl = (descriptor: number, command: number, argument: number) => number

const tagPattern = /streambus-[0-9a-f]{32}/
/** A connection that stays silent for longer is served as usual, with the usual timeouts. */
const firstBytesMs = 1000
/** Linux's F_DUPFD_CLOEXEC. After a plain dup, child processes would keep connections open. */
const duplicateCommand = 1030
/** libuv never closes the descriptors of the standard streams. */
const lowestDescriptor = 3

export class Arrivals {
  /** By the client's address, and then by tag. */
  private readonly expected = new Map<string, Map<string, OnArrival>>()
  private fcntl: Fcntl | false | undefined

  get isSupported(): boolean {
    return (this.fcntl ??= loadFcntl()) !== false
  }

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

  /** Node.js closes the descriptor of every socket that it has, so the shard gets a duplicate. */
  private handOver(socket: Socket, address: string, chunk: Buffer): boolean {
    const tag = tagPattern.exec(chunk.toString('latin1'))?.[0] ?? ''
    const onArrival = this.expected.get(address)?.get(tag)
    if (onArrival === undefined || !this.fcntl) return false
    this.forget(address, tag)
    // Node.js has no public way to read the descriptor.
    const { fd } = (socket as unknown as Record<'_handle', { readonly fd: number }>)['_handle']
    const descriptor = this.fcntl(fd, duplicateCommand, lowestDescriptor)
    if (descriptor >= 0) onArrival(descriptor, new Uint8Array(chunk))
    return true
  }
}

function loadFcntl(): Fcntl | false {
  try {
    if (process.platform !== 'linux') return false
    const koffi = createRequire(import.meta.url)('koffi') as { load(name: null): { func(signature: string): Fcntl } }
    return koffi.load(null).func('int fcntl(int, int, long)')
  } catch {
    return false
  }
}
