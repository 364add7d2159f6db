/**
 * `npm run bench -- keys`: indexes a topic, restarts the broker, and reads and writes the topic by key over WebSocket.
 * Runs on: main. Touches: a broker process.
 */
import { mkdtempSync, readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { type Client, connect } from '#src/client/index.js'
import { latencyOf } from '#src/tools/bench/statistics.js'
import { endAll } from '../support/processes.js'
import type { ServerProcess } from '../support/server-process.js'
import { startBrokerOf } from '../single/streambus.js'
import { defineBenchmark, definePart, type Figures, type Places, placesOnly } from '../runner/benchmark.js'
import { count } from '../runner/options.js'
import { followedBy } from '../support/followed-by.js'

const figures = {
  indexSeconds: { title: 'build the index, s' },
  indexMB: { title: 'its files, MB', isDetail: true },
  restartMs: { title: 'first answer after a restart, ms', isDetail: true },
  getP50Ms: { title: 'get, one at a time, P50, ms', isDetail: true },
  getP99Ms: { title: 'get, one at a time, P99, ms' },
  getRate: { title: 'gets/s, 64 at a time', isHigherBetter: true },
  missP99Ms: { title: 'get a missing key, P99, ms', isDetail: true },
  putRate: { title: 'conditional puts/s, 64 at a time', isHigherBetter: true },
  pageMs: { title: 'a page of 1,000 keys, ms', isDetail: true },
} as const
const loadMs = 1500

export const benchmark = defineBenchmark({
  rounds: 3,
  options: { keys: count(1_000_000, 'in the topic') },
  plan({ keys }) {
    const title = `${keys.toLocaleString('en-US')} keys`
    const measure = (places: Places) => followedBy(measureKeys(places, keys), endAll)
    const rows = [{ id: 'keys', title, subjects: ['streambus'], figures, measure }]
    return { subjects: { streambus: 'StreamBus' }, parts: [definePart({ start: placesOnly, rows })] }
  },
})

async function measureKeys({ root, folder }: Places, keyCount: number): Promise<Figures> {
  const data = mkdtempSync(join(folder, 'data-'))
  const keyOf = (index: number): string => `user/${(index * 7919) % keyCount}`
  const first = await startBrokerOf(root, data)
  const indexMs = await withClient(first, async (client) => {
    await fill(client, keyCount, keyOf)
    await client.admin().alterTopicConfig('users', { 'key.index': 'latest' })
    return msUntilListed(first, 'limit=1')
  })
  await first.stop()
  const files = readdirSync(data, { recursive: true, encoding: 'utf8' }).filter((name) => name.endsWith('.keys'))
  const indexMB = files.reduce((sum, name) => sum + statSync(join(data, name)).size, 0) / 1e6
  const broker = await first.startAgain()
  const restartMs = await msUntilListed(broker, 'limit=1')
  return withClient(broker, async (client) => {
    const topic = client.topic<string>('users')
    const getAny = () => topic.get(keyOf(Math.floor(Math.random() * keyCount)))
    const { p50Ms, p99Ms } = await load(1, getAny)
    return {
      indexSeconds: indexMs / 1000,
      indexMB,
      restartMs,
      getP50Ms: p50Ms,
      getP99Ms: p99Ms,
      getRate: (await load(64, getAny)).rate,
      missP99Ms: (await load(1, (index) => topic.get(`${keyOf(index)}?`))).p99Ms,
      putRate: (await load(64, (index) => topic.put(`${keyOf(index)}!${index}`, 'new', { ifOffset: null }))).rate,
      pageMs: await msUntilListed(broker, 'limit=1000&prefix=user/5'),
    }
  })
}

async function withClient<Result>(broker: ServerProcess, use: (client: Client) => Promise<Result>): Promise<Result> {
  const client = await connect(broker.address)
  return followedBy(use(client), () => client.close())
}

async function fill(client: Client, keyCount: number, keyOf: (index: number) => string): Promise<void> {
  await client.admin().createTopic({ name: 'users', partitions: 16 })
  const producer = client.producer()
  const value = JSON.stringify('x'.repeat(98))
  for (let first = 0; first < keyCount; first += 1000) {
    const length = Math.min(1000, keyCount - first)
    await producer.sendBatch(
      Array.from({ length }, (_, index) => ({ topic: 'users', key: keyOf(first + index), value })),
    )
  }
  await producer.close()
}

/** The broker answers 503 until every partition has its index. */
async function msUntilListed({ address }: ServerProcess, query: string): Promise<number> {
  const startMs = performance.now()
  for (;;) {
    const answer = await fetch(`http://${address}/v1/topics/users/keys?${query}`)
    const text = await answer.text()
    if (answer.ok) return performance.now() - startMs
    if (answer.status !== 503) throw new Error(`listing keys got ${answer.status}: ${text}`)
  }
}

async function load(atOnce: number, request: (index: number) => Promise<unknown>) {
  const times: number[] = []
  const startMs = performance.now()
  let next = 0
  const run = async (): Promise<void> => {
    while (performance.now() - startMs < loadMs) {
      const sentMs = performance.now()
      await request(next++)
      times.push(performance.now() - sentMs)
    }
  }
  await Promise.all(Array.from({ length: atOnce }, run))
  return { rate: (1000 * times.length) / (performance.now() - startMs), ...latencyOf(times) }
}
