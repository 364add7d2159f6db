/**
 * Starts PostgreSQL, a broker, the connector, the flow and the page's server, and inserts orders until Ctrl-C.
 */
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { prepareToRun } from '../../tools/prepare.mjs'
import { cleanups, ending, startPostgres, startProgram } from './programs.mjs'
import { addSales } from './sales.mjs'

// A fresh clone has to be built first.
prepareToRun()
const { connect, startBroker } = await import('streambus')
const { flow } = await import('streambus/flow')

const createTable = `
  CREATE TABLE orders (id serial PRIMARY KEY, country text NOT NULL, cents integer NOT NULL);
  ALTER TABLE orders REPLICA IDENTITY FULL`
const insertOrders = `
  INSERT INTO orders (country, cents)
  SELECT (ARRAY['Brazil', 'Germany', 'India', 'Japan', 'Kenya'])[1 + floor(5 * random())], 500 + 9500 * random()
  FROM generate_series(1, 5)`

/** @type {(path: string) => string} */
const here = (path) => join(import.meta.dirname, path)

/** @type {(files: Map<string, string | Buffer>) => Promise<string>} */
async function serve(files) {
  const server = createServer(({ url }, response) => {
    const type = url === '/' ? 'text/html' : 'text/javascript'
    response.writeHead(files.has(url) ? 200 : 404, { 'content-type': type }).end(files.get(url))
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  cleanups.push(() => server.close().closeAllConnections())
  return `http://127.0.0.1:${server.address().port}`
}

/** @type {() => Promise<never>} */
async function main() {
  const { values } = parseArgs({ options: { 'no-orders': { type: 'boolean' } } })
  const { signal } = ending
  console.log('Starting PostgreSQL ...')
  const database = await startPostgres()
  await database.sql(createTable)

  console.log('Starting the broker, the connector and the flow ...')
  const paths = { '/': 'index.html', '/page.js': 'page.js', '/streambus.js': '../../dist/client/browser.min.js' }
  const files = new Map(Object.entries(paths).map(([url, path]) => [url, readFileSync(here(path))]))
  const origin = await serve(files)
  const broker = await startBroker({ temporary: true, port: 0, shards: 1, allowedOrigins: [origin] })
  cleanups.push(() => broker.close())
  const server = `127.0.0.1:${broker.port}`
  files.set('/settings.js', `export const server = '${server}'`)
  const client = await connect(server)
  cleanups.push(() => client.close())
  for (const name of ['shop.public.orders', 'revenue']) await client.admin().createTopic({ name })

  const command = [here('../../bin/streambus.js'), 'connect', '--server', server, '--config', here('connectors.yaml')]
  startProgram('The connector', [process.execPath, ...command], { env: { DATABASE_URL: database.url } })

  const app = flow(client, 'sales', { idle: '3s' })
  addSales(app)
  app.run({ endOnSignal: false }).catch((error) => ending.abort(error))
  const names = ['sales.total', 'sales.window']
  while ((await client.admin().listTopics({ names })).length < names.length) await delay(50, undefined, { signal })

  console.log(`
The page      ${origin}
The console   http://${server}
Your order    psql ${database.url} -c "INSERT INTO orders VALUES (DEFAULT, 'Iceland', 25000)"

Ctrl-C ends everything and deletes the data.`)
  for (;;) {
    if (!values['no-orders']) await database.sql(insertOrders)
    await delay(1000, undefined, { signal })
  }
}

for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(name, () => ending.abort(name))
await main().catch((error) => ending.abort(error.signal ?? error))
if (ending.signal.reason instanceof Error) {
  console.error(ending.signal.reason.message)
  process.exitCode = 1
}
for (const cleanup of cleanups.reverse()) await Promise.resolve().then(cleanup).catch(console.error)
