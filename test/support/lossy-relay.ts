/**
 * A TCP relay that can delay requests and lose answers. The broker never learns that a client has gone.
 * Runs on: the test process. Touches: sockets on loopback.
 */
import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'

export class LossyRelay {
  /** While true, answers are dropped, and new connections are refused. */
  isLosing = false
  /** What the broker has sent on connections that lose answers, or whose client has gone. */
  lost = ''
  /** It begins to lose when a client sends this much at once. */
  loseFromBytes = Number.POSITIVE_INFINITY
  /** While this is set, the clients' requests collect here until `deliver` is called. */
  delayed: { broker: Socket; bytes: Buffer }[] | undefined
  private readonly clients = new Set<Socket>()
  private readonly brokers = new Set<Socket>()
  private readonly server = createServer((client) => this.accept(client))
  private readonly targetPort: number

  private constructor(targetPort: number) {
    this.targetPort = targetPort
  }

  static async start(targetPort: number): Promise<LossyRelay> {
    const relay = new LossyRelay(targetPort)
    await once(relay.server.listen(0, '127.0.0.1'), 'listening')
    return relay
  }

  get address(): string {
    return `127.0.0.1:${(this.server.address() as AddressInfo).port}`
  }

  private accept(client: Socket): void {
    if (this.isLosing) return void client.destroy()
    const broker = connect(this.targetPort, '127.0.0.1')
    this.clients.add(client)
    this.brokers.add(broker)
    for (const socket of [client, broker]) socket.on('error', () => {})
    client.on('data', (bytes) => {
      if (bytes.length >= this.loseFromBytes) this.isLosing = true
      if (this.delayed === undefined) broker.write(bytes)
      else this.delayed.push({ broker, bytes })
    })
    broker.on('data', (bytes) => {
      if (this.isLosing || client.destroyed) this.lost += bytes.toString('latin1')
      else client.write(bytes)
    })
  }

  get delayedBytes(): number {
    return this.delayed?.reduce((sum, { bytes }) => sum + bytes.length, 0) ?? 0
  }

  deliver(): void {
    for (const { broker, bytes } of this.delayed ?? []) broker.write(bytes)
    this.delayed = undefined
  }

  /** Ends the clients' side of every connection. */
  cut(): void {
    for (const client of this.clients) client.destroy()
    this.clients.clear()
  }

  stop(): void {
    this.cut()
    for (const broker of this.brokers) broker.destroy()
    this.server.close()
  }
}
