/**
 * `npm run bench -- flow`: a flow beside Kafka Streams with exactly_once_v2, and beside `transform`, on one broker.
 * Runs on: main. Touches: the broker, a JVM and a Node.js process, which stay warm across the rounds.
 *
 * A run lasts from its first record until its group has committed the whole input. Each side has one processing thread.
 * Kafka Streams keeps its cache, so in `count-to` it writes a key once for each commit. A flow writes every count.
 */
import type { ChildProcess } from 'node:child_process'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'
import { type Client, connect, int64, json } from '#src/client/index.js'
import { freePort } from '#src/tools/bench/free-port.js'
import { defineBenchmark, definePart, type Figures, type Places, type Row } from '../runner/benchmark.js'
import { count } from '../runner/options.js'
import { startBrokerOf } from '../single/streambus.js'
import { cpuSecondsOf, runTool, Said, start } from '../support/processes.js'
import { Random } from '../support/random.js'
import { until } from '../support/until.js'

interface Driver {
  readonly pid: number
  ask(line: string): Promise<string>
}

interface Stage {
  readonly client: Client
  readonly ours: Driver
  readonly theirs: Driver | undefined
}

const names = {
  streambus: 'flow',
  'streambus-transform': 'transform',
  'kafka-streams': 'Kafka Streams, RocksDB',
  'kafka-streams-memory': 'Kafka Streams, in memory',
}
const peers = ['kafka-streams', 'kafka-streams-memory']
const partitions = 4
let runCount = 0

export const benchmark = defineBenchmark({
  rounds: 5,
  options: { records: count(2_000_000, 'of 100 bytes in the input'), keys: count(10_000, 'that the records have') },
  plan({ records, keys }) {
    const row = (id: string, title: string, others: readonly string[], atLeast: number): Row<Stage> => ({
      id,
      title,
      subjects: ['streambus', ...others],
      warmUpRounds: 1,
      figures: {
        rate: { title: 'records/s', isHigherBetter: true },
        cpuUs: { title: 'CPU of the program, µs a record' },
      },
      aims: others.map((subject) => ({ figure: 'rate', atLeast, over: { subject } })),
      measure: (stage, { subject }) => measure(stage, id, subject, records),
    })
    const part = definePart<Stage>({
      rows: [
        row('count', 'count by key', peers, 1),
        row('count-to', 'count by key, into a topic', peers, 1),
        row('copy', 'copy without state', ['streambus-transform'], 0.8),
      ],
      async start(places, subjects) {
        const port = await freePort()
        const { address } = await startBrokerOf(places.root, join(places.folder, 'streambus'), {
          STREAMBUS_KAFKA_PORT: `${port}`,
        })
        const client = await connect(address)
        await fill(client, records, keys)
        const program = fileURLToPath(new URL('./keyed-count.js', import.meta.url))
        const ours = driverOf(start(process.execPath, [program, address], { stdio: 'pipe' }))
        return {
          client,
          ours,
          theirs: subjects.some((one) => peers.includes(one)) ? await startJava(places, port) : undefined,
        }
      },
      stop: ({ client }) => client.close(),
    })
    return { subjects: names, parts: [part] }
  },
})

async function fill(client: Client, records: number, keys: number): Promise<void> {
  await client.admin().createTopic({ name: 'input', partitions })
  const [producer, random, value] = [client.producer(), new Random(1), new Uint8Array(100)]
  for (let index = 0; index < records; index++) {
    if (!producer.write({ topic: 'input', key: `key-${random.below(keys)}`, value })) await producer.ready()
  }
  await producer.close()
}

async function startJava({ root, folder }: Places, port: number): Promise<Driver> {
  const jars = join(folder, 'jars')
  const copy = ['dependency:copy-dependencies', `-DoutputDirectory=${jars}`, `-DmarkersDirectory=${jars}`]
  await runTool('mvn', ['-q', '-B', '-f', join(root, 'examples/kafka/streams/pom.xml'), ...copy], {
    timeoutMs: 600_000,
  })
  const args = [
    '-cp',
    `${jars}/*`,
    join(root, 'bench/flow/KeyedCount.java'),
    `127.0.0.1:${port}`,
    join(folder, 'state'),
  ]
  return driverOf(start('java', ['-Dorg.slf4j.simpleLogger.defaultLogLevel=warn', ...args], { stdio: 'pipe' }))
}

function driverOf(child: ChildProcess): Driver {
  const said = new Said(child)
  const lines = createInterface(child.stdout!)[Symbol.asyncIterator]()
  // The end of its output reports a program that has died.
  child.stdin!.on('error', () => {})
  return {
    pid: child.pid!,
    async ask(line) {
      child.stdin!.write(`${line}\n`)
      const answer = await lines.next()
      if (answer.done) throw new Error(`the program has ended: ${said.text}`)
      return answer.value
    },
  }
}

async function measure(
  { client, ours, theirs }: Stage,
  row: string,
  subject: string,
  records: number,
): Promise<Figures> {
  const [admin, name, driver] = [client.admin(), `run-${runCount++}`, peers.includes(subject) ? theirs! : ours]
  await admin.createTopic({ name: `${name}-out`, partitions })
  await runTool('sync', [])
  const startMs = Number(await driver.ask(`${name} ${row} ${subject}`))
  const cpuBefore = cpuSecondsOf(driver.pid)
  await until('the input is committed', async () => {
    const group = await admin.describeGroup(name)
    return group.partitions.reduce((sum, one) => sum + Math.max(0, one.committedOffset), 0) === records
  })
  const rate = (records * 1000) / (Date.now() - startMs)
  const cpuUs = ((cpuSecondsOf(driver.pid) - cpuBefore) * 1e6) / records
  await driver.ask('end')
  const topics = (await admin.listTopics()).map((topic) => topic.name).filter((topic) => topic.startsWith(name))
  if (row !== 'copy') await checkState(client, topics.find((topic) => !topic.endsWith('-out'))!, records)
  for (const topic of topics) await admin.deleteTopic(topic)
  return { rate, cpuUs }
}

async function checkState(client: Client, topic: string, records: number): Promise<void> {
  const codec = topic.endsWith('-changelog') ? int64 : json<number>()
  const counts = new Map<string | null, number>()
  for await (const batch of client.consumer({ topic, untilEnd: true })) {
    for (const record of batch) counts.set(record.keyText(), codec.decode(record.value))
  }
  const total = [...counts.values()].reduce((sum, one) => sum + one, 0)
  if (total !== records) throw new Error(`the counts in ${topic} add up to ${total}, not ${records}`)
}
