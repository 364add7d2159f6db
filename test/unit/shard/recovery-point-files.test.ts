/**
 * The files that say how far segments are right.
 * Runs on: the test process, a shard inline on a disk in memory.
 */
import { expect } from 'chai'
import { crc32cOf } from '#core/storage/log/crc32c.js'
import { firstPoint } from '#core/cluster/replica-set/set-point.js'
import { decodeRecoveryPoints, encodeRecoveryPoints } from '#workers/shared/recovery-point.js'
import { readWhole, writeWhole } from '#workers/shared/segmented-log/replaced-files.js'
import { OneTopic } from '../../../bench/support/one-topic.js'

const path = '/data/journals/shard-0.recovery-point'

function stopped(): OneTopic {
  const one = new OneTopic(1)
  one.start({})
  one.produce()
  one.broker.stop()
  return one
}

describe('a recovery point', () => {
  it('of a single broker keeps the format that every release reads', () => {
    const bytes = readWhole(stopped().disk, path)
    expect([...bytes.subarray(4, 16)]).to.deep.equal([1, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0])
    expect(bytes).to.have.lengthOf(16 + 48 + 4)
  })

  it('that is damaged is named, so that the operator removes the right file', () => {
    const one = stopped()
    writeWhole(one.disk, path, new Uint8Array(3))
    expect(() => one.start({})).to.throw(`${path} is damaged`)
    one.disk.remove(path)
    one.start({})
    expect(one.bounds()).to.deep.equal([0, 1])
  })

  it('with replica sets is not to be removed when it is damaged', () => {
    const points = { partitions: [], sets: [firstPoint(1, 2)], givenUp: [7, 9] }
    const bytes = encodeRecoveryPoints(points, crc32cOf)
    expect(decodeRecoveryPoints(bytes, path, crc32cOf)).to.deep.equal(points)
    bytes[20]! ^= 1
    expect(() => decodeRecoveryPoints(bytes, path, crc32cOf))
      .to.throw()
      .with.property('remedy')
      .that.includes("Don't remove")
  })
})
