/**
 * Kafka Connect and Kafka Streams on three brokers. Two instances share a group and outlive its coordinator. Then a new
 * instance continues from nothing but their compacted topics.
 * Runs on: the test process, three broker processes, JVMs.
 */
import { expect } from 'chai'
import { appendFileSync, readFileSync, writeFileSync } from 'node:fs'
import { freePort } from '#src/tools/bench/free-port.js'
import { until } from '../support/cluster-fixture.js'
import { KafkaClient } from '../support/kafka-client.js'
import { consumeAll } from '../support/keyed-history.js'
import { threeBrokers } from './brokers.js'
import { compiled, jarsOf, java } from './installed.js'
import { patienceMs, Program, skipWithout } from './program.js'

let brokers: Awaited<ReturnType<typeof threeBrokers>>

function withBrokers(): void {
  before(async function () {
    skipWithout(this, 'javac', 'mvn')
    brokers = await threeBrokers({ compactionCheckIntervalMs: 200 })
  })
  after(() => brokers?.close())
}

function untilStable(program: Program, group: string): Promise<void> {
  return program.until(`${group} has two members`, async () => {
    const found = await brokers.client
      .admin()
      .describeGroup(group)
      .catch(() => undefined)
    return found?.state === 'Stable' && found.members.length === 2
  })
}

async function killCoordinator(key: string): Promise<void> {
  const client = await KafkaClient.connect(brokers.bootstrap.split(',')[0]!)
  let nodeId = -1
  await until(
    `${key} has a coordinator`,
    async () => (nodeId = (await client.ask('FindCoordinator', { key }, 3)).nodeId) >= 0,
  )
  client.close()
  await brokers.cluster.brokers[nodeId]!.kill()
}

/** Compacts the topics that the application has created as compacted ones. Returns how many there are. */
async function compactState(): Promise<number> {
  const admin = brokers.client.admin()
  const topics = await Promise.all((await admin.listTopics()).map(({ name }) => admin.describeTopic(name)))
  const compacted = topics.filter(({ configs }) => configs['cleanup.policy'] === 'compact')
  for (const { name: topic } of compacted) {
    await admin.alterTopicConfig(topic, { 'max.compaction.lag.ms': 1 })
    const isCompacted = async () => {
      const records = await consumeAll(brokers.client, { topic })
      return new Set(records.map(({ key }) => key)).size === records.length
    }
    await until(`${topic} is compacted`, isCompacted, patienceMs)
  }
  return compacted.length
}

describe('Kafka Connect', () => {
  const workers: { program: Program; url: string }[] = []
  const lines: string[] = []
  const fileOf = (name: string) => `${brokers.cluster.folder}/${name}`
  const copied = () => readFileSync(fileOf('Sink'), 'utf8').split('\n').slice(0, -1)
  withBrokers()

  async function startWorker(): Promise<void> {
    const port = await freePort()
    const url = `http://127.0.0.1:${port}`
    const example = readFileSync('examples/kafka/connect/worker.properties', 'utf8')
    writeFileSync(fileOf(`${port}`), `${example}bootstrap.servers=${brokers.bootstrap}\nlisteners=${url}\n`)
    const jars = await jarsOf('examples/kafka/connect/pom.xml')
    const program = new Program(java(jars, 'org.apache.kafka.connect.cli.ConnectDistributed', fileOf(`${port}`)))
    workers.push({ program, url })
  }

  async function addConnector(kind: 'Source' | 'Sink'): Promise<void> {
    const { program, url } = workers[0]!
    writeFileSync(fileOf(kind), '')
    const config = { 'connector.class': `FileStream${kind}`, file: fileOf(kind), topic: 'lines', topics: 'lines' }
    const request = { method: 'PUT', headers: { 'content-type': 'application/json' }, body: JSON.stringify(config) }
    await program.until(`it takes the ${kind}`, () =>
      fetch(`${url}/connectors/${kind}/config`, request).then(
        ({ ok }) => ok,
        () => false,
      ),
    )
  }

  async function copy(line: string): Promise<void> {
    lines.push(line)
    appendFileSync(fileOf('Source'), `${line}\n`)
    await workers[0]!.program.until(`"${line}" arrives`, () => copied().includes(line))
    expect([...new Set(copied())]).to.deep.equal(lines)
  }

  it('forms a cluster of two workers', async () => {
    await brokers.client.admin().createTopic({ name: 'lines' })
    await Promise.all([startWorker(), startWorker()])
    await untilStable(workers[0]!.program, 'connect')
  })

  it('copies a file through a topic', async () => {
    for (const kind of ['Source', 'Sink'] as const) await addConnector(kind)
    await copy('first')
  })

  it('outlives a killed broker', async () => {
    await killCoordinator('connect')
    await copy('second')
  })

  it('restores connectors and offsets from compacted topics', async () => {
    await Promise.all(workers.splice(0).map(({ program }) => program.stop()))
    expect(await compactState()).to.equal(3)
    const before = copied()
    await startWorker()
    await copy('third')
    expect(copied()).to.deep.equal([...before, 'third'])
  })
})

describe('Kafka Streams', () => {
  const words = 'the quick brown fox jumps over a lazy dog'.split(' ')
  const instances: Program[] = []
  let started = 0
  withBrokers()

  async function startInstance(): Promise<void> {
    const classPath = await compiled(
      'examples/kafka/streams/WordCount.java',
      await jarsOf('examples/kafka/streams/pom.xml'),
    )
    const command = java(classPath, 'WordCount', `${brokers.cluster.folder}/state-${started++}`)
    instances.push(new Program(command, { env: { KAFKA_BROKERS: brokers.bootstrap } }))
  }

  async function counts(): Promise<number[]> {
    const latest = new Map(
      (await consumeAll(brokers.client, { topic: 'counts' })).map(({ key, value }) => [key, value]),
    )
    return words.map((word) => Number(latest.get(word) ?? 0))
  }

  async function countAgain(): Promise<void> {
    const before = await counts()
    await brokers.client.producer().send({ topic: 'sentences', value: words.join(' ') })
    await instances[0]!.until('every count rises', async () =>
      (await counts()).every((count, at) => count > before[at]!),
    )
  }

  it('shares the counting between two instances', async () => {
    for (const name of ['sentences', 'counts']) await brokers.client.admin().createTopic({ name, partitions: 4 })
    await Promise.all([startInstance(), startInstance()])
    await untilStable(instances[0]!, 'word-count')
    await instances[0]!.until('both count', () =>
      countAgain().then(() => instances.every(({ stdout }) => stdout !== '')),
    )
  })

  it('outlives a killed broker', async () => {
    await killCoordinator('word-count')
    await countAgain()
  })

  it('restores its state from the compacted changelog', async () => {
    await Promise.all(instances.splice(0).map((instance) => instance.stop()))
    expect(await compactState()).to.equal(1)
    await startInstance()
    await countAgain()
  })
})
