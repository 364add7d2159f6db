/**
 * Rules for local records that must hold for archived and restored ones, where a seeded history can't show it.
 * Runs on: the test process, with brokers in it and one as a process. Touches: temporary folders, loopback.
 */
import { writeFileSync } from 'node:fs'
import { expect } from 'chai'
import { forEachBatch } from '#core/storage/log/record-batch.js'
import { Api, readListTopicsResponse, writeListTopicsRequest } from '#core/wire/protocol/codecs.generated.js'
import type { Broker } from '#src/broker/start-broker.js'
import { connect } from '#src/client/index.js'
import { startBrokerProcess } from '../support/broker-processes.js'
import { ArchivedBroker, ArchiveStage, failureOf, numbered, tiered } from '../support/archive-fixture.js'
import { TestCluster, until } from '../support/cluster-fixture.js'
import { KafkaClient } from '../support/kafka-client.js'

const hourMs = 3_600_000

async function startOf({ admin }: ArchivedBroker, topic: string): Promise<number> {
  return (await admin.listOffsets(topic, 'earliest'))[0].offset
}

/** The leader epochs that a Kafka client gets with the first records. */
async function epochsOf({ kafkaAddress }: Broker, topic: string): Promise<{ partition: number; batches: number[] }> {
  const kafka = await KafkaClient.connect(kafkaAddress)
  const { records } = await until(async () => (await kafka.fetch(topic, [0])).find((some) => some.records.length > 0))
  const epochs = new Set<number>()
  forEachBatch(records, 0, records.length, (batch) => epochs.add(batch.partitionLeaderEpoch))
  const [{ leaderEpoch }] = (await kafka.describe(topic)).partitions
  kafka.close()
  return { partition: leaderEpoch, batches: [...epochs] }
}

