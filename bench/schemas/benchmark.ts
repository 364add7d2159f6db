/**
 * `npm run bench -- schemas`: the same Avro records of 100 bytes go to topics that check nothing, ids, and values.
 * They are encoded in advance, so that the producer's own work doesn't hide the broker's.
 * Runs on: main. Touches: a broker process.
 */
import { mkdtempSync } from 'node:fs'
import { join } from 'node:path'
import { parseAvro } from '#core/wire/schemas/avro-schema.js'
import { AvroWriter } from '#core/wire/schemas/avro-writer.js'
import { prefixOf } from '#core/wire/schemas/framing.js'
import { type Client, connect } from '#src/client/index.js'
import { RegistryHttp } from '#src/tools/registry/registry-http.js'
import { defineBenchmark, definePart, type Figures, type Row } from '../runner/benchmark.js'
import { startBrokerOf } from '../single/streambus.js'
import { followedBy } from '../support/followed-by.js'
import type { ServerProcess } from '../support/server-process.js'

const topic = 'orders'
const plain = 'streambus-plain'
const subjects = { streambus: 'with a schema', [plain]: 'without' }
const types = {
  id: 'string',
  customer: 'string',
  country: 'string',
  total: 'double',
  count: 'int',
  timeMs: 'long',
  note: ['null', 'string'],
}
const schema = JSON.stringify({
  type: 'record',
  name: 'Order',
  fields: Object.entries(types).map(([name, type]) => ({ name, type })),
})
const order = {
  id: 'i'.repeat(36),
  customer: 'c'.repeat(16),
  country: 'DE',
  total: 99.5,
  count: 3,
  timeMs: 1_700_000_000_000,
  note: 'n'.repeat(21),
}
const avro = new AvroWriter().write(parseAvro(schema).root, order, prefixOf(1))

export const benchmark = defineBenchmark({
  rounds: 5,
  options: { seconds: { default: 1.5, about: 'of each run' } },
  plan({ seconds }) {
    const checking = (id: string, title: string, atLeast: number): Row<ServerProcess> => ({
      ...rowOf(id, title, id, (client) => produce(client, avro, seconds)),
      aims: [{ figure: 'recordsPerSecond', atLeast, over: { subject: plain } }],
    })
    const rows = [
      checking('id', 'producing, with ids checked', 0.85),
      checking('value', 'producing, with Avro values checked', 0.3),
      rowOf('filter', 'a filter on a field: Avro with a schema, JSON without', 'none', (client, subject) =>
        search(client, subject === plain ? Buffer.from(JSON.stringify(order)) : avro),
      ),
    ]
    const part = definePart<ServerProcess>({
      rows,
      async start({ root, folder }) {
        const broker = await startBrokerOf(root, mkdtempSync(join(folder, 'data-')))
        const registry = new RegistryHttp({ url: `http://${broker.address}/v1/registry` })
        await registry.send('POST', `/subjects/${topic}-value/versions`, { schema })
        return broker
      },
    })
    return { subjects, parts: [part] }
  },
})

function rowOf(
  id: string,
  title: string,
  validation: string,
  load: (client: Client, subject: string) => Promise<Figures>,
): Row<ServerProcess> {
  const measure: Row<ServerProcess>['measure'] = async ({ address }, { subject }) => {
    const client = await connect(address)
    await client
      .admin()
      .createTopic({ name: topic, configs: { 'schema.validation': subject === plain ? 'none' : validation } })
    return followedBy(load(client, subject), async () => {
      await client.admin().deleteTopic(topic)
      await client.close()
    })
  }
  const figures = { recordsPerSecond: { title: 'records/s', isHigherBetter: true } } as const
  return { id, title, subjects: Object.keys(subjects), warmUpRounds: 1, figures, measure }
}

async function produce(client: Client, value: Uint8Array, seconds: number): Promise<Figures> {
  const producer = client.producer()
  const startMs = performance.now()
  let count = 0
  while (performance.now() - startMs < 1000 * seconds) {
    for (let left = 10_000; left > 0; left--, count++) if (!producer.write({ topic, value })) await producer.ready()
  }
  await producer.close()
  return { recordsPerSecond: (1000 * count) / (performance.now() - startMs) }
}

async function search(client: Client, value: Uint8Array): Promise<Figures> {
  await produce(client, value, 0.1)
  const { highWatermark } = (await client.admin().describeTopic(topic)).partitions[0]!
  const startMs = performance.now()
  for await (const _ of client
    .consumer({ topic, from: 'earliest', untilEnd: true, filter: 'value.total > 100' })
    .records())
    throw new Error('the filter has matched a record that it should not')
  return { recordsPerSecond: (1000 * highWatermark) / (performance.now() - startMs) }
}
