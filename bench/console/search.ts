/**
 * `npm run bench:search`: how soon a search finds something, how fast it scans, and what others notice of it.
 * Options: `--records` (10 million, which take 1.1 GB of disk), `--rounds` (5), `--only first|scan|producer|crowd`.
 * Runs on: its own process, on Linux. Touches: a broker process, a browser.
 */
import { parseArgs } from 'node:util'
import type { Page } from 'playwright-core'
import { type Client, connect } from '#src/index.js'
import { launchChromium } from '../../test/browser/chromium.js'
import { cpuSecondsOf, pause } from '../compare/processes.js'
import { latencyOf } from '#src/tools/bench/statistics.js'
import { Figures } from './figures.js'
import { orderOf, Stage, whenShown } from './stage.js'

const { values } = parseArgs({
  options: {
    records: { type: 'string', default: '10000000' },
    rounds: { type: 'string', default: '5' },
    only: { type: 'string', multiple: true },
  },
})
const recordCount = Number(values.records)
const roundCount = Number(values.rounds)
const figures = new Figures()

/** Consumers begin with the oldest records and the console with the newest, so there is a match near each end. */
const needles = [1000, recordCount - 1000]
const byWord = 'needle'
/** It holds no text that would let the broker skip batches: every record is parsed. */
const byField = 'value.total > 1000'

async function writeOrders(client: Client): Promise<void> {
  await client.admin().createTopic({ name: 'orders', partitions: 6 })
  const producer = client.producer()
  for (let order = 0; order < recordCount; order++) {
    const value = orderOf(order, needles.includes(order) ? byWord : undefined)
    if (!producer.write({ topic: 'orders', partition: order % 6, value })) await producer.ready()
  }
  await producer.close()
}

async function firstMatchMs(client: Client): Promise<number> {
  const startMs = performance.now()
  for await (const _ of client.consumer({ topic: 'orders', filter: byWord, untilEnd: true }).records()) {
    return performance.now() - startMs
  }
  throw new Error('the search found nothing')
}

/** From pressing Enter to the row. */
async function firstRowMs(page: Page, server: string): Promise<number> {
  await page.goto(`http://${server}/topics/orders`)
  await page.locator('.messages .body .row').first().waitFor()
  await page.locator('#filter').pressSequentially(byWord, { delay: 100 })
  await page.evaluate(`addEventListener('keydown', (event) => { globalThis.pressedMs = event.timeStamp }, true)`)
  await page.evaluate(whenShown('.messages .body', byWord))
  await page.keyboard.press('Enter')
  const tookMs = (await page.evaluate('shown.then((shownMs) => shownMs - pressedMs)')) as number
  await page.goto('about:blank')
  return tookMs
}

async function first(stage: Stage): Promise<void> {
  const browser = await launchChromium()
  const page = await browser.newPage({ viewport: { width: 1440, height: 900 } })
  const searches = { consumer: () => firstMatchMs(stage.client), console: () => firstRowMs(page, stage.broker.server) }
  for (let round = 0; round < roundCount; round++) {
    for (const [name, search] of Object.entries(searches)) {
      await stage.stop()
      await stage.start()
      for (const which of ["the broker's first search", 'its second']) {
        await pause(300)
        figures.add(`first match, ${name}, ${which}, ms`, await search())
      }
    }
  }
  await browser.close()
}

async function scanAll(client: Client, filter: string): Promise<void> {
  const consumer = client.consumer({ topic: 'orders', filter, untilEnd: true })
  let foundCount = 0
  for await (const _ of consumer.records()) foundCount++
  const { scanned } = consumer.progress()
  if (scanned !== recordCount || foundCount !== (filter === byWord ? needles.length : 0)) {
    throw new Error(`${filter} found ${foundCount} in ${scanned} records`)
  }
}

async function scan({ client, broker }: Stage): Promise<void> {
  for (let round = 0; round < roundCount; round++) {
    for (const filter of [byWord, byField]) {
      const [startMs, startCpuS] = [performance.now(), cpuSecondsOf(broker.pid)]
      await scanAll(client, filter)
      figures.add(`${filter}, M records/s`, recordCount / 1000 / (performance.now() - startMs))
      figures.add(`${filter}, M records/s per core`, recordCount / 1e6 / (cpuSecondsOf(broker.pid) - startCpuS))
    }
  }
}

/** Sends 1,000 records a second until `work` ends. Latency counts from when a record was due. */
async function p99MsDuring(client: Client, work: Promise<void>): Promise<number> {
  const producer = client.producer()
  const times: Promise<number>[] = []
  const startMs = performance.now()
  const sending = setInterval(() => {
    while (startMs + times.length <= performance.now()) {
      const dueMs = startMs + times.length
      times.push(producer.send({ topic: 'other', value: orderOf(0) }).then(() => performance.now() - dueMs))
    }
  }, 1)
  await work.finally(() => clearInterval(sending))
  const { p99Ms } = latencyOf(await Promise.all(times))
  await producer.close()
  return p99Ms
}

async function producer({ client, broker }: Stage): Promise<void> {
  await client.admin().createTopic({ name: 'other' })
  const writer = await connect({ server: broker.server })
  await p99MsDuring(writer, pause(3000))
  for (let round = 0; round < roundCount; round++) {
    const aloneMs = await p99MsDuring(writer, pause(2000))
    figures.add("a producer's P99 alone, ms", aloneMs)
    for (const filter of [byWord, byField]) {
      const besideMs = await p99MsDuring(writer, scanAll(client, filter))
      figures.add(`its P99 beside ${filter}, ms`, besideMs)
      figures.add(`its P99 beside ${filter}, times that alone`, besideMs / aloneMs)
    }
  }
  await writer.close()
}

/** Somebody else runs 200 filters on records that unpack to 15 MB each. */
async function crowd({ client, broker }: Stage): Promise<void> {
  await client.admin().createTopic({ name: 'huge', partitions: 4 })
  const packer = client.producer({ compression: 'gzip' })
  const value = 'ab'.repeat(7_500_000)
  for (let index = 0; index < 16; index++) await packer.send({ topic: 'huge', partition: index % 4, value })
  for (let round = 0; round < roundCount; round++) {
    const other = await connect({ server: broker.server })
    for (let index = 0; index < 50; index++) {
      const consumer = other.consumer({ topic: 'huge', filter: `${'ab'.repeat(8)}b${index}` })
      // Closing the client ends it.
      consumer.run({ eachRecord: () => {} }).catch(() => {})
    }
    await pause(1000)
    figures.add('first match beside 200 filters on huge records, ms', await firstMatchMs(client))
    await other.close()
  }
}

await Stage.use(async (stage) => {
  await writeOrders(stage.client)
  for (const [name, measure] of Object.entries({ first, scan, producer, crowd })) {
    if (values.only?.includes(name) ?? true) await measure(stage)
  }
})
figures.print()
