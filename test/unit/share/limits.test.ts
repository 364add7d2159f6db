/**
 * The limits that the coordinator of queues enforces, and the size of its steps.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { queueLimits } from '#core/base/config/queue-limits.js'
import { Grant } from '#core/coordinators/common/grant.js'
import { keyed, offsetsOf, ordered, range, ShareFixture, withLetters } from './share-fixture.js'

/** Half of the smallest batch, which also holds other steps. */
const stepBytes = 256 * 1024
const longReason = (number: number): string => String(number).padEnd(queueLimits.reasonCharacters, '語')

describe('limits of a queue', () => {
  it('refuses more than 2,000 partitions', () => {
    const queue = new ShareFixture({ partitions: queueLimits.partitions })
    queue.open()
    expect(() => queue.open({}, queue.topics.set('other', 1))).to.throw('partitions of a queue: 2001')
    expect(queue.largestStepBytes).to.be.lessThan(stepBytes)
  })

  it('reads no further than its share of 100,000 open jobs', () => {
    const queue = new ShareFixture({ partitions: 4 }).open()
    for (let round = 0; round < 20; round++) {
      queue.fill()
      queue.settle(queue.take('a', 8000), 'release', { delayMs: 1000 })
    }
    expect(queue.describe().partitions.map(({ retrying }) => retrying)).to.deep.equal(Array(4).fill(25_000))
  })

  it('reads 256 jobs ahead while it has no worker', () => {
    const queue = new ShareFixture().open()
    queue.fill()
    expect(queue.describe().waiting).to.equal(queueLimits.idleOpenJobs)
  })

  it('keeps working with 64 open jobs while memory is short', () => {
    const queue = new ShareFixture({ budgetBytes: 100 }).open()
    queue.take('a')
    for (let round = 0; round < 3; round++) {
      queue.fill()
      const jobs = queue.take('a')
      expect(offsetsOf(jobs)).to.have.length(queueLimits.minOpenJobs)
      queue.settle(jobs, 'accept')
    }
  })

  it("refuses new queues beyond a principal's half of the budget, and leaves the rest to others", () => {
    const queue = new ShareFixture({ budgetBytes: 2 << 20 })
    const openMany = (): void => {
      for (let number = 0; number < 1000; number++) Object.assign(queue, { group: `q${number}` }).open(ordered)
    }
    expect(openMany).to.throw('bytes of queues on this shard')
    queue.fill(keyed((offset) => offset))
    // Each partition may still have four jobs.
    expect(queue.budget.takenBytes).to.be.lessThan(1.2 * (1 << 20))
    Object.assign(queue, { principal: 'other', group: 'theirs' }).open()
  })

  for (const [name, settings] of Object.entries({ unordered: {}, ordered })) {
    it(`forgets what it has read ahead when its workers are gone, and reads it again: ${name}`, () => {
      const queue = new ShareFixture().open(settings)
      const fill = () => queue.fill(settings === ordered ? keyed((offset) => offset) : undefined)
      queue.take('a')
      fill()
      queue.settle(queue.take('a', 10), 'accept')
      const busyBytes = queue.budget.takenBytes
      queue.pass(20_000)
      fill()
      expect(queue.budget.takenBytes).to.be.lessThan(busyBytes / 10)
      queue.pass(2000)
      queue.restart()
      const offsets = offsetsOf(queue.take('b'))
      queue.feed([])
      fill()
      offsets.push(...offsetsOf(queue.take('b')))
      expect(offsets.slice(0, 1100)).to.deep.equal(Array.from({ length: 1100 }, (_, index) => 10 + index))
    })
  }

  it('leaves a quarter of the budget to new queues, however far the others would read ahead', () => {
    const queue = new ShareFixture({ partitions: 24, budgetBytes: 32 << 20 }).open()
    queue.take('a')
    queue.fill()
    expect(queue.budget.takenBytes).to.be.within(12 << 20, 14 << 20)
    Object.assign(queue, { group: 'new' }).open()
  })

  it('has its scans charged to the principal who created it', () => {
    const queue = new ShareFixture().open()
    queue.principal = 'worker'
    queue.take('a')
    queue.feed([range(0)])
    expect(queue.scan('log')!.payer).to.equal('p')
  })

  it("charges the names in a member's subscription", () => {
    const queue = new ShareFixture()
    queue.join(
      'a',
      Array.from({ length: 100 }, (_, number) => String(number).padEnd(249, 'x')),
    )
    expect(queue.budget.takenBytes).to.be.greaterThan(100 * 249)
  })

  it('refuses more than 1,000 members', () => {
    const queue = new ShareFixture()
    for (let number = 0; number < queueLimits.members; number++) queue.join(`m${number}`)
    expect(() => queue.join('more')).to.throw('members of a share group')
  })

  it('refuses a member with more than 100 topics', () => {
    const names = Array.from({ length: queueLimits.memberTopics + 1 }, (_, number) => `t${number}`)
    expect(() => new ShareFixture().join('a', names)).to.throw("topics of a share group's member")
  })

  it('forgets idle workers beyond 2,000, but none that has a job', () => {
    const queue = new ShareFixture().open()
    queue.feed([range(0)])
    const jobs = queue.take('busy')
    for (let number = 0; number < queueLimits.idleWorkers + 5; number++) queue.take(`w${number}`)
    expect(queue.describe().workers).to.equal(queueLimits.idleWorkers)
    expect(queue.settle(jobs, 'accept')).to.deep.equal([])
  })

  it('cuts reasons to 40 characters once it holds a million', () => {
    const queue = new ShareFixture().open(ordered)
    queue.take('a')
    queue.fill(keyed((offset) => offset))
    const jobs = [...queue.take('a'), ...queue.take('a', 1)]
    queue.settle(jobs, 'release', { reason: 'x'.repeat(1000), delayMs: 1000 })
    expect([queue.why(999).error, queue.why(1000).error]).to.deep.equal(['x'.repeat(1000), `${'x'.repeat(40)}...`])
  })

  it('hands out nothing while 1,000 jobs wait for their dead letters', () => {
    const queue = new ShareFixture().open(withLetters)
    queue.take('a')
    queue.fill()
    queue.settle(queue.take('a', queueLimits.dyingJobs), 'reject')
    expect(queue.take('a')).to.deep.equal([])
    expect(queue.why(1000).reason).to.equal('deadLetter')
    queue.storeLetters()
    expect(offsetsOf(queue.take('a', 1))).to.deep.equal([1000])
  })
})

