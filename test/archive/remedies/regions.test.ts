/**
 * Follows what `region` prints while regions change their roles, and checks that only one takes writes.
 * Runs on: the test process with brokers in it. Touches: a temporary folder.
 */
import { expect } from 'chai'
import { promotionLeap } from '#core/archive/reservations.js'
import { brokerConfigRows } from '#core/base/config/broker-config.js'
import { changeRows } from '#src/cli/access/row-requests.js'
import { type ArchivedBroker, failureOf } from '../../support/archive-fixture.js'
import { until } from '../../support/until.js'
import { filled, follow, interruptAt, range, restoredBy, type, valuesOf } from './operator.js'
import {
  archiveOf,
  at,
  catchUp,
  expectPair,
  failing,
  loseArchive,
  rebuild,
  roleOf,
  stage,
  start,
  startPair,
  status,
  urlsOf,
  useStage,
} from './region-pair.js'

const maxFetchesRow: { restart: boolean } = brokerConfigRows.maxFetches

describe('the remedies of regions', () => {
  let [eu, us] = [] as ArchivedBroker[]
  const pair = async (size = 1) => void ([eu, us] = await startPair(size))
  useStage()
  afterEach(() => void (maxFetchesRow.restart = false))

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
    await stage.time.hurry(type(us, 'region promote --force --yes'))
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
})
