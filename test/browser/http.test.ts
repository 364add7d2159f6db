/**
 * The HTTP API as Chromium treats it: EventSource across a restart, foreign pages, and stored HTML.
 * Runs on: the test process. Touches: a browser process, a temporary folder.
 */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { expect } from 'chai'
import type { Browser } from 'playwright-core'
import { freePort } from '#src/tools/bench/free-port.js'
import { type Broker, startBroker } from '#src/broker/start-broker.js'
import { HttpClient } from '../support/http-client.js'
import { chromiumPath, launchChromium, TestSite } from './chromium.js'

const records = '/v1/topics/t/records'

describe('HTTP in a browser', () => {
  let browser: Browser
  let site: TestSite
  let broker: Broker
  let http: HttpClient
  let dataFolder: string
  const urlOf = (path: string): string => `http://127.0.0.1:${http.port}${path}`

  before(async function () {
    if (chromiumPath === undefined) this.skip()
    dataFolder = mkdtempSync(`${tmpdir()}/streambus-http-`)
    http = new HttpClient(await freePort())
    broker = await startBroker({ dataFolder, port: http.port })
    site = await TestSite.start()
    browser = await launchChromium()
    await http.ok('POST /v1/topics', { name: 't' })
  })

  after(async () => {
    await Promise.all([browser?.close(), site?.stop(), broker?.close()])
    if (dataFolder !== undefined) rmSync(dataFolder, { recursive: true })
  })

  it('stores nothing for a foreign page', async () => {
    const { page } = await site.open(await browser.newContext(), 'foreign.localhost')
    await page.setContent(`<form method="post" action="${urlOf(records)}"><button>Send</button></form>`)
    const [answer] = await Promise.all([page.waitForResponse(urlOf(records)), page.click('button')])
    expect(answer.status()).to.equal(403)
    expect((await http.ok(`GET ${records}`)).items).to.deep.equal([])
  })

  it("runs no stored script on the console's origin", async () => {
    const html = '<title>stored</title><script>document.title = "ran"</script>'
    await http.ok('PUT /v1/stream/page', html, { 'content-type': 'text/html' })
    const page = await browser.newPage()
    await page.goto(urlOf('/v1/stream/page'))
    expect(await page.title()).to.equal('stored')
  })

  it('resumes an EventSource after a restart, with nothing missing or doubled', async () => {
    const { page } = await site.open(await browser.newContext())
    await page.evaluate(`seen = []; new EventSource('${urlOf(records)}?live=sse').onmessage =
      ({ data }) => seen.push(...JSON.parse(data).map(({ value }) => value)); 0`)
    await http.ok(`POST ${records}`, 'one')
    await page.waitForFunction('seen.length > 0')
    await broker.close()
    broker = await startBroker({ dataFolder, port: http.port })
    await http.ok(`POST ${records}`, 'two')
    await page.waitForFunction('seen.length > 1')
    expect(await page.evaluate('seen')).to.deep.equal(['one', 'two'])
  })
})
