/**
 * Peer workers on real sockets, without the rest of a broker: who gets in, and what arrives.
 * Runs on: the test process, with peer workers. Touches: loopback, a temporary folder.
 */
import { peerRingBytes } from '#core/base/config/buffer-sizes.js'
import { expect } from 'chai'
import { createHash, X509Certificate } from 'node:crypto'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import * as net from 'node:net'
import * as tls from 'node:tls'
import type { BrokerConfig } from '#core/base/config/broker-config.js'
import { peerLimits } from '#core/base/config/peer-limits.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { PeerFrameType } from '#core/threads/mailbox/peer-frames.js'
import type { PeerRefusal } from '#core/threads/mailbox/peer-messages.js'
import { createDoorbell, Doorbell } from '#core/threads/ring/doorbell.js'
import { createRing, RingConsumer, RingProducer } from '#core/threads/ring/ring.js'
import { freePort } from '#src/tools/bench/free-port.js'
import { readOptions } from '#src/broker/config/config-layers.js'
import { silentLog } from '#src/broker/process/log-sink.js'
import { workersIn } from '#src/broker/test-hooks.js'
import { findWorkers } from '#src/broker/worker-files.js'
import { PeerProxy } from '#src/broker/cluster/peer-proxy.js'
import { Kind, wireBytesOf } from '#workers/shared/peer-wire/wire.js'
import { selfSigned } from '../support/certificates.js'
import { until } from '../support/cluster-fixture.js'
import { temporaryFolder } from '../support/temporary-folder.js'

const host = '127.0.0.1'
const cleanUps: (() => unknown)[] = []
const noise = (outputLength: number) => createHash('shake128', { outputLength }).update(`${outputLength}`).digest()

async function start(brokerId: number, config: Partial<BrokerConfig> = {}) {
  const warnings: string[] = []
  const refusals: PeerRefusal[] = []
  const peers = await PeerProxy.start({
    config: { ...readOptions({}).config, brokerId, peerPort: 0, clusterSecret: 'sixteen characters', ...config },
    log: { ...silentLog, warn: (message) => warnings.push(message) },
    startWorker: workersIn(findWorkers()),
    identity: 'welcome',
    admit: ({ identity }) => (identity === 'welcome' ? undefined : `it is ${identity}`),
    onRefused: (refusal) => refusals.push(refusal),
    onFailure: (error) => expect.fail(error.message),
  })
  cleanUps.push(() => peers.stop())
  const sees = (id: number) => peers.links().some((link) => link.brokerId === id && link.isUp)
  return { brokerId, peers, warnings, refusals, sees, address: `${host}:${peers.port}` }
}

type Node = Awaited<ReturnType<typeof start>>

function link(one: Node, other: Node, address = other.address): Promise<void> {
  one.peers.dial([one.address, address])
  return until('the link is up', () => one.sees(other.brokerId) && other.sees(one.brokerId))
}

function stranger({ peers }: Node, bytes: Uint8Array = new Uint8Array(0)) {
  const socket = net.connect(peers.port, host).on('error', () => undefined)
  let received = ''
  socket.on('data', (chunk) => (received += chunk)).write(bytes)
  return { socket, closed: new Promise<string>((resolve) => socket.on('close', () => resolve(received))) }
}

function frame(kind: number, body: Buffer | string): Buffer {
  const head = Buffer.from(Uint32Array.of(body.length, kind).buffer)
  return Buffer.concat([head, Buffer.from(body)], wireBytesOf(body.length))
}

async function addressOf(server: net.Server): Promise<string> {
  await once(server.listen(0, host), 'listening')
  cleanUps.push(() => server.close())
  return `${host}:${(server.address() as net.AddressInfo).port}`
}

function join(one: net.Socket, other: net.Socket): void {
  one.on('error', () => other.destroy()).pipe(other)
  other.on('error', () => one.destroy()).pipe(one)
}

