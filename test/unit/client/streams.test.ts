/**
 * The parts of the stream client that need no broker: tickets, events, and the way through the shared worker.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { Attempts } from '#src/client/streams/attempts.js'
import type { Carrier } from '#src/client/streams/carriers/carrier.js'
import { SharedCarrier, type WorkerListener } from '#src/client/streams/carriers/shared-carrier.js'
import { TabAdapter } from '#src/client/streams/carriers/tab-adapter.js'
import { Credentials } from '#src/client/streams/credentials.js'
import { EventParser } from '#src/client/streams/event-parser.js'
import { until } from '../../support/cluster-fixture.js'
import { failureOf } from '../../support/stream-client-tools.js'

describe('the stream client', () => {
  const { signal } = new AbortController()

  it('fetches the next ticket ahead of time, and uses the current one while that fails', async () => {
    let nowMs = 0
    let calls = 0
    const credentials = new Credentials(async () => (++calls === 2 ? Promise.reject(new Error()) : `t${calls}`), signal)
    const seen: unknown[] = []
    performance.now = () => nowMs
    try {
      credentials.accepted((await Promise.all([credentials.get(), credentials.get()]))[0], 100)
      for (nowMs of [70_000, 80_000, 81_000, 95_000, 96_000]) {
        seen.push(`${await credentials.get()} ${calls}`)
        await new Promise(setImmediate)
      }
    } finally {
      Reflect.deleteProperty(performance, 'now')
    }
    expect(seen).to.deep.equal(['t1 1', 't1 2', 't1 2', 't1 3', 't3 3'])
  })

  it("suggests TLS when a browser's request without it fails", async () => {
    const platform = { prepare() {}, causeOf: ({ message }) => ({ name: 'NETWORK_EXCEPTION', what: message }) }
    const carrier = { send: () => Promise.reject(new TypeError('Failed to fetch')) }
    const parts = { platform, carrier, closed: signal, watch: { add() {} }, credentials: { get: async () => 't' } }
    const messageAt = (current: string) =>
      new Attempts({ ...parts, brokers: { current, failed() {}, othersThan: () => [] } } as any)
        .complete({ method: 'GET' }, 0)
        .catch(({ message }) => message)
    expect(await messageAt('http://localhost:9411')).to.match(/Failed to fetch; .* TLS, write wss:/)
    expect(await messageAt('https://localhost:9411')).to.match(/Failed to fetch$/)
  })

  it('parses events that are split anywhere, and holds back an unfinished one', () => {
    const bytes = Buffer.from(':\n\nevent: data\ndata:ü\ndata:  b\nid: 1\n\nevent: control\ndata:{}\n')
    for (let at = 0; at < bytes.length; at++) {
      const parser = new EventParser()
      const events = [...parser.take(bytes.subarray(0, at)), ...parser.take(bytes.subarray(at))]
      expect(events).to.deep.equal([{ name: 'data', data: 'ü\n b' }])
    }
  })

  it('frees the request of a tab that stops reading, and goes on alone when the worker fails', async () => {
    const signals: AbortSignal[] = []
    const direct: Carrier = {
      send: async (_, ending) => {
        signals.push(ending)
        return { status: 200, headers: {}, transport: 'websocket', read: async () => new Uint8Array(1) }
      },
      close: () => {},
    }
    let worker!: WorkerListener
    const shared = new SharedCarrier((listener) => {
      worker = listener
      const tab = new TabAdapter(direct, (reply) => listener.replied(reply), 1)
      return { post: (message) => void tab.take(message), close: () => {} }
    }, direct)
    const request = { server: '', method: 'GET', target: '', headers: {}, token: undefined }
    const answer = await shared.send(request, signal)
    await until('the request is freed', () => signals[0]!.aborted)
    expect(await failureOf(answer.read())).to.equal('Error')
    worker.failed()
    expect([answer.transport, (await shared.send(request, signal)).transport]).to.deep.equal([
      'shared-websocket',
      'websocket',
    ])
  })
})
