/**
 * Which WebSocket frames the broker reads itself, and the buffer that sockets read into.
 * Runs on: the test process. Touches: loopback.
 */
import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { expect } from 'chai'
import { readIntoSharedBuffer } from '#core/frontend/connections/socket-reads.js'
import { WsFrameReader } from '#src/broker/gateway/ws-frame-reader.js'
import { loadMasking } from '#src/client/platform/node-masking.js'
import { Random } from '../../../bench/support/random.js'

const maxPayloadBytes = 70_000

/** As RFC 6455 has it in section 5.2. */
function frameOf(first: number, payload: Uint8Array, mask?: Uint8Array): Buffer {
  const { length } = payload
  const head = Buffer.alloc(length < 126 ? 2 : length < 65_536 ? 4 : 10)
  head[0] = first
  head[1] = (mask === undefined ? 0 : 128) + (length < 126 ? length : length < 65_536 ? 126 : 127)
  if (head.length === 4) head.writeUInt16BE(length, 2)
  if (head.length === 10) head.writeBigUInt64BE(BigInt(length), 2)
  if (mask === undefined) return Buffer.concat([head, payload])
  return Buffer.concat([head, mask, payload.map((byte, at) => byte ^ mask[at % 4]!)])
}

describe('the reader of WebSocket frames', () => {
  it('unmasks whole binary frames and passes on all others, in order, wherever the chunks end', () => {
    const random = new Random(6455)
    const sent: Buffer[] = []
    const expected: Uint8Array[] = []
    const add = (first: number, isOurs: boolean, length = random.between(0, 300), isMasked = true) => {
      const payload = random.bytes(length)
      sent.push(frameOf(first, payload, isMasked ? random.bytes(4) : undefined))
      expected.push(isOurs ? Buffer.concat([Buffer.from(`<${length}>`), payload]) : sent.at(-1)!)
    }
    const cases = [
      () => add(0x82, true),
      () => add(0x82, true, random.pick([0, 125, 126, 65_535, 65_536, maxPayloadBytes])),
      () => add(0x82, false, maxPayloadBytes + 1),
      () => add(0x82, false, 10, false),
      () => add(random.pick([0x81, 0x89, 0xc2]), false),
      // Between fragments, a ping is allowed, and another message is an error that ws has to see.
      () => [0x02, 0x89, 0x00, 0x80].forEach((first) => add(first, false)),
      () => [0x02, 0x89, 0x82].forEach((first) => add(first, false)),
    ]
    for (let count = 0; count < 150; count++) random.pick(cases)()
    const seen: Uint8Array[] = []
    const reader = new WsFrameReader(loadMasking()!.unmask, {
      onBinary: (payload) => void seen.push(Buffer.from(`<${payload.length}>`), Buffer.from(payload)),
      onOther: (piece) => void seen.push(piece),
    })
    reader.maxPayloadBytes = maxPayloadBytes
    const stream = Buffer.concat(sent)
    for (let at = 0; at < stream.length;) {
      const chunk = stream.subarray(at, (at += random.between(1, random.pick([3, 3, 3, 300, 30_000]))))
      reader.push(chunk)
      chunk.fill(0)
    }
    expect(Buffer.concat(seen).equals(Buffer.concat(expected))).to.equal(true)
  })
})

describe('an accepted socket', () => {
  it('reads into one buffer on this release of Node.js', async () => {
    const server = createServer().listen(0, '127.0.0.1')
    await once(server, 'listening')
    const sent = new Random(1).bytes(200_000)
    connect((server.address() as AddressInfo).port, '127.0.0.1').end(sent)
    const [socket] = (await once(server, 'connection')) as [Socket]
    const buffers = new Set<unknown>()
    const chunks: Uint8Array[] = []
    const isShared = readIntoSharedBuffer(socket.resume(), (chunk) => {
      buffers.add(chunk.buffer)
      chunks.push(chunk.slice())
    })
    await once(socket, 'close')
    server.close()
    expect([isShared, buffers.size, Buffer.concat(chunks).equals(sent)]).to.deep.equal([true, 1, true])
  })
})
