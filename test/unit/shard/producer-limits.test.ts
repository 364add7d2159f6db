/**
 * Limits on the producers that a shard remembers: who is forgotten, who is refused, and what an opening keeps.
 * Runs on: the test process, a shard inline on a disk in memory.
 */
import { expect } from 'chai'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { topicConfigOf } from '#core/base/config/topic-config.js'
import { errorTable } from '#core/base/errors/error-table.js'
import { ProducerState } from '#core/storage/log/producer-state.js'
import { Partition, type PartitionHost } from '#workers/shard/partition.js'
import { ProducerLimits } from '#workers/shard/producer-limits.js'
import type { Journal } from '#workers/shared/journal.js'
import type { SegmentedLog } from '#workers/shared/segmented-log/segmented-log.js'
import { makeBatch } from '../../support/log-fixture.js'
import { OneTopic } from '../../../bench/support/one-topic.js'

const rememberedMs = fixedLimits.activeProducerMs
const tooMany = errorTable.TOO_MANY_PRODUCERS.code
const outOfOrder = errorTable.OUT_OF_ORDER_SEQUENCE_NUMBER.code
/** A shard with this heap remembers 64 producers, 8 of them for one partition. */
const smallHeapBytes = 64 * 4096

function started(shardHeapBytes = smallHeapBytes): OneTopic {
  const one = new OneTopic(1)
  one.shardHeapBytes = shardHeapBytes
  one.start({ flush: 'commit' })
  return one
}

function partitionOf(one: OneTopic): Partition {
  return [...one.broker.shards[0]!.shard.partitions.values()][0]!
}

function produceAs(one: OneTopic, id: number, sequence: number): number {
  return one.send(makeBatch({ baseOffset: 0, producer: { id, epoch: 0, sequence } })).code
}

/** Moves batches into segments until all before them are there. */
function fillSegments(one: OneTopic): void {
  for (let count = 0; count < 20; count++) one.produce(30_000)
  one.turns(200)
}

function knownIds(state: ProducerState): number[] {
  return Array.from({ length: 1000 }, (_, id) => id).filter((id) => state.epochOf(id) >= 0)
}

describe('the producers that a shard remembers', () => {
  it('are limited: new ones are refused while all are active', () => {
    const one = started()
    for (let id = 0; id < 8; id++) expect(produceAs(one, id, 0)).to.equal(0)
    expect(produceAs(one, 8, 0)).to.equal(tooMany)
    expect(produceAs(one, 3, 1), 'a known producer goes on').to.equal(0)
    expect(one.produce().code, 'a producer without an id needs no memory').to.equal(0)
  })

  it('include those of which a partition has only markers', () => {
    const one = started()
    const completion = { agreed: () => undefined, takenBack: () => undefined }
    const mark = (producerId: number, serial = 1) =>
      partitionOf(one).endTransaction({ producerId, epoch: 0, serial, isCommit: false }, completion, 0)
    for (let id = 0; id < 8; id++) expect(mark(id)).to.equal(0)
    expect([mark(8), mark(3, 2)], 'no transaction is kept waiting').to.deep.equal([0, 0])
    expect(knownIds(partitionOf(one).producers)).to.have.lengthOf(8)
    expect(partitionOf(one).logEndOffset).to.equal(9)
  })

  it('lose the longest silent when another comes; it must ask for a new id', () => {
    const one = started()
    for (let id = 0; id < 8; id++) produceAs(one, id, 0)
    expect(produceAs(one, 8, 0), 'the first search marks who is silent').to.equal(tooMany)
    for (let pass = 0; pass < 4; pass++) {
      one.broker.nowMs += rememberedMs / 4
      for (const id of [0, 1, 2, 3, 4, 5]) produceAs(one, id, pass + 1)
    }
    expect(produceAs(one, 8, 0)).to.equal(0)
    expect(knownIds(partitionOf(one).producers)).to.deep.equal([0, 1, 2, 3, 4, 5, 8])
    expect(produceAs(one, 7, 1)).to.equal(outOfOrder)
    expect(produceAs(one, 5, 4), 'a batch that is sent again is still recognised').to.equal(0)
    expect(produceAs(one, 5, 5)).to.equal(0)
  })

  it('are limited in the copy that goes to disk, too', () => {
    const one = started()
    for (let id = 0; id < 200; id++) {
      one.broker.nowMs += rememberedMs
      if (produceAs(one, id, 0) === tooMany) one.broker.nowMs += rememberedMs
      if (id % 50 === 49) fillSegments(one)
    }
    const { producers, log } = partitionOf(one)
    expect(producers.producerCount).to.be.within(1, 8)
    expect(log.producers.producerCount).to.be.at.most(2 * 8 + 16)
  })

  for (const end of ['stop', 'kill'] as const) {
    it(`are the newest after an opening with less memory; ended by ${end}`, () => {
      const one = started(smallHeapBytes * 8)
      for (let id = 0; id < 60; id++) expect(produceAs(one, id, 0)).to.equal(0)
      expect(produceAs(one, 0, 1)).to.equal(0)
      if (end === 'stop') one.broker.stop()
      one.kill()
      one.shardHeapBytes = smallHeapBytes
      one.start({ flush: 'commit' })
      const { producers, log } = partitionOf(one)
      expect(knownIds(producers)).to.deep.equal([0, 53, 54, 55, 56, 57, 58, 59])
      expect(knownIds(log.producers)).to.deep.equal(knownIds(producers))
      expect(produceAs(one, 0, 2)).to.equal(0)
    })
  }

  it('have ids that the cluster allocated', () => {
    const one = started()
    expect(produceAs(one, 999, 0)).to.equal(0)
    for (const id of [1000, 2 ** 52]) {
      expect(produceAs(one, id, 0)).to.equal(errorTable.UNKNOWN_PRODUCER_ID.code)
      expect(produceAs(one, id, 5)).to.equal(errorTable.UNKNOWN_PRODUCER_ID.code)
    }
  })
})

