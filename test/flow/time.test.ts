/**
 * A flow's time on a real broker: quiet topics, replays, restarts, and the order of joined topics.
 * Runs on: the test process, with a broker in it.
 */
import { expect } from 'chai'
import { flow, type FlowOptions } from '#src/client/flow/index.js'
import { until } from '../support/until.js'
import { failureOf, OneBroker } from './one-broker.js'

describe("a flow's time", () => {
  const at = new OneBroker()

  function counting(idle: FlowOptions['idle'], how: 'keyBy' | 'direct') {
    const app = flow(at.client, 'app', { idle })
    const stream = how === 'keyBy' ? app.from('in').keyBy('all', () => 'all') : app.from('in')
    stream
      .window({ size: 100, grace: 0 })
      .count('n')
      .map(({ value }) => value)
      .to('out')
    return app
  }

  for (const how of ['direct', 'keyBy'] as const) {
    it(`closes the last window of a quiet topic with empty partitions: ${how}`, async () => {
      await at.create({ in: 3, out: 1 })
      await at.send('in', [['a', 1]])
      const running = counting(200, how).run(at.live)
      await until(async () => (await at.values('out')).join() === '1')
      await at.client.close()
      await running
      expect(at.warnings).to.eql([])
    })

    it(`counts an import that follows an earlier run, also in a partition that was empty: ${how}`, async () => {
      await at.create({ in: 2, out: 1 })
      for (const partition of [0, 1, 0]) {
        const startMs = 1000 * (await at.values('out')).length
        await at.send(
          'in',
          [1, 2, 3].map((afterMs) => ['a', 1, startMs + afterMs, partition]),
        )
        await counting(undefined, how).run(at.toEnd)
      }
      expect(await at.values('out')).to.eql([3, 3, 3])
      expect(at.warnings).to.eql([])
    })

    it(`counts an import that follows a silence: ${how}`, async () => {
      await at.create({ in: 2, out: 1 })
      const running = counting(200, how).run(at.live)
      for (const [index, partition] of [0, 1, 0].entries()) {
        await at.send(
          'in',
          [1, 2, 3].map((afterMs) => ['a', 1, 1000 * index + afterMs, partition]),
        )
        await until(async () => (await at.values('out')).length > index || at.warnings.length > 0)
      }
      expect(await at.values('out')).to.eql([3, 3, 3])
      await at.client.close()
      await running
    })
  }

  it('keeps a record for good if a silence has closed its window', async () => {
    await at.create({ in: 1, out: 1 })
    for (const timeMs of [10, 20]) {
      await at.send('in', [['a', timeMs, timeMs]])
      await counting(undefined, 'direct').run(at.toEnd)
    }
    expect([await at.values('out'), await at.entries('app.n.late')]).to.eql([[1], [['a', 20]]])
    expect((await at.client.admin().describeTopic('app.n.late')).configs['retention.ms']).to.equal('-1')
  })

  it('loads a table first, past a deletion and a row from the future', async () => {
    await at.create({ in: 1, rows: 1, out: 1 })
    await at.send('in', [['b', 1, 5000]])
    await at.send('rows', [
      ['a', 0],
      ['later', Date.now() + 86_400_000],
    ])
    await at.client.producer().send({ topic: 'rows', key: 'a', value: null })
    await at.send('rows', [['b', 7]])
    const app = flow(at.client, 'app')
    app
      .from('in')
      .join(app.table<number>('rows', { time: (value) => value }), (_, row) => row)
      .to('out')
    await app.run(at.toEnd)
    expect(await at.values('out')).to.eql([7])
  })

  it('sets a record from the future aside, unless its output topic allows it', async () => {
    const tomorrowMs = Date.now() + 86_400_000
    await at.create({ in: 1, out: 1, counts: 1, plans: 1 })
    await at.client.admin().alterTopicConfig('plans', { 'message.timestamp.after.max.ms': 2 * 86_400_000 })
    await at.send(
      'in',
      [1, tomorrowMs, 2].map((value) => ['a', value]),
    )
    const run = async (name: string, deadLetters: string | undefined, define: (input: any) => void) => {
      const app = flow(at.client, name, { deadLetters })
      define(app.from<number>('in', { time: (value) => value }))
      await app.run(at.toEnd)
      return app.counts
    }
    const count = (input) =>
      input
        .window({ size: 100 })
        .count('n')
        .map(({ value }) => value)
        .to('counts')
    expect(await run('copy', 'dead', (input) => input.to('out'))).to.include({ deadLetters: 1 })
    expect(await run('plan', 'dead', (input) => input.to('plans'))).to.include({ deadLetters: 0 })
    expect(await run('count', 'dead', count)).to.include({ deadLetters: 1, late: 0 })
    expect(await run('wait', undefined, count)).to.include({ late: 0 })
    const outputs = await Promise.all(['out', 'plans', 'counts', 'dead'].map((topic) => at.values(topic)))
    expect(outputs).to.eql([
      [1, 2],
      [1, tomorrowMs, 2],
      [2, 2],
      [tomorrowMs, tomorrowMs],
    ])
    const { message } = await failureOf(run('stop', undefined, (input) => input.to('out')))
    expect(message).to.match(/offset 1 of in-0: .*further in the future than message.timestamp.after.max.ms of out/)
  })

  it("doesn't take a partition for quiet while an open transaction holds its records back", async () => {
    await at.create({ in: 2, out: 1 })
    const end = await at.leaveOpen({ topic: 'in', partition: 0, key: 'held', value: '1' })
    await at.send('in', [['free', 1, Date.now() + 500, 1]])
    void counting(100, 'direct').run(at.live)
    await until(async () => (await at.values('out')).length === 1)
    await end('commit')
    await until(async () => (await at.entries('out')).join() === 'free,1,held,1')
  })

  it('drops nothing in a replay where one partition races ahead', async () => {
    await at.create({ in: 2, out: 1 })
    await at.send(
      'in',
      Array.from({ length: 100 }, (_, index) => ['a', 1, index * 100, 0]),
    )
    await at.send(
      'in',
      Array.from({ length: 200_000 }, (_, index) => ['b', 1, Math.floor(index / 20), 1]),
    )
    await counting('30s', 'keyBy').run(at.toEnd)
    expect(await at.values('out')).to.eql(Array(100).fill(2001))
  })

  it('keeps a closed window closed, and an open one open, across a restart', async () => {
    await at.create({ in: 1, out: 1 })
    for (const times of [
      [10, 110],
      [20, 120, 200],
    ]) {
      await at.send(
        'in',
        times.map((timeMs) => ['a', 1, timeMs]),
      )
      await counting(false, 'direct').run(at.toEnd)
    }
    expect(await at.values('out')).to.eql([1, 2])
    expect(at.warnings).to.eql(['flow "app" got 1 record too late for a window or a join'])
  })

  it('takes no record for a window from the very millisecond at which it closes', async () => {
    await at.create({ in: 1, out: 1 })
    await at.send(
      'in',
      [10, 99, 20, 100, 30, 200].map((timeMs) => ['a', 1, timeMs]),
    )
    const app = counting(false, 'direct')
    await app.run(at.toEnd)
    expect(await at.values('out')).to.eql([3, 1])
    expect(app.counts).to.include({ late: 1 })
  })

  it("isn't moved past the clock by a timestamp in the future", async () => {
    await at.create({ in: 1, out: 1 })
    await at.send('in', [
      ['a', 1, Date.now() + 3_000_000],
      ['a', 1, Date.now() + 600_000],
    ])
    const app = counting(false, 'direct')
    await app.run(at.toEnd)
    expect(app.counts).to.include({ records: 2, late: 0 })
  })

  it('joins each record with the table as it was then, also if the table takes many deliveries', async () => {
    await at.create({ in: 1, prices: 1, out: 1 })
    const times = [5, 9000, 19_999]
    await at.send(
      'in',
      times.map((timeMs) => ['a', 1, timeMs]),
    )
    await at.send(
      'prices',
      Array.from({ length: 20_000 }, (_, index) => ['a', [index, 'x'.repeat(600)], index]),
    )
    const app = flow(at.client, 'app')
    app
      .from('in')
      .join(app.table<[number]>('prices'), (_, [price]) => price)
      .to('out')
    await app.run(at.toEnd)
    expect(await at.values('out')).to.eql(times)
  })

  it('delivers a delayed record after a restart, and not early', async () => {
    await at.create({ in: 1, out: 1 })
    const sentAtMs = Date.now()
    await at.send('in', [['a', 1, sentAtMs]])
    const [first, second] = [flow(at.client, 'app'), flow(at.client, 'app')]
    for (const app of [first, second])
      app
        .from('in')
        .delay('wait', '2s')
        .map(() => Date.now())
        .to('out')
    await first.run(at.toEnd)
    void second.run(at.live)
    expect(await until(async () => (await at.values('out'))[0])).to.be.at.least(sentAtMs + 2000)
  })
})
