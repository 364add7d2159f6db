/**
 * A broker that gets the first call of a cut only after the others have cut their records.
 * Runs on: the test process, in simulated time.
 */
import { expect } from 'chai'
import { ArchiveOperator } from '../../simulation/archive/archive-operator.js'
import { ArchiveWorld } from '../../simulation/archive/archive-world.js'

/** Its clients use no transactions, whose hold would lapse. */
const seed = 5

describe('a cut that reaches the leader of the groups late', () => {
  for (const frozenMs of [7000, 12_000]) {
    it(`gives no whole point after ${frozenMs} ms, because a group may be ahead of its topic`, async () => {
      const world = new ArchiveWorld(seed)
      const { time } = world
      time.hasFaults = false
      await time.run(async () => {
        const cluster = world.add('east', 'east')
        const operator = new ArchiveOperator(world)
        cluster.create('bank', 1, { 'retention.ms': '-1' })
        cluster.createInternal('__consumer_offsets')
        for (const log of cluster.logs.values()) cluster.moveLeader(log, log.name === 'bank' ? 2 : 1)
        await operator.wholePoint(cluster)
        cluster.brokers[1].frozenUntilMs = time.nowMs + frozenMs
        const before = cluster.image.archive.point.number
        while (cluster.image.archive.point.number === before) await time.sleep(5)
        expect(cluster.image.archive.point.isWhole).to.equal(false)
        await operator.wholePoint(cluster)
      })
    })
  }
})