describe('archived records', () => {
  const stage = new ArchiveStage()
  let one: ArchivedBroker

  async function fill(name: string, timestampMs: number, configs = {}): Promise<void> {
    await one.admin.createTopic({ name, configs: { ...tiered, ...configs } })
    await one.write(name, 0, 10, 0, () => ({ timestampMs }))
    await one.tier(name, 10)
  }

  before(async () => void (one = await stage.start('one')))
  after(() => stage.close())

  it('without a timestamp stay for retention.ms, and then expire', async () => {
    await fill('untimed', -1)
    await one.point()
    expect(await one.read('untimed')).to.deep.equal(numbered(0, 10))
    await one.admin.alterTopicConfig('untimed', { 'retention.ms': '1' })
    await until(async () => (await one.point()) && (await startOf(one, 'untimed')) === 10)
  })

  it('with the timestamp 0 give a group no lag in time', async () => {
    await fill('zero', 0, { 'retention.ms': '-1' })
    await one.admin.resetOffsets('late', 3, { topic: 'zero' })
    await one.read('zero')
    expect((await one.admin.describeGroup('late')).partitions[0]).to.include({ lagRecords: 7, lagMs: -1 })
  })

  it("leave it unknown when a topic's oldest records expire, rather than name the time of the local ones", async () => {
    await fill('aging', Date.now() - hourMs)
    await one.admin.alterTopicConfig('aging', { 'remote.log.copy.disable': 'true' })
    await one.point()
    await one.write('aging', 10, 1)
    const request = { query: 'aging', sort: 'name', skip: 0, limit: 1, internal: false, points: 0 }
    const write = (writer) => writeListTopicsRequest(writer, request)
    const call = { api: Api.ListTopics, write, read: readListTopicsResponse, isRepeatable: true }
    const { expiresMs } = await until(async () => {
      const [topic] = (await one.client.connection.request(call, {})).items
      return topic.records === 11 && topic
    })
    expect(expiresMs).to.equal(-1)
  })

  for (const [name, timestampMs] of [
    ['gap-before-untimed', -1],
    ['gap-alone', undefined],
  ] as const) {
    it(`are restored with gaps that don't expire early, which would reset groups (${name})`, async () => {
      await one.admin.createTopic({ name, configs: timestampMs === undefined ? tiered : {} })
      const producer = one.client.producer({ transactionalId: name })
      // The aborted record and its marker are in different points.
      const abort = () => one.manage('now').then(() => Promise.reject(new Error('abort')))
      await failureOf(producer.transaction((tx) => tx.send({ topic: name, value: 'aborted' }).then(abort)))
      await producer.close()
      await until('the marker', async () => (await one.end(name)) === 2)
      if (timestampMs === undefined) await one.tier(name, 2)
      await one.write(name, 2, 1, 0, () => ({ timestampMs }))
      await one.point()
      const configs = { 'remote.storage.enable': 'false' }
      await one.restore({ topics: [name], as: `${name}-copy`, configs })
      // By the time that a later topic's record has expired, retention has looked at the copy.
      await one.admin.createTopic({ name: `${name}-witness`, configs: { 'retention.ms': '1' } })
      await one.write(`${name}-witness`, 0, 1)
      await until(() => one.localStart(`${name}-witness`) === 1)
      expect(await startOf(one, `${name}-copy`)).to.equal(0)
      expect(await one.read(`${name}-copy`)).to.deep.equal(numbered(2, 1))
    })
  }

  it("have no later leader epoch than their restored partition, which would stall Kafka's consumers", async () => {
    const archiveUrl = `${stage.folder}/shared`
    const cluster = await TestCluster.start({ kafka: true, config: { archiveUrl, archiveIntervalMs: 1000 } })
    const old = new ArchivedBroker(cluster.broker(0), await connect({ server: cluster.url(0) }), [])
    try {
      await old.admin.createTopic({ name: 'clicks', partitions: 1, replicationFactor: 3, configs: tiered })
      await old.write('clicks', 0, 100, 1000)
      await old.point()
      const [{ leader }] = (await old.admin.describeTopic('clicks')).partitions
      expect((await epochsOf(cluster.broker(leader), 'clicks')).batches).not.to.include(0)
    } finally {
      await old.client.close({ timeoutMs: 1 })
      await cluster.close()
    }
    const next = await stage.start('next', { archiveUrl, kafkaPort: 0 })
    await next.restore({ takeOver: true, force: true })
    expect(await epochsOf(next.broker, 'clicks')).to.deep.equal({ partition: 0, batches: [0] })
  })

  it('do not expire when the clock has just been set ahead by less than an hour', async () => {
    const clockFile = `${stage.folder}/clock`
    const places = { dataFolder: `${stage.folder}/set`, archiveUrl: `${stage.folder}/set-archive` }
    const small = { journalMemoryBytes: 4 << 20, shards: 1, pinShards: false, retentionCheckIntervalMs: 20 }
    const child = await startBrokerProcess({ ...places, ...small }, { clockFile })
    const set = new ArchivedBroker(places, await connect({ server: child.server }), [])
    try {
      await set.admin.createTopic({ name: 'clicks', configs: { ...tiered, 'retention.ms': String(hourMs / 4) } })
      await set.write('clicks', 0, 10)
      await set.tier('clicks', 10)
      writeFileSync(clockFile, String(hourMs / 2))
      await until('a point by the new time', async () => (await set.point()).timeMs > Date.now() + hourMs / 4)
      await set.point()
      expect(await startOf(set, 'clicks')).to.equal(0)
    } finally {
      await set.client.close({ timeoutMs: 1 })
      await child.kill()
    }
  })
})

describe('a topic that was compacted', () => {
  const stage = new ArchiveStage()
  after(() => stage.close())

  it('gets no removed value back when it is tiered, or undeleted', async () => {
    const one = await stage.start('one')
    const configs = { 'cleanup.policy': 'compact', 'segment.ms': '1', 'max.compaction.lag.ms': '1' }
    await one.admin.createTopic({ name: 'keys', configs: { ...configs, 'min.cleanable.dirty.ratio': '0' } })
    await one.write('keys', 0, 100, 100, (number) => ({ key: String(number % 90) }))
    await until(async () => (await one.point()) && (await one.read('keys')).length === 90)
    const compacted = await one.read('keys')
    await one.admin.alterTopicConfig('keys', { 'cleanup.policy': 'delete', ...tiered })
    await one.tier('keys', 100)
    expect(await one.read('keys')).to.deep.equal(compacted)
    await one.admin.deleteTopic('keys')
    await one.restore({ topics: ['keys'] })
    expect(await one.read('keys')).to.deep.equal(compacted)
  })
})
