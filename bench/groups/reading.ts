/**
 * Reads one partition through a group and without one. The handlers only count, so the group's cost shows in full.
 * Runs on: main. Touches: the stage.
 */
import type { Client } from '#src/client/index.js'
import type { Kafka } from '../single/kafka.js'
import type { Prepare } from './stage.js'

const topic = 'read'
const records = 2_000_000

export const reading: Prepare = async (stage) => {
  const { client, kafka } = stage
  await stage.createTopic(topic, 1, records)
  return async ({ subject, round }) => {
    if (subject !== 'streambus') {
      const [recordRate, recordShare] = await compare(`record-${round}`, (group) => readKafka(kafka!, group))
      return { recordRate, recordShare }
    }
    const [recordRate, recordShare] = await compare(`record-${round}`, (group) => read(client, group, 'record'))
    const [batchRate, batchShare] = await compare(`batch-${round}`, (group) => read(client, group, 'batch'))
    return { recordRate, recordShare, batchRate, batchShare }
  }
}

/** Reads without, with, with and without a group, so that a drift of the machine favours neither. */
async function compare(name: string, rateOf: (group: string) => Promise<number>): Promise<[number, number]> {
  const before = await rateOf('')
  const inGroup = (await rateOf(`${name}-a`)) + (await rateOf(`${name}-b`))
  const after = await rateOf('')
  return [inGroup / 2, inGroup / (before + after)]
}

/** Records a second, from the first to the last. */
async function read(client: Client, group: string, unit: 'record' | 'batch'): Promise<number> {
  const consumer = client.consumer({ topic, from: 'earliest', untilEnd: true, ...(group === '' ? {} : { group }) })
  let [count, startMs, endMs] = [0, 0, 0]
  const add = (more: number): void => {
    if (count === 0) startMs = performance.now()
    count += more
    if (count === records) endMs = performance.now()
  }
  if (unit === 'record') await consumer.run({ eachRecord: () => add(1) })
  else await consumer.run({ eachBatch: (batch) => add(batch.lastOffset - batch.baseOffset + 1) })
  if (count !== records) throw new Error(`read ${count} records; expected ${records}`)
  return (records * 1000) / (endMs - startMs)
}

async function readKafka(kafka: Kafka, group: string): Promise<number> {
  const { counted, seconds } = await kafka.command('read', { topic, group, records })
  return counted! / seconds!
}
