/**
 * Follows what `region` and a takeover print when regions are lost.
 * Runs on: the test process with brokers in it. Touches: a temporary folder.
 */
import { cpSync, renameSync, writeFileSync } from 'node:fs'
import { expect } from 'chai'
import { promotionLeap } from '#core/archive/reservations.js'
import { type ArchivedBroker } from '../../support/archive-fixture.js'
import { until } from '../../support/until.js'
import { addressOf, filled, follow, offsetOf, range, restoredBy, type, typeUntil, valuesOf } from './operator.js'
import {
  archiveOf,
  at,
  catchUp,
  expectPair,
  loseArchive,
  rebuild,
  roleOf,
  stage,
  start,
  startPair,
  status,
  switchTo,
  useStage,
} from './region-pair.js'

describe('the remedies for a lost region', () => {
  let [eu, us] = [] as ArchivedBroker[]
  const pair = async (size = 1) => void ([eu, us] = await startPair(size))
  useStage()

  it('promote one of two standbys', async () => {
    await pair()
    await us.close()
    const earlier = `${archiveOf('us')}-earlier`
    cpSync(archiveOf('us'), earlier, { recursive: true })
    us = await start('us')
    await type(us, 'region promote --force --yes')
    await typeUntil(eu, 'region rejoin --yes', 'this region is a standby now')
    await us.write('orders', 10, 5)
    await catchUp(us, eu)
    await us.close()
    loseArchive('us')
    renameSync(earlier, archiveOf('us'))
    us = await rebuild('us')
    await type(us, 'restore --all --take-over --force --yes --no-wait')
    await follow('in the one that is less behind', await status(eu, 'both are standbys'))
    await expectPair(eu, us, range(15))
  })

  it('make a lost standby the primary at its last whole point, as the guide says', async () => {
    await pair()
    const { number } = await eu.point()
    await switchTo(us, eu)
    await eu.manage('now')
    await Promise.all([eu.close(), us.close()])
    eu = await rebuild('eu', 1, { peerArchiveUrl: '' })
    await type(eu, `restore --all --take-over --at ${number} --yes`)
    await eu.write('orders', 10, 1)
    expect([await valuesOf(eu, 'orders'), await offsetOf(eu, 'shop')]).to.deep.equal([range(11), 6])
  })

  it('rebuild a lost primary as the standby of its successor, with its unsent records', async () => {
    await pair()
    await us.close()
    await eu.write('orders', 10, 5)
    await eu.point()
    await eu.close()
    const away = loseArchive('eu')
    us = await start('us')
    await follow('If its brokers are lost too', await status(us, 'brokers are lost too'))
    await us.point()
    renameSync(away, archiveOf('eu'))
    eu = await rebuild('eu')
    const withTime = await type(eu, 'restore --all --take-over --at 1s', 1)
    const said = await follow('Leave out the other options', withTime)
    await expectPair(us, eu, range(10))
    expect([await offsetOf(us, 'shop'), await us.end('orders')]).to.deep.equal([6, 10 + promotionLeap])
    expect(await valuesOf(us, restoredBy(await follow('To read a topic from it', said, at(us))))).to.deep.equal(
      range(15),
    )
  })

  it('rejoin a former primary from the other side, and rebuild one that has lost its archive too', async () => {
    await pair()
    await type(us, 'region promote --force --yes')
    await follow('Once its brokers run', await status(us, 'does not follow this one'), at(eu))
    await expectPair(us, eu, range(10))
    await eu.close()
    loseArchive('eu')
    eu = await rebuild('eu')
    await follow('Make it the standby with', await status(eu, 'region follow'))
    await expectPair(us, eu, range(10))
  })

  it('notice a region that has fallen silent', async () => {
    await pair()
    await eu.close()
    stage.time.pass(10_000)
    const said = await status(us, 'The primary has written nothing')
    expect((await follow('If it is gone', said)).text).to.include('Point your clients at this region')
    expect([roleOf(us), await valuesOf(us, 'orders')]).to.deep.equal(['primary', range(10)])
  })

  it('bring a lost primary back only if it is sure that the standby was not promoted', async () => {
    await pair()
    await Promise.all([eu.close(), us.close()])
    loseArchive('us')
    writeFileSync(archiveOf('us'), '')
    eu = await rebuild('eu')
    const refused = await type(eu, 'restore --all --take-over --yes', 1)
    const { text } = await stage.time.hurry(follow('If you know that it takes no writes', refused))
    expect(text).to.include('warning: The other region is out of sight')
    expect([roleOf(eu), await valuesOf(eu, 'orders')]).to.deep.equal(['primary', range(10)])
  })

  it('need no force for a primary that never had its standby, but for one whose standby has no archive', async () => {
    eu = await start('eu')
    await filled(eu, 'orders', 10, { 'retention.ms': '-1' })
    await eu.point()
    await eu.close()
    eu = await rebuild('eu')
    await type(eu, 'restore --all --take-over --yes')
    us = await start('us')
    await type(us, 'region follow')
    await until(() => eu.status().region.peer)
    await eu.point()
    await Promise.all([eu.close(), us.close()])
    loseArchive('us')
    eu = await rebuild('eu')
    expect((await type(eu, 'restore --all --take-over --yes', 1)).text).to.include('may have become the primary')
  })

  it('watch a standby that was rebuilt without waiting, and correct a drill that runs the wrong way', async () => {
    await pair()
    await us.close()
    us = await rebuild('us')
    await follow('To take its place', await type(us, 'restore --all', 1))
    await expectPair(eu, us, range(10))
    await us.close()
    us = await rebuild('us')
    await follow('is a standby again', await type(us, 'restore --all --take-over --force --yes --no-wait'))
    await expectPair(eu, us, range(10))
    const wrong = await type(us, `region drill --standby ${addressOf(eu)} --yes`, 1)
    const instead = `--server ${addressOf(eu)} region drill --standby ${addressOf(us)} --yes`
    const onOutput = (stdout: string) => (stdout.includes('lost') ? 'SIGINT' : undefined)
    const stopped = await follow('Run the drill against the primary', wrong, { instead, onOutput, exitCode: 130 })
    expect((await follow('the drill stopped', stopped)).text).to.include('this region')
  })
})
