/**
 * `npm run bench -- connect`: the PostgreSQL connector beside Debezium, on a snapshot and then on a backlog of inserts.
 * Each run has a new database and a new broker. A first backlog warms the connector up, and is not counted.
 * Runs on: main. Touches: processes, loopback, a temporary folder.
 */
import type { ChildProcess } from 'node:child_process'
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { type Client, connect } from '#src/client/index.js'
import { freePort } from '#src/tools/bench/free-port.js'
import { largestResidentMiBOf } from '#src/tools/bench/process-cpu.js'
import { defineBenchmark, definePart, type Figures, type Places, placesOnly } from '../runner/benchmark.js'
import { count, type OptionValues } from '../runner/options.js'
import { startBrokerOf } from '../single/streambus.js'
import { Postgres } from '../support/postgres.js'
import { cpuSecondsOf, end, endAll } from '../support/processes.js'
import { until } from '../support/until.js'
import { startDebezium, startOurs } from './subjects.js'

const options = {
  transactions: count(3000, 'in the snapshot, and in each backlog'),
  inserts: count(100, 'in each transaction'),
  heap: { default: '2G', about: "Debezium's largest heap; the default is Kafka Connect's" },
} as const

type Given = OptionValues<typeof options>

const figures = {
  changeRate: { title: 'changes, rows/s', isHigherBetter: true },
  snapshotRate: { title: 'snapshot, from its first record, rows/s', isHigherBetter: true },
  cpuUs: { title: "the connector's CPU for a change, µs" },
  memoryMiB: { title: "the connector's largest resident memory, MiB" },
} as const

const topic = 'shop.public.orders'
const over = { subject: 'debezium' }

export const benchmark = defineBenchmark({
  rounds: 3,
  options,
  plan: (given) => ({
    subjects: { streambus: 'streambus connect', debezium: 'Debezium' },
    parts: [
      definePart<Places>({
        start: placesOnly,
        rows: [
          {
            id: 'postgres',
            title: `rows of six columns, ${given.inserts} in a transaction`,
            subjects: ['streambus', 'debezium'],
            figures,
            aims: [
              { figure: 'changeRate', atLeast: 0.7, over },
              { figure: 'snapshotRate', atLeast: 0.7, over },
              { figure: 'memoryMiB', atMost: 0.25, over },
            ],
            measure: (places, { subject }) => runOnce(places, subject, given),
          },
        ],
      }),
    ],
  }),
})

function insert(postgres: Postgres, { transactions, inserts }: Given): Promise<unknown> {
  return postgres.query(`DO $$ BEGIN FOR t IN 1..${transactions} LOOP
    IF t < ${transactions} THEN SET LOCAL synchronous_commit = off; END IF;
    INSERT INTO orders (customer, total, paid, created, note)
      SELECT 'customer ' || n, t * 1.25, n % 2 = 0, now(), md5(n::text) FROM generate_series(1, ${inserts}) n;
    COMMIT; END LOOP; END $$`)
}

async function runOnce(places: Places, subject: string, given: Given): Promise<Figures> {
  const [data, kafkaPort, postgres] = [join(places.folder, 'data'), await freePort(), await Postgres.create()]
  let client: Client | undefined
  let connector: ChildProcess | undefined
  try {
    const broker = await startBrokerOf(places.root, data, { STREAMBUS_KAFKA_PORT: `${kafkaPort}` })
    client = await connect(broker.address)
    await client.admin().createTopic({ name: topic, partitions: 3 })
    await postgres.query(`CREATE TABLE orders (id bigserial PRIMARY KEY, customer text, total numeric(12, 2),
      paid boolean, created timestamptz, note text)`)
    await insert(postgres, given)
    const stage = { ...places, postgres, server: broker.address, kafkaServer: `127.0.0.1:${kafkaPort}` }
    connector = subject === 'streambus' ? startOurs(stage) : await startDebezium(stage, given.heap)
    return await measure(client, postgres, connector, given)
  } finally {
    if (connector !== undefined) await end(connector, 'SIGKILL')
    await Promise.all([client?.close(), postgres.close()])
    await endAll()
    rmSync(data, { recursive: true, force: true })
  }
}

async function measure(client: Client, postgres: Postgres, connector: ChildProcess, given: Given): Promise<Figures> {
  const [rows, pid] = [given.transactions * given.inserts, connector.pid!]
  let missing = 0
  void client.consumer({ topic }).run({ eachBatch: (batch) => batch.forEach(() => missing--) })
  const rate = async (): Promise<number> => {
    const startedMs = performance.now()
    missing += rows
    for (let before = missing; missing > 0; before = missing)
      await until('more rows are committed', async () => missing < before, 5)
    if (missing < 0) throw new Error(`${-missing} rows came twice`)
    return (1000 * rows) / (performance.now() - startedMs)
  }
  const backlogRate = async (): Promise<number> => {
    const senders = "SELECT pid FROM pg_stat_activity WHERE wait_event ILIKE 'WalSenderWaitForWal'"
    let sender = Number.NaN
    await until(
      'the connector waits for changes',
      async () => (sender = Number((await postgres.query(senders))[0]?.['pid'])) > 0,
    )
    // PostgreSQL's sender is frozen meanwhile, or the inserts would set the pace.
    process.kill(sender, 'SIGSTOP')
    await insert(postgres, given).finally(() => process.kill(sender, 'SIGCONT'))
    return rate()
  }
  await until('the snapshot begins', async () =>
    (await client.admin().describeTopic(topic)).partitions.some(({ highWatermark }) => highWatermark > 0),
  )
  const snapshotRate = await rate()
  await backlogRate()
  const cpuBefore = cpuSecondsOf(pid)
  const changeRate = await backlogRate()
  return {
    changeRate,
    snapshotRate,
    cpuUs: (1e6 * (cpuSecondsOf(pid) - cpuBefore)) / rows,
    memoryMiB: largestResidentMiBOf(pid) ?? Number.NaN,
  }
}
