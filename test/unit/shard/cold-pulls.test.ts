/**
 * The read thread builds the answers for a copy that catches up, and leaves whatever is unusual to the shard.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { isBodyOf, readChanges } from '#core/cluster/replica-set/entry-body.js'
import { RecordBatchView } from '#core/storage/log/record-batch.js'
import { BackgroundBudget } from '#core/threads/mailbox/background-budget.js'
import { readPull } from '#workers/read/read-pull.js'
import { SegmentReader } from '#workers/read/segment-reader.js'
import { ColdPulls } from '#workers/shard/sets/cold-pulls.js'
import { PullResponder } from '#workers/shard/sets/pull-responder.js'
import { CompactingTopic } from '../../support/compacting-topic.js'
import { recordsIn } from '../../support/keyed-history.js'

function source(seed: number, keyCount = 1e6) {
  const topic = new CompactingTopic(seed)
  topic.writeSegments(6, keyCount)
  topic.compact()
  topic.write([['in', 'the journal']])
  const { shard } = topic.broker.shards[0]!
  const errors: string[] = []
  const pullAnswers = new PullResponder(2000, 1e6, (message) => errors.push(message))
  const budget = new BackgroundBudget(() => 1e6)
  let answer
  const readOffsets: number[] = []
  const port = {
    budget,
    readPull(request) {
      readOffsets.push(request.ranges[0]?.offset)
      pulls.finish(readPull(new SegmentReader(topic.disk), request))
    },
  }
  const move = { phase: 'copying' }
  const image: any = { partitionById: () => ({ partition: { move } }) }
  const pulls = new ColdPulls({ shard, pullAnswers, image }, port, ({ content }: any) => {
    answer = pullAnswers.answer(content.bounds, (id) => shard.partitions.get(id), 7)
  })
  function pull(highWatermark: number, meanwhile: () => unknown = () => undefined, { nowMs = 0, from = 2 } = {}) {
    const content = {
      kind: 'pull',
      imageVersion: 0,
      bounds: [{ partitionId: 1, logStartOffset: 0, highWatermark }],
    } as const
    answer = undefined
    pulls.receive({ slot: 0, setId: 0, from, to: 1, content }, content)
    pulls.deliverRead(nowMs)
    if (answer === undefined) {
      pulls.step(nowMs)
      meanwhile()
      pulls.deliverRead(nowMs)
    }
    const isCold = answer?.body.buffer instanceof SharedArrayBuffer
    const sent = answer && { ...answer, body: answer.body.slice(), isCold }
    pulls.step(nowMs)
    return sent
  }
  return { topic, shard, errors, budget, move, pulls, pull, readOffsets }
}

function offsetsOf({ body }): { start: number; end: number } {
  const batches: RecordBatchView[] = []
  readChanges(body, { append: (_, bytes) => void batches.push(new RecordBatchView(bytes)), logStart: () => undefined })
  return { start: batches[0].baseOffset, end: batches.at(-1)!.lastOffset + 1 }
}

describe('pulls of records that are in segments', () => {
  for (const keyCount of [1e6, 100, 20]) {
    it(`continue a copy without a hole, after compaction of ${keyCount} keys`, () => {
      const { topic, pull } = source(keyCount, keyCount)
      const records: unknown[] = []
      let [offset, coldCount] = [0, 0]
      const append = (_: number, bytes: Uint8Array) => {
        expect(new RecordBatchView(bytes).baseOffset).to.equal(offset)
        offset = new RecordBatchView(bytes).lastOffset + 1
        records.push(...recordsIn(bytes.slice()))
      }
      for (let isComplete = false; !isComplete;) {
        const { body, reference, completeIndex, isCold } = pull(offset)
        expect(isBodyOf(reference, body)).to.equal(true)
        readChanges(body, { append, logStart: () => undefined })
        isComplete = completeIndex === 7
        coldCount += Number(isCold)
      }
      expect(offset).to.equal(topic.history.all.length)
      expect(records).to.deep.include.members(topic.history.live)
      if (keyCount === 1e6) expect(coldCount).to.be.above(3)
    })
  }

  it('drop what was read while the partition was compacted or deleted', () => {
    const { shard, pull } = source(1)
    expect(pull(0).isCold).to.equal(true)
    expect(pull(0, () => (shard.rewrites.of = () => 999)).isCold).to.equal(false)
    expect(pull(0, () => shard.partitions.delete(1)).body).to.have.length(0)
  })

  describe('are read ahead', () => {
    function afterTwoPulls() {
      const made = source(1)
      const second = offsetsOf(made.pull(0)).end
      const third = offsetsOf(made.pull(second)).end
      expect(made.readOffsets).to.deep.equal([0, second, third])
      made.readOffsets.length = 0
      return { ...made, second, third }
    }

    it('for a single copy, and each range once', () => {
      const { pull, third, readOffsets } = afterTwoPulls()
      expect(offsetsOf(pull(third)).start).to.equal(third)
      expect(readOffsets).not.to.include(third)
    })

    it('in vain if the copy asks for other records', () => {
      const { pull, second } = afterTwoPulls()
      expect(offsetsOf(pull(second)).start).to.equal(second)
    })

    it('in vain if the copy asks late', () => {
      const { pull, third, readOffsets } = afterTwoPulls()
      expect(offsetsOf(pull(third, undefined, { nowMs: 1001 })).start).to.equal(third)
      expect(readOffsets[0]).to.equal(third)
    })

    it('for nobody while copies take turns', () => {
      const { pull, readOffsets } = source(1)
      for (const from of [2, 3, 2, 3]) pull(0, undefined, { from })
      expect(readOffsets).to.deep.equal([0, 0, 0, 0])
    })
  })

  it('never pass on a damaged batch', () => {
    const {
      topic: { disk },
      shard,
      pull,
      errors,
    } = source(1)
    disk.write(disk.open(shard.partitions.get(1)!.log.segmentFor(0)!.path, 'read-write'), Buffer.from('???'), 100)
    expect(pull(0)).to.equal(undefined)
    expect(errors.join()).to.include("can't catch up from here")
  })

  it('wait for the budget, unless the records are in memory or their move is closing', () => {
    const { topic, budget, move, pulls, pull } = source(1)
    budget.shrink()
    pull(0)
    expect(pull(0)).to.equal(undefined)
    expect(pulls.dueMs).to.be.within(0.001, 1)
    expect(pull(topic.history.all.length - 1).completeIndex).to.equal(7)
    move.phase = 'closing'
    expect(pull(0).body.length).to.be.above(0)
  })
})
