/**
 * `npm run bench -- search`: how soon a search finds something, how fast it scans, and what others notice of it.
 * Runs on: main, on Linux. Touches: a broker process, a browser.
 */
import type { Page } from 'playwright-core'
import { type Client, connect } from '#src/client/index.js'
import { latencyOf } from '#src/tools/bench/statistics.js'
import { pause } from '../support/processes.js'
import { defineBenchmark, type Figures } from '../runner/benchmark.js'
import { count, UsageError } from '../runner/options.js'
import { followedBy } from '../support/followed-by.js'
import { orderOf, planOf, type Stage, whenShown } from './stage.js'

/** Consumers begin with the oldest records and the console with the newest, so there is a match near each end. */
const needlesOf = (recordCount: number): number[] => [1000, recordCount - 1000]
const minRecords = 10_000
const byWord = 'needle'
/** It holds no text that would let the broker skip batches: every record is parsed. */
const byField = 'value.total > 1000'

export const benchmark = defineBenchmark({
  rounds: 5,
  options: { records: count(10_000_000, 'of 100 bytes of JSON, in 6 partitions') },
  plan({ records }) {
    if (records < minRecords) throw new UsageError(`--records is ${records}; use at least ${minRecords}`)
    const firstFigures = {
      firstMs: { title: "the broker's first search, ms" },
      secondMs: { title: 'its second search, ms' },
    }
    return planOf(
      (client) => writeOrders(client, records),
      [
        {
          id: 'first',
          title: 'first match in a consumer',
          isAlone: true,
          figures: firstFigures,
          measure: (stage) => afterRestart(stage, () => firstMatchMs(stage.client)),
        },
        {
          id: 'first-console',
          title: 'first match in the console',
          isAlone: true,
          figures: firstFigures,
          measure: (stage) =>
            stage.withPage((page) => afterRestart(stage, () => firstRowMs(page, stage.broker.address))),
          finish: (stage) => stage.closeBrowser(),
        },
        {
          id: 'scan',
          title: `scan ${records.toLocaleString('en-US')} records`,
          isAlone: true,
          warmUpRounds: 1,
          figures: {
            wordRate: { title: 'for a word, records/s', isHigherBetter: true },
            wordCoreRate: { title: 'for a word, records/s per core', isHigherBetter: true, isDetail: true },
            fieldRate: { title: 'for a field, records/s', isHigherBetter: true },
            fieldCoreRate: { title: 'for a field, records/s per core', isHigherBetter: true, isDetail: true },
          },
          measure: (stage) => scan(stage, records),
        },
        {
          id: 'producer',
          title: 'a producer at 1,000 records/s',
          isAlone: true,
          warmUpRounds: 1,
          figures: {
            aloneMs: { title: 'P99 alone, ms' },
            wordMs: { title: 'P99 beside a scan for a word, ms' },
            fieldMs: { title: 'P99 beside a scan for a field, ms' },
          },
          measure: (stage) => produceBeside(stage, records),
        },
        {
          id: 'crowd',
          title: 'beside 200 filters on huge records',
          isAlone: true,
          figures: { firstMs: { title: 'first match, ms' } },
          measure: (stage, { round }) => crowd(stage, round),
        },
      ],
    )
  },
})

async function writeOrders(client: Client, recordCount: number): Promise<void> {
  const needles = needlesOf(recordCount)
  await client.admin().createTopic({ name: 'other' })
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
  const tookMs = await page.evaluate<number>('shown.then((shownMs) => shownMs - pressedMs)')
  await page.goto('about:blank')
  return tookMs
}

async function afterRestart(stage: Stage, search: () => Promise<number>): Promise<Figures> {
  await stage.restart()
  return { firstMs: await pause(300).then(search), secondMs: await pause(300).then(search) }
}

async function scanAll(client: Client, filter: string, recordCount: number): Promise<void> {
  const consumer = client.consumer({ topic: 'orders', filter, untilEnd: true })
  let foundCount = 0
  for await (const _ of consumer.records()) foundCount++
  const { scanned } = consumer.progress()
  if (scanned !== recordCount || foundCount !== (filter === byWord ? needlesOf(recordCount).length : 0)) {
    throw new Error(`${filter} found ${foundCount} in ${scanned} records`)
  }
}

async function scan({ client, broker }: Stage, recordCount: number): Promise<Figures> {
  const found: Record<string, number> = {}
  for (const [name, filter] of Object.entries({ word: byWord, field: byField })) {
    const [startMs, startCpuSeconds] = [performance.now(), broker.cpuSeconds()]
    await scanAll(client, filter, recordCount)
    found[`${name}Rate`] = (recordCount * 1000) / (performance.now() - startMs)
    found[`${name}CoreRate`] = recordCount / (broker.cpuSeconds() - startCpuSeconds)
  }
  return found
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

async function produceBeside({ client, broker }: Stage, recordCount: number): Promise<Figures> {
  const writer = await connect(broker.address)
  try {
    return {
      aloneMs: await p99MsDuring(writer, pause(2000)),
      wordMs: await p99MsDuring(writer, scanAll(client, byWord, recordCount)),
      fieldMs: await p99MsDuring(writer, scanAll(client, byField, recordCount)),
    }
  } finally {
    await writer.close()
  }
}

/** Somebody else runs 200 filters on records that unpack to 15 MB each. */
async function crowd({ client, broker }: Stage, round: number): Promise<Figures> {
  if (round === 1) {
    await client.admin().createTopic({ name: 'huge', partitions: 4 })
    const packer = client.producer({ compression: 'gzip' })
    const value = 'ab'.repeat(7_500_000)
    for (let index = 0; index < 16; index++) await packer.send({ topic: 'huge', partition: index % 4, value })
  }
  const other = await connect(broker.address)
  for (let index = 0; index < 50; index++) {
    const consumer = other.consumer({ topic: 'huge', filter: `${'ab'.repeat(8)}b${index}` })
    // Closing the client ends it.
    consumer.run({ eachRecord: () => {} }).catch(() => {})
  }
  await pause(1000)
  return { firstMs: await followedBy(firstMatchMs(client), () => other.close()) }
}
