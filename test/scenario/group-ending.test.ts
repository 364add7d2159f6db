/**
 * Commits that come too late: after a member has left its group, or its client is closed.
 * Runs on: the test process, with a broker in it.
 */
import { expect } from 'chai'
import { type Broker, startBroker } from '#src/broker/start-broker.js'
import { PrintedPositions } from '#src/cli/records/printed-positions.js'
import { type Client, connect } from '#src/client/index.js'

describe('a member that has left its group', () => {
  let broker: Broker
  let client: Client

  before(async () => {
    broker = await startBroker({ temporary: true, port: 0 })
  })

  after(() => broker.close())

  beforeEach(async () => {
    client = await connect(broker.url)
  })

  afterEach(() => client.close())

  it('fails a commit on its closed client, instead of retrying for ever', async () => {
    await client.admin().createTopic({ name: 'closed', partitions: 1 })
    await client.producer().send({ topic: 'closed', value: 'a' })
    const consumer = client.consumer({ topic: 'closed', group: 'closed', from: 'earliest', commit: 'manual' })
    for await (const batch of consumer) if (batch.nextOffset === 1) break
    await client.close()
    const outcome = await consumer.commit({ topic: 'closed', partition: 0, nextOffset: 1 }).catch((error) => error)
    expect(outcome.message).to.equal('the client is closed')
  })

  it('gets no commit from the command line for partitions that it has released', async () => {
    const place = { topic: 't', partition: 0 }
    const commits: number[] = []
    let position = 3
    const consumer = {
      assigned: () => [place],
      position: () => position,
      commit: async ({ nextOffset }) => void commits.push(nextOffset),
    }
    const positions = new PrintedPositions(consumer, expect.fail)
    positions.end()
    await positions.release([place])
    position = 4
    await positions.storeAll()
    expect(commits).to.deep.equal([3])
    positions.forget([place])
    await positions.storeAll()
    expect(commits, 'once it is assigned again').to.deep.equal([3, 4])
  })
})
