/**
 * The longest token, with Entra ID's 200 group ids, on every way into a broker. Only its last group has any rights.
 * Runs on: the test process.
 */
import { once } from 'node:events'
import { expect } from 'chai'
import { WebSocket } from 'ws'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { oidcLimits } from '#core/base/config/oidc-limits.js'
import { tunnelFrame } from '#core/wire/protocol/tunnel-frame.js'
import { connect, streamClient } from '#src/index.js'
import { serveRest } from '#src/tools/connect/rest-server.js'
import { GrpcClient } from '../../support/grpc-client.js'
import { JsonSocket } from '../../support/json-socket.js'
import { batchOf } from '../../support/kafka-fixture.js'
import { bearerLogin, type OidcFixture, startOidcFixture } from '../../support/oidc-fixture.js'
import { groupIds } from '../../support/provider-claims.js'
import { runCli } from '../../support/run-cli.js'

describe('the longest token', () => {
  let fixture: OidcFixture
  const sign = () => fixture.provider.signLongest('alice')
  const basic = (token: string) => `Basic ${btoa(`alice:${token}`)}`
  /** Browsers and proxies add headers of their own. */
  const statusOf = async (url: string, authorization: string) =>
    (await fetch(`http://${url}`, { headers: { authorization, cookie: 'c'.repeat(4000) } })).status
  const openedCount = async (): Promise<number> => {
    const headers = { authorization: `Bearer ${await sign()}` }
    const text = await (await fetch(`http://${fixture.server}/metrics`, { headers })).text()
    return [...text.matchAll(/^streambus_connections_opened_total\S* (\d+)/gm)].reduce(
      (sum, [, n]) => sum + Number(n),
      0,
    )
  }

  before(async () => {
    fixture = await startOidcFixture('RS256')
    await fixture.setIssuer({ roles: { admin: [groupIds.at(-1)] } })
  })
  after(() => fixture.close())

  it('works on both subprotocols, and on the command line', async () => {
    const token = await sign()
    expect(token.length).to.be.within(oidcLimits.tokenCharacters - 3, oidcLimits.tokenCharacters)
    const client = await connect({ server: fixture.server, token })
    await client.producer().send({ topic: 'orders', value: 'a' })
    await client.close()
    const socket = await JsonSocket.open(fixture.server)
    expect(await socket.ask({ op: 'hello', token: await sign() })).to.deep.include({ roles: ['admin'] })
    socket.close()
    const env = { STREAMBUS_SERVER: fixture.server, STREAMBUS_TOKEN: await sign() }
    for (const [words, text] of Object.entries({ 'topic list': 'orders', 'schema list --json': '[]' })) {
      const { stdout, stderr } = await runCli(words.split(' '), { env })
      expect(stdout, stderr).to.include(text)
    }
  })

  it('works over HTTP, also as the password of the registry and of the connectors', async () => {
    const { server } = fixture
    expect(await statusOf(`${server}/v1/topics`, `Bearer ${await sign()}`)).to.equal(200)
    expect(await statusOf(`${server}/metrics`, `Bearer ${await sign()}`)).to.equal(200)
    expect(await statusOf(`${server}/v1/registry/subjects`, basic(await sign()))).to.equal(200)
    expect(await statusOf(`${server}/v1/topics`, 'x'.repeat(fixedLimits.httpHeaderBytes))).to.equal(431)
    const options = { host: '127.0.0.1', port: 0, tls: undefined, insecure: false, broker: { servers: [server] } }
    const rest = await serveRest({} as never, options)
    const { port } = rest.address() as { port: number }
    const status = await statusOf(`127.0.0.1:${port}/connector-plugins`, basic(await sign()))
    rest.close().closeAllConnections()
    expect(status).to.equal(200)
  })

  it('works for many streams that begin at once, without a retry', async () => {
    const before = await openedCount()
    // The broker must fetch this key, so the other streams' tokens arrive while it checks the first.
    const { kid } = await fixture.provider.issuer.keys.generate('RS256')
    for (const transport of ['websocket', 'http'] as const) {
      const token = await fixture.provider.signLongest('alice', kid)
      const client = streamClient({ server: fixture.server, transport, token })
      await Promise.all(Array.from({ length: 40 }, (_, index) => client.stream(`${transport}/${index}`).create()))
      await client.close()
    }
    expect(await openedCount()).to.equal(before + 1)
  })

  it('does not lift the limit before the login if it is refused', async () => {
    const token = await fixture.provider.sign('alice', { aud: 'mail', padding: 'x'.repeat(10_000) })
    const socket = new WebSocket(`ws://${fixture.server}`, 'streambus.streams.v1').on('error', () => {})
    await once(socket, 'open')
    for (let id = 1; id < 20; id++) socket.send(tunnelFrame({ op: 'admit', id, token }))
    expect(await new Promise((resolve) => socket.once('close', resolve))).to.equal(1006)
  })

  it('works over gRPC and OAUTHBEARER', async () => {
    const grpc = new GrpcClient(fixture.broker.grpcAddress)
    grpc.headers = { authorization: `Bearer ${await sign()}`, baggage: 'b'.repeat(4000) }
    await Promise.all(Array.from({ length: 20 }, () => grpc.fill('orders', ['by gRPC'])))
    grpc.close()
    const kafka = await fixture.kafka.connect()
    expect(await bearerLogin(kafka, await sign())).to.include({ errorCode: 0 })
    expect(await bearerLogin(kafka, await sign())).to.include({ errorCode: 0 })
    expect((await kafka.produce('orders', batchOf(['a']))).errorCode).to.equal(0)
    kafka.close()
  })
})
