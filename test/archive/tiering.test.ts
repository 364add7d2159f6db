/**
 * Tiered topics on a broker whose encrypted archive is in a bucket that can be slow, down, full or lying.
 * Runs on: the test process with a broker and a fake S3 in it. Touches: a temporary folder, loopback.
 */
import { readdirSync, statSync, writeFileSync } from 'node:fs'
import { expect } from 'chai'
import { type ArchivedBroker, ArchiveStage, failureOf, numbered, tiered } from '../support/archive-fixture.js'
import { FakeS3 } from '../support/fake-s3.js'
import { byName, fetchRequest, KafkaClient } from '../support/kafka-client.js'
import { valuesOf } from '../support/kafka-fixture.js'
import { until } from '../support/until.js'

const firstMs = Date.now() - 3_600_000
const isObject = ({ key }) => key.includes('/objects/')

describe('a tiered topic', () => {
  const stage = new ArchiveStage()
  const archiveKeyFile = `${stage.folder}/key`
  const environment = { ...process.env }
  let s3: FakeS3
  let one: ArchivedBroker
  let kafka: KafkaClient

  async function start(options = {}) {
    one = await stage.start('one', { archiveUrl: s3.url(), archiveKeyFile, kafkaPort: 0, ...options })
    kafka = await KafkaClient.connect(one.broker.kafkaAddress)
  }

  async function restart(options = {}) {
    await one.close()
    await start(options)
  }

  /** Three chunks of 100 records, none of which is on the disk any more. */
  async function filled(name: string, configs = {}) {
    await one.admin.createTopic({ name, configs: { ...tiered, ...configs } })
    // A point in the middle of a write would end a chunk there.
    await one.admin.alterBrokerConfig({ archiveIntervalMs: '1h' })
    await one.point()
    for (const first of [0, 100, 200]) {
      await one.write(name, first, 100, 1000, (number) => ({ timestampMs: firstMs + 10_000 * number }))
      await one.point()
    }
    await one.admin.alterBrokerConfig({ archiveIntervalMs: '1s' })
    await one.tier(name, 300)
  }

  async function listOffset(name: string, timestamp: number) {
    const topics = [{ name, partitions: [{ partitionIndex: 0, currentLeaderEpoch: -1, timestamp }] }]
    const { errorCode, offset } = (await kafka.ask('ListOffsets', { replicaId: -1, topics })).topics[0].partitions[0]
    return errorCode === 0 ? offset : `error ${errorCode}`
  }

  const fetched = async (topic: string, offset: number) =>
    (await kafka.ask('Fetch', fetchRequest(topic, [offset]), byName)).responses[0].partitions[0]

  before(async () => {
    s3 = await FakeS3.start()
    Object.assign(process.env, s3.environment)
    writeFileSync(archiveKeyFile, `${'ab'.repeat(32)}\n`)
    await start()
    await filled('clicks')
  })
  afterEach(() => s3.clearFault())
  after(async () => {
    await stage.close()
    await s3.close()
    for (const name of Object.keys(s3.environment)) delete process.env[name]
    Object.assign(process.env, environment)
  })

  it('serves every kind of reader from its start, and stores no plain text', async () => {
    expect(await one.read('clicks')).to.deep.equal(numbered(0, 300))
    expect(await one.read('clicks', { filter: 'offset == 17' })).to.deep.equal(numbered(17, 1))
    expect((await one.stream('GET', 'clicks/records?from=earliest&limit=1')).text).to.contain('"offset":0')
    expect(valuesOf(await fetched('clicks', 0))[0].trim()).to.equal('0')
    expect([...s3.objects.values()].some((bytes) => bytes.includes('17      '))).to.equal(false)
  })

  it('finds records by time, and tells Kafka where its tiers begin and end', async () => {
    const times = [0, firstMs + 1_505_000, firstMs + 2_990_000, firstMs + 2_990_001, -1, -2, -3, -4, -5]
    const offsets = await Promise.all(times.map((time) => listOffset('clicks', time)))
    expect(offsets).to.deep.equal([0, 151, 299, -1, 300, 0, 299, 300, 299])
  })

  it('takes records while the store hangs, and lets a reader wait rather than skip', async () => {
    await restart()
    s3.setFault('slow')
    const reading = one.read('clicks')
    await one.admin.createTopic({ name: 'live' })
    await one.write('live', 0, 10)
    expect(await listOffset('clicks', -2)).to.equal(0)
    expect(await fetched('clicks', 0)).to.include({ errorCode: 0, logStartOffset: 0 })
    s3.clearFault()
    expect(await reading).to.deep.equal(numbered(0, 300))
  })

  it('answers a missing object with an error that clients retry, and logs its name', async () => {
    await restart()
    const [key, bytes] = [...s3.objects].find(([name, { length }]) => name.includes('/objects/') && length > 90_000)
    s3.objects.delete(key)
    expect(await until(async () => (await fetched('clicks', 0)).errorCode)).to.equal(56)
    expect((await one.stream('GET', 'clicks/records?from=earliest')).text).to.contain('ARCHIVE_UNAVAILABLE')
    expect(one.logs.join()).to.contain(`lacks ${key.replace('prod/', '')}`)
    await one.problem(/A reader of clicks has to wait: .* lacks objects/)
    const warnings = []
    const reading = one.read('clicks', { onWarning: ({ name, message }) => warnings.push(`${name}: ${message}`) })
    await until('a warning', () => warnings.length > 0)
    s3.objects.set(key, bytes)
    expect(await reading).to.deep.equal(numbered(0, 300))
    expect(warnings).to.deep.equal(['ARCHIVE_UNAVAILABLE: reading clicks-0 waits for the archive'])
    await until(() => one.status().problems.length === 0)
  })

  for (const [fault, words] of [
    ['dropping', /acknowledged .* but does not have it/],
    ['corrupting', /acknowledged .* but returns other bytes/],
    ['full', /full|space/],
  ] as const) {
    it(`stays on the disk while the store is ${fault}`, async () => {
      await one.admin.createTopic({ name: fault, configs: tiered })
      await one.point()
      s3.setFault(fault, { only: isObject })
      await one.write(fault, 0, 100, 1000)
      await one.problem(words)
      expect(one.localStart(fault)).to.equal(0)
      s3.clearFault()
      await one.tier(fault, 100)
      expect(await one.read(fault)).to.deep.equal(numbered(0, 100))
    })
  }

  it('begins where records were deleted, also after a restart, and expires whole chunks', async () => {
    await filled('short')
    await one.admin.deleteRecords('short', 0, 50)
    await restart()
    expect(await one.read('short')).to.deep.equal(numbered(50, 250))
    expect((await fetched('short', 49)).errorCode).to.equal(1)
    await one.admin.alterTopicConfig('short', { 'retention.bytes': '150000' })
    await until(async () => (await one.point()) && (await listOffset('short', -2)) === 100)
    // Their timestamps are older than this, but they have just been written.
    await one.admin.alterTopicConfig('short', { 'retention.ms': '5m', 'retention.bytes': '-1' })
    await one.write('short', 300, 1, 0, () => ({ timestampMs: Date.now() + 600_000 }))
    await one.point()
    await one.point()
    expect(await listOffset('short', -2)).to.equal(100)
    await one.admin.alterTopicConfig('short', { 'retention.ms': '1' })
    await until(async () => (await one.point()) && (await listOffset('short', -2)) === 300)
    expect(await one.read('short')).to.deep.equal(numbered(300, 1))
  })

  it('comes back after a deletion without a download', async () => {
    await filled('lost')
    await one.admin.deleteTopic('lost')
    expect((await one.restore({ topics: ['lost'] })).topics[0].sizeBytes).to.equal(0)
    await one.manage('forget', { beforeMs: Date.now() + 1 })
    await until('the sweep', () => one.logs.some((line) => line.includes('objects that no point needs')))
    await one.write('lost', 300, 1)
    expect(await one.read('lost')).to.deep.equal(numbered(0, 301))
  })

  it('can be turned on for a topic with records, and off only by giving up the archived ones', async () => {
    await one.admin.createTopic({ name: 'grown', configs: { 'segment.bytes': '65536' } })
    await one.write('grown', 0, 100, 1000)
    await one.admin.deleteRecords('grown', 0, 10)
    await one.admin.alterTopicConfig('grown', tiered)
    await one.tier('grown', 100)
    expect(await one.read('grown')).to.deep.equal(numbered(10, 90))
    const alter = (configs) => failureOf(one.admin.alterTopicConfig('grown', configs))
    for (const configs of [{ 'cleanup.policy': 'compact' }, { 'key.index': 'all' }, { 'backup.enable': 'false' }]) {
      expect(await alter(configs)).to.contain("can't have remote.storage.enable=true")
    }
    expect(await alter({ 'remote.storage.enable': 'false' })).to.contain('remote.log.delete.on.disable=true')
    expect(await alter({ 'remote.storage.enable': 'false', 'remote.log.delete.on.disable': 'true' })).to.equal(
      'no error',
    )
    expect(await listOffset('grown', -2)).to.equal(100)
  })

  it('keeps its cache within archiveCacheBytes', async () => {
    await one.admin.alterBrokerConfig({ archiveCacheBytes: '64MiB' })
    await one.admin.createTopic({ name: 'large', configs: { ...tiered, 'segment.bytes': String(4 << 20) } })
    await one.write('large', 0, 100, 900_000)
    await one.tier('large', 90)
    expect(await one.read('large')).to.deep.equal(numbered(0, 100))
    const cache = `${stage.folder}/one/cache`
    const sizeOf = (name: string) => statSync(`${cache}/${name}`, { throwIfNoEntry: false })?.size ?? 0
    const cachedBytes = () => readdirSync(cache, { recursive: true }).reduce((sum, name) => sum + sizeOf(name), 0)
    await until(() => cachedBytes() <= 64 << 20)
    expect(cachedBytes()).to.be.above(32 << 20)
  })

  it('names a wrong key, and keeps its start without the archive', async () => {
    writeFileSync(archiveKeyFile, 'cd'.repeat(32))
    await restart()
    await one.problem(/is encrypted with another key/)
    await restart({ archiveUrl: '', archiveKeyFile: '' })
    expect(await listOffset('clicks', -2)).to.equal(0)
    expect((await fetched('clicks', 0)).errorCode).to.equal(56)
    expect(await failureOf(one.admin.createTopic({ name: 'new', configs: tiered }))).to.contain('set archiveUrl first')
    expect(await failureOf(one.manage('now'))).to.contain('backups are off')
  })
})