describe("a step of a queue's coordinator fits into the smallest batch", () => {
  it('when scans of many queues with long names wait to be stored', () => {
    const queue = new ShareFixture()
    for (let number = 0; number < 500; number++) {
      queue.group = String(number).padEnd(queueLimits.nameCharacters, '語')
      queue.open()
    }
    for (const order of queue.scans) queue.answer(order, { ranges: [range(0)] })
    queue.pass(1000)
    expect(queue.largestStepBytes).to.be.lessThan(stepBytes)
  })

  function withLongReasons(outcome: 'release' | 'reject', count: number, settings = {}): ShareFixture {
    const queue = new ShareFixture({ partitions: 200 }).open({ ...withLetters, ...settings })
    for (let partition = 0; partition < 200; partition++) queue.feed([range(0, { count })], partition)
    // Until the dead-letter topic is chosen again, no letter is ordered.
    queue.ask('configure', { group: 'jobs', changes: withLetters, letterSources: Grant.none, validateOnly: false })
    for (const [number, job] of queue.take('a').entries()) queue.settle([job], outcome, { reason: longReason(number) })
    return queue
  }

  it('when a take splits runs with long reasons in many partitions', () => {
    const queue = withLongReasons('release', 2)
    queue.configure({ 'share.partition.max.record.locks': '1' })
    let count = 0
    for (let jobs = queue.take('a'); jobs.length > 0; jobs = queue.take('a')) count += jobs.length
    expect(count).to.equal(200)
    expect(queue.largestStepBytes).to.be.lessThan(stepBytes)
  })

  it('when an order for letters splits runs with long reasons', () => {
    const queue = withLongReasons('reject', 2)
    queue.configure(withLetters)
    while (queue.letters.length > 0) queue.storeLetters()
    expect(queue.describe().dead).to.equal(400)
    expect(queue.largestStepBytes).to.be.lessThan(stepBytes)
  })

  it('when retention takes 100,000 jobs at once', () => {
    const queue = new ShareFixture().open(ordered)
    queue.take('a')
    queue.fill(keyed((offset) => offset % 100))
    while (queue.describe().expired < queueLimits.openJobs) {
      queue.pass(2000)
      queue.ask('renew', { group: 'jobs', worker: 'a', lockMs: 0, timeoutMs: 0 })
      queue.answer(queue.scan('log'), { logStartOffset: queueLimits.openJobs })
    }
    expect(queue.largestStepBytes).to.be.lessThan(stepBytes)
  })

  it('when many queues lose their workers at once', () => {
    const queue = new ShareFixture()
    for (let number = 0; number < 100; number++) {
      Object.assign(queue, { group: `q${number}` }).open(ordered)
      queue.take('a')
      queue.feed(keyed((offset) => offset)(0, 256))
      queue.feed(keyed((offset) => offset)(256, 500))
    }
    const busyBytes = queue.budget.takenBytes
    queue.pass(20_000)
    expect(queue.budget.takenBytes).to.be.lessThan(busyBytes / 3)
    expect(queue.largestStepBytes).to.be.lessThan(stepBytes)
  })
})
