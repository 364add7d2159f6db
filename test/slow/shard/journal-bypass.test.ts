/**
 * A partition that saturates its shard is synced in its segment instead of the journal, and loses nothing by that.
 * Runs on: the test process, shards inline on a disk in memory.
 */
import { expect } from 'chai'
import { RecordBatchBuilder } from '#core/storage/log/record-batch-builder.js'
import { storageErrorOf } from '#workers/shared/disk.js'
import { SegmentedLog } from '#workers/shared/segmented-log/segmented-log.js'
import { PowerCut } from '../../../bench/support/memory-disk.js'
import { patch } from '../../simulation/canaries.js'
import { BusyTopic, largeBytes } from '../../support/busy-topic.js'

/** Goes in and out of the bypass until a fault at a random disk call, several times. Returns what was lost. */
function play(seed: number, partitionCount: number) {
  const one = new BusyTopic(seed, partitionCount)
  const { random } = one
  let crashesInBypass = 0
  for (let life = 0; life < 3; life++) {
    const fault = random.pick(['power cut', 'power cut', 'kill', 'EIO'] as const)
    let callsLeft = random.between(1, 900 * partitionCount)
    one.fault = () => (--callsLeft === 0 ? fault : undefined)
    try {
      for (let phase = 0; phase < 4 && !one.isDown; phase++) {
        one.saturate()
        for (let left = random.below(60); left > 0 && !one.isDown; left--) one.write(largeBytes)
        for (let left = random.below(40); left > 0 && !one.isDown; left--) one.write(100)
      }
    } catch (error) {
      if (!(error instanceof PowerCut)) throw error
    }
    if (one.areAllBypassing) crashesInBypass++
    one.fault = () => undefined
    if (fault === 'power cut') one.cutPower()
    else one.kill()
    one.start({})
  }
  one.cutPower()
  one.start({})
  return { missing: one.missing(), crashesInBypass }
}

