/**
 * Batches that grow while they wait, through a real broker. The client's clock is stopped, so the machine's speed
 * doesn't matter, and no batch is sent for its age.
 * Runs on: the test process with a broker in it. Touches: a temporary folder.
 */
import { expect } from 'chai'
import { grownBatchBytes } from '#core/client/batch-growth.js'
import { type Client, connect, type Producer, type ProducerOptions, type ProducerRecord } from '#src/client/index.js'
import { KafkaFixture } from '../../support/kafka-fixture.js'
import { withStoppedClock } from '../../support/stopped-clock.js'
import { TcpProxy } from '../../support/tcp-proxy.js'

const usualBytes = 256 * 1024
const valueBytes = 8000
const warmUpCount = 1100
const topic = 't'

describe('a batch that has to wait', () => {
  let fixture: KafkaFixture
  let proxy: TcpProxy
  let client: Client
  let writtenCount: number
  /** The size of each batch that was sent. */
  let sizes: number[]

  afterEach(async () => {
    await client.close()
    await proxy.stop()
    await fixture.broker.close()
  })

  async function start({ broker = {}, partitions = 1, plan = {} } = {}): Promise<void> {
    // On a slow machine, the producer would otherwise move to a second connection in the middle of a scenario.
    fixture = await KafkaFixture.start({ maxSocketsPerShard: 0, ...broker })
    proxy = await TcpProxy.start(fixture.broker.port, () => plan)
    client = await connect({ server: proxy.address })
    await client.admin().createTopic({ name: topic, partitions })
    const produce = client.connection.produce.bind(client.connection)
    client.connection.produce = (...given) => produce(...given) && sizes.push(given[2].length) > 0
    writtenCount = 0
    sizes = []
  }

  /** Text and bytes alternate, because they take different paths. */
  function next(key?: string): ProducerRecord {
    const text = String(writtenCount++).padEnd(valueBytes)
    return { topic, key: key && Buffer.from(key), value: writtenCount % 3 === 0 ? text : Buffer.from(text) }
  }

  function write(producer: Producer, count: number, key?: string): Promise<void> {
    for (let left = count; left > 0; left--) producer.write(next(key))
    return producer.flush()
  }

  async function expectAllInOrder(): Promise<void> {
    const numbers = new Set<number>()
    const last: number[] = []
    for await (const record of client.consumer({ topic, untilEnd: true, creditBytes: 1000 }).records()) {
      expect(Number(record.text())).to.be.above(last[record.partition] ?? -1)
      numbers.add((last[record.partition] = Number(record.text())))
    }
    expect(numbers.size).to.equal(writtenCount)
  }

  function scenario(name: string, run: (passMs: (ms: number) => void) => Promise<void>): void {
    it(name, () => withStoppedClock((passMs) => run(passMs).then(expectAllInOrder)))
  }

  async function warmProducer(options: ProducerOptions = {}): Promise<Producer> {
    const producer = client.producer(options)
    await write(producer, warmUpCount)
    return producer
  }

  for (const idempotent of [true, false]) {
    scenario(`grows, and is split if the topic's limit is lowered; idempotent: ${idempotent}`, async () => {
      await start()
      const producer = await warmProducer({ idempotent })
      await write(producer, 400)
      expect(Math.max(...sizes)).to.be.within(grownBatchBytes - 2 * valueBytes, grownBatchBytes)
      await client.admin().alterTopicConfig(topic, { 'max.message.bytes': 270_000 })
      await write(producer, 600)
      sizes = []
      await write(producer, 400)
      expect(Math.max(...sizes)).to.be.within(usualBytes - 2 * valueBytes, usualBytes)
    })
  }

  scenario('is sent as soon as it can be, though it is neither full nor old', async () => {
    await start()
    const producer = await warmProducer({ lingerMs: 60_000 })
    sizes = []
    await Promise.all(Array.from({ length: 5 * 32 + 40 }, () => producer.send(next())))
    expect(sizes.map((size) => Math.floor(size / valueBytes))).to.deep.equal([32, 32, 32, 32, 32, 40])
  })

  scenario('counts against bufferBytes', async () => {
    await start()
    const producer = await warmProducer({ bufferBytes: 210 * valueBytes })
    while (producer.write(next()));
    expect(writtenCount - warmUpCount).to.equal(210)
    await producer.flush()
  })

  for (const broker of [
    { maxFrameBytes: 300_000 },
    { maxInFlightBytesPerConnection: 65_536, maxInFlightBytes: 1 << 20 },
  ]) {
    scenario(`gets through with several partitions and ${JSON.stringify(broker)}`, async () => {
      await start({ broker, partitions: 3 })
      const producer = client.producer()
      await write(producer, 3 * warmUpCount)
      await write(producer, 1000)
    })
  }

  scenario('is stored once if the connection breaks', async (passMs) => {
    await start({ plan: { cutAfterBytesUp: (warmUpCount + 400) * valueBytes } })
    const written = write(await warmProducer(), 700)
    const clock = setInterval(() => passMs(10), 10)
    await written.finally(() => clearInterval(clock))
    expect(proxy.faultCount).to.equal(1)
    expect(Math.max(...sizes)).to.be.above(usualBytes)
  })

  for (const options of [{ batchBytes: usualBytes }, { acks: 0 }, { compression: 'gzip' }] as const) {
    scenario(`doesn't grow with ${JSON.stringify(options)}`, async () => {
      await start()
      const counts: number[] = []
      await write(await warmProducer({ ...options, onDelivery: ({ recordCount }) => counts.push(recordCount) }), 400)
      expect(Math.max(...counts) * valueBytes).to.be.below(usualBytes)
      // This acknowledgement follows the batches that get none.
      await write(client.producer(), 1)
    })
  }

  scenario("doesn't grow after a record with a key", async () => {
    await start()
    const producer = await warmProducer()
    await Promise.all([write(producer, 171), write(producer, 1, 'key'), write(producer, 300)])
    expect(Math.max(...sizes)).to.be.at.most(usualBytes)
  })

  scenario("doesn't grow once acknowledgements are slow, as under a quota", async (passMs) => {
    await start()
    const producer = await warmProducer()
    for (let round = 0; round < 4; round++) {
      passMs(1100)
      await write(producer, 400)
    }
    expect(Math.max(...sizes)).to.be.at.most(usualBytes)
  })

  scenario("doesn't grow in a transaction", async () => {
    await start()
    await client.producer({ transactionalId: 'one', lingerMs: 0 }).transaction(async (tx) => {
      for (const length of [warmUpCount, 400]) await Promise.all(Array.from({ length }, () => tx.send(next())))
    })
    expect(Math.max(...sizes)).to.be.at.most(usualBytes)
  })
})
