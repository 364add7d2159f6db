/**
 * Follows what the recovery commands, `backup` and `doctor` print when brokers of a cluster are lost.
 * Runs on: the test process with brokers in it. Touches: temporary folders, loopback.
 */
import { expect } from 'chai'
import { type ArchivedBroker, ArchiveStage } from '../../support/archive-fixture.js'
import { type TestCluster, until } from '../../support/cluster-fixture.js'
import {
  addressOf,
  filled,
  follow,
  range,
  restoredBy,
  run,
  startRegion,
  type,
  typeUntil,
  valuesOf,
} from './operator.js'

const failing = { exitCode: 1 }

describe('the remedies for lost brokers', () => {
  let stage: ArchiveStage
  let one: ArchivedBroker
  let cluster: TestCluster

  async function start(options = {}) {
    one = await startRegion(stage, 'one', 3, options, { failover: true })
    cluster = one['cluster']
  }

  beforeEach(() => void (stage = new ArchiveStage()))
  afterEach(() => stage.close())

  /** Writes to the one partition of a topic with one copy that is on broker 2. */
  function write(name: string, first: number, count: number) {
    const partition = one.broker
      .image()
      .topicByName(name)
      .partitions.findIndex(({ leader }) => leader === 2)
    return one.write(name, first, count, 0, () => ({ partition }))
  }

  async function loseBroker(options = {}) {
    await start(options)
    for (const name of ['saved', 'replaced']) {
      await one.admin.createTopic({ name, partitions: 3, replicationFactor: 1 })
      await write(name, 0, 20)
    }
    await filled(one, 'safe', 5)
    await one.point()
    await cluster.abandon(2)
  }

  it('lead to the broker that is down', async () => {
    await loseBroker({ peerArchiveUrl: `${stage.folder}/other-archive` })
    stage.time.pass(30_000)
    const shown = await Promise.all([
      typeUntil(one, 'doctor', 'See what to do', 90_000).then((said) => follow('See what to do', said, failing)),
      typeUntil(one, 'doctor --production', 'not in sync', 90_000).then((said) =>
        follow('See why with', said, failing),
      ),
      typeUntil(one, 'backup status', 'No leader archives', 90_000).then((said) =>
        follow('Give every broker archiveUrl', said, failing),
      ),
    ])
    for (const { text } of shown) expect(text).to.match(/roker 2/)
    expect((await follow('shows what holds it up', await type(one, 'region switch', 1))).text).to.include(
      'No leader archives',
    )
  })

  it('lead from a lost disk to its diverged topics, and keep the records of both lives', async () => {
    await loseBroker()
    await cluster.replaceDisk(2)
    await cluster.ready()
    const recovered = await follow('…, add --yes', await type(one, 'cluster recover-set', 2), {
      adding: '--yes',
    })
    await until(async () => (await run(`--server ${addressOf(one)} cluster status`)).exitCode === 0)
    await follow('see what follows', recovered)
    await write('saved', 100, 3)
    await one.problem(/The log of replaced/)
    const status = await typeUntil(one, 'backup status', 'The log of saved')
    const ofSaved = { ...status, text: status.text.slice(status.text.indexOf('The log of saved')) }
    const copy = restoredBy(await follow('First save them beside it', ofSaved))
    await follow('Then archive it again', ofSaved)
    const { text } = await follow(
      'To go back instead',
      await typeUntil(one, 'backup status', 'The log of replaced').then((said) => ({
        ...said,
        text: said.text.slice(said.text.indexOf('The log of replaced')),
      })),
    )
    expect(text).to.include('has diverged, so no backup has its newest records')
    const topics = [copy, 'saved', 'replaced', 'safe']
    expect(await Promise.all(topics.map((name) => valuesOf(one, name)))).to.deep.equal([
      range(20),
      range(3, 100),
      range(20),
      range(5),
    ])
    await one.point()
  })

  it('lead from the loss of two brokers to a cluster that has the records of the third', async () => {
    await start()
    await filled(one, 'safe', 5)
    await until(() => one.admin.listTopics().then(([{ partitions }]) => partitions[0].isr.length === 3))
    await Promise.all([cluster.abandon(1), cluster.abandon(2)])
    await follow(
      'The cluster needs a majority',
      await typeUntil(one, 'backup status', 'No broker writes points', 60_000),
      failing,
    )
    const help = await follow('If most disks are gone', await type(one, 'cluster recover-set', 1))
    expect(help.text).to.include('--data-folder').and.include('--lost')
    await cluster.stop(0)
    const dry = await run(
      `--server ${addressOf(one)} cluster recover-metadata --data-folder ${cluster.folder(0)} --lost 1,2`,
    )
    const steps = await follow('To go ahead', dry, { adding: '--yes' })
    await cluster.start(0)
    await follow('2. Run', steps)
    for (const id of [1, 2]) cluster.wipe(id)
    await Promise.all([cluster.start(1), cluster.start(2)])
    await cluster.ready()
    expect(await valuesOf(one, 'safe')).to.deep.equal(range(5))
    await type(one, 'backup now')
  })
})
