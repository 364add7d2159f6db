/**
 * Changes of region during which the archivist is replaced.
 * Runs on: the test process, in simulated time.
 */
import { expect } from 'chai'
import { ArchiveOperator } from '../../simulation/archive/archive-operator.js'
import { ArchiveWorld } from '../../simulation/archive/archive-world.js'

async function withRegions(script): Promise<void> {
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
    await script({ time, operator, east, west })
  })
}

describe('a change of the archivist', () => {
  it('keeps the loss that a forced promotion has counted', () =>
    withRegions(async ({ operator, west }) => {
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
    }))

  for (const when of ['during', 'after']) {
    it(`lets a switch end if the old one changes the role ${when} its successor's first round`, () =>
      withRegions(async ({ time, operator, east, west }) => {
        const switches = () => operator.command(east, 'switch')
        const { regions } = east.brokers[east.controller].node['archivist']
        const finishSwitch = regions.finishSwitch.bind(regions)
        regions.finishSwitch = async (outcome) => {
          if (outcome.isFinal) {
            east.elect((east.controller + 1) % 3, 4000)
            for (const { size } = east.store.everStored; east.store.everStored.size === size;) await time.sleep(1)
            while (when === 'after' && east.image.archive.point.name === outcome.catalog.name) await time.sleep(1)
          }
          return finishSwitch(outcome)
        }
        west.unreachableUrl = 'east'
        await operator.until('switch is refused', () => east.region.role !== 'primary', switches)
        await time.sleep(6000)
        west.unreachableUrl = ''
        await operator.until('the switch does not end', () => west.region.role === 'primary')
        expect([east.region.role, west.region.fork.isLossy]).to.deep.equal(['standby', false])
      }))
  }
})
