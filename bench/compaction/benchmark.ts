/**
 * `npm run bench -- compaction`: the broker's memory and a producer's latency while one large partition is compacted.
 * Runs on: main, on Linux. Touches: a broker process.
 */
import { randomBytes } from 'node:crypto'
import { mkdtempSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { type Client, connect } from '#src/client/index.js'
import { LatencyHistogram } from '#src/tools/bench/latency-histogram.js'
import { BrokerMetrics } from '#src/tools/bench/prometheus-text.js'
import type { ServerProcess } from '../support/server-process.js'
import { startBrokerOf } from '../single/streambus.js'
import { defineBenchmark, definePart, type Figures, type Places, placesOnly, type Row } from '../runner/benchmark.js'
import { count } from '../runner/options.js'
import { followedBy } from '../support/followed-by.js'

export const benchmark = defineBenchmark({
  rounds: 3,
  options: {
    keys: count(10_000_000, 'different keys; half as many records again overwrite random ones'),
    seconds: { default: 10, about: 'how long the producer is measured before, and again after' },
  },
  plan({ keys, seconds }) {
    const row: Row<Places> = {
      id: 'compact',
      title: `${keys.toLocaleString('en-US')} keys`,
      subjects: ['streambus'],
      figures: {
        seconds: { title: 'compacted after, s' },
        addedMB: { title: 'memory added, MB' },
        peakMB: { title: 'peak memory, MB', isDetail: true },
        calmP99Ms: { title: "a producer's P99 without compaction, ms" },
        p99Ms: { title: 'its P99 meanwhile, ms' },
      },
      aims: [
        { figure: 'addedMB', atMost: 256 },
        { figure: 'p99Ms', atMost: 1.5, over: { figure: 'calmP99Ms' } },
      ],
      async measure({ root, folder }) {
        const data = mkdtempSync(join(folder, 'data-'))
        await withBroker(root, data, (client) => fill(client, keys))
        // The memory of a new process shows nothing of the filling.
        return withBroker(root, data, (client, broker) => measure(client, broker, overwritesOf(keys), seconds * 1000))
      },
    }
    return { subjects: { streambus: 'StreamBus' }, parts: [definePart({ start: placesOnly, rows: [row] })] }
  },
})

const overwritesOf = (keyCount: number): number => Math.floor(keyCount / 2)

async function withBroker<Result>(
  root: string,
  data: string,
  use: (client: Client, broker: ServerProcess) => Promise<Result>,
): Promise<Result> {
  const environment = { STREAMBUS_SHARDS: '1', STREAMBUS_COMPACTION_CHECK_INTERVAL_MS: '200' }
  const broker = await startBrokerOf(root, data, environment)
  try {
    const client = await connect(broker.address)
    return await followedBy(use(client, broker), () => client.close())
  } finally {
    await broker.stop()
  }
}

async function fill(client: Client, keyCount: number): Promise<void> {
  for (const name of ['table', 'probe']) await client.admin().createTopic({ name })
  const producer = client.producer()
  const value = randomBytes(32)
  for (let index = 0; index < keyCount + overwritesOf(keyCount); index++) {
    // An odd factor shuffles the numbers, so that the keys don't arrive sorted.
    const number = index < keyCount ? index : Math.floor(Math.random() * keyCount)
    const key = `user-${Math.imul(number, 0x9e3779b1) >>> 0}`
    if (!producer.write({ topic: 'table', key, value })) await producer.flush()
  }
  await producer.close()
}

/** Sends a record about every millisecond, without waiting for answers, until `end` settles. */
async function probe(client: Client, broker: ServerProcess, end: Promise<unknown>) {
  const producer = client.producer({ lingerMs: 0 })
  const latency = new LatencyHistogram()
  const startMs = performance.now()
  let peakMb = 0
  const send = async (sentMs: number) => {
    await producer.send({ topic: 'probe', value: new Uint8Array(100) })
    latency.record(performance.now() - sentMs)
  }
  const timers = [
    setInterval(() => void send(performance.now()), 1),
    setInterval(() => (peakMb = Math.max(peakMb, (broker.residentMiB() * 2 ** 20) / 1e6)), 100),
  ]
  await end.finally(() => timers.forEach(clearInterval))
  await producer.close()
  return { latency, peakMb, seconds: (performance.now() - startMs) / 1000 }
}

async function compact(client: Client, broker: ServerProcess, overwrites: number): Promise<void> {
  await client.admin().alterTopicConfig('table', { 'cleanup.policy': 'compact', 'max.compaction.lag.ms': 1 })
  for (;;) {
    await delay(250)
    const metrics = new BrokerMetrics(await (await fetch(`http://${broker.address}/metrics`)).text())
    const removed = metrics.sum('streambus_compaction_removed_records_total')!
    if (removed === overwrites) return
    if (removed > 0 || metrics.sum('streambus_compaction_failures_total')! > 0) {
      throw new Error(`compaction removed ${removed} records instead of ${overwrites}: ${broker.said.text}`)
    }
  }
}

async function measure(client: Client, broker: ServerProcess, overwrites: number, calmMs: number): Promise<Figures> {
  // One lap of the journal, whose memory and file are touched for the first time then.
  const producer = client.producer()
  for (let count = 0; count < 700; count++) await producer.send({ topic: 'probe', value: new Uint8Array(100_000) })
  await probe(client, broker, delay(calmMs / 2))
  const before = await probe(client, broker, delay(calmMs))
  const during = await probe(client, broker, compact(client, broker, overwrites))
  const after = await probe(client, broker, delay(calmMs))
  return {
    seconds: during.seconds,
    addedMB: during.peakMb - before.peakMb,
    peakMB: during.peakMb,
    calmP99Ms: before.latency.add(after.latency).percentileMs(99),
    p99Ms: during.latency.percentileMs(99),
  }
}
