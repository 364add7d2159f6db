/**
 * What the archive costs those who write: their rate, their P99, and the hold of transactions.
 * Runs on: main. Touches: a broker process.
 */
import { median } from '#src/tools/bench/statistics.js'
import type { Figures } from '../runner/benchmark.js'
import { pause } from '../support/processes.js'
import { until } from '../support/until.js'
import { followedBy } from '../support/followed-by.js'
import { withOurClient } from '../transactions/subjects.js'
import { fillUnarchived, flatOut, forSeconds, MiB, steadyP99Ms } from './loads.js'
import type { Broker, Stage } from './stage.js'

const recordBytes = 100
/** The default of archiveBytesPerSecond. */
const backupMiBPerSecond = 64

/** The CPU time includes the upload of the last records, so that a backlog hides nothing. */
export async function measureProduce(stage: Stage, isOn: boolean, seconds: number): Promise<Figures> {
  const broker = await stage.startBroker({ url: isOn ? stage.url() : undefined })
  const target = { topic: 'load', partitions: 4 }
  await broker.client.admin().createTopic({ name: target.topic, partitions: target.partitions })
  await flatOut(broker.client, target, recordBytes, forSeconds(seconds / 3))
  if (isOn) await broker.backUp()
  const [startMs, cpuSeconds] = [performance.now(), broker.server.cpuSeconds()]
  const count = await flatOut(broker.client, target, recordBytes, forSeconds(seconds))
  const endMs = performance.now()
  if (isOn) await broker.backUp()
  return {
    rate: (1000 * count) / (endMs - startMs),
    cpuNs: (1e9 * (broker.server.cpuSeconds() - cpuSeconds)) / count,
    drainMs: performance.now() - endMs,
    peakMiB: broker.server.largestResidentMiB(),
  }
}

/** The backup begins when a filled topic gets backup.enable, so the broker is warm by then. */
export async function measureFirstBackup(stage: Stage, isOn: boolean, sizeMiB: number): Promise<Figures> {
  const broker = await stage.startBroker({ url: isOn ? stage.url() : undefined })
  const { client } = broker
  await fillUnarchived(client, { topic: 'history', partitions: 4 }, sizeMiB)
  await client.admin().createTopic({ name: 'probe' })
  const expectedMs = (1000 * sizeMiB) / backupMiBPerSecond
  await steadyP99Ms(client, 'probe', pause(expectedMs / 2))
  if (isOn) await client.admin().alterTopicConfig('history', { 'backup.enable': 'true' })
  const startMs = performance.now()
  const isStored = async () => (await broker.status()).storedBytes >= sizeMiB * MiB
  const p99Ms = await steadyP99Ms(client, 'probe', isOn ? until('the backup', isStored, 200) : pause(expectedMs))
  return { p99Ms, seconds: (performance.now() - startMs) / 1000 }
}

export async function measureTransactions(stage: Stage, isOn: boolean, seconds: number): Promise<Figures> {
  return commitFor(await stage.startBroker({ url: isOn ? stage.url() : undefined }), seconds)
}

/** Every partition has a record, and transactions run meanwhile. */
export async function measureHold(stage: Stage, partitions: number, seconds: number): Promise<Figures> {
  const broker = await stage.startBroker({ url: stage.url() })
  for (let first = 0; first < partitions; first += 1000) {
    const target = { topic: `wide-${first}`, partitions: Math.min(1000, partitions - first) }
    await broker.client.admin().createTopic({ name: target.topic, partitions: target.partitions })
    await flatOut(broker.client, target, recordBytes, (count) => count < target.partitions)
  }
  // A point isn't whole if a topic is created during its round.
  const topic = await commitTopic(broker)
  await commitFor(broker, 0.1, topic)
  await broker.backUp()
  const first = (await broker.status()).newest!.number
  const points = new Map<number, { holdMs: number; isWhole: boolean }>()
  let isOver = false
  const watching = until(
    'a point',
    async () => {
      const { newest, holdMs } = await broker.status()
      if (newest!.number > first) points.set(newest!.number, { holdMs, isWhole: newest!.isWhole })
      return isOver && points.size > 0
    },
    250,
  )
  const [{ p99Ms }] = await Promise.all([
    followedBy(commitFor(broker, seconds, topic), () => (isOver = true)),
    watching,
  ])
  const holds = [...points.values()].map(({ holdMs }) => holdMs)
  const wholeCount = [...points.values()].filter(({ isWhole }) => isWhole).length
  return { holdMs: median(holds)!, longestMs: Math.max(...holds), wholeShare: wholeCount / points.size, p99Ms }
}

let topicCount = 0

async function commitTopic({ server }: Broker): Promise<string> {
  const [subject, topic] = [await withOurClient(server.address), `commits-${topicCount++}`]
  await followedBy(subject.create(topic), () => subject.close())
  return topic
}

async function commitFor(broker: Broker, seconds: number, known?: string): Promise<{ rate: number; p99Ms: number }> {
  const topic = known ?? (await commitTopic(broker))
  const subject = await withOurClient(broker.server.address)
  return followedBy(subject.commit(topic, 4, seconds), () => subject.close())
}
