/**
 * The coordinator's part of a redrive.
 * Runs on: the test process. Touches: nothing.
 */
import { expect } from 'chai'
import { readFileSync } from 'node:fs'
import { Random } from '../../../bench/support/random.js'
import { offsetsOf, ordered, range, ShareFixture, startMs, withLetters } from './share-fixture.js'

function failed(count: number, entries = {}): ShareFixture {
  const queue = new ShareFixture().open({ ...withLetters, ...entries })
  queue.feed([range(0, { count })])
  queue.settle(queue.take('a'), 'reject')
  queue.storeLetters()
  return queue
}

function ask(queue: ShareFixture, token: string, offsets: readonly number[], coveredOffset = 17) {
  const jobs = offsets.map((offset) => ({ partition: 0, job: range(offset, { keyHash: 5 }) }))
  const letters = { topic: 'dead', partition: 2, coveredOffset }
  return queue.ask('sendBack', { group: 'jobs', token, letters, topicId: queue.topicId, jobs })
}

const send = (queue: ShareFixture, offsets: readonly number[]) =>
  ask(queue, ask(queue, '', offsets).token, offsets).outcomes
const mark = { topic: 'dead', partition: 2, coveredOffset: 17, timestampMs: startMs }

describe('a job that is sent back', () => {
  it('waits for its mark, also through a restart and without a dead-letter topic', () => {
    const queue = failed(1)
    expect(send(queue, [0])).to.deep.equal(['sent'])
    queue.configure({ 'errors.deadletterqueue.topic.name': '' })
    queue.restart()
    expect(queue.take('a')).to.deep.equal([])
    expect(queue.letters[0]!.letters[0]!.mark).to.deep.equal(mark)
    queue.storeLetters()
    expect(queue.take('a')[0]).to.include({ offset: 0, attempt: 1 })
    expect(queue.describe()).to.include({ dead: 1, dropped: 0 })
  })

  it('is read from the records of release 0.28', () => {
    const queue = new ShareFixture()
    const lines = readFileSync(new URL('../../../../test/vectors/queue-redrive-v1.tsv', import.meta.url), 'utf8')
      .trim()
      .split('\n')
    const bytesOf = (hex: string) => new Uint8Array(Buffer.from(hex, 'hex'))
    queue.records = lines
      .map((line) => line.split('\t').map(bytesOf))
      .map(([key, value]) => ({ key: key!, value: value! }))
    queue.restart()
    expect(queue.letters[0]!.letters[0]!.mark).to.deep.equal(mark)
  })

  it('is refused to whoever has read the marks before its own was stored', () => {
    const queue = failed(1)
    const { token } = ask(queue, '', [0])
    send(queue, [0])
    expect(ask(queue, token, [0])).to.deep.equal({ token: '', outcomes: null })
    queue.storeLetters()
    queue.settle(queue.take('a'), 'accept')
    expect(ask(queue, token, [0]).outcomes).to.equal(null)
  })

  it('joins the end of the line of its key', () => {
    const queue = new ShareFixture().open({ ...withLetters, ...ordered })
    queue.feed([0, 1].map((offset) => range(offset, { keyHash: 5 })))
    queue.settle(queue.take('a'), 'reject')
    queue.storeLetters()
    const running = queue.take('a')
    expect(send(queue, [0, 1])).to.deep.equal(['sent', 'open'])
    queue.storeLetters()
    expect(queue.take('b')).to.deep.equal([])
    queue.settle(running, 'accept')
    expect(offsetsOf(queue.take('b'))).to.deep.equal([0])
  })

  it('runs once for each letter, in any order of senders, workers, writes and restarts', () => {
    for (let seed = 1; seed <= 30; seed++) play(seed)
  })
})

function play(seed: number): void {
  const random = new Random(seed)
  const offsets = [0, 1, 2]
  const queue = failed(offsets.length)
  /** The dead-letter topic. A mark has `covers`. */
  const log: { offset: number; covers?: number }[] = offsets.map((offset) => ({ offset }))
  /** For each job: its failures minus its runs since. */
  const owed = offsets.map(() => 1)
  const isPending = (index: number): boolean =>
    log[index]!.covers === undefined &&
    !log.some(({ offset, covers = -1 }) => offset === log[index]!.offset && covers >= index)
  const write = (): void => {
    for (const { offset, mark } of queue.letters.flatMap(({ letters }) => letters)) {
      log.push(mark === null ? { offset } : { offset, covers: mark.coveredOffset })
    }
  }
  const work = (outcome: 'accept' | 'reject'): void => {
    const jobs = queue.take('a')
    for (const offset of offsetsOf(jobs)) {
      expect(owed[offset], `job ${offset} runs without a letter; seed ${seed}`).to.equal(1)
      owed[offset] = Number(outcome === 'reject')
    }
    queue.settle(jobs, outcome)
  }
  /** Other steps come between those of a sender. */
  function* sender(index: number) {
    for (let token = ''; isPending(index);) {
      const coveredOffset = log.length - 1
      yield
      const answer = ask(queue, token, [log[index]!.offset], coveredOffset)
      if (answer.outcomes !== null) return
      token = answer.token
      yield
    }
  }
  const senders: Generator[] = []
  const steps = [
    () => senders.push(sender(random.below(log.length))),
    ...offsets.map(() => () => senders.length > 0 && random.pick(senders.slice(-4)).next()),
    () => work(random.chance(0.2) ? 'accept' : 'reject'),
    () => (write(), queue.storeLetters()),
    // The feeder may have written what it can no longer report.
    () => random.chance(0.2) && (random.chance(0.5) && write(), queue.restart()),
  ]
  for (let count = 0; count < 300; count++) random.pick(steps)()
  for (let index = 0; index < log.length; index++) {
    const sending = sender(index)
    do {
      write()
      queue.storeLetters()
      work('accept')
    } while (sending.next().done !== true || queue.letters.length > 0)
  }
  expect(owed, `a letter is marked, but its job never ran; seed ${seed}`).to.deep.equal([0, 0, 0])
}
