/**
 * The Cluster page in Chromium: a broker on its own, and three of which one dies.
 * Runs on: the test process, a browser.
 */
import { expect } from 'chai'
import { connect } from '#src/index.js'
import { clusterWithout } from '../support/cluster-documents.js'
import { TestCluster } from '../support/cluster-fixture.js'
import { healthy, point } from '../unit/cli/fake-archive.js'
import { chromiumPath } from './chromium.js'
import { ConsoleRoom } from './console-room.js'

describe('the Cluster page of the console', function () {
  let room: ConsoleRoom
  let cluster: TestCluster | undefined

  before(async function () {
    if (chromiumPath === undefined) return this.skip()
    room = await ConsoleRoom.start()
  })
  after(() => Promise.all([room?.stop(), cluster?.close()]))
  afterEach(() => room.leave())

  it('says that a broker on its own has one copy', async () => {
    await room.open('/cluster')
    await room.see('Each record has one copy')
  })

  it('shows moves with their progress', async () => {
    const moves = [{ what: 'orders-3', from: [0], to: [0, 1, 2], progress: 0.62 }]
    const status = room.broker.status()
    room.broker.status = () => ({ ...status, cluster: { ...clusterWithout(), moves } })
    await room.open('/cluster', room.broker.port, { viewport: { width: 360, height: 740 } })
    await room.see('All brokers are up, and copies are moving.')
    await room.page.getByRole('row', { name: /orders-3 0 0, 1, 2 62/ }).waitFor()
    await room.expectToFit('moves')
  })

  it('shows backups, their problems and a restore in the overview', async () => {
    const problems = [{ severity: 'error', what: 'The bucket <b> refuses our keys.', remedy: 'Check them.' }]
    const restore = { point, topics: ['orders'], partitions: 3, donePartitions: 1, totalBytes: 2048, doneBytes: 1024 }
    const region = { role: 'standby', term: 1, peerUrl: 'file:///mnt/other', followedMs: point.timeMs }
    const status = room.broker.status()
    room.broker.status = () => ({ ...status, cluster: undefined, archive: { ...healthy, problems, restore, region } })
    await room.open('/', room.broker.port, { viewport: { width: 360, height: 740 } })
    await room.see('Backups are failing.')
    await room.see('The bucket <b> refuses our keys')
    expect(await room.page.locator('.backups').textContent()).to.match(/Standby.*primary4\ss.*50\s%.*1 of 3 partitions/)
    await room.expectToFit('backups')
    await room.expectAccessible('backups')
  })

  it('lists the records of the partitions that can be reached, and the others when they are back', async () => {
    cluster = await TestCluster.start()
    const client = await connect({ server: cluster.url(0) })
    await client.admin().createTopic({ name: 'single', partitions: 3, replicationFactor: 1 })
    const { partitions } = await client.admin().describeTopic('single')
    const producer = client.producer()
    for (const { partition, leader } of partitions)
      await producer.send({ topic: 'single', partition, value: `on broker ${leader}` })
    await cluster.stop(2)
    await room.open('/topics/single', cluster.broker(0).port)
    const lost = partitions.findIndex(({ leader }) => leader === 2)
    await room.see(`This list is incomplete: single partition ${lost} can't be reached.`)
    await room.see('on broker 1')
    await producer.send({ topic: 'single', partition: (lost + 1) % 3, value: 'a live record' })
    await room.see('a live record')
    await client.close()
    await room.expectAccessible('a missing partition')
    await room.page.getByRole('button', { name: 'Export' }).click()
    await room.see('The file will be incomplete')
    await room.press('Escape')
    await cluster.start(2)
    await room.see('on broker 2')
    expect(await room.page.getByText('This list is incomplete').count()).to.equal(0)
    expect(room.complaints).to.deep.equal([])
    await room.page.goto('about:blank')
    await cluster.close()
  })

  it('shows a dead broker and who leads in its place, also on a phone and in the overview', async () => {
    cluster = await TestCluster.start()
    const client = await connect({ server: cluster.url(0) })
    await client.admin().createTopic({ name: 'orders', partitions: 3 })
    await client.close()
    await room.open('/cluster', cluster.broker(0).port)
    await room.see('All brokers are up, and all copies are in sync.')
    await room.page.getByRole('link', { name: '3 of 3 brokers' }).waitFor()
    await cluster.abandon(2)
    await room.see('Broker 2 is down. Every partition has a leader.')
    expect(await room.page.locator('.sets td:last-child .copy').allTextContents()).to.eql(['down', 'down', 'down'])
    await room.expectAccessible('a dead broker')
    await room.page.setViewportSize({ width: 360, height: 740 })
    await room.expectToFit('a dead broker')
    await room.press('g', 'o')
    await room.page.locator('.page-overview h1', { hasText: 'Broker 2 is down.' }).waitFor()
    await room.page.getByRole('link', { name: '2 of 3 brokers' }).waitFor()
    await room.see('Totals without broker 2: down')
    await room.see('Broker 2 went down')
    await room.expectToFit('the overview')
    await room.expectAccessible('the overview')
    await cluster.abandon(1)
    await room.page.getByRole('alert').getByRole('link', { name: 'broker 1' }).waitFor()
    await room.see('Broker 0 is cut off from its cluster.')
    expect(room.complaints).to.deep.equal([])
  })
})
