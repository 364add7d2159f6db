/**
 * Counts of records where offsets have gaps: in topics, in lag, in rates and in queues.
 * Runs on: the test process, with brokers in it.
 */
import { expect } from 'chai'
import { type ArchivedBroker, ArchiveStage, tiered } from '../support/archive-fixture.js'
import { askBroker } from '../support/console-client.js'
import { GrpcClient } from '../support/grpc-client.js'
import { runCli } from '../support/run-cli.js'
import { until } from '../support/until.js'

describe('a count of records', () => {
  const stage = new ArchiveStage()
  // The large topic must fit the journal's memory.
  const options = { grpcPort: 0, journalMemoryBytes: 64 << 20 }
  let one: ArchivedBroker
  before(async () => (one = await stage.start('one', options)))
  after(() => stage.close())

  async function restart(): Promise<void> {
    await one.close()
    one = await stage.start('one', options)
  }
  async function countOf(topic: string, fromOffset?: number, endOffset?: number) {
    const { records, isExact } = await one.admin.countRecords(topic, {
      ranges: [{ partition: 0, fromOffset, endOffset }],
    })
    return [records, isExact]
  }
  const listed = (query: string, records: number, isExact: boolean) =>
    until(`the list has ${records} records for ${query}`, async () => {
      const page = { query, sort: 'name', skip: 0, limit: 1, internal: false, points: 0 }
      const [item] = (await askBroker(one.client, 'ListTopics', page)).items
      return item.records === records && item.isExact === isExact
    })
  const cli = async (line: string) => {
    const { stdout, stderr } = await runCli([...line.split(' '), '--server', one.broker.url])
    return stdout + stderr
  }

  it('is exact for a large topic without gaps, also after a restart', async () => {
    await one.admin.createTopic({ name: 'plain' })
    await one.write('plain', 0, 1000, 10_000)
    await restart()
    expect(await countOf('plain', 3)).to.deep.equal([997, true])
    await listed('plain', 1000, true)
  })

  it('equals what a reader gets, for any range of a topic with transactions', async () => {
    const topic = 'booked'
    await one.admin.createTopic({ name: topic, configs: { 'segment.bytes': '65536' } })
    const [first, second] = ['a', 'b'].map((transactionalId) => one.client.producer({ transactionalId }))
    const records = (count: number) => Array.from({ length: count }, () => ({ topic, value: 'v'.repeat(3000) }))
    const run = (producer, count: number, isKept: boolean, within = async () => {}) =>
      producer
        .transaction(async (tx) => {
          await tx.sendBatch(records(count))
          await within()
          await tx.sendBatch(records(1))
          if (!isKept) throw new Error('no')
        })
        .catch(() => undefined)
    for (let round = 0; round < 8; round++) {
      await run(first, 1 + round, round % 2 === 0, () => run(second, 2, round % 3 === 0))
    }
    await one.write(topic, 0, 5)
    await until('all markers are there', async () => (await one.end(topic)) === 44 + 24 + 16 + 5)
    const offsets = (await one.read(topic)).map(([offset]) => offset)
    for (const place of ['the journal', 'segments']) {
      for (let from = 0; from < 90; from += 7) {
        for (const end of [from + 20, from + 3, 100]) {
          const expected = offsets.filter((offset) => offset >= from && offset < end).length
          expect(await countOf(topic, from, end), `${from} to ${end} in ${place}`).to.deep.equal([expected, true])
        }
      }
      await listed(topic, offsets.length, true)
      await restart()
    }
    const consumer = one.client.consumer({ topic })
    expect(await consumer.lag()).to.deep.equal({ 0: offsets.length })
    await consumer.close()
  })

  it('follows compaction', async () => {
    const configs = { 'cleanup.policy': 'compact', 'segment.bytes': '65536', 'backup.enable': 'false' }
    await one.admin.createTopic({ name: 'table', configs: { ...configs, 'max.compaction.lag.ms': '1' } })
    await one.write('table', 0, 300, 1000, (number) => ({ key: `${number % 7}` }))
    await until('it is compacted', async () => (await one.read('table')).length === 7)
    expect(await countOf('table')).to.deep.equal([7, true])
    await one.admin.alterTopicConfig('table', { 'cleanup.policy': 'delete', 'max.compaction.lag.ms': null })
    await restart()
    await listed('table', 7, true)
  })

  it('is an upper bound, and says so, where the topic is too large to count or in the archive', async () => {
    expect(await countOf('plain')).to.deep.equal([1000, false])
    expect(await countOf('plain', 990)).to.deep.equal([10, true])
    await listed('plain', 1000, false)
    await one.admin.resetOffsets('slow', 0, { topic: 'plain' })
    expect(await one.admin.describeGroup('slow')).to.include({ lagRecords: 1000, isExact: false })
    expect(await cli('group list slow')).to.contain('up to 1,000')
    expect(await cli('topic describe plain')).to.match(/records +up to 1,000/)
    expect(await cli('topic delete plain')).to.contain('delete topic plain with up to 1,000 records')
  })

  it('is marked as an upper bound over gRPC and in the metrics', async () => {
    await one.admin.resetOffsets('near', 990, { topic: 'plain' })
    await one.admin.createTopic({ name: 'jobs' })
    const producer = one.client.producer({ transactionalId: 'jobs' })
    const records = Array.from({ length: 12_000 }, (_, key) => ({
      topic: 'jobs',
      key: `${key}`,
      value: '1'.repeat(2000),
    }))
    await producer.transaction((tx) => tx.sendBatch(records))
    await one.client.queue('jobs').add(1)
    await one.client.queue('few').add(1)
    await restart()
    const grpc = new GrpcClient(one.broker.grpcAddress)
    try {
      const lagOf = async (name: string) => (await grpc.ask('DescribeGroup', { name })).partitions[0]
      const summaryOf = async (queue: string) => (await grpc.ask('DescribeQueue', { queue })).summary
      expect([(await lagOf('slow')).upperBound, (await lagOf('near')).upperBound]).to.deep.equal([true, false])
      expect((await summaryOf('jobs')).upperBound).to.equal(true)
      await until('the small queue is counted', async () => !(await summaryOf('few')).upperBound)
    } finally {
      grpc.close()
    }
    const series = [
      'group_lag_upper_bound{group="slow"} 1',
      'group_lag_upper_bound{group="near"} 0',
      'queue_waiting_upper_bound{queue="jobs"} 1',
      'queue_waiting_upper_bound{queue="few"} 0',
    ]
    await until('the metrics have the marks', async () => {
      const text = await (await fetch(`http://127.0.0.1:${one.broker.port}/metrics`)).text()
      return series.every((line) => text.includes(line))
    })
  })

  it('gives a group in the archive the age of its first unread record', async () => {
    await one.admin.createTopic({ name: 'cold', configs: tiered })
    const firstMs = Date.now() - 300 * 60_000
    await one.write('cold', 0, 200, 1000, (number) => ({ timestampMs: firstMs + number * 60_000 }))
    await one.tier('cold', 100)
    await one.admin.resetOffsets('cold', 5, { topic: 'cold' })
    const minutesOf = async () => Math.floor((await one.admin.describeGroup('cold')).lagMs / 60_000)
    await until('the record is read', async () => [295, 296].includes(await minutesOf()))
  })

  it('leaves out the leap of a restore, in a small topic and in a large one', async () => {
    await one.admin.createTopic({ name: 'small' })
    await one.write('small', 0, 50)
    await one.admin.resetOffsets('behind', 10, { topic: 'small' })
    for (const name of ['small', 'plain']) {
      await one.point()
      await one.restore({ topics: [name], replace: true })
      await one.write(name, 0, 1)
    }
    expect([await one.end('small'), await one.end('plain')]).to.deep.equal([10_051, 11_001])
    for (const place of ['the journal', 'segments']) {
      expect(await countOf('small'), place).to.deep.equal([51, true])
      // Headers in the journal's memory cost no reads, so there even the large topic is counted.
      const isExact = place === 'the journal'
      expect(await countOf('plain'), place).to.deep.equal([1001, isExact])
      expect(await one.admin.describeGroup('behind'), place).to.include({ lagRecords: 41, isExact: true })
      await listed('plain', 1001, isExact)
      expect(await cli('topic delete small')).to.contain('delete topic small with 51 records')
      await restart()
    }
  })

  it('leaves out the long leap of a takeover', async () => {
    await one.point()
    await one.close()
    one = await stage.start('heir', { archiveUrl: `${stage.folder}/one-archive` })
    await until('it takes over', () => one.restore({ takeOver: true }).catch(() => undefined))
    expect(await one.end('plain')).to.be.above(1e9)
    await one.close()
    one = await stage.start('heir', { archiveUrl: `${stage.folder}/one-archive` })
    expect(await countOf('small')).to.deep.equal([51, true])
    expect(await countOf('plain')).to.deep.equal([1001, false])
  })
})
