/**
 * Follows what `region` prints after planned switches, in regions of one broker and of three.
 * Runs on: the test process with brokers in it. Touches: a temporary folder.
 */
import { expect } from 'chai'
import { type ArchivedBroker, failureOf } from '../../support/archive-fixture.js'
import { until } from '../../support/until.js'
import { filled, follow, range, type } from './operator.js'
import { expectPair, rebuild, startPair, status, switchTo, useStage } from './region-pair.js'

describe('the remedies after a switch of regions', () => {
  let [eu, us] = [] as ArchivedBroker[]
  const pair = async (size = 1) => void ([eu, us] = await startPair(size))
  useStage()

  for (const size of [1, 3]) {
    it(`bring a lost standby of ${size} broker(s) back as a standby, although it was once the primary`, async () => {
      await pair(size)
      await switchTo(us, eu)
      await us.write('orders', 10, 5)
      await until(() => us.status().region.peer?.role === 'standby')
      await eu.close()
      eu = await rebuild('eu', size)
      const said = await status(eu, 'This cluster is new')
      expect(await failureOf(eu.admin.createTopic({ name: 'orders' }))).to.match(/^NOT_PRIMARY/)
      expect((await follow('the role of the lost cluster', said)).text).to.include('comes back as the standby')
      await expectPair(us, eu, range(15))
    })

    it(`give a promoted region of ${size} broker(s) exactly the groups of its point`, async () => {
      await pair(size)
      await filled(eu, 'jobs', 5)
      await eu.admin.createTopic({ name: 'local', configs: { 'backup.enable': 'false' } })
      for (const [group, topic] of [
        ['rebuild', 'orders'],
        ['shop', 'jobs'],
        ['own', 'local'],
      ])
        await eu.admin.resetOffsets(group, 'latest', { topic })
      await switchTo(us, eu)
      await us.admin.deleteGroup('rebuild')
      await type(us, 'group delete shop --yes')
      await us.admin.resetOffsets('shop', 8, { topic: 'orders' })
      await switchTo(eu, us)
      expect((await eu.admin.listGroups()).map(({ group }) => group)).to.deep.equal(['own', 'shop'])
      const { partitions } = await eu.admin.describeGroup('shop')
      expect(partitions.map(({ topic, committedOffset }) => [topic, committedOffset])).to.deep.equal([['orders', 8]])
    })
  }
})
