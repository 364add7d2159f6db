/**
 * The count of losses that a standby gives its topics.
 * Runs on: the test process, in simulated time.
 */
import { expect } from 'chai'
import { ArchiveOperator } from '../../simulation/archive/archive-operator.js'
import { ArchiveWorld } from '../../simulation/archive/archive-world.js'

describe('a forced promotion', () => {
  it('keeps the loss that it has counted when a replaced archivist takes its steps again', async () => {
    const world = new ArchiveWorld(1)
    const { time } = world
    time.hasFaults = false
    await time.run(async () => {
      const operator = new ArchiveOperator(world)
      const east = world.add('east', 'east', 'west')
      operator.createTopics(east)
      await operator.wholePoint(east)
      const west = world.add('west', 'west', 'east')
      const follow = () => west.region.role === 'standby' || operator.command(west, 'follow')
      await operator.until('nothing is staged', () => west.region.staged, follow)

      // The plan that ends the promotion is refused once, so all steps before it are repeated.
      const apply = west.apply.bind(west)
      const counts = []
      let refusals = 0
      west.apply = (command) => {
        if (command.plan?.region?.role === 'primary' && refusals++ === 0) command = { ...command, archiveRevision: -1 }
        const result = apply(command)
        counts.push(west.image.topicByName('chats')?.archive?.losses ?? 0)
        return result
      }
      west.unreachableUrl = 'east'
      const promote = () => west.region.change !== undefined || operator.command(west, 'promote')
      await operator.until('the promotion does not end', () => west.region.role === 'primary', promote)
      expect(refusals).to.equal(2)
      expect(new Set(counts.slice(counts.indexOf(1)))).to.deep.equal(new Set([1]))
    })
  })
})
