/**
 * Follows what `restore --all` prints after the loss of a cluster.
 * Runs on: the test process with brokers in it. Touches: a temporary folder.
 */
import { cpSync } from 'node:fs'
import { expect } from 'chai'
import { type ArchivedBroker, ArchiveStage, tiered } from '../../support/archive-fixture.js'
import { rootToken, withRoot } from '../../support/kafka-access.js'
import { until } from '../../support/until.js'
import { configsOf, filled, follow, offsetOf, range, restoredBy, startRegion, type, valuesOf } from './operator.js'

const asRoot = { env: { STREAMBUS_TOKEN: rootToken } }

for (const size of [1, 3]) {
  describe(`a lost cluster of ${size} broker(s)`, () => {
    const stage = new ArchiveStage()
    after(() => stage.close())

    it('comes back although topics have outlived their retention, and only a tiered one expires', async () => {
      const old = await startRegion(stage, 'old', size)
      await old.admin.createTopic({ name: 'ledger', configs: { 'retention.ms': '-1' } })
      await old.write('ledger', 0, 100, 0, () => ({ timestampMs: Date.now() - 600_000 }))
      await filled(old, 'gone', 4)
      await old.admin.deleteTopic('gone')
      await old.admin.resetOffsets('books', 40, { topic: 'ledger' })
      await old.admin.createTopic({ name: 'ticks', configs: { 'retention.ms': '60000' } })
      await old.write('ticks', 0, 10, 0, () => ({ timestampMs: Date.now() - 55_000 }))
      await filled(old, 'clicks', 10, tiered)
      await old.tier('clicks', 10)
      const expiresMs = Date.now() + 6000
      await old.admin.alterTopicConfig('clicks', { 'retention.ms': '6000' })
      await old.point()
      await old.close()
      const next = await startRegion(stage, 'next', size, { archiveUrl: `${stage.folder}/old-archive` })
      await until(() => Date.now() > expiresMs)

      const refused = await type(next, 'restore --all --take-over --config retention.ms=60000 --yes', 1)
      expect(refused.text).to.include('would apply to all 3 topics, and delete records of ledger')
      const said = await follow('Leave it out', refused)
      expect(said.text).to.include('No setting changes.').and.not.include('error')
      expect([await valuesOf(next, 'ledger'), configsOf(next, 'ledger')]).to.deep.equal([
        range(100),
        { 'retention.ms': '-1' },
      ])
      expect([await offsetOf(next, 'books'), configsOf(next, 'ticks')]).to.deep.equal([40, { 'retention.ms': '60000' }])
      expect(said.text).to.include('the retention of clicks').and.not.include('the retention of ticks')
      expect(await valuesOf(next, 'ticks')).to.deep.equal(range(10))
      expect(await valuesOf(next, restoredBy(await follow('To keep a copy', said)))).to.deep.equal(range(10))
      expect((await follow('shows their points', said)).text).to.match(/DELETED TOPIC.*\ngone /)
    })
  })
}

describe('the remedies for users and ACLs', () => {
  const stage = new ArchiveStage()
  const usersOf = ({ broker }: ArchivedBroker) => [...broker.image().rows.users.entries.keys()]
  let count = 0

  /** Each gets a copy of the lost cluster's archive. */
  function successor(options: object, token?: string) {
    const name = `next-${count++}`
    cpSync(`${stage.folder}/old-archive`, `${stage.folder}/${name}-archive`, { recursive: true })
    return stage.start(name, options, token)
  }

  before(async () => {
    const old = await stage.start('old', withRoot, rootToken)
    await filled(old, 'orders', 10)
    await type(old, 'user create shop', 0, asRoot)
    await old.point()
    await old.close()
  })
  after(() => stage.close())

  it('restore only the topics on a cluster without logins', async () => {
    const next = await successor({})
    await follow('or restore only the topics', await type(next, 'restore --all --take-over --force', 1))
    expect([await valuesOf(next, 'orders'), usersOf(next)]).to.deep.equal([range(10), []])
  })

  it("replace or keep a new cluster's own", async () => {
    const [one, other] = [await successor(withRoot, rootToken), await successor(withRoot, rootToken)]
    const refusalOf = async (next: ArchivedBroker) => {
      await type(next, 'user create own', 0, asRoot)
      return type(next, 'restore --all --take-over --force', 1, asRoot)
    }
    await follow('To replace them, run', await refusalOf(one), asRoot)
    await follow('To leave them as they are', await refusalOf(other), asRoot)
    expect([usersOf(one), usersOf(other), await valuesOf(other, 'orders')]).to.deep.equal([
      ['shop'],
      ['own'],
      range(10),
    ])
    const said = await type(other, `restore --all --replace --from ${stage.folder}/old-archive --yes`, 0, asRoot)
    await follow('To replace them by the', said, asRoot)
    expect(usersOf(other)).to.deep.equal(['shop'])
  })
})
