/**
 * Follows what `restore --all` prints after the loss of a cluster, and what a cluster says about a wrong archive.
 * Runs on: the test process with brokers in it. Touches: a temporary folder.
 */
import { cpSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { expect } from 'chai'
import { type ArchivedBroker, ArchiveStage, failureOf, tiered } from '../../support/archive-fixture.js'
import { rootToken, withRoot } from '../../support/kafka-access.js'
import { until } from '../../support/until.js'
import {
  addressOf,
  configsOf,
  damage,
  filled,
  follow,
  leap,
  offsetOf,
  range,
  restoredBy,
  startRegion,
  type,
  typeUntil,
  valuesOf,
} from './operator.js'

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

describe('the remedies for an archive and its owner', () => {
  let stage: ArchiveStage
  let archiveUrl: string
  let old: ArchivedBroker

  beforeEach(async () => {
    stage = new ArchiveStage()
    archiveUrl = `${stage.folder}/old-archive`
    old = await stage.start('old')
    await filled(old, 'orders', 10)
    await old.point()
  })
  afterEach(() => stage.close())

  it('lead a new cluster to its takeover, past clients that have created topics', async () => {
    await old.close()
    const next = await stage.start('next', { archiveUrl })
    await filled(next, 'orders', 1)
    const status = await typeUntil(next, 'backup status', 'To bring that cluster back here')
    const inTheWay = await follow('To bring that cluster back here', status, { exitCode: 1 })
    await follow('Restore everything with', await type(next, 'restore --topics orders --take-over', 1), { exitCode: 1 })
    await follow('Stop the clients that create them', inTheWay)
    expect([await valuesOf(next, 'orders'), await next.end('orders')]).to.deep.equal([range(10), 10 + leap])
  })

  it('say why a cluster has no point', async () => {
    writeFileSync(`${stage.folder}/file`, '')
    const next = await stage.start('next', { archiveUrl: `${stage.folder}/file/archive` })
    await typeUntil(next, 'backup status', 'Backups have stopped')
    const status = await follow('shows why', await type(next, 'topic undelete orders', 1), { exitCode: 1 })
    expect(status.text).to.include('Backups have stopped')
  })

  it('take over from a cluster that still runs, which can then begin another archive', async () => {
    const next = await stage.start('next', { archiveUrl })
    await follow('To end its backups', await type(next, 'restore --all --take-over --yes', 1), { adding: '--force' })
    expect(await valuesOf(next, 'orders')).to.deep.equal(range(10))
    const status = await typeUntil(old, 'backup status', 'has taken over')
    const { port } = old.broker
    await old.close()
    old = await stage.start('old', { port, archiveUrl: `${stage.folder}/another` })
    await follow('its first whole point', await follow('Shut this cluster down', status))
    expect((await type(old, 'backup verify')).text).to.include('is intact: 10 records')

    const third = await stage.start('third', { archiveUrl })
    const text = await failureOf(third.manage('restore', { takeOver: true }))
    await follow('If you are sure', { args: [], exitCode: 1, text }, { env: { STREAMBUS_SERVER: third.broker.url } })
    expect(await valuesOf(third, 'orders')).to.deep.equal(range(10))
  })

  it('begin a new archive after the loss of the store, or for an older copy of the data folder', async () => {
    await old.close()
    cpSync(`${stage.folder}/old`, `${stage.folder}/copy`, { recursive: true })
    old = await stage.start('old')
    await old.write('orders', 10, 5)
    await old.point()
    let copy = await stage.start('copy', { archiveUrl })
    const status = await typeUntil(copy, 'backup status', 'older copy')
    const { port } = copy.broker
    await copy.close()
    copy = await stage.start('copy', { port })
    await follow('To keep this copy', status)
    expect((await type(copy, 'backup verify')).text).to.include('is intact: 10 records')

    await until(() =>
      failureOf(Promise.resolve().then(() => rmSync(archiveUrl, { recursive: true }))).then(
        (text) => text === 'no error',
      ),
    )
    await follow('If the archive is lost', await typeUntil(old, 'backup status', 'is empty, but'))
    await type(old, 'restore --topics orders --as again')
    expect(await valuesOf(old, 'again')).to.deep.equal(range(15))
  })

  it('begin a new archive although a last round has written into the emptied store', async () => {
    await old.close()
    for (const name of ['owner', 'objects']) rmSync(`${archiveUrl}/${name}`, { recursive: true })
    old = await stage.start('old')
    await follow('If the archive is lost', await typeUntil(old, 'backup status', 'is empty, but'))
    expect((await type(old, 'backup verify')).text).to.include('is intact: 10 records')
  })

  it('never call a restore of nothing a success', async () => {
    await old.admin.deleteTopic('orders')
    await old.point()
    await old.close()
    const other = await stage.start('other')
    await other.point()
    const listed = await follow('shows the deleted ones', await type(other, `restore --all --from ${archiveUrl}`, 1))
    expect(listed.text).to.match(/DELETED TOPIC.*\norders /)
    const next = await stage.start('next', { archiveUrl })
    const { text } = await type(next, 'restore --all --take-over --force --yes')
    expect(text).to.match(
      /are not restored: orders[^]*took the archive over; point .* has no topics\n(restoring: .*\n)*$/,
    )
    await type(next, 'topic undelete orders')
    expect(await valuesOf(next, 'orders')).to.deep.equal(range(10))
  })

  it('lead to the topics that a named point lacks', async () => {
    await type(old, 'backup keep before')
    await filled(old, 'newer', 3)
    await old.point()
    const other = await stage.start('other')
    await other.point()
    const said = await type(other, `restore --all --from ${archiveUrl} --at before`)
    expect(await valuesOf(other, restoredBy(await follow('This does not restore the topic', said)))).to.deep.equal(
      range(3),
    )
  })
})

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

describe('a lost cluster whose archive is incomplete', () => {
  const stage = new ArchiveStage()
  const numbers: number[] = []
  let count = 0

  /** Each gets a copy of the archive. `harm` gets the path of that. */
  async function successor(harm: (archive: string) => void) {
    const archive = `${stage.folder}/next-${count}-archive`
    cpSync(`${stage.folder}/old-archive`, archive, { recursive: true })
    harm(archive)
    return stage.start(`next-${count++}`)
  }

  before(async () => {
    const old = await stage.start('old', { archiveIntervalMs: 600_000 })
    await old.admin.createTopic({ name: 'orders' })
    await old.admin.createTopic({ name: 'frail' })
    await old.write('frail', 0, 1, 0, () => ({ key: 'a frail record' }))
    await old.point()
    for (const first of [0, 10, 20, 30]) {
      await old.write('orders', first, 10)
      numbers.push((await old.point()).number)
    }
    await old.close()
  })
  after(() => stage.close())

  const harms = {
    'its hint': (archive: string) => rmSync(`${archive}/points/0/head`),
    'the link of its newest point': (archive: string) => rmSync(`${archive}/points/0/${numbers[3]}`),
    'a link after an old hint': (archive: string) => {
      cpSync(`${archive}/points/0/${numbers[0]}`, `${archive}/points/0/head`)
      rmSync(`${archive}/points/0/${numbers[0] + 1}`)
    },
  }
  for (const [what, harm] of Object.entries(harms)) {
    it(`comes back whole without ${what}`, async () => {
      const next = await successor(harm)
      await type(next, 'restore --all --take-over --force --yes')
      expect(await valuesOf(next, 'orders')).to.deep.equal(range(40))
      await type(next, 'backup now')
    })
  }

  it('comes back from the last point that can be read', async () => {
    const next = await successor((archive) => {
      for (const name of readdirSync(`${archive}/objects`))
        if (Number.parseInt(name, 10) >= numbers[3]) rmSync(`${archive}/objects/${name}`)
    })
    const refused = await type(next, 'restore --all --take-over --force --yes', 1)
    const { port } = next.broker
    await next.close()
    const again = await stage.start(`next-${count - 1}`, {
      archiveUrl: `${stage.folder}/empty`,
      port,
    })
    await again.point()
    expect((await follow('To do without it', refused)).text).to.match(/warning: Note that the points after \d+ can't/)
    expect(await valuesOf(again, 'orders')).to.deep.equal(range(30))
  })

  it('comes back without a topic that is damaged', async () => {
    const next = await successor((archive) => void damage(archive, 'a frail record'))
    await type(next, 'restore --all --take-over --force --yes --no-wait')
    await typeUntil(next, 'backup status', "can't be filled")
    const instead = `--server ${addressOf(next)} restore --topics orders`
    await follow('name them with', await type(next, 'restore --cancel --yes'), { instead })
    expect(await valuesOf(next, 'orders')).to.deep.equal(range(40))
  })
})
