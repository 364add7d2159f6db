/**
 * A good job never fails because of a bad one that a worker has at the same time, however their attempts end.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { attempts, type Held, offsetsOf, range, ShareFixture, withLetters } from './share-fixture.js'

const lockMs = 30_000
const [count, bad] = [10, 3]
const leave = (queue: ShareFixture, how: 'release' | 'lost') =>
  queue.ask('leave', { group: 'jobs', worker: 'a', from: null, how })

/** Kafka's members name no locks. */
const endings: Record<string, (queue: ShareFixture, jobs: Held[]) => unknown> = {
  'a member releases all': (queue, jobs) => queue.settle(jobs, 'release', { lock: -1 }, 'a'),
  'a member closes': (queue) => leave(queue, 'release'),
  'a connection ends': (queue) => leave(queue, 'lost'),
  'the locks run out': (queue) => queue.pass(lockMs),
}
const ways = Object.values(endings)

/** Returns the sizes of the takes that had the bad job. */
function workOff(queue: ShareFixture, end: (jobs: Held[], attempt: number) => unknown): number[] {
  const sizes: number[] = []
  queue.feed([range(0, { count, isBatch: true })])
  for (let jobs = queue.take('a'); jobs.length > 0; jobs = queue.take('a')) {
    if (offsetsOf(jobs).includes(bad)) end(jobs, sizes.push(offsetsOf(jobs).length))
    else queue.settle(jobs, 'accept')
    queue.restart()
    queue.storeLetters()
  }
  return sizes
}

describe('the neighbours of a bad job', () => {
  for (const [name, end] of Object.entries(endings)) {
    it(`are done, with any limit of attempts, with dead letters or without, if ${name}`, () => {
      for (const limit of [1, 2, 3, 5]) {
        for (const letters of [{}, withLetters]) {
          const queue = new ShareFixture().open({ ...attempts(limit), ...letters })
          const sizes = workOff(queue, (jobs) => end(queue, jobs))
          const { done, dead, dropped } = queue.describe()
          expect([done, dead + dropped, sizes.length, sizes.at(-1)]).to.deep.equal([
            count - 1,
            1,
            Math.max(2, limit),
            1,
          ])
        }
      }
    })
  }

  it('are done if each attempt ends in another way', () => {
    for (let code = 0; code < ways.length ** 3; code++) {
      const queue = new ShareFixture().open(attempts(3))
      const wayOf = (attempt: number) => ways[Math.floor(code / ways.length ** (attempt - 1)) % ways.length]!
      workOff(queue, (jobs, attempt) => wayOf(attempt)(queue, jobs))
      expect(queue.describe(), `sequence ${code}`).to.include({ done: count - 1, dropped: 1 })
    }
  })

  it('stay in their batch until the last attempt, if a member releases them', () => {
    const queue = new ShareFixture().open()
    expect(workOff(queue, (jobs) => ways[0]!(queue, jobs))).to.deep.equal([count, count, count, count, 1])
  })

  it('get no extra attempt if a member has released them alone', () => {
    const queue = new ShareFixture().open(attempts(1))
    queue.feed([range(0)])
    ways[0]!(queue, queue.take('a'))
    expect(queue.describe()).to.include({ dropped: 1 })
  })

  it("don't spend their last attempt in a fetch that a closing member has left at another broker", () => {
    const queue = new ShareFixture().open(attempts(2))
    queue.join('a')
    queue.feed([range(0, { count: 2 })])
    ways[0]!(queue, queue.take('a'))
    expect(offsetsOf(queue.take('a'))).to.deep.equal([0])
    leave(queue, 'release')
    expect(queue.take('a')).to.deep.equal([])
    expect(offsetsOf(queue.take('b'))).to.deep.equal([1])
  })
})
