/**
 * Heartbeats of a program whose thread is blocked: they come from a thread of their own, over a connection of its own.
 * Runs on: the test process, with the broker in another thread.
 */
import { expect } from 'chai'
import { once } from 'node:events'
import { Worker } from 'node:worker_threads'
import { connect } from '#src/client/index.js'
import { Authority } from '../../support/certificates.js'

const limitMs = 20_000

describe('heartbeats', function () {
  this.timeout(2 * limitMs)
  let thread: Worker
  const beats = new Int32Array(new SharedArrayBuffer(4))

  /** Returns its address. */
  async function startBroker(options: object = {}): Promise<string> {
    thread = new Worker(new URL('../../support/broker-thread.js', import.meta.url), {
      workerData: { ...options, beats },
    })
    const [address] = (await once(thread, 'message')) as [string]
    return address
  }

  afterEach(async () => {
    thread.postMessage('end')
    await once(thread, 'exit')
  })

  /** Blocks this thread until the broker has counted so many more. */
  function blockUntilMore(count: number): void {
    const endMs = performance.now() + limitMs
    const wanted = Atomics.load(beats, 0) + count
    for (let seen = Atomics.load(beats, 0); seen < wanted; seen = Atomics.load(beats, 0)) {
      if (performance.now() > endMs) throw new Error(`${seen} heartbeats came; expected ${wanted}`)
      Atomics.wait(beats, 0, seen, 1000)
    }
  }

  const options = { topic: 'orders', group: 'shop', sessionTimeoutMs: 1000 }

  it('come while the program computes', async () => {
    const client = await connect(await startBroker())
    const consumer = client.consumer(options)
    await client.producer().send({ topic: 'orders', value: 'x' })
    await consumer.run({
      retry: false,
      onError: () => 'stop',
      eachRecord: () => {
        blockUntilMore(5)
        void consumer.close()
      },
    })
    await client.close()
  })

  it('say that the program makes no progress, so that one that hangs loses its partitions', async () => {
    const client = await connect(await startBroker())
    let lostCount = 0
    const onLost = (partitions: readonly unknown[]) => void (lostCount += partitions.length)
    const consumer = client.consumer({ ...options, progressTimeoutMs: 1000, onLost, onWarning: () => {} })
    await client.producer().send({ topic: 'orders', value: 'x' })
    let isFirst = true
    const running = consumer.run({
      eachRecord: () => {
        // One comes every 333 ms.
        if (isFirst) blockUntilMore(6)
        isFirst = false
      },
    })
    while (lostCount === 0) await new Promise((resolve) => setTimeout(resolve, 5))
    expect(lostCount).to.equal(2)
    await consumer.close()
    await running
    await client.close()
  })

  it('come over TLS, with the token of the client', async () => {
    const authority = await Authority.make()
    const address = await startBroker({ tls: await authority.issue(), token: 'secret' })
    const client = await connect({ server: address, tls: { ca: authority.cert }, token: () => 'secret' })
    const consumer = client.consumer({ ...options, sessionTimeoutMs: 3000 })
    while (consumer.assigned().length < 2) await new Promise((resolve) => setTimeout(resolve, 5))
    // Without blocking this thread: after that, Node.js 22 and 24 sometimes never end a process whose threads use TLS.
    const wanted = Atomics.load(beats, 0) + 5
    while (Atomics.load(beats, 0) < wanted) await new Promise((resolve) => setTimeout(resolve, 5))
    expect(consumer.assigned()).to.have.length(2)
    await client.close()
  })
})
