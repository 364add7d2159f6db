/**
 * Each answer that a coordinator gives to "why does this job wait?".
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { attempts, keyed, ordered, range, ShareFixture, startMs, withLetters } from './share-fixture.js'

function queueWith(settings = {}, count = 3): ShareFixture {
  const queue = new ShareFixture({ hasDelays: true }).open(settings)
  queue.feed(keyed(() => 1)(0, count))
  return queue
}

describe('why a job waits', () => {
  it('noWorker: nobody has asked for jobs lately', () => {
    const queue = queueWith()
    queue.settle(queue.take('a', 1), 'accept')
    queue.pass(15_000)
    expect(queue.why(1)).to.include({ reason: 'noWorker', text: 'the queue has no worker' })
  })

  it('running: names the worker and the attempt', () => {
    const queue = queueWith()
    queue.take('ann', 1)
    expect(queue.why(0)).to.include({ id: '0:0', reason: 'running', worker: 'ann', attempts: 1, atMs: startMs })
  })

  it('queued: counts the jobs ahead, also for one that is not read yet', () => {
    const queue = queueWith()
    queue.take('a', 1)
    expect([1, 2, 10].map((offset) => queue.why(offset).ahead)).to.deep.equal([0, 1, 9])
    expect(queue.why(2)).to.include({ reason: 'queued', text: '1 job is ahead of it' })
  })

  it('queued: counts the older jobs that wait for their key, because they go first', () => {
    const queue = new ShareFixture().open(ordered)
    queue.feed(keyed((offset) => (offset < 200 ? offset % 4 : offset))(0, 201))
    queue.take('a', 2)
    const text = '198 jobs are ahead of it, including 196 that will go first as soon as their key is free'
    expect(queue.why(200)).to.include({ reason: 'queued', ahead: 198, text })
    expect(queue.why(201).text).to.match(/^199 jobs are ahead of it, including 196 /)
  })

  it('delayed: gives the due time, before and after the log cursor has passed the record', () => {
    const queue = queueWith()
    const dueMs = startMs + 3 * 86_400_000
    const expected = { reason: 'delayed', text: 'due in 3 days', atMs: dueMs }
    expect(queue.why(3, { dueMs })).to.include(expected)
    queue.answer(queue.scan('log'), { offset: 4, skippedCount: 1, due: { dueMs, offset: 3 } })
    expect(queue.why(3, { dueMs })).to.include(expected)
  })

  it('backoff: gives the time of the next attempt and the last error', () => {
    const queue = queueWith()
    queue.settle(queue.take('a', 1), 'release', { delayMs: 5000, reason: 'no route' })
    expect(queue.why(0)).to.include({ reason: 'backoff', atMs: startMs + 5000, error: 'no route', attempts: 1 })
  })

  it('behindKey: names the job that holds the key', () => {
    expect(queueWith(ordered).why(2)).to.include({ reason: 'behindKey', behind: '0:0' })
  })

  it('suspect: it must run alone', () => {
    const queue = queueWith(attempts(2))
    queue.take('a', 1, { lockMs: 1000 })
    queue.pass(1000)
    expect(queue.why(0)).to.include({ reason: 'suspect', error: 'its worker died or hung' })
  })

  it('locksTaken: its partition runs as many jobs as it may', () => {
    const queue = queueWith({ 'share.partition.max.record.locks': '2' })
    queue.take('a')
    expect(queue.why(2).reason).to.equal('locksTaken')
  })

  it('windowFull: the jobs of one key fill the window', () => {
    const queue = new ShareFixture({ partitions: 500 }).open(ordered)
    queue.feed(keyed(() => 1)(0, 200))
    queue.take('a')
    expect(queue.why(300).reason).to.equal('windowFull')
    expect(queue.describe().warnings.join()).to.contain('reads no more of jobs')
  })

  it('openTransaction: a committed queue may not read it yet', () => {
    expect(queueWith().why(3, { isPending: true }).reason).to.equal('openTransaction')
  })

  it("deadLetter: its letter is on its way, or can't be stored", () => {
    const queue = queueWith(withLetters)
    queue.settle(queue.take('a', 1), 'reject', { reason: 'no such address' })
    expect(queue.why(0)).to.include({ reason: 'deadLetter', error: 'no such address' })
    queue.ask('lettersStored', { feeder: 1, ticket: queue.letters[0]!.ticket, stored: [], problem: 'full' })
    expect(queue.why(0).text).to.contain("can't be stored")
  })

  it('finished: it has left the window', () => {
    const queue = new ShareFixture().open()
    queue.feed([range(0, { count: 2 })])
    queue.settle(queue.take('a', 1), 'accept')
    expect(queue.why(0)).to.include({ reason: 'finished', attempts: 0 })
  })
})
