/**
 * `npm run bench:console`: how soon the console shows its first chart and its topics, and what an open page costs an
 * idle broker. Options: `--topics` (100), `--rounds` (3).
 * Runs on: its own process, on Linux. Touches: a broker process, a browser.
 */
import { parseArgs } from 'node:util'
import { launchChromium } from '../../test/browser/chromium.js'
import { cpuSecondsOf, pause } from '../compare/processes.js'
import { Figures } from './figures.js'
import { orderOf, Stage, whenShown } from './stage.js'

const { values } = parseArgs({
  options: { topics: { type: 'string', default: '100' }, rounds: { type: 'string', default: '3' } },
})
const idleS = 5
const pages = [
  { name: 'overview', path: '/', selector: '.panel path.line[d^="M"]' },
  { name: 'topics', path: '/topics', selector: '.topics .body a.name' },
  { name: 'messages', path: '/topics/orders.0', selector: '.messages .body .row' },
]
const figures = new Figures()

async function idlePercent(pid: number): Promise<number> {
  const startS = cpuSecondsOf(pid)
  await pause(idleS * 1000)
  return (100 * (cpuSecondsOf(pid) - startS)) / idleS
}

await Stage.use(async ({ broker, client }) => {
  for (let index = 0; index < Number(values.topics); index++) {
    await client.admin().createTopic({ name: `orders.${index}` })
  }
  const orders = Array.from({ length: 1000 }, (_, order) => ({ topic: 'orders.0', value: orderOf(order) }))
  await client.producer().sendBatch(orders)
  const browser = await launchChromium()
  for (let round = 0; round < Number(values.rounds); round++) {
    figures.add('broker without a console, % of a core', await idlePercent(broker.pid))
    for (const { name, path, selector } of pages) {
      // Each has a context of its own, so nothing comes from the browser's cache.
      const page = await browser.newPage({ viewport: { width: 1440, height: 900 } })
      await page.addInitScript(whenShown(selector))
      await page.goto(`http://${broker.server}${path}`)
      figures.add(`${name} shown, ms`, (await page.evaluate('shown')) as number)
      figures.add(`broker with ${name} open, % of a core`, await idlePercent(broker.pid))
      await page.close()
    }
  }
  await browser.close()
})
figures.print()
