/**
 * Changes of users and ACLs reach the open connections of every protocol, on every broker.
 * Runs on: the test process, with three brokers in it.
 */
import { expect } from 'chai'
import { addUser, root, rootEntry, topicAcl } from '../support/access-fixture.js'
import { TestCluster, until } from '../support/cluster-fixture.js'
import { failureOf, GrpcClient } from '../support/grpc-client.js'
import { HttpClient } from '../support/http-client.js'
import { JsonSocket } from '../support/json-socket.js'
import { KafkaClient } from '../support/kafka-client.js'
import { runCli } from '../support/run-cli.js'

describe('users in a cluster', () => {
  const topic = 'orders'
  const ids = [0, 1, 2]
  const opened: { close(): void }[] = []
  let cluster: TestCluster
  const admin = (id = 0) => new HttpClient(cluster.broker(id).port, root.token)
  const isEverywhere = () => {
    const { version } = cluster.broker(0).image()
    return until(() => cluster.running.every((broker) => broker.image().version >= version))
  }

  before(async () => {
    cluster = await TestCluster.start({ kafka: true, config: { grpcPort: 0, tokenEntries: rootEntry } })
    await until(async () => (await admin().send('POST /v1/users', { name: 'first' })).ok)
    await admin().ok('POST /v1/topics', { name: topic })
    await until(async () => (await admin().send(`POST /v1/topics/${topic}/records`, 'apple')).ok)
  })
  afterEach(() => opened.splice(0).forEach((one) => one.close()))
  after(() => cluster.close())

  /** Opens a reader on each protocol. The returned function waits until all have ended with the error. */
  async function readersOn(id: number, token: string): Promise<(error: string) => Promise<void>> {
    const { port, grpcAddress, kafkaAddress } = cluster.broker(id)
    const socket = await JsonSocket.open(`127.0.0.1:${port}`)
    const grpc = new GrpcClient(grpcAddress)
    const kafka = await KafkaClient.connect(kafkaAddress)
    const headers = { accept: 'text/event-stream' }
    const events = new HttpClient(port, token).bare(`GET /v1/topics/${topic}/records?live=sse&from=earliest`, headers)
    opened.push(socket, grpc, kafka, { close: () => events.socket.destroy() })
    await socket.ask({ op: 'hello', token })
    await socket.ask({ op: 'subscribe', topic, partition: 0, from: 'earliest' })
    grpc.headers = { authorization: `Bearer ${token}` }
    const call = grpc.open('Subscribe', { topic })
    const ended = failureOf(call.finish())
    expect((await kafka.login(token)).errorCode).to.equal(0)
    await Promise.all([events.sees('apple'), until(() => socket.pushes.length > 0 && call.records.length > 0)])
    return async (error) => {
      await Promise.all([events.sees(error), until(() => JSON.stringify(socket.pushes).includes(error))])
      expect((await ended).name).to.equal(error)
      if (error.startsWith('SASL')) await kafka.closed
      else await until(async () => (await kafka.describe(topic)).errorCode === 29)
    }
  }

  const [noLogin, noRight] = ['SASL_AUTHENTICATION_FAILED', 'TOPIC_AUTHORIZATION_FAILED']
  const denial = topicAcl('denied', topic, { permission: 'deny', operation: 'all' })
  const changes: readonly (readonly [user: string, error: string, request: string, body?: object])[] = [
    ['revoked', noLogin, 'DELETE /v1/users/revoked/tokens/ID'],
    ['disabled', noLogin, 'PATCH /v1/users/disabled', { disabled: true }],
    ['deleted', noLogin, 'DELETE /v1/users/deleted'],
    ['denied', noRight, 'POST /v1/acls', { acls: [denial] }],
    ['disallowed', noRight, `DELETE /v1/acls?${new URLSearchParams({ ...topicAcl('disallowed', topic) }).toString()}`],
  ]
  for (const [user, error, request, body] of changes) {
    it(`ends the readers of a ${user} user on every broker and protocol`, async () => {
      const { token, id } = await addUser(admin(), user)
      await admin().ok('POST /v1/acls', { acls: [topicAcl(user, topic)] })
      await isEverywhere()
      const readers = await Promise.all(ids.map((brokerId) => readersOn(brokerId, token)))
      const { unconfirmed } = await admin().ok(request.replace('ID', id), body)
      // The answer waits a second at most, and names every broker that lacks the change by then.
      const versions = cluster.running
        .map((broker) => broker.image().rows)
        .map(({ users, acls }) => users.version + acls.version)
      const behind = ids.filter((one) => versions[one] !== versions[0])
      expect(unconfirmed.map(({ brokerId }) => brokerId)).to.include.members(behind)
      await Promise.all(readers.map((endWith) => endWith(error)))
    })
  }

  it('loses none of the edits that all brokers make to one user at once', async () => {
    const fields = [{ roles: ['metrics'] }, { certificateNames: ['a'] }, { disabled: true }]
    const patching = Promise.all(ids.map((id) => admin(id).ok('PATCH /v1/users/first', fields[id])))
    const tokens = await Promise.all(ids.map((id) => admin(id).ok('POST /v1/users/first/tokens')))
    await patching
    // A change is answered only when its broker has all earlier ones.
    await admin().ok('PATCH /v1/users/first', {})
    const user = await admin().ok('GET /v1/users/first')
    expect(user).to.deep.include(Object.assign({}, ...fields))
    expect(user.tokens.map(({ id }) => id)).to.have.members(tokens.map(({ id }) => id))
  })

  it("names a broker that hasn't confirmed a deletion", async () => {
    await cluster.stop(2)
    await until(async () => (await (await admin().send('PATCH /v1/users/first', {})).json()).unconfirmed?.length === 1)
    const env = { STREAMBUS_SERVER: cluster.url(0), STREAMBUS_TOKEN: root.token }
    const { stdout, stderr } = await runCli(['user', 'delete', 'first', '--yes'], { env })
    expect(stdout).to.equal('deleted user first\n')
    expect(stderr).to.contain("broker 2 hasn't confirmed the change")
  })

  it('refuses all clients on a broker that lacks its tokens file, and logs why', async () => {
    const { port, kafkaAddress } = await cluster.start(2, { tokenEntries: '' })
    expect(await new HttpClient(port).problem('GET /v1/topics')).to.contain('401')
    expect(await admin(2).problem('GET /v1/topics')).to.contain('Set tokensFile')
    expect(cluster.logs(2).join('\n')).to.contain('refuses all clients')
    await cluster.ready(2)
    const kafka = await KafkaClient.connect(kafkaAddress)
    opened.push(kafka)
    expect((await kafka.login(root.token)).errorCode).to.equal(58)
  })
})
