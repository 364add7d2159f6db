/**
 * The timestamps that a broker gives to records while a chaos experiment has moved its clock.
 * Runs on: the test process, with a broker in it.
 */
import { expect } from 'chai'
import { keepTrueTime } from '#core/base/chaos/true-time.js'
import { GrpcClient } from '../support/grpc-client.js'
import { HttpClient } from '../support/http-client.js'
import { JsonSocket } from '../support/json-socket.js'
import { QueueFixture, untilCounts } from '../support/queue-fixture.js'

describe('a record that the broker dates', () => {
  const fixture = new QueueFixture()
  const trueMs = Date.now() - 600_000
  let http: HttpClient

  before(async () => {
    await fixture.start({ grpcPort: 0 })
    http = new HttpClient(fixture.broker.port)
    keepTrueTime(() => trueMs + 0.5)
  })
  after(async () => {
    keepTrueTime(undefined)
    await fixture.stop()
  })

  async function timesIn(topic: string): Promise<number[]> {
    const times: number[] = []
    for await (const record of fixture.client.consumer({ topic, untilEnd: true }).records()) {
      times.push(record.timestampMs)
    }
    return times
  }

  it('has the true time, whichever protocol wrote it', async () => {
    const [topic, record] = ['table', { key: 'k', value: 'v' }]
    await fixture.client.admin().createTopic({ name: topic, configs: { 'key.index': 'latest' } })
    await http.ok(`POST /v1/topics/${topic}/records`, record)
    await http.ok(`POST /v1/topics/${topic}/records?key=k`, 'v')
    await http.ok(`PUT /v1/topics/${topic}/keys/k`, 'v')
    const socket = await JsonSocket.open(fixture.server)
    await socket.ask({ op: 'produce', topic, ...record }).finally(() => socket.close())
    const grpc = new GrpcClient(fixture.broker.grpcAddress)
    try {
      await grpc.ask('Send', { topic, records: [record] })
      await grpc.ask('PutKey', { topic, record })
    } finally {
      grpc.close()
    }
    expect(await timesIn(topic)).to.deep.equal(Array(6).fill(trueMs))
  })

  it('has the true time if it is a job or its dead letter', async () => {
    const queue = fixture.newQueue()
    await queue.add('first')
    await http.ok(`POST /v1/queues/${queue.name}/jobs`, { value: 'second' })
    await fixture.settle(queue, [{ ...(await fixture.take(queue))[0], outcome: 2 }])
    await untilCounts(queue, { dead: 1 })
    expect((await timesIn(queue.name))[1]).to.equal(trueMs)
    expect(await timesIn(`${queue.name}.dead`)).to.deep.equal([trueMs])
  })
})
