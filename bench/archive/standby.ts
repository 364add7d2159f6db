/**
 * How far a standby is behind, as a reader there sees it, and how long a switch refuses writes.
 * Runs on: main. Touches: two broker processes.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { latencyOf } from '#src/tools/bench/statistics.js'
import type { Figures } from '../runner/benchmark.js'
import { pause } from '../support/processes.js'
import { until } from '../support/until.js'
import { steadyP99Ms } from './loads.js'
import { type Broker, intervalMs, type Stage } from './stage.js'

const topic = 'probe'

export async function measureStandby(stage: Stage, seconds: number): Promise<Figures> {
  const start = (name: string, peer: string) =>
    stage.startBroker({ name, url: stage.url(name), environment: { STREAMBUS_PEER_ARCHIVE_URL: stage.url(peer) } })
  const [primary, standby] = await Promise.all([start('east', 'west'), start('west', 'east')])
  await primary.client.admin().createTopic({ name: topic })
  const createdMs = Date.now()
  await primary.backUp()
  await standby.ask('follow', {})
  await until('the first copy', async () => ((await standby.status()).region.followedMs ?? 0) >= createdMs)
  const { p50Ms, p99Ms } = latencyOf(await lagsMs(primary, standby, seconds))
  return { lagP50: p50Ms / intervalMs, lagP99: p99Ms / intervalMs, pauseMs: await switchPauseMs(primary, standby) }
}

/** Returns the age at which each record reached a reader of the standby. */
async function lagsMs(primary: Broker, standby: Broker, seconds: number): Promise<number[]> {
  const lags: number[] = []
  const reader = standby.client.consumer({ topic, from: 'earliest' })
  const reading = reader.run({ eachRecord: ({ timestampMs }) => void lags.push(Date.now() - timestampMs) })
  const write = async (): Promise<void> => {
    await steadyP99Ms(primary.client, topic, pause(1000 * seconds))
    const [end] = await primary.client.admin().listOffsets(topic, 'latest')
    await until('the standby has all records', () => Promise.resolve(lags.length === end!.offset))
    await reader.close()
  }
  await Promise.all([reading, write()])
  return lags
}

/** From the last write that the primary took, to the first one that the standby took. */
async function switchPauseMs(primary: Broker, standby: Broker): Promise<number> {
  let lastMs = performance.now()
  const isRefused = async (): Promise<boolean> => {
    if (!(await takesWrite(primary))) return true
    lastMs = performance.now()
    return false
  }
  await Promise.all([until('the primary refuses writes', isRefused, 5), primary.ask('switch', {})])
  await until('the standby takes writes', () => takesWrite(standby), 5)
  return performance.now() - lastMs
}

async function takesWrite({ client }: Broker): Promise<boolean> {
  const producer = client.producer({ lingerMs: 0 })
  try {
    await producer.send({ topic, value: 'switch' })
    return true
  } catch (error) {
    if (StreamBusError.from(error).name === 'NOT_PRIMARY') return false
    throw error
  } finally {
    await producer.close().catch(() => undefined)
  }
}
