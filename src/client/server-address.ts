/**
 * Parses broker addresses such as HOST:PORT, and holds the list that a client tries in turn.
 * Runs on: main thread of clients, browsers. Touches: nothing.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'

export const defaultServer = '127.0.0.1:9400'
const defaultPort = 9400

export interface ServerAddress {
  readonly url: string
  readonly isSecure: boolean
  /** HOST:PORT or wss://HOST:PORT. It is used in messages, and is itself a valid address. */
  readonly text: string
}

/**
 * Accepts HOST, HOST:PORT and [IPV6]:PORT, optionally after ws:// or wss://. If `isSecure` is true, an address without
 * a scheme means wss://. Throws USAGE.
 */
export function parseServerAddress(server: string, isSecure = false): ServerAddress {
  // The look-ahead refuses a broker's id or a port alone: URLs read such a number as an address in 0.0.0.0/8.
  const match = /^(?![1-9]\d{0,4}$)(?:(wss?):\/\/)?(\[[0-9a-fA-F:.%]+\]|[^\s:/?#[\]]+)(?::(\d{1,5}))?\/?$/.exec(
    server.trim(),
  )
  const port = Number(match?.[3] ?? defaultPort)
  if (match === null || port < 1 || port > 65_535) {
    throw new StreamBusError('USAGE', `"${server}" is no address of a broker`, {
      remedy: `Give HOST:PORT with a port of 1 to 65535, such as ${defaultServer}; with TLS wss://HOST:PORT.`,
    })
  }
  const hostAndPort = `${match[2]}:${port}`
  const isWss = match[1] === undefined ? isSecure : match[1] === 'wss'
  if (isWss) return { url: `wss://${hostAndPort}/`, isSecure: true, text: `wss://${hostAndPort}` }
  return { url: `ws://${hostAndPort}/`, isSecure: false, text: hostAndPort }
}

/** A client's brokers, which are tried in turn. */
export class ServerList {
  readonly count: number
  readonly addresses: readonly ServerAddress[]
  /** Another broker of the cluster, which is tried once before the list continues. */
  private detour: ServerAddress | undefined
  private index = 0
  /** The errors since the last successful connection, in the order of the attempts. */
  private errors: StreamBusError[] = []

  /** Throws USAGE. */
  constructor(servers: readonly string[], isSecure: boolean) {
    if (servers.length === 0) {
      throw new StreamBusError('USAGE', 'the list of servers is empty', {
        remedy: `Give at least one, such as servers: ['${defaultServer}'].`,
      })
    }
    this.addresses = servers.map((server) => parseServerAddress(server, isSecure))
    this.count = servers.length
  }

  get current(): ServerAddress {
    return this.detour ?? this.addresses[this.index]!
  }

  tryNext(address: ServerAddress): void {
    this.detour = address
  }

  /** Moves on to the next address. */
  advance(): void {
    this.detour = undefined
    this.index = (this.index + 1) % this.count
  }

  reached(): void {
    this.errors = []
  }

  notReached(error: StreamBusError): void {
    this.errors = [...this.errors, error].slice(-this.count)
  }

  get failureCount(): number {
    return this.errors.length
  }

  /** Whether every address has been tried since the last successful connection. */
  get isExhausted(): boolean {
    return this.errors.length === this.count
  }

  /** Explains why no broker can be reached. A permanent error takes precedence over a retriable one. */
  get error(): StreamBusError | undefined {
    const worst = this.errors.find((error) => !error.retriable) ?? this.errors[this.errors.length - 1]
    if (worst === undefined || this.errors.length === 1) return worst
    const message = `none of ${this.count} brokers can be used: ${this.errors.map((e) => e.message).join('; ')}`
    return new StreamBusError(worst.name, message, { cause: worst, remedy: worst.remedy })
  }
}
