/**
 * Kafka's clients copy a topic in transactions, and Kafka Streams counts words, while brokers and programs are killed.
 * Runs on: the test process, three broker processes, the programs.
 */
import { setTimeout as delay } from 'node:timers/promises'
import { expect } from 'chai'
import { consumeAll } from '../support/keyed-history.js'
import { threeBrokers } from './brokers.js'
import { copiers } from './examples.js'
import { compiled, jarsOf, java } from './installed.js'
import { type Command, isInstalled, Program, skipWithout } from './program.js'
import { createTopics, placeOrders } from './shop.js'

let brokers: Awaited<ReturnType<typeof threeBrokers>>

/** A program that is started again whenever it ends. */
class Supervised {
  program!: Program
  /** What it said each time that it ended by itself. */
  readonly failures: string[] = []
  private isWanted = true

  constructor(command: Command, env: Record<string, string>) {
    void this.keepRunning(command, { KAFKA_BROKERS: brokers.bootstrap, ...env })
  }

  private async keepRunning(command: Command, env: Record<string, string>): Promise<void> {
    while (this.isWanted) {
      this.program = new Program(command, { env })
      if ((await this.program.ended) !== null) this.failures.push(this.program.stderr.slice(-1500))
      await delay(200)
    }
  }

  async until(what: string, condition: () => Promise<boolean>): Promise<void> {
    for (const endMs = Date.now() + 180_000; !(await condition()); await delay(500)) {
      if (Date.now() > endMs) throw new Error(`not in time: ${what}\n${this.failures.at(-1)}\n${this.program.report}`)
    }
  }

  stop(): Promise<unknown> {
    this.isWanted = false
    return this.program.stop('SIGKILL')
  }
}

/** Writes all the time, and meanwhile kills each broker once, and then the programs. */
async function underFire(programs: readonly Supervised[], write: () => Promise<unknown>): Promise<void> {
  let isOver = false
  const keepWriting = async (): Promise<void> => {
    while (!isOver) await write().then(() => delay(50))
  }
  const harm = async (): Promise<void> => {
    for (const broker of brokers.cluster.brokers) {
      await delay(4000)
      await Promise.all([broker.kill(), broker.stop()])
      await delay(2000)
      await broker.start()
    }
    await delay(4000)
    await Promise.all(programs.map(({ program }) => program.stop('SIGKILL')))
    await delay(1000)
  }
  await Promise.all([keepWriting(), harm().finally(() => (isOver = true))])
}

describe("transactions of Kafka's clients", () => {
  const running = new Map<string, Supervised>()
  const orders: string[] = []
  const copyOf = async (topic: string) => (await consumeAll(brokers.client, { topic })).map(({ value }) => value!)

  before(async () => {
    const possible = Object.entries(copiers).filter(([, { needs }]) => needs.every(isInstalled))
    const commands = await Promise.all(possible.map(([, copier]) => copier.build()))
    brokers = await threeBrokers()
    await createTopics(brokers)
    orders.push(...(await placeOrders(brokers, 'first')))
    for (const [at, [name]] of possible.entries()) {
      await brokers.client.admin().createTopic({ name, partitions: 3 })
      running.set(name, new Supervised(commands[at]!, { KAFKA_GROUP: name }))
    }
    for (const [name, one] of running) await one.until(`${name} copies`, async () => (await copyOf(name)).length > 0)
    await underFire([...running.values()], async () => orders.push(...(await placeOrders(brokers, `${orders.length}`))))
  })

  after(async () => {
    await Promise.all(Array.from(running.values(), (one) => one.stop()))
    await brokers?.close()
  })

  for (const [name, { needs }] of Object.entries(copiers)) {
    it(`copy each record once with ${name}`, async function () {
      skipWithout(this, ...needs)
      const one = running.get(name)!
      await one.until('all orders are copied', async () => new Set(await copyOf(name)).size === orders.length)
      expect((await copyOf(name)).sort()).to.deep.equal(orders.sort())
      for (const failure of one.failures) console.log(`    ${name} ended with an error:\n${failure}`)
    })
  }
})

describe('Kafka Streams with exactly_once_v2', () => {
  const words = 'the quick brown fox jumps over a lazy dog'.split(' ')
  const instances: Supervised[] = []

  before(async function () {
    skipWithout(this, 'javac', 'mvn')
    brokers = await threeBrokers({ compactionCheckIntervalMs: 200 })
  })

  after(async () => {
    await Promise.all(instances.map((one) => one.stop()))
    await brokers?.close()
  })

  it('counts each sentence once, though brokers and instances are killed', async () => {
    const classPath = await compiled(
      'examples/kafka/streams/WordCount.java',
      await jarsOf('examples/kafka/streams/pom.xml'),
    )
    for (const name of ['sentences', 'counts']) await brokers.client.admin().createTopic({ name, partitions: 4 })
    for (const number of [1, 2]) {
      instances.push(new Supervised(java(classPath, 'WordCount', `${brokers.cluster.folder}/state-${number}`), {}))
    }
    const producer = brokers.client.producer()
    let sentenceCount = 0
    const say = () => producer.send({ topic: 'sentences', partition: sentenceCount++ % 4, value: words.join(' ') })
    const untilCounted = () =>
      instances[0]!.until('all is counted', async () => {
        const records = await consumeAll(brokers.client, { topic: 'counts' })
        const counts = [...new Map(records.map(({ key, value }) => [key, Number(value)])).values()]
        expect(Math.max(0, ...counts)).to.be.at.most(sentenceCount)
        return counts.length === words.length && counts.every((count) => count === sentenceCount)
      })
    await say().then(untilCounted)
    await underFire(instances, say)
    await untilCounted()
    await say().then(untilCounted)
    expect(instances.flatMap(({ failures }) => failures)).to.deep.equal([])
  })
})
