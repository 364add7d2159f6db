/**
 * Bad messages, too many calls and clients that don't read: each ends or delays only its own call.
 * Runs on: the test process, with a broker in it.
 */
import { once } from 'node:events'
import { expect } from 'chai'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { failureOf, framed, type GrpcClient } from '../../support/grpc-client.js'
import { KafkaFixture } from '../../support/kafka-fixture.js'
import { until } from '../../support/until.js'
import { useBroker } from '../../unit/grpc/fixture.js'

describe('the limits of gRPC', () => {
  let grpc: GrpcClient
  let topic: string
  let fixture: KafkaFixture
  useBroker((...given) => ([grpc, topic, fixture] = given))
  const openCalls = (): any[] => [...fixture.broker.parts.gateway!.listeners['grpc']!.api!['calls']]
  afterEach(() => until('all calls are released', () => openCalls().length === 0))

  it('refuses oversized and malformed messages, and ends only their call', async () => {
    await grpc.ask('CreateTopic', { name: topic })
    const bystander = grpc.open('Subscribe', { topic })
    const repeated = (hex: string, most: number) => framed(Buffer.from(hex.repeat(most + 1), 'hex'))
    const cases: [string, object, number, string][] = [
      ['Send', framed(Buffer.alloc(0), fixedLimits.grpcMessageBytes + 1), 8, 'the limit is 17825792'],
      ['Check', framed(Buffer.alloc(0), 4097), 8, 'the limit is 4096'],
      ['Send', repeated('1200', fixedLimits.grpcRecords), 8, '10000 records'],
      ['Send', repeated('7800', fixedLimits.grpcRecordFields), 8, '250000 fields'],
      ['Subscribe', repeated('1800', fixedLimits.grpcFields), 8, '50000 fields'],
      ['DescribeGroup', { name: 'x'.repeat(65_536) }, 8, '65535 bytes in name'],
      ['Send', Buffer.from('0100000000', 'hex'), 12, 'compressed'],
      ['Send', repeated('127f', 0), 3, 'only 0 are left'],
      ['GetKey', repeated('0801', 0), 3, 'field 1 has wire type 0'],
      ['GetKey', repeated('0a01ff', 0), 3, "can't be parsed"],
      ['Send', { topic, records: [{ timestampMs: -1 }] }, 3, 'timestamp_ms is negative'],
      ['Send', { topic, records: [{ partition: 1 }] }, 5, 'it has 0 to 0'],
      ['Send', { topic: '100%\r\n😀' }, 5, '"100%\r\n😀". Check the name'],
      ['Produce', { append: {} }, 3, 'must be `open`'],
    ]
    for (const [method, request, status, text] of cases) {
      const failure = await failureOf(grpc.open(method, request).ended)
      expect(failure.message).to.contain(text)
      expect(failure.status, text).to.equal(status)
    }
    expect((await failureOf(grpc.all('Send', framed(Buffer.alloc(3), 9)))).message).to.contain('in the middle')
    expect((await failureOf(grpc.all('Send'))).message).to.contain('no request')
    expect((await once(grpc.session.request({ ':path': '/' }), 'response'))[0][':status']).to.equal(415)
    await grpc.fill(topic, ['fine'])
    expect(await bystander.take('delivery')).to.include({ nextOffset: 1 })
    grpc.headers = { ':path': '/streambus.v1.RecordService/Other' }
    expect(await failureOf(grpc.ask('Send'))).to.include({ status: 12 })
  })

  it('refuses one call too many at once', async () => {
    await grpc.ask('DescribeCluster')
    await until(() => openCalls().length === 0)
    const [first] = Array.from({ length: fixedLimits.grpcCallsPerSocket }, () => grpc.open('DescribeCluster'))
    expect(await failureOf(grpc.ask('DescribeCluster'))).to.include({ status: 8 })
    expect((await first!.send({}).finish())[0].clusterId).to.equal(fixture.broker.clusterId)
  })

  it('holds little for a reader that has stopped, and loses nothing', async () => {
    await grpc.ask('CreateTopic', { name: topic, partitions: 4 })
    const value = Buffer.concat([Buffer.from('12868020' + '12808020', 'hex'), Buffer.alloc(1 << 19)])
    const head = Buffer.from(`\n${String.fromCharCode(topic.length)}${topic}`)
    for (let count = 0; count < 16; count++)
      await grpc.ask('Send', framed(Buffer.concat([head, value, Buffer.of(0x30, count % 4)])))
    const call = grpc.open('Subscribe', { topic, untilEnd: true })
    call.stream.pause()
    const isBlocked = ({ subscriptions }) =>
      subscriptions.size === 4 && [...subscriptions.values()].every(({ state }) => state === 'blocked')
    const served = await until(() => openCalls().find(isBlocked))
    expect(served.traffic.sentRecords).to.be.at.most(6)
    call.stream.resume()
    await call.finish()
    expect(call.records).to.have.length(16)
  })

  it("counts a stalled reader's queue against the budget of all calls", async () => {
    await grpc.ask('CreateTopic', { name: topic })
    for (let count = 0; count < 4; count++) await grpc.fill(topic, ['x'.repeat(600_000)])
    const call = grpc.open('Subscribe', { topic, untilEnd: true })
    call.stream.pause()
    const { receiver } = await until(() => openCalls().find((one) => one.isFull && !one.hasSpace()))
    const { bodies } = fixture.broker.parts.gateway!.listeners['grpc']!.api!
    for (let count = 0; count < 2; count++) receiver.review()
    expect(bodies['heldBytes']).to.be.above(1_200_000)
    call.stream.resume()
    await call.finish()
    expect(bodies['heldBytes']).to.equal(0)
  })

  it('cuts off a client that sends, but never reads', async () => {
    await grpc.ask('CreateTopic', { name: topic })
    await grpc.fill(topic, ['x'.repeat(500_000)])
    const call = grpc.open('Consume', { join: { group: 'g', topics: [topic] } }, { heartbeat: {} })
    call.stream.pause()
    await until(() => openCalls().some((one) => one.isFull))
    call.send(Buffer.from('00000000022a00'.repeat(fixedLimits.grpcUnreadMessages + 1), 'hex'))
    await until(() => call.stream.rstCode === 7)
    expect(await fixture.metric('grpc_calls_total{outcome="stalled"}')).to.equal(1)
  })

  it("doesn't take a message that waits for its quota for a stalled body", async () => {
    const call = grpc.open('DescribeCluster')
    await until(() => openCalls().length === 1)
    const [inside] = openCalls()
    const received = async () => inside.tick(performance.now() + 2 * fixedLimits.httpStallMs)
    Object.defineProperty(inside, 'quota', { value: { received, sent: () => undefined, close: () => undefined } })
    expect((await call.send({}).finish())[0].clusterId).to.equal(fixture.broker.clusterId)
  })

  it('names grpcPort if it is taken, but finds another port for grpcPortOffset', async () => {
    await grpc.ask('Check')
    const grpcPort = Number(fixture.broker.grpcAddress.split(':')[1])
    const error = await KafkaFixture.start({ kafkaPort: -1, grpcPort }).catch((thrown) => thrown)
    expect(error.message).to.contain(`grpcPort is ${grpcPort}`)
    const own = fixture.broker.parts.gateway!.listeners['grpc']!
    const second = new (own.constructor as any)(own['options'])
    expect(await second.listen({ host: '127.0.0.1', port: grpcPort - 1000, grpcPort: -1, grpcPortOffset: 1000 }))
      .to.be.above(0)
      .and.not.equal(grpcPort)
    second.stopListening()
  })
})
