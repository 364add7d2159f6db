/**
 * Writes and reads with the browser's client, in Chromium.
 * Runs on: main, and a page. Touches: a browser process, loopback.
 */
import { basename, join } from 'node:path'
import type { Page } from 'playwright-core'
import type { Connect } from '../runner/checkouts.js'
import { launchChromium } from '../support/chromium.js'
import { followedBy } from '../support/followed-by.js'
import type { Transfer } from './interfaces.js'

/** Passing all records to the page would take longer than writing them, so it repeats these. */
const passedCount = 100

export function writeInBrowser(transfer: Transfer): Promise<number> {
  const given = { ...placeOf(transfer), some: transfer.orders.slice(0, passedCount) }
  return inPage(transfer, (page) =>
    page.evaluate(async ({ module, address, topic, count, some }) => {
      const { connect } = (await import(module)) as { connect: Connect }
      const producer = (await connect(address)).producer()
      const startMs = performance.now()
      for (let index = 0; index < count; index++) {
        const [key, value] = some[index % some.length]!
        if (!producer.write({ topic, key, value })) await producer.ready()
      }
      await producer.flush()
      return (1000 * count) / (performance.now() - startMs)
    }, given),
  )
}

export function readInBrowser(transfer: Transfer): Promise<number> {
  return inPage(transfer, (page) =>
    page.evaluate(async ({ module, address, topic, count }) => {
      const { connect } = (await import(module)) as { connect: Connect }
      const consumer = (await connect(address)).consumer({ topic, untilEnd: true })
      const startMs = performance.now()
      let read = 0
      for await (const batch of consumer) for (const record of batch) if (record.text() !== null) read++
      if (read !== count) throw new Error(`the page read ${read} of ${count} records`)
      return (1000 * count) / (performance.now() - startMs)
    }, placeOf(transfer)),
  )
}

function placeOf({ target, topic, orders }: Transfer) {
  return { module: '/client/browser.js', address: target.server.address, topic, count: orders.length }
}

async function inPage({ target }: Transfer, use: (page: Page) => Promise<number>): Promise<number> {
  const browser = await launchChromium()
  const used = browser.newPage().then(async (page) => {
    const folder = join(target.own!.checkout, 'dist/client')
    await page.route('**/client/*.js', (route) =>
      route.fulfill({ path: join(folder, basename(route.request().url())) }),
    )
    await page.goto(`http://${target.server.address}/health/ready`)
    return use(page)
  })
  return followedBy(used, () => browser.close())
}
