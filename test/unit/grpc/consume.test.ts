/**
 * Consume, message by message.
 * Runs on: the test process, with a broker in it.
 */
import { expect } from 'chai'
import { connect } from '#src/client/index.js'
import { type BareCall, failureOf, type GrpcClient } from '../../support/grpc-client.js'
import { JsonSocket } from '../../support/json-socket.js'
import type { KafkaFixture } from '../../support/kafka-fixture.js'
import { until } from '../../support/until.js'
import { useBroker } from './fixture.js'

describe('a group member over gRPC', () => {
  let grpc: GrpcClient
  let topic: string
  let fixture: KafkaFixture
  useBroker((...given) => ([grpc, topic, fixture] = given))
  beforeEach(async () => {
    await grpc.ask('CreateTopic', { name: topic })
    await grpc.fill(topic, ['a', 'b', 'c'])
  })

  const open = (more = {}) =>
    grpc.open('Consume', { join: { group: topic, topics: [topic], sessionTimeoutMs: 100_000, ...more } })
  const lag = async () =>
    (await grpc.ask('DescribeGroup', { name: topic })).partitions.find((one) => one.topic === topic)
  async function join(more = {}) {
    const call = open(more)
    const { memberId } = await call.take('joined')
    return Object.assign(call.send({ heartbeat: {} }), { memberId })
  }
  /** The next lease, with its first records. */
  async function leased(call: BareCall, name = topic) {
    const lease = await call.take('lease', (one) => one.topic === name)
    return { ...lease, ...(await call.take('delivery', (one) => one.lease === lease.id && one.records.length > 0)) }
  }

  it('keeps its place when the call breaks, and takes what the client has finished since', async () => {
    const first = await join()
    const { topicId } = await leased(first)
    first.cancel()
    await until(async () => (await fixture.metric('grpc_open_calls')) === 0)
    const second = await join({ memberId: first.memberId, finished: [{ topicId, nextOffset: 2 }] })
    expect([second.memberId, (await leased(second)).offset]).to.deep.equal([first.memberId, 2])
    await second.finish()
    // The member is gone, so what it has finished must not undo a reset.
    await grpc.ask('ResetOffsets', { group: topic, topic, to: { from: '1' } })
    const third = await join({ memberId: first.memberId, finished: [{ topicId, nextOffset: 2 }] })
    expect(third.memberId).not.to.equal(first.memberId)
    expect(await leased(third)).to.include({ offset: 1 })
  })

  it('commits where it starts, before it reads', async () => {
    expect(await (await join({ from: 'latest' })).take('lease')).to.include({ offset: 3 })
    expect(await lag()).to.include({ committedOffset: 3 })
  })

  it('applies `from` to all partitions of a new topic, but not to those that are added later', async () => {
    const startsWith = async (partitions: number) => {
      await grpc.ask('AlterTopic', { name: topic, partitions })
      await grpc.fill(topic, ['new'], partitions - 1)
      const call = await join({ from: 'latest' })
      const leases = await Promise.all(
        Array.from({ length: partitions }, (_, index) => call.take('lease', (one) => one.partition === index)),
      )
      await call.finish()
      return leases.map(({ offset }) => offset)
    }
    expect(await startsWith(2)).to.deep.equal([3, 1])
    expect(await startsWith(3)).to.deep.equal([3, 1, 0])
  })

  it('skips what our own client has finished ahead of its offset, and so does the next member', async () => {
    const socket = await JsonSocket.open(`127.0.0.1:${fixture.broker.port}`)
    await socket.ask({
      op: 'commitOffsets',
      group: topic,
      topic,
      partition: 0,
      offset: 0,
      metadata: '{"ahead":"Ag=="}',
    })
    socket.close()
    for (const expected of [['a', 'b'], ['b']]) {
      const call = await join()
      expect((await leased(call)).records.map(({ value }) => value)).to.deep.equal(expected)
      await call.send({ ack: { lease: 1, nextOffset: 1 } }).finish()
    }
  })

  it('lets a transform go on when its topic is deleted under it', async () => {
    const call = await join()
    const { id } = await leased(call)
    const producer = await grpc.ask('InitTransactions', { transactionalId: topic })
    // The member must not hear of the deletion first.
    for (const served of fixture.broker.parts.gateway!.listeners['grpc']!.api!['calls'])
      served.groupChanged = () => undefined
    await grpc.ask('DeleteTopic', { name: topic })
    expect(await failureOf(call.send({ enlist: { ...producer, lease: id, nextOffset: 1 } }).ended)).to.include({
      status: 14,
    })
  })

  it('marks the lease with which it asks for a partition that has none', async () => {
    const call = await join({ retry: { attempts: 2, minBackoffMs: 600_000, maxBackoffMs: 600_000 } })
    const { id, endsAtOnce = false } = await leased(call)
    expect(endsAtOnce).to.equal(false)
    call.send({ nack: { lease: id, offset: 0, reason: 'later' } })
    await until(() => call.send({ heartbeat: {} }).messages.some((one) => Object.keys(one).length === 0))
    await grpc.ask('DeleteTopic', { name: topic })
    await until(() => call.send({ heartbeat: {} }).messages.some(({ revoke }) => revoke))
    expect(await call.take('lease')).to.include({ id: (await call.take('revoke')).lease, endsAtOnce: true })
  })

  it('reports the partitions that the member holds, on each call and after each change', async () => {
    const first = await join()
    const { topicId } = await leased(first)
    expect(await first.take('assignment')).to.deep.equal({ partitions: [{ topicId, partition: 0 }] })
    const second = await join({ memberId: first.memberId })
    expect((await second.take('assignment')).partitions).to.have.length(1)
    await grpc.ask('DeleteTopic', { name: topic })
    await until(() => second.send({ heartbeat: {} }).messages.some(({ revoke }) => revoke))
    second.send({ release: { lease: (await second.take('revoke')).lease } })
    expect(await second.take('assignment')).to.deep.equal({ partitions: [] })
    // The first call has released nothing.
    await until(() => first.send({ heartbeat: {} }).messages.some(({ assignment }) => assignment))
    expect(await first.take('assignment')).to.deep.equal({ partitions: [] })
  })

  it('retries a record, makes it a dead letter, and gets it again when it is sent back', async () => {
    const dead = `${topic}.dead`
    const call = await join({ retry: { attempts: 2, minBackoffMs: 1, deadLetterTopic: dead } })
    for (const attempt of [1, 2]) {
      const lease = await leased(call)
      expect(lease).to.include({ attempt, offset: attempt - 1 })
      call.send({ nack: { lease: lease.id, offset: 1, reason: 'no' } })
    }
    expect(await leased(call)).to.include({ attempt: 1, offset: 2 })
    const [letter] = await grpc.read(dead)
    const factsOf = ({ headers }) =>
      Object.fromEntries(headers.map(({ key, value }) => [key.replace('dead-letter-', ''), value]))
    expect(factsOf(letter)).to.include({
      topic,
      partition: '0',
      offset: '1',
      group: topic,
      attempts: '2',
      reason: 'no',
    })
    const records = ['others', topic].map((value) => ({
      ...letter,
      headers: [...letter.headers, { key: 'dead-letter-again', value }],
    }))
    await grpc.ask('Send', { topic: dead, records })
    const again = await leased(call, dead)
    expect(again.records[0]).to.deep.include({ value: 'b', offset: 2, origin: { topic, partition: 0, offset: 1 } })
    await call.send({ nack: { lease: again.id, offset: 2, reason: 'no', permanent: true } }).finish()
    expect(factsOf((await grpc.read(dead))[3])).to.deep.equal({ ...factsOf(letter), attempts: '1' })
  })

  it('stops the partition without a topic for dead letters, and says how to skip the record', async () => {
    const call = await join()
    call.send({ nack: { lease: (await leased(call)).id, offset: 1, reason: 'no', permanent: true } })
    expect((await call.take('warning')).remedy).to.contain(
      `--partition 0 --to 2 --server 127.0.0.1:${fixture.broker.port}`,
    )
    await call.finish()
    expect(await lag()).to.include({ committedOffset: 1, stopReason: 'no' })
  })

  it("gives a new call no lease while a transaction holds the partition's offset", async () => {
    const first = await join()
    const producer = await grpc.ask('InitTransactions', { transactionalId: topic })
    first.send({ enlist: { ...producer, lease: (await leased(first)).id, nextOffset: 2 } })
    expect(await first.take('enlisted')).to.deep.equal({})
    const second = await join({ memberId: first.memberId })
    await grpc.ask('EndTransaction', { transactionalId: topic, ...producer, commit: true })
    expect(await leased(second)).to.include({ offset: 2 })
  })

  it('sends little more than the buffer without an ack, however well the records were compressed', async () => {
    const client = await connect(fixture.broker.url)
    const records = Array.from({ length: 40 }, () => ({ topic, value: 'x'.repeat(100_000) }))
    await client.producer({ compression: 'gzip', batchBytes: 1 << 20 }).sendBatch(records)
    await client.close()
    const call = await join({ bufferBytes: 100_000 })
    await until(() => call.records.length > 3)
    // Another reader gets everything in this time.
    await grpc.read(topic)
    expect(call.records.length).to.be.at.most(3 + 6)
    await until(() => call.send({ ack: { lease: 1, nextOffset: call.records.length } }).records.length === 43)
    expect(call.records.map(({ offset }) => offset)).to.deep.equal([...Array(43).keys()])
  })

  it('warns of records that were deleted unread, and continues after them', async () => {
    await grpc.ask('ResetOffsets', { group: topic, topic })
    const client = await connect(fixture.broker.url)
    await client.admin().deleteRecords(topic, 0, 2)
    await client.close()
    const call = await join()
    expect((await call.take('warning')).message).to.contain(`2 records of ${topic}-0 were deleted`)
    expect((await leased(call)).records[0]).to.include({ value: 'c' })
  })

  it('refuses an ack of records that it has not delivered, and wrong settings', async () => {
    const call = await join()
    call.send({ ack: { lease: (await leased(call)).id, nextOffset: 4 } })
    expect((await failureOf(call.ended)).message).to.contain('below 4, but lease 1 has reached 3')
    for (const wrong of [
      { group: '' },
      { topics: [] },
      { from: '-5' },
      { sessionTimeoutMs: 5 },
      { retry: { deadLetterTopic: topic } },
    ]) {
      expect(await failureOf(open(wrong).ended), JSON.stringify(wrong)).to.include({ status: 3 })
    }
    expect(await failureOf(open({ topics: ['missing'] }).ended)).to.include({ status: 5 })
  })
})
