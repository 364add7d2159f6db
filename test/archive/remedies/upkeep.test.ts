/**
 * Follows what `backup verify`, `forget` and `rekey` print.
 * Runs on: the test process with brokers in it. Touches: a temporary folder.
 */
import { randomBytes } from 'node:crypto'
import { mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { expect } from 'chai'
import { type ArchivedBroker, ArchiveStage, objectsHolding, tiered } from '../../support/archive-fixture.js'
import { rootToken, withRoot } from '../../support/kafka-access.js'
import { TcpProxy } from '../../support/tcp-proxy.js'
import { until } from '../../support/until.js'
import { damage, filled, follow, offsetOf, range, run, type, typeUntil, valuesOf } from './operator.js'

describe('the upkeep of an archive', () => {
  let stage: ArchiveStage
  let archive: string
  let one: ArchivedBroker
  const objectsWith = (text: string) => objectsHolding(archive, text)

  beforeEach(() => {
    stage = new ArchiveStage()
    archive = `${stage.folder}/one-archive`
  })
  afterEach(() => stage.close())

  it('erases a deleted topic that shares its pack with others, and says what it has not erased', async () => {
    one = await stage.start('one', { archiveIntervalMs: 600_000 })
    for (const name of ['people', 'orders']) await one.admin.createTopic({ name })
    await one.write('people', 0, 1, 0, () => ({ key: 'please erase me' }))
    await one.write('orders', 0, 10)
    await one.admin.resetOffsets('shop', 3, { topic: 'orders' })
    await one.admin.deleteTopic('people')
    const { text } = await follow('or --before TIME', await type(one, 'backup forget', 2), { adding: '--before 0s' })
    expect([objectsWith('please erase me'), text.includes('share')]).to.deep.equal([[], false])
    await one.admin.deleteRecords('orders', 0, 5)
    expect((await type(one, 'backup forget --before 0s --yes')).text).to.include(
      'Some deleted records of orders share a chunk',
    )
  })

  it("erases all before now, although a point has begun after the command's own time", async () => {
    one = await stage.start('one', { archiveIntervalMs: 600_000 })
    await filled(one, 'orders', 10)
    await one.admin.createTopic({ name: 'people' })
    await one.write('people', 0, 1, 0, () => ({ key: 'please erase me' }))
    await one.admin.deleteTopic('people')
    writeFileSync(`${stage.folder}/clock`, '-600000')
    const preload = new URL('../../support/shifted-clock.js', import.meta.url)
    const env = { NODE_OPTIONS: `--import=${preload.href}`, STREAMBUS_TEST_CLOCK: `${stage.folder}/clock` }
    const { text } = await type(one, 'backup forget --before 0s --yes', 0, { env })
    expect([objectsWith('please erase me'), text.includes('share')]).to.deep.equal([[], false])
  })

  it('names deleted records that were uploaded with their batch, and a topic that has only just gone', async () => {
    one = await stage.start('one', { archiveIntervalMs: 600_000 })
    await filled(one, 'people', 10)
    await one.admin.deleteRecords('people', 0, 5)
    await filled(one, 'gone', 1)
    await one.admin.deleteTopic('gone')
    expect((await type(one, 'backup forget --before 0s --yes')).text)
      .to.include('Some deleted records of people share a chunk')
      .and.include("can't be undeleted afterwards: gone")
  })

  it('keeps damage in sight until the brokers have uploaded the records again, or its objects are back', async () => {
    one = await stage.start('one')
    for (const name of ['orders', 'carts', 'clicks']) {
      await one.admin.createTopic({ name, configs: name === 'clicks' ? tiered : {} })
      await one.write(name, 0, name === 'clicks' ? 200 : 5, 1000, () => ({ key: `key of ${name}` }))
    }
    await one.tier('clicks', 100)
    await type(one, 'backup forget --before 0s --yes')
    for (const name of ['orders', 'carts']) damage(archive, `key of ${name}`)
    const repair = damage(archive, 'key of clicks')
    const verified = await type(one, 'backup verify', 1)
    expect(verified.text).to.include('(offsets 0 to 4)').and.not.include('still have clicks')
    expect(verified.text).to.include('The brokers still have carts, and are uploading it again')
    await until(() => one.status().verification.damagedPartitions === 1)
    const status = await typeUntil(one, 'backup status', 'The backup of clicks is damaged')
    expect(status.exitCode).to.equal(1)
    await type(one, 'backup reset clicks --yes', 1)
    repair()
    await one.point()
    expect((await follow('Put its other objects back', status)).text).to.include('is intact: 210 records')
    await until(() => one.status().problems.length === 0)
    await type(one, 'restore --topics orders,carts --replace --yes')
    expect([await valuesOf(one, 'orders'), await valuesOf(one, 'carts')]).to.deep.equal([range(5), range(5)])
    damage(archive, 'key of clicks')
    await type(one, 'backup verify', 1)
    expect((await type(one, 'topic delete clicks --yes')).text)
      .to.include('warning: topic clicks has a damaged backup')
      .and.not.include('undelete')
  })

  it('names lost objects, and verifies an earlier point', async () => {
    one = await stage.start('one')
    await filled(one, 'orders', 10)
    await one.point()
    await type(one, 'backup forget --before 0s --yes')
    const { number } = await one.point()
    await one.write('orders', 10, 1, 0, () => ({ key: 'a lost record' }))
    await one.point()
    for (const name of objectsWith('a lost record')) rmSync(`${archive}/objects/${name}`)
    await type(one, 'backup forget --before 1h --yes')
    const status = await typeUntil(one, 'backup status', 'The store has lost')
    // The newest point has the record in a new chunk.
    expect((await follow('checks the newest point', status)).text).to.include('is intact: 11 records')
    const verified = await follow('names the partitions', status, { exitCode: 1 })
    expect(verified.text).to.include('orders-0: ')
    expect((await follow('verify earlier points', verified, { adding: `--at ${number}` })).text).to.include(
      'is intact: 10 records',
    )
  })

  it('finds a damaged object, and records that differ from the cluster, in a scratch restore', async () => {
    one = await stage.start('one', { archiveIntervalMs: 600_000 })
    const other = await stage.start('other', { archiveIntervalMs: 600_000 })
    const timestampMs = Date.now()
    for (const [broker, key] of [
      [one, 'a frail record'],
      [other, 'another record'],
    ] as const) {
      await broker.admin.createTopic({ name: 'orders' })
      await broker.write('orders', 0, 4, 0, (number) => ({ timestampMs, key: number === 3 ? key : 'same' }))
    }
    const { number } = await one.point()
    await until(async () => (await other.point()).number >= number)
    const differing = await type(one, `backup verify --restore --at ${number} --from ${stage.folder}/other-archive`, 1)
    expect(differing.text).to.include("orders-0: offset 3 differs from the cluster's")
    damage(archive, 'a frail record')
    expect((await type(one, 'backup verify --restore', 1)).text).to.match(
      /could not be restored: orders-0 .* is damaged/,
    )
  })

  it('asks for a larger scratch folder', async () => {
    one = await stage.start('one')
    await filled(one, 'orders', 3)
    await one.point()
    const script = `${stage.folder}/small-disk.cjs`
    writeFileSync(
      script,
      `const fs = require('node:fs'), real = fs.statfsSync
      fs.statfsSync = (path) => String(path).startsWith('${stage.folder}') ? real(path) : { bavail: 9, bsize: 4096 }
      require('node:module').syncBuiltinESMExports()`,
    )
    const small = { env: { NODE_OPTIONS: `--require ${script}` } }
    const said = await type(one, 'backup verify --restore', 2, small)
    expect((await follow('on a larger disk', said, { ...small, adding: `--scratch ${stage.folder}` })).text).to.include(
      '3 records',
    )
  })

  it('says that a command may have begun if its answer is lost', async () => {
    one = await stage.start('one')
    await one.point()
    const proxy = await TcpProxy.start(one.broker.port)
    const { archive: inner } = one.broker
    const manage = inner.manage.bind(inner)
    inner.manage = (request) => manage(request).finally(() => proxy.cutAll())
    const status = await follow('The broker may have begun', await run(`--server ${proxy.address} backup keep once`))
    await proxy.stop()
    expect(status.text).to.include('the last whole point is')
  })

  describe('with a key', () => {
    const asRoot = { env: { STREAMBUS_TOKEN: rootToken } }
    const [oldKey, newKey] = [0, 1].map(() => `${randomBytes(32).toString('hex')}\n`)
    const start = (name: string, keys: string, options = {}) => {
      writeFileSync(`${stage.folder}/${name}.key`, keys)
      return stage.start(name, { archiveKeyFile: `${stage.folder}/${name}.key`, ...withRoot, ...options }, rootToken)
    }

    beforeEach(async () => {
      one = await start('one', oldKey)
      await filled(one, 'orders', 10)
      await one.admin.createTopic({ name: 'clicks', configs: tiered })
      await one.write('clicks', 0, 200, 1000)
      await one.tier('clicks', 100)
      await one.admin.resetOffsets('shop', 7, { topic: 'orders' })
      await type(one, 'user create shop', 0, asRoot)
      await type(one, 'backup keep audit', 0, asRoot)
    })

    it('moves everything to a new one, after which the old one can go', async () => {
      await one.close()
      one = await start('one', newKey + oldKey)
      const statusWith = (words: string) =>
        until(words, async () => {
          const said = await type(one, 'backup status', 0, asRoot)
          return said.text.includes(words) && said
        })
      await follow('Older objects need', await statusWith('Older objects need'), asRoot)
      await follow('encrypts its archive again', await type(one, 'backup rekey --no-wait', 0, asRoot), asRoot)
      await follow('Let them expire', await statusWith('forget --before'), asRoot)
      await follow(
        'Let them expire',
        await until(async () => {
          const said = await statusWith('forget audit')
          return !said.text.includes('--before') && said
        }),
        asRoot,
      )
      await statusWith('needs only the first key')
      await type(one, 'backup forget --before 0s --yes', 0, asRoot)
      await one.close()
      const next = await start('next', newKey, { archiveUrl: archive })
      await type(next, 'restore --all --take-over --force --yes', 0, asRoot)
      expect([await valuesOf(next, 'orders'), await valuesOf(next, 'clicks')]).to.deep.equal([range(10), range(200)])
      expect([await offsetOf(next, 'shop'), next.broker.image().rows.users.size]).to.deep.equal([7, 1])
    })

    it('restores into a scratch folder, wherever the archive and its key are', async () => {
      const scratch = `${stage.folder}/scratch`
      mkdirSync(scratch)
      const { archive: inner } = one.broker
      const manage = inner.manage.bind(inner)
      // As if the command ran on another machine than the broker.
      inner.manage = async (request) => ({ ...(await manage(request)), url: '/mnt/none', keyFile: '/etc/none.key' })
      const noFolder = await type(one, `backup verify --restore --scratch ${scratch}`, 2, asRoot)
      const noKey = await follow('say where the archive is', noFolder, {
        ...asRoot,
        adding: `--from ${archive}`,
        exitCode: 2,
      })
      writeFileSync(`${stage.folder}/wrong.key`, newKey)
      const wrongKey = await follow('Name your copy of', noKey, {
        ...asRoot,
        adding: `--key-file ${stage.folder}/wrong.key`,
        exitCode: 2,
      })
      const { text } = await follow('Name a file with all its keys', wrongKey, {
        ...asRoot,
        adding: `--key-file ${stage.folder}/one.key`,
      })
      expect(text).to.include(
        'restores 2 topics, 210 records and 1 group; the 210 records that the cluster still has are the same',
      )
      expect(readdirSync(scratch)).to.deep.equal([])
    })
  })
})
