/**
 * `npm run bench:tail`: 20,000 records a second into the console's page of messages, for ten minutes or `--seconds`.
 * Prints the tab's memory and its long tasks ten times on the way.
 * Runs on: its own process, on Linux. Touches: a broker process, a browser.
 */
import { readFileSync } from 'node:fs'
import { parseArgs } from 'node:util'
import type { Browser, Page } from 'playwright-core'
import type { Client } from '#src/index.js'
import { launchChromium } from '../../test/browser/chromium.js'
import { pause } from '../compare/processes.js'
import { orderOf, Stage } from './stage.js'

const recordsPerS = 20_000
const reportCount = 10
const { values } = parseArgs({ options: { seconds: { type: 'string', default: '600' } } })

/** Browsers report the tasks that take more than 50 ms. */
const watchLongTasks = `
  globalThis.longTasksMs = []
  new PerformanceObserver((list) => longTasksMs.push(...list.getEntries().map((task) => task.duration)))
    .observe({ type: 'longtask' })`

function startWriting(client: Client): NodeJS.Timeout {
  const producer = client.producer()
  const startMs = performance.now()
  let count = 0
  return setInterval(() => {
    const dueCount = ((performance.now() - startMs) * recordsPerS) / 1000
    for (; count < dueCount; count++) producer.write({ topic: 'orders', key: `o-${count}`, value: orderOf(count) })
  }, 10)
}

/** The private memory of the busiest renderer, which is the tab's. */
async function tabBytes(browser: Browser): Promise<number> {
  const session = await browser.newBrowserCDPSession()
  const { processInfo } = await session.send('SystemInfo.getProcessInfo')
  await session.detach()
  const [tab] = processInfo.filter(({ type }) => type === 'renderer').sort((one, other) => other.cpuTime - one.cpuTime)
  return 1024 * Number(/RssAnon:\s*(\d+)/.exec(readFileSync(`/proc/${tab!.id}/status`, 'utf8'))![1])
}

const mebibytes = (bytes: number) => `${(bytes / 2 ** 20).toFixed(1)} MiB`

async function report(browser: Browser, page: Page): Promise<string> {
  const longTasksMs = (await page.evaluate('longTasksMs.splice(0)')) as number[]
  const status = await page.evaluate("document.querySelector('.progress').innerText.split('\\n')[0]")
  const beforeBytes = await tabBytes(browser)
  const session = await page.context().newCDPSession(page)
  await session.send('HeapProfiler.collectGarbage')
  const { usedSize } = await session.send('Runtime.getHeapUsage')
  const { nodes } = await session.send('Memory.getDOMCounters')
  await session.detach()
  const afterBytes = await tabBytes(browser)
  // The collection that we forced is not the page's work.
  await page.evaluate('longTasksMs.length = 0')
  return [
    `tab ${mebibytes(beforeBytes)}`,
    `after a collection: tab ${mebibytes(afterBytes)}, heap ${mebibytes(usedSize)}, ${nodes} nodes`,
    longTasksMs.length === 0
      ? 'no long task'
      : `${longTasksMs.length} long tasks, up to ${Math.max(...longTasksMs)} ms`,
    `"${status}"`,
  ].join('; ')
}

await Stage.use(async ({ broker, client }) => {
  await client.admin().createTopic({ name: 'orders', partitions: 6 })
  const browser = await launchChromium()
  const page = await browser.newPage({ viewport: { width: 1440, height: 900 } })
  await page.goto(`http://${broker.server}/topics/orders`)
  await page.getByText('No records yet').waitFor()
  await page.evaluate(watchLongTasks)
  const writing = startWriting(client)
  const startMs = performance.now()
  try {
    for (let count = 1; count <= reportCount; count++) {
      const seconds = (Number(values.seconds) * count) / reportCount
      await pause(startMs + seconds * 1000 - performance.now())
      console.log(`${seconds} s: ${await report(browser, page)}`)
    }
  } finally {
    clearInterval(writing)
    await browser.close()
  }
})
