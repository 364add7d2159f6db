/**
 * Two regions of one broker each, through a switch, a forced promotion and the way back. Each test continues the last.
 * Runs on: the test process with brokers in it. Touches: a temporary folder.
 */
import { renameSync } from 'node:fs'
import { expect } from 'chai'
import { type ArchivedBroker, ArchiveStage, failureOf, numbered, tiered } from '../support/archive-fixture.js'
import { until } from '../support/until.js'

const leap = 5_000_000_000

describe('two regions', () => {
  const stage = new ArchiveStage()
  const start = (name: string, other: string) =>
    stage.start(name, { peerArchiveUrl: `${stage.folder}/${other}-archive` })
  let [eu, us] = [] as ArchivedBroker[]

  const becomes = (broker: ArchivedBroker, role: string) =>
    until(`the role ${role}`, () => broker.status().region.role === role)

  async function catchUp(primary: ArchivedBroker, standby: ArchivedBroker) {
    const { timeMs } = await primary.point()
    await until('the standby catches up', () => standby.status().region.followedMs >= timeMs)
  }

  before(async () => void ([eu, us] = await Promise.all([start('eu', 'us'), start('us', 'eu')])))
  after(() => stage.close())

  it('has a standby that follows records, topics, settings and starts, and serves only reads', async () => {
    for (const [name, configs] of Object.entries({ orders: {}, old: {}, clicks: tiered, chats: { kind: 'streams' } })) {
      await eu.admin.createTopic({ name, configs })
    }
    await eu.admin.createTopic({ name: 'scratch', configs: { 'backup.enable': 'false' } })
    await eu.write('orders', 0, 10)
    await eu.write('clicks', 0, 100, 1000)
    await eu.stream('PUT', 'chats/stream/a', 'hello')
    await eu.point()
    expect(await failureOf(eu.manage('follow'))).to.contain('this cluster has topics')
    expect(await failureOf(eu.manage('switch'))).to.contain('does not follow this one')
    await us.manage('follow')
    await catchUp(eu, us)
    await eu.admin.deleteTopic('old')
    await eu.admin.alterTopicConfig('orders', { 'retention.ms': '-1' })
    await eu.admin.deleteRecords('orders', 0, 2)
    await eu.admin.deleteRecords('clicks', 0, 5)
    await catchUp(eu, us)
    await us.tier('clicks', 100)
    expect((await us.admin.listTopics()).map(({ name }) => name)).to.have.members(['orders', 'clicks', 'chats'])
    expect(us.broker.image().topicByName('orders').configs).to.deep.equal({ 'retention.ms': '-1' })
    expect([await us.read('orders'), await us.read('clicks')]).to.deep.equal([numbered(2, 8), numbered(5, 95)])
    expect(await us.stream('GET', 'chats/stream/a?offset=-1')).to.include({ text: 'hello' })
    const writes = [
      () => us.write('orders', 0, 1),
      () => us.admin.createTopic({ name: 'own' }),
      () => us.admin.deleteTopic('orders'),
      () => us.admin.resetOffsets('shop', 'latest', { topic: 'orders' }),
    ]
    for (const write of writes) expect(await failureOf(write())).to.match(/^NOT_PRIMARY/)
  })

  it('switches without a loss or a leap, and aborts what is open', async () => {
    await eu.admin.resetOffsets('shop', 7, { topic: 'orders' })
    const { next } = await eu.stream('POST', 'chats/stream/a', ' world')
    const outcome = await failureOf(
      eu.client.producer({ transactionalId: 'open' }).transaction(async (tx) => {
        await tx.send({ topic: 'orders', value: 'open' })
        await eu.write('orders', 11, 1)
        await eu.manage('switch')
        await becomes(us, 'primary')
      }),
    )
    expect(outcome).not.to.equal('no error')
    await us.write('orders', 13, 1)
    await us.stream('POST', 'chats/stream/a', '!')
    await catchUp(us, eu)
    for (const broker of [eu, us]) {
      expect(await broker.read('orders')).to.deep.equal([...numbered(2, 8), [11, '11'], [13, '13']])
      expect(await broker.stream('GET', `chats/stream/a?offset=${next}`)).to.include({ text: '!' })
    }
    expect((await us.admin.describeGroup('shop')).partitions[0].committedOffset).to.equal(7)
    expect(eu.broker.image().topicByName('scratch')).not.to.equal(undefined)
  })

  it('promotes by force without the other region, which is fenced before it serves again', async () => {
    await us.admin.createTopic({ name: 'paid' })
    await us.client.producer({ transactionalId: 'till' }).transaction((tx) => tx.send({ topic: 'paid', value: '0' }))
    await us.admin.resetOffsets('books', 1, { topic: 'paid' })
    await catchUp(us, eu)
    await catchUp(us, eu)
    await eu.close()
    await us.write('orders', 14, 2)
    await us.close()
    renameSync(`${stage.folder}/us-archive`, `${stage.folder}/away`)
    eu = await start('eu', 'us')
    await eu.manage('promote')
    await becomes(eu, 'primary')
    await eu.write('orders', 16, 1)
    expect((await eu.read('orders')).slice(-2)).to.deep.equal([
      [13, '13'],
      [14 + leap, '16'],
    ])
    // This group had read everything but the transaction's marker.
    expect((await eu.admin.describeGroup('books')).partitions[0].committedOffset).to.equal(2 + leap)
    await eu.point()
    renameSync(`${stage.folder}/away`, `${stage.folder}/us-archive`)
    us = await start('us', 'eu')
    expect(await failureOf(us.write('orders', 0, 1))).to.match(/^NOT_PRIMARY: this cluster is fenced/)
  })

  it('rejoins with the unsent records set aside, and switches again', async () => {
    const plan = await us.manage('rejoin')
    expect(plan).to.deep.equal({
      pointName: 'unsent',
      unsent: [{ topic: 'orders', partition: 0, fromOffset: 14, endOffset: 16 }],
      recreated: ['orders'],
    })
    await catchUp(eu, us)
    expect(await us.read('orders')).to.deep.equal(await eu.read('orders'))
    await eu.restore({ from: `${stage.folder}/us-archive`, at: { name: 'unsent' }, topics: ['orders'], as: 'unsent' })
    expect((await eu.read('unsent')).slice(-2)).to.deep.equal(numbered(14, 2))
    await until(async () => (await failureOf(eu.manage('switch'))) === 'no error')
    await becomes(us, 'primary')
    expect(await us.read('unsent')).to.deep.equal(await eu.read('unsent'))
  })

  it('does not hand over to a standby that has just stopped', async () => {
    await catchUp(us, eu)
    await until(() => us.status().region.peer.role === 'standby')
    await eu.close()
    expect(await failureOf(stage.time.hurry(us.manage('switch')))).to.contain('the standby has been silent')
    await us.write('orders', 17, 1)
  })
})

describe('two regions with a long interval', () => {
  const stage = new ArchiveStage()
  const start = (name: string, other: string) =>
    stage.start(name, { peerArchiveUrl: `${stage.folder}/${other}-archive`, archiveIntervalMs: 600_000 })
  after(() => stage.close())

  it('switch back without waiting for it', async () => {
    const [eu, us] = await Promise.all([start('eu', 'us'), start('us', 'eu')])
    await eu.admin.createTopic({ name: 'orders' })
    await eu.point()
    await us.manage('follow')
    for (const [number, from, to] of [
      [0, eu, us],
      [1, us, eu],
    ]) {
      await until('the switch begins', async () => (await failureOf(from.manage('switch'))) === 'no error')
      await until('the switch ends', () => to.status().region.role === 'primary')
      await to.write('orders', number, 1)
    }
    expect(await eu.read('orders')).to.deep.equal(numbered(0, 2))
  })
})
