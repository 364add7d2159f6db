/**
 * A provider's tokens on every protocol of a broker, and SASL for the users in its metadata.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { explainRight, sendChanges } from '#src/client/row-requests.js'
import { connect, streamClient } from '#src/index.js'
import { askBroker } from '../../support/console-client.js'
import { GrpcClient } from '../../support/grpc-client.js'
import { JsonSocket } from '../../support/json-socket.js'
import { KafkaClient } from '../../support/kafka-client.js'
import { batchOf } from '../../support/kafka-fixture.js'
import { bearerLogin, type OidcFixture, startOidcFixture } from '../../support/oidc-fixture.js'
import { cognito } from '../../support/provider-claims.js'
import { scram } from '../../support/scram-client.js'
import { until } from '../../support/until.js'

describe('signing in', () => {
  let fixture: OidcFixture
  before(async () => void (fixture = await startOidcFixture()))
  after(() => fixture.close())

  /** Each token is new to the broker, and nearly as long as it may be. */
  const sign = (name: string, claims = {}) => fixture.provider.sign(name, { padding: 'x'.repeat(10_500), ...claims })
  const http = (path: string, token: string, init = {}) =>
    fetch(`http://${fixture.server}${path}`, { ...init, headers: { authorization: `Bearer ${token}` } })
  const editUser = (name: string, fields: object) =>
    sendChanges(fixture.root, [{ table: 'users', action: 'edit', name, ...fields }])

  it('works on both subprotocols, and keeps the order of what follows the token', async () => {
    const client = await connect({ server: fixture.server, token: await sign('shop') })
    expect(await client.producer().send({ topic: 'orders', value: 'a' })).to.include({ offset: 0 })
    await client.close()
    for (const op of ['hello', 'authenticate']) {
      const socket = await JsonSocket.open(fixture.server)
      const token = await sign('shop')
      const answers = await Promise.all([socket.ask({ op, token }), socket.ask({ op: 'ping' })])
      expect(answers[0]).to.deep.include({ principal: 'oidc:shop', roles: ['produce', 'consume'] })
      expect(answers[1]).to.include({ ok: true })
      socket.close()
    }
  })

  it('works over HTTP, the tunnel and gRPC', async () => {
    for (const transport of ['http', 'websocket'] as const) {
      const client = streamClient({ server: fixture.server, transport, token: await sign('alice') })
      await client.stream(transport).create()
      const stream = client.stream(transport, { token: await sign('alice') })
      await stream.append(7)
      await client.close()
      expect(await (await http(`/v1/stream/${transport}`, await sign('alice'))).json()).to.deep.equal([7])
    }
    expect((await http('/metrics', await sign('alice'))).status).to.equal(200)
    expect((await http('/metrics', await sign('shop'))).status).to.equal(403)
    expect((await http('/v1/topics', await sign('alice', { aud: 'mail' }))).status).to.equal(401)
    expect(fixture.logs.join()).to.include('its audience is "mail"').and.not.include('eyJ')
    const grpc = new GrpcClient(fixture.broker.grpcAddress)
    grpc.headers = { authorization: `Bearer ${await sign('shop')}` }
    await grpc.fill('orders', ['by gRPC'])
    expect(await grpc.values('orders')).to.include('by gRPC')
    grpc.close()
  })

  it("lets a Kafka client log in again under its own name only, with its new groups' ACLs", async () => {
    const acl = { permission: 'allow', operation: 'write', resource: 'topic', pattern: 'literal', name: 'orders' }
    await sendChanges(fixture.root, [{ table: 'acls', action: 'set', row: { ...acl, principal: 'Group:Team A' } }])
    const client = await fixture.kafka.connect()
    expect((await bearerLogin(client, await sign('till'))).sessionLifetimeMs).to.be.within(3_400_000, 3_600_000)
    expect((await client.produce('orders', batchOf(['a']))).errorCode).to.equal(29)
    await bearerLogin(client, await sign('till', { groups: ['Team A'] }))
    expect((await client.produce('orders', batchOf(['a']))).errorCode).to.equal(0)
    expect((await bearerLogin(client, await sign('alice'))).errorMessage).to.include('belongs to oidc:till')
    await client.closed
  })

  it("explains a right by the roles of the name's own issuer", async () => {
    const question = { operation: 'read', resource: 'topic', name: 'x', memberOf: ['platform'] } as const
    const answerFor = async (user: string) => (await explainRight(fixture.root, { ...question, user })).answers[0]
    expect(await answerFor('oidc:alice')).to.include({ isAllowed: true, source: 'provider' })
    expect(await answerFor('other:alice')).to.include({ isAllowed: false, source: 'unknown' })
  })

  it('ends open connections when the name is disabled, or the issuer changes', async () => {
    const endings = { a: () => editUser('oidc:a', { disabled: true }), b: () => fixture.setIssuer({ audience: 'new' }) }
    for (const [name, end] of Object.entries(endings)) {
      const [socket, client] = [await JsonSocket.open(fixture.server), await fixture.kafka.connect()]
      expect(await socket.ask({ op: 'hello', token: await sign(name) })).to.include({ ok: true })
      expect(await bearerLogin(client, await sign(name))).to.include({ errorCode: 0 })
      await end()
      await client.closed
      await until(() => JSON.stringify(socket.pushes).includes('SASL_AUTHENTICATION_FAILED'))
    }
    await fixture.setIssuer()
  })

  it("points to oidcIssuers if it is not set, also for Cognito's tokens", async () => {
    await askBroker(fixture.root, 'AlterBrokerConfig', { configs: [{ name: 'oidcIssuers', value: '' }], reset: [] })
    for (const claims of [{}, cognito.person]) {
      expect(await (await http('/v1/topics', await sign('a', claims))).text()).to.include('oidcIssuers is not set')
    }
    await fixture.setIssuer()
  })

  it("accepts a user's token with PLAIN and SCRAM, and its password with SCRAM only", async () => {
    const [token] = /sbt_[\w-]+/.exec(JSON.stringify(await editUser('app', { newToken: {} })))!
    await editUser('legacy', { password: 'a long password' })
    const attempts: ((client: KafkaClient) => Promise<number>)[] = [
      async (client) => (await client.login(token)).errorCode,
      (client) => scram(client, 512, 'app', token),
      (client) => scram(client, 256, 'legacy', 'a long password'),
      (client) => scram(client, 512, 'legacy', 'a long password'),
      (client) => scram(client, 256, 'legacy', token),
      async (client) => (await client.login('a long password')).errorCode,
    ]
    const codes = await Promise.all(attempts.map(async (attempt) => attempt(await fixture.kafka.connect())))
    expect(codes).to.deep.equal([0, 0, 0, 0, 58, 58])
  })

  it('sends unknown names steady salts that look like those of real users', async () => {
    await editUser('known', { password: 'a long password' })
    const saltingOf = async (name: string): Promise<string> => {
      const client = await KafkaClient.connect(fixture.broker.kafkaAddress)
      await client.ask('SaslHandshake', { mechanism: 'SCRAM-SHA-256' })
      const { authBytes } = await client.ask('SaslAuthenticate', { authBytes: Buffer.from(`n,,n=${name},r=a`) })
      client.close()
      return Buffer.from(authBytes).toString().split(',s=')[1]!
    }
    const names = Array.from({ length: 32 }, (_, index) => `unknown-${index}`)
    const saltings = await Promise.all(names.map(saltingOf))
    expect(await Promise.all(names.map(saltingOf))).to.deep.equal(saltings)
    const ofTokens = `${btoa('StreamBus tokens')},i=4096`
    const formOf = (text: string) => (text === ofTokens ? text : text.replace(/^[^,]+/, ({ length }) => `${length}`))
    expect([...new Set(saltings.map(formOf))]).to.have.members([ofTokens, formOf(await saltingOf('known'))])
  })
})
