/**
 * A broker's memory with a short and a long history. The catalog grows with the number of chunks and points, whatever
 * their size, so the history is a tiered topic whose every point adds one chunk of 64 KiB to each partition.
 * Runs on: main. Touches: a broker process.
 */
import { randomBytes } from 'node:crypto'
import type { Figures } from '../runner/benchmark.js'
import { pause } from '../support/processes.js'
import { steadyP99Ms } from './loads.js'
import type { Stage } from './stage.js'

export const historyPartitions = 16
const [topic, segmentBytes] = ['history', 65_536]

export async function writeHistory(stage: Stage, points: number): Promise<void> {
  const broker = await stage.startBroker({ url: stage.url() })
  const { client } = broker
  const configs = { 'remote.storage.enable': 'true', 'local.retention.bytes': 1, 'segment.bytes': segmentBytes }
  await client.admin().createTopic({ name: topic, partitions: historyPartitions, configs })
  await client.admin().createTopic({ name: 'probe' })
  const [producer, value] = [client.producer({ lingerMs: 0 }), randomBytes(segmentBytes)]
  for (let point = 0; point < points; point++) {
    await producer.sendBatch(Array.from({ length: historyPartitions }, (_, partition) => ({ topic, partition, value })))
    await broker.backUp()
  }
  await broker.stop()
}

/** A new process shows nothing of the writing. It reads the oldest chunk of each partition, and writes points. */
export async function measureMemory(stage: Stage, seconds: number): Promise<Figures> {
  const broker = await stage.startBroker({ url: stage.url() })
  for (let partition = 0; partition < historyPartitions; partition++) {
    await broker.client.admin().listOffsets(topic, { timestampMs: 1 }, { partitions: [partition] })
  }
  await steadyP99Ms(broker.client, 'probe', pause(1000 * seconds))
  await broker.backUp()
  const figures = { residentMiB: broker.server.residentMiB(), readyMs: broker.server.readyMs }
  await broker.stop()
  return figures
}
