/**
 * A dead-letter topic that existed with the default retention keeps its letters, whoever writes them.
 * Runs on: the test process with a broker in it.
 */
import { expect } from 'chai'
import { flow } from '#src/client/flow/index.js'
import { type Client, connect } from '#src/client/index.js'
import { addUser } from '../support/access-fixture.js'
import { GrpcClient } from '../support/grpc-client.js'
import { HttpClient } from '../support/http-client.js'
import { loggedIn, rootToken, withRoot } from '../support/kafka-access.js'
import { KafkaFixture } from '../support/kafka-fixture.js'
import { quiet } from '../support/queue-fixture.js'
import { until } from '../support/until.js'

describe('a dead-letter topic that exists', () => {
  const week = String(7 * 86_400_000)
  const setting = 'errors.deadletterqueue.topic.name'
  let fixture: KafkaFixture
  let root: Client
  /** It may produce and consume, but change no topic's settings. */
  let app: Client
  let token: string

  const retentionOf = async (topic: string) => (await root.admin().describeTopic(topic)).configs['retention.ms']

  before(async () => {
    fixture = await KafkaFixture.start({ ...withRoot, grpcPort: 0 })
    root = await connect({ server: fixture.broker.url, token: rootToken })
    const rights = { roles: ['produce', 'consume'], topics: ['*'] }
    token = (await addUser(new HttpClient(fixture.broker.port, rootToken), 'app', rights)).token
    app = await connect({ server: fixture.broker.url, token })
    await root.admin().createTopic({ name: 'in' })
  })
  after(async () => {
    await Promise.all([root.close(), app.close()])
    await fixture.broker.close()
  })

  const users: Record<string, (deadLetters: string) => Promise<unknown>> = {
    run: (deadLetters) =>
      app.consumer({ topic: 'in', group: deadLetters, untilEnd: true }).run({ eachRecord() {}, deadLetters }),
    transform: (deadLetters) => {
      const consumer = app.consumer({ topic: 'in', group: deadLetters, untilEnd: true })
      return app.producer({ transactionalId: deadLetters }).transform(consumer, () => {}, { deadLetters })
    },
    flow: (deadLetters) => {
      const running = flow(app, deadLetters, { deadLetters })
      running.from('in')
      return running.run({ untilEnd: true })
    },
    async grpc(deadLetterTopic) {
      const grpc = new GrpcClient(fixture.broker.grpcAddress)
      grpc.headers = { authorization: `Bearer ${token}` }
      const join = { group: deadLetterTopic, topics: ['in'], retry: { deadLetterTopic } }
      const call = grpc.open('Consume', { join })
      await until(() => call.messages.length > 0)
      call.ended.catch(() => {})
      grpc.close()
    },
    async queue(deadLetters) {
      const name = deadLetters.replace(/\.dead$/, '')
      await root.admin().createTopic({ name })
      await app.queue(name).add(1)
    },
    async share(value) {
      const kafka = await loggedIn(fixture.broker.kafkaAddress)
      const configs = [{ name: setting, configOperation: 0, value }]
      await kafka.ask('IncrementalAlterConfigs', { resources: [{ resourceType: 32, resourceName: value, configs }] })
      kafka.close()
    },
  }

  for (const [name, use] of Object.entries(users)) {
    it(`keeps its letters, unless it has a retention of its own: ${name}`, async () => {
      const topics = [`${name}.dead`, `${name}-chosen.dead`]
      await root.admin().createTopic({ name: topics[0]! })
      await root.admin().createTopic({ name: topics[1]!, configs: { 'retention.ms': week } })
      for (const topic of topics) await use(topic)
      expect(await Promise.all(topics.map(retentionOf))).to.eql(['-1', week])
    })
  }

  it("keeps a queue's letters after the topic was recreated beside a running worker", async () => {
    const queue = root.queue('mail')
    await queue.add('works')
    const working = queue.work({ ...quiet, retry: { attempts: 1 } }, ({ value }) => expect(value).to.equal('works'))
    await until(async () => (await queue.describe()).done === 1)
    await root.admin().deleteTopic('mail.dead')
    await root.admin().createTopic({ name: 'mail.dead' })
    await queue.add('fails')
    await until(async () => (await retentionOf('mail.dead')) === '-1')
    await queue.close()
    await working
  })
})
