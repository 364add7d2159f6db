/**
 * Links between two shards, over real sockets. The test gives the ticks.
 * Runs on: the test process.
 */
import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { expect } from 'chai'
import { peerLimits } from '#core/base/config/peer-limits.js'
import type { LinkStart } from '#core/threads/mailbox/peer-frames.js'
import { LinkArrivals } from '#workers/peer/link-arrivals.js'
import { linkTickMs } from '#workers/shard/sets/shard-link.js'
import { ShardLinks } from '#workers/shard/sets/shard-links.js'
import { selfSigned } from '../../support/certificates.js'
import { until } from '../../support/until.js'

describe('shard links', () => {
  if (process.platform !== 'linux') return
  let cleanUp: () => void
  afterEach(() => cleanUp())

  async function pair({ tls = undefined as LinkStart['tls'], secret = 'right' } = {}) {
    const received: Buffer[][] = [[], []]
    const [acceptor, dialler] = [0, 1].map(
      (id) => new ShardLinks({ shard: id, shardCount: id + 1 }, (_, bytes) => received[id].push(Buffer.from(bytes))),
    )
    const [arrivals, served] = [new LinkArrivals(), [] as string[]]
    const serve = (socket: Socket) => socket.on('data', (chunk) => served.push(String(chunk)))
    const server = createServer((socket) => arrivals.sort(socket, () => serve(socket))).listen(0, '127.0.0.1')
    await once(server, 'listening')
    cleanUp = () => [server.close(), arrivals.close(), acceptor.closeAll(), dialler.closeAll()]
    const tag = arrivals.expect((socket) => {
      acceptor.open(1, { secret: 'right', silenceMs: 0, tls, socket })
      clearInterval(acceptor['timer'])
    })!
    const start = {
      secret,
      silenceMs: 0,
      tls,
      socket: { ip: '127.0.0.1', port: (server.address() as AddressInfo).port, tag },
    }
    dialler.open(0, start)
    clearInterval(dialler['timer'])
    await until('the handshake ends', () => acceptor.openCount + acceptor.failureCount === 1)
    return { acceptor, dialler, received, arrivals, served, start }
  }

  for (const hasTls of [false, true]) {
    it(`carry small and large messages both ways, ${hasTls ? 'with' : 'without'} TLS`, async () => {
      const { cert, key } = await selfSigned()
      const { acceptor, dialler, received } = await pair({ tls: hasTls ? { certificate: cert, key } : undefined })
      const messages = [1, 70_001, 3, 9_000_000, 5, 300_000].map((length) => Buffer.alloc(length, `${length},`))
      expect(acceptor.find(1, 2), "another shard's slot").to.equal(undefined)
      for (const link of [acceptor.find(1, 3)!, dialler.find(0, 3)!]) {
        expect('encrypted' in link['socket']).to.equal(hasTls)
        for (const message of messages) {
          link.send([message.subarray(0, 1), message.subarray(1)])
          link.flush()
        }
      }
      await until('all arrive', () => received.flat().length === 2 * messages.length)
      for (const all of received) expect(all.every((bytes, at) => bytes.equals(messages[at]))).to.equal(true)
    })
  }

  it('open only with the secret', async () => {
    const { acceptor, dialler } = await pair({ secret: 'wrong' })
    expect([acceptor.isEmpty, dialler.isEmpty, dialler.failureCount]).to.deep.equal([true, true, 1])
  })

  it('take a tag once, and leave other connections their first bytes', async () => {
    const { arrivals, served, start } = await pair()
    arrivals.expect(() => expect.fail('this tag was never sent'))
    connect(start.socket.port, '127.0.0.1').end(start.socket.tag)
    await until('it is served as usual', () => served.length > 0)
    expect(served).to.deep.equal([start.socket.tag])
  })

  it('get past silent connections', async () => {
    const { arrivals, acceptor, dialler, start } = await pair()
    const tag = arrivals.expect((socket) => acceptor.open(2, { ...start, socket }))!
    const silent = Array.from({ length: 40 }, () => connect(start.socket.port, '127.0.0.1'))
    await Promise.all(silent.map((socket) => once(socket, 'connect')))
    dialler.open(2, { ...start, socket: { ...start.socket, tag } })
    await until('it opens', () => dialler.openCount === 2).finally(() => silent.forEach((socket) => socket.destroy()))
    expect(dialler.failureCount).to.equal(0)
  })

  it('close when the other shard falls silent', async () => {
    const { dialler } = await pair()
    for (let ms = 0; ms <= peerLimits.linkSilenceMs; ms += linkTickMs) dialler.find(0, 0)!.tick()
    expect([dialler.isEmpty, dialler.failureCount]).to.deep.equal([true, 1])
  })

  it('are limited in number, and in the bytes that wait', async () => {
    const { dialler, start } = await pair()
    for (let count = 0; count < 20; count++) dialler.open(0, start)
    expect(dialler['links']).to.have.length(peerLimits.linksPerBroker)
    const parts = [new Uint8Array(peerLimits.queueBytes / 2)]
    expect([1, 2, 3].map(() => dialler.find(0, 0)!.send(parts))).to.deep.equal([true, true, false])
  })
})
