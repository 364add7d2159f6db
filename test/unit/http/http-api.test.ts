/**
 * The HTTP API under hostile and careless clients, on both front ends.
 * Runs on: the test process, over fake shards, with a clock that can leap.
 */
import { once } from 'node:events'
import { expect } from 'chai'
import { WebSocket } from 'ws'
import type { BrokerConfig } from '#core/base/config/broker-config.js'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { type TokenEntry, TokenTable } from '#core/frontend/auth/token-table.js'
import { routeTable } from '#core/frontend/http/route-table.js'
import { eventLoop } from '#src/broker/gateway/event-loop.js'
import { createToken, tokenHashing } from '#src/broker/gateway/token-hashing.js'
import { until } from '../../support/cluster-fixture.js'
import { frontEnds, GatewayFixture } from '../../support/gateway-fixture.js'
import { BareRequest, chunkedLines, HttpClient, valuesOf } from '../../support/http-client.js'

const records = '/v1/topics/t/records'
const live = `GET ${records}?live=sse`
const [app, other, powerless] = [createToken(), createToken(), createToken()]

function tokens(changes: Partial<TokenEntry> = {}): TokenTable {
  const common = { roles: ['produce', 'consume'], topics: ['t'], certificateName: undefined } as const
  const entries = [
    { ...common, name: 'app', tokenHash: app.tokenHash, ...changes },
    { ...common, name: 'other', tokenHash: other.tokenHash },
    { ...common, name: 'powerless', tokenHash: powerless.tokenHash, roles: [] },
  ]
  return new TokenTable(entries, tokenHashing)
}

