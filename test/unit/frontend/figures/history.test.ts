/**
 * The last hour: samples, traffic by topic, events, and who sees what of them.
 * Runs on: the test process, which owns the clock.
 */
import { expect } from 'chai'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import type { AuditEntry } from '#core/frontend/auth/audit.js'
import { type BrokerEvent, eventOf } from '#core/frontend/figures/events.js'
import { History, hourMs, partOf, sampleIntervalMs, type Traffic } from '#core/frontend/figures/history.js'

const startMs = 1_700_000_000_000

class Clock {
  nowMs = startMs
  readonly history = new History(() => this.nowMs)

  /** Samples with this traffic, one after another. */
  pass(count: number, traffic: Traffic = []): void {
    for (let left = count; left > 0; left--) {
      this.nowMs += sampleIntervalMs
      this.history.add(partOf(this.nowMs, sampleIntervalMs, 1, 2), traffic)
    }
  }
}

function eventAt(timeMs: number, text: string): BrokerEvent {
  return { timeMs, kind: 'good', text, topic: '', principal: '' }
}

function entryOf(operation: string, details: Record<string, unknown>, resourceName = 'orders'): AuditEntry {
  const resource = resourceName === '' ? 'cluster' : 'topic'
  return { principal: 'mara', address: '::1', operation, resource, resourceName, outcome: 'done', details }
}

describe('the history', () => {
  it('keeps an hour, and returns what is newer than a time', () => {
    const clock = new Clock()
    clock.pass(200)
    expect(clock.history.samplesSince(0)).to.have.length(180)
    expect(clock.history.samplesSince(clock.nowMs - 2 * sampleIntervalMs)).to.have.length(2)
    expect(clock.history.samplesSince(clock.nowMs)).to.deep.equal([])
    // The broker slept.
    clock.nowMs += hourMs / 2
    expect(clock.history.samplesSince(0)).to.have.length(90)
  })

  it('has the traffic of each topic in the slots of the samples, and forgets quiet topics after an hour', () => {
    const clock = new Clock()
    clock.pass(1, [['orders', 400, 100]])
    clock.pass(2)
    clock.pass(1, [['orders', 20, 0]])
    const { timesMs, writtenPerS, readPerS } = clock.history.topicSince('orders', 0)
    expect(timesMs).to.deep.equal(clock.history.samplesSince(0).map(({ timeMs }) => timeMs))
    expect(writtenPerS).to.deep.equal([20, 0, 0, 1])
    expect(readPerS).to.deep.equal([5, 0, 0, 0])
    clock.pass(179)
    expect(Array.from(clock.history.topics)).to.deep.equal(['orders'])
    clock.pass(1)
    expect(Array.from(clock.history.topics)).to.deep.equal([])
  })

  it('draws the hour in any number of points', () => {
    const clock = new Clock()
    clock.pass(3, [['orders', 60, 0]])
    clock.pass(3, [['orders', 120, 0]])
    const points = clock.history.points(60)('orders')
    expect(points).to.have.length(60)
    expect(points.slice(-3)).to.deep.equal([0, 3, 6])
    expect(clock.history.points(180)('orders').slice(-7)).to.deep.equal([0, 3, 3, 3, 6, 6, 6])
    expect(clock.history.points(60)('quiet')).to.deep.equal([])
  })

  it('shows the sums of some topics to those who may not see the others', () => {
    const clock = new Clock()
    clock.pass(1, [
      ['orders.eu', 20, 40],
      ['orders.us', 20, 0],
      ['payments', 2000, 2000],
    ])
    const [part] = clock.history.partsSince(0, (topic) => topic.startsWith('orders.'))
    expect(part).to.include({ writtenPerS: 2, readPerS: 2, connections: 0, residentBytes: -1 })
  })

  it('remembers the busiest topics when there are too many', () => {
    const clock = new Clock()
    const count = fixedLimits.historyTopics
    clock.pass(
      1,
      Array.from({ length: count + 10 }, (_, index) => [`t${index}`, index + 1, 0] as const),
    )
    const topics = new Set(clock.history.topics)
    expect(topics.size).to.equal(count)
    expect([topics.has('t0'), topics.has('t9'), topics.has('t10')]).to.deep.equal([false, false, true])
    clock.pass(1, [['new', 1, 0]])
    expect(Array.from(clock.history.topics)).to.include('new').and.have.length(count)
  })

  it('counts the events of somebody who changes very much, instead of keeping each', () => {
    const clock = new Clock()
    for (let index = 0; index < 500; index++)
      clock.history.audited(entryOf('CreateTopic', { partitions: 1 }, `t${index}`))
    expect(clock.history.eventsSince(0)).to.have.length(20)
    clock.pass(1)
    const events = clock.history.eventsSince(0)
    expect(events).to.have.length(21)
    expect(events[20]).to.include({ text: 'created 480 more topics', principal: 'mara', topic: '' })
    for (let index = 0; index < fixedLimits.historyEvents + 5; index++) {
      clock.history.happened({ timeMs: clock.nowMs, kind: 'warn', text: String(index), topic: '', principal: '' })
    }
    expect(clock.history.eventsSince(0)).to.have.length(fixedLimits.historyEvents)
    clock.nowMs += hourMs + 1
    expect(clock.history.eventsSince(0)).to.deep.equal([])
  })

  it('keeps a crash among many changes, and some changes among many warnings', () => {
    const { history, nowMs } = new Clock()
    const add = (kind: string, count: number, text = kind) => {
      for (let index = 0; index < count; index++) history.happened({ ...eventAt(nowMs, text), kind })
    }
    add('warn', 1, 'crash')
    add('change', 2 * fixedLimits.historyEvents)
    expect(history.eventsSince(0)[0]).to.include({ text: 'crash' })
    add('warn', 2 * fixedLimits.historyEvents)
    add('change', 1, 'newest')
    expect(history.eventsSince(0).at(-1)).to.include({ text: 'newest' })
  })

  it('puts what was read back from disk before what has happened since the start', () => {
    const before = new Clock()
    before.pass(5, [['orders', 20, 0]])
    before.history.happened(eventAt(before.nowMs, 'older'))
    const after = new Clock()
    after.nowMs = before.nowMs + 60_000
    after.history.happened(eventAt(after.nowMs, 'The broker started'))
    after.pass(1, [['refunds', 40, 0]])
    after.history.restore(before.history.past())
    after.pass(1)
    expect(after.history.samplesSince(0)).to.have.length(7)
    expect(after.history.topicSince('orders', 0).writtenPerS).to.deep.equal([1, 1, 1, 1, 1, 0, 0])
    expect(after.history.topicSince('refunds', 0).writtenPerS).to.deep.equal([0, 0, 0, 0, 0, 2, 0])
    expect(after.history.eventsSince(0).map(({ text }) => text)).to.deep.equal(['older', 'The broker started'])
  })
})

