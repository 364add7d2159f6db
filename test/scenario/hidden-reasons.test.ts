/**
 * The reason of a failure may quote a record or name a topic, so only those who may read the topic get it.
 * Runs on: the test process with a broker in it.
 */
import { expect } from 'chai'
import { flow } from '#src/client/flow/index.js'
import { type Client, connect } from '#src/client/index.js'
import { commitOffsets } from '#src/client/processing/group-calls.js'
import { addUser, topicAcl } from '../support/access-fixture.js'
import { askBroker } from '../support/console-client.js'
import { GrpcClient } from '../support/grpc-client.js'
import { HttpClient } from '../support/http-client.js'
import { loggedIn, rootToken, withRoot } from '../support/kafka-access.js'
import { KafkaFixture } from '../support/kafka-fixture.js'
import { pipelineOf } from '../support/pipeline.js'
import { quiet } from '../support/queue-fixture.js'
import { until } from '../support/until.js'

describe('the reasons of failures', () => {
  let fixture: KafkaFixture
  let root: Client
  let rootHttp: HttpClient
  /** She may do all with groups, read `orders`, and see that the topics `seen*` exist. */
  let ann: Client
  let token: string

  before(async () => {
    fixture = await KafkaFixture.start({ ...withRoot, grpcPort: 0 })
    root = await connect({ server: fixture.broker.url, token: rootToken })
    rootHttp = new HttpClient(fixture.broker.port, rootToken)
    token = (await addUser(rootHttp, 'ann')).token
    const acls = [
      topicAcl('ann', '*', { resource: 'group', operation: 'all' }),
      topicAcl('ann', 'orders'),
      topicAcl('ann', 'seen', { pattern: 'prefixed', operation: 'describe' }),
    ]
    await rootHttp.ok('POST /v1/acls', { acls })
    ann = await connect({ server: fixture.broker.url, token })
    for (const name of ['payroll', 'seen', 'orders']) {
      await root.admin().createTopic({ name })
      await root
        .topic(name)
        .producer()
        .send({ value: `content of ${name}`, timestampMs: Date.now() - 60_000 })
    }
  })
  after(async () => {
    await Promise.all([root.close(), ann.close()])
    await fixture.broker.close()
  })

  it("of a flow need the right to read the flow's topics", async () => {
    for (const topic of ['payroll', 'seen', 'orders']) {
      const app = flow(root, `flow${topic.length}`)
      app.from<string>(topic).map((value) => expect.fail(value))
      await app.run({ endOnSignal: false }).catch(() => {})
    }
    expect(JSON.stringify(await pipelineOf(root, 'summary'))).to.match(/content of payroll/)
    const { flows } = await pipelineOf(ann, 'summary')
    expect(flows.map(({ problem }) => problem)).to.eql(Array(3).fill('has failed'))
    expect(flows.map(({ reason }) => /content of \w+/.exec(reason)?.[0] ?? [])).to.eql([[], 'content of orders', []])
    for (const [view, name] of [['summary'], ['flow', 'flow7'], ['flow', 'flow4'], ['map', 'topic:seen']]) {
      expect(JSON.stringify(await pipelineOf(ann, view!, name)), view).not.to.match(/payroll|content of seen/)
    }
  })

  it("of a group need the right to read the record's topic, in every protocol", async () => {
    const offsets = await Promise.all(
      ['seen', 'orders'].map(async (name) => {
        const [{ topicId }, reason] = [await root.admin().describeTopic(name), `content of ${name}`]
        const metadata = JSON.stringify({ stopped: reason, failures: { attempts: 3, reason } })
        return { topicId, partition: 0, offset: 0, leaderEpoch: -1, metadata }
      }),
    )
    await root.connection.request(commitOffsets({ group: 'billing', memberId: '', memberEpoch: -1, offsets }))
    const kafka = await loggedIn(fixture.broker.kafkaAddress, 'ann', token)
    const stopsIn = (topic: string) =>
      until(async () => {
        const { edges } = await pipelineOf(ann, 'map', `topic:${topic}`)
        return edges.find(({ to, problem }) => to === 'group:billing' && problem.includes('has stopped'))
      })
    const answers = [
      await ann.admin().describeGroup('billing'),
      await kafka.ask('OffsetFetch', { groups: [{ groupId: 'billing', topics: null }] }, 8),
      [await stopsIn('seen'), await stopsIn('orders')],
    ]
    kafka.close()
    for (const text of answers.map((answer) => JSON.stringify(answer))) {
      expect(text).to.contain('content of orders').and.to.contain('may not read').and.not.to.contain('content of seen')
    }
  })

  it("of a queue need the right to read its topic, and its settings don't name a hidden topic", async () => {
    const queue = root.queue('seen-jobs')
    await root.admin().createTopic({ name: 'seen-letters', configs: { 'max.message.bytes': 128 } })
    await queue.add(1)
    const options = { ...quiet, retry: { attempts: 1 }, deadLetters: 'seen-letters' }
    const working = queue.work(options, () => expect.fail())
    await until(async () => /seen-letters/.test((await queue.describe()).problem))
    await queue.close()
    await working
    const http = new HttpClient(fixture.broker.port, token)
    const problems = [await http.ok('GET /v1/queues/seen-jobs'), ...(await http.ok('GET /v1/queues')).items]
    for (const { problem } of problems) expect(problem).to.equal("it can't read a topic or store its dead letters")

    await root.queue('orders').configure({ 'errors.deadletterqueue.topic.name': 'payroll' })
    await root.queue('orders').add(1)
    const kafka = await loggedIn(fixture.broker.kafkaAddress, 'ann', token)
    const grpc = new GrpcClient(fixture.broker.grpcAddress)
    grpc.headers = { authorization: `Bearer ${token}` }
    const opening = { group: 'orders', topic: 'orders', partitions: 1, isWorker: true, settings: [] }
    const answers = [
      await ann.queue('orders').describe(),
      await ann.queue('orders').configure({}),
      Buffer.from((await askBroker(ann, 'OpenQueue', opening)).json).toString(),
      await http.ok('PATCH /v1/queues/orders', { settings: { 'share.delivery.count.limit': '3' } }),
      await grpc.ask('DescribeQueue', { queue: 'orders' }),
      await kafka.ask('DescribeConfigs', {
        resources: [{ resourceType: 32, resourceName: 'orders', configurationKeys: null }],
      }),
    ]
    kafka.close()
    grpc.close()
    for (const text of answers.map((answer) => JSON.stringify(answer))) {
      expect(text).to.contain('share.delivery.count.limit').and.not.to.contain('payroll')
    }
    expect(JSON.stringify((await root.queue('orders').describe()).settings)).to.contain('payroll')
  })
})
