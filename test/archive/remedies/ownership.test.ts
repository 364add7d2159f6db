/**
 * Follows what a cluster prints about an archive that is lost, or that is another cluster's.
 * Runs on: the test process with brokers in it. Touches: a temporary folder.
 */
import { cpSync, rmSync, writeFileSync } from 'node:fs'
import { expect } from 'chai'
import { type ArchivedBroker, ArchiveStage, failureOf } from '../../support/archive-fixture.js'
import { until } from '../../support/until.js'
import { filled, follow, leap, range, restoredBy, type, typeUntil, valuesOf } from './operator.js'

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
    stage.time.pass(3000)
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
