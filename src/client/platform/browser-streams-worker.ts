/**
 * The shared worker that holds one WebSocket per broker for all tabs of a site. It is built as streams-worker.js.
 * Runs on: the shared worker. Touches: its sockets, the ports of the tabs.
 */
import { tunnelSubprotocol } from '#core/wire/protocol/tunnel-frame.js'
import { DirectCarrier } from '../streams/carriers/direct-carrier.js'
import { TabAdapter, type TabMessage } from '../streams/carriers/tab-adapter.js'

const carrier = new DirectCarrier((url, listener) => {
  const socket = new WebSocket(url, [tunnelSubprotocol])
  socket.binaryType = 'arraybuffer'
  socket.onmessage = ({ data }: MessageEvent<ArrayBuffer>) => listener.received(new Uint8Array(data))
  socket.onclose = ({ code, reason }) => listener.ended(code, reason, undefined)
  return { send: (frame) => socket.send(frame as Uint8Array<ArrayBuffer>), terminate: () => socket.close() }
})

addEventListener('connect', (event) => {
  // The type definitions cover only a page's events.
  const port = (event as MessageEvent).ports[0]!
  const tab = new TabAdapter(carrier, (reply) => port.postMessage(reply))
  port.onmessage = ({ data }: MessageEvent<TabMessage>) => void tab.take(data)
})
