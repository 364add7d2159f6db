/**
 * How fast records come back from the archive: to the reader of a tiered topic, and into a restored one.
 * Runs on: main. Touches: a broker process, the store (reads).
 */
import { parseArchiveUrl } from '#core/archive/archive-url.js'
import type { ObjectStore } from '#core/archive/object-store.js'
import { FolderStore } from '#workers/archive/stores/folder-store.js'
import { S3Store } from '#workers/archive/stores/s3-store.js'
import type { Figures } from '../runner/benchmark.js'
import { runTool } from '../support/processes.js'
import { until } from '../support/until.js'
import { fillUnarchived, MiB } from './loads.js'
import type { Broker, Stage } from './stage.js'

/** As many as the broker's cache downloads. */
const getsAtOnce = 4
/** Two segments may stay on the broker's disk. The reader stops before them. */
const localMiB = 17
const warmUpMiB = localMiB + 16
const unthrottled = { STREAMBUS_ARCHIVE_BYTES_PER_SECOND: String(2 ** 32) }

/** Another topic warms the broker up, because a second read of the same one would come from the cache. */
export async function measureTiered(stage: Stage, sizeMiB: number): Promise<Figures> {
  const broker = await stage.startBroker({ url: stage.url(), environment: unthrottled })
  const store = storeOf(stage)
  await fillTiered(broker, 'warm', warmUpMiB)
  const earlier = new Set(await objectsOf(store))
  await fillTiered(broker, 'cold', sizeMiB + localMiB)
  const names = (await objectsOf(store)).filter((name) => !earlier.has(name))
  await runTool('sync', [])
  // This pass picks out the chunks, and warms a bucket up for both readers. A folder keeps no chunk in the page cache.
  const chunks: string[] = []
  for (const name of names) if ((await store.get(name))!.length > 7 * MiB) chunks.push(name)
  await read(broker, 'warm', warmUpMiB - localMiB)
  const tiered = await read(broker, 'cold', sizeMiB)
  const startMs = performance.now()
  await store.get(chunks[0]!)
  const getMs = performance.now() - startMs
  return { ...tiered, getMs, storeRate: await downloadRate(store, chunks) }
}

export async function measureRestore(stage: Stage, sizeMiB: number): Promise<Figures> {
  const broker = await stage.startBroker({ url: stage.url(), environment: unthrottled })
  const roundTrip = async (topic: string, topicMiB: number): Promise<Figures> => {
    const produceSeconds = await fillUnarchived(broker.client, { topic, partitions: 4 }, topicMiB)
    await broker.client.admin().alterTopicConfig(topic, { 'backup.enable': 'true' })
    await broker.backUp()
    await runTool('sync', [])
    const startMs = performance.now()
    await broker.ask('restore', { topics: [topic], as: `${topic}-copy` })
    await until('the restore', async () => (await broker.status()).restore === undefined)
    const rate = (1000 * topicMiB) / (performance.now() - startMs)
    const { partitions } = await broker.client.admin().describeTopic(`${topic}-copy`)
    const restoredBytes = partitions.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0)
    if (restoredBytes < topicMiB * MiB) throw new Error(`the restore ended after ${restoredBytes} bytes`)
    return { rate, produceRate: topicMiB / produceSeconds }
  }
  await roundTrip('warm', sizeMiB / 2)
  return roundTrip('measured', sizeMiB)
}

/** The topic joins the archive when it is full, so all its objects are chunks. */
async function fillTiered(broker: Broker, topic: string, sizeMiB: number): Promise<void> {
  const admin = broker.client.admin()
  await fillUnarchived(broker.client, { topic, partitions: 1 }, sizeMiB)
  const configs = { 'backup.enable': 'true', 'remote.storage.enable': 'true', 'local.retention.bytes': 1 }
  await admin.alterTopicConfig(topic, configs)
  await broker.backUp()
  const isTrimmed = async () => (await admin.describeTopic(topic)).partitions[0]!.segmentCount <= 2
  await until('the local segments are gone', isTrimmed)
}

async function read({ client }: Broker, topic: string, sizeMiB: number): Promise<Figures> {
  const startMs = performance.now()
  let [firstMs, sizeBytes] = [0, 0]
  for await (const batch of client.consumer({ topic, from: 'earliest', untilEnd: true })) {
    firstMs ||= performance.now() - startMs
    sizeBytes += batch.sizeBytes
    if (sizeBytes >= sizeMiB * MiB) return { firstMs, rate: (1000 * sizeBytes) / MiB / (performance.now() - startMs) }
  }
  throw new Error(`${topic} ended after ${sizeBytes} bytes`)
}

function storeOf(stage: Stage): ObjectStore {
  const setting = 'archiveUrl'
  const location = parseArchiveUrl(stage.url(), setting)
  return location.kind === 's3'
    ? new S3Store(location, { setting, environment: stage.environment })
    : new FolderStore(location.path, { setting, isForeign: true })
}

async function objectsOf(store: ObjectStore): Promise<string[]> {
  const names: string[] = []
  for await (const name of store.list('objects/')) names.push(name)
  return names
}

/** Returns MiB a second. */
async function downloadRate(store: ObjectStore, names: readonly string[]): Promise<number> {
  const [left, startMs] = [[...names], performance.now()]
  let sizeBytes = 0
  const download = async (): Promise<void> => {
    for (let name = left.pop(); name !== undefined; name = left.pop()) {
      const bytes = await store.get(name)
      sizeBytes += bytes!.length
    }
  }
  await Promise.all(Array.from({ length: getsAtOnce }, download))
  return (1000 * sizeBytes) / MiB / (performance.now() - startMs)
}
