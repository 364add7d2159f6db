/**
 * Makes the sockets of Node.js read into one buffer. A new buffer for each read causes a full garbage collection every
 * 64 MB, which costs more than the reads themselves.
 * Runs on: front-end threads. Touches: the socket's private fields.
 *
 * Node.js offers this as the option `onread`, but not for sockets that a server accepts. So this sets the fields that
 * the option would set.
 */

interface PrivateFields {
  readonly _handle?: { useUserBuffer?(buffer: Uint8Array): void } | null
  [field: symbol]: unknown
}

/** As much as Node.js reads at once. */
const readBytes = 64 * 1024
let buffer: Uint8Array | undefined

/**
 * Delivers the socket's bytes to `onChunk` in place of `data` events. A chunk is valid only during the call. Returns
 * false, and changes nothing, if the socket can't do that or has bytes waiting.
 *
 * `nextRoom` is asked after each chunk. If it returns memory, the next read goes there instead.
 */
export function readIntoSharedBuffer(
  socket: { readonly readableLength: number },
  onChunk: (chunk: Uint8Array) => void,
  nextRoom?: () => Uint8Array | undefined,
): boolean {
  if (socket.readableLength > 0) return false
  // No type declares these fields, so they are checked below before any is set.
  const fields = socket as unknown as PrivateFields
  const symbols = Object.getOwnPropertySymbols(socket)
  const [bufferField, callbackField, nextField] = ['kBuffer', 'kBufferCb', 'kBufferGen'].map((name) =>
    symbols.find(({ description }) => description === name),
  )
  const handle = fields['_handle']
  if (bufferField === undefined || callbackField === undefined || handle?.useUserBuffer === undefined) return false
  const shared = (buffer ??= new Uint8Array(readBytes))
  fields[bufferField] = shared
  fields[callbackField] = (lengthBytes: number, into: Uint8Array): void => onChunk(into.subarray(0, lengthBytes))
  if (nextRoom !== undefined && nextField !== undefined) fields[nextField] = (): Uint8Array => nextRoom() ?? shared
  handle.useUserBuffer(shared)
  return true
}
