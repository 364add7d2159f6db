/**
 * A record goes from a topic to a webhook. test/connect has the rest.
 * Runs on: the test process with a broker and the endpoint, a worker.
 */
import { expect } from 'chai'
import { Webhook } from 'standardwebhooks'
import { Endpoint, secret, TestWorker } from '../connect/workers.js'
import { type KafkaBrokers, oneBroker } from '../kafka/brokers.js'

describe('a connector that calls a webhook', () => {
  const topic = 'hook'
  let broker: KafkaBrokers
  let endpoint: Endpoint

  before(async () => void ([broker, endpoint] = await Promise.all([oneBroker(), new Endpoint().start()])))
  after(() => broker.close().then(() => endpoint.close()))

  it('signs with each secret as the standardwebhooks package expects', async () => {
    const [second, wrong] = ['A', 'B'].map((letter) => `whsec_${letter.repeat(32)}`)
    await broker.client.admin().createTopic({ name: topic })
    const values = [null, '{"name": "Zoë"}']
    await broker.client.producer().sendBatch(values.map((value) => ({ topic, key: 'é\r\nx: y', value })))
    const signing = { secret: `${secret} ${second}`, authorization: 'Bearer abc' }
    const config = { 'connector.class': 'webhook', topics: topic, url: endpoint.url, ...signing }
    const worker = new TestWorker(broker.server, { [topic]: config }, ['--group', topic])
    await worker.until('the record arrives', () => endpoint.accepted.length > 0)
    const [{ body, headers }] = endpoint.requests
    for (const key of [secret, second]) expect(new Webhook(key).verify(body, headers)).to.deep.equal({ name: 'Zoë' })
    expect(() => new Webhook(wrong).verify(body, headers)).to.throw()
    const { topicId } = await broker.client.admin().describeTopic(topic)
    expect(headers).to.include({
      'webhook-id': `${topicId}_0_1`,
      'streambus-key': '%C3%A9%0D%0Ax%3A%20y',
      authorization: 'Bearer abc',
    })
    expect(worker.stderr).to.contain('running').and.not.contain(secret)
  })
})
