/**
 * A cluster is lost again before any point has the records after a leap. Their offsets must not be used twice.
 * Runs on: the test process with brokers in it. Touches: a temporary folder.
 */
import { cpSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { gunzipSync } from 'node:zlib'
import { expect } from 'chai'
import type { PointHead } from '#core/archive/catalog.js'
import { unseal } from '#workers/archive/blob-format.js'
import { type ArchivedBroker, ArchiveStage, numbered } from '../support/archive-fixture.js'
import { until } from '../support/until.js'

const leap = 1_000_000_000
const takeOver = { takeOver: true, force: true }

function headOf(folder: string, era: number, name: number | 'head' = 'head'): PointHead {
  return JSON.parse(String(unseal(readFileSync(`${folder}/points/${era}/${name}`), undefined, '')))
}

/** Takes back the points that followed the opening of the restored topics. */
function rewind(folder: string, era: number): void {
  const { eras, number: newest } = headOf(folder, era)
  let last = eras[era]!
  while (last < newest && !headOf(folder, era, last + 1).isWhole) last++
  for (let number = last + 1; number <= newest + 1; number++)
    rmSync(`${folder}/points/${era}/${number}`, { force: true })
  cpSync(`${folder}/points/${era}/${last}`, `${folder}/points/${era}/head`)
}

describe('a second disaster', () => {
  let stage: ArchiveStage
  beforeEach(() => (stage = new ArchiveStage()))
  afterEach(() => stage.close())
  const archiveOf = (name: string): string => `${stage.folder}/${name}-archive`

  async function populate(broker: ArchivedBroker): Promise<ArchivedBroker> {
    await broker.admin.createTopic({ name: 'orders' })
    await broker.write('orders', 0, 5)
    await broker.point()
    return broker
  }

  async function pair(): Promise<[ArchivedBroker, ArchivedBroker]> {
    const east = await populate(await stage.start('east', { peerArchiveUrl: archiveOf('west') }))
    const west = await stage.start('west', { peerArchiveUrl: archiveOf('east') })
    await west.manage('follow')
    await until('the standby is ready', () => headOf(archiveOf('west'), 0).region.isReady)
    await until(
      'the primary sees it',
      async () => (await east.point()) && !headOf(archiveOf('east'), 0).region.isUnpaired,
    )
    return [east, west]
  }

  async function promote(broker: ArchivedBroker): Promise<void> {
    await broker.manage('promote')
    await until('the promotion ends', () => broker.broker.image().archive?.region?.role === 'primary')
  }

  it('leaps beyond the last takeover, and drops the reservation once a whole point has the gap', async () => {
    const archiveUrl = archiveOf('one')
    await (await populate(await stage.start('one'))).close()
    const two = await stage.start('two', { archiveUrl })
    await two.restore(takeOver)
    expect(await two.end('orders')).to.equal(5 + leap)
    await two.close()
    rewind(archiveUrl, 1)

    const three = await stage.start('three', { archiveUrl })
    await three.restore(takeOver)
    expect([await three.read('orders'), await three.end('orders')]).to.deep.equal([numbered(0, 5), 5 + 2 * leap])
    await three.point()
    expect(headOf(archiveUrl, 2).reservations).to.equal(undefined)
  })

  it('leaps beyond the reservation in a stored archive', async () => {
    const files = JSON.parse(String(gunzipSync(readFileSync('test/vectors/archive-v1/with-reservations.json.gz'))))
    for (const [path, base64] of Object.entries<string>(files)) {
      mkdirSync(dirname(`${archiveOf('one')}/${path}`), { recursive: true })
      writeFileSync(`${archiveOf('one')}/${path}`, base64, 'base64')
    }
    const one = await stage.start('one')
    await one.restore({ ...takeOver, configs: { 'retention.ms': '-1' } })
    expect([await one.read('orders'), await one.end('orders')]).to.deep.equal([numbered(0, 5), 5 + 2 * leap])
  })

  it("promotes beyond a restore that the standby has not copied, without the primary's archive", async () => {
    const [east, west] = await pair()
    await east.close()
    const rebuilt = await stage.start('rebuilt', { archiveUrl: archiveOf('east'), peerArchiveUrl: archiveOf('west') })
    await rebuilt.restore(takeOver)
    renameSync(archiveOf('east'), archiveOf('lost'))
    await rebuilt.close()
    await promote(west)
    expect([await west.read('orders'), await west.end('orders')]).to.deep.equal([numbered(0, 5), 5 + 6 * leap])
  })

  it('restores while the standby is down, which learns of the leap when it is promoted', async () => {
    const [east, west] = await pair()
    await west.close()
    await east.restore({ topics: ['orders'], replace: true, from: archiveOf('east') })
    await east.point()
    await east.close()
    const again = await stage.start('west', { peerArchiveUrl: archiveOf('east') })
    await promote(again)
    expect(await again.end('orders')).to.equal(5 + 6 * leap)
  })

  it('promotes beyond restores that it has never heard of, and a restore that would go further waits', async () => {
    const [east, west] = await pair()
    await west.close()
    const request = { topics: ['orders'], replace: true, from: archiveOf('east') }
    for (let count = 0; count < 4; count++) {
      await east.restore(request)
      await east.write('orders', 5 + count, 1)
      await east.point()
    }
    expect(await east.end('orders')).to.equal(9 + 4 * leap)
    await east.manage('restore', request)
    await east.problem(/has confirmed none of the last restores of orders/)
    await east.close()
    renameSync(archiveOf('east'), archiveOf('lost'))
    const again = await stage.start('west', { peerArchiveUrl: archiveOf('east') })
    await promote(again)
    expect(await again.end('orders')).to.equal(5 + 5 * leap)
  })
})