for (const frontEnd of frontEnds) {
  describe(`the HTTP API on ${frontEnd}`, () => {
    const realLoop = { ...eventLoop }
    const realLimits = { ...fixedLimits }
    let leapMs = 0
    let fixture: GatewayFixture
    let http: HttpClient

    async function open(config: Partial<BrokerConfig> = {}, firstFailureDelayMs = 0): Promise<void> {
      fixture = await GatewayFixture.open({
        config: { frontEnd, ...config },
        tokens: tokens(),
        partitions: 1,
        firstFailureDelayMs,
      })
      http = new HttpClient(fixture.gateway.port, app.token)
    }

    const metric = (name: string): number =>
      Number(
        new RegExp(`^streambus_${name} (.*)`, 'm').exec(Buffer.from(fixture.gateway.health.scrape()).toString())![1],
      )
    const openRequests = (count: number) =>
      until(`${count} open requests`, () => metric('http_open_requests') === count)
    const stored = async (): Promise<unknown[]> => valuesOf((await http.ok(`GET ${records}`)).items)

    before(() => {
      eventLoop.nowMs = () => realLoop.nowMs() + leapMs
      eventLoop.every = (intervalMs, task) => realLoop.every(intervalMs / 50, task)
    })
    after(() => Object.assign(eventLoop, realLoop))
    afterEach(() => fixture.close())
    afterEach(() => void Object.assign(fixedLimits, realLimits))

    it('asks for a token and a right on every route', async () => {
      await open()
      for (const { method, path } of routeTable.filter(({ right }) => right !== 'public')) {
        const line = `${method} ${path.replace(/\{.*?\}/g, 't')}`
        expect((await new HttpClient(http.port).send(line)).status, line).to.equal(401)
        expect((await new HttpClient(http.port, powerless.token).send(line)).status, line).to.equal(403)
      }
      expect(await http.problem('GET /v1/topics/secret/records')).to.match(/^403/)
    })

    it('delays the answer to a wrong token, but not to a right one', async () => {
      await open({}, 600_000)
      const guess = new HttpClient(http.port, 'wrong').bare(`GET ${records}`)
      await openRequests(1)
      await stored()
      expect(guess.text).to.equal('')
      leapMs += 600_000
      await guess.sees('www-authenticate: Bearer')
    })

    it('refuses foreign pages before they do anything, and lets allowed ones read', async () => {
      const origin = 'https://app.example'
      await open({ allowedOrigins: [origin] })
      const embedded = { 'sec-fetch-site': 'cross-site', 'sec-fetch-dest': 'image' }
      for (const headers of [
        { origin: 'https://evil.example' },
        { origin: 'null' },
        { host: 'evil.example' },
        embedded,
        { 'sec-fetch-dest': 'script' },
      ]) {
        const request = http.bare(`POST ${records}`, headers)
        await request.sees('_NOT_ALLOWED')
        expect(request.text).not.to.contain('allow-origin')
      }
      expect(await stored()).to.deep.equal([])
      const preflight = await http.send(`OPTIONS ${records}`, undefined, { origin: 'https://evil.example' })
      expect([preflight.status, preflight.headers.get('access-control-allow-origin')]).to.deep.equal([204, null])
      const { headers } = await http.send(`GET ${records}`, undefined, { origin })
      expect(headers.get('access-control-allow-origin')).to.equal(origin)
      expect(headers.get('access-control-expose-headers')).to.contain('stream-next-offset')
      expect(headers.get('content-security-policy')).to.contain('sandbox')
      expect(headers.get('x-content-type-options')).to.equal('nosniff')
    })

    it('answers odd paths, queries and methods with a problem', async () => {
      await open()
      const statuses = {
        'GET /v1/../metrics': 404,
        'GET /v1//topics': 404,
        'GET /v1/topics/t%00%0d%0a%2f': 404,
        'GET /v1/errors/__proto__': 404,
        'GET /v1/topics/%ff': 400,
        'GET /v1/topics/%': 400,
        [`GET ${records}?limit=1&limit=2`]: 400,
        [`GET ${records}?limit=1e3`]: 400,
        [`GET ${records}?__proto__=1`]: 400,
        [`GET ${records}?partition=0-99999999999`]: 404,
        [`PUT ${records}`]: 405,
      }
      await Promise.all(Object.entries(statuses).map(([line, status]) => http.bare(line).sees(`"status":${status}`)))
      expect(await http.problem(`POST ${records}`, 'x', { 'content-encoding': 'gzip' })).to.match(/^415/)
      expect((await http.send(`HEAD ${records}?live=sse`)).status).to.equal(200)
      await openRequests(0)
    })

    it('serves clients that offer an upgrade to h2c', async () => {
      await open()
      const request = http.bare(`POST ${records}`, { connection: 'Upgrade', upgrade: 'h2c', ...chunkedLines })
      await openRequests(1)
      request.chunk('{"value":1}')
      request.chunk('')
      await request.sees('"count":1')
      request.socket.write(http.head(`GET ${records}`))
      await request.sees('"value":1')
    })

    it('sends a page that is larger than the socket takes at once', async () => {
      await open()
      for (const size of [170_000, 520_000]) await http.ok(`POST ${records}`, Buffer.alloc(size, 1))
      expect((await stored()).join('')).to.have.length(690_000)
      await openRequests(0)
    })

    it('takes no request out of a body whose length is in doubt', async () => {
      await open()
      const hidden = http.head(`POST ${records}`)
      const head = http.head(`POST ${records}`, { 'content-length': '0', 'Content-Length': `${hidden.length}` })
      await new BareRequest(http.port, head + hidden).closed
      await new BareRequest(http.port, http.head(live).repeat(fixedLimits.httpRequestsPerSocket + 2)).closed
      await openRequests(0)
      expect(await stored()).to.deep.equal([])
    })

    it('keeps nothing of clients that vanish', async () => {
      await open()
      const writer = http.bare(`POST ${records}`, { 'transfer-encoding': 'chunked' })
      writer.chunk('half')
      const requests = [writer, http.bare(live), http.bare(`GET ${records}?live=long-poll`)]
      await openRequests(3)
      await until('both readers wait', () => fixture.gateway.subscriptionCount === 2)
      for (const { socket } of requests) socket.destroy()
      await openRequests(0)
      expect(fixture.gateway.subscriptionCount).to.equal(0)
      expect(await stored()).to.deep.equal([])
    })

    it('ends bodies that stall, and keeps quiet answers alive', async () => {
      await open()
      const whole = http.bare(`POST ${records}`, { 'content-length': '9' })
      const [lines, reader] = [http.bare(`POST ${records}`, chunkedLines), http.bare(live)]
      await reader.sees('data: []')
      await openRequests(3)
      reader.text = ''
      leapMs += fixedLimits.httpStallMs
      await Promise.all([whole.sees('IDLE_TIMEOUT'), reader.sees(':\n\n')])
      expect(lines.text).to.equal('')
      leapMs += fixedLimits.httpQuietBodyMs
      await lines.sees('IDLE_TIMEOUT')
    })

    it('counts requests as connections of their principal, and leaves room for others', async () => {
      await open({ maxConnectionsPerPrincipal: 2 })
      const readers = [http.bare(live), http.bare(live)]
      for (const reader of readers) await reader.sees('data: []')
      expect(await http.problem(`GET ${records}`)).to.match(/^503 TOO_MANY_CONNECTIONS/)
      await new HttpClient(http.port, other.token).ok(`GET ${records}`)
      readers[0]!.socket.destroy()
      await until('there is room', async () => (await http.send(`GET ${records}`)).ok)
    })

    it('cuts the unfinished bodies of the principal that holds the most', async () => {
      await open()
      Object.assign(fixedLimits, { httpBacklogBytes: 100_000 })
      const modest = new HttpClient(http.port, other.token).bare(`POST ${records}`, chunkedLines)
      modest.chunk(' '.repeat(30_000))
      for (const type of ['application/json', 'application/x-ndjson']) {
        await openRequests(1)
        const greedy = http.bare(`POST ${records}`, { ...chunkedLines, 'content-type': type })
        await openRequests(2)
        greedy.chunk(' '.repeat(90_000))
        await greedy.closed
      }
      modest.chunk('{"value":1}')
      modest.chunk('')
      await modest.sees('"count":1')
    })

    if (frontEnd === 'ws') {
      it('cuts a WebSocket for streams whose unfinished frame takes too much', async () => {
        await open()
        Object.assign(fixedLimits, { httpBacklogBytes: 100_000 })
        const ws = new WebSocket(fixture.url, 'streambus.streams.v1').on('error', () => undefined)
        await once(ws, 'message')
        ws.send(Buffer.from(`{"op":"admit","id":0,"token":"${app.token}"}\n`))
        await once(ws, 'message')
        ws.send(Buffer.alloc(200_000), { fin: false })
        await until('it is cut', () => ws.readyState === ws.CLOSED)
      })

      it('keeps an idle socket for idleTimeoutMs, as load balancers need', async () => {
        await open({ idleTimeoutMs: 650_000 })
        await http.bare(`GET ${records}`).sees('Keep-Alive: timeout=650')
      })

      it('frees the seat of a socket that only sends requests without a token', async () => {
        await open({ maxConnectionsPerPrincipal: 1 })
        const squatter = http.bare(`GET ${records}`)
        await squatter.sees('"items"')
        await openRequests(0)
        leapMs += 3 * fixedLimits.httpStallMs
        await until('it is cut', () => {
          squatter.socket.write(new HttpClient(http.port).head('GET /health/live'))
          return squatter.socket.closed
        })
        await stored()
      })
    }

    it('ends open requests with their right, their token, and the broker', async () => {
      await open()
      const { gateway } = fixture
      const ends = {
        TOPIC_AUTHORIZATION_FAILED: () => gateway.replaceTokens(tokens({ topics: ['x'] })),
        revoked: () => gateway.replaceTokens(tokens({ tokenHash: createToken().tokenHash })),
        expired: () => gateway.replaceTokens(tokens({ expiresAtMs: Date.now() + 30 })),
        SHUTTING_DOWN: () => gateway.close(),
      }
      for (const [reason, end] of Object.entries(ends)) {
        gateway.replaceTokens(tokens())
        const requests = [http.bare(live), http.bare(`POST ${records}`, chunkedLines)]
        await requests[0]!.sees('data: []')
        await openRequests(2)
        await end()
        for (const request of requests) await request.sees(reason)
      }
    })

    it('gives a token that the JSON subprotocol continues from', async () => {
      await open()
      await http.ok(`POST ${records}`, [{ value: 0 }, { value: 1 }])
      const { next } = await http.ok(`GET ${records}?limit=1`)
      const { client } = await fixture.authenticate(app.token, 'streambus.json.v1')
      expect(await client.json({ op: 'subscribe', topic: 't', partition: 0, from: next })).to.include({ offset: 1 })
    })

    it('takes a token in the body that is too long for a header', async () => {
      fixture = await GatewayFixture.open({ config: { frontEnd }, partitions: 1001 })
      http = new HttpClient(fixture.gateway.port)
      const answer = await http.send(`GET ${records}`)
      expect(answer.headers.has('stream-next-offset')).to.equal(false)
      await http.ok(`POST ${records}?partition=1000`, 'last')
      const page = await http.ok(`POST ${records}/read`, { after: JSON.parse(await answer.text()).next })
      expect(valuesOf(page.items)).to.deep.equal(['last'])
      expect(await http.problem(`GET ${records}?live=sse`)).to.contain('at most 1000 partitions')
    })

    it('holds back for a slow reader, loses nothing, and cuts one that never reads', async () => {
      await open()
      const count = 40
      const stuck = http.bare(live)
      await stuck.sees('data: []')
      stuck.socket.pause()
      const slow = http.events(live)
      await slow.next()
      // Each byte becomes six in JSON.
      for (let index = 0; index < count; index++) await http.ok(`POST ${records}`, Buffer.alloc(60_000, 1))
      let offset = 0
      for await (const { data } of slow) {
        for (const record of data) expect([record.offset, record.value.length]).to.deep.equal([offset++, 60_000])
        if (offset === count) break
      }
      expect(offset).to.equal(count)
      expect(metric('delivered_records_total')).to.be.below(2 * count)
      await until(
        'the stuck reader is cut',
        () => (leapMs += fixedLimits.httpStallMs) && metric('http_open_requests') === 0,
      )
      stuck.socket.destroy()
    })
  })
}
