/**
 * Random logs of Kafka become batches for either kind of target, without a cluster.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { migrationLimits } from '#core/base/config/migration-limits.js'
import { topicConfigOf } from '#core/base/config/topic-config.js'
import * as kafka from '#core/wire/kafka/messages.generated.js'
import { problemIn } from '#core/storage/log/batch-refusal.js'
import { copyMark } from '#core/storage/log/copied-batch.js'
import { crc32cOf } from '#core/storage/log/crc32c.js'
import { BatchAttribute, BatchLayout, RecordBatchView } from '#core/storage/log/record-batch.js'
import { denseBatches } from '#src/tools/migrate/dense-batches.js'
import { exactBatches } from '#src/tools/migrate/exact-batches.js'
import { committedIn } from '#src/tools/migrate/kafka/fetch.js'
import { OffsetMap } from '#src/tools/migrate/offset-map.js'
import { admitBatch } from '#workers/shard/batch-admission.js'
import { IncomingBatch } from '#workers/shard/incoming-batch.js'
import { type ForeignBatch, foreignBatch, ForeignLog, recordsIn, type SeenRecord } from '../../support/foreign-log.js'
import { batchOf } from '../../support/kafka-fixture.js'
import { type Random, seedOfRun, withSeed } from '../../../bench/support/random.js'

const replay = 'npm test -- test/unit/migrate/batches.test.ts'

function admitted(bytes: Uint8Array, migrating: string): string {
  const config = topicConfigOf({ migrating })
  const code = admitBatch(
    bytes,
    new RecordBatchView(bytes).view,
    0,
    bytes.length,
    config,
    Date.now(),
    new IncomingBatch(),
  )
  return code === 0 ? 'ok' : (problemIn(code) ?? `code ${code}`)
}

function forEachLog(check: (log: ForeignLog, random: Random) => void): void {
  withSeed(seedOfRun(), replay, (random) => {
    for (let round = 0; round < 12; round++) check(new ForeignLog(random, 40), random)
  })
}

describe('batches of a migration', () => {
  it('keep every committed record at its offset, and cover all offsets, for StreamBus', () => {
    forEachLog((log, random) => {
      const seen: SeenRecord[] = []
      for (let endOffset = 0; endOffset < log.endOffset;) {
        const offset = Math.max(endOffset, log.startOffset)
        for (const { bytes, targetOffset, targetEnd } of exactBatches(
          committedIn(log.fetch(offset, random), offset, 'Kafka'),
          offset,
          endOffset,
        )) {
          const { baseOffset, lastOffset } = new RecordBatchView(bytes)
          expect([admitted(bytes, 'true'), baseOffset, targetOffset, lastOffset + 1]).to.deep.equal([
            'ok',
            endOffset,
            endOffset,
            targetEnd,
          ])
          expect(new RecordBatchView(bytes).maxTimestamp, 'even a gap has a time').to.be.above(0)
          seen.push(...recordsIn(bytes))
          endOffset = targetEnd
          // The process is killed.
          if (random.chance(0.1)) break
        }
      }
      expect(seen).to.deep.equal(log.committed)
    })
  })

  it('leave no gaps for Kafka, and every offset translates to the same next record', () => {
    forEachLog((log, random) => {
      const map = new OffsetMap()
      const target = {
        producerId: 7,
        maxMessageBytes: random.pick([300, 1 << 20]),
        sourceOf: map.sourceOf.bind(map),
        addStep: map.add.bind(map),
      }
      const seen: string[] = []
      while (map.sourceOf(seen.length) < log.endOffset) {
        const offset = Math.max(map.sourceOf(seen.length), log.startOffset)
        for (const { bytes } of denseBatches(
          committedIn(log.fetch(offset, random), offset, 'StreamBus'),
          offset,
          seen.length,
          target,
        )) {
          if (random.chance(0.2)) break
          expect([admitted(bytes, 'false'), new RecordBatchView(bytes).baseSequence]).to.deep.equal(['ok', seen.length])
          seen.push(...recordsIn(bytes).map(({ content }) => content))
        }
      }
      expect(seen).to.deep.equal(log.committed.map(({ content }) => content))
      for (const offset of [
        0,
        log.endOffset,
        ...log.committed.flatMap((one) => [one.offset - 1, one.offset, one.offset + 1]),
      ]) {
        expect(map.targetOf(offset), `offset ${offset}`).to.equal(
          log.committed.filter((one) => one.offset < offset).length,
        )
      }
    })
  })

  it('skip for Kafka what an earlier run found compacted, so that its map stays true', () => {
    const map = new OffsetMap()
    map.add(1, 2)
    const batch = new RecordBatchView(
      foreignBatch({ baseOffset: 0, records: ['a', 'b', 'c'].map((text) => ({ value: { text } })) }),
    )
    const target = {
      producerId: 7,
      maxMessageBytes: 1 << 20,
      sourceOf: map.sourceOf.bind(map),
      addStep: map.add.bind(map),
    }
    const [only] = denseBatches({ batches: [batch], nextOffset: 3 }, 0, 0, target)
    expect(recordsIn(only!.bytes).map(({ content }) => JSON.parse(content)[2])).to.deep.equal(['a', 'c'])
  })

  it('go to Kafka as they are if they are large and have no gaps', () => {
    const map = new OffsetMap()
    const target = {
      producerId: 7,
      maxMessageBytes: 1 << 20,
      sourceOf: map.sourceOf.bind(map),
      addStep: map.add.bind(map),
    }
    const batches = [['a'], ['b'.repeat(1 << 17), 'c'], ['d'], ['e']].map((values, at) => {
      const batch = new RecordBatchView(batchOf(values))
      batch.baseOffset = 10 * at
      return batch
    })
    const sent = denseBatches({ batches, nextOffset: 31 }, 0, 0, target)
    expect(sent.map(({ targetOffset }) => targetOffset)).to.deep.equal([0, 1, 3])
    expect(sent[1]!.bytes.buffer).to.equal(batches[1]!.bytes.buffer)
    expect([0, 1, 2, 3, 4, 5].map((offset) => map.sourceOf(offset))).to.deep.equal([0, 10, 11, 20, 30, 31])
  })

  it('get the same map from steps in any order, and from stale ones', () => {
    withSeed(seedOfRun(), replay, (random) => {
      const steps = Array.from({ length: 60 }, () => [random.below(40), random.below(50)] as const)
      const map = new OffsetMap()
      for (const [target, shift] of steps) map.add(target, target + shift)
      for (let offset = 0; offset < 45; offset++) {
        const shifts = steps.filter(([target]) => target <= offset).map(([, shift]) => shift)
        expect(map.sourceOf(offset)).to.equal(offset + Math.max(0, ...shifts))
      }
    })
  })

  it('are refused when the source returns damage, an old format, or an absurd gap', () => {
    const fetched = (records: Uint8Array) => () =>
      committedIn({ ...kafka.defaultFetchResponsePartitionData(), records }, 0, 'Kafka')
    const sound = () => foreignBatch({ baseOffset: 0, records: [{}, {}] })
    expect(fetched(sound().fill(9, 70, 71))).to.throw('the batch that Kafka returned for offset 0 fails its CRC-32C')
    expect(fetched(sound().fill(1, BatchLayout.magicAt, BatchLayout.crcAt))).to.throw('from before Kafka 0.11')
    expect(fetched(sound().fill(255, BatchLayout.lengthAt, BatchLayout.leaderEpochAt))).to.throw('says a length')
    expect(fetched(Buffer.concat([sound(), sound()])))
      .to.throw('overlaps')
      .with.property('name', 'MIGRATION_FAILED')
    expect(() => exactBatches({ batches: [], nextOffset: migrationLimits.gapOffsets + 1 }, 0, 0)).to.throw('jump')
  })

  it('may have an epoch or a sequence without a producer id, as kafkajs, Sarama and aiokafka write them', () => {
    for (const [epoch, sequence] of [
      [0, 0],
      [-1, 0],
      [0, -1],
    ] as const) {
      const records = foreignBatch({ baseOffset: 0, records: [{ value: { text: 'a' } }] })
      const { view } = new RecordBatchView(records)
      view.setInt16(BatchLayout.producerEpochAt, epoch)
      view.setInt32(BatchLayout.baseSequenceAt, sequence)
      const fetched = () => committedIn({ ...kafka.defaultFetchResponsePartitionData(), records }, 0, 'Kafka')
      expect(fetched).to.throw('fails its CRC-32C')
      view.setUint32(BatchLayout.crcAt, crc32cOf(records, BatchLayout.attributesAt))
      expect(exactBatches(fetched(), 0, 0).map(({ bytes }) => admitted(bytes, 'true'))).to.deep.equal(['ok'])
    }
  })

  const copies: Record<string, readonly [Partial<ForeignBatch>, string]> = {
    'with gaps': [{ records: [{ offsetDelta: 1 }, { offsetDelta: 4 }], offsetCount: 6 }, 'ok'],
    'without records': [{ records: [], offsetCount: 2 ** 30 }, 'ok'],
    'of too many offsets': [{ offsetCount: 2 ** 30 + 1 }, 'count'],
    'with a record beyond its end': [{ records: [{ offsetDelta: 3 }], offsetCount: 3 }, 'offsetDelta'],
    'with records out of order': [{ records: [{ offsetDelta: 2 }, { offsetDelta: 2 }], offsetCount: 9 }, 'offsetDelta'],
    'with a negative offset delta': [{ records: [{ offsetDelta: -1 }], offsetCount: 9 }, 'offsetDelta'],
    'with a codec and no records': [{ records: [], offsetCount: 1, codec: 1 }, 'count'],
    'with a producer id': [{ producerId: 3 }, 'producer'],
    'that is a marker': [{ attributes: BatchAttribute.control }, 'attributes'],
    'of a transaction': [{ attributes: BatchAttribute.transactional }, 'attributes'],
  }
  for (const [name, [fields, verdict]] of Object.entries(copies)) {
    it(`are judged by the shard: a copy ${name} is ${verdict === 'ok' ? 'taken' : 'refused'}`, () => {
      const bytes = foreignBatch({ baseOffset: 0, records: [{}], ...fields })
      expect(admitted(bytes, 'true')).to.equal('migrating')
      new RecordBatchView(bytes).partitionLeaderEpoch = copyMark
      expect([admitted(bytes, 'true'), admitted(bytes, 'false')]).to.deep.equal([verdict, 'copied'])
    })
  }
})
