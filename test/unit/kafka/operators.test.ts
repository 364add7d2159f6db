/**
 * The calls of operators' tools on a single broker: their answers, rights and audit log.
 * Runs on: the test process.
 */
import { writeFileSync } from 'node:fs'
import { expect } from 'chai'
import { createToken } from '#src/broker/gateway/token-hashing.js'
import { until } from '../../support/cluster-fixture.js'
import type { KafkaClient } from '../../support/kafka-client.js'
import { KafkaFixture } from '../../support/kafka-fixture.js'
import {
  addAssigned,
  createAssigned,
  describeQuorum,
  elect,
  moveToFolder,
  reassign,
  reassignments,
} from '../../support/kafka-operator.js'
import { temporaryFolder } from '../../support/temporary-folder.js'

describe("operators' calls on a single broker", () => {
  const thisBroker = { resourceType: 4, resourceName: '0' }
  let folder: string
  let fixture: KafkaFixture
  let admin: KafkaClient
  let app: KafkaClient

  async function editBroker(client: KafkaClient, configOperation: number) {
    const configs = [{ name: 'leader.replication.throttled.rate', configOperation, value: '1' }]
    return (await client.ask('IncrementalAlterConfigs', { resources: [{ ...thisBroker, configs }] })).responses[0]!
  }

  before(async () => {
    folder = temporaryFolder()
    const tokens = [createToken(), createToken()] as const
    const entries = [
      { name: 'admin', tokenHash: `sha256:${tokens[0].tokenHash}`, roles: ['admin'] },
      { name: 'app', tokenHash: `sha256:${tokens[1].tokenHash}`, roles: ['produce', 'consume'], topics: ['t'] },
    ]
    writeFileSync(`${folder}/tokens`, JSON.stringify(entries), { mode: 0o600 })
    const external = { kafkaExternalPort: 0, kafkaExternalAddress: 'outside.example:9092' }
    fixture = await KafkaFixture.start({ tokensFile: `${folder}/tokens`, offsetsRetentionMs: 7_200_000, ...external })
    ;[admin, app] = [await fixture.connect(), await fixture.connect()]
    await admin.login(tokens[0].token)
    await app.login(tokens[1].token)
    expect(await createAssigned(admin, 't', [0], [0])).to.equal(0)
  })
  after(() => fixture.broker.close())

  it('take the one valid assignment, and refuse all others', async () => {
    for (const wrong of [[1], [0, 0], []]) {
      const codes = [
        await createAssigned(admin, 'u', wrong),
        await addAssigned(admin, 't', 3, wrong),
        await reassign(admin, 't', wrong),
      ]
      expect(codes).to.deep.equal([39, 39, 39])
    }
    expect([await addAssigned(admin, 't', 4, [0]), await addAssigned(admin, 't', 3, [0])]).to.deep.equal([39, 0])
    const codes = [await reassign(admin, 't', [0]), await reassign(admin, 't', null), await reassign(admin, 'u', [0])]
    expect(codes).to.deep.equal([0, 85, 3])
    expect(await reassignments(admin)).to.deep.equal([])
    await until('it is audited', () => fixture.logs.some((line) => /"admin".*"ManageCluster".*"reassign"/.test(line)))
  })

  it('need no election', async () => {
    const codes = [
      await elect(admin, 't'),
      await elect(admin, 't', 1),
      await elect(admin, 'u'),
      await elect(admin, 't', 2),
    ]
    expect(codes).to.deep.equal([84, 84, 3, 42])
    const { replicaElectionResults } = await admin.ask('ElectLeaders', { topicPartitions: null })
    expect(replicaElectionResults.flatMap(({ partitionResult }) => partitionResult)).to.deep.equal([])
  })

  it('know one folder', async () => {
    const { dataFolder } = fixture.broker
    const codes = [
      await moveToFolder(admin, 't', dataFolder),
      await moveToFolder(admin, 't', folder),
      await moveToFolder(admin, 'u', dataFolder),
    ]
    expect(codes).to.deep.equal([0, 57, 3])
  })

  it('show a quorum of one, whose log grows with each change', async () => {
    const log = async () => (await describeQuorum(admin)).topics[0]!.partitions[0]!
    const before = await log()
    expect(before).to.deep.include({ errorCode: 0, leaderId: 0, observers: [] })
    expect(before.currentVoters.map((one) => [one.replicaId, one.logEndOffset])).to.deep.equal([
      [0, before.highWatermark],
    ])
    await admin.createTopic('more')
    expect((await log()).highWatermark).to.be.above(before.highWatermark)
    expect((await describeQuorum(admin, 't')).topics[0]!.partitions[0]!.errorCode).to.equal(3)
  })

  it('list what has settings', async () => {
    const names = async (resourceTypes: number[], version = 1) => {
      const { errorCode, configResources } = await admin.ask('ListConfigResources', { resourceTypes }, version)
      return errorCode || configResources.map(({ resourceName }) => resourceName)
    }
    expect(await names([])).to.include.members(['0', 't'])
    expect([await names([4]), await names([], 0), await names([2, 3])]).to.deep.equal([['0'], [], 35])
  })

  it("show the broker's listeners and limits under Kafka's names", async () => {
    const { results } = await admin.ask('DescribeConfigs', { resources: [{ ...thisBroker, configurationKeys: null }] })
    const settings = Object.fromEntries(results[0]!.configs.map(({ name, value }) => [name, value]))
    const first = `SASL_PLAINTEXT://${fixture.broker.kafkaAddress}`
    expect(settings).to.include({
      'advertised.listeners': `${first},EXTERNAL://outside.example:9092`,
      'offsets.retention.minutes': '120',
      'socket.request.max.bytes': '104857600',
      'transactional.id.expiration.ms': '604800000',
    })
    expect(settings['listeners']).to.match(new RegExp(`^${first},EXTERNAL://127.0.0.1:[1-9]\\d+$`))
  })

  it('may delete a throttle, and not set one', async () => {
    expect((await editBroker(admin, 1)).errorCode).to.equal(0)
    expect((await editBroker(admin, 0)).errorMessage).to.include('catchUpBytesPerSecond')
  })

  it('need rights to the cluster', async () => {
    const codes = [
      await reassign(app, 't', [0]),
      await elect(app, 't'),
      await moveToFolder(app, 't', folder),
      (await describeQuorum(app)).errorCode,
      (await app.ask('ListConfigResources')).errorCode,
      (await editBroker(app, 1)).errorCode,
    ]
    expect(codes).to.deep.equal([31, 31, 31, 31, 31, 31])
    await until('it is audited', () => fixture.logs.some((line) => /"app".*"ManageCluster".*"denied"/.test(line)))
  })
})
