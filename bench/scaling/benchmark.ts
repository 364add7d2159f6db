/**
 * `npm run bench -- scaling`: the time and memory that ten times the records, partitions or connections cost.
 * Runs on: main. Touches: a new broker for each size.
 */
import { mkdtempSync } from 'node:fs'
import { join } from 'node:path'
import type { Client } from '#src/client/index.js'
import { defineBenchmark, definePart, type Figures, type Places, placesOnly, type Row } from '../runner/benchmark.js'
import { againstOption, checkoutOf, connectOf } from '../runner/checkouts.js'
import { count } from '../runner/options.js'
import { startBrokerOf } from '../single/streambus.js'
import { followedBy } from '../support/followed-by.js'
import { forgetLargest } from '../support/processes.js'

/** `open` connects to the broker. Its connections stay open until the memory has been read. */
type Job = (open: () => Promise<Client>, size: number) => Promise<void>

const factor = 10
const topic = 'scaling'
const value = new Uint8Array(100)
const recordsAtOnce = 10_000
const connectionsAtOnce = 50

export const benchmark = defineBenchmark({
  rounds: 3,
  options: {
    records: count(100_000, 'in the smaller run'),
    partitions: count(300, 'the same'),
    connections: count(100, 'the same'),
    against: againstOption,
  },
  plan({ records, partitions, connections }) {
    const rows = [
      rowOf('records', records, (open, size) => write(open, 1, size)),
      rowOf('partitions', partitions, (open, size) => write(open, size, size)),
      rowOf('connections', connections, writeOverEach),
    ]
    return { subjects: { streambus: 'StreamBus' }, parts: [definePart({ start: placesOnly, rows })] }
  },
})

function rowOf(id: string, size: number, job: Job): Row<Places> {
  const [few, many] = [size, size * factor].map((one) => one.toLocaleString('en-US'))
  return {
    id,
    title: `${few} and ${many} ${id}`,
    subjects: ['streambus'],
    figures: {
      fewSeconds: { title: `time for ${few}, s` },
      manySeconds: { title: `time for ${many}, s` },
      fewMiB: { title: `memory added by ${few}, MiB` },
      manyMiB: { title: `memory added by ${many}, MiB` },
    },
    aims: [
      { figure: 'manySeconds', atMost: factor, over: { figure: 'fewSeconds' } },
      { figure: 'manyMiB', atMost: factor, over: { figure: 'fewMiB' } },
    ],
    async measure(own, { subject }): Promise<Figures> {
      const places = { ...own, root: checkoutOf(subject) }
      const [fewSeconds, fewMiB] = await costOf(places, job, size)
      const [manySeconds, manyMiB] = await costOf(places, job, size * factor)
      return { fewSeconds, manySeconds, fewMiB, manyMiB }
    },
  }
}

async function costOf({ root, folder }: Places, job: Job, size: number): Promise<[seconds: number, addedMiB: number]> {
  const broker = await startBrokerOf(root, mkdtempSync(join(folder, 'data-')))
  const connect = await connectOf(root)
  const clients: Client[] = []
  const open = async (): Promise<Client> => {
    const client = await connect(broker.address)
    clients.push(client)
    return client
  }
  const measure = async (): Promise<[number, number]> => {
    // What the very first record costs would make the smaller run look dear, and the ratio good.
    await write(open, 1, 1, 'first')
    forgetLargest(broker.pid)
    const [startMs, beforeMiB] = [performance.now(), broker.residentMiB()]
    await job(open, size)
    return [(performance.now() - startMs) / 1000, broker.largestResidentMiB() - beforeMiB]
  }
  return followedBy(measure(), async () => {
    await Promise.allSettled(clients.map((client) => client.close()))
    await broker.stop('SIGKILL')
  })
}

/** Creates a topic, and writes to its partitions in turn. */
async function write(open: () => Promise<Client>, partitions: number, records: number, name = topic): Promise<void> {
  const client = await open()
  await client.admin().createTopic({ name, partitions })
  const producer = client.producer()
  for (let sent = 0; sent < records;) {
    const length = Math.min(recordsAtOnce, records - sent)
    await producer.sendBatch(Array.from({ length }, () => ({ topic: name, partition: sent++ % partitions, value })))
  }
}

async function writeOverEach(open: () => Promise<Client>, connections: number): Promise<void> {
  await write(open, 1, 0)
  for (let left = connections; left > 0; left -= connectionsAtOnce) {
    const length = Math.min(connectionsAtOnce, left)
    await Promise.all(Array.from({ length }, async () => (await open()).producer().send({ topic, value })))
  }
}
