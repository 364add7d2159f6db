/**
 * Streams over HTTP on a real broker: what the protocol's own suite (`npm run test:streams`) doesn't cover.
 * Runs on: the test process, with a broker in it.
 */
import { once } from 'node:events'
import { type IncomingMessage, request } from 'node:http'
import { text as textOf } from 'node:stream/consumers'
import { expect } from 'chai'
import { streamLimits } from '#core/base/config/stream-limits.js'
import { streamRights } from '#core/wire/protocol/ticket-claims.js'
import { type Broker, startBroker } from '#src/broker/start-broker.js'
import { connect } from '#src/client/index.js'
import { signTicket, ticketKeyOf, type TicketOptions } from '#src/client/sign-ticket.js'
import { createToken } from '#src/broker/gateway/token-hashing.js'
import { until } from '../support/cluster-fixture.js'
import { frontEnds } from '../support/gateway-fixture.js'
import { Random } from '../../bench/support/random.js'
import { streamEvents } from '../support/stream-events.js'
import { temporaryFolder } from '../support/temporary-folder.js'

type Headers = Record<string, string>

const { token, tokenHash } = createToken()
const authorization = `Bearer ${token}`
const ticketKey = `ed25519:${await ticketKeyOf(token)}`
const json = { 'content-type': 'application/json' }
const closing = { 'stream-closed': 'true' }
const ticket = async (options: Partial<TicketOptions>): Promise<Headers> => ({
  authorization: `Bearer ${await signTicket({ token, prefix: 'users/1/', may: streamRights, ...options })}`,
})

