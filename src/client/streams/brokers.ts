/**
 * The brokers that a client sends its stream requests to. It stays with one until that fails, and reports the state.
 * Runs on: main thread of clients, browsers. Touches: the program's callback.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { defaultServer, parseServerAddress } from '../server-address.js'
import type { StreamClientOptions, StreamTransport } from '../stream-types.js'

/** How long a silent broker is left out of the rotation, because each attempt on it could cost seconds. */
const avoidMs = 10_000

export class Brokers {
  transport: StreamTransport | undefined
  current: string
  readonly mayHaveOthers: boolean
  private avoided = { server: '', witness: '', untilMs: 0 }
  private readonly list: () => readonly string[]
  private readonly onStateChange: StreamClientOptions['onStateChange']
  private state: StreamTransport | 'lost' | undefined

  constructor({ server, servers, tls, onStateChange }: StreamClientOptions, knownServer?: () => string) {
    if (servers !== undefined && (server !== undefined || servers.length === 0)) {
      throw new StreamBusError('USAGE', 'servers must have at least one address, and excludes the option server')
    }
    const urlOf = (address: string): string =>
      (/^https?:\/\/[^\s?#@]+$/.test(address)
        ? address
        : parseServerAddress(address, tls !== undefined).url.replace('ws', 'http')
      ).replace(/\/$/, '')
    const given = (servers ?? [server ?? defaultServer]).map(urlOf)
    this.list = () => [...new Set(knownServer === undefined ? given : [urlOf(knownServer()), ...given])]
    this.current = this.list()[0]!
    this.mayHaveOthers = knownServer !== undefined || given.length > 1
    this.onStateChange = onStateChange
  }

  othersThan(server: string): string[] {
    return this.list().filter((other) => other !== server)
  }

  /** Call this when the requests to `server` are about to fail and `witness` has just responded. */
  avoid(server: string, witness: string): void {
    this.avoided = { server, witness, untilMs: performance.now() + avoidMs }
  }

  answered(transport: StreamTransport): void {
    this.transport = transport
    this.report(transport)
  }

  /** Many requests fail together when a broker dies. Only the first failure switches to the next broker. */
  failed(server: string, error: StreamBusError): void {
    if (server !== this.current) return
    const avoided = performance.now() < this.avoided.untilMs ? this.avoided : undefined
    const list = this.list().filter((one) => one !== avoided?.server)
    this.current =
      server === avoided?.server ? avoided.witness : (list[(list.indexOf(server) + 1) % list.length] ?? server)
    this.report('lost', error)
  }

  private report(state: StreamTransport | 'lost', error?: StreamBusError): void {
    if (state === this.state) return
    this.state = state
    // If the program's callback throws, that must not look like a failed request.
    queueMicrotask(() => this.onStateChange?.(state, error))
  }
}
