/**
 * Starts PostgreSQL, a broker, the connectors, the flow and the page's server, and inserts orders until Ctrl-C.
 */
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { prepareToRun } from '../../tools/prepare.mjs'
import { startNeighbours } from './neighbours.mjs'
import { cleanups, ending, startPostgres, startProgram } from './programs.mjs'
import { addSales } from './sales.mjs'

// A fresh clone has to be built first.
prepareToRun()
const { connect, startBroker } = await import('streambus')
const { flow } = await import('streambus/flow')

const createTable = `
  CREATE TABLE orders (id serial PRIMARY KEY, country text NOT NULL, cents integer NOT NULL)`
const insertOrders = `
  INSERT INTO orders (country, cents)
  SELECT (ARRAY['Brazil', 'Germany', 'India', 'Japan', 'Kenya'])[1 + floor(5 * random())], 500 + 9500 * random()
  FROM generate_series(1, 5)`

const faults = ['postgres', 'webhook', 'schema', 'flow', 'backups']
/**
 * The webhook fails first, because it gets no records once the others have begun.
 * @type {(fault: string) => number}
 */
const startSecondOf = (fault) => (fault === 'webhook' ? 0 : 15)
/** The faults that have begun. */
const broken = new Set()

/** @type {(path: string) => string} */
const here = (path) => join(import.meta.dirname, path)

/** @type {(files: Map<string, string | Uint8Array>) => Promise<string>} */
async function serve(files) {
  const server = createServer(({ url }, response) => {
    if (url === '/billing') return response.writeHead(broken.has('webhook') ? 500 : 204).end()
    const type = url === '/' ? 'text/html' : 'text/javascript'
    response.writeHead(files.has(url) ? 200 : 404, { 'content-type': type }).end(files.get(url))
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  cleanups.push(() => server.close().closeAllConnections())
  return `http://127.0.0.1:${server.address().port}`
}

/** @type {() => Promise<never>} */
async function main() {
  const { values } = parseArgs({ options: { 'no-orders': { type: 'boolean' }, break: { type: 'string' } } })
  const wanted = values.break?.split(',') ?? []
  const unknown = wanted.find((fault) => !faults.includes(fault))
  if (unknown !== undefined) throw new Error(`--break is "${unknown}"; use ${faults.join(', ')}`)
  const { signal } = ending
  console.log('Starting PostgreSQL ...')
  const database = await startPostgres()
  await database.sql(createTable)

  console.log('Starting the broker, the connectors and the flow ...')
  const paths = { '/': 'index.html', '/page.js': 'page.js', '/streambus.js': '../../dist/client/browser.min.js' }
  const files = new Map(Object.entries(paths).map(([url, path]) => [url, readFileSync(here(path))]))
  const origin = await serve(files)
  const folder = mkdtempSync(join(tmpdir(), 'streambus-orders-'))
  cleanups.push(() => rmSync(folder, { recursive: true, force: true }))
  const archiveUrl = join(folder, 'backups')
  const broker = await startBroker({ temporary: true, port: 0, shards: 1, allowedOrigins: [origin], archiveUrl })
  cleanups.push(() => broker.close())
  const server = `127.0.0.1:${broker.port}`
  files.set('/settings.js', `export const server = '${server}'`)
  const client = await connect(server)
  cleanups.push(() => client.close())
  for (const name of ['shop.public.orders', 'revenue']) await client.admin().createTopic({ name })

  const command = [here('../../bin/streambus.js'), 'connect', '--server', server, '--config', here('connectors.yaml')]
  const webhook = { WEBHOOK_URL: `${origin}/billing`, WEBHOOK_SECRET: `whsec_${randomBytes(32).toString('base64')}` }
  startProgram('The worker of the connectors', [process.execPath, ...command], {
    env: { DATABASE_URL: database.url, ...webhook },
  })
  const sendRefund = await startNeighbours(connect, server)

  const app = flow(client, 'sales', { idle: '3s' })
  addSales(app)
  app.run({ endOnSignal: false }).catch((error) => broken.has('flow') || ending.abort(error))
  const names = ['sales.total', 'sales.window']
  while ((await client.admin().listTopics({ names })).length < names.length) await delay(50, undefined, { signal })

  console.log(`
The page      ${origin}
The console   http://${server}
Your order    psql ${database.url} -c "INSERT INTO orders VALUES (DEFAULT, 'Iceland', 25000)"

Ctrl-C ends everything and deletes the data.`)
  const breakers = {
    postgres: database.stop,
    flow: () => client.producer().send({ topic: 'shop.public.orders', key: 'typo', value: 'not JSON' }),
    backups: () => {
      renameSync(archiveUrl, `${archiveUrl}.away`)
      writeFileSync(archiveUrl, '')
    },
  }
  for (let seconds = 0; ; seconds++) {
    for (const fault of wanted.filter((one) => startSecondOf(one) === seconds)) {
      broken.add(fault)
      await breakers[fault]?.()
      console.log(`Broken on purpose: ${fault}. Look for it in the console.`)
    }
    if (!values['no-orders'] && !broken.has('postgres')) await database.sql(insertOrders)
    // Like many a service, it drops its errors.
    await sendRefund({ cents: broken.has('schema') ? '12.50' : 1250 }).catch(() => {})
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
