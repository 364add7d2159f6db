/**
 * A flow's state on a real broker: restoring it, undoing it, reading it by key, and refusing what would spoil it.
 * Runs on: the test process, with a broker in it; Chromium.
 */
import { expect } from 'chai'
import { setTimeout as delay } from 'node:timers/promises'
import { flow, type FlowOptions } from '#src/client/flow/index.js'
import { nullable, string } from '#src/client/index.js'
import { Transactions } from '#src/client/transactions/transactions.js'
import { launchChromium, TestSite } from '../browser/chromium.js'
import { until } from '../support/until.js'
import { failureOf, OneBroker } from './one-broker.js'

describe("a flow's state", () => {
  const at = new OneBroker()

  function sums(options?: FlowOptions, see = (value: number) => value) {
    const app = flow(at.client, 'app', options)
    app
      .from<number>('in')
      .aggregate('sum', 0, (sum, value) => sum + see(value))
      .to('out')
    return app
  }

  async function addUp(...values: unknown[]): Promise<void> {
    await at.send(
      'in',
      values.map((value) => ['a', value]),
    )
    await sums().run(at.toEnd)
  }

  it('continues after a restart, beside empty partitions and at a final marker', async () => {
    await at.create({ in: 4, out: 1 })
    await addUp()
    await addUp(1, 2)
    await addUp(4)
    expect(await at.values('out')).to.eql([1, 3, 7])
    expect(at.warnings).to.eql([])
  })

  for (const [fate, arrivalMs] of Object.entries({ 'has arrived': 0, 'arrives late': 1000, 'is lost': undefined })) {
    it(`stays exact after an unanswered commit that ${fate}`, async () => {
      await at.create({ in: 1, out: 1 })
      await addUp(1)
      await at.send('in', [['a', 2]])
      const original = Object.getOwnPropertyDescriptor(Transactions.prototype, 'finish')!
      let seenCount = 0
      let arrival: Promise<unknown> | null | undefined
      Transactions.prototype['finish'] = async function (commit, timeoutMs) {
        const send = () => original.value.call(this, commit, timeoutMs)
        if (!commit || seenCount === 0 || arrival !== undefined) return send()
        arrival = arrivalMs === undefined ? null : delay(arrivalMs).then(send)
        if (arrivalMs === 0) await arrival
        throw new Error('no answer')
      }
      try {
        await sums({}, (value) => ++seenCount && value).run({ ...at.toEnd, sessionTimeoutMs: 6000 })
        await arrival
      } finally {
        Object.defineProperty(Transactions.prototype, 'finish', original)
      }
      await addUp(4)
      expect(at.warnings.join()).to.include('loads its state again')
      expect(seenCount).to.equal(arrivalMs === undefined ? 2 : 1)
      expect(await at.values('out')).to.eql([1, 3, 7])
    })
  }

  it("refuses a codec that wasn't awaited, which would make every record a dead letter", () => {
    const codec = Promise.resolve(string)
    const app = flow(at.client, 'app', { deadLetters: 'dead' })
    for (const codecs of [{ key: codec }, { value: codec }]) {
      expect(() => app.from({ name: 'in', ...codecs })).to.throw('the codec is a promise')
      expect(() => at.client.topic('in', codecs)).to.throw('the codec is a promise')
    }
    expect(() => nullable(codec)).to.throw('the codec is a promise')
  })

  it("warns once while it can't see that a topic is quiet, and closes the window afterwards", async () => {
    await at.create({ in: 1, out: 1 })
    await at.send('in', [['a', 1]])
    const admin = at.client.admin()
    const listOffsets = admin.listOffsets.bind(admin)
    let askedCount = 0
    admin.listOffsets = (...args) => (++askedCount <= 3 ? Promise.reject(new Error('no leader')) : listOffsets(...args))
    at.client.admin = () => admin
    const app = flow(at.client, 'app', { idle: 100 })
    app.from('in').window({ size: 100, grace: 0 }).count('count').to('out')
    void app.run(at.live)
    await until(async () => askedCount > 3 && (await at.values('out')).length > 0)
    await app.close()
    expect(at.warnings).to.have.length(1)
    expect(at.warnings[0]).to.match(/can't see whether in is quiet.*no leader/)
  })

  it('is restored from behind an open transaction', async () => {
    await at.create({ in: 1, out: 1 })
    await at.send('in', [['a', 1]])
    const first = sums()
    void first.run(at.live)
    await until(() => first.counts.records === 1)
    const end = await at.leaveOpen({ topic: 'app.sum', key: 'a', value: '1000' })
    await at.send('in', [['a', 2]])
    await until(() => first.counts.records === 2)
    await first.close()
    expect(await at.values('app.sum'), 'what untilEnd sees').to.eql([1])
    const second = addUp(4)
    await until(() => at.warnings.some((text) => text.includes('is loading its state: app.sum-0')))
    await end('abort')
    await second
    expect(await at.values('out')).to.eql([1, 3, 7])
  })

  it('is restored across the gaps of compaction, and skips aborted input', async () => {
    await at.create({ in: 1, out: 1 })
    await addUp(1)
    await at.client.admin().alterTopicConfig('app.sum', {
      'segment.ms': 1,
      'min.cleanable.dirty.ratio': 0,
      'max.compaction.lag.ms': 1,
      'delete.retention.ms': 0,
    })
    for (const value of [2, 4]) await addUp(value)
    await until(async () => (await at.values('app.sum')).length < 3)
    await (await at.leaveOpen({ topic: 'in', key: 'a', value: '1000' }))('abort')
    await addUp()
    await addUp(8)
    expect(await at.values('out')).to.eql([1, 3, 7, 15])
  })

  it('is undone when its transaction is aborted', async () => {
    await at.create({ in: 1, out: 1 })
    await addUp(1)
    await at.send(
      'in',
      Array.from({ length: 5000 }, () => ['a', 1]),
    )
    let calls = 0
    const app = sums({}, (value) => {
      if (++calls === 1500) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1100)
      return value
    })
    await app.run({ ...at.toEnd, sessionTimeoutMs: 1000 })
    expect(calls).to.be.above(5000)
    expect(await at.values('out')).to.eql(Array.from({ length: 5001 }, (_, index) => index + 1))
    expect(app.counts.records).to.equal(5000)
  })

  it('is handed over once to a process that joins while a backlog is being worked on', async () => {
    await at.create({ in: 4, out: 1 })
    await at.send(
      'in',
      Array.from({ length: 200_000 }, (_, index) => [`k${index % 100}`, 1]),
    )
    const [first, second] = [sums(), sums()]
    const running = first.run(at.toEnd)
    await until(() => first.counts.records > 0)
    await Promise.all([running, second.run(at.toEnd)])
    expect(first.counts.records + second.counts.records).to.equal(200_000)
    expect([...new Map(await at.entries('app.sum')).values()]).to.eql(Array(100).fill(2000))
  })

  it('stops at a bad record, and passes it once it has dead letters', async () => {
    await at.create({ in: 1, out: 1 })
    await at.client.producer().sendBatch(['1', '{', '2'].map((value) => ({ topic: 'in', key: 'a', value })))
    expect((await failureOf(addUp())).message).to.contain('stopped at offset 1 of in-0: SyntaxError')
    expect(await at.values('out')).to.eql([1])
    await sums({ deadLetters: 'dead' }).run(at.toEnd)
    expect(await at.values('out')).to.eql([1, 3])
    expect((await at.client.consumer({ topic: 'dead' }).records().next()).value!.text()).to.equal('{')
    expect(at.warnings.join()).to.contain('record 1 of in-0 went to the dead letters')
  })

  it('passes an input whose dead letter would be too large, and names it there', async () => {
    await at.create({ in: 1, out: 1 })
    await at.client.producer({ compression: 'gzip' }).send({ topic: 'in', key: 'a', value: 'x'.repeat(17 << 20) })
    await at.send('in', [['a', 1]])
    await sums({ deadLetters: 'dead' }).run(at.toEnd)
    expect(await at.values('out')).to.eql([1])
    const { value: letter } = await at.client.consumer({ topic: 'dead' }).records().next()
    expect(letter!.value).to.equal(null)
    expect(letter!.headers.map(({ key }) => key)).to.include.members(['dead-letter-offset', 'dead-letter-omitted'])
  })

  it('refuses added partitions, and survives them as the remedy says', async () => {
    await at.create({ in: 2, out: 1 })
    await at.send('in', [['a', 1]])
    const first = sums()
    const failure = failureOf(first.run(at.live))
    await until(() => first.counts.records === 1)
    await at.client.admin().addPartitions('in', { partitions: 3 })
    expect((await failure).message).to.equal('the state in app.sum has 2 partitions, but in has 3')
    await at.send('in', [['a', 2]])
    const app = flow(at.client, 'app')
    app
      .from<number>('in')
      .keyBy('same', (_, key) => key!, { partitions: 2 })
      .aggregate('sum', 0, (a, b) => a + b)
      .to('out')
    await app.run(at.toEnd)
    expect(await at.values('out')).to.eql([1, 3])
    expect(await at.values('app.same'), 'processed records are deleted').to.eql([])
  })

  it("refuses a missing topic, another's topic, unequal partitions, and state without offsets", async () => {
    await at.create({ in: 1, two: 2, 'app.sum': 1 })
    expect((await failureOf(addUp(1))).message).to.contain('out')
    await at.create({ out: 1 })
    expect((await failureOf(addUp())).message).to.contain('exists with cleanup.policy=delete')
    await at.client.admin().deleteTopic('app.sum')
    await addUp()
    await at.client.admin().deleteGroup('app')
    for (let run = 0; run < 2; run++) expect((await failureOf(addUp())).message).to.contain('has no offsets')
    const app = flow(at.client, 'joined')
    app.from('in').join(app.table('two'), () => 1)
    expect((await failureOf(app.run())).message).to.contain('in has 1, two has 2')
  })

  it('refuses another size for a window that keeps its name', async () => {
    await at.create({ in: 1 })
    await at.send('in', [['a', 1]])
    const run = (size: string) => {
      const app = flow(at.client, 'app')
      app.from('in').window({ size }).count('busy')
      return app.run(at.toEnd)
    }
    await run('1m')
    expect((await failureOf(run('5m'))).message).to.contain('"busy" has changed')
    await run('60s')
  })

  it('handles more partitions than one transaction takes', async () => {
    await at.create({ in: 250, out: 1 })
    await at.send(
      'in',
      Array.from({ length: 3000 }, (_, index) => [`k${index % 1000}`, 1]),
    )
    await addUp()
    expect([...new Map(await at.entries('out')).values()]).to.eql(Array(1000).fill(3))
  })

  it('can be read by key, over HTTP and live in a page', async () => {
    await at.create({ in: 3, out: 1 })
    await addUp(5)
    expect(await (await fetch(`http://127.0.0.1:${at.broker.port}/v1/topics/app.sum/keys/a`)).json()).to.equal(5)
    const [site, browser] = await Promise.all([TestSite.start(), launchChromium()])
    try {
      const { page } = await site.open(await browser.newContext())
      await page.evaluate(`streambus.connect('${at.broker.url}').then(async (client) => {
        globalThis.sums = await client.topic('app.sum').liveMap()
      })`)
      expect(await page.evaluate('[...sums]')).to.eql([['a', 5]])
      await addUp(2)
      await page.waitForFunction("sums.get('a') === 7")
    } finally {
      await Promise.all([browser.close(), site.stop()])
    }
  })
})
