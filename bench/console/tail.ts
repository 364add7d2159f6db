/**
 * `npm run bench -- tail`: sends 20,000 records a second into the console's page of messages, and measures the tab's
 * memory and its long tasks.
 * Runs on: main, on Linux. Touches: a broker process, a browser.
 */
import { readFileSync } from 'node:fs'
import type { Browser, Page } from 'playwright-core'
import type { Producer } from '#src/client/index.js'
import { pause } from '../support/processes.js'
import { defineBenchmark, type Figures } from '../runner/benchmark.js'
import { orderOf, planOf, type Stage } from './stage.js'

const recordsPerS = 20_000
const lookCount = 10

const figures = {
  peakMiB: { title: 'the tab before a collection, highest, MiB' },
  firstMiB: { title: 'the tab after the first collection, MiB' },
  lastMiB: { title: 'the tab after the last collection, MiB' },
  heapMiB: { title: 'its heap then, MiB' },
  nodes: { title: 'its DOM nodes then' },
  longTasks: { title: 'tasks over 50 ms' },
  longestTaskMs: { title: 'the longest of them, ms' },
}

export const benchmark = defineBenchmark({
  rounds: 1,
  options: { seconds: { default: 600, about: 'of each run, during which garbage is collected ten times' } },
  plan: ({ seconds }) =>
    planOf(
      () => Promise.resolve(),
      [
        {
          id: 'tail',
          title: `20,000 records/s for ${seconds} s`,
          figures,
          measure: (stage) => stage.withPage((page) => follow(stage, page, seconds)),
        },
      ],
    ),
})

/** Browsers report the tasks that take more than 50 ms. */
const watchLongTasks = `
  globalThis.longTasksMs = []
  new PerformanceObserver((list) => longTasksMs.push(...list.getEntries().map((task) => task.duration)))
    .observe({ type: 'longtask' })`

function startWriting(producer: Producer): NodeJS.Timeout {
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

async function look(browser: Browser, page: Page) {
  const longTasksMs = await page.evaluate<number[]>('longTasksMs.splice(0)')
  const beforeBytes = await tabBytes(browser)
  const session = await page.context().newCDPSession(page)
  await session.send('HeapProfiler.collectGarbage')
  const { usedSize } = await session.send('Runtime.getHeapUsage')
  const { nodes } = await session.send('Memory.getDOMCounters')
  await session.detach()
  const afterBytes = await tabBytes(browser)
  // The collection that we forced is not the page's work.
  await page.evaluate('longTasksMs.length = 0')
  return { longTasksMs, beforeBytes, afterBytes, usedSize, nodes }
}

async function follow(stage: Stage, page: Page, seconds: number): Promise<Figures> {
  const { broker, client } = stage
  await client.admin().createTopic({ name: 'orders', partitions: 6 })
  await page.goto(`http://${broker.address}/topics/orders`)
  await page.getByText('No records yet').waitFor()
  await page.evaluate(watchLongTasks)
  const producer = client.producer()
  const writing = startWriting(producer)
  const startMs = performance.now()
  const looks: Awaited<ReturnType<typeof look>>[] = []
  try {
    while (looks.length < lookCount) {
      await pause(startMs + (seconds * 1000 * (looks.length + 1)) / lookCount - performance.now())
      looks.push(await look(await stage.browser(), page))
    }
  } finally {
    clearInterval(writing)
  }
  await producer.close()
  await client.admin().deleteTopic('orders')
  const [first, last, tasksMs] = [looks[0]!, looks.at(-1)!, looks.flatMap(({ longTasksMs }) => longTasksMs)]
  return {
    peakMiB: Math.max(...looks.map(({ beforeBytes }) => beforeBytes)) / 2 ** 20,
    firstMiB: first.afterBytes / 2 ** 20,
    lastMiB: last.afterBytes / 2 ** 20,
    heapMiB: last.usedSize / 2 ** 20,
    nodes: last.nodes,
    longTasks: tasksMs.length,
    longestTaskMs: Math.max(0, ...tasksMs),
  }
}
