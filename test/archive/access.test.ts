/**
 * Users, ACLs, quotas and settings in backups and on a standby. Each test continues the last.
 * Runs on: the test process with brokers in it. Touches: a temporary folder.
 */
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { gunzipSync } from 'node:zlib'
import { expect } from 'chai'
import type { StoredTables } from '#core/archive/catalog.js'
import { brokerConfigRows } from '#core/base/config/broker-config.js'
import { changeRows } from '#src/cli/access/row-requests.js'
import { connect } from '#src/client/index.js'
import { unseal } from '#workers/archive/blob-format.js'
import { type ArchivedBroker, ArchiveStage, failureOf } from '../support/archive-fixture.js'
import { rootToken, withRoot } from '../support/kafka-access.js'
import { runCli } from '../support/run-cli.js'
import { until } from '../support/until.js'

const quota = { table: 'quotas', action: 'set', row: { user: 'shop', values: { share: 2 } } } as const
const setting = (name: string, value: string) => ({ table: 'settings', action: 'set', row: { name, value } }) as const

async function streambus({ broker }: ArchivedBroker, words: string, expectedCode = 0): Promise<string> {
  const env = { STREAMBUS_SERVER: broker.url, STREAMBUS_TOKEN: rootToken }
  const { stdout, stderr, exitCode } = await runCli(words.split(' '), { env })
  expect(exitCode, stdout + stderr).to.equal(expectedCode)
  return stdout.trim()
}

function rowsOf({ broker }: ArchivedBroker) {
  const { users, acls, quotas, settings } = broker.image().rows
  return {
    users: [...users.entries.keys()].sort(),
    acls: acls.size,
    quotas: quotas.size,
    settings: [...settings.entries.keys()].sort(),
  }
}

async function topicsFor({ broker }: ArchivedBroker, token: string): Promise<string[]> {
  const client = await connect({ server: broker.url, token })
  const topics = await client.admin().listTopics()
  await client.close()
  return topics.map(({ name }) => name)
}

/** Returns the tokens of the users shop and gone. */
async function populate(broker: ArchivedBroker): Promise<string[]> {
  for (const name of ['orders', 'secrets']) await broker.admin.createTopic({ name })
  const tokens = [await streambus(broker, 'user create shop'), await streambus(broker, 'user create gone')]
  await streambus(broker, 'acl add User:* --operations read --topic orders')
  const settings = [setting('maxFetches', '777'), setting('backupRetentionMs', '30d'), setting('diskReserveBytes', '2')]
  await changeRows(broker.client, [quota, ...settings])
  return tokens
}

const shared = { users: ['shop'], acls: 1, quotas: 1, settings: ['maxFetches'] }

