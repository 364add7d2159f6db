/**
 * The examples for streams, as they are in examples/. STREAMBUS_SCREENSHOTS names a folder for pictures of them.
 * Runs on: the test process, a browser, the examples' servers, broker processes, curl.
 */
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { expect } from 'chai'
import type { BrowserContext, Page } from 'playwright-core'
import { freePort } from '#src/tools/bench/free-port.js'
import { startBroker } from '#src/index.js'
import { type LocalBroker, startBrokerProcess } from '../support/broker-processes.js'
import { until } from '../support/cluster-fixture.js'
import { signers, smallBroker, writeSigners } from '../support/stream-client-tools.js'
import { chromiumPath, launchChromium } from './chromium.js'
import { startExample } from './example-app.js'

describe('the examples for streams', () => {
  const cleanUps: (() => unknown)[] = []
  let folder: string
  let context: BrowserContext
  let broker: LocalBroker

  before(async function () {
    if (chromiumPath === undefined) return this.skip()
    folder = mkdtempSync(`${tmpdir()}/streambus-examples-`)
    const browser = await launchChromium()
    cleanUps.push(
      () => rmSync(folder, { recursive: true }),
      () => browser.close(),
      () => broker.kill(),
    )
    context = await browser.newContext({ viewport: { width: 860, height: 560 } })
    broker = await startBrokerProcess({ ...smallBroker, dataFolder: `${folder}/data` })
  })
  after(async () => {
    for (const cleanUp of cleanUps.reverse()) await cleanUp()
  })

  async function open(url: string): Promise<Page> {
    const page = await context.newPage()
    await page.goto(url)
    return page
  }

  async function say(page: Page, text: string): Promise<void> {
    await page.fill('input', text)
    await page.getByRole('button', { name: 'Send' }).press('Enter')
  }

  async function picture(page: Page, name: string): Promise<void> {
    const to = process.env['STREAMBUS_SCREENSHOTS']
    if (to !== undefined) await page.screenshot({ path: `${to}/${name}.png` })
  }

  it('the AI chat survives a reload, a second tab and kill -9 in one answer, and Stop stops the model', async () => {
    const app = await startExample('ai-chat', folder, { PORT: '0', STREAMBUS_SERVER: broker.server, STEP: '1' })
    cleanUps.push(() => app.stop())
    const whole = /const text = `([^`]+)`/
      .exec(readFileSync('examples/ai-chat/model.mjs', 'utf8'))![1]!
      .replaceAll('\\\n', '')
    const words = whole.match(/\S+\s*/g)!
    const upTo = (count: number) => words.slice(0, count).join('')
    const shows = async (page: Page, state: string, ...texts: string[]) => {
      const shown = () => page.locator(`.${state} p`).allTextContents()
      await until('the texts', async () => String(await shown()) === String(texts)).catch(() => {})
      expect(await shown(), app.output()).to.deep.equal(texts)
    }
    const question = 'What happens if I reload?'
    const first = await open(app.url)
    await say(first, question)
    app.type('\n'.repeat(10))
    await shows(first, 'streaming', question, upTo(10))
    await first.reload()
    const second = await open(first.url())
    app.type('\n'.repeat(30))
    for (const page of [first, second]) await shows(page, 'streaming', question, upTo(40))
    await picture(second, 'ai-chat')
    app.type('\n'.repeat(5))
    await broker.kill()
    app.type('\n'.repeat(5))
    await broker.start()
    await shows(first, 'streaming', question, upTo(50))
    app.type('\n'.repeat(words.length - 50))
    for (const page of [first, second]) await shows(page, 'ready', question, whole)

    await say(first, 'Again')
    app.type('\n\n')
    await shows(first, 'streaming', question, whole, 'Again', upTo(2))
    await second.reload()
    expect(app.output()).not.to.contain('stopped')
    await second.getByRole('button', { name: 'Stop' }).click()
    await until('the model has stopped', () => app.output().includes('The model was stopped.'))
    await second.reload()
    for (const page of [first, second]) await shows(page, 'ready', question, whole, 'Again', upTo(2))
    expect(app.output()).not.to.contain('Error')
  })

  it('the chat room shows its history and new messages, with tickets', async () => {
    const PORT = String(await freePort())
    const tokensFile = await writeSigners(`${folder}/tokens`)
    const guarded = await startBroker({
      ...smallBroker,
      temporary: true,
      tokensFile,
      allowedOrigins: [`http://127.0.0.1:${PORT}`],
    })
    cleanUps.push(() => guarded.close())
    const app = await startExample('chat-room', folder, {
      PORT,
      STREAMBUS_SERVER: `127.0.0.1:${guarded.port}`,
      STREAMBUS_TOKEN: signers.app.token,
    })
    cleanUps.push(() => app.stop())
    const texts = ['Is <b>anyone</b> here?', 'I just came in, and I can see what you wrote.']
    const pages: Page[] = []
    for (const text of texts) {
      const page = await open(app.url)
      pages.push(page)
      await page.getByText('one WebSocket for all tabs').waitFor()
      await say(page, text)
      for (const reader of pages) await reader.getByRole('log').getByText(text).waitFor()
    }
    for (const page of pages) expect(await page.locator('[role=log] p').allTextContents()).to.deep.equal(texts)
    await pages[1]!.locator('#outbox p').waitFor({ state: 'detached' })
    await guarded.close()
    for (const text of ['  ', 'Still there?']) await say(pages[1]!, text)
    expect(await pages[1]!.locator('#outbox p').allTextContents()).to.deep.equal(['Still there?'])
    await pages[1]!.locator('#outbox article').waitFor()
    await picture(pages[1]!, 'chat-room')
  })

  it('the log of a build is readable with curl while it is written', async () => {
    const options = {
      cwd: 'examples/build-log',
      env: { ...process.env, STREAMBUS_SERVER: broker.server, STEP_SECONDS: '0' },
    }
    const log = execFileSync('./build.sh', options).toString()
    const publisher = spawn('./publish.sh', ['42'], options)
    cleanUps.push(() => publisher.stdin.end())
    const [hint] = await once(publisher.stdout, 'data')
    const watcher = spawn('sh', ['-c', /curl.*/.exec(String(hint))![0]])
    let seen = ''
    watcher.stdout.setEncoding('utf8').on('data', (text) => (seen += text))
    publisher.stdin.write(log.slice(0, 20))
    await until('the first step is visible', () => seen === log.slice(0, 20))
    publisher.stdin.end(log.slice(20))
    const ends = await Promise.all([once(publisher, 'close'), once(watcher, 'close')])
    expect([seen, ...ends.map(([code]) => code)]).to.deep.equal([log, 0, 0])
  })
})
