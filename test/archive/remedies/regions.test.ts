/**
 * Follows what `region` and a takeover print when regions are lost, and checks that only one takes writes.
 * Runs on: the test process with brokers in it. Touches: a temporary folder.
 */
import { cpSync, renameSync, writeFileSync } from 'node:fs'
import { expect } from 'chai'
import { promotionLeap } from '#core/archive/reservations.js'
import { brokerConfigRows } from '#core/base/config/broker-config.js'
import { changeRows } from '#src/cli/access/row-requests.js'
import { type ArchivedBroker, ArchiveStage, failureOf, tiered } from '../../support/archive-fixture.js'
import { until } from '../../support/until.js'
import {
  addressOf,
  configsOf,
  filled,
  follow,
  interruptAt,
  offsetOf,
  range,
  restoredBy,
  type Said,
  startRegion,
  type,
  typeUntil,
  valuesOf,
} from './operator.js'

const maxFetchesRow: { restart: boolean } = brokerConfigRows.maxFetches
let stage: ArchiveStage
let [eu, us] = [] as ArchivedBroker[]
let lives = 0

const archiveOf = (name: string) => `${stage.folder}/${name}-archive`
const urlsOf = (name: string) => ({
  archiveUrl: archiveOf(name),
  peerArchiveUrl: archiveOf(name === 'eu' ? 'us' : 'eu'),
})
const start = (name: string, options = {}) => stage.start(name, { ...urlsOf(name), ...options })
/** With empty data folders. */
const rebuild = (name: string, size = 1, options = {}) =>
  startRegion(stage, `${name}-${lives++}`, size, { ...urlsOf(name), ...options })
const loseArchive = (name: string) => renameSync(archiveOf(name), `${archiveOf(name)}-${lives++}`)
const roleOf = (broker: ArchivedBroker) => broker.status().region.role
const at = (other: ArchivedBroker, options = {}) => ({
  fill: { OTHER_REGION: addressOf(other), PRIMARY: addressOf(other) },
  ...options,
})
const status = (broker: ArchivedBroker, words: string): Promise<Said> => typeUntil(broker, 'region status', words)
const failing = { exitCode: 1 }

async function catchUp(primary: ArchivedBroker, standby: ArchivedBroker) {
  const { timeMs } = await primary.point()
  await until('the standby catches up', () => standby.status().region.followedMs >= timeMs)
}

async function expectPair(primary: ArchivedBroker, standby: ArchivedBroker, orders: number[]) {
  expect([roleOf(primary), roleOf(standby)]).to.deep.equal(['primary', 'standby'])
  await catchUp(primary, standby)
  expect(await failureOf(standby.write('orders', 0, 1))).to.match(/^NOT_PRIMARY/)
  for (const broker of [primary, standby])
    expect([await valuesOf(broker, 'orders'), configsOf(broker, 'orders')]).to.deep.equal([
      orders,
      { 'retention.ms': '-1' },
    ])
}

/** eu is the primary, and us follows. */
async function pair(size = 1) {
  ;[eu, us] = await Promise.all(['eu', 'us'].map((name) => startRegion(stage, name, size, urlsOf(name))))
  await filled(eu, 'orders', 10, { 'retention.ms': '-1' })
  await eu.admin.resetOffsets('shop', 6, { topic: 'orders' })
  await eu.point()
  await type(us, 'region follow')
}

async function switchTo(next: ArchivedBroker, from: ArchivedBroker) {
  await typeUntil(from, 'region switch', 'the other region is the primary now')
  await catchUp(next, from)
}