describe('the limit of all partitions of a shard', () => {
  function partitionsWith(counts: readonly number[]): Map<number, Partition> {
    const entries = counts.map((count, partitionId) => {
      const producers = new ProducerState()
      for (let id = 0; id < count; id++) producers.append(id, 0, 0, 1, id, 0)
      const log = { logStartOffset: 0, endOffset: count, producers: new ProducerState().copyFrom(producers) }
      const identity = { partitionId, partition: 0, topicId: '0'.repeat(32), topicName: 't', leaderEpoch: 0 }
      const config = topicConfigOf({})
      const parts = { identity, config, log: log as unknown as SegmentedLog, producers, ring: {} as Journal }
      return [partitionId, new Partition(parts, {} as PartitionHost)] as const
    })
    return new Map(entries)
  }

  it('refuses new producers until some were silent for minutes, then makes room for several', () => {
    const partitions = partitionsWith(Array.from({ length: 16 }, () => 4))
    const limits = new ProducerLimits(partitions, smallHeapBytes)
    for (const partition of partitions.values()) limits.opened(partition)
    const first = partitions.get(0)!
    expect(limits.admits(first, 0)).to.equal(false)
    expect(limits.admits(first, rememberedMs - 1)).to.equal(false)
    for (const partition of partitions.values()) partition.producers.markActive(0)
    expect(limits.admits(first, rememberedMs + 1000)).to.equal(true)
    for (const { producers, log } of partitions.values()) {
      expect(knownIds(producers)).to.deep.equal([0])
      expect(knownIds(log.producers)).to.deep.equal([0])
    }
  })

  it('leaves room for the others when some partitions get all the new producers they can', () => {
    const partitions = partitionsWith(Array.from({ length: 16 }, () => 0))
    const limits = new ProducerLimits(partitions, smallHeapBytes)
    const fill = (first: number, end: number): number => {
      let admitted = 0
      for (let id = 0; id < 64; id++) {
        for (let index = first; index < end; index++) {
          const partition = partitions.get(index)!
          if (!limits.admits(partition, 0)) continue
          partition.producers.append(id, 0, 0, 1, id, 0)
          admitted++
        }
      }
      return admitted
    }
    expect(fill(0, 10)).to.be.within(50, 60)
    expect(fill(10, 12), 'of others').to.be.at.least(4)
  })

  it('is kept while partitions are opened: those with the most producers lose the oldest', () => {
    const partitions = partitionsWith([2, 8, 8, 8, 8, 8, 8, 8, 8, 8, 3])
    const opened = new Map<number, Partition>()
    const limits = new ProducerLimits(opened, smallHeapBytes)
    for (const [id, partition] of partitions) {
      opened.set(id, partition)
      limits.opened(partition)
    }
    const counts = [...partitions.values()].map(({ producers }) => producers.producerCount)
    expect(counts).to.deep.equal([2, 4, 4, 4, 4, 4, 4, 4, 4, 8, 3])
    expect(knownIds(partitions.get(1)!.producers)).to.deep.equal([4, 5, 6, 7])
  })
})
