/**
 * The client's platform in Node.js: ws, zlib and packages for other codecs, Buffers and a native CRC-32C.
 * Runs on: main thread of clients. Touches: nothing by itself.
 */
// The global of that name is behind a getter, which each record would call.
import { Buffer } from 'node:buffer'
import { hostname } from 'node:os'
import { setOptionHints } from '../check-options.js'
import { withProcessSpans, withSendSpan } from '../spans.js'
import { foreignOptions } from './foreign-options.js'
import { asCaller, forCaller } from './node-callers.js'
import { installNativeCrc32c } from './node-crc32c.js'
import { nodeCauseOf } from './node-errors.js'
import { nodePacker, nodePackerRemedy } from './node-packers.js'
import { NodeProduceSockets } from './node-produce-sockets.js'
import { watchPromises } from './node-promise-watch.js'
import { beforeEnd } from './node-signals.js'
import { checkTls, loadWebSocket, NodeSocket } from './node-socket.js'
import type { Platform } from './platform.js'

setOptionHints(foreignOptions)
/** The fake timers of a program's tests replace the global one, and then no request would be sent. */
const realSetImmediate = setImmediate

export const nodePlatform: Platform = {
  defaultClientName: `streambus-node/${process.version}`,
  processName: () => `${hostname().slice(-38)}-pid${process.pid}`,
  prepare: () => {
    installNativeCrc32c()
    return loadWebSocket()
  },
  openSocket: (request, listener) => new NodeSocket(request, listener),
  produceSockets: (home) => new NodeProduceSockets(home),
  checkTls,
  causeOf: nodeCauseOf,
  atEndOfTurn: (callback) => void realSetImmediate(callback),
  // ws and zlib already return Buffers, and a Buffer's own subarray() is the faster way to a view.
  viewOf: (bytes, start, end) =>
    bytes instanceof Buffer
      ? bytes.subarray(start, end)
      : Buffer.from(bytes.buffer, bytes.byteOffset + start, end - start),
  textOf: (bytes, start, end) =>
    bytes instanceof Buffer
      ? bytes.toString(undefined, start, end)
      : Buffer.from(bytes.buffer, bytes.byteOffset + start, end - start).toString(),
  packer: nodePacker,
  packerRemedy: nodePackerRemedy,
  asCaller,
  forCaller,
  watchPromises,
  beforeEnd,
  withSendSpan,
  withProcessSpans,
  startHeartbeats: async (onReply) => (await import('./node-heartbeat-thread.js')).startHeartbeatThread(onReply),
}
