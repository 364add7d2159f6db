/**
 * Tiered logs that end below their start, as when `cluster recover-set` replaces a lost copy with an empty one.
 * Runs on: the test process, with three brokers in it. Touches: temporary folders, loopback.
 */
import { expect } from 'chai'
import { connect } from '#src/client/index.js'
import { ArchivedBroker, ArchiveStage, numbered, tiered } from '../support/archive-fixture.js'
import { TestCluster, until } from '../support/cluster-fixture.js'
import { runCli } from '../support/run-cli.js'

describe('a tiered partition that is recovered below its start', () => {
  const stage = new ArchiveStage()
  const names = ['restored', 'busy', 'quiet']
  let cluster: TestCluster
  let one: ArchivedBroker

  /** Each broker holds one partition of each topic. */
  const lostPartition = (name) =>
    one.broker
      .image()
      .topicByName(name)
      .partitions.findIndex(({ leader }) => leader === 2)
  const write = (name, first, count) => one.write(name, first, count, 0, () => ({ partition: lostPartition(name) }))

  before(async () => {
    const config = { archiveUrl: `${stage.folder}/archive`, archiveIntervalMs: 1000, retentionCheckIntervalMs: 20 }
    cluster = await TestCluster.start({ failover: true, config })
    one = new ArchivedBroker(cluster.broker(0), await connect({ server: cluster.url(0) }), [])
    for (const name of names) {
      await one.admin.createTopic({ name, partitions: 3, replicationFactor: 1, configs: tiered })
      await write(name, 0, 100)
      await one.admin.deleteRecords(name, lostPartition(name), 50)
    }
    await one.point()
    await cluster.replaceDisk(2)
    await cluster.ready()
    const { exitCode, stderr } = await runCli(['--server', cluster.url(0), 'cluster', 'recover-set', '--yes'])
    expect(exitCode, stderr).to.equal(0)
    for (const name of names) await one.problem(new RegExp(`The log of ${name} has lost records`))
  })
  after(async () => {
    await one.client.close({ timeoutMs: 1 })
    await cluster.close()
    await stage.close()
  })

  it('moves to its start without a write, so that a reader who waits at its end stays in range', async () => {
    const placeOf = async () => (await one.admin.describeTopic('quiet')).partitions[lostPartition('quiet')]
    await until(async () => (await placeOf()).highWatermark > 0)
    expect(await placeOf()).to.include({ logStartOffset: 50, highWatermark: 50 })
  })

  it('keeps the records that it acknowledges, while the lost ones can be restored beside it', async () => {
    await write('busy', 50, 10)
    await one.restore({ topics: ['busy'], as: 'busy-old' })
    expect(await one.read('busy-old')).to.deep.equal(numbered(50, 50))
    expect(await one.read('busy')).to.deep.equal(numbered(50, 10))
  })

  it('gets its records back from the archive, after a plan that names the loss and the leap', async () => {
    const { notes, topics } = await one.restore({ topics: ['restored'], replace: true })
    expect(await one.read('restored')).to.deep.equal(numbered(50, 50))
    const { partitions } = await one.admin.describeTopic('restored')
    expect(Math.max(...partitions.map(({ highWatermark }) => highWatermark))).to.equal(100 + topics[0].leap)
    expect(notes.join()).to.match(/restored has diverged.* for good.*--as/)
  })

  it('is backed up again after a reset, whether its new records came before or after that', async () => {
    for (const topic of ['busy', 'quiet']) await one.manage('reset', { topic })
    await one.point()
    await write('quiet', 50, 10)
    await one.point()
    for (const name of ['busy', 'quiet']) {
      await one.restore({ topics: [name], as: `${name}-copy` })
      expect(await one.read(name)).to.deep.equal(numbered(50, 10))
      expect(await one.read(`${name}-copy`)).to.deep.equal(numbered(50, 10))
    }
  })

  it('continues at a distant start with each kind of log, also after a restart', async () => {
    const start = 5_000_000_000
    const kinds = { copied: [3, 'commit'], synced: [1, 'commit'], unsynced: [1, 'os'] }
    for (const [name, [replicationFactor, flush]] of Object.entries(kinds)) {
      await one.admin.createTopic({ name, replicationFactor, configs: { 'remote.storage.enable': 'true', flush } })
      await one.write(name, 0, 5)
      const { topicId } = one.broker.image().topicByName(name)
      await one.broker.change({ type: 'moveArchiveStarts', version: 1, topicId, starts: [[0, start]] })
      await until(async () => (await one.admin.describeTopic(name)).partitions[0].logStartOffset > 0)
      await one.write(name, start, 10)
    }
    await one.point()
    await Promise.all([0, 1, 2].map((id) => cluster.abandon(id)))
    await Promise.all([0, 1, 2].map((id) => cluster.start(id)))
    await cluster.ready()
    for (const name of Object.keys(kinds)) expect(await one.read(name), name).to.deep.equal(numbered(start, 10))
  })

  it('shows its last records while another partition of its topic is offline', async () => {
    await cluster.abandon(1)
    const words = ['consume', 'busy', '--partition', String(lostPartition('busy')), '--last', '20', '--until-end', '-q']
    const { stdout, stderr } = await runCli(['--server', cluster.url(0), ...words])
    expect(stdout.trim().split('\n'), stderr).to.deep.equal(numbered(50, 10).map(([, value]) => value))
  })
})
