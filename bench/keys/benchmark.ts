/**
 * `npm run bench -- keys`: indexes a topic, restarts the broker, and reads and writes the topic by key over WebSocket.
 * Runs on: main. Touches: a broker process.
 */
import { mkdtempSync, readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'
import type { Client } from '#src/client/index.js'
import { latencyOf } from '#src/tools/bench/statistics.js'
import { endAll } from '../support/processes.js'
import type { ServerProcess } from '../support/server-process.js'
import { startBrokerOf } from '../single/streambus.js'
import {
  defineBenchmark,
  definePart,
  type Figures,
  type Places,
  placesOnly,
  type Part,
  type Turn,
} from '../runner/benchmark.js'
import { againstOption, checkoutOf, connectOf } from '../runner/checkouts.js'
import { count } from '../runner/options.js'
import { followedBy } from '../support/followed-by.js'
import { rowWarmUpSeconds, warmLimitOption } from '../support/warm-jvms.js'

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
  options: { keys: count(1_000_000, 'in the topic'), 'warm-limit': warmLimitOption, against: againstOption },
  plan({ keys, 'warm-limit': warmLimitSeconds }) {
    const title = `${keys.toLocaleString('en-US')} keys`
    const measure = (places: Places, { subject }: Turn) =>
      followedBy(measureKeys({ ...places, root: checkoutOf(subject) }, keys), endAll)
    const rows = [{ id: 'keys', title, subjects: ['streambus'], figures, measure }]
    const parts = [definePart({ start: placesOnly, rows }), warmPart(keys, rowWarmUpSeconds(warmLimitSeconds) * 1000)]
    return { subjects: { streambus: 'StreamBus' }, parts }
  },
})

/** Each subject keeps its broker and its client through all rounds. */
function warmPart(keyCount: number, warmUpMs: number): Part<ReadonlyMap<string, Client>> {
  const measure = async (clients: ReadonlyMap<string, Client>, { subject, round }: Turn): Promise<Figures> => {
    const { rate } = await load(64, randomGets(clients.get(subject)!, keyCount), round > 0 ? loadMs : warmUpMs)
    return { getRate: rate }
  }
  const row = { id: 'gets', title: 'the same on a warm broker', subjects: ['streambus'], warmUpRounds: 1, measure }
  return {
    rows: [{ ...row, figures: { getRate: figures.getRate } }],
    async start(places, ids) {
      const clients = new Map<string, Client>()
      for (const id of ids) {
        const root = checkoutOf(id)
        const { broker } = await startIndexed({ ...places, root }, keyCount)
        clients.set(id, await (await connectOf(root))(broker.address))
      }
      return clients
    },
    stop: (clients) => Promise.all([...clients.values()].map((client) => client.close())),
  }
}

const keyOf = (index: number, keyCount: number): string => `user/${(index * 7919) % keyCount}`

function randomGets(client: Client, keyCount: number): () => Promise<void> {
  const topic = client.topic<string>('users')
  return async () => {
    const key = keyOf(Math.floor(Math.random() * keyCount), keyCount)
    if (!(await topic.get(key))) throw new Error(`the broker didn't find ${key}`)
  }
}

/** Fills and indexes the topic, and restarts the broker. */
async function startIndexed(
  { root, folder }: Places,
  keyCount: number,
): Promise<{ broker: ServerProcess; found: Figures }> {
  const data = mkdtempSync(join(folder, 'data-'))
  const first = await startBrokerOf(root, data)
  const indexMs = await withClient(root, first, async (client) => {
    await fill(client, keyCount)
    await client.admin().alterTopicConfig('users', { 'key.index': 'latest' })
    return msUntilListed(first, 'limit=1')
  })
  await first.stop()
  const files = readdirSync(data, { recursive: true, encoding: 'utf8' }).filter((name) => name.endsWith('.keys'))
  const indexMB = files.reduce((sum, name) => sum + statSync(join(data, name)).size, 0) / 1e6
  const broker = await first.startAgain()
  const restartMs = await msUntilListed(broker, 'limit=1')
  return { broker, found: { indexSeconds: indexMs / 1000, indexMB, restartMs } }
}

async function measureKeys(places: Places, keyCount: number): Promise<Figures> {
  const { broker, found } = await startIndexed(places, keyCount)
  return withClient(places.root, broker, async (client) => {
    const topic = client.topic<string>('users')
    const getAny = randomGets(client, keyCount)
    const { p50Ms, p99Ms } = await load(1, getAny)
    return {
      ...found,
      getP50Ms: p50Ms,
      getP99Ms: p99Ms,
      getRate: (await load(64, getAny)).rate,
      missP99Ms: (await load(1, (index) => topic.get(`${keyOf(index, keyCount)}?`))).p99Ms,
      putRate: (await load(64, (index) => topic.put(`${keyOf(index, keyCount)}!${index}`, 'new', { ifOffset: null })))
        .rate,
      pageMs: await msUntilListed(broker, 'limit=1000&prefix=user/5'),
    }
  })
}

async function withClient<Result>(
  checkout: string,
  broker: ServerProcess,
  use: (client: Client) => Promise<Result>,
): Promise<Result> {
  const client = await (await connectOf(checkout))(broker.address)
  return followedBy(use(client), () => client.close())
}

async function fill(client: Client, keyCount: number): Promise<void> {
  await client.admin().createTopic({ name: 'users', partitions: 16 })
  const producer = client.producer()
  const value = JSON.stringify('x'.repeat(98))
  for (let first = 0; first < keyCount; first += 1000) {
    const length = Math.min(1000, keyCount - first)
    await producer.sendBatch(
      Array.from({ length }, (_, index) => ({ topic: 'users', key: keyOf(first + index, keyCount), value })),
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

async function load(atOnce: number, request: (index: number) => Promise<unknown>, durationMs = loadMs) {
  const times: number[] = []
  const startMs = performance.now()
  let next = 0
  const run = async (): Promise<void> => {
    while (performance.now() - startMs < durationMs) {
      const sentMs = performance.now()
      await request(next++)
      times.push(performance.now() - sentMs)
    }
  }
  await Promise.all(Array.from({ length: atOnce }, run))
  return { rate: (1000 * times.length) / (performance.now() - startMs), ...latencyOf(times) }
}
