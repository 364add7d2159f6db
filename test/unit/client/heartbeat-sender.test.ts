/**
 * The thread that repeats heartbeats, without the thread: what it sends when, and what it says of answers.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import {
  HeartbeatSender,
  type HeartbeatReply,
  type HeartbeatSocket,
  type SocketEvents,
} from '#src/client/processing/heartbeat-sender.js'
import { until } from '../../support/until.js'

/** A frame of one message with these bytes behind its length. */
const frameOf = (...bytes: number[]) => Uint8Array.from([0, 0, 0, bytes.length, ...bytes])
const opening = { frame: frameOf(1), answerCount: 2 }
const address = { url: 'ws://broker', tls: undefined }

interface FakeSocket extends HeartbeatSocket {
  readonly url: string
  readonly events: SocketEvents
  readonly sent: Uint8Array[]
  isClosed: boolean
}

describe('the heartbeat sender', () => {
  let sockets: FakeSocket[]
  let news: HeartbeatReply[]
  let heartbeatSender: HeartbeatSender

  beforeEach(() => {
    sockets = []
    news = []
    const openSocket = ({ url }: { url: string }, events: SocketEvents): FakeSocket => {
      const socket: FakeSocket = {
        url,
        events,
        sent: [],
        isClosed: false,
        send: (frame) => socket.sent.push(frame.slice()),
        close: () => (socket.isClosed = true),
      }
      sockets.push(socket)
      return socket
    }
    heartbeatSender = new HeartbeatSender(openSocket, (one) => news.push(one))
    heartbeatSender.take({ kind: 'open', channel: 1, address, opening })
    heartbeatSender.take({ kind: 'beat', channel: 1, beat: 7, frame: frameOf(7, 0, 0, 0, 0), everyMs: 5 })
  })

  afterEach(() => heartbeatSender.take({ kind: 'close', channel: 1 }))

  function greet(socket: FakeSocket): void {
    socket.events.opened()
    socket.events.received(frameOf(1))
    socket.events.received(frameOf(2))
  }

  it('turns to a spare broker after one heartbeat without an answer', async () => {
    heartbeatSender.take({ kind: 'spares', channel: 1, urls: ['ws://spare'] })
    greet(sockets[0]!)
    await until(() => sockets.length === 2)
    expect(sockets[0]!.sent).to.have.length(2)
    expect(sockets[1]!.url).to.equal('ws://spare')
  })

  it('turns to a spare broker when its own never answers the opening', async () => {
    heartbeatSender.take({ kind: 'spares', channel: 1, urls: ['ws://spare'] })
    await until(() => sockets.length === 2)
    expect([sockets[0]!.isClosed, sockets[1]!.url]).to.deep.equal([true, 'ws://spare'])
  })

  it('turns to a spare broker when its own keeps refusing heartbeats', () => {
    const refusal = frameOf(0, 0, 0, 3)
    heartbeatSender.take({ kind: 'spares', channel: 1, urls: ['ws://spare'] })
    greet(sockets[0]!)
    for (const answer of [refusal, frameOf(7), refusal]) sockets[0]!.events.received(answer)
    expect(sockets[0]!.isClosed).to.equal(false)
    sockets[0]!.events.received(refusal)
    expect(sockets[0]!.isClosed).to.equal(true)
  })

  it('sends heartbeats when the opening is answered, each with the time without progress', async () => {
    const [socket] = sockets
    socket!.events.opened()
    socket!.events.received(frameOf(1))
    expect(socket!.sent).to.deep.equal([opening.frame])
    socket!.events.received(frameOf(2))
    expect(socket!.sent).to.have.length(2)
    const idleOf = (frame: Uint8Array) => new DataView(frame.buffer).getUint32(frame.length - 4)
    // The sender would close a socket that leaves three heartbeats unanswered.
    socket!.events.received(frameOf(7))
    socket!.send = (frame) => {
      socket!.sent.push(frame.slice())
      queueMicrotask(() => socket!.events.received(frameOf(7)))
    }
    await until(() => idleOf(socket!.sent.at(-1)!) >= 5)
    heartbeatSender.take({ kind: 'progress', channel: 1, beat: 7, isWaiting: true })
    const count = socket!.sent.length
    await until(() => socket!.sent.length > count)
    expect(idleOf(socket!.sent.at(-1)!)).to.equal(0)
  })

  it('says of an answer when its heartbeat was sent, however late it comes', async () => {
    const [socket] = sockets
    const beforeMs = Date.now()
    greet(socket!)
    const afterMs = Date.now()
    await until(() => socket!.sent.length >= 3 && Date.now() > afterMs)
    socket!.events.received(frameOf(7))
    expect(news.at(-1)!.askedAtMs).to.be.within(beforeMs, afterMs)
    socket!.events.received(frameOf(7))
    expect(news.at(-1)!.askedAtMs).to.be.at.least(afterMs)
  })

  it('connects again when the connection ends, and when no answers come', async () => {
    greet(sockets[0]!)
    sockets[0]!.events.ended()
    await until(() => sockets.length === 2)
    greet(sockets[1]!)
    await until(() => sockets.length === 3)
    expect(sockets[1]!.isClosed).to.equal(true)
    greet(sockets[2]!)
    expect(sockets[2]!.sent).to.have.length(2)
  })
})
