/**
 * Follows what `region`, `backup` and `restore` print when a region's archive is lost or has expired.
 * Runs on: the test process with brokers in it. Touches: a temporary folder.
 */
import { expect } from 'chai'
import { type ArchivedBroker, tiered } from '../../support/archive-fixture.js'
import { until } from '../../support/until.js'
import { follow, offsetOf, range, restoredBy, type, typeUntil, valuesOf } from './operator.js'
import {
  archiveOf,
  at,
  catchUp,
  expectPair,
  failing,
  loseArchive,
  rebuild,
  stage,
  startPair,
  status,
  switchTo,
  useStage,
} from './region-pair.js'

describe('the remedies for the lost archive of a region', () => {
  let [eu, us] = [] as ArchivedBroker[]
  const pair = async (size = 1) => void ([eu, us] = await startPair(size))
  useStage()

  it('keep the standby following when either bucket is lost', async () => {
    await pair()
    loseArchive('eu')
    await eu.write('orders', 10, 5)
    const ofStandby = await status(us, 'once its next backup has failed')
    await eu.problem(/is empty, but/)
    await follow('If the archive is lost', await follow('has lost only its archive', ofStandby, at(eu, failing)))
    await expectPair(eu, us, range(15))
    await follow('has points of its own', await type(eu, 'backup forget --before 0s --yes'), at(us))
    loseArchive('us')
    await follow('If the archive is lost', await typeUntil(us, 'backup status', 'start-over'))
    await eu.write('orders', 15, 5)
    await switchTo(us, eu)
    await expectPair(us, eu, range(20))
    expect(await offsetOf(us, 'shop')).to.equal(6)
  })

  for (const hasSwitched of [false, true]) {
    it(`keep a lost bucket's tiered records in the standby, ${hasSwitched ? 'after' : 'before'} a switch`, async () => {
      await pair()
      await eu.admin.createTopic({ name: 'clicks', configs: tiered })
      await eu.write('clicks', 0, 100, 1000)
      await catchUp(eu, us)
      await us.manage('now')
      if (hasSwitched) await switchTo(us, eu)
      const [primary, standby] = hasSwitched ? [us, eu] : [eu, us]
      await primary.write('clicks', 100, 100, 1000)
      await primary.tier('clicks', 150)
      await catchUp(primary, standby)
      await type(standby, 'backup keep mine')
      loseArchive(hasSwitched ? 'us' : 'eu')
      const reading = valuesOf(primary, 'clicks').catch(() => [])
      await typeUntil(primary, 'backup status', 'start-over')
      const said = await type(primary, 'backup start-over --yes')
      expect(said.text).to.include('These topics are tiered: clicks.')
      await catchUp(primary, standby)
      await reading
      expect((await valuesOf(standby, 'clicks')).length).to.be.below(100)
      await until('no problem is left', () => primary.status().problems.length === 0)
      expect(await valuesOf(primary, restoredBy(await follow('get a copy of', said)))).to.deep.equal(range(200))
      await follow("Then give the standby's point up", said, at(standby))
      const refused = await type(standby, 'restore --topics clicks --at mine --as mine --rough', 1)
      await follow('Restore in the primary region', refused, at(primary))
      expect(await valuesOf(primary, 'mine')).to.deep.equal(range(200))
    })
  }

  it("restore from a standby's own points when all else is lost", async () => {
    await pair()
    expect((await type(us, 'backup now')).text).to.include('backed up what this standby has copied')
    const { number } = await us.manage('now')
    await Promise.all([eu.close(), us.close()])
    loseArchive('eu')
    const other = await stage.start('other')
    await other.point()
    const from = `--from ${archiveOf('us')}`
    await follow(
      'To accept missing records',
      await type(other, `restore ${from} --topics orders --at ${number} --as one`, 1),
    )
    await follow('Prefer the other region', await type(other, `restore ${from} --topics orders --as two`, 1))
    await follow('Newer points have records', await type(other, `restore ${from} --all --at 0`, 1))
    for (const name of ['one', 'two', 'orders']) expect(await valuesOf(other, name)).to.deep.equal(range(10))
    us = await rebuild('us')
    await stage.time.hurry(follow('If that is lost too', await type(us, 'restore --all --take-over --force', 1)))
    await us.write('orders', 10, 1)
    expect(await valuesOf(us, 'orders')).to.deep.equal(range(11))
  })

  it("lead to a standby's rough point when its whole ones have expired", async () => {
    await pair()
    await type(us, 'backup forget --before 0s --yes')
    await us.manage('now')
    const said = await type(eu, `restore --from ${archiveOf('us')} --topics orders --at 0s --as copy`, 1)
    await follow('Choose another time', said, { adding: '--rough' })
    expect(await valuesOf(eu, 'copy')).to.deep.equal(range(10))
  })
})
