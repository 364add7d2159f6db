/**
 * Share consumers of other projects on three brokers: two workers of each library share a queue, and outlive its
 * coordinator. The tests of each library build on those before them.
 * Runs on: the test process, three broker processes, the programs.
 */
import { expect } from 'chai'
import { until } from '../support/cluster-fixture.js'
import { type ApiName, KafkaClient, type RequestOf } from '../support/kafka-client.js'
import { type KafkaBrokers, threeBrokers } from './brokers.js'
import { type Example, shareWorkers, testsOfFranzGo } from './examples.js'
import { patienceMs, Program, run, skipWithout } from './program.js'
import { coordinatorOf } from './shop.js'

const partitionCount = 3

describe('share consumers in Java', () => testWorkers(shareWorkers.Java))
describe('share consumers in confluent-kafka', () => testWorkers(shareWorkers['confluent-kafka']))

function testWorkers(example: Example): void {
  const name = 'jobs'
  let brokers: Awaited<ReturnType<typeof threeBrokers>>
  let workers: Program[]
  /** The id of a broker that isn't killed. */
  let alive = 0

  before(async function () {
    skipWithout(this, ...example.needs)
    const command = await example.build()
    brokers = await threeBrokers()
    await brokers.client.admin().createTopic({ name, partitions: partitionCount })
    await brokers.client.admin().createTopic({ name: 'letters' })
    await configure({
      'share.auto.offset.reset': 'earliest',
      'share.delivery.count.limit': '4',
      'errors.deadletterqueue.topic.name': 'letters',
      'errors.deadletterqueue.copy.record.enable': 'true',
    })
    workers = [0, 1].map(() => new Program(command, { env: { KAFKA_BROKERS: brokers.bootstrap, KAFKA_GROUP: name } }))
  })

  after(() => brokers?.close())

  async function ask<Name extends ApiName>(api: Name, fields: Partial<RequestOf<Name>>) {
    const addresses = brokers.cluster.kafkaServers
    const coordinator = await coordinatorOf({ ...brokers, bootstrap: addresses[alive]! }, name)
    const client = await KafkaClient.connect(addresses[coordinator]!)
    return client.ask(api, fields).finally(() => client.close())
  }

  async function configure(entries: Record<string, string>): Promise<void> {
    const configs = Object.entries(entries).map(([key, value]) => ({ name: key, value, configOperation: 0 }))
    const resources = [{ resourceType: 32, resourceName: name, configs }]
    expect((await ask('IncrementalAlterConfigs', { resources })).responses[0]).to.include({ errorCode: 0 })
  }

  async function add(...values: string[]): Promise<void> {
    const producer = brokers.client.producer()
    await Promise.all(values.map((value, at) => producer.send({ topic: name, partition: at % partitionCount, value })))
  }

  /** The delivery counts that the workers have printed for a job. */
  const countsOf = (word: 'got' | 'done', job: string): number[] =>
    workers
      .flatMap(({ stdout }) => [...stdout.matchAll(new RegExp(`^${word} ${job} (\\d+)\\n`, 'gm'))])
      .map((match) => Number(match[1]))
      .sort((one, other) => one - other)

  async function untilNoLag(): Promise<void> {
    await workers[0]!.until('the group has no lag', async () => {
      const answer = await ask('DescribeShareGroupOffsets', { groups: [{ groupId: name, topics: null }] }).catch(
        () => undefined,
      )
      return answer?.groups[0]!.topics[0]?.partitions.filter(({ lag }) => lag === 0).length === partitionCount
    })
  }

  it('form a group', () =>
    workers[0]!.until('both are members', async () => {
      const { groups } = await ask('ShareGroupDescribe', { groupIds: [name] })
      return groups[0]!.members.length === 2
    }))

  it('accept, renew, release and reject jobs, and see their delivery counts', async () => {
    const expected = { good: [1], slow: [1], flaky: [1, 2], bad: [1], poison: [1, 2, 3, 4] }
    const jobs = Object.keys(expected)
    // It goes alone, because Java's client can hang if it commits a renewal together with other brokers' records.
    await add('slow')
    await workers[0]!.until('the renewed job is done', () => countsOf('done', 'slow').length > 0)
    await add(...jobs.filter((job) => job !== 'slow'))
    const totalOf = (word: 'got' | 'done'): number => jobs.flatMap((job) => countsOf(word, job)).length
    await workers[0]!.until('all have ended', () => totalOf('got') >= 9 && totalOf('done') >= 3)
    await untilNoLag()
    expect(Object.fromEntries(jobs.map((job) => [job, countsOf('got', job)]))).to.deep.equal(expected)
  })

  it('leave dead letters of the rejected job and of the one that always fails', async () => {
    const letters: unknown[] = []
    for await (const letter of brokers.client.consumer({ topic: 'letters', untilEnd: true }).records()) {
      letters.push(letter.text())
    }
    expect(letters).to.have.members(['bad', 'poison'])
  })

  it('lose no job and repeat no confirmed one when their coordinator is killed', async () => {
    const jobs: string[] = []
    const addMore = (): Promise<void> => {
      jobs.push(...Array.from({ length: 60 }, (_, at) => `good-${jobs.length + at}`))
      return add(...jobs.slice(-60))
    }
    // The locks of the killed broker's sessions have to expire.
    await configure({ 'share.record.lock.duration.ms': '5000' })
    const coordinator = await coordinatorOf(brokers, name)
    alive = (coordinator + 1) % 3
    for (let round = 0; round < 5; round++) await addMore()
    await Promise.all([addMore(), brokers.cluster.brokers[coordinator]!.kill()])
    await addMore()
    await until('every job is delivered', () => jobs.every((job) => countsOf('got', job).length > 0), patienceMs)
    await untilNoLag()
    const repeated = jobs.filter((job) => countsOf('done', job)[0]! < countsOf('got', job).at(-1)!)
    expect(repeated).to.deep.equal([])
    expect(jobs.filter((job) => new Set(countsOf('got', job)).size < countsOf('got', job).length)).to.deep.equal([])
    for (const worker of workers) expect(worker.isRunning, worker.report).to.equal(true)
  })
}

describe("franz-go's own tests of share groups", () => {
  let brokers: KafkaBrokers

  after(() => brokers?.close())

  it('pass on three brokers, and none is skipped', async function () {
    this.timeout(360_000)
    skipWithout(this, ...testsOfFranzGo.needs)
    const tests = await testsOfFranzGo.build()
    brokers = await threeBrokers()
    const env = { KGO_SEEDS: brokers.bootstrap, KGO_TEST_RF: '3', KGO_LOG_LEVEL: 'none' }
    const output = await run([...tests, '-test.v', '-test.run', 'Share'], { env })
    expect(output).not.to.include('--- SKIP')
    for (const test of ['', 'ETL', 'AckOnClose', 'OffsetsAdmin']) {
      expect(output).to.include(`--- PASS: TestShareGroup${test} `)
    }
  })
})
