/**
 * A broker says who writes and reads what, over every protocol, and shows each user only what it may see.
 * Runs on: the test process with a broker in it.
 */
import { expect } from 'chai'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { flow } from '#src/client/flow/index.js'
import { type Client, connect } from '#src/client/index.js'
import { addUser, topicAcl } from '../support/access-fixture.js'
import { askBroker } from '../support/console-client.js'
import { failureOf, GrpcClient } from '../support/grpc-client.js'
import { HttpClient } from '../support/http-client.js'
import { loggedIn, rootToken, withRoot } from '../support/kafka-access.js'
import { batchOf, KafkaFixture } from '../support/kafka-fixture.js'
import { hasLoans, moveToShard } from '../support/kafka-lane.js'
import { consumeAll } from '../support/keyed-history.js'
import { edgesAround, flowReport, pipelineOf, refusalsIn } from '../support/pipeline.js'
import { BusyProducer, hasProduceSockets, socketBatches } from '../support/produce-sockets.js'
import { until } from '../support/until.js'

describe('the pipeline', () => {
  const compacted = { 'cleanup.policy': 'compact' }
  const clients: { close(): unknown }[] = []
  let fixture: KafkaFixture
  let root: Client
  let http: HttpClient

  const closing = <Closed extends { close(): unknown }>(client: Closed) => (clients.push(client), client)
  const named = async (clientName: string, token = rootToken) =>
    closing(await connect({ server: fixture.broker.url, token, clientName }))
  const create = (name: string, configs = {}) => root.admin().createTopic({ name, partitions: 1, configs })

  before(async () => {
    fixture = await KafkaFixture.start({ ...withRoot, grpcPort: 0, journalMemoryBytes: 128 << 20 })
    fixture.token = rootToken
    root = await named('console')
    http = new HttpClient(fixture.broker.port, rootToken)
  })
  after(async () => {
    for (const client of clients) await client.close()
    await fixture.broker.close()
  })

  it('names the writers of every protocol, and why their writes are refused', async () => {
    await Promise.all([create('plain'), create('table', compacted)])
    const socket = await named('socket')
    const kafka = closing(await loggedIn(fixture.broker.kafkaAddress))
    const grpc = closing(new GrpcClient(fixture.broker.grpcAddress))
    grpc.headers = { authorization: `Bearer ${rootToken}`, 'streambus-client-name': 'grpc' }
    for (const topic of ['plain', 'table']) {
      await Promise.allSettled([
        socket.producer().send({ topic, value: 'a' }),
        kafka.produce(topic, batchOf(['a'])),
        failureOf(grpc.ask('Send', { topic, records: [{ value: Buffer.from('a') }] })),
        http.ok(`POST /v1/topics/${topic}/records`, { value: 'a' }, { 'user-agent': 'curl' }),
      ])
    }
    const refusals = await refusalsIn(root, 'table', 4)
    expect(refusals.map(({ client }) => client)).to.include.members(['socket', 'grpc', 'curl'])
    for (const refusal of refusals) {
      expect(refusal).to.include({ user: 'root', error: 'INVALID_RECORD', isFinal: true })
      expect(refusal.message, refusal.client).to.match(/key/)
    }
    const edges = await edgesAround(
      root,
      'plain',
      ...refusals.map((one) => `producer:root/${one.client} > topic:plain`),
    )
    for (const edge of Object.values(edges)) expect(edge.perS, edge.from).to.be.above(0)
  })

  it('counts the writes that a shard reads from the socket itself', async function () {
    if (!hasLoans || !hasProduceSockets) return this.skip()
    await Promise.all([create('lent'), create('busy', { 'max.message.bytes': '200000' })])
    const kafka = await loggedIn(fixture.broker.kafkaAddress)
    await moveToShard(fixture, kafka, 'lent')
    const large = batchOf(['x'.repeat(5000)])
    await root.admin().alterTopicConfig('lent', { 'max.message.bytes': '2000' })
    await until(async () => (await kafka.produce('lent', large)).errorCode !== 0)
    expect((await refusalsIn(root, 'lent', 1))[0]).to.include({ error: 'MESSAGE_TOO_LARGE' })
    kafka.close()

    const busy = new BusyProducer(await named('busy'), 'busy')
    try {
      await until('a socket is in use', async () => (await fixture.metric(socketBatches)) > 0)
      const counted: number[] = []
      const { writes } = fixture.broker['gateway']!['services'].context.metrics
      const take = writes.take.bind(writes)
      writes.take = () => take().map((one) => (one.topic === 'busy' && counted.push(one.records), one))
      await until('two spans have been counted', () => counted.length > 1)
      delete writes.take
    } finally {
      await busy.stop()
    }
  })

  it('draws a flow with its reader, says why it has failed, and keeps its trimming out of the events', async () => {
    await Promise.all([create('in'), create('out')])
    await root.producer().send({ topic: 'in', value: '{"country":"DE"}' })
    const app = flow(await named('app'), 'sales')
    app
      .from('in')
      .keyBy('country', (order) => order.country)
      .aggregate('count', 0, (count) => count + 1)
      .to('out')
    const ended = app.run({ endOnSignal: false }).catch((error) => error)
    const reader = (await named('reader')).consumer({ topic: 'out', group: 'shop' })
    const reading = reader.run({ eachRecord: () => {}, endOnSignal: false })
    const wanted = ['topic:in > flow:sales', 'flow:sales > topic:out', 'topic:out > group:shop']
    const edges = await edgesAround(root, 'out', ...wanted)
    expect(Object.keys(edges).join()).not.to.contain('sales.country')
    const described = await pipelineOf(root, 'flow', 'sales')
    expect(described.steps.map(({ kind }) => kind)).to.eql(['from', 'keyBy', 'aggregate', 'to'])
    expect(described.inner).to.have.members(['sales.country', 'sales.count'])

    await until('the flow has a result', () => consumeAll(root, { topic: 'out' }).then(({ length }) => length))
    await root.admin().deleteRecords('sales.country', 0, 1)
    await root.admin().deleteRecords('in', 0, 1)
    const trimmed = await until('a deletion is an event', async () => {
      const { events } = await askBroker(root, 'GetHistory', { sinceMs: 0, topics: [] })
      const found = events.filter(({ text }) => text.includes('deleted'))
      return found.length > 0 && found.map(({ topic }) => topic)
    })
    expect(trimmed).to.eql(['in'])

    await root.producer().send({ topic: 'in', value: 'not JSON' })
    await ended
    await reader.close()
    await reading
    const stuck = (await edgesAround(root, 'out', wanted[0]!))[wanted[0]!]
    expect(stuck.problem).to.match(/^has failed: .*JSON/)
  })

  it('shows a user its own topics, without the names of others or the text of their records', async () => {
    await Promise.all([create('team', compacted), create('secret', compacted)])
    const { token } = await addUser(http, 'ann')
    await http.ok('POST /v1/acls', { acls: [topicAcl('ann', 'team', { operation: 'write' })] })
    const [ann, other] = [await named('mine', token), await named('hidden-name')]
    for (const [client, topic] of [
      [ann, 'team'],
      [other, 'team'],
      [other, 'secret'],
    ] as const) {
      await client
        .producer()
        .send({ topic, value: 'a' })
        .catch(() => {})
    }
    await askBroker(root, 'ReportFlow', {
      group: 'hidden-flow',
      json: JSON.stringify(flowReport({ inputs: ['team'] })),
    })
    await Promise.all([refusalsIn(root, 'team', 2), refusalsIn(root, 'secret', 1)])

    const refusals = await refusalsIn(ann, 'team', 2)
    expect(refusals.map(({ user, message }) => `${user} ${message !== ''}`)).to.have.members(['ann true', ' false'])
    const views = [['summary'], ['map'], ['map', 'topic:team'], ['neighbours', 'topic:team'], ['flow', 'hidden-flow']]
    for (const [view, name] of views) {
      expect(JSON.stringify(await pipelineOf(ann, view!, name)), view).not.to.match(/secret|hidden|root/)
    }
    expect((await pipelineOf(ann, 'map', 'topic:secret')).nodes).to.eql([])
    const reader = await named('reader', (await addUser(http, 'bob')).token)
    await http.ok('POST /v1/acls', { acls: [topicAcl('bob', 'team')] })
    const sent = reader.producer({ idempotent: false }).send({ topic: 'team', key: 'k', value: 'a' })
    expect(await sent.catch(({ name }) => name)).to.equal('TOPIC_AUTHORIZATION_FAILED')
    await http.ok('POST /v1/acls', { acls: [topicAcl('ann', 'team')] })
    await refusalsIn(root, 'team', 3)
    expect(JSON.stringify(await pipelineOf(ann, 'summary')), 'a refusal names its user').not.to.contain('bob')
    const forged = askBroker(ann, 'ReportFlow', { group: 'hidden-flow', json: JSON.stringify(flowReport()) })
    expect(await forged.catch(({ name }) => name)).to.equal('GROUP_AUTHORIZATION_FAILED')
  })

  it('refuses a report that is too long or malformed, and an unknown view', async () => {
    const report = (json: string) => askBroker(root, 'ReportFlow', { group: 'f', json }).catch(({ message }) => message)
    const reason = 'x'.repeat(fixedLimits.flowReportCharacters)
    expect(await report(JSON.stringify(flowReport({ reason })))).to.contain('at most 16000')
    for (const json of ['{', 'null', '{"state":"running"}']) expect(await report(json)).to.contain('malformed')
    expect(await pipelineOf(root, 'flows').catch(({ message }) => message)).to.contain('view is "flows"')
  })

  it('says so when there are more groups of workers than it reads', async () => {
    const configs = { ...compacted, 'key.index': 'latest' }
    for (let group = 0; group <= fixedLimits.connectorGroups; group++) {
      await Promise.all([create(`_connectors-g${group}`, configs), create(`_connector_state-g${group}`, configs)])
    }
    await until(async () => /only 16 groups.*--group g9$/.test((await pipelineOf(root, 'summary')).connectorError))
  })
})
