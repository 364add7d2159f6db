/**
 * The archive on a broker with a folder. It starts from test/vectors/archive-v1: a data folder with metadata image 4,
 * its encrypted archive, and another cluster's plain one, which every later build must read. test/archive has the rest.
 * Runs on: the test process with a broker in it. Touches: a temporary folder.
 */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { gunzipSync } from 'node:zlib'
import { expect } from 'chai'
import { type ArchivedBroker, ArchiveStage, failureOf, numbered, tiered } from '../support/archive-fixture.js'
import { until } from '../support/until.js'
import { root } from '../tidy/source-tree.js'

describe('a stored archive', () => {
  const stage = new ArchiveStage()
  let one: ArchivedBroker

  before(async () => {
    const files = JSON.parse(String(gunzipSync(readFileSync(`${root}/test/vectors/archive-v1/files.json.gz`))))
    for (const [path, base64] of Object.entries(files)) {
      mkdirSync(dirname(`${stage.folder}/${path}`), { recursive: true })
      writeFileSync(`${stage.folder}/${path}`, base64, 'base64')
    }
    one = await stage.start('one', { archiveKeyFile: `${stage.folder}/key`, maxExpiryHoldMs: 0 })
  })
  after(() => stage.close())

  it('serves the records of a tiered topic that are only there', async () => {
    expect(one.localStart('clicks')).to.equal(20)
    expect(await one.read('clicks')).to.deep.equal(numbered(5, 15))
  })

  it('is restored with pages, committed transactions, groups and streams', async () => {
    await one.point()
    await one.restore({ from: `${stage.folder}/plain-archive`, at: { name: 'vector' } })
    expect(await one.read('paged')).to.deep.equal(numbered(0, 260))
    expect(await one.read('bank')).to.deep.equal([
      [0, 'first'],
      [5, 'behind'],
    ])
    expect((await one.admin.describeGroup('shop')).partitions[0].committedOffset).to.equal(7)
    expect(await one.stream('GET', 'chats/stream/a?offset=-1')).to.include({ text: 'hello' })
  })

  it("can't replace users and ACLs, because it is older than they are", async () => {
    const request = { from: `${stage.folder}/plain-archive`, access: 'only' }
    expect(await failureOf(one.manage('planRestore', request))).to.include('from a release without users')
  })

  it('takes new points, so that a deleted topic comes back whole and continues at its end', async () => {
    await one.admin.createTopic({ name: 'orders', configs: tiered })
    await one.write('orders', 0, 100, 1000)
    for (const group of ['kept', 'deleted']) await one.admin.resetOffsets(group, 3, { topic: 'orders' })
    await one.admin.deleteGroup('deleted')
    await one.admin.deleteTopic('orders')
    await one.restore({ topics: ['orders'] })
    expect((await one.admin.describeGroup('kept')).partitions[0].committedOffset).to.equal(3)
    expect((await one.admin.listGroups()).map(({ group }) => group)).not.to.include('deleted')
    await one.write('orders', 100, 1)
    expect(await one.read('orders')).to.deep.equal(numbered(0, 101))
    const metrics = () => fetch(`http://127.0.0.1:${one.broker.port}/metrics`).then((answer) => answer.text())
    await until(async () => /^streambus_archive_whole_point_age_seconds \d\b/m.test(await metrics()))
  })
})
