/**
 * Frames on a socket between brokers, however its bytes are cut.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { EventEmitter } from 'node:events'
import type { Socket } from 'node:net'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { peerLimits } from '#core/base/config/peer-limits.js'
import { Connection } from '#workers/peer/connection.js'
import { FaultyLinks } from '#workers/peer/faulty-links.js'
import type { Introduction } from '#workers/peer/handshake.js'
import { Peer } from '#workers/peer/peer.js'
import { Splices } from '#workers/peer/splices.js'
import { lanes } from '#workers/shared/peer-wire/wire.js'

/** Its writes complete only when the test says so. */
function stuckConnection() {
  const writes: Buffer[] = []
  const state = { isPaused: false, complete: (): void => undefined }
  const methods = {
    setNoDelay() {},
    setKeepAlive() {},
    destroy() {},
    write: (bytes: Buffer, onDone: () => void) => {
      writes.push(bytes)
      state.complete = onDone
    },
    pause: () => (state.isPaused = true),
    resume: () => (state.isPaused = false),
    isPaused: () => state.isPaused,
  }
  const socket = Object.assign(new EventEmitter(), methods)
  return { writes, state, socket, connection: new Connection('', socket as unknown as Socket) }
}

describe('a connection between brokers', () => {
  it('writes the frames of a turn at once, and reads them from pieces of any size', async () => {
    const bodies = [0, 1, 7, 8, 4088, 9, 4096, 20_001, 3].map((length) => Buffer.alloc(length, `body ${length}`))
    const { connection: sender, writes } = stuckConnection()
    for (const [kind, body] of bodies.entries()) sender.send(kind, body)
    await nextTurn()
    expect(writes).to.have.length(1)
    for (const step of [3, 8, 13, 4096, 5000, 100_000]) {
      const { connection, socket } = stuckConnection()
      const found: string[] = []
      connection.onFrame = (kind, body) => (found[kind] = body.toString())
      for (let at = 0; at < writes[0]!.length; at += step) socket.emit('data', writes[0]!.subarray(at, at + step))
      expect(found).to.deep.equal(bodies.map(String))
    }
  })

  it('refuses a frame that is too long, by its head alone', () => {
    for (const limit of [peerLimits.handshakeFrameBytes, peerLimits.frameBytes]) {
      const { connection, socket } = stuckConnection()
      if (limit === peerLimits.frameBytes) connection.admit(1)
      socket.emit('data', Buffer.from(Uint32Array.of(limit + 1, 1).buffer))
      expect(connection.isClosed).to.equal(true)
    }
  })

  it('gives way to newer ones when its broker has too many', async () => {
    const host = { nowMs: 0, silenceMs: 3000, reaches: [], faults: new FaultyLinks(), received() {}, linkChanged() {} }
    const peer = new Peer({ brokerId: 1 } as Introduction, host)
    const all = Array.from({ length: peerLimits.connectionsPerBroker + 9 }, () => stuckConnection().connection)
    for (const [index, connection] of all.entries()) peer.add(connection, lanes[index % lanes.length]!)
    await nextTurn()
    expect(all.map(({ isClosed }) => isClosed)).to.deep.equal(all.map((_, index) => index < 9))
    expect(peer.connections).to.have.length(peerLimits.connectionsPerBroker)
  })

  it('drops frames while its queue is full', () => {
    const { connection } = stuckConnection()
    const body = Buffer.alloc(peerLimits.queueBytes / 2)
    expect([1, 2, 3].map((kind) => connection.send(kind, body))).to.deep.equal([true, true, false])
  })
})

describe('the third broker of a relay', () => {
  function thirdBroker() {
    const dialled: (ReturnType<typeof stuckConnection> & { admit(): void })[] = []
    const warnings: string[] = []
    const splices = new Splices({
      faults: new FaultyLinks(),
      warn: (message) => warnings.push(message),
      dialRelay: (_peer, admit) => dialled[dialled.push({ ...stuckConnection(), admit }) - 1]!.connection,
    })
    // Splices reads no other field of a peer.
    const peer = (brokerId: number) => ({ brokerId, endpoint: {}, direct: { health: 'good' } }) as Peer
    function open() {
      const near = stuckConnection()
      splices.open(peer(1), near.connection, peer(2))
      return near
    }
    return { dialled, warnings, open }
  }

  it('stops reading while the other end takes nothing', async () => {
    const { dialled, open } = thirdBroker()
    const near = open()
    const far = dialled[0]!
    far.admit()
    await nextTurn()
    const half = Buffer.alloc(peerLimits.relayQueueBytes / 2, 'bytes')
    near.socket.emit('data', half)
    expect(near.state.isPaused).to.equal(false)
    near.socket.emit('data', half)
    expect(near.state.isPaused).to.equal(true)
    far.state.complete()
    expect(near.state.isPaused).to.equal(false)
    expect(far.writes[1]!.equals(Buffer.concat([half, half]))).to.equal(true)
  })

  it('passes only so many connections on', () => {
    const { open, warnings } = thirdBroker()
    const all = Array.from({ length: peerLimits.relayedConnections + 1 }, open)
    expect(all.findIndex(({ connection }) => connection.isClosed)).to.equal(peerLimits.relayedConnections)
    expect(warnings).to.have.length(1)
  })
})
