/**
 * `npm run bench:compaction`: the broker's memory and a producer's latency while one large partition is compacted.
 * Runs on: a process of its own, on Linux. Touches: a broker process with a temporary folder.
 */
import { mkdtempSync, rmSync } from 'node:fs'
import { availableParallelism, loadavg, tmpdir } from 'node:os'
import { setTimeout as delay } from 'node:timers/promises'
import { LatencyHistogram } from '#src/tools/bench/latency-histogram.js'
import { BrokerMetrics } from '#src/tools/bench/prometheus-text.js'
import { type Client, connect } from '#src/client/index.js'
import { BrokerProcess } from '../../test/chaos/broker-process.js'
import { checkOptions, endWith, numberOption } from '../../test/support/options.js'
import { processFacts } from '../../test/support/process-facts.js'
import { Random } from '../../test/support/random.js'

checkOptions(`npm run bench:compaction -- [options]
  --keys N     different keys; half as many records again overwrite random ones (default 10000000)
  --seconds N  how long the producer is measured before, and again after (default 10)`)

const keyCount = numberOption('--keys', 10_000_000)
const overwrites = Math.floor(keyCount / 2)
const calmMs = 1000 * numberOption('--seconds', 10)
const dataFolder = mkdtempSync(`${tmpdir()}/streambus-bench-compaction-`)
const maxMb = 256

async function withBroker(use: (client: Client, broker: BrokerProcess) => Promise<void>): Promise<void> {
  const broker = new BrokerProcess({ dataFolder, port: 0, shards: 1, compactionCheckIntervalMs: 200 })
  try {
    await broker.ready
    const client = await connect(broker.server)
    try {
      await use(client, broker)
    } finally {
      await client.close()
    }
  } finally {
    await broker.stop()
  }
}

async function fill(client: Client): Promise<void> {
  for (const name of ['table', 'probe']) await client.admin().createTopic({ name })
  const producer = client.producer()
  const random = new Random(1)
  const value = random.bytes(32)
  for (let index = 0; index < keyCount + overwrites; index++) {
    // An odd factor shuffles the numbers, so that the keys don't arrive sorted.
    const key = `user-${Math.imul(index < keyCount ? index : random.below(keyCount), 0x9e3779b1) >>> 0}`
    if (!producer.write({ topic: 'table', key, value })) await producer.flush()
  }
  await producer.close()
}

/** Sends a record about every millisecond, without waiting for answers, until `end` settles. */
async function probe(client: Client, { pid }: BrokerProcess, end: Promise<unknown>) {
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
    setInterval(() => (peakMb = Math.max(peakMb, processFacts(pid).residentBytes / 1e6)), 100),
  ]
  await end.finally(() => timers.forEach(clearInterval))
  await producer.close()
  return { latency, peakMb, seconds: (performance.now() - startMs) / 1000 }
}

async function compact(client: Client, broker: BrokerProcess): Promise<void> {
  await client.admin().alterTopicConfig('table', { 'cleanup.policy': 'compact', 'max.compaction.lag.ms': 1 })
  for (;;) {
    await delay(1000)
    const metrics = new BrokerMetrics(await (await fetch(`http://${broker.server}/metrics`)).text())
    const removed = metrics.sum('streambus_compaction_removed_records_total')!
    if (removed === overwrites) return
    if (removed > 0 || metrics.sum('streambus_compaction_failures_total')! > 0) {
      throw new Error(`compaction removed ${removed} records instead of ${overwrites}: ${broker.complaint}`)
    }
  }
}

async function measure(client: Client, broker: BrokerProcess): Promise<void> {
  // One lap of the journal, whose memory and file are touched for the first time then.
  const producer = client.producer()
  for (let count = 0; count < 700; count++) await producer.send({ topic: 'probe', value: new Uint8Array(100_000) })
  await probe(client, broker, delay(calmMs / 2))
  const before = await probe(client, broker, delay(calmMs))
  const during = await probe(client, broker, compact(client, broker))
  const after = await probe(client, broker, delay(calmMs))
  console.log(
    `${keyCount} keys in ${keyCount + overwrites} records; ${availableParallelism()} cores, load ${loadavg()[0]}`,
  )
  for (const [name, { latency, peakMb, seconds }] of Object.entries({ before, during, after })) {
    const times = [50, 99, 99.9].map((share) => `P${share} ${latency.percentileMs(share).toFixed(2)} ms`).join(', ')
    console.log(`${name.padEnd(7)}${seconds.toFixed(0).padStart(4)} s   broker ${peakMb.toFixed(0)} MB   ${times}`)
  }
  const factor = during.latency.percentileMs(99) / before.latency.add(after.latency).percentileMs(99)
  const addedMb = during.peakMb - before.peakMb
  console.log(
    `compaction added ${addedMb.toFixed(0)} MB (goal: under ${maxMb}); P99 x ${factor.toFixed(2)} (goal: 2 at most)`,
  )
  if (addedMb >= maxMb || factor > 2) process.exitCode = 1
}

await endWith(async () => {
  await withBroker(fill)
  // A new process, whose memory shows nothing of the filling.
  await withBroker(measure)
})
rmSync(dataFolder, { recursive: true, force: true })
