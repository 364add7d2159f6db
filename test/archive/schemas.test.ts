/**
 * The schema registry in backups and on a standby.
 * Runs on: the test process with brokers in it. Touches: a temporary folder.
 */
import { expect } from 'chai'
import { type ArchivedBroker, ArchiveStage, failureOf } from '../support/archive-fixture.js'
import { BareRegistry, order, orderWithNote, record } from '../support/schema-fixture.js'
import { until } from '../support/until.js'

const registryOf = ({ broker }: ArchivedBroker) => new BareRegistry(broker.port)
const contentOf = (broker: ArchivedBroker) => registryOf(broker).ask('GET /schemas?deleted=true')

async function purge(broker: ArchivedBroker, subject: string): Promise<void> {
  for (const query of ['', '?permanent=true']) await registryOf(broker).ask(`DELETE /subjects/${subject}${query}`)
}

describe('schemas in the archive', () => {
  const stage = new ArchiveStage()
  const archiveOf = (name: string) => `${stage.folder}/${name}-archive`
  after(() => stage.close())

  it('come back with their topic or their cluster, and never in place of other schemas', async () => {
    const [old, other] = await Promise.all([stage.start('old'), stage.start('other')])
    await old.admin.createTopic({ name: 'orders', configs: { 'schema.validation': 'id' } })
    await registryOf(old).add('order', order)
    await registryOf(old).add('orders-value', ['shop.Order'], {
      references: [{ name: 'shop.Order', subject: 'order', version: 1 }],
    })
    await registryOf(old).add('orders-eu-value', record('Other'))
    await registryOf(old).ask('PUT /config', { compatibility: 'FULL' })
    const before = await contentOf(old)
    await Promise.all([old.point(), other.point()])
    const lost = await registryOf(old).add('order', orderWithNote)
    await old.close()

    const request = { from: archiveOf('old'), topics: ['orders'] }
    await registryOf(other).add('own', '"int"')
    expect((await other.restore({ ...request, as: 'first' })).notes.join()).to.include(
      'the id 1 belongs to another schema',
    )
    await purge(other, 'own')
    await other.restore(request)
    expect(await registryOf(other).ask('GET /subjects')).to.deep.equal(['order', 'orders-value'])

    const next = await stage.start('next', { archiveUrl: archiveOf('old') })
    await until('the takeover', () =>
      next.restore({ takeOver: true }).then(
        () => next.broker.image().topicByName('orders'),
        () => false,
      ),
    )
    expect(await contentOf(next)).to.include.deep.members(before)
    expect(await registryOf(next).ask('GET /config')).to.deep.equal({ compatibilityLevel: 'FULL' })
    expect((await registryOf(next).add('new', '"long"')).id).to.be.above(lost.id + 1000)
  })

  it('follow the primary to a standby, which takes no changes until it is promoted', async () => {
    const start = (name: string, peer: string) => stage.start(name, { peerArchiveUrl: archiveOf(peer) })
    const [eu, us] = await Promise.all([start('eu', 'us'), start('us', 'eu')])
    const follows = (subjects: string) =>
      until(subjects, async () => String(await registryOf(us).ask('GET /subjects')) === subjects)
    for (const subject of ['gone', 'kept']) await registryOf(eu).add(subject, record(subject))
    await eu.point()
    await registryOf(us).add('own', order)
    expect(await failureOf(us.manage('follow'))).to.include('has schemas')
    await purge(us, 'own')
    await us.manage('follow')
    await follows('gone,kept')
    expect(await registryOf(us).add('own', order)).to.include({ name: 'NOT_PRIMARY' })
    await purge(eu, 'gone')
    const { timeMs } = await eu.point()
    await until('the standby catches up', () => us.status().region.followedMs >= timeMs)
    expect(await contentOf(us)).to.deep.equal(await contentOf(eu))
    await eu.close()
    await us.manage('promote')
    await until('a primary', () => us.status().region.role === 'primary')
    expect((await registryOf(us).add('own', order)).id).to.be.above(1000)
  })
})