describe('access in backups', () => {
  const stage = new ArchiveStage()
  const archiveUrl = `${stage.folder}/old-archive`
  const start = (name: string, options = {}) => stage.start(name, { ...withRoot, ...options }, rootToken)
  let old: ArchivedBroker
  let [shop, gone] = ['', '']

  async function nextTables(): Promise<StoredTables> {
    const { number } = await old.point()
    return JSON.parse(String(unseal(readFileSync(`${archiveUrl}/points/0/${number}`), undefined, ''))).tables
  }

  before(async () => {
    old = await start('old')
    ;[shop, gone] = await populate(old)
  })
  after(() => stage.close())

  it('uploads only a table that has changed, and sweeps only the versions that no point names', async () => {
    const pinned = await nextTables()
    await old.manage('keep', { name: 'before' })
    await streambus(old, 'user disable gone')
    const passing = await nextTables()
    await streambus(old, 'user delete gone --yes')
    const last = await nextTables()
    expect({ ...last, users: pinned.users }).to.deep.equal(pinned)
    await old.manage('forget', { beforeMs: Date.now() })
    await until('the sweep', () => old.logs.some((line) => line.includes('objects that no point needs')))
    const objects = [pinned.users, passing.users, last.users, last.acls]
    expect(objects.map(({ name }) => existsSync(`${archiveUrl}/${name}`))).to.deep.equal([true, false, true, true])
  })

  it('is restored from the stored archive of release 0.16', async () => {
    const from = `${stage.folder}/stored`
    const files = JSON.parse(String(gunzipSync(readFileSync('test/vectors/archive-v1/with-tables.json.gz'))))
    for (const [path, base64] of Object.entries(files)) {
      mkdirSync(dirname(`${from}/${path}`), { recursive: true })
      writeFileSync(`${from}/${path}`, base64, 'base64')
    }
    const fresh = await start('fresh')
    await fresh.point()
    await fresh.restore({ from })
    expect(rowsOf(fresh)).to.deep.equal({ ...shared, acls: 2 })
    expect(await topicsFor(fresh, `sbt_${'A'.repeat(43)}`)).to.deep.equal(['orders'])
  })

  it('is verified', async () => {
    const path = `${archiveUrl}/${(await nextTables()).acls.name}`
    renameSync(path, `${stage.folder}/away`)
    expect(await streambus(old, 'backup verify', 1)).to.include('acls: ')
    renameSync(`${stage.folder}/away`, path)
  })

  it('stays as it is when a live cluster restores one topic or all', async () => {
    await old.restore({ topics: ['orders'], replace: true, at: { name: 'before' } })
    const { notes } = await old.restore({ replace: true, at: { name: 'before' } })
    expect(notes.join()).to.include('keeps its users')
    expect(rowsOf(old).users).to.deep.equal(['shop'])
  })

  it('comes to an empty cluster from another archive, unless that cluster has no logins', async () => {
    const [secured, open] = await Promise.all([start('secured'), stage.start('open')])
    await Promise.all([old.point(), secured.point(), open.point()])
    await secured.restore({ from: archiveUrl })
    expect(rowsOf(secured)).to.deep.equal(shared)
    expect(await failureOf(open.restore({ from: archiveUrl, access: true }))).to.include('Set tokensFile')
    expect((await open.restore({ from: archiveUrl })).notes.join()).to.include('Everyone can read')
    expect(rowsOf(open).users).to.deep.equal([])
  })

  it('comes back from the newest point in a takeover, and from an older one only with --access', async () => {
    await old.close()
    const next = await start('next', { archiveUrl })
    await changeRows(next.client, [quota])
    expect(await failureOf(next.restore({ takeOver: true, force: true }))).to.include('has its own users')
    await changeRows(next.client, [{ ...quota, action: 'delete' }])
    await streambus(next, 'restore --all --take-over --force --at before --yes')
    expect(rowsOf(next)).to.deep.equal({ ...shared, settings: ['backupRetentionMs', 'maxFetches'] })
    expect(await topicsFor(next, shop)).to.deep.equal(['orders'])
    expect(await failureOf(topicsFor(next, gone))).to.include('AUTHENTICATION')

    await streambus(next, 'user create later')
    await next.write('orders', 0, 1)
    expect(await streambus(next, 'restore --access --at before', 2)).to.include('even if they were revoked: gone.')
    expect(rowsOf(next).users).to.deep.equal(['later', 'shop'])
    await streambus(next, 'restore --access --at before --yes')
    expect(rowsOf(next).users).to.deep.equal(['gone', 'shop'])
    expect([await topicsFor(next, gone), (await next.read('orders')).length]).to.deep.equal([['orders'], 1])
  })
})

