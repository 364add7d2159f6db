/**
 * The client in a cluster of fake brokers. They share one log, so each of them "forwards".
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { type AddressInfo, connect as connectTcp, createServer } from 'node:net'
import { pipeline } from 'node:stream'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { Api, type LeadersPush } from '#core/wire/protocol/codecs.generated.js'
import { advertisedAddress } from '#src/client/cluster/advertised-address.js'
import { type Client, connect, type ConnectOptions, type Producer } from '#src/client/index.js'
import { parseServerAddress } from '#src/client/server-address.js'
import { FakeBroker } from '../../support/fake-broker.js'
import { TcpProxy } from '../../support/tcp-proxy.js'
import { until } from '../../support/until.js'

const soon = (isTrue: () => boolean) => until(isTrue, 20_000)

describe('client in a cluster', () => {
  let brokers: [FakeBroker, FakeBroker, FakeBroker]
  let client: Client
  let sent: string[]

  const countOf = (brokerId: number, api: number) => brokers[brokerId]!.requestCounts.get(api) ?? 0

  /** Partition 1 is always led by broker 1. */
  function announce(from: readonly number[], leader: number, term: number, more: Partial<LeadersPush> = {}): void {
    const infos = brokers.map(({ brokerId, port }) => ({ brokerId, host: '127.0.0.1', port }))
    const sets = [
      { leader, term },
      { leader: 1, term: 1 },
    ]
    const push = { brokers: infos, unreachable: [], isInSync: true, placementVersion: 0, sets, ...more }
    for (const brokerId of from) brokers[brokerId]!.pushLeaders(push)
  }

  async function open(leader: number, options: ConnectOptions = {}): Promise<Producer> {
    announce([0, 1, 2], leader, 1)
    client = await connect({ server: brokers[0].address, ...options })
    // Each record is a batch, so that several are in flight.
    return client.producer({ batchBytes: 1024 })
  }

  function send(producer: Producer, count = 1): Promise<unknown> {
    const values = Array.from({ length: count }, (_, index) => `${sent.length + index}`.padEnd(1024))
    sent.push(...values)
    return Promise.all(values.map((value) => producer.send({ topic: 't', partition: 0, value })))
  }

  async function connectToBrokerOne(producer: Producer): Promise<void> {
    while (countOf(1, Api.Produce) === 0) await producer.send({ topic: 't', partition: 1, value: '' })
  }

  function expectAllOnceWithOneId(): void {
    expect(brokers[0].values('t')).to.deep.equal(sent)
    expect(brokers[0].topics.get('t')!.partitions[0]!.producers.size, 'producer ids').to.equal(1)
  }

  beforeEach(async () => {
    sent = []
    brokers = [await FakeBroker.start(), await FakeBroker.start(), await FakeBroker.start()]
    const topic = brokers[0].addTopic('t', 2)
    for (const [brokerId, broker] of brokers.entries()) {
      broker.brokerId = brokerId
      broker.topics.set('t', topic)
    }
  })

  afterEach(async () => {
    await client.close()
    await Promise.all(brokers.map((broker) => broker.stop()))
  })

  it('writes to the leader once it is connected, and sends nothing twice on the way there', async () => {
    const producer = await open(2)
    while (countOf(2, Api.Produce) === 0) await send(producer, 20)
    const forwarded = countOf(0, Api.Produce)
    await send(producer, 20)
    expect(countOf(2, Api.Produce)).to.equal(sent.length - forwarded)
    expectAllOnceWithOneId()
  })

  it('sends again what its frozen first broker has stored, and ignores the late answers', async () => {
    const producer = await open(0)
    await connectToBrokerOne(producer)
    brokers[0].holdAnswers()
    const acknowledged = send(producer, 12)
    await soon(() => brokers[0].values('t').length === 5)
    announce([1, 2], 2, 2)
    await acknowledged
    brokers[0].releaseAnswers()
    await send(producer, 12)
    expectAllOnceWithOneId()
  })

  it('sends a batch to the new leader at once if it was the first of its partition, during the election', async () => {
    const producer = await open(-1)
    await connectToBrokerOne(producer)
    brokers[0].holdAnswers()
    let isAcknowledged = false
    void send(producer).then(() => (isAcknowledged = true))
    announce([1], 1, 2)
    // The push comes before the first answer, so the batch is ahead of the second record.
    for (const value of ['a', 'b']) await producer.send({ topic: 't', partition: 1, value })
    expect(isAcknowledged).to.equal(true)
  })

  it('is not harmed by the batches that a thawed leader passes on, nor by its old term', async () => {
    const producer = await open(1)
    await connectToBrokerOne(producer)
    const before = countOf(1, Api.Produce)
    brokers[1].pauseAll()
    const acknowledged = send(producer, 12)
    announce([0], 0, 2)
    await acknowledged
    brokers[1].resumeAll()
    announce([1], 1, 1)
    await soon(() => countOf(1, Api.Produce) === before + 5)
    await send(producer, 12)
    expect(countOf(1, Api.Produce)).to.equal(before + 5)
    expectAllOnceWithOneId()
  })

  it('keeps its producer id when a forwarded batch has overtaken the one before it', async () => {
    const producer = await open(0)
    await send(producer)
    const early = new StreamBusError('OUT_OF_ORDER_SEQUENCE_NUMBER', 'too early')
    brokers[0].plan = (api) => (api === Api.Produce && countOf(0, api) === 3 ? early : 'answer')
    await send(producer, 4)
    expectAllOnceWithOneId()
  })

  it('keeps its producer id when the leader dies between storing and answering', async () => {
    const producer = await open(1)
    await connectToBrokerOne(producer)
    brokers[1].plan = () => 'drop after'
    await send(producer, 12)
    expectAllOnceWithOneId()
  })

  it('survives the death of the only broker that it was given', async () => {
    const producer = await open(0)
    const others = [brokers[1].address, brokers[2].address]
    await brokers[0].stop()
    await send(producer, 3)
    expect(client.server).to.be.oneOf(others)
    expectAllOnceWithOneId()
  })

  const failures = {
    frozen: () => {
      brokers[0].holdAnswers()
      announce([1], 1, 1, { unreachable: [0] })
    },
    'cut off': () => announce([0], -1, 1, { unreachable: [0], isInSync: false }),
    'cut off, and blames the others': () => announce([0], -1, 1, { unreachable: [1, 2], isInSync: false }),
    'silent to this client only': () => brokers[0].holdAnswers(),
  }
  for (const [how, fail] of Object.entries(failures)) {
    it(`reads on exactly, elsewhere, when its broker is ${how}`, async () => {
      const producer = await open(1)
      await connectToBrokerOne(producer)
      await send(producer, 2)
      const read: unknown[] = []
      for await (const record of client.consumer({ topic: 't', partitions: [0], from: 'earliest' }).records()) {
        if (read.push(record.text()) === 4) break
        if (read.length !== 2) continue
        const first = client.server
        fail()
        await soon(() => client.server !== first)
        await send(producer, 2)
        brokers[2].deliverAll()
      }
      expect(read).to.deep.equal(sent)
    })
  }

  it('lets another broker forward when the leader falls silent to this client only', async () => {
    const producer = await open(1, { requestTimeoutMs: 600_000 })
    await connectToBrokerOne(producer)
    brokers[1].holdAnswers()
    await send(producer, 12)
    expectAllOnceWithOneId()
  })

  it('stays while a new connection to its silent broker works, as behind a large frame', async () => {
    const states: string[] = []
    const producer = await open(0, { onStateChange: (state) => states.push(state) })
    await connectToBrokerOne(producer)
    brokers[0].pauseAll()
    const acknowledged = send(producer)
    await soon(() => countOf(0, Api.Hello) === 2)
    await soon(() => countOf(0, Api.Hello) === 3)
    brokers[0].resumeAll()
    await acknowledged
    expect(states).to.deep.equal(['connected'])
  })

  it('keeps a batch without sequence numbers on its silent line, while other producers go round', async () => {
    const producer = await open(1)
    const plain = client.producer({ idempotent: false })
    await connectToBrokerOne(producer)
    const before = countOf(1, Api.Produce)
    while (countOf(1, Api.Produce) === before) await send(plain)
    brokers[1].holdAnswers()
    const acknowledged = send(plain)
    await producer.send({ topic: 't', partition: 1, value: '' })
    brokers[1].releaseAnswers()
    await acknowledged
    expect(brokers[0].values('t')).to.deep.equal(sent)
  })

  it('knows that a batch without sequence numbers is in flight until its answer, whatever else arrives', async () => {
    await open(0)
    const plain = client.producer({ idempotent: false })
    await send(plain)
    // From outside, the guard shows only as seconds without a move.
    const home = client.connection
    brokers[0].holdAnswers()
    const acknowledged = send(plain)
    await soon(() => countOf(0, Api.Produce) === 2)
    home.frameCount++
    const wasUnsafe = home.cluster!.routes.hasUnsafeBatches(home)
    brokers[0].releaseAnswers()
    await acknowledged
    expect([wasUnsafe, home.cluster!.routes.hasUnsafeBatches(home)]).to.deep.equal([true, false])
  })

  describe('behind a load balancer that leads to broker 0 once, and then to broker 1', () => {
    let server: string
    let dialCount: number
    const balancer = createServer((socket) => {
      const upstream = connectTcp(brokers[dialCount++ === 0 ? 0 : 1].port, '127.0.0.1')
      // Either end may break the connection off.
      pipeline(socket, upstream, socket, () => {})
    })

    beforeEach(async () => {
      dialCount = 0
      await new Promise<void>((resolve) => balancer.listen(0, '127.0.0.1', resolve))
      // Only a pipe's address is a string.
      server = `127.0.0.1:${(balancer.address() as AddressInfo).port}`
      announce([0, 1, 2], 0, 1)
    })

    afterEach(() => void balancer.close())

    for (const discover of [true, false]) {
      it(`stays with a broker that reads slowly, with discover: ${discover}`, async () => {
        client = await connect({ servers: [server, brokers[2].address], discover })
        brokers[0].pauseAll()
        const listed = client.admin().listTopics()
        await soon(() => dialCount === 3 || client.server !== server)
        brokers[0].resumeAll()
        await listed
        expect(client.server).to.equal(server)
      })
    }

    it('leaves a broker that is silent at its advertised address, too', async () => {
      client = await connect({ server, requestTimeoutMs: 600_000 })
      brokers[0].holdAnswers()
      await client.admin().listTopics({ signal: AbortSignal.timeout(20_000) })
      expect(client.server).to.be.oneOf([brokers[1].address, brokers[2].address])
    })
  })

  it('connects while its first server accepts the socket and never answers Hello', async () => {
    brokers[0].holdAnswers()
    client = await connect({
      servers: [brokers[0].address, brokers[1].address],
      connectTimeoutMs: 600_000,
      signal: AbortSignal.timeout(5000),
    })
    expect(client.server).to.equal(brokers[1].address)
  })

  it('lets a slow answer to Hello win after it has greeted the next server', async () => {
    for (const broker of brokers) broker.holdAnswers()
    const connecting = connect({ servers: [brokers[0].address, brokers[1].address], token: 'mine' })
    await soon(() => countOf(1, Api.Authenticate) === 1)
    brokers[0].releaseAnswers()
    client = await connecting
    await client.admin().listTopics()
    expect([client.server, brokers[0].connectionCount]).to.deep.equal([brokers[0].address, 1])
  })

  it('connects while its first server is a black hole', async () => {
    const hole = await TcpProxy.start(brokers[0].port)
    hole.freeze()
    try {
      client = await connect({ servers: [hole.address, brokers[1].address], connectTimeoutMs: 600_000 })
      expect(client.server).to.equal(brokers[1].address)
    } finally {
      await hole.stop()
    }
  })

  it('lets a slow first server win after it has tried the next', async () => {
    const slow = await TcpProxy.start(brokers[0].port)
    const hole = await TcpProxy.start(brokers[1].port)
    for (const proxy of [slow, hole]) proxy.freeze()
    try {
      const connecting = connect({ servers: [slow.address, hole.address] })
      await soon(() => hole.connectionCount === 1)
      slow.thaw()
      client = await connecting
      expect([client.server, slow.connectionCount]).to.deep.equal([slow.address, 1])
    } finally {
      await Promise.all([slow.stop(), hole.stop()])
    }
  })

  it('leaves a silent broker for another that it was given, even if it may not discover others', async () => {
    announce([0, 1, 2], 0, 1)
    client = await connect({ servers: [brokers[0].address, brokers[2].address], discover: false })
    brokers[0].holdAnswers()
    await client.admin().listTopics({ signal: AbortSignal.timeout(20_000) })
    expect([client.server, brokers[1].connectionCount]).to.deep.equal([brokers[2].address, 0])
  })

  const strangers = {
    'belongs to another cluster': () => (brokers[1].clusterId = 'f'.repeat(32)),
    'refuses its token': () => (brokers[1].token = 'another'),
  }
  for (const [how, estrange] of Object.entries(strangers)) {
    it(`lets its broker forward when whoever has the leader's address ${how}`, async () => {
      estrange()
      const producer = await open(1, { token: 'mine' })
      while (countOf(1, Api.Authenticate) === 0) await send(producer)
      for (let round = 0; round < 10; round++) await send(producer)
      expect(countOf(1, Api.Produce)).to.equal(0)
      expectAllOnceWithOneId()
    })
  }

  it('stays with its broker if it may not discover others, and asks again during an election', async () => {
    await send(await open(1, { discover: false }), 20)
    const noLeader = new StreamBusError('NOT_LEADER_OR_FOLLOWER', 'no leader')
    brokers[0].plan = (api) => (api === Api.ListOffsets && countOf(0, api) === 1 ? noLeader : 'answer')
    const [end] = await client.admin().listOffsets('t', 'latest')
    expect(end!.offset).to.equal(20)
    expect(brokers[1].connectionCount + countOf(0, Api.LocateTopic)).to.equal(0)
  })
})

describe('advertised addresses', () => {
  const rows = [
    ['wss://a', 'b', 'wss://b:7/'],
    ['a', 'fd00::1', 'ws://[fd00::1]:7/'],
    ['localhost', '127.0.0.1', 'ws://127.0.0.1:7/'],
    ['wss://a', 'ws://b', undefined],
    ['a', '127.0.0.1', undefined],
    ['a', '0.0.0.0', undefined],
    ['localhost', 'b', undefined],
  ] as const

  it('never give up TLS or a tunnel, and never lead from a remote broker to this machine', () => {
    for (const [given, host, url] of rows) {
      const address = advertisedAddress({ brokerId: 1, host, port: 7 }, [parseServerAddress(given)])
      expect(address?.url, `${host} from ${given}`).to.equal(url)
    }
  })
})