describe('a partition that saturates its shard', () => {
  const seeds = Array.from({ length: Number(process.env['STREAMBUS_SEEDS'] ?? 10) }, (_, index) => index + 1)

  it('writes nothing to the journal, until its commits are small again', () => {
    const one = new BusyTopic(1)
    const { journal } = one.broker.shards[0]!.shard
    one.saturate()
    const position = journal.committedPosition
    for (let count = 0; count < 40; count++) one.write(largeBytes)
    expect(journal.committedPosition).to.equal(position)
    for (let count = 0; count < 40; count++) one.write(100)
    expect(one.partition.isBypassing).to.equal(false)
    expect(journal.committedPosition).to.be.above(position)
    expect(one.missing()).to.deep.equal([])
  })

  for (const fails of [false, true]) {
    it(`answers and shows nothing while a turn waits for a sync that ${fails ? 'fails' : 'succeeds'}`, () => {
      const one = new BusyTopic(1)
      const { shard } = one.broker.shards[0]!
      one.saturate()
      const [offset, count] = [one.partition.highWatermark, one.acknowledged.size]
      const finishTurn = shard.finishTurn.bind(shard)
      const watermarks = []
      shard.finishTurn = () => {
        if (shard.commit.unsyncedPath === undefined) return finishTurn()
        watermarks.push(one.partition.highWatermark)
        if (fails) shard.takeOffline(storageErrorOf('sync', shard.commit.unsyncedPath, 5))
        return finishTurn()
      }
      one.write(largeBytes)
      expect(watermarks).to.deep.equal([offset])
      expect(one.acknowledged.size - count).to.equal(fails ? 0 : 1)
      expect(one.partition.highWatermark - offset).to.equal(fails ? 0 : 1)
    })
  }

  it('stays in the journal if its commits are small, or if settling keeps up', () => {
    const one = new BusyTopic(2)
    one.saturate(100)
    expect(one.partition.isBypassing).to.equal(false)
    for (let count = 0; count < 50; count++) {
      one.turns(60)
      one.write(5000)
    }
    expect(one.partition.isBypassing).to.equal(false)
  })

  it('is joined by up to three others, but not by a quiet one', () => {
    const one = new BusyTopic(5, 5)
    for (const busyIds of [[1], [1, 2], [1, 2, 3, 4]]) {
      one.busyIds = [5]
      one.write(100)
      one.busyIds = busyIds
      one.saturate()
      expect(one.bypassingIds).to.have.members(busyIds)
    }
    one.busyIds = [5]
    one.saturate()
    expect([one.bypassingIds, one.missing()]).to.deep.equal([[5], []])
  })

  it('stays in the journal among five, or if the further syncs would cost more than they save', () => {
    for (const [partitionCount, valueBytes] of [
      [5, largeBytes],
      [4, 5000],
    ]) {
      const one = new BusyTopic(6, partitionCount)
      for (let count = 0; count < 100; count++) {
        one.write(valueBytes, 'waits')
        expect(one.bypassingIds).to.deep.equal([])
      }
    }
  })

  it('stays in the journal while the load moves from one partition to the next', () => {
    const one = new BusyTopic(7, 8)
    for (let count = 0; count < 200; count++) {
      one.busyIds = [1 + ((count >> 2) % 8)]
      one.write(largeBytes, 'waits')
      expect(one.bypassingIds).to.deep.equal([])
    }
  })

  it('returns to the journal alone when it has gone quiet beside a busy one', () => {
    const one = new BusyTopic(8, 2)
    one.saturate()
    expect(one.bypassingIds).to.deep.equal([1, 2])
    one.busyIds = [1]
    for (let count = 0; count < 200; count++) one.write(largeBytes)
    expect([one.bypassingIds, one.missing()]).to.deep.equal([[1], []])
  })

  for (const partitionCount of [1, 3]) {
    it(`loses no acknowledged record to power cuts, kills and disk errors, as one of ${partitionCount}`, () => {
      let crashesInBypass = 0
      for (const seed of seeds) {
        const outcome = play(seed, partitionCount)
        expect(outcome.missing, `seed ${seed}`).to.deep.equal([])
        crashesInBypass += outcome.crashesInBypass
      }
      expect(crashesInBypass).to.be.at.least(seeds.length)
    })

    it(`would lose some without the sync of its segment, as one of ${partitionCount}`, () => {
      const restores = ['syncRecords', 'markSynced'].map((name) =>
        patch(SegmentedLog.prototype, name, () => () => undefined),
      )
      try {
        expect(seeds.some((seed) => play(seed, partitionCount).missing.length > 0)).to.equal(true)
      } finally {
        for (const restore of restores) restore()
      }
    })
  }

  it('leaves none of its records in the journal, where recovery would take its segments for a copy', () => {
    for (const seed of seeds) {
      const one = new BusyTopic(seed)
      const { settler, journal, volatileRing } = one.broker.shards[0]!.shard
      // A round of 64 KiB ends inside the last of these commits.
      for (let left = 6; left > 0; left--) one.write(largeBytes)
      settler.switchRing(one.partition, volatileRing)
      one.broker.until(() => one.partition.isBypassing, 'the switch')
      expect(journal.usedBytes, `seed ${seed}`).to.equal(0)
    }
  })

  it('acknowledges nothing when that sync fails', () => {
    const one = new BusyTopic(3)
    one.saturate()
    one.fault = (operation, path) => (operation === 'sync' && path.endsWith('.log') ? 'EIO' : undefined)
    expect(one.produce(largeBytes).code).not.to.equal(0)
    expect(one.broker.failure?.message).to.include('sync')
  })

  it("returns to the journal for a coordinator's batch, and stays there", () => {
    const one = new BusyTopic(4)
    one.saturate()
    const builder = new RecordBatchBuilder()
    builder.append(null, new Uint8Array(10), one.broker.nowMs)
    const batch = builder.finish()
    one.broker.until(() => one.broker.append(one.partitionId, batch, () => undefined), 'the batch is taken')
    expect(one.partition.isBypassing).to.equal(false)
    one.saturate()
    expect(one.partition.isBypassing).to.equal(false)
  })

  it('keeps its log start, and its syncs when the topic is altered', () => {
    for (const seed of seeds) {
      const one = new BusyTopic(seed)
      one.saturate()
      one.write(largeBytes)
      const logStartOffset = one.deleteRecords(-1)
      one.acknowledged.clear()
      for (const flush of ['os', 'commit']) {
        one.alter({ flush })
        one.write(largeBytes)
      }
      one.saturate()
      one.alter({ 'retention.ms': '-1' })
      one.write(largeBytes)
      one.cutPower()
      one.start({})
      expect([one.bounds()[0], one.missing()], `seed ${seed}`).to.deep.equal([logStartOffset, []])
    }
  })
})
