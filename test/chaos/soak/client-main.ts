/**
 * The soak's programs that use our JavaScript client, at its default settings. load.ts describes their lines.
 * Runs on: a process for each role, on the clients' host. Its arguments are the role and a topic.
 */
import { readFileSync } from 'node:fs'
import { createInterface } from 'node:readline'
import { flow } from '#src/client/flow/index.js'
import { type Client, connect, streamClient } from '#src/client/index.js'
import { schemaRegistry } from '#src/client/schemas/index.js'

interface Stored {
  readonly partition: number
  readonly offset: number
}

const [role, topic] = process.argv.slice(2) as [keyof typeof roles, string]
const options = {
  servers: process.env['STREAMBUS_SERVER']!.split(','),
  token: process.env['STREAMBUS_TOKEN']!,
  tls: { ca: readFileSync(process.env['STREAMBUS_TLS_CA']!, 'utf8') },
}
const schema = { type: 'record', name: 'Order', fields: [{ name: 'text', type: 'string' }] }
const customerCount = 50

const say = (...words: (string | number)[]): void => void process.stdout.write(`${words.join(' ')}\n`)

function placeOf(jobId: string): Stored {
  const [partition, offset] = jobId.split(':').map(Number)
  return { partition: partition!, offset: offset! }
}

async function send(store: (key: string, value: string, line: number) => Promise<Stored>): Promise<void> {
  let count = 0
  for await (const text of createInterface({ input: process.stdin })) {
    const line = count++
    const [key, value] = text.split(' ')
    store(key!, value!, line).then(
      ({ partition, offset }) => say('stored', line, partition, offset),
      (error: Error) => say('failed', line, error.name, error.message),
    )
  }
}

function produce(client: Client): Promise<void> {
  const producer = client.producer()
  return send((key, value) => producer.send({ topic, key, value }))
}

/** A value in JSON has its text in a field. */
function consume(client: Client, name: string): Promise<void> {
  return client.consumer({ topic: name, group: name }).run({
    eachRecord: (record) => say('end', name, record.partition, record.offset, 1, /\d+~[\d~]*/.exec(record.text()!)![0]),
  })
}

async function ordersOf(client: Client) {
  const value = await schemaRegistry(client).avro<{ text: string }>({ subject: 'shop.orders-value', schema })
  return client.topic('shop.orders', { value })
}

const roles = {
  produce,
  consume: (client: Client) => consume(client, topic),
  probe: (client: Client) => Promise.all([produce(client), consume(client, topic)]),
  async streams(client: Client) {
    await client.close()
    const stream = streamClient(options).stream<string>('probe', { topic })
    await stream.create()
    void send((_, value, line) => stream.append(value).then(() => ({ partition: 0, offset: line })))
    for await (const value of stream.read()) say('end', topic, 0, Number.parseInt(value, 10), 1, value)
  },
  async order(client: Client) {
    const producer = (await ordersOf(client)).producer()
    await Promise.all([send((key, text) => producer.send({ key, value: { text } })), consume(client, topic)])
  },
  async flow(client: Client) {
    const app = flow(client, 'shop.flow')
    app
      .from(await ordersOf(client))
      .keyBy('customer', ({ text }) => Number.parseInt(text, 10) % customerCount)
      .aggregate('orders', { count: 0, text: '' }, ({ count }, { text }) => ({ count: count + 1, text }))
      .to(topic)
    await app.run()
  },
  add(client: Client) {
    const queue = client.queue<string>(topic)
    // Every tenth job is delayed.
    const delayOf = (line: number) => (line % 10 === 0 ? { delay: 500 } : {})
    return send((key, value, line) => queue.add(value, { key, ...delayOf(line) }).then(({ id }) => placeOf(id)))
  },
  work: (client: Client) =>
    client.queue<string>(topic).work({ concurrency: 4 }, ({ id, value }, { attempt }) => {
      const { partition, offset } = placeOf(id)
      say('end', topic, partition, offset, attempt, value)
    }),
}

await roles[role](await connect(options))
