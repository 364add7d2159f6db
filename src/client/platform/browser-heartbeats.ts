/**
 * The thread that sends heartbeats in browsers.
 * Runs on: a web worker. Touches: its sockets. `npm run docs` puts it into thread-sources.generated.ts.
 */
import {
  type ChannelAddress,
  HeartbeatSender,
  type HeartbeatCommand,
  type HeartbeatSocket,
  type SocketEvents,
} from '../processing/heartbeat-sender.js'

/** The worker's global scope. The type definitions describe only a page's. */
const scope = globalThis as unknown as {
  postMessage(message: unknown): void
  onmessage: ((event: { readonly data: HeartbeatCommand }) => void) | null
}

function openSocket({ url }: ChannelAddress, events: SocketEvents): HeartbeatSocket {
  const socket = new WebSocket(url, ['streambus.v1'])
  socket.binaryType = 'arraybuffer'
  socket.onopen = () => events.opened()
  socket.onmessage = ({ data }: MessageEvent<ArrayBuffer>) => events.received(new Uint8Array(data))
  socket.onclose = () => events.ended()
  return {
    send: (frame) => {
      if (socket.readyState === WebSocket.OPEN) socket.send(frame as Uint8Array<ArrayBuffer>)
    },
    close: () => {
      socket.onclose = null
      socket.onmessage = null
      socket.close()
    },
  }
}

const heartbeatSender = new HeartbeatSender(openSocket, (reply) => scope.postMessage(reply))
scope.onmessage = ({ data }) => heartbeatSender.take(data)
