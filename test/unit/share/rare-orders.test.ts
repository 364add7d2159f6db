/**
 * The coordinator of queues under orders of events that a random run seldom brings about.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { attempts, keyed, offsetsOf, ordered, range, ShareFixture, startMs, withLetters } from './share-fixture.js'

const lockMs = 30_000
const delayed = (offset: number, timeMs: number) => range(offset, { timeMs, isDelayed: true })

describe('the two cursors of a queue', () => {
  let queue: ShareFixture
  const skip = (offset: number, dueMs: number) =>
    queue.answer(queue.scan('log'), { offset: offset + 1, skippedCount: 1, due: { dueMs, offset } })

  beforeEach(() => {
    queue = new ShareFixture({ hasDelays: true }).open()
  })

  it('deliver a delayed job although the index has listed thinned records that the log scan never counted', () => {
    const dueMs = startMs + 60_000
    skip(5, dueMs)
    queue.pass(1000)
    queue.restart()
    queue.answer(queue.scan('due'), {
      ranges: [delayed(1, startMs - 1000)],
      due: { dueMs: startMs + 1, offset: 0 },
      nextDueMs: dueMs,
    })
    queue.settle(queue.take('a'), 'gone')
    queue.restart()
    queue.pass(60_000)
    queue.answer(queue.scan('due'), { ranges: [delayed(5, dueMs)], due: { dueMs: dueMs + 1, offset: 0 } })
    expect(offsetsOf(queue.take('a'))).to.deep.equal([5])
  })

  it('repeat a log scan that has skipped a record which the time cursor has passed since', () => {
    skip(0, startMs - 10)
    queue.answer(queue.scan('due'), { ranges: [delayed(0, startMs - 10)], due: { dueMs: startMs + 1, offset: 0 } })
    skip(1, startMs - 5)
    expect(queue.scan('log')).to.deep.include({ offset: 1, due: { dueMs: startMs + 1, offset: 0 } })
  })

  it('stop the time cursor at a record that was skipped while the index was asked', () => {
    skip(0, startMs - 10)
    skip(1, startMs - 20)
    queue.answer(queue.scan('due'), { ranges: [delayed(0, startMs - 10)], due: { dueMs: startMs + 1, offset: 0 } })
    expect(queue.take('a')).to.deep.equal([])
    queue.pass(20)
    expect(queue.scan('due')).to.deep.include({ offset: 2, due: { dueMs: startMs - 20, offset: 1 } })
  })

  it('keep a job in the window until its time after the clock was set back', () => {
    queue.feed([delayed(0, startMs + 9000)])
    expect(queue.take('a')).to.deep.equal([])
    queue.pass(9000)
    expect(offsetsOf(queue.take('a'))).to.deep.equal([0])
  })

  it('leave space for due jobs in a window that a backlog would fill', () => {
    queue = new ShareFixture({ hasDelays: true, budgetBytes: 100 }).open()
    queue.take('a')
    skip(0, startMs - 10)
    let isAdmitted = false
    for (let round = 0; round < 5 && !isAdmitted; round++) {
      const due = queue.scan('due')
      queue.fill()
      if (due !== undefined) {
        queue.answer(due, { ranges: [delayed(0, startMs - 10)], due: { dueMs: startMs + 1, offset: 0 } })
      }
      const jobs = queue.take('a')
      isAdmitted = offsetsOf(jobs).includes(0)
      queue.pass(20)
      queue.settle(jobs, 'accept')
    }
    expect(isAdmitted).to.equal(true)
  })
})

describe('locks of a queue', () => {
  it('give a repeated take the same jobs, also after a failover', () => {
    const queue = new ShareFixture().open()
    queue.feed([range(0, { count: 4 })])
    const first = queue.take('a', 2, { number: 1 })
    queue.restart()
    expect(queue.take('a', 2, { number: 1 })).to.deep.equal(first)
  })

  it('give nothing to a take that its worker has given up, also after a failover', () => {
    const queue = new ShareFixture().open()
    queue.feed([range(0, { count: 4 })])
    queue.take('a', 1, { number: 2 })
    expect(queue.take('a', 1, { number: 1 })).to.deep.equal([])
    queue.restart()
    expect(queue.take('a', 1, { number: 1 })).to.deep.equal([])
  })

  it('ignore the receipt of an earlier attempt', () => {
    const queue = new ShareFixture().open()
    queue.feed([range(0)])
    const old = queue.take('a')
    queue.pass(lockMs)
    queue.take('a')
    expect(queue.settle(old, 'accept')).to.deep.equal([0])
    expect(queue.why(0)).to.include({ reason: 'running', attempts: 2 })
  })

  it('ignore the receipt of a topic that was deleted and created again', () => {
    const queue = new ShareFixture().open()
    queue.feed([range(0)])
    const [old] = queue.take('a')
    queue.topics.delete('jobs')
    queue.pass(1)
    const topicId = queue.topics.set('jobs', 1)
    queue.open({}, topicId).feed([range(0)])
    expect(offsetsOf(queue.take('b', 1, { from: [{ topicId, partitions: null }] }))).to.deep.equal([0])
    expect(queue.settle([{ ...old!, topicId }], 'accept')).to.deep.equal([0])
  })

  it("don't count for a renewal once they have run out, although no timer has ended them yet", () => {
    const queue = new ShareFixture().open()
    queue.feed([range(0, { count: 3 })])
    queue.take('a', 1, { lockMs: 1000 })
    queue.take('a', 2)
    queue.steadyMs += 1000
    expect(queue.ask('renew', { group: 'jobs', worker: 'a', lockMs: 0, timeoutMs: 0 })).to.equal(2)
  })

  it('run out on time when a repeated take has shortened the term that a failover gave', () => {
    const queue = new ShareFixture().open()
    queue.feed([range(0)])
    queue.take('a', 1, { number: 1, lockMs: 1000 })
    queue.restart()
    queue.take('a', 1, { number: 1, lockMs: 1000 })
    queue.pass(1000)
    expect(offsetsOf(queue.take('b'))).to.deep.equal([0])
  })

  it('make no letter of a job that was lost in company, after its limit of attempts was lowered', () => {
    const queue = new ShareFixture().open(withLetters)
    queue.feed([range(0, { count: 2 })])
    queue.settle(queue.take('a'), 'release')
    queue.take('a')
    queue.configure(attempts(1))
    queue.pass(lockMs)
    expect(queue.letters).to.deep.equal([])
    expect(offsetsOf(queue.take('b'))).to.deep.equal([0])
  })

  it("keep a key's line when the worker's connection is lost", () => {
    const queue = new ShareFixture().open(ordered)
    queue.feed([range(0, { keyHash: 1 }), range(1, { keyHash: 1 })])
    queue.take('a')
    queue.ask('leave', { group: 'jobs', worker: 'a', from: null, how: 'lost' })
    expect(queue.take('b')).to.deep.equal([])
  })

  it('end when their topic is deleted', () => {
    const queue = new ShareFixture().open()
    queue.feed([range(0)])
    queue.take('a')
    queue.topics.delete('jobs')
    Object.assign(queue.topics, { nextPartitionId: 9 })
    queue.restart()
    queue.pass(lockMs)
    expect(queue.describe()).to.include({ running: 0, workers: 0 })
  })
})

describe('waiting workers of a queue', () => {
  it('are woken when another worker has taken the suspect that they were drained for', () => {
    const queue = new ShareFixture().open(attempts(2))
    queue.feed([range(0, { count: 3 })])
    queue.take('dies', 1, { lockMs: 1000 })
    queue.take('busy', 1)
    queue.pass(1000)
    expect(queue.take('busy')).to.deep.equal([])
    const isWoken = queue.watch()
    expect(offsetsOf(queue.take('idle'))).to.deep.equal([0])
    expect(isWoken()).to.equal(true)
  })

  it('are woken when the letters that blocked the queue are dropped', () => {
    const queue = new ShareFixture().open(withLetters)
    queue.take('a')
    queue.fill()
    queue.settle(queue.take('a', 1500), 'reject')
    queue.ask('lettersStored', { feeder: 1, ticket: queue.letters[0]!.ticket, stored: [], problem: 'no' })
    queue.configure({ 'errors.deadletterqueue.topic.name': '' })
    expect(queue.take('a')).to.deep.equal([])
    const isWoken = queue.watch()
    queue.pass(0)
    expect(isWoken()).to.equal(true)
  })
})

describe('the log of a queue', () => {
  it('gets what a scan has found with the next take, or after a second', () => {
    const queue = new ShareFixture().open()
    const { length } = queue.records
    queue.feed([range(0)])
    expect(queue.records).to.have.length(length)
    queue.pass(1000)
    expect(queue.loaded().dump()).to.equal(queue.coordinator.dump())
  })

  it('is whole after a checkpoint with scans and takes between its slices', () => {
    const queue = new ShareFixture().open(ordered)
    const next = keyed((offset) => offset % 40)
    queue.fill(next)
    let slices = 0
    queue.checkpoint(() => {
      if (slices++ > 6) return
      queue.settle(queue.take('a', 7).slice(2), slices % 2 === 0 ? 'accept' : 'release')
      const order = queue.scan('log')
      if (order !== undefined) queue.answer(order, { ranges: next(order.offset, Math.min(3, order.maxRecords)) })
    })
    expect(slices).to.be.greaterThan(7)
    expect(queue.loaded().dump()).to.equal(queue.coordinator.dump())
  })

  it('loads when a later partition with a lock comes first after a checkpoint', () => {
    const queue = new ShareFixture({ partitions: 2 }).open()
    queue.feed([range(0, { count: 50 })], 1)
    queue.checkpoint(() => void queue.take('a', 1))
    queue.restart()
    expect(queue.describe().partitions.map(({ running }) => running > 0)).to.deep.equal([false, true])
  })

  it('takes no result of a scan that began before a reset', () => {
    const queue = new ShareFixture().open()
    const old = queue.scan('log')
    queue.ask('reset', { group: 'jobs', starts: [{ topicId: queue.topicId, partition: 0, offset: 50 }] })
    queue.answer(old, { ranges: [range(0, { count: 60 })] })
    expect(queue.take('a')).to.deep.equal([])
  })

  it('keeps a job that is sent back while its letter is being stored', () => {
    const queue = new ShareFixture().open(withLetters)
    queue.feed([range(0)])
    queue.settle(queue.take('a'), 'reject')
    queue.ask('reopen', { group: 'jobs', topicId: queue.topicId, partition: 0, jobs: [range(0)] })
    queue.storeLetters()
    queue.restart()
    expect(queue.take('a')).to.have.length(1)
  })

  it('never gets its own dead-letter topic as a source', () => {
    const queue = new ShareFixture()
    const deadId = queue.topics.set('dead', 1)
    expect(() => queue.open(withLetters, deadId)).to.throw('its dead letters would come back')
    queue.open(withLetters)
    expect(() => queue.open({}, deadId)).to.throw('its dead letters would come back')
    expect(queue.describe().topics).to.deep.equal(['jobs'])
  })

  it("writes no letter of a letter for Kafka's members, which may subscribe to that topic", () => {
    const queue = new ShareFixture()
    queue.configure({ 'errors.deadletterqueue.topic.name': 'jobs' })
    queue.join('member')
    queue.take('member')
    queue.answer(queue.scan('start'), { offset: 0 })
    queue.feed([range(0)])
    queue.settle(queue.take('member'), 'reject')
    queue.pass(0)
    expect(queue.letters).to.deep.equal([])
    expect(queue.describe()).to.include({ dropped: 1, dead: 0 })
  })

  it('has no trace of a request that was refused', () => {
    const queue = new ShareFixture()
    const wide = queue.topics.set('wide', 2001)
    expect(() => queue.open({}, wide)).to.throw('partitions of a queue')
    expect(() => queue.open({ 'share.heartbeat.interval.ms': '60000' })).to.throw('session timeout')
    queue.pass(5000)
    expect([queue.records, queue.budget.takenBytes, queue.ask('configured', {})]).to.deep.equal([[], 0, []])
  })
})
