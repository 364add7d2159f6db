/**
 * The flow that kills.test.ts kills. Its arguments are the servers, and perhaps an instance id.
 * Runs on: a process of its own.
 */
import { flow } from '#src/client/flow/index.js'
import { connect } from '#src/client/index.js'

const [servers, instanceId] = process.argv.slice(2)
process.stdin
  .on('end', () => process.exit(3))
  .resume()
  .unref()
const client = await connect({ servers: servers!.split(','), waitForBroker: true })
const app = flow(client, 'bank', { idle: false, deadLetters: 'dead' })
const payments = app.from<{ account: string; amount: number }>('payments')
const amounts = payments.keyBy('account', ({ account }) => account).map(({ amount }) => amount)
amounts
  .aggregate('sum', { count: 0, sum: 0 }, ({ count, sum }, amount) => ({ count: count + 1, sum: sum + amount }))
  .to('sums')
amounts
  .window({ size: 1000, grace: 0 })
  .aggregate('window', 0, (sum, amount) => sum + amount)
  .to('windows')
payments
  .joinStream('pair', app.from('receipts'), { within: 0, grace: 0 }, () => 1)
  .delay('wait', 200)
  .to('pairs')
await app.run({ instanceId, sessionTimeoutMs: 3000 })
await client.close()
