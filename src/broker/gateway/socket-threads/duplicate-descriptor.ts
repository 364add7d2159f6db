/**
 * Gives a connection a second descriptor. Node.js can't move a socket to another thread, and closes the descriptor of
 * every socket that it has. So main closes its own, and the thread gets the duplicate.
 * Runs on: main. Touches: libc, through the optional package koffi.
 */
import cluster from 'node:cluster'
import { createRequire } from 'node:module'
import type { Server, Socket } from 'node:net'

interface Koffi {
  load(name: null): { func(signature: string): (...args: readonly (number | string)[]) => number }
}

/** Returns -1 if the process has no descriptor left. */
export type Duplicate = (descriptor: number) => number

/** Linux's F_DUPFD_CLOEXEC. After a plain dup, child processes would keep connections open. */
const duplicateCommand = 1030
/** libuv never closes the descriptors of the standard streams. */
const lowestDescriptor = 3

/** Returns the reason if this system can't do it. */
export function loadDuplicate(): Duplicate | string {
  if (process.platform !== 'linux') return `they need Linux, and this is ${process.platform}`
  if (cluster.isWorker) return "a worker of node:cluster doesn't own its listening socket"
  try {
    const koffi = createRequire(import.meta.url)('koffi') as Koffi
    const fcntl = koffi.load(null).func('int fcntl(int, int, ...)')
    return (descriptor) => fcntl(descriptor, duplicateCommand, 'int', lowestDescriptor)
  } catch (error) {
    return `the optional package koffi can't be loaded: ${String(error).split('\n')[0]}`
  }
}

/** Node.js has no public way to read it. */
export function descriptorOf(socket: Socket | Server): number {
  return (socket as unknown as Record<'_handle', { readonly fd: number }>)['_handle'].fd
}