describe('events', () => {
  const cases: readonly [string, AuditEntry, string, string][] = [
    [
      'a new topic',
      entryOf('CreateTopic', { partitions: 3 }),
      'created topic orders with 3 partitions',
      'Topic orders was created with 3 partitions',
    ],
    ['a deleted topic', entryOf('DeleteTopic', {}), 'deleted topic orders', 'Topic orders was deleted'],
    [
      'a setting',
      entryOf('AlterTopicConfig', { configs: { 'retention.ms': '172800000' } }),
      'set retention.ms of orders to 2d',
      'retention.ms of orders was set to 2d',
    ],
    [
      'a default',
      entryOf('AlterTopicConfig', { configs: { flush: '' } }),
      'reset flush of orders',
      'flush of orders has its default again',
    ],
    [
      'several settings',
      entryOf('AlterTopicConfig', { configs: { flush: 'os', 'segment.ms': '60000' } }),
      'changed 2 settings of orders: flush os, segment.ms 1m',
      'Somebody changed 2 settings of orders: flush os, segment.ms 1m',
    ],
    [
      'deleted records',
      entryOf('DeleteRecords', { partition: 2, beforeOffset: 12_000 }),
      'deleted the records before 12,000 of orders 2',
      'The records before 12,000 of orders 2 were deleted',
    ],
    [
      'a setting of the broker',
      entryOf('AlterBrokerConfig', { configs: { maxConnections: '9' }, reset: [] }, ''),
      'set maxConnections of the broker to 9',
      'maxConnections of the broker was set to 9',
    ],
  ]
  for (const [what, entry, text, plain] of cases) {
    it(`tell ${what}, with and without the one who did it`, () => {
      expect(eventOf(entry, startMs)).to.include({ text, plain, principal: 'mara', kind: 'change' })
    })
  }

  it('are not made of requests that were refused or changed nothing', () => {
    expect(eventOf({ ...entryOf('DeleteTopic', {}), outcome: 'denied' }, startMs)).to.equal(undefined)
    expect(eventOf(entryOf('DeleteRecords', { partition: 0, beforeOffset: 0 }), startMs)).to.equal(undefined)
    expect(eventOf(entryOf('Authenticate', {}, ''), startMs)).to.equal(undefined)
    expect(eventOf(entryOf('constructor', {}, ''), startMs)).to.equal(undefined)
  })
})
