/**
 * What becomes of a member's locks when the connection that fetched them ends.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { type Held, offsetsOf, range, ShareFixture } from './share-fixture.js'

const [heartbeatMs, sessionMs, lockMs] = [5000, 45_000, 3_600_000]

describe("a lock whose member's connection has ended", () => {
  let queue: ShareFixture
  let jobs: Held[]
  const disconnect = () => queue.ask('leave', { group: 'jobs', worker: 'a', from: null, how: 'lost' })
  const isFree = (): boolean => offsetsOf(queue.take('b')).includes(0)

  function beatFor(ms: number): void {
    for (let passedMs = 0; passedMs < ms; passedMs += heartbeatMs) {
      queue.pass(heartbeatMs)
      queue.join('a')
    }
  }

  function leaveGroup(): void {
    const client = { clientId: '', address: '', rackId: null, topics: null }
    queue.ask('heartbeat', { group: 'jobs', memberId: 'a', memberEpoch: -1, ...client })
    queue.pass(0)
  }

  beforeEach(() => {
    queue = new ShareFixture().open({ 'share.record.lock.duration.ms': String(lockMs) })
    queue.join('a')
    queue.feed([range(0)])
    jobs = queue.take('a')
  })

  it('holds for as long as its setting says while the member sends heartbeats', () => {
    disconnect()
    beatFor(lockMs - heartbeatMs)
    expect(isFree()).to.equal(false)
    beatFor(heartbeatMs)
    expect(isFree()).to.equal(true)
  })

  it('can still be settled', () => {
    disconnect()
    beatFor(2 * sessionMs)
    expect(queue.settle(jobs, 'accept', { lock: -1 }, 'a')).to.deep.equal([])
  })

  it('ends when the next heartbeat is overdue', () => {
    disconnect()
    queue.pass(heartbeatMs)
    expect(isFree()).to.equal(false)
    queue.pass(2000)
    expect(isFree()).to.equal(true)
  })

  it("ends with the member's session, if the member dies later", () => {
    disconnect()
    beatFor(heartbeatMs)
    queue.pass(sessionMs - 100)
    expect(isFree()).to.equal(false)
    queue.pass(100)
    expect(isFree()).to.equal(true)
  })

  it('ends when the member leaves', () => {
    disconnect()
    beatFor(heartbeatMs)
    leaveGroup()
    expect(isFree()).to.equal(true)
  })

  it("holds if the member had left during a long job, as Java's does after max.poll.interval.ms", () => {
    beatFor(300_000)
    leaveGroup()
    queue.pass(240_000)
    disconnect()
    queue.pass(lockMs - 541_000)
    expect(isFree()).to.equal(false)
  })

  it("is no burden for the job's next holder", () => {
    disconnect()
    queue.pass(sessionMs)
    queue.join('a')
    queue.take('a')
    leaveGroup()
    expect(isFree()).to.equal(false)
  })
})
