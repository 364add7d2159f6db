/**
 * The one way in which a socket gets to another thread: a message carries a duplicate of its descriptor. Node.js closes
 * the original along with its socket, and its own transfer works only before the first read.
 * Runs on: main; shard, Kafka, network and peer workers. Touches: libc, through the function that it is given.
 */

export const fcntlSignature = 'int fcntl(int, int, long)'
/** Linux's F_DUPFD_CLOEXEC. After a plain dup, child processes would keep connections open. */
const duplicateCommand = 1030
/** libuv never closes the descriptors of the standard streams. */
const lowestDescriptor = 3

/** Returns a negative number if it fails. The socket must be open. */
export type Duplicate = (socket: object) => number

export function duplicateWith(fcntl: (descriptor: number, command: number, argument: number) => number): Duplicate {
  return (socket) => fcntl(descriptorOf(socket), duplicateCommand, lowestDescriptor)
}

/** Node.js has no public way to read the descriptor. It is -1 on Windows. The socket must be open. */
export function descriptorOf(socket: object): number {
  return (socket as Record<'_handle', { readonly fd: number }>)['_handle'].fd
}

/** A descriptor for a thread that may end before it gets the message. Main closes it in that case. */
export interface PassedSocket {
  readonly descriptor: number
  /** One shared word. */
  readonly isTaken: Int32Array
}

/** Returns the descriptor, which the caller must close, or undefined if another thread has taken it. */
export function takeDescriptor({ descriptor, isTaken }: PassedSocket): number | undefined {
  return Atomics.exchange(isTaken, 0, 1) === 0 ? descriptor : undefined
}
