/**
 * Closing from a handler or with a time limit, and queue objects that are many or old.
 * Runs on: the test process with a broker in it.
 */
import { once } from 'node:events'
import { expect } from 'chai'
import { bytes, connect } from '#src/client/index.js'
import { errorOf, QueueFixture, quiet, untilCounts } from '../support/queue-fixture.js'
import { until } from '../support/until.js'
import { warningsOf } from '../support/warnings.js'

describe("a queue's workers and objects", () => {
  const fixture = new QueueFixture()
  before(() => fixture.start())
  after(() => fixture.stop())

  async function queueWith(...values: unknown[]) {
    const queue = fixture.newQueue()
    await Promise.all(values.map((value) => queue.add(value)))
    return queue
  }

  for (const what of ['queue', 'client'] as const) {
    it(`lets handlers await ${what}.close(), which waits for their neighbours`, async () => {
      const watched = await queueWith('closer', 'closer', 'neighbour')
      const client = await connect(fixture.server)
      const queue = client.queue(watched.name)
      const [all, neighbour] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
      const events: string[] = []
      let startedCount = 0
      const working = queue.work({ ...quiet, concurrency: 3 }, async ({ value }) => {
        if (++startedCount === 3) all.resolve()
        await all.promise
        await (value === 'closer' ? { queue, client }[what].close() : neighbour.promise)
        events.push(value as string)
      })
      await all.promise
      await watched.add('too late')
      neighbour.resolve()
      await working
      expect(events).to.deep.equal(['neighbour', 'closer', 'closer'])
      expect(await watched.describe()).to.include({ done: 3, waiting: 1, running: 0, workers: 0 })
      await client.close()
    })

    it(`gives jobs back without an attempt at the time limit of ${what}.close()`, async () => {
      const watched = await queueWith('throws', 'returns', 'ignores')
      const client = await connect(fixture.server)
      const queue = client.queue(watched.name)
      const signals: AbortSignal[] = []
      const working = queue.work({ ...quiet, concurrency: 3, retry: false }, async ({ value }, { signal }) => {
        signals.push(signal)
        await (value === 'ignores' ? new Promise(() => {}) : once(signal, 'abort'))
        if (value === 'throws') throw signal.reason
      })
      await until(() => signals.length === 3)
      const warnings = await warningsOf(() => Promise.all([{ queue, client }[what].close({ timeoutMs: 0 }), working]))
      expect(warnings.join()).to.contain('go back: 3')
      expect(signals.map(({ reason }) => reason.name)).to.deep.equal(Array(3).fill('SHUTTING_DOWN'))
      expect((await fixture.take(watched, { maxJobs: 3 })).map(({ attempt }) => attempt)).to.deep.equal([1, 1, 1])
      await client.close()
    })
  }

  it('resolves a close that its handler does not await when the job is stored', async () => {
    const watched = await queueWith(1)
    const client = await connect(fixture.server)
    const closed = Promise.withResolvers<string>()
    await client.queue(watched.name).work(quiet, async () => {
      void client.close().then(() => closed.resolve(client.connection.state))
      await new Promise(setImmediate)
    })
    expect(await closed.promise).to.equal('closed')
  })

  it('leaves all of the client to a job while it closes', async () => {
    const watched = await queueWith(1)
    const client = await connect(fixture.server)
    const [started, closing] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
    const read: string[] = []
    const working = client.queue(watched.name).work(quiet, async () => {
      const consumer = client.consumer({ topic: watched.name })
      started.resolve()
      await closing.promise
      await client.queue(watched.name).add(2)
      for await (const record of consumer.records()) if (read.push(record.text()!) === 2) break
    })
    await started.promise
    const closed = client.close()
    closing.resolve()
    await Promise.all([closed, working])
    expect(read).to.deep.equal(['1', '2'])
    expect(await watched.describe()).to.include({ done: 1, waiting: 1 })
  })

  it('starts no job of a take once it is stopped', async () => {
    const queue = await queueWith(1, 2, 3)
    const ending = new AbortController()
    await queue.work({ ...quiet, concurrency: 3, signal: ending.signal }, () => ending.abort())
    expect((await fixture.take(queue, { maxJobs: 3 })).map(({ attempt }) => attempt)).to.deep.equal([1, 1])
  })

  it('logs or counts the failure of every job that becomes a dead letter', async () => {
    const queue = await queueWith(...Array(13).keys())
    const warnings = await warningsOf(async () => {
      const working = queue.work({ endOnSignal: false, retry: false }, () => Promise.reject(new Error('no')))
      await untilCounts(queue, { dead: 13 })
      await Promise.all([queue.close(), working])
    })
    expect(warnings.filter((text) => /attempt 1 of job 0:\d+ failed: Error: no/.test(text))).to.have.lengthOf(10)
    expect(warnings.at(-1)).to.contain(': 3 more failed')
  })

  it('survives an onError that throws, and has no warning for many workers with one signal', async () => {
    const queue = await queueWith('bad', 'good')
    const ending = new AbortController()
    const emitted: unknown[] = []
    const onWarning = (warning: unknown) => emitted.push(warning)
    const onError: any = () => Promise.reject(new Error('the logger is down'))
    process.on('warning', onWarning)
    const warnings = await warningsOf(async () => {
      const working = Array.from({ length: 12 }, () =>
        queue.work({ ...quiet, retry: false, onError, signal: ending.signal }, ({ value }) => {
          if (value === 'bad') throw new Error(value)
        }),
      )
      await untilCounts(queue, { done: 1, dead: 1 })
      ending.abort()
      await Promise.all(working)
    })
    process.off('warning', onWarning)
    expect(warnings.join()).to.contain('onError has failed: Error: the logger is down')
    expect(emitted).to.deep.equal([])
  })

  for (const way of ['run', 'transform'] as const) {
    async function member(topic: string, handler: (client: any, attempt: any) => unknown) {
      const client = await connect(fixture.server)
      const consumer = client.consumer({ topic, group: `${topic}-group` })
      const options = { endOnSignal: false, deadLetters: `${topic}-letters` }
      const each = (_: unknown, attempt: unknown) => handler(client, attempt)
      const running =
        way === 'run'
          ? consumer.run({ ...options, retry: false, eachRecord: each })
          : client.producer({ transactionalId: topic }).transform(consumer, each, options)
      return { client, running }
    }
    const unread = async (topic: string) => {
      const consumer = fixture.client.consumer({ topic, group: `${topic}-group`, untilEnd: true })
      return (await Array.fromAsync(consumer.records(), (record) => record.text())).length
    }

    it(`lets the handler of a group's ${way} await client.close()`, async () => {
      const { name } = await queueWith(1, 2)
      await (await member(name, (client) => client.close())).running
      expect(await unread(name)).to.equal(1)
    })

    it(`neither finishes nor fails the record that a time limit takes from a group's ${way}`, async () => {
      const { name } = await queueWith(1)
      const [started, cancelled] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
      const { client, running } = await member(name, async (_, { signal }) => {
        started.resolve()
        await (way === 'run' ? once(signal, 'abort') : cancelled.promise)
        throw new Error('cancelled')
      })
      await started.promise
      const closed = client.close({ timeoutMs: 0 })
      cancelled.resolve()
      await Promise.all([closed, running])
      expect(await unread(name)).to.equal(1)
      const letters = fixture.client.consumer({ topic: `${name}-letters`, untilEnd: true })
      expect(await Array.fromAsync(letters.records())).to.deep.equal([])
    })
  }

  it('shares two producers among all queue objects, and keeps the order of their jobs', async () => {
    const { name } = fixture.newQueue()
    const client = await connect(fixture.server)
    const added = await Promise.all(Array.from({ length: 500 }, (_, index) => client.queue(name).add(index)))
    await client.queue(name).add('later', { delay: '1h' })
    expect(added.map(({ offset }) => offset)).to.deep.equal(added.map((_, index) => index))
    expect([client.producers.size, client.closers.size]).to.deep.equal([2, 0])
    await client.close()
  })

  it('stores what a job was when it was added, and takes a delay below zero as now', async () => {
    const queue = fixture.newQueue({ value: bytes })
    const [value, options] = [Buffer.alloc(1), { delay: -5, headers: { n: '' } }]
    const adding = ['1', '2'].map((text) => (value.write(text), (options.headers.n = text), queue.add(value, options)))
    options.delay = 3_600_000
    await Promise.all(adding)
    const seen: string[] = []
    const working = queue.work(quiet, ({ record }) => seen.push(`${record.text()}${record.header('n')}`))
    await untilCounts(queue, { done: 2 })
    await Promise.all([queue.close(), working])
    expect(seen).to.deep.equal(['11', '22'])
  })

  it('refuses a delay that a topic created again would ignore, and creates a deleted topic again', async () => {
    const queue = await queueWith(1)
    await queue.add(2, { delay: '1h' })
    const operator = await connect(fixture.server)
    await operator.admin().deleteTopic(queue.name)
    await operator.admin().createTopic({ name: queue.name })
    expect((await errorOf(queue.add(3, { delay: '30m' }))).message).to.contain('takes no delayed jobs')
    expect(await queue.add(4)).to.include({ offset: 0 })
    await operator.admin().deleteTopic(queue.name)
    expect(await queue.add(5, { delay: '30m' })).to.include({ offset: 0 })
    await untilCounts(queue, { delayed: 1, waiting: 0 })
    await operator.close()
  })

  it("works on after its topic was deleted, and doesn't finish the new job at the same offset", async () => {
    const queue = await queueWith('old')
    const [old, seen] = [Promise.withResolvers<void>(), [] as string[]]
    const working = queue.work(quiet, ({ value }) => (seen.push(value), value === 'old' && old.promise))
    await until(() => seen.length === 1)
    await fixture.client.admin().deleteTopic(queue.name)
    await queue.add('new')
    const [held] = await fixture.take(queue)
    await warningsOf(async () => {
      old.resolve()
      await queue.add('next')
      await until(() => seen.includes('next'))
    })
    expect(await fixture.settle(queue, [held])).to.deep.equal([])
    await fixture.client.admin().deleteTopic(queue.name)
    await until(async () => (await fixture.client.admin().listTopics()).some(({ name }) => name === queue.name))
    await Promise.all([queue.close(), working])
  })

  it('obeys the signal of an add while the broker is away, and stores nothing', async () => {
    const queue = fixture.newQueue()
    const ending = new AbortController()
    await fixture.broker.close()
    const failed = errorOf(queue.add('never', { signal: ending.signal }))
    setImmediate(() => ending.abort(new Error('enough')))
    expect((await failed).message).to.equal('enough')
    await fixture.restart()
    expect(await queue.add('first')).to.include({ offset: 0 })
  })
})
