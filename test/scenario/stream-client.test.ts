/**
 * The client's streams and keys against a real broker, and the broker's side of streambus.streams.v1.
 * Runs on: the test process, a broker in the process.
 */
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { expect } from 'chai'
import { WebSocket } from 'ws'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import {
  type ClientMessage,
  readTunnelFrame,
  tunnelFrame,
  tunnelSubprotocol,
} from '#core/wire/protocol/tunnel-frame.js'
import {
  type Broker,
  type Client,
  connect,
  type LiveMap,
  signTicket,
  startBroker,
  streamClient,
  type StreamClientOptions,
} from '#src/index.js'
import { until } from '../support/cluster-fixture.js'
import { collect, failureOf, numbers, signers, smallBroker, writeSigners } from '../support/stream-client-tools.js'
import { TcpProxy } from '../support/tcp-proxy.js'
import { temporaryFolder } from '../support/temporary-folder.js'

const { token } = signers.app
const transports = ['websocket', 'http'] as const

describe('the client', () => {
  const cleanUps: (() => unknown)[] = []
  let folder: string
  let broker: Broker
  let main: Client
  let pathCount = 0

  before(async () => {
    folder = temporaryFolder()
    broker = await startBroker({ ...smallBroker, temporary: true, tokensFile: await writeSigners(`${folder}/tokens`) })
    main = await connect({ server: `127.0.0.1:${broker.port}`, token })
  })
  afterEach(async () => {
    for (const cleanUp of cleanUps.splice(0).reverse()) await cleanUp()
  })
  after(async () => {
    await main.close()
    await broker.close()
  })

  function clientWith(options: StreamClientOptions = {}) {
    const client = streamClient({ server: main.server, token, ...options })
    cleanUps.push(() => client.close())
    return client
  }

  async function created(client: Pick<Client, 'stream'> = main, contentType?: string) {
    const stream = client.stream(`t/${pathCount++}`, { contentType })
    await stream.create()
    return stream
  }

  for (const transport of transports) {
    describe(`with streams over ${transport}`, () => {
      it('creates, appends, resumes, closes and deletes', async () => {
        const client = clientWith({ transport })
        const stream = client.stream(`${transport}/a b?#%ü`)
        expect(await stream.info()).to.equal(undefined)
        expect(await failureOf(stream.append(1))).to.equal('STREAM_NOT_FOUND')
        await stream.create({ ttlSeconds: 600 })
        await Promise.all([stream.append([1, 2]), stream.append(null)])
        const [first] = await collect(stream.chunks({ untilEnd: true }))
        expect(first!.items).to.deep.equal([[1, 2], null])
        const rest = collect(await stream.readable({ from: first!.nextOffset }))
        await Promise.all([stream.append('a\nb'), stream.close()])
        expect(await rest).to.deep.equal(['a\nb'])
        expect(await stream.info()).to.include({ isClosed: true })
        expect(await failureOf(stream.append(1))).to.equal('STREAM_CLOSED')
        await stream.delete()
        await stream.delete()
        await stream.create()
        expect(await failureOf(stream.readable({ from: first!.nextOffset }))).to.equal('STREAM_GONE')
        expect(client.transport).to.equal(transport)
      })

      it('keeps text exact, even if a reader resumes in the middle of a character', async () => {
        const stream = await created(clientWith({ transport }), 'text/plain')
        const chunks = stream.chunks()
        await chunks.next()
        const bytes = Buffer.from(' a\r\n\r😀')
        await stream.append(bytes.subarray(0, -1))
        const first = (await chunks.next()).value!
        await stream.append(bytes.subarray(-1))
        expect([first.items, (await chunks.next()).value!.items]).to.deep.equal([[' a\r\n\r'], ['😀']])
        expect(await collect(stream.read({ from: first.nextOffset, untilEnd: true }))).to.deep.equal(['😀'])
      })

      it('neither loses nor repeats anything when answers are cut off', async () => {
        const proxy = await TcpProxy.start(broker.port, (index) =>
          index < 6 ? { cutAfterBytesDown: 1500 + 137 * index } : {},
        )
        cleanUps.push(() => proxy.stop())
        const stream = await created(clientWith({ transport, server: proxy.address }))
        const read = collect(stream.read())
        for (const number of numbers(40)) await stream.append(number)
        await stream.close()
        expect(await read).to.deep.equal(numbers(40))
        expect(proxy.faultCount).to.be.above(3)
      })

      it('pipes a source in, and cancels a silent one when someone else closes or deletes the stream', async () => {
        const client = clientWith({ transport })
        const whole = await created(client)
        expect(await whole.pipeFrom(ReadableStream.from(numbers(500)))).to.equal('finished')
        expect(await collect(whole.read())).to.deep.equal(numbers(500))
        expect(await failureOf(client.stream('missing').pipeFrom(new ReadableStream()))).to.equal('STREAM_NOT_FOUND')
        for (const stop of ['close', 'delete'] as const) {
          const stream = await created(client)
          let isCancelled = false
          const source = new ReadableStream({ start: (to) => to.enqueue(1), cancel: () => void (isCancelled = true) })
          const piping = stream.pipeFrom(source)
          for await (const _ of stream.read()) break
          await main.stream(stream.path)[stop]()
          expect([await piping, isCancelled]).to.deep.equal(['stopped', true])
        }
      })
    })
  }

  describe('with streams', () => {
    it('fails the appends behind a failed one, and goes on afterwards, also in a recreated stream', async () => {
      const stream = await created()
      const outcomes = [1, 'x'.repeat(2 << 20), 2].map((item) => failureOf(stream.append(item)))
      expect(await Promise.all(outcomes)).to.deep.equal(['no failure', 'MESSAGE_TOO_LARGE', 'MESSAGE_TOO_LARGE'])
      await stream.append(3)
      expect(await collect(stream.read({ untilEnd: true }))).to.deep.equal([1, 3])
      await stream.delete()
      await stream.create()
      await stream.append(4)
      expect(await collect(stream.read({ untilEnd: true }))).to.deep.equal([4])
    })

    it('stays below the limit on producers if a program makes a stream object for each append', async () => {
      const { path } = await created(main)
      const client = clientWith({ requestTimeoutMs: 10_000 })
      for (const _ of numbers(26)) await Promise.all(numbers(50).map((item) => client.stream(path).append(item)))
      expect((await collect(main.stream(path).read({ untilEnd: true }))).length).to.equal(1300)
    })

    it('finishes writes and ends readers when it closes', async () => {
      const client = clientWith()
      const stream = await created(client)
      const read = collect(stream.read())
      await Promise.all([stream.append(1), client.close(), read])
      expect(await collect(main.stream(stream.path).read({ untilEnd: true }))).to.deep.equal([1])
      expect(await failureOf(stream.append(2))).to.equal('NETWORK_EXCEPTION')
    })

    it('fails a ReadableStream when it closes, so that a part is not passed on as the whole', async () => {
      const client = clientWith()
      const [source, copy] = [await created(client), await created()]
      const failure = failureOf(copy.pipeFrom(await source.readable()))
      await client.close()
      expect([await failure, (await copy.info())!.isClosed]).to.deep.equal(['NETWORK_EXCEPTION', false])
    })

    it('delivers nothing more once a read is cancelled', async () => {
      const stream = await created()
      await stream.pipeFrom(ReadableStream.from(numbers(3)))
      const leaving = new AbortController()
      const items = stream.read({ signal: leaving.signal })
      const reader = (await stream.readable({ signal: leaving.signal })).getReader()
      await items.next()
      leaving.abort()
      expect([await failureOf(items.next()), await failureOf(reader.read())]).to.deep.equal([
        'AbortError',
        'AbortError',
      ])
    })

    it('keeps a character whole that a source splits between two strings', async () => {
      const stream = await created(main, 'text/plain')
      await stream.pipeFrom(ReadableStream.from('a😀b\ud83d'.split('')))
      expect((await collect(stream.read())).join('')).to.equal('a😀b\ufffd')
    })

    it('refuses a URL as a path, and a token function that returns the whole response', async () => {
      expect(await failureOf(main.stream('http://localhost/v1/stream/a').create())).to.equal('USAGE')
      const stream = main.stream('a', { token: () => new Response() as never })
      expect(await failureOf(stream.read().next())).to.equal('USAGE')
    })

    it('never takes the answer of another server for an acknowledgement', async () => {
      const portal = createServer((_, response) => response.end('Welcome'))
      await new Promise<void>((resolve) => portal.listen(0, '127.0.0.1', resolve))
      cleanUps.push(() => portal.close().closeAllConnections())
      const client = clientWith({ server: `http://127.0.0.1:${(portal.address() as AddressInfo).port}` })
      expect(await failureOf(client.stream('a').append(1))).to.equal('NETWORK_EXCEPTION')
    })

    it('gives each stream its own rights on one connection, which outlives the token that opened it', async () => {
      const stream = await created()
      const proxy = await TcpProxy.start(broker.port)
      cleanUps.push(() => proxy.stop())
      const client = clientWith({ server: proxy.address, token: undefined, transport: 'websocket' })
      const using = (token?: string) => client.stream(stream.path, { token })
      expect(await failureOf(using('wrong').info())).to.equal('SASL_AUTHENTICATION_FAILED')
      const revoked = failureOf(
        collect(await using(await signTicket({ token: signers.other.token, prefix: 't/' })).readable()),
      )
      const read = collect(await using(token).readable())
      expect(await failureOf(using().info())).to.equal('AUTHENTICATION_REQUIRED')
      const readOnly = using(await signTicket({ token, prefix: 't/' }))
      expect(await failureOf(readOnly.append(0))).to.equal('TOPIC_AUTHORIZATION_FAILED')
      await writeSigners(`${folder}/tokens`, ['app'])
      await broker.reload('a test')
      expect(await revoked).to.equal('SASL_AUTHENTICATION_FAILED')
      await stream.pipeFrom(ReadableStream.from([1]))
      expect([await read, proxy.connectionCount]).to.deep.equal([[1], 1])
    })

    it('reads on with the next ticket, while a read with a fixed ticket ends', async () => {
      const stream = await created()
      const short = await signTicket({ token, prefix: 't/', expiresIn: '300ms' })
      const reads = transports.map((transport) => {
        const tickets = [short]
        const next = () => tickets.pop() ?? signTicket({ token, prefix: 't/' })
        return collect(clientWith({ transport, token: next }).stream(stream.path).read())
      })
      let failure: string | undefined
      let count = 0
      void failureOf(collect(main.stream(stream.path, { token: short }).read())).then((name) => (failure = name))
      await until('the ticket has ended', () => stream.append(count++).then(() => failure))
      await stream.close()
      expect(failure).to.equal('SASL_AUTHENTICATION_FAILED')
      expect(await Promise.all(reads)).to.deep.equal([numbers(count), numbers(count)])
    })
  })

  describe('with keys', () => {
    const topicOf = async (name: string, partitions: number) => {
      await main.admin().createTopic({ name, partitions, configs: { 'key.index': 'latest' } })
      return main.topic<number>(name)
    }

    it('gets, puts and deletes, with conditions', async () => {
      const topic = await topicOf('stock', 3)
      await topic.producer().send({ key: 'tea', value: 1 })
      const ifOffset = (await topic.getEntry('tea'))!.offset
      const race = await Promise.all([2, 2].map((value) => failureOf(topic.put('tea', value, { ifOffset }))))
      expect(race).to.have.members(['no failure', 'KEY_CHANGED'])
      expect(await failureOf(topic.put('tea', 3, { ifOffset: null }))).to.equal('KEY_CHANGED')
      expect(await topic.get('tea')).to.equal(2)
      await topic.delete('tea')
      expect(await topic.get('tea')).to.equal(undefined)
      await topic.put('tea', 4, { ifOffset: null })
      expect(await Promise.all(numbers(400).map(() => topic.get('tea')))).to.deep.equal(Array(400).fill(4))
    })

    it('loads a whole Map while its keys change, and follows the topic', async () => {
      const topic = await topicOf('prices', 1)
      const producer = topic.producer()
      await producer.sendBatch(numbers(2500).map((value) => ({ key: String(value), value })))
      const { connection } = main
      const request = connection.request.bind(connection)
      // The last key is written again before each page.
      connection.request = (...args) => producer.send({ key: '999', value: -1 }).then(() => request(...args))
      const all = await topic.liveMap().finally(() => (connection.request = request))
      expect([all.size, all.get('999')]).to.deep.equal([2500, -1])
      const changes: unknown[] = []
      const some = await topic.liveMap({
        prefix: '249',
        onChange: (...change) => changes.push(change),
        onDecodeError: () => 'skip',
      })
      const failure = failureOf(all.closed)
      await topic.put('7', 0)
      await topic.put('2491', 0)
      await topic.delete('249')
      await producer.producer.send({ topic: 'prices', key: '2492', value: '{' })
      await until('the changes have arrived', () => changes.length >= 3)
      expect(changes).to.deep.equal([
        ['2491', 0],
        ['249', undefined],
        ['2492', undefined],
      ])
      expect([await failure, all.get('7'), some.size]).to.deep.equal(['INVALID_RECORD', 0, 9])
      await Promise.all([some.close(), some.closed])
    })

    it('follows any prefix, stops at once when closed, and fails when its topic is recreated', async () => {
      const topic = await topicOf('odd', 1)
      const prefixes = ['"', '\\', '\b\f\0\n', 'ü😀', '{', 'A']
      const maps = await Promise.all(prefixes.map((prefix) => topic.liveMap({ prefix })))
      const failures = Promise.all(maps.map((map) => failureOf(map.closed)))
      const once: LiveMap<string, number> = await topic.liveMap({ onChange: () => void once.close() })
      await topic.producer().sendBatch(['a', ...prefixes].map((prefix) => ({ key: `${prefix}1`, value: 1 })))
      await until('each map has its key', () => maps.every((map) => map.size === 1))
      await once.closed
      await main.admin().deleteTopic('odd')
      await topicOf('odd', 1)
      expect(await failures).not.to.include('no failure')
      expect(once.size).to.equal(1)
    })
  })

  describe('meets a broker that, on streambus.streams.v1,', () => {
    async function rawTunnel(tokens = [token], origin?: string) {
      const socket = new WebSocket(`ws://${main.server}`, tunnelSubprotocol, origin ? { origin } : {})
      const got: { op: string; id?: number; status?: number; text: string }[] = []
      socket.on('message', (frame: Buffer) => {
        const { message, body } = readTunnelFrame(frame, frame.length)
        got.push({ ...(message as { op: string }), text: Buffer.from(body).toString() })
      })
      cleanUps.push(() => socket.terminate())
      const closed = new Promise((resolve) => socket.on('close', resolve))
      await new Promise((resolve) => socket.on('open', resolve))
      const send = (message: ClientMessage) => socket.send(tunnelFrame(message))
      const get = (id: number, target: string) =>
        send({ op: 'request', id, method: 'GET', target, headers: { authorization: `Bearer ${token}` } })
      const statusOf = async (id: number) => {
        await until(`request ${id} is answered`, () => got.some((message) => message.id === id))
        return got.find((message) => message.id === id)!.status
      }
      for (const token of tokens) send({ op: 'admit', id: 0, token })
      return { socket, got, closed, send, get, statusOf }
    }

    it('holds back only the answer that has no credit', async () => {
      const stream = await created()
      const raw = await rawTunnel()
      raw.get(1, `/v1/stream/${stream.path}?live=body`)
      await raw.statusOf(1)
      const read = collect(await stream.readable())
      for (const _ of numbers(10)) await stream.append('x'.repeat(100_000))
      await stream.close()
      expect((await read).length).to.equal(10)
      raw.get(2, `/v1/stream/${stream.path}?offset=now`)
      expect(await raw.statusOf(2)).to.equal(200)
      const sizeBytes = () => raw.got.reduce((sum, { id, text }) => sum + (id === 1 ? text.length : 0), 0)
      expect(sizeBytes()).to.be.below(500_000)
      raw.socket.on('message', ({ length: bytes }: Buffer) => raw.send({ op: 'credit', id: 1, bytes }))
      raw.send({ op: 'credit', id: 1, bytes: sizeBytes() })
      await until('all has arrived', () => sizeBytes() > 1_000_000)
    })

    it('limits the open requests, and serves only streams', async () => {
      const target = `/v1/stream/${(await created()).path}?live=body`
      const raw = await rawTunnel()
      const most = fixedLimits.tunnelRequests
      for (const id of numbers(most + 1)) raw.get(id, target)
      raw.send({ op: 'cancel', id: 0 })
      raw.get(most + 1, '/v1/topics')
      raw.get(most + 2, target)
      expect(await Promise.all([most, most + 1, most + 2].map(raw.statusOf))).to.deep.equal([429, 404, 200])
    })

    it('closes on malformed frames, and turns foreign pages away', async () => {
      const request = '{"op":"request","id":1,"method":"GET","target":"/v1/stream/a","headers":'
      const long = `${request}{"a":"${'x'.repeat(fixedLimits.tunnelLineBytes)}"}}`
      for (const line of [
        '',
        'null',
        '{"op":"toString"}',
        '{"op":"credit","id":1,"bytes":-1}',
        `${request}{"a":1}}`,
        `${request}{"a":"\\n"}}`,
        long,
      ]) {
        const raw = await rawTunnel()
        raw.socket.send(`${line}\n`)
        expect(await raw.closed, line).to.equal(4400)
      }
      expect(await (await rawTunnel([], 'https://evil.example')).closed).to.equal(4403)
    })

    it('stops looking at tokens after many bad ones', async () => {
      const raw = await rawTunnel([...numbers(fixedLimits.tunnelRefusedTokens).map(String), token])
      raw.get(1, '/v1/stream/a')
      expect(await raw.closed).to.equal(4401)
    })
  })
})
