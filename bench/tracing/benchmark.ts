/**
 * `npm run bench -- tracing`: the same records go to a broker with tracing and to one without. Every record has a
 * `traceparent`, as with an instrumented producer.
 * Runs on: main. Touches: broker processes, and a loopback port for a collector that accepts everything.
 */
import { once } from 'node:events'
import { mkdtempSync } from 'node:fs'
import { createServer } from 'node:http'
import { join } from 'node:path'
import { connect, type Producer, type ProducerRecord } from '#src/client/index.js'
import { freePort } from '#src/tools/bench/free-port.js'
import { latencyOf } from '#src/tools/bench/statistics.js'
import { defineBenchmark, definePart, type Figures, type Places, type Row } from '../runner/benchmark.js'
import { startBrokerOf } from '../single/streambus.js'
import { followedBy } from '../support/followed-by.js'
import { pause } from '../support/processes.js'
import type { ServerProcess } from '../support/server-process.js'

type Brokers = Readonly<Record<string, ServerProcess>>
type Load = (producer: Producer, broker: ServerProcess) => Promise<Figures>

const off = 'streambus-off'
const subjects = { streambus: 'tracing on', [off]: 'tracing off' }
const topic = 'traced'
const sampled = recordWith('01')
const unsampled = recordWith('00')
/** The broker exports four times a second, and the last export belongs to the run. */
const lastExportMs = 300

export const benchmark = defineBenchmark({
  rounds: 5,
  options: { seconds: { default: 2, about: 'of each run' } },
  plan({ seconds }) {
    const cpuRow = (id: string, title: string, every: number, atMost: number): Row<Brokers> => ({
      ...rowOf(id, title, (producer, broker) => measureCpu(producer, broker, every, seconds)),
      figures: { cpuUs: { title: 'broker CPU per record, µs' }, spans: { title: 'spans exported', isDetail: true } },
      aims: [{ figure: 'cpuUs', atMost, over: { subject: off } }],
    })
    const rows = [cpuRow('few', 'one record in 1,000 sampled', 1000, 1.2), cpuRow('all', 'all records sampled', 1, 1.3)]
    const dead: Row<Brokers> = {
      ...rowOf('dead', 'a dead collector, all sampled, one at a time', (producer) => measureLatency(producer, seconds)),
      figures: { p50Ms: { title: 'P50, ms', isDetail: true }, p99Ms: { title: 'P99, ms' } },
      aims: [{ figure: 'p99Ms', atMost: 1.1, over: { subject: off } }],
    }
    const parts = [
      definePart({ rows, start: async (places) => startBrokers(places, await startCollector()) }),
      definePart({ rows: [dead], start: async (places) => startBrokers(places, await freePort()) }),
    ]
    return { subjects, parts }
  },
})

function recordWith(flags: string): ProducerRecord {
  const traceparent = Buffer.from(`00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-${flags}`)
  return { topic, value: Buffer.alloc(100), headers: [['traceparent', traceparent]] }
}

/** Returns its port. It ends with this process. */
export async function startCollector(): Promise<number> {
  const port = await freePort()
  const server = createServer((request, response) => request.resume().on('end', () => response.end()))
  await once(server.listen(port, '127.0.0.1').unref(), 'listening')
  return port
}

async function startBrokers({ root, folder }: Places, collectorPort: number): Promise<Brokers> {
  const start = (environment = {}) => startBrokerOf(root, mkdtempSync(join(folder, 'data-')), environment)
  return {
    [off]: await start(),
    streambus: await start({ STREAMBUS_TRACING_ENDPOINT: `http://127.0.0.1:${collectorPort}` }),
  }
}

function rowOf(id: string, title: string, load: Load): Omit<Row<Brokers>, 'figures'> {
  const measure: Row<Brokers>['measure'] = async (brokers, { subject }) => {
    const broker = brokers[subject]!
    const client = await connect(broker.address)
    await client.admin().createTopic({ name: topic, partitions: 1 })
    return followedBy(load(client.producer(), broker), async () => {
      await client.admin().deleteTopic(topic)
      await client.close()
    })
  }
  return { id, title, subjects: Object.keys(subjects), warmUpRounds: 2, measure }
}

async function measureCpu(producer: Producer, broker: ServerProcess, every: number, seconds: number): Promise<Figures> {
  const spansBefore = await exportedSpans(broker)
  const cpuBefore = broker.cpuSeconds()
  let count = 0
  for (const endMs = performance.now() + 1000 * seconds; performance.now() < endMs; await producer.flush()) {
    for (let left = 10_000; left > 0; left--) producer.write(++count % every === 0 ? sampled : unsampled)
  }
  await pause(lastExportMs)
  return {
    cpuUs: (1e6 * (broker.cpuSeconds() - cpuBefore)) / count,
    spans: (await exportedSpans(broker)) - spansBefore,
  }
}

async function exportedSpans({ address }: ServerProcess): Promise<number> {
  const text = await (await fetch(`http://${address}/metrics`)).text()
  return Number(/^streambus_tracing_spans_exported_total (\d+)/m.exec(text)?.[1] ?? 0)
}

async function measureLatency(producer: Producer, seconds: number): Promise<Figures> {
  const times: number[] = []
  for (const endMs = performance.now() + 1000 * seconds; performance.now() < endMs;) {
    const sentMs = performance.now()
    await producer.send(sampled)
    times.push(performance.now() - sentMs)
  }
  const { p50Ms, p99Ms } = latencyOf(times)
  return { p50Ms, p99Ms }
}
