/**
 * The client's entry point for Node.js.
 * Runs on: main thread of clients. Touches: nothing.
 */
import type { Client, ConnectOptions } from './client.js'
import { nodePlatform } from './platform/node-platform.js'
import { StreamClient } from './stream.js'
import type { StreamClientOptions } from './stream-types.js'
import { connectWithThrottling } from './platform/node-throttling.js'

export * from './exports.js'

/**
 * Connects to a broker, and rejects if none answers. After that, the client reconnects automatically.
 * @param options - an address, or options; default 127.0.0.1:9400
 * @param more - the options, after an address
 * @example
 * const client = await connect('127.0.0.1:9400')
 * const secure = await connect({ server: 'wss://streams.example.com:9400', token: process.env.STREAMBUS_TOKEN })
 */
export function connect(options?: string | ConnectOptions, more?: ConnectOptions): Promise<Client> {
  // An array would otherwise count as options without an address, and connect to the default one.
  if (Array.isArray(options)) return connectWithThrottling({ ...more, servers: options })
  return connectWithThrottling(typeof options === 'string' ? { ...more, server: options } : options)
}

/**
 * Creates a client for streams only. It needs no connection of its own: tabs share one WebSocket, and it falls back to
 * HTTP where WebSockets are blocked.
 * @param options - an address, or options; default 127.0.0.1:9400
 * @example
 * const client = streamClient({ token: () => fetch('/ticket').then((answer) => answer.text()) })
 * for await (const message of client.stream('rooms/lobby').read()) console.log(message)
 */
export function streamClient(options?: string | StreamClientOptions): StreamClient {
  return new StreamClient(nodePlatform, options)
}
