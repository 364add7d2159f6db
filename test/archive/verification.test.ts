/**
 * The brokers read their archive back by themselves, repair what their logs still have, and report the rest.
 * Runs on: the test process with a broker in it. Touches: a temporary folder.
 */
import { expect } from 'chai'
import { type ArchivedBroker, ArchiveStage, numbered, tiered } from '../support/archive-fixture.js'
import { until } from '../support/until.js'
import { damage, type } from './remedies/operator.js'

describe('damage in the archive', () => {
  const stage = new ArchiveStage()
  const archive = `${stage.folder}/one-archive`
  let one: ArchivedBroker
  after(() => stage.close())

  const metric = async (name: string) => {
    const text = await (await fetch(`http://127.0.0.1:${one.broker.port}/metrics`)).text()
    return Number(new RegExp(`^streambus_archive_${name} (.*)`, 'm').exec(text)[1])
  }
  const afterRounds = (what: string, isDone: () => unknown) =>
    until(what, async () => (await one.manage('now').catch(() => undefined)) && isDone())

  /** Three chunks of 100 records. */
  async function filled(
    name: string,
    configs: object,
    keyOf = (number: number) => `${name} ${Math.floor(number / 100)}`,
  ) {
    await one.admin.createTopic({ name, configs })
    for (const first of [0, 100, 200]) {
      await one.write(name, first, 100, 1000, (number) => ({ key: keyOf(number) }))
      await one.point()
      await one.manage('forget', { beforeMs: 1 })
    }
  }

  before(async () => {
    one = await stage.start('one', { archiveIntervalMs: 600_000 })
  })

  it('is found and repaired without an operator, also in a compacted topic', async () => {
    await filled('orders', {})
    const compacted = { 'cleanup.policy': 'compact', 'segment.bytes': '65536', 'min.cleanable.dirty.ratio': '0.01' }
    // If compaction removed more than half, the topic would be uploaded again anyway.
    await filled('table', compacted, (number) => (number % 3 === 0 ? 'shared' : `table ${number}.`))
    await until('a compaction', async () => (await one.read('table')).length < 250)
    for (const text of ['orders 1', 'table 110.']) damage(archive, text)
    await one.admin.alterBrokerConfig({ scrubIntervalMs: '1' })
    for (const name of ['orders', 'table'])
      await afterRounds(`${name} is found damaged`, () => one.logs.join().includes(`The backup of ${name} is damaged`))
    expect(one.logs.join()).to.include('The backup of orders is damaged, at the offsets 100 to 199 of partition 0')
    await afterRounds('the repairs', () => one.status().problems.length === 0)
    await one.admin.alterBrokerConfig({ scrubIntervalMs: '7d' })
    for (const name of ['orders', 'table']) await one.restore({ topics: [name], as: `${name}-copy` })
    expect(await one.read('orders-copy')).to.deep.equal(numbered(0, 300))
    expect(await one.read('table-copy')).to.include.deep.members(
      numbered(0, 300).filter(([offset]) => offset % 3 !== 0),
    )
    expect((await type(one, 'backup status')).text).to.match(/^verified +(everything|under way)/m)
  })

  it('stays in sight over a restart if only the archive had the records, until the object is back', async () => {
    await filled('clicks', tiered)
    await one.tier('clicks', 300)
    const putBack = damage(archive, 'clicks 1')
    await one.admin.alterBrokerConfig({ scrubIntervalMs: '1' })
    await afterRounds('the damage shows', async () => (await metric('damaged_partitions')) === 1)
    await one.close()
    one = await stage.start('one', { scrubIntervalMs: 0 })
    await one.problem(/The backup of clicks is damaged, at the offsets 100 to 199/)
    putBack()
    await one.admin.alterBrokerConfig({ scrubIntervalMs: '1' })
    await afterRounds('the damage is gone', async () => (await metric('damaged_partitions')) === 0)
    expect(await one.read('clicks')).to.deep.equal(numbered(0, 300))
  })
})
