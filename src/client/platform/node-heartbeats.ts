/**
 * The thread that sends heartbeats in Node.js. It starts from a source string and can't import packages, so it has its
 * own small WebSocket for short binary messages.
 * Runs on: a worker thread. Touches: its sockets. `npm run docs` puts it into node-thread-source.generated.ts.
 */
import { randomBytes } from 'node:crypto'
import { type ClientRequest, request as httpRequest } from 'node:http'
import { request as httpsRequest } from 'node:https'
import type { Socket } from 'node:net'
import type { SecureContextOptions } from 'node:tls'
import { parentPort } from 'node:worker_threads'
import {
  type ChannelAddress,
  HeartbeatSender,
  type HeartbeatCommand,
  type HeartbeatSocket,
  type SocketEvents,
} from '../processing/heartbeat-sender.js'

const connectTimeoutMs = 10_000
const opcodes = { binary: 2, close: 8, ping: 9, pong: 10 }
/** Heartbeat responses are only tens of bytes long. */
const maxMessageBytes = 1024 * 1024

class SmallWebSocket implements HeartbeatSocket {
  private readonly events: SocketEvents
  private readonly request: ClientRequest
  private socket: Socket | undefined
  private unread: Buffer = Buffer.alloc(0)
  private hasEnded = false

  constructor({ url, tls }: ChannelAddress, events: SocketEvents) {
    this.events = events
    const { protocol, hostname, port } = new URL(url)
    const headers = {
      connection: 'Upgrade',
      upgrade: 'websocket',
      'sec-websocket-version': '13',
      'sec-websocket-key': randomBytes(16).toString('base64'),
      'sec-websocket-protocol': 'streambus.v1',
    }
    const host = hostname.replace(/^\[|\]$/g, '')
    const options = {
      ...(tls as SecureContextOptions),
      host,
      port,
      path: '/',
      headers,
      timeout: connectTimeoutMs,
      agent: false,
    }
    this.request = (protocol === 'wss:' ? httpsRequest : httpRequest)(options)
    this.request
      .on('upgrade', (_response, socket: Socket, head: Buffer) => this.upgraded(socket, head))
      .on('response', (response) => {
        response.resume()
        this.end()
      })
      .on('timeout', () => this.end())
      .on('error', () => this.end())
      .end()
  }

  private upgraded(socket: Socket, head: Buffer): void {
    this.socket = socket
    if (this.hasEnded) return void socket.destroy()
    socket.setTimeout(0)
    socket.setNoDelay(true)
    socket
      .on('data', (bytes: Buffer) => this.read(bytes))
      .on('error', () => this.end())
      .on('close', () => this.end())
    this.events.opened()
    if (head.length > 0) this.read(head)
  }

  private end(): void {
    if (this.hasEnded) return
    this.close()
    this.events.ended()
  }

  close(): void {
    this.hasEnded = true
    this.request.destroy()
    this.socket?.destroy()
  }

  send(frame: Uint8Array): void {
    this.write(opcodes.binary, frame)
  }

  /** Clients must mask what they send. */
  private write(opcode: number, payload: Uint8Array): void {
    const { length } = payload
    const head = length < 126 ? Buffer.alloc(2) : Buffer.alloc(4)
    head[0] = 0x80 | opcode
    head[1] = 0x80 | Math.min(length, 126)
    if (length >= 126) head.writeUInt16BE(length, 2)
    const mask = randomBytes(4)
    const masked = Buffer.from(payload)
    for (let index = 0; index < length; index++) masked[index] = masked[index]! ^ mask[index & 3]!
    this.socket?.write(Buffer.concat([head, mask, masked]))
  }

  private read(bytes: Buffer): void {
    this.unread = this.unread.length === 0 ? bytes : Buffer.concat([this.unread, bytes])
    while (!this.hasEnded && this.readMessage());
  }

  /** Returns false if the message is still incomplete. */
  private readMessage(): boolean {
    const { unread } = this
    if (unread.length < 2) return false
    const short = unread[1]! & 0x7f
    const headBytes = short < 126 ? 2 : short === 126 ? 4 : 10
    if (unread.length < headBytes) return false
    const length = short < 126 ? short : short === 126 ? unread.readUInt16BE(2) : Number(unread.readBigUInt64BE(2))
    if (length > maxMessageBytes) {
      this.end()
      return false
    }
    if (unread.length < headBytes + length) return false
    const payload = unread.subarray(headBytes, headBytes + length)
    this.unread = unread.subarray(headBytes + length)
    const opcode = unread[0]! & 0x0f
    if (opcode === opcodes.binary) this.events.received(new Uint8Array(payload))
    else if (opcode === opcodes.ping) this.write(opcodes.pong, payload)
    else if (opcode === opcodes.close) this.end()
    return true
  }
}

const port = parentPort!
const heartbeatSender = new HeartbeatSender(
  (address, events) => new SmallWebSocket(address, events),
  (reply) => port.postMessage(reply),
)
port.on('message', (command: HeartbeatCommand) => heartbeatSender.take(command))
