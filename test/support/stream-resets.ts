/**
 * Cancels more streams of HTTP/2 than Node.js allows by default.
 * Runs on: the test process.
 */
import type { ClientHttp2Session, ClientHttp2Stream } from 'node:http2'
import { connect } from 'node:net'

/** Returns whether the session still takes streams afterwards. */
export async function outlastsResets(session: ClientHttp2Session, open: () => ClientHttp2Stream): Promise<boolean> {
  const isOpen = (): boolean => !session.closed && !session.destroyed
  for (let round = 0; round < 25 && isOpen(); round++) {
    const streams = Array.from({ length: 100 }, open)
    await new Promise((resolve) => session.ping(resolve))
    for (const stream of streams) stream.destroy()
    await new Promise(setImmediate)
  }
  return isOpen()
}

const Frame = { data: 0, headers: 1, reset: 3, settings: 4, goaway: 7 }
const [endStream, endHeaders] = [1, 4]

function frame(type: number, flags: number, streamId: number, body: Uint8Array = Buffer.alloc(0)): Buffer {
  const head = Buffer.from([0, 0, 0, type, flags, 0, 0, 0, streamId])
  head.writeUIntBE(body.length, 0, 3)
  return Buffer.concat([head, body])
}

/** Sends a gRPC call in the same packet as the resets before it, which a library wouldn't do reliably. */
export async function sendAfterResets(
  address: string,
  path: string,
  message: Buffer,
): Promise<'answered' | 'unaccepted'> {
  const fields = {
    ':method': 'POST',
    ':scheme': 'http',
    ':path': path,
    ':authority': address,
    'content-type': 'application/grpc',
  }
  const literal = (text: string): number[] => [text.length, ...Buffer.from(text)]
  const head = Buffer.from(Object.entries(fields).flatMap(([name, value]) => [0, ...literal(name), ...literal(value)]))
  const { hostname, port } = new URL(`http://${address}`)
  const socket = connect(Number(port), hostname)
  socket.write(
    Buffer.concat([
      Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n'),
      frame(Frame.settings, 0, 0),
      frame(Frame.headers, endHeaders, 1, head),
      ...Array(1100).fill(frame(Frame.reset, 0, 1, Buffer.of(0, 0, 0, 8))),
      frame(Frame.headers, endHeaders, 3, head),
      frame(Frame.data, endStream, 3, message),
    ]),
  )
  let rest = Buffer.alloc(0)
  for await (const chunk of socket) {
    rest = Buffer.concat([rest, chunk])
    for (
      ;
      rest.length >= 9 && rest.length >= 9 + rest.readUIntBE(0, 3);
      rest = rest.subarray(9 + rest.readUIntBE(0, 3))
    ) {
      if (rest[3] === Frame.goaway && rest.readUInt32BE(9) < 3) return 'unaccepted'
      if (rest[3] === Frame.headers && rest.readUInt32BE(5) === 3) return 'answered'
    }
  }
  throw new Error('the connection ended without an answer')
}
