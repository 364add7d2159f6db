/**
 * A topic with delays in a cluster with an archive: thinning, the index of due times, and a restore.
 * Runs on: the test process with brokers in it. Touches: temporary folders.
 */
import { expect } from 'chai'
import { delayHeader } from '#core/storage/log/delayed-record.js'
import type { Broker } from '#src/broker/start-broker.js'
import { connect } from '#src/client/index.js'
import { ArchivedBroker, ArchiveStage, failureOf } from '../support/archive-fixture.js'
import { TestCluster, until } from '../support/cluster-fixture.js'
import { recordsOnDisk } from '../support/keyed-history.js'

const dayMs = 86_400_000
const topic = 'jobs'
const job = (value: string) => ({ topic, key: 'same', value })
const delayed = (value: string, days: number) => ({
  ...job(value),
  timestampMs: Date.now() + days * dayMs,
  headers: { [delayHeader]: '' },
})

async function waitingOffsets(broker: Broker, belowOffset: number): Promise<number[]> {
  const { partitionId } = broker.image().topicByName(topic)!.partitions[0]!
  const query = { from: { dueMs: 0, offset: 0 }, untilMs: Infinity, floorOffset: 0, belowOffset, limit: 100 }
  const page = await until('the index', () => broker.gateway.services.keys.due(partitionId, query).catch(() => false))
  return page.entries.map(({ offset }) => offset)
}

describe('a topic with delays', () => {
  const stage = new ArchiveStage()
  let cluster: TestCluster
  after(async () => {
    await stage.close()
    await cluster.close()
  })

  it('keeps only its waiting jobs on every copy, also on one that was away, and in a restore', async () => {
    const archiveUrl = `${stage.folder}/archive`
    const quick = { archiveIntervalMs: 1000, retentionCheckIntervalMs: 20, compactionCheckIntervalMs: 20 }
    cluster = await TestCluster.start({ config: { archiveUrl, ...quick } })
    const first = new ArchivedBroker(cluster.broker(0), await connect(cluster.url(0)), [])
    const { admin, client } = first
    await admin.createTopic({ name: topic, configs: { 'delay.max.ms': '366d', 'segment.ms': 100 } })
    const producer = client.producer({ transactionalId: 'adder' })
    const tooLate = await failureOf(client.producer().send(delayed('too late', 367)))
    expect(tooLate).to.match(/^INVALID_TIMESTAMP.*delay\.max\.ms/)
    await producer.transaction((tx) => {
      for (const record of [job('"done"'), delayed('year', 365), job('"done"')]) tx.write(record)
    })
    await cluster.stop(2)
    const abort = producer.transaction(async (tx) => {
      await tx.send(delayed('aborted', 2))
      throw new Error('changed my mind')
    })
    expect(await failureOf(abort)).to.include('changed my mind')
    const { offset } = await client.producer().send(delayed('day', 1))
    await first.write(topic, 0, 500, 1000)
    const end = await first.end(topic)
    expect(await waitingOffsets(cluster.broker(0), end)).to.deep.equal([offset, 1])

    const jobs = client.queue<string>(topic)
    await jobs.add('done')
    await until('the queue reads ahead', async () => (await jobs.describe()).delayed === 2)
    // Unfinished jobs would stay.
    const [doneCount, finished] = [503, new AbortController()]
    const working = jobs.work({ signal: finished.signal, endOnSignal: false, concurrency: 50 }, () => undefined)
    await until('the due jobs are done', async () => (await jobs.describe()).done === doneCount)
    finished.abort()
    await working

    await admin.alterTopicConfig(topic, { 'retention.ms': 200 })
    const isThin = (id: number) =>
      String(
        recordsOnDisk(`${cluster.folder(id)}/topics/${topic}-0`)
          ?.filter(({ key }) => !key?.startsWith('\0'))
          .map(({ value }) => value),
      ) === 'year,day'
    await until('thinning', () => isThin(0) && isThin(1))
    await cluster.start(2)
    await until('the third copy', () => isThin(2))
    const left = [
      [1, 'year'],
      [offset, 'day'],
    ]
    expect(await first.read(topic)).to.deep.equal(left)
    await admin.alterTopicConfig(topic, { 'retention.ms': '1d' })
    await jobs.add('fresh')
    const [seen, stop] = [[] as string[], new AbortController()]
    await jobs.work(
      { signal: stop.signal, endOnSignal: false, onError: () => undefined, retry: false },
      ({ value }) => {
        seen.push(value)
        stop.abort()
      },
    )
    expect(seen).to.deep.equal(['fresh'])
    await first.point()
    await admin.deleteTopic(topic)
    await first.restore({ topics: [topic] })
    expect(await jobs.describe()).to.include({ delayed: 2, done: doneCount + 1 })
    await first.point()
    await client.close()
    await cluster.stop(0)
    expect(await waitingOffsets(cluster.broker(2), end)).to.deep.equal([offset, 1])
    expect([0, 1, 2].flatMap((id) => cluster.logs(id)).join()).not.to.match(
      /in the future|diverged|invariant|failed and/,
    )

    const other = await stage.start('other')
    await other.point()
    await other.restore({ from: archiveUrl, topics: [topic] })
    expect((await other.read(topic)).filter(([, value]) => !/^\d|done|fresh/.test(value!))).to.deep.equal(left)
    expect(await waitingOffsets(other.broker, await other.end(topic))).to.deep.equal([offset, 1])
  })
})
