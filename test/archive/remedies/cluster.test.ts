/**
 * Follows what `backup` and `doctor --production` print about the settings and copies of a cluster.
 * Runs on: the test process with brokers in it. Touches: temporary folders, loopback.
 */
import { expect } from 'chai'
import { type ArchivedBroker, ArchiveStage } from '../../support/archive-fixture.js'
import { type TestCluster, until } from '../../support/cluster-fixture.js'
import { filled, follow, range, startRegion, type, typeUntil, valuesOf } from './operator.js'

describe('the remedies of a cluster', () => {
  let stage: ArchiveStage
  let one: ArchivedBroker
  let cluster: TestCluster

  async function start(options = {}) {
    one = await startRegion(stage, 'one', 3, options, { failover: true })
    cluster = one['cluster']
  }

  beforeEach(() => void (stage = new ArchiveStage()))
  afterEach(() => stage.close())

  it("lead to the one broker whose archiveUrl is mistyped, and don't call the archive damaged", async () => {
    await start()
    await filled(one, 'safe', 5)
    await one.point()
    await cluster.stop(2)
    await cluster.start(2, { archiveUrl: `${stage.folder}/mistyped` })
    const { text } = await typeUntil(one, 'backup status', 'mistyped')
    expect(text.slice(text.indexOf('mistyped')))
      .to.include('archiveUrl')
      .and.not.include('lacks')
    await cluster.stop(2)
    await cluster.start(2)
    await cluster.ready()
    await type(one, 'backup now')
  })

  it('add copies, move them apart, and keep settings', async () => {
    await start({ rack: 'a' })
    await one.admin.createTopic({ name: 'single', replicationFactor: 1 })
    await one.write('single', 0, 5)
    await one.admin.alterBrokerConfig({ retentionCheckIntervalMs: '2s' })
    const said = await type(one, 'doctor --production', 1)
    await follow('Add copies with', said)
    await follow('Keep them with', said)
    await until(async () => (await one.admin.listTopics())[0].partitions[0].isr.length === 3)
    expect(await valuesOf(one, 'single')).to.deep.equal(range(5))
    expect(one.broker.image().rows.settings.get('retentionCheckIntervalMs').value).to.match(/^(2s|2000)$/)
    for (const rack of ['b', 'c']) await cluster.add({ rack })
    await cluster.ready()
    await follow('Move the copies apart', await typeUntil(one, 'doctor --production', 'would have no majority'))
    await until(async () => !(await type(one, 'doctor --production', 1)).text.includes('would have no majority'))
    const { partitionId } = one.broker.image().topicByName('single').partitions[0]
    await one.broker.change({
      type: 'assignPartitions',
      version: 1,
      assignments: [{ partitionId, brokerIds: [0, 1, 3] }],
    })
    await one.admin.createTopic({ name: 'pair', replicationFactor: 2 })
    const placed = await typeUntil(one, 'doctor --production', 'cluster unassign TOPIC')
    expect((await follow('names the topics', placed)).text).to.match(/1 partition\s+of\s+topic\s+single/)
    await follow('End that with', placed, { fill: { TOPIC: 'single' } })
    await follow('Give their topics three copies', placed, { fill: { TOPIC: 'pair' } })
    await until(async () => !(await type(one, 'doctor --production', 1)).text.includes('would have no majority'))
    expect(await valuesOf(one, 'single')).to.deep.equal(range(5))
  })
})
