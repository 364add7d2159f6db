/**
 * Locks over HTTP and gRPC belong to no connection, and the longest name makes a queue like any other.
 * Runs on: the test process with a broker in it. Touches: a temporary folder.
 */
import { once } from 'node:events'
import { request } from 'node:http'
import { json } from 'node:stream/consumers'
import { expect } from 'chai'
import { queueLimits } from '#core/base/config/queue-limits.js'
import { type Broker, startBroker } from '#src/broker/start-broker.js'
import { GrpcClient } from '../support/grpc-client.js'
import { until } from '../support/until.js'

describe('a queue over connections that last for one call', () => {
  let broker: Broker

  before(async () => {
    broker = await startBroker({ port: 0, grpcPort: 0, shards: 1, temporary: true })
  })
  after(() => broker.close())

  async function http(path: string, body?: object): Promise<any> {
    const options = { method: body ? 'POST' : 'GET', agent: false, headers: { 'content-type': 'application/json' } }
    const sent = request(`http://127.0.0.1:${broker.port}/v1/queues/${path}`, options).end(JSON.stringify(body))
    const closed = once(sent, 'close')
    const answer = await json((await once(sent, 'response'))[0])
    await closed
    return answer
  }

  function grpc(method: string, fields: object): Promise<any> {
    const client = new GrpcClient(broker.grpcAddress!)
    return client.ask(method, fields).finally(() => client.close())
  }

  it('keeps the lock of a worker over HTTP', async () => {
    await http('http/jobs', { value: 1 })
    const [{ receipt }] = (await http('http/take', { lockMs: queueLimits.maxLockMs })).items
    expect((await http('http/take', { waitMs: 0 })).items).to.deep.equal([])
    expect((await http('http/settle', { settle: [{ receipt, outcome: 'done' }] })).stale).to.deep.equal([])
  })

  it('keeps the lock of a worker over gRPC', async () => {
    await http('grpc/jobs', { value: 1 })
    const worker = { queue: 'grpc', worker: 'w' }
    const { jobs } = await grpc('TakeJobs', { ...worker, maxJobs: 1, waitMs: 20_000, lockMs: queueLimits.maxLockMs })
    expect((await http('grpc/take', { waitMs: 0 })).items).to.deep.equal([])
    await grpc('SettleJobs', { ...worker, settlements: [{ receipt: jobs[0].receipt, outcome: 'OUTCOME_DONE' }] })
    expect(await http('grpc')).to.include({ done: 1 })
  })

  it('has dead letters of its own, also with the longest name', async () => {
    const stem = 'q'.repeat(queueLimits.nameCharacters - 1)
    const topics: string[] = []
    for (const name of [stem.slice(4), `${stem}a`, `${stem}b`]) {
      await http(`${name}/jobs`, { value: 1 })
      const [{ receipt }] = (await http(`${name}/take`, {})).items
      await http(`${name}/settle`, { settle: [{ receipt, outcome: 'reject' }] })
      await until('the letter is stored', async () => (await http(name)).dead === 1)
      topics.push((await http(name)).deadLetterTopic)
    }
    expect(topics[0]).to.equal(`${stem.slice(4)}.dead`)
    expect(topics[1])
      .to.match(/^q{231}-[\da-f]{12}\.dead$/)
      .and.not.equal(topics[2])
  })
})
