/**
 * What is particular to socket threads. STREAMBUS_SOCKET_THREADS=2 runs the other suites of the gateway with them.
 * Runs on: the test process, with real socket threads.
 */
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { type IncomingMessage, request } from 'node:http'
import { connect, type Socket as NetSocket } from 'node:net'
import { buffer } from 'node:stream/consumers'
import { connect as connectTls } from 'node:tls'
import { expect } from 'chai'
import { WebSocket } from 'ws'
import { brokerConfigOf } from '#core/base/config/broker-config.js'
import { socketRingBytes } from '#core/base/config/buffer-sizes.js'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import type { Exchange } from '#core/frontend/http/exchange.js'
import { checkFrontEnd } from '#src/broker/gateway/front-end-rule.js'
import type { SocketThreadSettings } from '#src/broker/gateway/socket-threads/socket-messages.js'
import { chooseSocketThreads } from '#src/broker/gateway/socket-threads/threaded-transport.js'
import type { Socket, TlsMaterial, Transport, TransportOptions } from '#src/broker/gateway/transport.js'
import { type StartWorker, type WorkerThread, workersIn } from '#src/broker/test-hooks.js'
import { findWorkers } from '#src/broker/worker-files.js'
import { Authority } from '../../support/certificates.js'
import { batchOf, GatewayFixture } from '../../support/gateway-fixture.js'
import { until } from '../../support/until.js'

const MiB = 1 << 20
const host = '127.0.0.1'
const untrustedLimit = 6

interface Peer {
  readonly socket: Socket
  readonly messages: Buffer[]
  drainCount: number
  isClosed: boolean
}

/** A transport with two threads. It trusts a WebSocket that sends `login`, and records everything else. */
class TransportFixture {
  readonly threads: { readonly worker: WorkerThread; readonly settings: SocketThreadSettings }[] = []
  readonly peers: Peer[] = []
  readonly exchanges: Exchange[] = []
  readonly warnings: string[] = []
  readonly transport: Transport
  crowdedOutCount = 0
  port = 0
  trustsAll = false
  onMessage = (): void => undefined

  constructor(tls?: TlsMaterial, maxUntrustedSockets = untrustedLimit) {
    const options: TransportOptions = {
      host,
      port: 0,
      maxPayloadBytes: 16 * MiB,
      maxBackpressureBytes: 64 * MiB,
      maxUnprovenBytes: 1000,
      maxUntrustedSockets,
      idleTimeoutMs: () => 120_000,
      tls,
      tlsFailed: () => undefined,
      crowdedOut: () => void this.crowdedOutCount++,
      http: (exchange) => void this.exchanges.push(exchange),
      upgrade: () => ({ protocol: undefined, open: (socket) => this.open(socket) }),
    }
    const startWorker: StartWorker = (name, workerOptions) => {
      const worker = workersIn(findWorkers())(name, workerOptions)
      this.threads.push({ worker, settings: workerOptions.workerData })
      return worker
    }
    const warn = (message: string): void => void this.warnings.push(message)
    this.transport = chooseSocketThreads(options, { count: 2, startWorker, warn })!.transport
  }

  private open(socket: Socket) {
    const peer: Peer = { socket, messages: [], drainCount: 0, isClosed: false }
    this.peers.push(peer)
    if (this.trustsAll) socket.trust()
    return {
      onMessage: (bytes: Uint8Array, isBinary: boolean): void => {
        this.onMessage()
        if (isBinary) peer.messages.push(Buffer.from(bytes))
        else socket.trust()
      },
      onDrain: (): void => void peer.drainCount++,
      onClose: (): void => void (peer.isClosed = true),
    }
  }

  async listen(): Promise<this> {
    this.port = await this.transport.listen()
    return this
  }

  async dial(): Promise<{ client: WebSocket; peer: Peer }> {
    const client = new WebSocket(`ws://${host}:${this.port}`).on('error', () => undefined)
    await once(client, 'open')
    return { client, peer: this.peers.at(-1)! }
  }

  /** Connects, and says nothing. */
  dialSilently(): NetSocket {
    return connect(this.port, host)
      .on('error', () => undefined)
      .resume()
  }

  async post(body: Uint8Array): Promise<{ exchange: Exchange; response: Promise<IncomingMessage> }> {
    const sent = request({ host, port: this.port, method: 'POST', agent: false }).end(body)
    const response = new Promise<IncomingMessage>((resolve, reject) => sent.on('response', resolve).on('error', reject))
    // Tests that abort the exchange never await the response.
    response.catch(() => undefined)
    return { exchange: await until(() => this.exchanges.pop()), response }
  }
}

