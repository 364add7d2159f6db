/**
 * A thread's gate, and the ways into it: frames of WebSockets, and requests of HTTP.
 * Runs on: the test process, with its own clock.
 */
import { expect } from 'chai'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { Account } from '#core/frontend/fair/account.js'
import { RequestTurns } from '#core/frontend/fair/request-turns.js'
import { busyTurnMs, ThreadGate, turnMs } from '#core/frontend/fair/thread-gate.js'
import type { Exchange } from '#core/frontend/http/exchange.js'
import { eventLoop } from '#src/broker/gateway/event-loop.js'
import { SessionInbox } from '#src/broker/gateway/session-inbox.js'
import { FakeThread } from '../../../support/fake-thread.js'

describe("a thread's gate", () => {
  let thread: FakeThread
  let quiet: Account
  let noisy: Account

  beforeEach(() => {
    thread = new FakeThread()
    quiet = new Account('quiet')
    noisy = new Account('noisy')
  })

  function flood(account: Account, stepMs: number, lane = {}): void {
    const step = (): void => {
      thread.nowMs += stepMs
      flood(account, stepMs, lane)
    }
    thread.turns.wait(account, 'frame', step, lane)
  }

  it('ends a turn on time, and begins the next with the quiet account', () => {
    for (let count = 0; count < 100; count++) flood(noisy, 0.25)
    thread.runTurns(9)
    expect(thread.nowMs).to.equal(10 * turnMs)
    let servedMs = 0
    thread.turns.wait(quiet, 'frame', () => (servedMs = thread.nowMs))
    thread.runTurns()
    expect(servedMs).to.equal(10 * turnMs)
  })

  it("shortens a busy account's turns while another principal is there, who passes at once", () => {
    flood(noisy, 0.25)
    thread.runTurns(100)
    thread.turns.enter(quiet, 'frame')
    const startMs = thread.nowMs
    thread.runTurns(10)
    expect(thread.nowMs - startMs).to.equal(10 * busyTurnMs)
    expect(thread.turns.tryEnter(quiet, 'frame')).to.equal(true)
  })

  it('gives 1 connection with short steps as much time as 100 with long ones, and counts those', () => {
    flood(quiet, 0.5)
    for (let count = 0; count < 100; count++) flood(noisy, 10)
    thread.runTurns(4000)
    expect(quiet.meter.timeMs).to.be.closeTo(noisy.meter.timeMs, noisy.meter.timeMs / 100)
    expect(thread.longSteps).to.have.length(noisy.meter.timeMs / 10)
  })

  it('charges a step for the promises that it resolves', async () => {
    const turns = new ThreadGate({ ...eventLoop, nowMs: () => thread.nowMs })
    const work = async (account: Account, count: number): Promise<void> => {
      await turns.next(account, 'request')
      for (let left = count; left > 0; left--) await Promise.resolve(thread.nowMs++)
    }
    await Promise.all([work(noisy, 20), work(quiet, 3)])
    turns.leave()
    expect([noisy.meter.timeMs, quiet.meter.timeMs]).to.deep.equal([20, 3])
  })

  it("finishes interrupted work before its account's newer work, but not before another's", async () => {
    const turns = new ThreadGate({ ...eventLoop, nowMs: () => thread.nowMs })
    let order = ''
    const work = async (account: Account, name: string): Promise<void> => {
      await turns.next(account, 'records')
      for (let left = 3; left > 0; left--) {
        order += name
        thread.nowMs += turnMs
        if (left > 1) await turns.turn(account, 'records')
      }
    }
    await Promise.all([work(noisy, 'a'), work(noisy, 'b'), work(quiet, 'q')])
    expect(order.replaceAll('q', '')).to.equal('aaabbb')
    expect(order.slice(0, 2)).to.equal('aq')
  })

  /** A frame's first byte names it. It is a Produce if its second byte is 1. */
  function openInbox() {
    const events: unknown[] = []
    const owner = {
      account: noisy,
      isAuthenticated: true,
      isClosed: false,
      isRejected: false,
      takeFrame: (bytes: Uint8Array) => events.push(bytes[0]) && bytes.length,
      leadingProduceBytes: (bytes: Uint8Array) => bytes[1]! * bytes.length,
      fail: () => events.push('failed'),
      onClose: () => events.push('closed'),
    }
    const socket = { pause: () => events.push('paused'), resume: () => events.push('resumed') }
    const inbox = new SessionInbox(owner, socket, { turns: thread.turns, config: { maxFrameBytes: 1 << 20 } })
    const buffer = new Uint8Array(20_000)
    const receive = (...head: number[]): void => {
      buffer.set(head)
      inbox.receive(buffer, true)
    }
    thread.turns.reserve(turnMs)
    return { inbox, events, receive }
  }

  it('pauses a socket whose frames pile up, and takes them in order', () => {
    const { events, receive } = openInbox()
    for (const name of [1, 2, 3]) receive(name)
    thread.runTurns()
    expect(events).to.deep.equal(['paused', 1, 2, 3, 'resumed'])
  })

  it('passes one large batch out of turn, and then pauses its socket', () => {
    const { events, receive } = openInbox()
    for (const name of [1, 2]) receive(name, 1)
    expect(events).to.deep.equal([1, 'paused'])
    thread.runTurns()
    expect(events).to.deep.equal([1, 'paused', 2, 'resumed'])
  })

  it('takes the frames of a client that has left, before it closes the session', () => {
    const { inbox, events, receive } = openInbox()
    receive(1)
    inbox.hasPeerLeft = true
    expect(inbox.outlivesPeer).to.equal(true)
    thread.runTurns()
    expect(events).to.deep.equal([1, 'closed'])
  })

  it('closes a connection that floods it without a token, and serves the others first', () => {
    const requests = new RequestTurns(thread.turns)
    const events: string[] = []
    const [flooder, other] = ['flooder', 'other'].map(
      (name) => ({ connection: { cutOff: () => void events.push(`cut ${name}`) } }) as Exchange,
    )
    thread.turns.reserve(turnMs)
    for (let count = 0; count <= fixedLimits.httpWaitingRequests; count++)
      requests.runUnadmitted(flooder!, noisy, () => events.push('flooder'))
    requests.runUnadmitted(other!, noisy, () => events.push('other'))
    thread.runTurns()
    expect(events.slice(0, 3)).to.deep.equal(['cut flooder', 'flooder', 'other'])
  })

  it('closes a connection whose cancelled requests pile up', () => {
    const requests = new RequestTurns(thread.turns)
    let cutCount = 0
    const exchange = { connection: { cutOff: () => void cutCount++ } } as Exchange
    thread.turns.reserve(turnMs)
    for (let count = 0; count <= fixedLimits.httpWaitingRequests; count++)
      requests.run(exchange, noisy, () => undefined)
    expect(cutCount).to.equal(1)
  })
})
