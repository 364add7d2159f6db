/**
 * Turns a failure to listen on a port into an error that says what to do.
 * Runs on: main. Touches: a listening socket, for a moment.
 */
import { createServer, type Server } from 'node:net'
import { StreamBusError } from '#core/base/errors/streambus-error.js'

export function listenError(error: unknown, host: string, port: number): StreamBusError {
  const code = (error as { code?: string }).code
  const where = `${host}:${port}`
  switch (code) {
    case 'EADDRINUSE':
      return new StreamBusError('ADDRESS_IN_USE', `port is ${port}: ${where} is taken by another process`, {
        cause: error,
      })
    case 'EACCES':
      return new StreamBusError('ADDRESS_IN_USE', `port is ${port}: this user may not listen on ${where}`, {
        cause: error,
        remedy: 'Choose a port of 1024 or above.',
      })
    case 'EADDRNOTAVAIL':
    case 'ENOTFOUND':
    case 'EAI_AGAIN':
      return new StreamBusError('INVALID_CONFIG', `host is ${host}: this machine has no such address`, {
        cause: error,
        remedy: 'Set host to 127.0.0.1. For other machines, set it to 0.0.0.0, and put the name into advertisedHost.',
      })
    case undefined:
    default:
      return StreamBusError.from(error)
  }
}

/** Resolves with the port. Throws ADDRESS_IN_USE and others. */
export function listenOn(server: Server, host: string, port: number): Promise<number> {
  return new Promise((resolve, reject) => {
    server.once('error', (error) => reject(listenError(error, host, port)))
    server.listen({ host, port }, () => {
      const address = server.address()
      resolve(typeof address === 'object' && address !== null ? address.port : port)
    })
  })
}

/**
 * Returns `port`, or a free port if it is 0. Throws ADDRESS_IN_USE. This is for servers that always set SO_REUSEPORT,
 * where two brokers on one port would each get some of the connections.
 */
export function probePort(host: string, port: number): Promise<number> {
  return new Promise((resolve, reject) => {
    const server = createServer()
    server.once('error', (error) => reject(listenError(error, host, port)))
    server.listen({ host, port, exclusive: true }, () => {
      const address = server.address()
      const found = typeof address === 'object' && address !== null ? address.port : port
      server.close(() => resolve(found))
    })
  })
}
