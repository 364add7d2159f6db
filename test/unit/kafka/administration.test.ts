/**
 * Metadata, topics and configuration through Kafka's protocol.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { brokerConfigOf } from '#core/base/config/broker-config.js'
import { advertisedAddresses } from '#core/frontend/workers/advertised.js'
import { startScreen } from '#src/broker/process/start-screen.js'
import { KafkaClient, readResponse, requestFrame } from '../../support/kafka-client.js'
import { batchOf, KafkaFixture } from '../../support/kafka-fixture.js'

describe('administration by Kafka clients', () => {
  let fixture: KafkaFixture
  let client: KafkaClient

  before(async () => {
    fixture = await KafkaFixture.start({ kafkaExternalPort: 0, kafkaExternalAddress: 'outside.example' })
    client = await fixture.connect()
  })
  after(() => fixture.broker.close())

  it('shows a newer client which versions there are, and keeps its connection', async () => {
    const answer = readResponse('ApiVersions', 0, (await client.exchange(requestFrame('ApiVersions', {}, 9)))!)
    expect(answer).to.deep.include({ errorCode: 35, apiKeys: [{ apiKey: 18, minVersion: 0, maxVersion: 4 }] })
    expect((await client.ask('ApiVersions')).apiKeys[0]).to.deep.equal({ apiKey: 0, minVersion: 0, maxVersion: 13 })
  })

  it('gives each client the address of the port that it came through', async () => {
    const { facts } = fixture.broker
    const outsider = await KafkaClient.connect(facts.kafkaAddresses![1]!.replace('outside.example', '127.0.0.1'))
    const brokers = [...(await client.ask('Metadata')).brokers, ...(await outsider.ask('DescribeCluster')).brokers]
    expect(brokers.map(({ host, port }) => `${host}:${port}`)).to.deep.equal(facts.kafkaAddresses)
    expect(startScreen(facts, 'streambus', 1)).to.match(/Kafka +127\S+, from outside outside.example:\d+ \(PLAINTEXT\)/)
  })

  it('needs addresses that clients can use', () => {
    const of = (kafkaAdvertisedAddress: string) => () =>
      advertisedAddresses(brokerConfigOf({ host: '0.0.0.0', kafkaAdvertisedAddress }), { internal: 9092, external: -1 })
    expect(of('[::1]:19092')().internal).to.deep.equal({ host: '::1', port: 19_092 })
    for (const wrong of ['', '0.0.0.0:1', 'PLAINTEXT://a:1', 'a:70000']) expect(of(wrong)).to.throw('kafkaAdvertised')
  })

  it('creates a missing topic only if the client allows it', async () => {
    const allow = { allowAutoTopicCreation: true }
    expect((await client.describe('auto')).errorCode).to.equal(3)
    expect((await client.describe('auto', allow)).partitions).to.have.length(1)
    expect((await client.describe('no spaces', allow)).errorCode).to.equal(17)
    expect((await client.describe('__transaction_state', allow)).errorCode).to.equal(3)
  })

  it('validates, creates, grows and deletes a topic', async () => {
    const topics = [{ name: 'life', numPartitions: 2, replicationFactor: 1, assignments: [], configs: [] }]
    const validate = async () => (await client.ask('CreateTopics', { topics, validateOnly: true })).topics[0]!.errorCode
    expect(await validate()).to.equal(0)
    const { topicId, configs } = await client.createTopic('life', 2)
    expect(configs).to.have.length(33)
    expect(await validate()).to.equal(36)
    await client.ask('CreatePartitions', {
      topics: [{ name: 'life', count: 5, assignments: null }],
      validateOnly: true,
    })
    await client.ask('CreatePartitions', { topics: [{ name: 'life', count: 3, assignments: null }] })
    expect((await client.describe('life')).partitions).to.have.length(3)
    await client.ask('DeleteTopics', { topics: [{ name: null, topicId }] })
    expect((await client.ask('Metadata', { topics: [{ name: null, topicId }] })).topics[0]!.errorCode).to.equal(100)
    expect(fixture.logs.filter((line) => /"CreateTopic".*"life"/.test(line))).to.have.length(1)
  })

  it('edits and replaces settings', async () => {
    await client.createTopic('tuned', 1, { 'retention.ms': '5', flush: 'os' })
    const resource = { resourceType: 2, resourceName: 'tuned' }
    const changed = async (source = 1) => {
      const { results } = await client.ask('DescribeConfigs', { resources: [{ ...resource, configurationKeys: null }] })
      return results[0]!.configs
        .filter((one) => one.configSource === source)
        .map(({ name, value }) => `${name}=${value}`)
    }
    const edit = async (name: string, configOperation: number, value: string | null) => {
      const resources = [{ ...resource, configs: [{ name, configOperation, value }] }]
      return (await client.ask('IncrementalAlterConfigs', { resources })).responses[0]!.errorCode
    }
    await client.ask('AlterConfigs', { resources: [{ ...resource, configs: [{ name: 'segment.ms', value: '9000' }] }] })
    expect([await changed(), await changed(4)]).to.deep.equal([['segment.ms=9000'], ['flush=os']])
    expect([await edit('segment.ms', 2, '1'), await edit('cleanup.policy', 3, 'delete')]).to.deep.equal([40, 40])
    expect([await edit('retention.ms', 0, ''), await edit('cleanup.policy', 0, ' ')]).to.deep.equal([40, 40])
    expect(await edit('leader.replication.throttled.replicas', 0, '')).to.equal(0)
    expect((await client.createTopic('blank', 1, { 'cleanup.policy': '' })).errorCode).to.equal(40)
    await edit('flush', 1, null)
    await edit('cleanup.policy', 2, 'compact')
    await edit('cleanup.policy', 3, 'delete')
    expect(await changed()).to.have.members(['segment.ms=9000', 'cleanup.policy=compact'])
  })

  it('describes partitions page by page, and with their sizes', async () => {
    const topics = [{ name: 'page-b' }, { name: 'page-a' }]
    for (const { name } of topics) await client.createTopic(name, 2)
    const { nextCursor: cursor } = await client.ask('DescribeTopicPartitions', { topics, responsePartitionLimit: 3 })
    expect(cursor).to.deep.equal({ topicName: 'page-b', partitionIndex: 1 })
    const rest = await client.ask('DescribeTopicPartitions', { topics, cursor })
    expect(rest.topics.flatMap(({ partitions }) => partitions.map((one) => one.partitionIndex))).to.deep.equal([1])
    await client.produce('page-a', batchOf(['a']))
    const { results } = await client.ask('DescribeLogDirs', { topics: [{ topic: 'page-a', partitions: [0] }] })
    expect(results[0]!.topics[0]!.partitions[0]!.partitionSize).to.equal(batchOf(['a']).length)
  })
})