/** Keeps the test's thread, which plays main, from doing anything. */
function stall(durationMs: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, durationMs)
}

describe('socketThreads', () => {
  it('is refused with frontEnd: uws', () => {
    const config = brokerConfigOf({ frontEnd: 'uws', socketThreads: 2 })
    expect(() => checkFrontEnd(config)).to.throw('frontEnd is uws, but socketThreads is 2')
  })

  it('leaves the sockets to main on another system, and logs why', async () => {
    const platform = Object.getOwnPropertyDescriptor(process, 'platform')!
    const warnings: string[] = []
    Object.defineProperty(process, 'platform', { value: 'darwin' })
    try {
      const threads = { count: 2, startWorker: () => expect.fail(), warn: (line: string) => warnings.push(line) }
      expect(chooseSocketThreads({} as TransportOptions, threads)).to.equal(undefined)
    } finally {
      Object.defineProperty(process, 'platform', platform)
    }
    expect(warnings.join()).to.contain('they need Linux, and this is darwin')
  })
})

const onLinux = process.platform === 'linux' ? describe : describe.skip

onLinux('socket threads', () => {
  let fixture: TransportFixture

  before(async () => {
    fixture = await new TransportFixture().listen()
  })
  afterEach(async () => {
    fixture.onMessage = () => undefined
    for (const { socket } of fixture.peers.splice(0)) socket.cutOff!()
    // Until a thread has reported a close, the socket counts against the next test's limit. The count is private.
    const { unauthenticated } = fixture.transport as unknown as { unauthenticated: { count: number } }
    await until(() => unauthenticated.count === 0)
  })
  after(() => fixture.transport.close())

  it('get equal shares of the connections, and share one limit on untrusted sockets', async () => {
    const sockets = Array.from({ length: untrustedLimit + 2 }, () => fixture.dialSilently())
    await until(() => sockets.filter(({ closed }) => closed).length === 2)
    await until(() => fixture.threads.every(({ settings }) => settings.lastAdopted[0] === untrustedLimit / 2))
    expect(fixture.crowdedOutCount).to.equal(2)
    await Promise.all(sockets.filter(({ closed }) => !closed).map((socket) => once(socket.end(), 'close')))
  })

  it('carry frames that are larger than a ring both ways, in order, and the close after them', async () => {
    const { client, peer } = await fixture.dial()
    const frames = [10, 3 * socketRingBytes + 1, 0, 300_000].map((sizeBytes) => randomBytes(sizeBytes))
    client.send('login')
    for (const frame of frames) client.send(frame)
    await until(() => peer.messages.length === frames.length)
    const echoed: Buffer[] = []
    client.on('message', (message: Buffer) => echoed.push(message))
    for (const message of peer.messages) {
      peer.socket.send(message)
      message.fill(0)
    }
    peer.socket.close(4001, 'done')
    const [code, reason] = await once(client, 'close')
    expect([code, String(reason), peer.isClosed]).to.deep.equal([4001, 'done', true])
    expect(echoed.map((message, index) => message.equals(frames[index]!))).to.deep.equal([true, true, true, true])
  })

  it('wait for a slow main thread, and lose nothing', async () => {
    const { client, peer } = await fixture.dial()
    fixture.onMessage = () => stall(2)
    client.send('login')
    const frames = Array.from({ length: 48 }, (_, index) => Buffer.alloc(socketRingBytes / 8, index))
    for (const frame of frames) client.send(frame)
    client.close()
    await until(() => peer.isClosed)
    expect(Buffer.concat(peer.messages).equals(Buffer.concat(frames))).to.equal(true)
  })

  it('cut a client that sends too much without a login, but not one whose login main has yet to see', async () => {
    const stranger = await fixture.dial()
    stranger.client.send(Buffer.alloc(MiB))
    await until(() => stranger.peer.isClosed)
    expect(stranger.peer.messages).to.have.length(0)
    const { client, peer } = await fixture.dial()
    client.send('login')
    client.send(Buffer.alloc(MiB))
    stall(20)
    await until(() => peer.messages.length === 1 || peer.isClosed)
    expect(peer.isClosed).to.equal(false)
  })

  it('count what a client has not read, and report when it has', async () => {
    const { client, peer } = await fixture.dial()
    client.pause()
    for (let count = 0; count < 24; count++) peer.socket.send(Buffer.alloc(MiB))
    expect(peer.socket.bufferedBytes()).to.equal(24 * MiB)
    await until(() => peer.drainCount > 0)
    expect(peer.socket.bufferedBytes()).to.be.above(4 * MiB)
    client.resume()
    await until(() => peer.socket.bufferedBytes() === 0)
  })

  it('hold back a body until the route reads it, and an answer until the client does', async () => {
    const body = randomBytes(2 * MiB)
    const { exchange, response } = await fixture.post(body)
    await until(() => exchange.body.receivedBytes > fixedLimits.httpUnreadBytes)
    // More of the body would arrive during this round trip.
    await fixture.dial()
    expect(exchange.body.receivedBytes).to.be.at.most(fixedLimits.httpUnreadBytes + 128 * 1024)
    const received = await exchange.body.whole(body.length)
    exchange.listener = { onDrain: () => exchange.end(), onOver: () => undefined }
    exchange.begin(200, {}, '')
    expect(exchange.write(received)).to.equal(false)
    expect((await buffer(await response)).equals(body)).to.equal(true)
    await until(() => exchange.isOver)
  })

  it('break off only the answer that Node.js refuses', async () => {
    const { exchange, response } = await fixture.post(new Uint8Array(0))
    exchange.answer(200, { 'not a name': 'x' }, '')
    expect(await response.catch((error: Error) => error.message)).to.equal('socket hang up')
    await until(() => exchange.isOver)
    expect(fixture.warnings.splice(0).join()).to.match(/^an answer to 127.0.0.1 failed/)
  })

  it('end their sessions and requests when they die, and are replaced', async () => {
    const { client, peer } = await fixture.dial()
    const { exchange } = await fixture.post(new Uint8Array(0))
    await Promise.all(fixture.threads.map(({ worker }) => worker.terminate()))
    await until(() => fixture.threads.length === 4)
    // These threads die before they have taken the connection that waits for them.
    const waiting = fixture.dialSilently()
    await once(waiting, 'connect')
    await new Promise(setImmediate)
    await Promise.all(fixture.threads.map(({ worker }) => worker.terminate()))
    await until(() => waiting.closed && peer.isClosed && exchange.isOver && client.readyState === client.CLOSED)
    expect(fixture.warnings[0]).to.contain('a socket thread failed')
    await until(() => fixture.threads.length === 6)
    await fixture.dial()
  })

  it('leave connections in the queue of the kernel while they are busy, so none is crowded out', async () => {
    const busy = await new TransportFixture(undefined, 100).listen()
    try {
      // A thread that is starting is as good as a busy one.
      await Promise.all(busy.threads.map(({ worker }) => worker.terminate()))
      await until(() => busy.threads.length === 4)
      busy.trustsAll = true
      await Promise.all(Array.from({ length: 300 }, () => busy.dial()))
      expect(busy.crowdedOutCount).to.equal(0)
    } finally {
      await busy.transport.close()
    }
  })

  it('use a new certificate at once, also in a thread that starts later', async () => {
    const ca = await Authority.make()
    const materialOf = async (name: string): Promise<TlsMaterial> => {
      const { cert, key } = await ca.issue({ names: [name, host] })
      return {
        certificate: cert,
        key,
        certificateFile: '',
        keyFile: '',
        clientCa: undefined,
        expiresAtMs: 0,
        names: [],
      }
    }
    const secure = await new TransportFixture(await materialOf('old')).listen()
    const nameShown = async (): Promise<unknown> => {
      const socket = connectTls({ host, port: secure.port, ca: ca.cert })
      await once(socket, 'secureConnect')
      const name = socket.getPeerCertificate().subject.CN
      socket.destroy()
      return name
    }
    try {
      expect(await nameShown()).to.equal('old')
      await secure.transport.replaceTls(await materialOf('new'))
      await secure.threads[0]!.worker.terminate()
      await until(() => secure.threads.length === 3)
      expect(await Promise.all([nameShown(), nameShown()])).to.deep.equal(['new', 'new'])
    } finally {
      await secure.transport.close()
    }
  })

  it('serve a gateway, and send its clients the reason when it stops', async () => {
    const served = await GatewayFixture.open({ config: { socketThreads: 1 } })
    try {
      expect([served.gateway.frontEnd, served.gateway.frontEndReason]).to.deep.equal(['ws', 'socketThreads is 1'])
      const client = await served.connect()
      expect((await client.produce(0, batchOf(3))).error).to.equal(undefined)
      await served.gateway.close()
      expect((await until(() => client.failure())).message).to.contain('the broker is being stopped')
    } finally {
      await served.close()
    }
  })
})
