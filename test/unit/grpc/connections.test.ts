/**
 * What a gRPC client meets before any record: the ports, its name and compression.
 * Runs on: the test process, with a broker in it.
 */
import { randomBytes } from 'node:crypto'
import { gzipSync } from 'node:zlib'
import { create, toBinary } from '@bufbuild/protobuf'
import { expect } from 'chai'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { grpcAddressOf } from '#src/broker/config/advertised-names.js'
import { SendRequestSchema } from '#src/broker/grpc/generated/streambus.generated.js'
import { connect } from '#src/client/index.js'
import { failureOf, framed, GrpcClient } from '../../support/grpc-client.js'
import type { KafkaFixture } from '../../support/kafka-fixture.js'
import { outlastsResets, sendAfterResets } from '../../support/stream-resets.js'
import { useBroker } from './fixture.js'

describe('a connection over gRPC', () => {
  let grpc: GrpcClient
  let topic: string
  let fixture: KafkaFixture
  useBroker((...given) => ([grpc, topic, fixture] = given), { kafkaPort: 0 })
  beforeEach(() => grpc.ask('CreateTopic', { name: topic }))

  const gzip = { 'grpc-encoding': 'gzip', 'grpc-accept-encoding': 'deflate, gzip' }
  const compressed = (packed: Buffer) => framed(packed).fill(1, 0, 1)
  const sending = (value: string) =>
    toBinary(
      SendRequestSchema,
      create(SendRequestSchema, { topic, records: [{ value: Buffer.from(value, 'latin1') }] }),
    )

  it('takes and sends gzip, and compresses only for a client that does', async () => {
    const values = ['a', 'b'.repeat(5000), 'c'.repeat(500_000), randomBytes(300_000).toString('latin1')]
    grpc.headers = gzip
    for (const value of values) await grpc.ask('Send', compressed(gzipSync(sending(value))))
    for (const headers of [gzip, { 'grpc-accept-encoding': 'gzip' }, { 'grpc-encoding': 'gzip' }]) {
      grpc.headers = headers
      const before = grpc.session.socket.bytesRead
      expect(await grpc.values(topic)).to.deep.equal(values)
      expect(grpc.session.socket.bytesRead - before < 400_000).to.equal(headers === gzip)
    }
  })

  it('refuses gzip that is too large or damaged, and other encodings', async () => {
    const understated = (sizeBytes: number) => {
      const packed = gzipSync(Buffer.alloc(1 << 20))
      packed.writeUInt32LE(sizeBytes, packed.length - 4)
      return packed
    }
    const cases: [string, Buffer, number, string][] = [
      ['Send', gzipSync(Buffer.alloc(fixedLimits.grpcMessageBytes + 1)), 8, 'inflates to 17825793 bytes'],
      ['Check', gzipSync(Buffer.alloc(4097)), 8, 'the limit is 4096'],
      ['Send', understated(10), 3, 'gzip member of 10 bytes'],
      ['Send', understated(100_000), 3, 'gzip member of 100000 bytes'],
      ['Send', Buffer.from('plain'), 3, 'not gzip'],
    ]
    grpc.headers = gzip
    for (const [method, packed, status, text] of cases) {
      const failure = await failureOf(grpc.ask(method, compressed(packed)))
      expect(failure.message).to.contain(text)
      expect(failure.status, text).to.equal(status)
    }
    grpc.headers = { 'grpc-encoding': 'zstd' }
    expect(await failureOf(grpc.ask('Send', compressed(Buffer.from('x'))))).to.include({ status: 12 })
  })

  it("shows the client's name for its member and its connection", async () => {
    grpc.headers = { 'user-agent': 'streambus-go/1', 'streambus-client-name': 'till 7' }
    const call = grpc.open('Consume', { join: { group: topic, topics: [topic] } })
    await call.take('joined')
    await call.send({ heartbeat: {} }).take('lease')
    const client = await connect(fixture.broker.url)
    try {
      expect((await client.admin().describeGroup(topic)).members[0]).to.include({ clientName: 'till 7' })
      const [served] = fixture.broker.parts.gateway!.listeners['grpc']!.api!['calls']
      expect(served!.listed(0)).to.include({ clientName: 'till 7' })
    } finally {
      await client.close()
    }
  })

  it('ends a call at its deadline, and begins no write after it', async () => {
    await grpc.fill(topic, ['early'])
    grpc.headers = { 'grpc-timeout': '1n' }
    const late = { status: 4, name: 'REQUEST_TIMED_OUT' }
    expect(await failureOf(grpc.fill(topic, ['late']))).to.include(late)
    expect(await failureOf(grpc.ask('DeleteTopic', { name: topic }))).to.include(late)
    grpc.headers = { 'grpc-timeout': '50m' }
    for (const call of [grpc.open('CreateTopic'), grpc.open('Subscribe', { topic })])
      expect(await failureOf(call.ended)).to.include(late)
    for (const timeout of ['1H', '2M', '120S', '120000m', '99999999u']) {
      grpc.headers = { 'grpc-timeout': timeout }
      expect(await grpc.values(topic)).to.deep.equal(['early'])
    }
    grpc.headers = { 'grpc-timeout': '5s' }
    const { status, message } = await failureOf(grpc.ask('Check'))
    expect([status, message.includes('grpc-timeout is "5s"')]).to.deep.equal([3, true])
  })

  it('refuses a call that is meant for another cluster', async () => {
    const { clusterId } = await grpc.ask('DescribeCluster')
    grpc.headers = { 'streambus-cluster-id': 'another' }
    const failure: any = await failureOf(grpc.fill(topic, ['stray']))
    expect([failure.status, failure.trailers['streambus-retry']]).to.deep.equal([14, 'safe'])
    grpc.headers = { 'streambus-cluster-id': clusterId }
    expect(await grpc.values(topic)).to.deep.equal([])
  })

  it('lets a client cancel many calls', async () => {
    const isKept = await outlastsResets(grpc.session, () => grpc.open('Subscribe').stream)
    expect(isKept).to.equal(true)
  })

  it('stores nothing of a call that a GOAWAY calls unaccepted, because its client will repeat it', async () => {
    const outcome = await sendAfterResets(
      fixture.broker.grpcAddress,
      '/streambus.v1.RecordService/Send',
      framed(sending('once')),
    )
    await grpc.fill(topic, ['last'])
    expect(await grpc.values(topic)).to.deep.equal(outcome === 'answered' ? ['once', 'last'] : ['last'])
  })

  it('is refused at the Kafka port, with the name of the right one', async () => {
    const stray = new GrpcClient(fixture.broker.kafkaAddress)
    for (const _again of [1, 2]) {
      const { status, message } = await failureOf(stray.ask('Check'))
      expect([status, message]).to.deep.equal([
        9,
        "INVALID_REQUEST: this is the broker's Kafka port. Connect to its grpcPort, usually 10400.",
      ])
    }
    stray.close()
  })

  it("recognises the main port by its answer to the SDKs' probe", async () => {
    expect(await (await fetch(`http://127.0.0.1:${fixture.broker.port}/grpc`)).text()).to.contain('"remedy"')
  })

  it('learns no addresses from a standalone broker', async () => {
    expect((await grpc.ask('DescribeCluster')).grpcAddresses).to.deep.equal([])
  })

  it('is sent to the advertised address, which must be one that it can reach', () => {
    const addressOf = (grpcAdvertisedAddress: string) =>
      grpcAddressOf({ ...fixture.broker.config, grpcAdvertisedAddress }, 10_400, undefined)
    expect(['bus.example', '[::1]:443'].map(addressOf)).to.deep.equal(['bus.example:10400', '[::1]:443'])
    for (const wrong of ['0.0.0.0', 'https://bus.example', 'bus:70000'])
      expect(() => addressOf(wrong)).to.throw(`grpcAdvertisedAddress is "${wrong}"`)
  })
})
