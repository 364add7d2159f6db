/**
 * A browser, a broker and a page of its console, for the cases of one file.
 * Runs on: the test process. Touches: a browser process, a broker in this process.
 */
import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { expect } from 'chai'
import type { Browser, BrowserContextOptions, Page } from 'playwright-core'
import { type Broker, type Client, connect, startBroker } from '#src/index.js'
import { launchChromium } from './chromium.js'

export const smallBroker = { port: 0, shards: 1, journalMemoryBytes: 4 << 20, temporary: true } as const

interface Finding {
  readonly id: string
  readonly nodes: readonly { readonly html: string; readonly failureSummary: string }[]
}

export class ConsoleRoom {
  readonly browser: Browser
  readonly broker: Broker
  readonly client: Client
  page!: Page
  /** What the page's console said: nothing, if all is well. */
  complaints: string[] = []

  private constructor(browser: Browser, broker: Broker, client: Client) {
    this.browser = browser
    this.broker = broker
    this.client = client
  }

  static async start(): Promise<ConsoleRoom> {
    const browser = await launchChromium()
    const broker = await startBroker(smallBroker)
    return new ConsoleRoom(browser, broker, await connect({ server: `127.0.0.1:${broker.port}` }))
  }

  async stop(): Promise<void> {
    await this.browser.close()
    await this.client.close()
    await this.broker.close()
  }

  async open(path: string, port = this.broker.port, options: BrowserContextOptions = {}): Promise<void> {
    const context = await this.browser.newContext(options)
    this.page = await context.newPage()
    this.complaints = []
    this.page.on('console', (message) => this.complaints.push(message.text()))
    this.page.on('pageerror', (error) => this.complaints.push(String(error)))
    await this.page.goto(`http://127.0.0.1:${port}${path}`)
  }

  async leave(): Promise<void> {
    await (this.page as Page | undefined)?.context().close()
  }

  see(text: string | RegExp): Promise<void> {
    return this.page.getByText(text).first().waitFor()
  }

  async press(...keys: string[]): Promise<void> {
    // The page forgets a G after 1.2 s, so its clock stands still until the second key.
    const isSequence = keys[0] === 'g'
    if (isSequence) await this.page.evaluate('{ const ms = performance.now(); performance.now = () => ms }; 0')
    for (const key of keys) await this.page.keyboard.press(key)
    if (isSequence) await this.page.evaluate('delete performance.now')
  }

  /** Presses Tab until the element that `expression` describes has the focus. */
  async tabTo(expression: string): Promise<void> {
    for (let count = 0; count < 100; count++) {
      if (await this.page.evaluate(`(() => { const focused = document.activeElement; return ${expression} })()`)) return
      await this.press('Tab')
    }
    throw new Error(`Tab does not reach ${expression}`)
  }

  /** Fails if the page or one of its tables scrolls sideways. */
  async expectToFit(name: string): Promise<void> {
    const tooWide = await this.page.evaluate(`[...document.querySelectorAll('html, .scroll')]
      .filter((element) => element.scrollWidth > element.clientWidth)
      .map((element) => element.ariaLabel ?? 'the page')`)
    expect(tooWide, name).to.deep.equal([])
  }

  /** Fails if axe finds something on the page as it is now. */
  async expectAccessible(name: string): Promise<void> {
    await this.page.evaluate(axeSource())
    const { violations } = (await this.page.evaluate("axe.run({ preload: false, resultTypes: ['violations'] })")) as {
      violations: Finding[]
    }
    const found = violations.flatMap(({ id, nodes }) =>
      nodes.map(({ html, failureSummary }) => `${id}: ${html.slice(0, 200)}: ${failureSummary}`),
    )
    expect(found, name).to.deep.equal([])
  }
}

function axeSource(): string {
  return readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8')
}
