/**
 * HTTP/2 beside WebSockets on one TLS port, and the limits on what one connection may do.
 * Runs on: the test process, over fake shards.
 */
import { once } from 'node:events'
import { type ClientHttp2Session, type ClientHttp2Stream, connect, constants } from 'node:http2'
import { text } from 'node:stream/consumers'
import { expect } from 'chai'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { TokenTable } from '#core/frontend/auth/token-table.js'
import { createToken, tokenHashing } from '#src/broker/gateway/token-hashing.js'
import { selfSigned } from '../../support/certificates.js'
import { until } from '../../support/cluster-fixture.js'
import { GatewayFixture } from '../../support/gateway-fixture.js'
import { BareRequest } from '../../support/http-client.js'
import { outlastsResets } from '../../support/stream-resets.js'

const records = '/v1/topics/t/records'
const { token, tokenHash } = createToken()
const ignore = (): void => undefined

describe('HTTP/2', () => {
  let fixture: GatewayFixture
  let session: ClientHttp2Session
  const dial = () =>
    connect(`https://127.0.0.1:${fixture.gateway.port}`, { rejectUnauthorized: false }).on('error', ignore)
  const request = (method: string, path: string, signal = new AbortController().signal): ClientHttp2Stream =>
    session
      .request({ ':method': method, ':path': path, authorization: `Bearer ${token}` }, { signal })
      .on('error', ignore)
  const openRequests = (count: number) =>
    until(`${count} open requests`, () =>
      Buffer.from(fixture.gateway.health.scrape()).toString().includes(`http_open_requests ${count}\n`),
    )

  before(async () => {
    const { cert, key } = await selfSigned()
    fixture = await GatewayFixture.open({
      config: { frontEnd: 'ws', maxUnauthenticatedConnections: 1 },
      tls: { certificate: cert, key, certificateFile: '', keyFile: '', clientCa: undefined, expiresAtMs: 0, names: [] },
      tokens: new TokenTable(
        [{ name: 'a', roles: ['admin'], topics: [], tokenHash, certificateName: undefined }],
        tokenHashing,
      ),
      firstFailureDelayMs: 600_000,
    })
  })
  beforeEach(() => once((session = dial()), 'remoteSettings'))
  afterEach(async () => {
    session.destroy()
    await openRequests(0)
  })
  after(() => fixture.close())

  it('stores nothing of a body that was broken off', async () => {
    const abort = new AbortController()
    request('POST', records, abort.signal).write('half')
    request('POST', records).write('half')
    await openRequests(2)
    abort.abort()
    await openRequests(1)
    session.destroy()
    await openRequests(0)
    session = dial()
    expect(await text(request('GET', records))).to.contain('"items":[]')
  })

  it('carries many live reads on one connection, beside a WebSocket', async () => {
    expect(session.remoteSettings.maxConcurrentStreams).to.equal(fixedLimits.httpRequestsPerSocket)
    const readers = Array.from({ length: 20 }, () => request('GET', `${records}?live=body`))
    expect(await text(request('POST', records).end('x'.repeat(400_000)))).to.contain('"count":1')
    await Promise.all(
      readers.map(async (reader) => {
        for await (const chunk of reader) if (chunk.includes('\n')) return
        expect.fail('the answer ended early')
      }),
    )
    expect((await fixture.authenticate(token, 'streambus.v1', { rejectUnauthorized: false })).principal).to.equal('a')
    expect(await text(request('GET', '/health/live'))).to.contain('live')
    expect(await text(request('HEAD', records))).to.equal('')
  })

  it('does not count a connection that has authenticated among the newcomers', async () => {
    await text(request('GET', '/v1/topics/t'))
    const flood = Array.from(
      { length: fixedLimits.untrustedSockets + 2 },
      () => new BareRequest(fixture.gateway.port, ''),
    )
    await Promise.race(flood.map(({ closed }) => closed))
    expect(await text(request('GET', '/v1/topics/t'))).to.contain('topicId')
    expect(flood.filter(({ socket }) => socket.closed)).to.have.length(1)
    for (const { socket } of flood) socket.end()
    await Promise.all(flood.map(({ closed }) => closed))
  })

  it('limits what waits without a token', async () => {
    const pages = Array.from({ length: fixedLimits.http2PageRequests + 1 }, () =>
      session.request({ ':path': '/metrics' }).on('error', ignore),
    )
    await until('one is refused', () => pages.at(-1)!.rstCode === constants.NGHTTP2_REFUSED_STREAM)
    const sessions = Array.from({ length: 11 }, dial)
    // They leave no room for the bodies of their answers.
    await Promise.all(sessions.map((one) => new Promise((resolve) => one.settings({ initialWindowSize: 0 }, resolve))))
    const { httpUnadmittedRequests, httpDelayedRefusals } = fixedLimits
    let answerCount = 0
    const streams = Array.from({ length: httpUnadmittedRequests + 1 }, (_, index) =>
      sessions[index % 11]!.request({ ':path': records })
        .on('error', ignore)
        .on('response', () => answerCount++),
    )
    await until('only some are delayed', () => answerCount === streams.length - httpDelayedRefusals)
    await until('one is cut', () => streams.some(({ closed }) => closed))
    await openRequests(httpUnadmittedRequests)
    for (const one of sessions) one.destroy()
  })

  it('ends a connection that resets streams in a flood without a token', async () => {
    const open = () => session.request({ ':method': 'POST', ':path': records }).on('error', ignore)
    expect(await outlastsResets(session, open)).to.equal(false)
  })

  it('lets a client with a token cancel many requests', async () => {
    expect(await outlastsResets(session, () => request('POST', records))).to.equal(true)
  })
})