function attachShard({ peers }: Node) {
  const [toPeers, fromPeers] = [createRing(peerRingBytes), createRing(peerRingBytes)]
  const shardDoorbell = createDoorbell()
  peers.attachShards([{ toPeers, fromPeers, shardDoorbell, peerDoorbell: peers.doorbell }])
  const [outgoing, incoming] = [new RingProducer(toPeers), new RingConsumer(fromPeers)]
  const doorbell = new Doorbell(shardDoorbell)
  doorbell.park()
  return {
    hang: () => doorbell.unpark(),
    send(type: number, to: number, payload: Uint8Array): void {
      const at = outgoing.claim(type, 8 + payload.length)
      outgoing.view.setUint32(at, to, true)
      outgoing.bytes.set(payload, at + 8)
      outgoing.publish()
      new Doorbell(peers.doorbell).ring()
    },
    async receives(type: number, from: number, payload: Buffer): Promise<void> {
      // A busy machine can make any broker late.
      for (;;) {
        await until('a frame', () => incoming.next())
        if (incoming.type === type || incoming.type !== PeerFrameType.brokerSilent) break
        incoming.release()
      }
      const at = incoming.bodyPosition
      expect([incoming.type, incoming.view.getUint32(at, true)]).to.deep.equal([type, from])
      expect(payload.equals(incoming.bytes.subarray(at + 8, at + incoming.bodyBytes))).to.equal(true)
      incoming.release()
    },
  }
}

const linkOf = ({ peers }: Node, { brokerId }: Node) => peers.links().find((one) => one.brokerId === brokerId)

/** Sends numbered packets on the oldest open channel to `other`, as forwarding does, and keeps those that arrive. */
function attachChannels({ peers }: Node, other: Node) {
  const open = new Set<number>()
  const used = new Set<number>()
  const received: number[] = []
  let sentCount = 0
  peers.onChannels({
    opened: (channel, brokerId) => brokerId === other.brokerId && open.add(channel),
    received: (_channel, packet) => received.push(new Uint32Array(packet.buffer)[0]!),
    closed: (channel) => open.delete(channel),
  })
  function send(): void {
    const channel = Math.min(...open)
    used.add(channel)
    peers.sendPacket(channel, new Uint8Array(Uint32Array.of(sentCount++).buffer))
  }
  return { open, used, received, send, sentCount: () => sentCount }
}

/** A way to `node`. While it is narrow, a connection stalls for good at its first large piece, as with a wrong MTU. */
async function narrowPathTo({ peers }: Node) {
  const path = { address: '', isNarrow: false, stalls: 0 }
  function pass(from: net.Socket, to: net.Socket): void {
    let isStalled = false
    from.on('error', () => undefined).on('close', () => to.destroy())
    from.on('data', (chunk) => {
      if (!isStalled && path.isNarrow && chunk.length > 4000) isStalled = ++path.stalls > 0
      if (!isStalled) to.write(chunk)
    })
  }
  const server = net.createServer((near) => {
    const far = net.connect(peers.port, host)
    pass(near, far)
    pass(far, near)
  })
  path.address = await addressOf(server)
  return path
}

