/**
 * A consumer that needs more subscriptions than the broker gives it never leaves partitions out in silence.
 * Runs on: the test process, with a broker in it. Touches: child processes.
 */
import { expect } from 'chai'
import { type Broker, startBroker } from '#src/broker/start-broker.js'
import { type Client, connect } from '#src/client/index.js'
import { runCli } from '../../support/run-cli.js'
import { until } from '../../support/until.js'

describe('a consumer at the limits of subscriptions', () => {
  const topic = 'wide'
  const partitions = 1001
  let broker: Broker
  let client: Client
  let warnings: string[]
  const onWarning = ({ message }) => void warnings.push(message)

  async function countOf(options): Promise<number> {
    let count = 0
    for await (const _ of client.consumer({ topic, onWarning, ...options }).records()) count++
    return count
  }

  before(async () => {
    broker = await startBroker({ temporary: true, port: 0, shards: 1, pinShards: false })
    await using first = await connect(broker.url)
    await first.admin().createTopic({ name: topic, partitions })
    const records = Array.from({ length: partitions }, (_, partition) => ({ topic, partition, value: 'x' }))
    await first.producer().sendBatch(records)
  })
  beforeEach(async () => {
    client = await connect(broker.url)
    warnings = []
  })
  afterEach(() => client.close())
  after(() => broker.close())

  it('fails if it could never follow all its partitions', async () => {
    const error = await countOf({}).catch((error) => error)
    expect(error).to.include({ name: 'THROTTLING_QUOTA_EXCEEDED', retriable: false })
    expect(error.message).to.contain('1001 partitions').and.contain('maxSubscriptionsPerConnection (1000)')
  })

  it('fails with a filter at the limit of those', async () => {
    const some = Array.from({ length: 501 }, (_, partition) => partition)
    const error = await countOf({ filter: 'x', partitions: some }).catch((error) => error)
    expect(error.message).to.contain('501 partitions').and.contain('500 of them yours')
  })

  it('reads them in turns with untilEnd', async () => {
    expect(await countOf({ untilEnd: true })).to.equal(partitions)
    expect(warnings).to.deep.equal([])
  })

  it('warns once in a group, whose further members can take the rest', async () => {
    void countOf({ group: 'g' })
    await until(() => warnings.length > 0)
    await using other = await connect(broker.url)
    void other.consumer({ topic, group: 'g', onWarning: () => {} }).run({ eachRecord: () => {} })
    const lagOf = async () => (await client.admin().describeGroup('g')).partitions.map(({ lagRecords }) => lagRecords)
    await until(async () => (await lagOf()).filter((lag) => lag === 0).length === partitions)
    expect(warnings).to.have.length(1)
  })

  it('warns while other consumers hold the subscriptions, and continues after them', async () => {
    const holder = client.consumer({ topic, partitions: Array.from({ length: 1000 }, (_, partition) => partition) })
    await until(() => Object.keys(holder.positions()).length === 1000)
    const count = countOf({ partitions: [1000], untilEnd: true })
    await until(() => warnings.length > 0)
    await holder.close()
    expect(await count).to.equal(1)
  })

  it('ends consume --by-time, which needs all partitions at once', async () => {
    const small = await startBroker({ temporary: true, port: 0, shards: 1, maxSubscriptionsPerConnection: 2 })
    await using _ = { [Symbol.asyncDispose]: () => small.close() }
    await using writer = await connect(small.url)
    await writer.admin().createTopic({ name: topic, partitions: 3 })
    // Each partition has more than the reader takes in advance, so no subscription ends early.
    for (let number = 0; number < 12; number++)
      await writer.producer({ compression: 'none' }).send({ topic, partition: number % 3, value: 'x'.repeat(200_000) })
    const { exitCode, stdout, stderr } = await runCli(['consume', topic, '--by-time', '--server', small.url])
    expect([exitCode, stdout]).to.deep.equal([1, ''])
    expect(stderr.replace(/\s+/g, ' ')).to.contain('--by-time reads 3 partitions at once')
  })
})
