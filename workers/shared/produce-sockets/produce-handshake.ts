/**
 * Opens a produce socket: TLS if the listener has it, and then an HTTP upgrade that carries the secret.
 * Runs on: shard and network workers. Touches: the socket.
 */
import { createRequire } from 'node:module'
import type { Socket } from 'node:net'
import type * as Tls from 'node:tls'
import type { ProduceSocketStart } from '#core/threads/mailbox/socket-loans.js'
import { produceSocketUpgrade, secretHeader } from '#core/wire/protocol/produce-socket.js'

const maxHeadBytes = 16 * 1024
const secretPattern = new RegExp(`\r\n${secretHeader}: *(\\w+)\r\n`, 'i')
const switched = `HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: ${produceSocketUpgrade}\r\n\r\n`

/** Loading takes several milliseconds, so a shard that will need it calls this when it starts. */
export function loadTls(): typeof Tls {
  return createRequire(import.meta.url)('node:tls') as typeof Tls
}

/** Destroys `raw` if the handshake fails. The caller limits the time. */
export function shakeHands(raw: Socket, start: ProduceSocketStart, onOpen: (socket: Socket) => void): void {
  const fail = (): void => void raw.destroy()
  const readHead = (socket: Socket): void => {
    let head = ''
    const onData = (chunk: Buffer): void => {
      head += chunk.toString('latin1')
      if (head.length > maxHeadBytes) return fail()
      if (!head.endsWith('\r\n\r\n')) return
      socket.off('data', onData)
      // Each secret gets only one attempt, so the comparison needn't be constant-time.
      if (secretPattern.exec(head)?.[1] !== start.secret) return fail()
      socket.write(switched)
      onOpen(socket)
    }
    socket.on('error', fail).on('data', onData)
  }
  raw.on('error', fail).unshift(start.received)
  if (start.tls === undefined) return readHead(raw)
  const server = loadTls().createServer({ ...start.tls, ALPNProtocols: ['http/1.1'] }, (socket) => {
    socket.disableRenegotiation()
    readHead(socket)
  })
  server.on('tlsClientError', fail).emit('connection', raw)
}
