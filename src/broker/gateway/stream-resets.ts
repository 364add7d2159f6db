/**
 * How many streams of HTTP/2 a client may reset. Each cancelled call is a reset, so honest clients send many.
 * Runs on: main. Touches: connections that reset streams without having authenticated.
 *
 * By default, Node.js allows 1,000 resets and then 33 a second. At that limit, version 20 sends GOAWAY and lets the
 * open streams finish. Later versions break them, but let us raise the limit.
 */
import type { Http2Session, Http2Stream } from 'node:http2'
import type { NodeConnection } from './node-connection.js'

/** Options for a server. Node.js 20 ignores them. RequestTurns limits what cancelled requests leave behind. */
export const resetOptions = { streamResetBurst: 1_000_000, streamResetRate: 100_000 }
export const maxUntrustedResets = 1000

const hasFixedLimit = process.version.startsWith('v20.')
/** The streams of each session that wait for `whenAccepted`, in the order of their arrival. */
const doubtful = new WeakMap<Http2Session, (() => void)[]>()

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

/**
 * Serves a stream once no GOAWAY can disown it. At its limit on resets, Node.js queues a GOAWAY, but passes on new
 * streams until it has sent that frame. Their client then repeats them, so a write would be stored twice.
 */
export function whenAccepted(stream: Http2Stream, serve: () => void): void {
  const { session } = stream
  if (!hasFixedLimit || session === undefined) return serve()
  const serveIfOpen = (): void => void (stream.closed || stream.destroyed || serve())
  const waiting = doubtful.get(session)
  if (waiting !== undefined) return void waiting.push(serveIfOpen)
  if (!session.state.outboundQueueSize) return serve()
  doubtful.set(session, [serveIfOpen])
  setImmediate(serveAfterQueue, session)
}

/** Sending the GOAWAY closes the streams that it disowns. A destroyed session has no queue. */
function serveAfterQueue(session: Http2Session): void {
  if (session.state.outboundQueueSize) return void setTimeout(serveAfterQueue, 1, session).unref()
  const waiting = doubtful.get(session)!
  doubtful.delete(session)
  for (const serve of waiting) serve()
}
