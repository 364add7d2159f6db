/**
 * Writes and reads with the browser's client, in Chromium. No debugger is attached, because it would get a copy of
 * every WebSocket frame.
 * Runs on: main, and a page. Touches: a browser process, a temporary folder, loopback.
 */
import { spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { createReadStream, mkdtempSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { basename, dirname, join } from 'node:path'
import { text } from 'node:stream/consumers'
import type { Client } from '#src/client/index.js'
import { chromiumFlags, chromiumPath } from '../support/chromium.js'
import { followedBy } from '../support/followed-by.js'
import { end, start } from '../support/processes.js'
import type { Order } from '../typical/orders.js'
import type { Transfer } from './interfaces.js'

/** Runs in the page, so it may use nothing but its arguments. */
type Task = (client: Client, topic: string, count: number, some: readonly Order[]) => Promise<void>

/** Passing all records to the page would take longer than writing them, so it repeats these. */
const passedCount = 100
const limitMs = 60_000

export const writeInBrowser = (transfer: Transfer): Promise<number> =>
  inPage(transfer, async (client, topic, count, some) => {
    const producer = client.producer()
    for (let index = 0; index < count; index++) {
      const [key, value] = some[index % some.length]!
      if (!producer.write({ topic, key, value })) await producer.ready()
    }
    await producer.flush()
  })

export const readInBrowser = (transfer: Transfer): Promise<number> =>
  inPage(transfer, async (client, topic, count) => {
    let read = 0
    for await (const batch of client.consumer({ topic, untilEnd: true })) {
      for (const record of batch) if (record.text() !== null) read++
    }
    if (read !== count) throw new Error(`the page read ${read} of ${count} records`)
  })

/** Resolves with the records a second. */
async function inPage({ target, topic, orders, file }: Transfer, task: Task): Promise<number> {
  const page = `<script type="module">
    import { connect } from './browser.js'
    const given = ${JSON.stringify([topic, orders.length, orders.slice(0, passedCount)])}
    const timed = (client, startMs = performance.now()) =>
      (${String(task)})(client, ...given).then(() => performance.now() - startMs)
    fetch('/', { method: 'POST', body: await connect('${target.server.address}').then(timed).catch(String) })
  </script>`
  const { promise: answer, resolve } = Promise.withResolvers<string>()
  const server = createServer((request, response) => {
    if (request.method === 'POST') return void text(request).then(resolve)
    const isScript = request.url!.endsWith('.js')
    response.setHeader('content-type', isScript ? 'text/javascript' : 'text/html')
    if (isScript) createReadStream(join(target.own!.checkout, 'dist/client', basename(request.url!))).pipe(response)
    else response.end(page)
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const profile = `--user-data-dir=${mkdtempSync(join(dirname(file), 'chromium-'))}`
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`
  const browser = start(chromiumPath!, [...chromiumFlags, '--headless', profile, url], {
    stdio: 'ignore',
    detached: true,
  })
  // Debian's command is a script that passes no signal on. The browser stays in its process group.
  browser.once('exit', () => spawnSync('kill', ['-KILL', '--', `-${browser.pid}`]))
  const timer = setTimeout(resolve, limitMs, `the page gave no answer within ${limitMs / 1000} s`)
  const said = await followedBy(answer, () => end(browser))
  clearTimeout(timer)
  server.close()
  server.closeAllConnections()
  if (!(Number(said) > 0)) throw new Error(said)
  return (1000 * orders.length) / Number(said)
}
