/**
 * A program that uses the entries for flows and schemas, with their types. Its argument is the broker.
 * Runs on: a project that has one of the packages installed.
 */
import { connect, StreamBusError } from 'streambus-client'
import { flow, type FlowBuilder } from 'streambus-client/flow'
import { schemaRegistry } from 'streambus-client/schemas'

const client = await connect(process.argv[2])
const registry = schemaRegistry(client)
const schema = { type: 'record', name: 'Order', fields: [{ name: 'total', type: 'int' }] }
const orders = client.topic('orders', {
  value: await registry.avro<{ total: number }>({ subject: 'orders-value', schema }),
})
await client.admin().createTopic({ name: orders.name })
await orders.producer().sendBatch([2, 3].map((total) => ({ key: 'alice', value: { total } })))

const app = flow(client, 'sales')
app.from(orders).aggregate('sum', 0, (sum, order) => sum + order.total)
await app.run({ untilEnd: true })
console.log(await client.topic('sales.sum').get('alice'))

const remedyOf = (error: unknown): unknown => (error instanceof StreamBusError ? error.remedy : error)
console.log(await registry.json({ schema: { type: 'string' } }).then(() => 'JSON Schema works', remedyOf))
await client.close()

export function onlyCompiled(other: FlowBuilder): void {
  const totals = other.from(orders).join(other.table<number>('rates'), (order, rate) => order.total * rate)
  totals.to(client.topic<number>('totals'))
  totals.to(client.topic('anything'))
  // @ts-expect-error The topic takes orders, not numbers.
  totals.to(orders)
}
