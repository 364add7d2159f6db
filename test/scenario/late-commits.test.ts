/**
 * Commits that reach the coordinator long after a member sent them, as those in a frozen broker's socket do.
 * Runs on: the test process, with a broker in it.
 */
import { expect } from 'chai'
import { Api } from '#core/wire/protocol/codecs.generated.js'
import { type Broker, startBroker } from '#src/broker/start-broker.js'
import type { Call } from '#src/client/connection.js'
import { type Client, type Consumer, connect } from '#src/client/index.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { until } from '../support/until.js'

describe('a late commit', () => {
  let folder: string
  let broker: Broker
  let client: Client
  let consumer: Consumer
  let send: (call: Call<unknown>) => Promise<unknown>
  let commits: Call<unknown>[]
  let losesAnswer = false
  let group = ''

  const committed = async (): Promise<number> =>
    (await client.admin().describeGroup(group)).partitions[0]!.committedOffset
  const commit = (nextOffset: number): Promise<void> => consumer.commit({ topic: 'orders', partition: 0, nextOffset })

  before(async () => {
    folder = temporaryFolder()
    broker = await startBroker({ dataFolder: folder, port: 0, shards: 1, logLevel: 'error' })
    client = await connect({ server: broker.url })
    await client.admin().createTopic({ name: 'orders' })
    const producer = client.producer()
    await Promise.all(Array.from({ length: 10 }, () => producer.send({ topic: 'orders', value: 'x' })))
    const { connection } = client
    const request = connection.request.bind(connection)
    send = request
    connection.request = async (call, options) => {
      if (![Api.CommitOffsets, Api.RewindOffsets].includes(call.api as never)) return request(call, options)
      commits.push(call)
      if (losesAnswer) await request(call, options)
      losesAnswer = false
      return request(call, options)
    }
  })

  beforeEach(async () => {
    group += 'g'
    commits = []
    consumer = client.consumer({ topic: 'orders', group, commit: 'manual' })
    void consumer.run({ eachRecord: () => undefined })
    await until('it has read all', () => consumer.position(0) === 10)
  })

  afterEach(() => consumer.close())

  after(async () => {
    await client?.close()
    await broker?.close()
  })

  it('does not undo a commit backwards', async () => {
    await commit(9)
    await commit(2)
    await send(commits.at(-2)!)
    expect(await committed()).to.equal(2)
  })

  it('does not repeat a commit backwards', async () => {
    await commit(9)
    await commit(2)
    await commit(5)
    await send(commits.at(-2)!)
    expect(await committed()).to.equal(5)
  })

  it('is no obstacle to a member that missed the answer to its commit backwards', async () => {
    await commit(9)
    losesAnswer = true
    await commit(2)
    expect(await committed()).to.equal(2)
    await commit(5)
    expect(await committed()).to.equal(5)
  })
})