describe('links between brokers', () => {
  const folder = temporaryFolder()
  const secure = { tlsCertificateFile: `${folder}/cert.pem`, tlsKeyFile: `${folder}/key.pem` }
  let silent: ReturnType<typeof stranger>

  async function renewCertificate(): Promise<string> {
    const { cert, key } = await selfSigned()
    writeFileSync(secure.tlsCertificateFile, cert)
    writeFileSync(secure.tlsKeyFile, key)
    return new X509Certificate(cert).fingerprint256
  }

  before(async () => {
    await renewCertificate()
    silent = stranger(await start(9))
  })

  afterEach(() => Promise.all(cleanUps.splice(1).map(async (cleanUp) => cleanUp())))

  after(() => cleanUps.pop()!())

  for (const [name, config] of Object.entries({ 'without TLS': {}, 'with TLS': secure })) {
    it(`carry everything both ways when one side dials, report an end, and come back: ${name}`, async () => {
      const fixed = { ...config, peerPort: await freePort() }
      const [one, two] = await Promise.all([start(1, config), start(2, fixed)])
      const [first, second] = [attachShard(one), attachShard(two)]
      await link(one, two)
      await until('it finds itself', () => one.peers.brokerAt(one.address) === 1)
      one.peers.handle('fail', () => Promise.reject(new StreamBusError('INVALID_CONFIG', 'no')))
      expect(await two.peers.ask(1, 'fail', {}, 9000).catch((error) => error.name)).to.equal('INVALID_CONFIG')
      const payloads = [1, 3_000_001, 70_000, 5].map(noise)
      for (const payload of payloads) first.send(PeerFrameType.raft, 2, payload)
      for (const payload of payloads) second.send(PeerFrameType.bulk, 1, payload)
      for (const payload of payloads) await second.receives(PeerFrameType.raft, 1, payload)
      for (const payload of payloads) await first.receives(PeerFrameType.bulk, 2, payload)
      const bytes = Buffer.alloc(peerLimits.queueBytes + 1, 'a snapshot')
      let arrived: Uint8Array | undefined
      one.peers.metadataPort.on('message', (packet) => (arrived ??= packet.bytes))
      two.peers.metadataPort.postMessage({ brokerId: 1, bytes })
      await until('the snapshot', () => arrived !== undefined)
      expect(bytes.equals(arrived!)).to.equal(true)
      await two.peers.stop()
      await first.receives(PeerFrameType.brokerDown, 2, Buffer.alloc(0))
      await link(one, await start(2, fixed))
    })
  }

  it('tell quiet groups of a shard that hangs, and of a broker that falls silent', async () => {
    const [one, two] = await Promise.all([start(1), start(2)])
    const [first, second] = [attachShard(one), attachShard(two)]
    await link(one, two)
    second.hang()
    await first.receives(PeerFrameType.brokerSilent, 2, Buffer.alloc(0))
    let silentMs = 0
    one.peers.metadataPort.on('message', (packet) => (silentMs = packet.silentMs))
    two.peers.disturb([{ brokers: [1], direction: 'out', untilMs: Date.now() + 60_000 }])
    await until('the metadata is told', () => silentMs >= 600)
  })

  it('refuse a wrong secret, a twin and a changed identity, and log each once', async () => {
    const other = { clusterSecret: 'another long secret' }
    const [one, two, twin, wrong] = await Promise.all([start(1), start(2), start(2), start(3, other)])
    await link(two, one)
    for (const { peers } of [twin, wrong]) peers.dial([one.address])
    await until('two attempts each', () => twin.refusals.length > 1 && wrong.refusals.length > 1)
    expect(twin.refusals[0]!.reason).to.contain('two running brokers have brokerId 2')
    expect(wrong.refusals[0]).to.include({ isAuthenticated: false, identity: undefined })
    expect(wrong.warnings.join()).to.contain('clusterSecret differs')
    expect([one, twin, wrong].map(({ warnings }) => warnings.length)).to.deep.equal([2, 1, 1])
    two.peers.setIdentity('too old')
    await until('the refusal', () => two.refusals[0]?.reason === 'it is too old' && !two.sees(1))
  })

  it('send the cause of a refusal, or else plain text that every release can read', async () => {
    const [one, wrong] = await Promise.all([start(1), start(2, { clusterSecret: 'another long secret' })])
    wrong.peers.dial([one.address])
    await until('the refusal', () => wrong.refusals.length > 0)
    expect(wrong.refusals[0]!.cause).to.equal('wrong secret')
    const received = await stranger(one, frame(Kind.greeting, '{"oldest":9,"newest":9,"lane":0}')).closed
    // The frame's length may be one byte that isn't UTF-8. It still decodes to one character.
    expect(received.charCodeAt(4)).to.equal(Kind.refusal)
  })

  it('say why a registered broker is not reached, until it is', async () => {
    const [one, wrong, other] = await Promise.all([
      start(1),
      start(3, { clusterSecret: 'another long secret' }),
      start(9),
    ])
    const peerPort = await freePort()
    const addresses = [`localhost:${peerPort}`, wrong.address, other.address, one.address]
    one.peers.dial(
      addresses,
      addresses.map((address, index) => ({ brokerId: index + 2, address })),
    )
    const faults = () =>
      [2, 3, 4, 5, 9].map((id) => one.peers.links().find((link) => link.brokerId === id)?.fault).join()
    await until('the faults', () => one.sees(9) && faults() === 'not running,wrong secret,refused,refused,')
    await start(2, { peerPort })
    await until('the link', () => one.sees(2) && faults().startsWith(',wrong secret'))
  })

  it('dial an address again that once led to the broker itself', async () => {
    const [one, two] = await Promise.all([start(1), start(2)])
    let behind = one
    const address = await addressOf(net.createServer((socket) => join(socket, net.connect(behind.peers.port, host))))
    one.peers.dial([address], [{ brokerId: 2, address }])
    await until('it finds itself', () => one.peers.brokerAt(address) === 1)
    behind = two
    await until('the link', () => one.sees(2))
  })

  it('refuse a handshake that is replayed or reflected', async () => {
    const [one, two] = await Promise.all([start(1), start(2)])
    const recordings: Buffer[][] = []
    const recorder = net.createServer((socket) => {
      const chunks: Buffer[] = []
      recordings.push(chunks)
      socket.on('data', (chunk) => chunks.push(chunk))
      join(socket, net.connect(two.peers.port, host))
    })
    await link(one, two, await addressOf(recorder))
    expect(await stranger(two, Buffer.concat(recordings[0]!)).closed).to.contain('clusterSecret differs')
    one.peers.dial([await addressOf(net.createServer((socket) => socket.on('error', () => undefined).pipe(socket)))])
    await until('the mirror is refused', () => one.warnings.join().includes('clusterSecret differs'))
  })

  it('refuse a proxy that ends TLS, outlast plain bytes, and use a renewed certificate', async () => {
    const [one, two] = await Promise.all([start(1, secure), start(2, secure)])
    const connect = () => tls.connect({ host, port: two.peers.port, rejectUnauthorized: false })
    one.peers.dial([await addressOf(tls.createServer(await selfSigned(), (socket) => join(socket, connect())))])
    await until('the refusal', () => one.refusals[0]?.reason.includes('let no proxy end TLS'))
    await stranger(two, frame(Kind.greeting, '{}')).closed
    const fingerprint = await renewCertificate()
    await until('the new certificate', async () => {
      const socket = connect()
      await once(socket, 'secureConnect')
      const { fingerprint256 } = socket.getPeerCertificate()
      socket.destroy()
      return fingerprint256 === fingerprint
    })
  })

  it('drop one way and delay, until the fault ends', async () => {
    const [one, two] = await Promise.all([start(1), start(2)])
    await link(one, two)
    const notes: unknown[] = []
    for (const { peers } of [one, two]) peers.handle('note', (note) => notes.push(note))
    one.peers.disturb([{ brokers: [2], direction: 'out', untilMs: Date.now() + 60_000 }])
    one.peers.send(2, 'note', 'dropped')
    two.peers.send(1, 'note', 'passed')
    await until('both notice', () => !one.sees(2) && !two.sees(1))
    one.peers.disturb([
      { brokers: [2], direction: 'out', untilMs: Date.now() + 50 },
      { brokers: [2], direction: 'both', delayMs: 40, untilMs: Date.now() + 60_000 },
    ])
    await link(one, two)
    expect(one.peers.links()[0]!.roundTripMs).to.be.at.least(80)
    expect(notes).to.deep.equal(['passed'])
  })

  it('go through a third broker while one way is cut, and come back without losing a packet', async () => {
    const all = await Promise.all([start(1, secure), start(2, secure), start(3, secure)])
    const [one, two] = all
    const [first, second] = [attachShard(one), attachShard(two)]
    const ends = [attachChannels(one, two), attachChannels(two, one)]
    const goVia = (via?: number) => [linkOf(one, two), linkOf(two, one)].every((it) => it?.isUp && it.via === via)
    for (const { peers } of all) peers.dial(all.map(({ address }) => address))
    await until('the direct link', () => goVia(undefined))
    one.peers.disturb([{ brokers: [2], direction: 'out', untilMs: Date.now() + 60_000 }])
    await until('the relay', () => goVia(3))
    expect(linkOf(one, two)!.fault).to.equal('unreachable')
    const payload = noise(3_000_001)
    first.send(PeerFrameType.raft, 2, payload)
    second.send(PeerFrameType.bulk, 1, payload)
    await second.receives(PeerFrameType.raft, 1, payload)
    await first.receives(PeerFrameType.bulk, 2, payload)
    // The delay keeps packets in the relay while newer ones could take the direct way.
    one.peers.disturb([{ brokers: [3], direction: 'both', delayMs: 30, untilMs: Date.now() + 60_000 }])
    const sender = setInterval(() => ends.forEach(({ send }) => send()), 1)
    cleanUps.push(() => clearInterval(sender))
    await until('the relays are closed', () => goVia(undefined) && ends.every(({ open }) => open.size <= 2))
    clearInterval(sender)
    for (const [index, { used, sentCount }] of ends.entries()) {
      const { received } = ends[1 - index]!
      await until('all packets', () => received.length >= sentCount())
      expect(received).to.deep.equal(Array.from({ length: sentCount() }, (_, number) => number))
      expect(used.size).to.equal(1)
    }
    expect(linkOf(one, two)!.fault).to.equal(undefined)
  })

  it('go through a third broker from the start, and learn from it that the other has ended', async () => {
    const [one, two, three] = await Promise.all([start(1), start(2), start(3)])
    const shard = attachShard(one)
    await link(one, three)
    await link(three, two)
    await until('the relay', () => linkOf(one, two)?.via === 3 && linkOf(two, one)?.via === 3)
    two.peers.handle('echo', (message) => message)
    expect(await one.peers.ask(2, 'echo', 'through', 30_000)).to.equal('through')
    await two.peers.stop()
    await shard.receives(PeerFrameType.brokerDown, 2, Buffer.alloc(0))
  })

  it('stay down while large packets are lost, although the control lane answers', async () => {
    const [one, two] = await Promise.all([start(1), start(2)])
    const path = await narrowPathTo(two)
    const shard = attachShard(one)
    await link(one, two, path.address)
    const changes: boolean[] = []
    one.peers.onLink(({ isUp }) => changes.push(isUp))
    path.isNarrow = true
    shard.send(PeerFrameType.raft, 2, noise(20_000))
    await until('new connections stall too', () => path.stalls > 8 && !two.sees(1))
    expect(changes).to.deep.equal([false])
    path.isNarrow = false
    await link(one, two, path.address)
  })

  it('need a long secret, TLS beyond loopback, and a free port', async () => {
    const configs = [{ clusterSecret: 'short' }, { host: '0.0.0.0' }, { peerPort: (await start(1)).peers.port }]
    const names = await Promise.all(configs.map((config) => start(2, config).catch((error) => error.name)))
    expect(names).to.deep.equal(['INVALID_CONFIG', 'INSECURE_LISTENER', 'ADDRESS_IN_USE'])
  })

  describe('the listener', () => {
    it('outlasts hostile bytes, and gives nothing away', async () => {
      const [one, two] = await Promise.all([start(1), start(2)])
      const greeting = (version: number) => frame(Kind.greeting, `{"oldest":${version},"newest":${version},"lane":0}`)
      const bodies = ['', 'null', '{"oldest":{"toString":1}}', '['.repeat(30_000), noise(100)]
      const frames = Object.values(Kind).flatMap((kind) => bodies.map((body) => frame(kind, body)))
      for (const bytes of [...frames, noise(100_000), Buffer.from('GET / HTTP/1.1\r\n\r\n')]) {
        expect(await stranger(one, bytes).closed).to.equal('')
        expect(await stranger(one, Buffer.concat([greeting(1), bytes])).closed).not.to.contain('identity')
      }
      for (let version = 50; version < 80; version++) {
        expect(await stranger(one, greeting(version)).closed).to.contain(`the other one ${version} to ${version}`)
      }
      await link(two, one)
      expect([one.warnings.length, one.refusals.length]).to.deep.equal([20, 0])
    })

    it('closes the oldest of too many strangers, and still admits a broker', async () => {
      const [one, two] = await Promise.all([start(1), start(2)])
      const strangers = Array.from({ length: peerLimits.pendingConnectionsPerAddress + 1 }, () => stranger(one))
      await strangers[0]!.closed
      await link(two, one)
      expect(strangers.at(-1)!.socket.closed).to.equal(false)
    })

    it('closes a connection that never proves anything', () => silent.closed)
  })
})
