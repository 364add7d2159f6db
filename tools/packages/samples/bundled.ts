/**
 * A program for bundlers. It uses the parts of the client that load late, and has no top-level await.
 * Runs on: Node.js and browsers, from a bundle.
 */
import { type Client, connect, StreamBusError } from 'streambus-client'
import { schemaRegistry } from 'streambus-client/schemas'

export async function run(server: string, name: string, more?: (client: Client) => Promise<unknown>): Promise<string> {
  const client = await connect(server)
  const registry = schemaRegistry(client)
  const schema = { type: 'record', name: 'Order', fields: [{ name: 'total', type: 'int' }] }
  const orders = client.topic(name, { value: await registry.avro<{ total: number }>({ subject: name, schema }) })
  await client.admin().createTopic({ name })
  await orders.producer({ compression: 'gzip' }).send({ key: 'alice', value: { total: 2 } })
  const seen: unknown[] = []
  await orders.consumer({ group: name, untilEnd: true }).run({ eachRecord: ({ value }) => void seen.push(value.total) })

  const queue = client.queue<string>(`${name}.jobs`)
  await queue.add('job')
  const stop = new AbortController()
  await queue.work({ signal: stop.signal }, (job) => {
    seen.push(job.value)
    stop.abort()
  })

  const missing = await registry.avro({ subject: 'missing', schema: { type: 'no type' } }).catch((error) => error)
  seen.push(missing instanceof StreamBusError, await more?.(client))
  await client.close()
  return seen.join(' ').trim()
}
