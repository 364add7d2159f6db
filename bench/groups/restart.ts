/**
 * Kills a broker that has 1,000 groups with 100 offsets each, starts it again, and fetches and checks every offset.
 * Runs on: main. Touches: the stage.
 */
import { commitOffsets, fetchOffsets } from '#src/client/processing/group-calls.js'
import type { Kafka } from '../single/kafka.js'
import type { Figures } from '../runner/benchmark.js'
import type { Prepare, Stage } from './stage.js'

/** Each partition gets the offsets from 1 to `offset`: a log in use holds outdated commits as well. */
const load = { topic: 'stored', groups: 1000, partitions: 100, offset: 2 }
const groups = Array.from({ length: load.groups }, (_, index) => `group-${index}`)

export const restart: Prepare = async (stage) => {
  const { kafka } = stage
  const topicId = await stage.createTopic(load.topic, load.partitions, load.partitions * load.offset)
  const connection = await stage.connection()
  for (let offset = 1; offset <= load.offset; offset++) {
    const place = { topicId, offset, leaderEpoch: -1, metadata: '' }
    const offsets = Array.from({ length: load.partitions }, (_, partition) => ({ ...place, partition }))
    for (const group of groups)
      await connection.request(commitOffsets({ group, memberId: '', memberEpoch: -1, offsets }))
    await kafka?.command('store-offsets', { ...load, offset })
  }
  connection.close()
  return async ({ subject }) => {
    // A JVM that has just started keeps both cores busy.
    await kafka?.server!.stop('SIGKILL')
    return subject === 'streambus' ? restartStreamBus(stage) : restartKafka(kafka!)
  }
}

async function restartStreamBus(stage: Stage): Promise<Figures> {
  const empty = await stage.startEmpty()
  await empty.stop('SIGKILL')
  const readyMs = await stage.restart()
  const startMs = performance.now()
  const connection = await stage.connection()
  let count = 0
  const fetches = groups.map(async (group) => {
    const { offsets } = await connection.request(fetchOffsets({ group, topicIds: [] }))
    count += offsets.filter(({ offset }) => offset === load.offset).length
  })
  await Promise.all(fetches)
  const servedMs = readyMs + performance.now() - startMs
  connection.close()
  checkCount('StreamBus', count)
  return { emptyReadyMs: empty.readyMs, readyMs, servedMs }
}

async function restartKafka(kafka: Kafka): Promise<Figures> {
  kafka.server = await kafka.server!.startAgain()
  const { readyMs } = kafka.server
  const { counted, seconds } = await kafka.command('fetch-offsets', load)
  checkCount('Kafka', counted!)
  return { readyMs, servedMs: readyMs + seconds! * 1000 }
}

function checkCount(subject: string, count: number): void {
  const expected = load.groups * load.partitions
  if (count !== expected) throw new Error(`${subject} returned ${count} of ${expected} offsets after its restart`)
}
