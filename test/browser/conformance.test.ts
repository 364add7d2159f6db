/**
 * The client in a real Chromium passes the conformance run, as it does in Node.js.
 * Runs on: the test process, a browser.
 *
 * The function given to `evaluate` runs in the page: it sees nothing of this file but its argument.
 */
import { expect } from 'chai'
import type { Browser } from 'playwright-core'
import type * as Streambus from '#src/client/index.js'
import { runConformance } from '#src/tools/conformance/run-conformance.js'
import { chromiumPath, launchChromium, TestSite } from './chromium.js'

/** What the function that runs in the page finds there. */
declare const streambus: typeof Streambus

async function copyTasks(server: string): Promise<void> {
  const client = await streambus.connect({ server, token: 'conformance' })
  const producer = client.producer()
  for await (const record of client.consumer({ topic: 'tasks' }).records()) {
    if (record.keyText() === 'stop') break
    const headers = record.headers.map((header) => [header.key, header.value] as const)
    producer.write({ topic: 'results', key: record.key, value: record.value, headers })
  }
  await client.close()
}

describe('the conformance run in Chromium', () => {
  let browser: Browser | undefined
  let site: TestSite | undefined

  after(async () => {
    await browser?.close()
    await site?.stop()
  })

  it('is passed by our client', async function () {
    if (chromiumPath === undefined) {
      console.log('    left out: there is no Chromium (apt-get install chromium, or name one in STREAMBUS_CHROMIUM)')
      return this.skip()
    }
    site = await TestSite.start()
    browser = await launchChromium()
    const { page, errors } = await site.open(await browser.newContext())
    let ended: Promise<void> | undefined
    const report = await runConformance({
      port: 0,
      onListening: (port) => {
        ended = page.evaluate(copyTasks, `127.0.0.1:${port}`)
      },
    })
    await ended
    expect(report.checks.filter(({ status }) => status !== 'passed')).to.deep.equal([])
    expect(errors).to.deep.equal([])
  })
})
