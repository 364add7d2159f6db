/**
 * For tests of migrations with StreamBus on both sides: logs with gaps, and what a partition holds.
 * Runs on: the test process. Touches: the brokers that it is given.
 */
import { expect } from 'chai'
import { exactBatches } from '#src/tools/migrate/exact-batches.js'
import { alterSettings, createTopics, type Settings } from '#src/tools/migrate/kafka/admin.js'
import { addressOf, KafkaCluster, type Place } from '#src/tools/migrate/kafka/cluster.js'
import { committedIn } from '#src/tools/migrate/kafka/fetch.js'
import { allBoundsOf, deleteRecords, produce } from '#src/tools/migrate/kafka/partitions.js'
import { LogReader } from '#src/tools/migrate/log-reader.js'
import { Throttle } from '#src/tools/migrate/throttle.js'
import { type ForeignLog, recordsIn, type SeenRecord } from './foreign-log.js'
import type { Random } from '../../bench/support/random.js'

export async function clusterAt(name: string, bootstrap: string): Promise<KafkaCluster> {
  const cluster = new KafkaCluster(bootstrap.split(',').map(addressOf), { name, securityHint: '' })
  await cluster.refresh()
  return cluster
}

export async function createTopic(
  cluster: KafkaCluster,
  name: string,
  partitions = 1,
  settings: Settings = {},
): Promise<void> {
  expect((await createTopics(cluster, [{ name, partitions, copies: -1, settings }])).get(name)).to.be.a('number')
  await cluster.refresh()
}

/** A topic with the committed records of the logs, at their offsets. */
export async function plant(
  cluster: KafkaCluster,
  topic: string,
  logs: readonly ForeignLog[],
  random: Random,
): Promise<void> {
  await createTopic(cluster, topic, logs.length, { migrating: 'true' })
  for (const [partition, log] of logs.entries()) {
    const writes = []
    for (let endOffset = 0; endOffset < log.endOffset;) {
      const offset = Math.max(endOffset, log.startOffset)
      const batches = exactBatches(committedIn(log.fetch(offset, random), offset, ''), offset, endOffset)
      writes.push(...batches.map(({ bytes }) => ({ topic, partition, bytes })))
      endOffset = batches.at(-1)!.targetEnd
    }
    for (const outcome of await produce(cluster, writes, 'control')) expect(outcome).to.be.a('number')
    await deleteRecords(cluster, [{ topic, partition, offset: log.startOffset }])
  }
  await alterSettings(cluster, topic, { migrating: null })
}

export async function contentOf(
  cluster: KafkaCluster,
  place: Place,
): Promise<{ startOffset: number; endOffset: number; records: SeenRecord[] }> {
  await cluster.refresh()
  const { startOffset, endOffset } = (await allBoundsOf(cluster, [place]))[0]!
  const log = { ...place, topicId: cluster.topics.get(place.topic)!.topicId, isCompacted: false }
  const reader = new LogReader(cluster, log, startOffset, endOffset, { channel: 'test', throttle: new Throttle() })
  const records: SeenRecord[] = []
  for (let batch = await reader.nextBatch(); batch !== undefined; batch = await reader.nextBatch()) {
    records.push(...recordsIn(batch.bytes.subarray(batch.position, batch.position + batch.sizeBytes)))
  }
  return { startOffset, endOffset, records: records.filter(({ offset }) => offset >= startOffset) }
}
