/**
 * Lets a socket pass to another thread. Node.js closes the descriptor of every socket that it has, so the other thread
 * needs a duplicate.
 * Runs on: shard, Kafka and peer workers. Touches: libc.
 */
import type { Socket } from 'node:net'
import { libcFunction } from './libc.js'

/** Linux's F_DUPFD_CLOEXEC. After a plain dup, child processes would keep connections open. */
const duplicateCommand = 1030
/** libuv never closes the descriptors of the standard streams. */
const lowestDescriptor = 3

/** Returns a negative number if it fails. */
export type DuplicateDescriptor = (descriptor: number) => number

/** Returns undefined where libc can't be called. */
export function loadDuplicateDescriptor(): DuplicateDescriptor | undefined {
  const fcntl = libcFunction('int fcntl(int, int, long)')
  return fcntl && ((descriptor) => fcntl.call(descriptor, duplicateCommand, lowestDescriptor))
}

/** Node.js has no public way to read the descriptor. It is -1 on Windows. The socket must be open. */
export function descriptorOf(socket: Socket): number {
  return (socket as unknown as Record<'_handle', { readonly fd: number }>)['_handle'].fd
}
