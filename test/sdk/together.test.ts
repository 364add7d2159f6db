/**
 * All SDKs and our Node.js client in one group.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { expectSame, untilCommitted } from './guarantees.js'
import { buildTimeoutMs, languages, Sdk } from './sdk.js'
import { cleanUp, numbers, Stage } from './stage.js'

describe('five programs in one group (together)', () => {
  const sdks = languages.map((language) => new Sdk(language))
  before(async function () {
    this.timeout(buildTimeoutMs)
    for (const sdk of sdks) await sdk.task('build')
  })
  afterEach(cleanUp)

  it('each do some work, and process every record, while one of three brokers is killed', async () => {
    const { stage, cluster } = await Stage.cluster(10)
    const drivers = sdks.map((sdk) => sdk.drive(`consume ${stage.grpc} workers tasks dead 2`))
    const ours: string[] = []
    const consumer = stage.client.consumer({ topic: 'tasks', group: 'workers' })
    const running = consumer.run({ deadLetters: 'dead', eachRecord: (record) => void ours.push(record.text()!) })
    const processed = (): string[][] => [...drivers.map((driver) => driver.values('end')), ours]
    const untilAllWork = (first: number): Promise<void> =>
      drivers[0]!.until(`each program has processed a record from ${first} on`, async () => {
        for (const driver of drivers) expect(driver.isRunning, driver.report).to.equal(true)
        if (processed().flat().length > stage.written - 500) await stage.writeNumbers(10)
        return processed().every((values) => values.some((value) => Number(value) >= first))
      })

    await untilAllWork(0)
    await stage.writeNumbers(1000)
    // All drivers use the first address.
    await cluster.brokers[0]!.kill()
    await untilAllWork(stage.written)
    await untilCommitted(stage, drivers[0]!, 'workers', stage.written)
    await Promise.all([...drivers.map((driver) => driver.finish()), consumer.close(), running])
    expectSame(
      [...new Set(processed().flat())].toSorted(),
      numbers(0, stage.written).toSorted(),
      'the processed records',
    )
  }).timeout(180_000)
})
