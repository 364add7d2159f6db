/**
 * The programs that docs/using/browser.md prints, and examples/browser, work in Chromium as a bundler builds them,
 * without any configuration of the broker.
 * Runs on: the test process, a browser, a broker in the process.
 */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect } from 'chai'
import { build } from 'esbuild'
import type { Browser, Page } from 'playwright-core'
import { type Broker, connect, startBroker } from '#src/index.js'
import { freePort } from '#src/tools/bench/free-port.js'
import { blocksOf } from '../docs/page-blocks.js'
import { chromiumPath, launchChromium, TestSite } from './chromium.js'

/** What Vite 6 builds for: it refuses top-level await. */
const target = ['es2020', 'edge88', 'firefox78', 'chrome87', 'safari14']
/** As `npm create vite -- --template vanilla` makes it. */
const vitePage = '<!doctype html><link rel="icon" href="data:,"><div id="app"></div>'

describe('pages of users', () => {
  const [reading, writing] = blocksOf('docs/using/browser.md', readFileSync('docs/using/browser.md', 'utf8'))
    .filter(({ language }) => language === 'js')
    .map(({ text }) => text)
  let browser: Browser
  let site: TestSite
  let broker: Broker

  before(async function () {
    if (chromiumPath === undefined) return this.skip()
    site = await TestSite.start()
    broker = await startBroker({ port: 0, shards: 1, journalMemoryBytes: 4 << 20, temporary: true })
    browser = await launchChromium()
    const client = await connect({ server: `127.0.0.1:${broker.port}` })
    await client.admin().createTopic({ name: 'my-topic' })
    await client.close()
  })

  after(async () => {
    await browser?.close()
    await broker?.close()
    await site?.stop()
  })

  async function show(html: string, program: string, port = broker.port): Promise<Page> {
    const { outputFiles } = await build({
      stdin: { contents: program, resolveDir: '.' },
      bundle: true,
      write: false,
      format: 'esm',
      target,
      // esbuild doubts Safari 14 here; Vite does not.
      supported: { destructuring: true },
      alias: { 'streambus-client': './dist/client/browser.js' },
    })
    // The only change: tests use a free port.
    const script = outputFiles[0]!.text.replaceAll('127.0.0.1:9400', `127.0.0.1:${port}`)
    site.html = `${html}<script type="module">${script.replaceAll('</script', '<\\/script')}</script>`
    const page = await browser.newPage()
    await page.goto(site.origin)
    return page
  }

  it('send and read, as docs/using/browser.md prints them', async () => {
    const writer = await show(vitePage, writing!)
    await writer.waitForFunction("document.querySelector('button').onclick !== null")
    await writer.click('button')
    await writer.getByText('Stored in partition 0 at offset 0').waitFor()
    const reader = await show(vitePage, reading!)
    await reader.getByText('0 clicked').waitFor()
    await writer.click('button')
    await reader.getByText('1 clicked').waitFor()
  })

  it('show why they wait when they are opened before their broker, and then go on', async () => {
    const dataFolder = mkdtempSync(join(tmpdir(), 'streambus-pages-'))
    const port = await freePort()
    const start = () => startBroker({ dataFolder, port, shards: 1, journalMemoryBytes: 4 << 20 })
    let late = await start()
    try {
      const client = await connect(`127.0.0.1:${port}`)
      await client.admin().createTopic({ name: 'my-topic' })
      await client.producer().send({ topic: 'my-topic', value: 'late' })
      await client.close()
      await late.close()
      const page = await show(vitePage, reading!, port)
      await page.getByText(/no broker answers at 127\.0\.0\.1:\d+; browsers do not say why\. Check that/).waitFor()
      late = await start()
      await page.getByText('0 late').waitFor()
      expect(await page.getByText('no broker answers').count()).to.equal(0)
    } finally {
      await late.close()
      rmSync(dataFolder, { recursive: true, force: true })
    }
  })

  it('share a guest book, as examples/browser does', async () => {
    const read = (name: string) => readFileSync(`examples/browser/${name}`, 'utf8')
    const html = read('index.html').replace('<script type="module" src="/main.js"></script>', '')
    expect(html).not.to.contain('<script')
    const first = await show(html, read('main.js'))
    await first.waitForFunction("document.querySelector('form').onsubmit !== null")
    const second = await show(html, read('main.js'))
    await first.fill('input', '<b>Hello</b>')
    await first.click('button')
    for (const page of [first, second]) await page.getByText('<b>Hello</b>').waitFor()
  })
})
