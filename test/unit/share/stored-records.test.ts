/**
 * test/vectors/queue-records-v1.tsv has the keys and values of types 1100 to 1102 as their first release wrote them.
 * Runs on: the test process.
 */
import { readFileSync } from 'node:fs'
import { expect } from 'chai'
import { root } from '../../tidy/source-tree.js'
import { offsetsOf, range, ShareFixture, startMs } from './share-fixture.js'

const bytesOf = (hex: string): Uint8Array => new Uint8Array(Buffer.from(hex, 'hex'))

describe('the stored records of queues', () => {
  let queue: ShareFixture

  beforeEach(() => {
    const lines = readFileSync(`${root}/test/vectors/queue-records-v1.tsv`, 'utf8').trimEnd().split('\n')
    queue = new ShareFixture({ hasDelays: true })
    queue.records = lines.map((line) => {
      const [key, value] = line.split('\t') as [string, string]
      return { key: bytesOf(key), value: value === 'null' ? null : bytesOf(value) }
    })
    queue.restart()
  })

  it('give the settings, members and counts, and no queue or member that was deleted', () => {
    const { settings, members, ...counts } = queue.describe()
    expect(settings).to.include({ 'queue.order': 'key', 'share.delivery.count.limit': '2' })
    expect(members).to.have.length(1)
    expect(members[0]).to.deep.include({ memberId: 'stays', clientId: 'test', topics: ['jobs'] })
    expect(counts).to.include({ done: 1, retrying: 1, dying: 1, running: 2, waiting: 4, delayed: 1 })
    expect([...queue.ask('configured', {})].sort()).to.deep.equal(['jobs', 'later'])
    expect(() => Object.assign(queue, { group: 'gone' }).describe()).to.throw('there is no queue')
  })

  it('give the state of each job', () => {
    expect(queue.why(0).reason).to.equal('finished')
    expect(queue.why(1)).to.include({ reason: 'backoff', atMs: startMs + 5000, error: 'no route' })
    expect(queue.letters[0]!.letters[0]).to.include({ offset: 2, attempts: 1, reason: 'no such address: zoë' })
    expect(queue.why(3)).to.include({ reason: 'running', worker: 'ann' })
    expect(queue.why(4)).to.include({ reason: 'running', worker: 'bob', attempts: 2 })
    expect(queue.why(5)).to.include({ reason: 'behindKey', behind: '0:3' })
  })

  it('let the work go on', () => {
    expect(queue.take('bob', 1, { number: 2 }), 'it runs a suspect alone').to.deep.equal([])
    const repeated = queue.take('ann', 1, { number: 7 })
    expect(repeated[0]).to.include({ offset: 3, lock: startMs * 1000 + 12 })
    expect(queue.settle(repeated, 'accept')).to.deep.equal([])
    expect(offsetsOf(queue.take('ann', 2, { finishesBatch: true }))).to.deep.equal([5, 6, 7, 8])
    expect(queue.scan('due')).to.include({ floorOffset: 0, offset: 10 })
    const ranges = [range(9, { isDelayed: true })]
    queue.answer(queue.scan('due'), { ranges, due: { dueMs: startMs + 1, offset: 0 } })
    expect(offsetsOf(queue.take('ann'))).to.deep.equal([9])
  })

  it('are refused in a later version', () => {
    queue.records.at(-1)!.value![1] = 1
    expect(() => queue.loaded()).to.throw("version 1, which this release can't read")
  })
})
