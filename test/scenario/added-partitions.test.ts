/**
 * Partitions that are added while live reads over HTTP, and the producers and consumers of the same client, run.
 * Runs on: the test process, with a broker in it.
 */
import { expect } from 'chai'
import { type Broker, startBroker } from '#src/broker/start-broker.js'
import { type Client, connect } from '#src/client/index.js'

describe('a topic that gets more partitions', () => {
  let broker: Broker
  let client: Client

  before(async () => {
    broker = await startBroker({ temporary: true, port: 0, shards: 1, journalMemoryBytes: 4 << 20, pinShards: false })
    client = await connect(broker.url)
  })

  after(async () => {
    await client.close()
    await broker.close()
  })

  it('is used whole at once by the client that has added them', async () => {
    await client.admin().createTopic({ name: 'own' })
    const topic = client.topic<string>('own')
    const producer = topic.producer({ partitioner: ({ partitionCount }) => partitionCount - 1 })
    const records = topic.consumer().records()
    await producer.send({ value: 'first' })
    await records.next()
    await client.admin().addPartitions('own', { partitions: 3 })
    expect((await producer.send({ value: 'second' })).partition).to.equal(2)
    expect((await records.next()).value).to.include({ partition: 2, value: 'second' })
  })

  it('is followed whole by live reads over HTTP, unless they name partitions', async () => {
    await client.admin().createTopic({ name: 'live' })
    const open = (query: string) => fetch(`http://127.0.0.1:${broker.port}/v1/topics/live/records?from=latest&${query}`)
    const textUntil = async ({ body }: Response, wanted: string): Promise<string> => {
      let text = ''
      for await (const piece of body!.pipeThrough(new TextDecoderStream())) if ((text += piece).includes(wanted)) break
      return text
    }
    const [named, ...whole] = await Promise.all(
      ['live=sse&partition=0', 'live=sse', 'live=body&filter=added'].map(open),
    )
    await client.admin().addPartitions('live', { partitions: 2 })
    await client.producer().send({ topic: 'live', partition: 1, value: 'added' })
    const [events, lines] = await Promise.all(whole.map((answer) => textUntil(answer, 'added')))
    expect(events).to.match(/id: t0_1\.\w+\ndata: .*"added"/)
    expect(lines).to.include('"added"')
    await client.producer().send({ topic: 'live', partition: 0, value: 'named' })
    expect(await textUntil(named!, 'named')).to.not.include('added')
  })
})
