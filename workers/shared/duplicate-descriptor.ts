/**
 * Lets a worker pass a socket to another thread.
 * Runs on: Kafka and peer workers. Touches: libc.
 */
import { type Duplicate, duplicateWith, fcntlSignature } from '#core/threads/mailbox/passed-socket.js'
import { libcFunction } from './libc.js'

/** Returns undefined where libc can't be called. */
export function loadDuplicate(): Duplicate | undefined {
  const fcntl = libcFunction(fcntlSignature)
  return fcntl && duplicateWith(fcntl.call)
}