describe('the remedies of regions', () => {
  beforeEach(() => void (stage = new ArchiveStage()))
  afterEach(() => {
    maxFetchesRow.restart = false
    return stage.close()
  })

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

  it('set a pair up from either side', async () => {
    ;[eu, us] = await Promise.all([start('eu'), start('us')])
    await filled(eu, 'orders', 10, { 'retention.ms': '-1' })
    await eu.point()
    const refused = await follow('says how to make it the standby', await type(eu, 'region switch', 1), at(us))
    const wrongSide = await follow('sets its records aside first', await type(eu, 'region follow', 1), failing)
    await follow('shows both roles', wrongSide)
    expect(refused.text).to.include('other region')
    await follow('is meant to be its standby', await status(us, 'is meant to be'))
    await expectPair(eu, us, range(10))
    await us.close()
    loseArchive('us')
    us = await rebuild('us')
    await follow('To make that one the standby', await status(eu, 'has no topics'), at(us))
    await expectPair(eu, us, range(10))
  })

  it('call a new standby caught up only with the point that the primary had at the command', async () => {
    ;[eu, us] = await Promise.all([start('eu'), start('us', { archiveIntervalMs: 60_000 })])
    await until(() => us.status().region.peer)
    await filled(eu, 'orders', 10)
    const { timeMs } = await eu.point()
    await us.manage('follow')
    expect(await until(() => us.status().region.followedMs)).to.be.at.least(timeMs)
  })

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

  it('settle two primaries that have never followed each other, and lose nothing', async () => {
    ;[eu, us] = await Promise.all([start('eu'), start('us')])
    await Promise.all([filled(eu, 'orders', 10, { 'retention.ms': '-1' }), filled(us, 'orders', 3)])
    for (const broker of [eu, us]) {
      expect((await status(broker, 'Both regions are primaries')).exitCode).to.equal(1)
      expect(broker.broker.archive.samples()).to.deep.include({ name: 'streambus_archive_two_primaries', value: 1 })
    }
    const { text } = await follow('Choose the region that gives way', await status(us, 'Both regions'))
    await expectPair(eu, us, range(10))
    const unsent = await follow('This restores their whole topics', { args: [], exitCode: 0, text }, at(eu))
    expect(await valuesOf(eu, restoredBy(unsent))).to.deep.equal(range(3))
  })

  it('stop a primary that still runs before its standby takes writes', async () => {
    await pair()
    await follow('If the primary still runs', await type(us, 'region promote', 2), at(eu))
    await expectPair(us, eu, range(10))
    await follow('so it needs --force', await type(eu, 'region promote', 2), { adding: '--force' })
    expect([roleOf(eu), roleOf(us)]).to.deep.equal(['primary', 'fenced'])
    await until(() => eu.point().then(() => us.status().region.peer?.role === 'primary'))
    const shown = await follow(
      'Make this cluster its standby first',
      await type(us, 'region promote --force --yes', 1),
      failing,
    )
    await follow('to make it the standby.', shown)
    await expectPair(eu, us, range(10))
  })

  it('rebuild a lost primary as the standby of its successor, with its unsent records', async () => {
    await pair()
    await us.close()
    await eu.write('orders', 10, 5)
    await eu.point()
    await eu.close()
    loseArchive('eu')
    const away = `${archiveOf('eu')}-${lives - 1}`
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

  it('notice a region that has fallen silent', async () => {
    await pair()
    await eu.close()
    const said = await typeUntil(us, 'region status', 'The primary has written nothing', 30_000)
    expect((await follow('If it is gone', said)).text).to.include('Point your clients at this region')
    expect([roleOf(us), await valuesOf(us, 'orders')]).to.deep.equal(['primary', range(10)])
  })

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
    await follow('If that is lost too', await type(us, 'restore --all --take-over --force', 1))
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

  it('bring a lost primary back only if it is sure that the standby was not promoted', async () => {
    await pair()
    await Promise.all([eu.close(), us.close()])
    loseArchive('us')
    writeFileSync(archiveOf('us'), '')
    eu = await rebuild('eu')
    const { text } = await follow(
      'If you know that it takes no writes',
      await type(eu, 'restore --all --take-over --yes', 1),
    )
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

  it('fence a cluster whose archive another one has taken over', async () => {
    await pair()
    const next = await rebuild('eu')
    await type(next, 'restore --all --take-over --force --yes')
    await until(() => roleOf(eu) === 'fenced')
    await expectPair(next, us, range(10))
  })

  it('report a primary that does not fence itself', async () => {
    await pair()
    await eu.close()
    eu = await start('eu', { peerArchiveUrl: `${stage.folder}/nowhere` })
    await type(us, 'region promote --force --yes')
    expect((await status(us, 'Both regions take writes')).exitCode).to.equal(1)
  })

  it('give a fenced region its role back when the promoted one is gone', async () => {
    await pair()
    await type(us, 'region promote --force --yes')
    await us.write('orders', 10, 1)
    await us.close()
    loseArchive('us')
    us = await start('us-again', { ...urlsOf('us'), peerArchiveUrl: archiveOf('third') })
    const third = await stage.start('third')
    await third.point()
    await type(us, 'region follow')
    await follow('the primary again with', await status(eu, 'Neither region takes writes'))
    await eu.write('orders', 10, 1)
    expect(await eu.end('orders')).to.equal(11 + 2 * promotionLeap)
  })

  it('call off a switch that the standby refuses, or leaves unanswered', async () => {
    // After three of these intervals, a standby that is merely slow counts as silent.
    eu = await stage.start('eu', { ...urlsOf('eu'), archiveIntervalMs: 3000 })
    us = await start('us')
    await filled(eu, 'orders', 10, { 'retention.ms': '-1' })
    await changeRows(eu.client, [{ table: 'settings', action: 'set', row: { name: 'maxFetches', value: '777' } }])
    await eu.point()
    // The standby refuses that setting, as another release might.
    maxFetchesRow.restart = true
    await follow('following the primary', await type(us, 'region follow --no-wait'))
    await catchUp(eu, us)
    await us.manage('now')
    const interrupted = await type(eu, 'region switch', 130, interruptAt('switching'))
    expect((await follow('the cluster continues', interrupted)).text).to.include('standby')
    await follow('call the switch off with', await status(us, 'planned switch'), at(eu))
    await expectPair(eu, us, range(10))

    await until(async () => (await failureOf(eu.manage('switch'))) === 'no error')
    await until(() => roleOf(eu) === 'standby')
    await us.close()
    const stuck = await until(async () => {
      const said = await type(eu, 'region status --json', 1).catch(() => undefined)
      return said && type(eu, 'region status', 1)
    })
    await follow('Start its brokers', stuck)
    await eu.write('orders', 10, 1)
    expect(await valuesOf(eu, 'orders')).to.deep.equal(range(11))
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
