/**
 * `npm run bench -- console`: how soon the console's pages show, and what an open page costs an idle broker.
 * Runs on: main, on Linux. Touches: a broker process, a browser.
 */
import type { Client } from '#src/client/index.js'
import { pause } from '../support/processes.js'
import { defineBenchmark } from '../runner/benchmark.js'
import { count } from '../runner/options.js'
import { orderOf, planOf, type Stage, whenShown } from './stage.js'

const idleSeconds = 5
const pages = [
  { id: 'overview', path: '/', selector: '.panel path.line[d^="M"]' },
  { id: 'topics', path: '/topics', selector: '.topics .body a.name' },
  { id: 'messages', path: '/topics/orders.0', selector: '.messages .body .row' },
]
const figures = { shownMs: { title: 'shown after, ms' }, idlePercent: { title: 'the broker, % of a core' } }

export const benchmark = defineBenchmark({
  rounds: 3,
  options: { topics: count(100, 'on the broker') },
  plan: ({ topics }) =>
    planOf(
      (client) => fill(client, topics),
      [
        { id: 'closed', title: 'no page is open', figures, measure: measureIdle },
        ...pages.map(({ id, path, selector }) => ({
          id,
          title: `the page of ${id}`,
          figures,
          measure: (stage: Stage) =>
            stage.withPage(async (page) => {
              await page.addInitScript(whenShown(selector))
              await page.goto(`http://${stage.broker.address}${path}`)
              return { shownMs: await page.evaluate<number>('shown'), ...(await measureIdle(stage)) }
            }),
        })),
      ],
    ),
})

async function fill(client: Client, topics: number): Promise<void> {
  for (let index = 0; index < topics; index++) await client.admin().createTopic({ name: `orders.${index}` })
  const orders = Array.from({ length: 1000 }, (_, order) => ({ topic: 'orders.0', value: orderOf(order) }))
  await client.producer().sendBatch(orders)
}

async function measureIdle({ broker }: Stage): Promise<{ idlePercent: number }> {
  const before = broker.cpuSeconds()
  await pause(idleSeconds * 1000)
  return { idlePercent: (100 * (broker.cpuSeconds() - before)) / idleSeconds }
}