for (const frontEnd of frontEnds) {
  describe(`stream routes on ${frontEnd}`, () => {
    let dataFolder: string
    let broker: Broker

    /** Unlike fetch, it sends the path as it is. */
    function open(method: string, target: string, own: Headers = {}) {
      const path = target.startsWith('/') ? target : `/v1/stream/${target}`
      const headers = { authorization, 'content-type': 'text/plain', ...own }
      const sent = request({ host: '127.0.0.1', port: broker.port, method, path, headers }).on('error', () => undefined)
      const head = new Promise<IncomingMessage>((resolve) => sent.on('response', resolve))
      return { sent, head }
    }

    async function send(method: string, target: string, body: string | Uint8Array = '', headers?: Headers) {
      const { sent, head } = open(method, target, headers)
      sent.end(body)
      const answer = await head
      const next = String(answer.headers['stream-next-offset'])
      return { status: answer.statusCode, headers: answer.headers, next, text: await textOf(answer) }
    }

    const get = (target: string, headers?: Headers) =>
      fetch(`http://127.0.0.1:${broker.port}/v1/stream/${target}`, { headers: { authorization, ...headers } })
    const holds = (path: string, text: string) => until(text, async () => (await send('GET', path)).text === text)
    const hasReaders = (count: number) =>
      until(`${count} readers`, async () => (await send('GET', '/metrics')).text.includes(`stream_readers ${count}\n`))

    before(async () => {
      dataFolder = temporaryFolder()
      const tokens = [{ name: 'app', roles: ['admin'], tokenHash: `sha256:${tokenHash}`, ticketKey }]
      const config = { dataFolder, port: 0, shards: 1, journalMemoryBytes: 32 << 20, logLevel: 'error' } as const
      broker = await startBroker({ ...config, frontEnd, tokenEntries: JSON.stringify(tokens) })
    })

    after(() => broker.close())

    it('creates the topic for the first streams, even with a ticket', async () => {
      const holder = await ticket({ may: ['create'] })
      const answers = await Promise.all([1, 2, 3].map((id) => send('PUT', `users/1/${id}`, '', holder)))
      expect(answers.map(({ status }) => status)).to.deep.equal([201, 201, 201])
    })

    it('keeps paths with any character apart', async () => {
      const ascii = String.fromCharCode(...Array.from({ length: 128 }, (_, code) => code))
      for (const name of [ascii, 'a', 'A', 'a/', '/a', '%61', 'a+b', 'a b', 'é', 'e\u0301', '😀', '\ufeffa', '...']) {
        const { status, headers } = await send('PUT', `any/${encodeURIComponent(name)}`, `<${name}>`)
        expect(status, name).to.equal(201)
        const source = { 'stream-forked-from': new URL(headers.location!).pathname }
        await send('PUT', `forks/${encodeURIComponent(name)}`, '', source)
        expect((await send('GET', `forks/${encodeURIComponent(name)}`)).text).to.equal(`<${name}>`)
      }
      for (const path of ['%ff', '%', '%ed%a0%80', '%c0%af', '__ds/a', 'x'.repeat(streamLimits.keyBytes + 1)]) {
        expect((await send('PUT', path)).status, path).to.equal(400)
      }
    })

    it("has no way around a ticket's prefix", async () => {
      await send('PUT', 'users/2/diary', 'secret')
      const holder = await ticket({})
      const ways = { '2': 403, '12': 403, '1/../2': 400, '1/%2e%2e/2': 400, '1%2f..%2f2': 400, '1/%252e%252e/2': 404 }
      for (const [way, status] of Object.entries(ways)) {
        const path = `/v1/stream/users/${way}/diary`
        const fork = await send('PUT', 'users/1/copy', '', { ...holder, 'stream-forked-from': path })
        expect([(await send('GET', path, '', holder)).status, fork.status], way).to.deep.equal([status, status])
      }
    })

    it('requires the right of each method', async () => {
      const rights = { PUT: 'create', POST: 'append', GET: 'read', HEAD: 'read', DELETE: 'delete' } as const
      for (const [method, right] of Object.entries(rights)) {
        const attempt = async (may: TicketOptions['may']) =>
          (await send(method, 'users/1/rights', method === 'POST' ? 'x' : '', await ticket({ may }))).status
        expect(await attempt(streamRights.filter((other) => other !== right)), method).to.equal(403)
        expect(await attempt([right]), method).to.be.below(300)
      }
    })

    it('keeps every answer out of shared caches', async () => {
      await send('PUT', 'cache', 'x', closing)
      for (const query of ['-1', 'now', '-1&live=long-poll', 'now&live=long-poll', '-1&live=sse', '-1&live=body']) {
        const { headers } = await send('GET', `cache?offset=${query}`)
        expect(headers['cache-control'], query).to.match(/no-store|^private, no-cache$/)
      }
    })

    it('stores a chunked body as it arrives, and stops its writer when somebody closes the stream', async () => {
      await send('PUT', 'users/1/answer')
      const reader = send('GET', 'users/1/answer?live=body')
      const writer = open('POST', 'users/1/answer', await ticket({ may: ['append'] }))
      writer.sent.write('Once ')
      await holds('users/1/answer?ifOpen=true', 'Once ')
      writer.sent.write('upon')
      await holds('users/1/answer', 'Once upon')
      const { next } = await send('POST', 'users/1/answer', '', closing)
      const { statusCode, headers } = await writer.head
      writer.sent.destroy()
      expect({ statusCode, ...headers }).to.include({ statusCode: 409, ...closing, 'stream-next-offset': next })
      expect((await reader).text).to.equal('Once upon')
      for (const path of ['users/1/answer', 'none']) expect((await get(`${path}?ifOpen=true`)).status).to.equal(204)
    })

    it('forgets clients that vanish, and leaves their stream open', async () => {
      await send('PUT', 'vanish')
      const writer = open('POST', 'vanish', closing).sent
      writer.write('half')
      await holds('vanish', 'half')
      const readers = ['sse', 'body', 'long-poll'].map((live) =>
        open('GET', `vanish?offset=now&live=${live}`).sent.end(),
      )
      await hasReaders(4)
      for (const sent of [writer, ...readers]) sent.destroy()
      await hasReaders(0)
      expect((await send('POST', 'vanish', '!')).status).to.equal(204)
    })

    it('sends a long stream in chunks, and all of it to a reader that stalls', async () => {
      await send('PUT', 'long', '>')
      const reader = open('GET', 'long?live=body')
      await once(reader.sent.end(), 'response')
      const body = Array.from({ length: 8000 }, (_, line) => `${line}\n`.padStart(1000)).join('')
      expect((await send('POST', 'long', body, { ...closing, 'transfer-encoding': 'chunked' })).status).to.equal(204)
      expect((await textOf(await reader.head)) === `>${body}`).to.equal(true)
      const { text, headers } = await send('GET', 'long')
      expect(text.length).to.be.within(streamLimits.chunkBytes, 2 * streamLimits.chunkBytes)
      expect(headers).not.to.have.any.keys('stream-closed', 'stream-up-to-date')
    })

    // The rest doesn't depend on the transport.
    if (frontEnd === 'uws') return

    it('reads from every position of a chain of forks', async () => {
      const random = new Random(1)
      const messages: number[] = []
      let { next } = await send('PUT', 'chain/0', '', json)
      const offsetAt = (position: number) => `${next.slice(0, 17)}${String(position).padStart(16, '0')}`
      for (const [depth, kept] of [40, 70, 55, 80].entries()) {
        while (messages.length < 100) {
          const added = Array.from({ length: random.between(1, 4) }, () => random.word())
          messages.push(...added)
          next = (await send('POST', `chain/${depth}`, JSON.stringify(added), json)).next
        }
        const fork = { 'stream-forked-from': `/v1/stream/chain/${depth}`, 'stream-fork-offset': offsetAt(kept) }
        await send('PUT', `chain/${depth + 1}`, '', { ...json, ...fork })
        await send('DELETE', `chain/${depth}`)
        messages.length = kept
      }
      for (let at = 0; at <= messages.length; at++) {
        expect((await send('GET', `chain/4?offset=${offsetAt(at)}`)).text).to.equal(JSON.stringify(messages.slice(at)))
      }
      expect((await send('GET', `chain/4?offset=${offsetAt(81)}`)).status).to.equal(400)
    })

    it('keeps the text of JSON messages, and sends them as lines with live=body', async () => {
      await send('PUT', 'digits', ' [12345678901234567890.0 , {"a":\n"]\\n"}]', { ...json, ...closing })
      expect((await send('GET', 'digits')).text).to.equal('[12345678901234567890.0,{"a":\n"]\\n"}]')
      expect((await send('GET', 'digits?live=body')).text).to.equal('12345678901234567890.0\n{"a": "]\\n"}\n')
      for (const body of ['[1,]', '[1', '1 2', '[1]]', ' ', Buffer.of(34, 255, 34), '['.repeat(200)]) {
        expect((await send('PUT', 'broken', body, json)).status, `${body}`).to.equal(400)
      }
    })

    it('never splits a character between events, and resumes an EventSource', async () => {
      const bytes = Buffer.from(' a😀')
      const target = 'split?offset=-1&live=sse'
      await send('PUT', 'split', bytes.subarray(0, 4))
      const events = streamEvents(await get(target))
      const first = (await events.next()).value!
      const { next } = await send('POST', 'split', bytes.subarray(4), closing)
      expect([first.data, (await events.next()).value!.data]).to.deep.equal([' a', '😀'])
      const resumed = await send('GET', target, '', { 'last-event-id': first.streamNextOffset })
      expect(resumed.text).to.contain(`data:😀\nid: ${next}\n`)
      expect((await get(target, { 'last-event-id': next })).status).to.equal(204)
      expect((await send('GET', `${target}&encoding=base64`)).text).to.contain(bytes.toString('base64'))
    })

    it('sends one line end for a CR and an LF of different appends, also after a resume', async () => {
      const target = 'line-end?offset=-1&live=sse'
      await send('PUT', 'line-end', 'one\r')
      const events = streamEvents(await get(target))
      const first = (await events.next()).value!
      await send('POST', 'line-end', '\ntwo\r', closing)
      expect([first.data, (await events.next()).value!.data]).to.deep.equal(['one', '\ntwo\n'])
      const resumed = streamEvents(await get(target, { 'last-event-id': first.streamNextOffset }))
      expect((await resumed.next()).value!.data).to.equal('\ntwo\n')
    })

    it('sends an append of very many lines as one event', async () => {
      const text = 'a line\n'.repeat(30_000)
      await send('PUT', 'lines', text, closing)
      const events = await Array.fromAsync(streamEvents(await get('lines?offset=-1&live=sse')))
      expect(events.map(({ data, streamClosed }) => [data === text, streamClosed])).to.deep.equal([[true, true]])
    })

    it('ends the readers of a deleted stream, and refuses its offsets on the next one', async () => {
      const { next } = await send('PUT', 'again', 'old')
      const [events, body] = [await get('again?offset=-1&live=sse'), await get('again?live=body')]
      await send('DELETE', 'again')
      await send('PUT', 'again', 'new and longer')
      expect(await events.text()).to.match(/event: problem\n.*STREAM_NOT_FOUND/)
      expect(await body.text().catch(() => 'cut off')).to.equal('cut off')
      expect((await send('GET', `again?offset=${next}`)).status).to.equal(410)
    })

    it('serves other topics of that kind, and ends their readers when they are deleted', async () => {
      const client = await connect({ servers: [`127.0.0.1:${broker.port}`], token })
      try {
        await client.admin().createTopic({ name: 'chats', configs: { kind: 'streams' } })
        await client.admin().createTopic({ name: 'plain' })
        for (const [topic, status] of Object.entries({ chats: 201, plain: 400, none: 404 })) {
          expect((await send('PUT', `/v1/topics/${topic}/stream/a`)).status, topic).to.equal(status)
        }
        expect((await send('PUT', 'b', '', { 'stream-forked-from': '/v1/topics/chats/stream/a' })).status).to.equal(400)
        expect((await send('PUT', '/v1/topics/chats/stream/a', '', json)).text).to.contain('STREAM_CONFLICT')
        const events = await get('../topics/chats/stream/a?offset=-1&live=sse')
        await client.admin().deleteTopic('chats')
        expect(await events.text()).to.contain('STREAM_NOT_FOUND')
      } finally {
        await client.close()
      }
    })
  })
}