describe('access on a standby', () => {
  const stage = new ArchiveStage()
  const peer = (name: string) => ({ peerArchiveUrl: `${stage.folder}/${name}-archive` })
  const start = (name: string, other: string) => stage.start(name, { ...withRoot, ...peer(other) }, rootToken)
  const becomesPrimary = (broker: ArchivedBroker) => until('a primary', () => broker.status().region.role === 'primary')
  after(() => stage.close())

  async function catchUp(primary: ArchivedBroker, standby: ArchivedBroker) {
    const { timeMs } = await primary.point()
    await until('the standby catches up', () => standby.status().region.followedMs >= timeMs)
  }

  it("follows the primary's changes and deletions, refuses its own, and outlives the primary's archive", async () => {
    const [eu, us] = await Promise.all([start('eu', 'us'), start('us', 'eu')])
    const [shop, gone] = await populate(eu)
    await eu.point()
    await changeRows(us.client, [quota])
    expect(await failureOf(us.manage('follow'))).to.include('has users, ACLs or quotas')
    await changeRows(us.client, [{ ...quota, action: 'delete' }])
    await us.manage('follow')
    await catchUp(eu, us)
    expect(await topicsFor(us, gone)).to.deep.equal(['orders'])
    expect(await failureOf(changeRows(us.client, [setting('maxFetches', '999')]))).to.include('NOT_PRIMARY')
    await changeRows(us.client, [setting('backupRetentionMs', '3d')])
    await streambus(eu, 'user delete gone --yes')
    await until('the deletion arrives by itself', () => rowsOf(us).users.length === 1)
    await eu.close()
    renameSync(`${stage.folder}/eu-archive`, `${stage.folder}/lost`)
    await us.manage('promote')
    await becomesPrimary(us)
    expect(rowsOf(us)).to.deep.equal({ ...shared, settings: ['backupRetentionMs', 'maxFetches'] })
    expect(us.broker.image().rows.settings.get('backupRetentionMs').value).to.equal('3d')
    expect(await topicsFor(us, shop)).to.deep.equal(['orders'])
    await streambus(us, 'user create later')
  })

  it('closes a standby without logins, which goes on copying, and takes over only once it has them', async () => {
    let [primary, open] = await Promise.all([
      stage.start('secured', peer('open')),
      stage.start('open', peer('secured')),
    ])
    await primary.admin.createTopic({ name: 'orders', configs: { 'key.index': 'latest' } })
    await primary.write('orders', 0, 3, 0, (number) => ({ key: `key-${number}`, value: 'secret' }))
    await primary.point()
    await open.manage('follow')
    await catchUp(primary, open)
    const paths = ['orders/records?from=earliest', 'orders/keys/key-1']
    const textsHave = async (words: string) => {
      const answers = await Promise.all(paths.map((path) => open.stream('GET', path)))
      return answers.map(({ text }) => text.includes(words)).join()
    }
    await until('it serves records and keys', async () => (await textsHave('secret')) === 'true,true')
    const tailed: number[] = []
    const tail = async () => {
      for await (const { offset } of open.client.consumer({ topic: 'orders', from: 'earliest' }).records())
        tailed.push(offset)
    }
    tail().catch(() => undefined)
    await until('a reader waits at the end', () => tailed.length === 3)

    await primary.close()
    primary = await start('secured', 'open')
    await primary.write('orders', 3, 1, 0, () => ({ key: 'key-3' }))
    await catchUp(primary, open)
    await open.problem(/It serves no records/)
    await until('it serves neither', async () => (await textsHave('TOPIC_RESTORING')) === 'true,true')
    expect(await textsHave('secret')).to.equal('false,false')
    const late = await stage.start('late', peer('secured'))
    const refusals = [late.manage('follow'), open.manage('promote'), primary.manage('switch')].map(failureOf)
    for (const refusal of await Promise.all(refusals)) expect(refusal).to.include('the primary asks for a login')
    expect(tailed).to.deep.equal([0, 1, 2])

    await Promise.all([open.close(), primary.close()])
    renameSync(`${stage.folder}/secured-archive`, `${stage.folder}/gone`)
    open = await start('open', 'secured')
    expect(await open.read('orders')).to.have.length(4)
    await open.manage('promote')
    await becomesPrimary(open)
  })

  it('holds up a planned switch until the standby accepts every setting', async () => {
    const [east, west] = await Promise.all([start('east', 'west'), start('west', 'east')])
    await changeRows(east.client, [setting('maxFetches', '777')])
    await east.point()
    // The standby refuses it, as another release might.
    const row: { restart: boolean } = brokerConfigRows.maxFetches
    row.restart = true
    try {
      await west.manage('follow')
      await catchUp(east, west)
      await west.manage('now')
      await east.manage('switch')
      await until(() => west.status().region.role === 'primary' || /planned switch/.test(JSON.stringify(west.status())))
      expect(west.status().region.role).to.equal('standby')
    } finally {
      row.restart = false
    }
    await becomesPrimary(west)
    await catchUp(west, east)
    expect(rowsOf(east).settings).to.deep.equal(['maxFetches'])
  })
})
