/**
 * How many streams of HTTP/2 a client may reset. Each cancelled call is a reset, so honest clients send many.
 * Runs on: main. Touches: connections that reset streams without having authenticated.
 *
 * By default, Node.js allows 1,000 resets and then 33 a second. Beyond that it breaks open streams, so we raise it.
 */
import type { Http2Session } from 'node:http2'
import type { NodeConnection } from './node-connection.js'

/** Options for a server. RequestTurns limits what cancelled requests leave behind. */
export const resetOptions = { streamResetBurst: 1_000_000, streamResetRate: 100_000 }
export const maxUntrustedResets = 1000

export function limitUntrustedResets(session: Http2Session, connection: NodeConnection): void {
  let count = 0
  session.on('stream', (stream) => {
    if (connection.isTrusted) return
    stream.once('close', () => {
      if (stream.rstCode !== 0 || stream.aborted) count++
      if (count > maxUntrustedResets && !connection.isTrusted) connection.retire()
    })
  })
}
