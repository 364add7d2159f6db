/**
 * One cluster's life, step by step: it grows from a single broker, restarts, loses disks, and at last its majority.
 * Runs on: the test process, with real brokers. Each test goes on from the one before.
 */
import { cpSync, renameSync } from 'node:fs'
import { expect } from 'chai'
import { brokerOfCopy } from '#core/cluster/placement/cluster-image.js'
import type { BrokerOptions } from '#src/broker/start-broker.js'
import { type Client, connect } from '#src/client/index.js'
import { TestCluster, until } from '../support/cluster-fixture.js'
import { runCli } from '../support/run-cli.js'

describe('the members of a cluster', () => {
  let cluster: TestCluster
  before(async () => {
    cluster = await TestCluster.create({ failover: true })
  })
  after(() => cluster.close())

  async function through<Result>(id: number, use: (client: Client) => Promise<Result>): Promise<Result> {
    const client = await connect(cluster.url(id))
    try {
      return await use(client)
    } finally {
      await client.close()
    }
  }
  const create = (id: number, name: string, replicationFactor: number) =>
    through(id, (client) => client.admin().createTopic({ name, partitions: 1, replicationFactor }))
  const write = (id: number, topic: string, value: string) =>
    through(id, (client) => client.producer().send({ topic, value }))
  const read = (id: number, topic: string, count: number) =>
    through(id, async (client) => {
      const values: string[] = []
      for await (const { value } of client.consumer({ topic, from: 'earliest' }).records()) {
        if (values.push(String(value)) === count) break
      }
      return values
    })
  const health = async (id: number, kind: string) =>
    (await fetch(`${cluster.url(id).replace('ws', 'http')}/health/${kind}`)).status
  const logged = (id: number, pattern: RegExp) =>
    until(`broker ${id} logs ${pattern}`, () => cluster.logs(id).some((line) => pattern.test(line)))
  const voters = () => cluster.broker(1).member!.quorumStatus.voters
  const allVote = () =>
    until(
      'all vote',
      () =>
        voters().length === 3 &&
        cluster
          .broker(1)
          .image()
          .brokers.every((one) => voters().includes(one.raftId!)),
    )

  async function refusal(id: number, overrides: BrokerOptions = {}): Promise<string> {
    void cluster.start(id, overrides)
    await until(`broker ${id} ends`, () => cluster.fatal(id))
    await cluster.abandon(id)
    return `${cluster.fatal(id)!.message} ${cluster.fatal(id)!.remedy}`
  }

  it('grow from a single broker with one restart, and keep its records', async () => {
    const newcomers = Promise.all([cluster.start(0), cluster.start(2)])
    const { clusterId } = await cluster.start(1, { clusterPeers: [] })
    await create(1, 'old', 1)
    await write(1, 'old', 'before')
    await logged(0, new RegExp(`waiting for ${cluster.clusterPeers[1]}: a new cluster`))
    expect([await health(0, 'live'), await health(0, 'ready')]).to.deep.equal([200, 503])
    await cluster.abandon(1)
    await Promise.all([cluster.start(1), newcomers])
    await cluster.ready()
    expect(cluster.running.map((broker) => broker.clusterId)).to.deep.equal([clusterId, clusterId, clusterId])
    await write(1, 'old', 'after')
    expect(await read(1, 'old', 2)).to.deep.equal(['before', 'after'])
  })

  it('refuse a wrong secret and a second broker with one id, then add and remove a broker', async () => {
    const [fourth, twin] = [await cluster.reserve(), await cluster.reserve()]
    void cluster.start(fourth, { clusterSecret: 'not the secret of this cluster' })
    void cluster.start(twin, { brokerId: 2 })
    await Promise.all([logged(fourth, /clusterSecret/), logged(twin, /brokerId/)])
    await Promise.all([cluster.abandon(fourth), cluster.abandon(twin)])
    await cluster.start(fourth)
    await cluster.ready()
    expect(voters().map(brokerOfCopy)).to.deep.equal([0, 1, 2])
    await cluster.broker(0).change({ type: 'removeBroker', version: 1, brokerId: fourth })
    await logged(fourth, /^fatal: .* it was removed/)
  })

  it('all know a topic when its creation is answered', async () => {
    await create(2, 'safe', 3)
    expect(cluster.running.filter((broker) => broker.image().topicByName('safe'))).to.have.length(3)
    await write(0, 'safe', 'one')
  })

  it('count on a follower that has not reported since the election as an heir, for a second', () => {
    const hasHandedOver = (raftId: number, behindMs: number): boolean => {
      const members = [{ raftId, isVoter: true, isInSync: false, behindMs }]
      const control = Object.create(cluster.broker(1).member!.control)
      control.ownShards = () => [{ copies: [{ raftId: voters()[1], leader: 1, lead: { members } }] }]
      return control.leadsNothing()
    }
    expect(hasHandedOver(voters()[0]!, 70)).to.equal(false)
    expect(hasHandedOver(voters()[0]!, 1000)).to.equal(true)
  })

  it('hand over the metadata before they stop', async () => {
    const leading = () => cluster.running.find((one) => one.member!.quorumStatus.leader === one.brokerId)
    await until('a broker leads', leading)
    const { brokerId, member } = leading()!
    await cluster.stop(brokerId)
    expect(member!.quorumStatus.leader).not.to.equal(brokerId)
    expect(member!.control.leadsNothing()).to.equal(true)
    await cluster.start(brokerId)
  })

  it('wait for a running election before they stop, and give up if it never finishes', async () => {
    await cluster.ready()
    const { brokerId, member } = cluster.running.find((one) => one.member!.quorumStatus.leader !== one.brokerId)!
    // The report is partial, because leaving reads only the leader of each copy.
    member!.control.ownShards = (): any => [{ copies: [{ leader: -1 }] }]
    const startMs = performance.now()
    await member!.leave()
    const waitedMs = performance.now() - startMs
    await cluster.abandon(brokerId)
    await cluster.start(brokerId)
    expect(waitedMs).to.be.at.least(member!['options'].config.electionTimeoutMs)
  })

  it('start again after all have crashed; the first serves reads, and is ready with a majority', async () => {
    const { version } = cluster.broker(1).image()
    await Promise.all([0, 1, 2].map((id) => cluster.abandon(id)))
    cpSync(cluster.folder(2), `${cluster.folder(2)}-copy`, { recursive: true })
    expect(await refusal(1, { clusterPeers: [] })).to.include('clusterPeers is not set')
    expect((await cluster.start(1)).image().version).to.be.at.least(version)
    expect(await read(1, 'old', 2)).to.deep.equal(['before', 'after'])
    expect(await health(1, 'ready')).to.equal(503)
    await Promise.all([cluster.start(0), cluster.start(2)])
    await cluster.ready()
    await write(1, 'safe', 'two')
  })

  it('refuse to give up a journal, and refuse an old copy of a folder however often it starts', async () => {
    await cluster.stop(2)
    const journal = `${cluster.folder(2)}/journals/shard-0.journal`
    renameSync(journal, `${journal}.lost`)
    expect(await refusal(2)).to.match(/is missing.*Move the data folder aside/s)
    for (let attempt = 0; attempt < 3; attempt++) {
      expect(await refusal(2, { dataFolder: `${cluster.folder(2)}-copy` })).to.include('is an old copy')
    }
  })

  it('take an empty disk under a known id as a new voter', async () => {
    const { raftId } = cluster.broker(1).image().brokerById(2)!
    cluster.wipe(2)
    await cluster.start(2)
    await cluster.ready()
    await allVote()
    expect(voters()).not.to.include(raftId)
    expect(await read(2, 'safe', 2)).to.deep.equal(['one', 'two'])
  })

  it('go on from one survivor after recover-metadata and recover-set', async () => {
    await Promise.all([cluster.abandon(0), cluster.abandon(2)])
    const recover = (...more: string[]) =>
      runCli(['cluster', 'recover-metadata', '--data-folder', cluster.folder(1), '--lost', '0,2', ...more])
    expect((await recover('--yes')).stderr).to.include('is using the data folder')
    await until('it is not ready', async () => (await health(1, 'ready')) === 503)
    expect(await health(1, 'live')).to.equal(200)
    await cluster.stop(1)
    expect((await recover()).stdout)
      .to.include('knows 2 topics')
      .and.include('Nothing was changed')
    expect((await recover('--yes')).stdout).to.include('Broker 1 is now the only voter')
    await cluster.start(1)
    expect(await refusal(0)).to.include('given up as lost')
    const { exitCode, stderr } = await runCli(['--server', cluster.url(1), 'cluster', 'recover-set', '--yes'])
    expect(exitCode, stderr).to.equal(0)
    await write(1, 'safe', 'three')
    for (const id of [0, 2]) cluster.wipe(id)
    await Promise.all([cluster.start(0), cluster.start(2)])
    await cluster.ready()
    await allVote()
    expect(await read(0, 'safe', 3)).to.deep.equal(['one', 'two', 'three'])
    await create(2, 'new', 3)
    await write(2, 'new', 'four')
    expect(await read(0, 'new', 1)).to.deep.equal(['four'])
  })
})
