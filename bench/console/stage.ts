/**
 * What the measurements of the console and of filters share: a broker in a process of its own, and records for it.
 * Runs on: the measuring process. Touches: a child process, a browser.
 */
import type { Browser, Page } from 'playwright-core'
import { type Client, connect } from '#src/client/index.js'
import type { ServerProcess } from '../support/server-process.js'
import { startBrokerOf } from '../single/streambus.js'
import { definePart, type Plan, type Row } from '../runner/benchmark.js'
import { followedBy } from '../support/followed-by.js'

export class Stage {
  broker: ServerProcess
  client: Client
  private launched: Browser | undefined

  constructor(broker: ServerProcess, client: Client) {
    this.broker = broker
    this.client = client
  }

  async browser(): Promise<Browser> {
    // Playwright takes a while to load, and most rows need no browser.
    this.launched ??= await (await import('../support/chromium.js')).launchChromium()
    return this.launched
  }

  /** Each page has a context of its own, so nothing comes from the browser's cache. */
  async withPage<Result>(use: (page: Page) => Promise<Result>): Promise<Result> {
    const page = await (await this.browser()).newPage({ viewport: { width: 1440, height: 900 } })
    return followedBy(use(page), () => page.close())
  }

  async restart(): Promise<void> {
    await this.client.close()
    await this.broker.stop()
    this.broker = await this.broker.startAgain()
    this.client = await connect(this.broker.address)
  }

  async closeBrowser(): Promise<void> {
    await this.launched?.close()
    this.launched = undefined
  }
}

/** Measures the rows on one new broker that has the default settings and the topics of `fill`. */
export function planOf(
  fill: (client: Client) => Promise<unknown>,
  rows: readonly Omit<Row<Stage>, 'subjects'>[],
): Plan {
  const part = definePart<Stage>({
    rows: rows.map((row) => ({ ...row, subjects: ['streambus'] })),
    async start({ root, folder }) {
      const broker = await startBrokerOf(root, folder)
      const stage = new Stage(broker, await connect(broker.address))
      await fill(stage.client)
      return stage
    },
    stop: (stage) => Promise.all([stage.closeBrowser(), stage.client.close()]),
  })
  return { subjects: { streambus: 'StreamBus' }, parts: [part] }
}

const countries = ['DE', 'FR', 'IT', 'ES', 'PL']

/** 100 bytes of JSON. */
export function orderOf(order: number, note = 'none'): string {
  const country = countries[order % countries.length]
  const fields = `"order":${order},"customer":"c-${order % 9973}","country":"${country}","total":${(order % 4000) / 8}`
  return `${`{${fields},"note":"${note}`.padEnd(98, '.')}"}`
}

/** A script for a page. Its promise `shown` resolves with the time of the first frame that has such an element. */
export function whenShown(selector: string, text = ''): string {
  return `void (globalThis.shown = new Promise(function look(resolve) {
    const element = document.querySelector(${JSON.stringify(selector)})
    if (element?.textContent.includes(${JSON.stringify(text)})) setTimeout(() => resolve(performance.now()))
    else requestAnimationFrame(() => look(resolve))
  }))`
}
