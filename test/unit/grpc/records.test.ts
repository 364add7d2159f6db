/**
 * Writing and reading over gRPC: records, transactions, keys, streams and topics.
 * Runs on: the test process, with a broker in it.
 */
import { expect } from 'chai'
import { connect } from '#src/client/index.js'
import { compareTranscoder } from '../../fuzz/transcoder.js'
import { failureOf, type GrpcClient } from '../../support/grpc-client.js'
import type { KafkaFixture } from '../../support/kafka-fixture.js'
import { until } from '../../support/until.js'
import { useBroker } from './fixture.js'

describe('gRPC', () => {
  let grpc: GrpcClient
  let topic: string
  let fixture: KafkaFixture
  useBroker((...given) => ([grpc, topic, fixture] = given), { maxInFlightBytesPerConnection: 65_536 })
  const create = (partitions = 1, configs = {}) => grpc.ask('CreateTopic', { name: topic, partitions, configs })
  const append = (number: number, partitionCount = 1) => ({
    append: { number, partitionCount, records: [{ value: `${number}` }] },
  })

  it('transcodes as the protobuf library does', () => {
    let refusedCount = 0
    for (let seed = 1; seed <= 50; seed++) refusedCount += compareTranscoder(seed)
    expect(refusedCount).to.be.within(500, 1400)
  })

  it("keeps absent and empty apart, and sends a key to Kafka's partition", async () => {
    await create(7)
    const records = [
      { key: 'abc', value: '', headers: [{ key: 'é' }, { key: 'é', value: '\xff' }], timestampMs: 0 },
      { key: 'abc', headers: [], timestampMs: 5 },
    ]
    expect((await grpc.ask('Send', { topic, records })).places).to.deep.equal({ partitions: [4, 4], offsets: [0, 1] })
    expect(await grpc.read(topic)).to.deep.equal(records.map((record, offset) => ({ ...record, offset })))
  })

  it('keeps the records of busy calls apart, although they reuse memory', async () => {
    const roundTrip = async (letter: string) => {
      const name = topic + letter
      const valuesOf = (number: number) =>
        Array.from({ length: number === 0 ? 8300 : 900 }, (_, at) => `${number}.${at}`.padEnd(at % 140, letter))
      const appends = [0, 1, 2, 3].map((number) => ({
        append: { number, partitionCount: 1, records: valuesOf(number).map((value) => ({ value })) },
      }))
      await grpc.ask('CreateTopic', { name, partitions: 1 })
      await grpc.all('Produce', { open: { topic: name } }, ...appends)
      expect((await grpc.values(name)).join() === [0, 1, 2, 3].flatMap(valuesOf).join(), letter).to.equal(true)
    }
    await Promise.all(Array.from('abc').map(roundTrip))
  })

  it('stores appends once when they are sent again, also after the topic has grown', async () => {
    await create(2)
    const [{ opened }, { marks }, ...lost] = await grpc.all(
      'Produce',
      { open: { topic } },
      append(0, 2),
      append(1, 2),
      append(2, 2),
    )
    await grpc.ask('AlterTopic', { name: topic, partitions: 3 })
    const again = await grpc.all(
      'Produce',
      { open: { topic, ...opened, marks } },
      append(1, 2),
      append(2, 2),
      append(5, 3),
    )
    expect(again.slice(1, 3).map(({ appended }) => appended)).to.deep.equal(lost.map(({ appended }) => appended))
    expect(again[3].appended.places).to.deep.equal({ partitions: [2], offsets: [0] })
    expect(await grpc.values(topic)).to.have.members(['0', '1', '2', '5'])
  })

  it('continues when a partition has forgotten the producer', async () => {
    await create()
    const [, { marks }] = await grpc.all('Produce', { open: { topic } }, append(0))
    // To the partition, a new producer with these marks looks like one that it has forgotten.
    await grpc.all('Produce', { open: { topic, marks } }, append(1), append(2))
    expect(await grpc.values(topic)).to.deep.equal(['0', '1', '2'])
  })

  it('continues in a new epoch when the marks fit no batch of the partition', async () => {
    await create()
    const [{ opened }] = await grpc.all('Produce', { open: { topic } }, append(0))
    const two = { append: { number: 1, partitionCount: 1, records: [{ value: '1' }, { value: '2' }] } }
    const call = grpc.open('Produce', { open: { topic, ...opened } }, two)
    expect(await failureOf(call.ended)).to.include({ status: 14 })
    await grpc.all('Produce', { open: { topic, ...opened, marks: call.messages[1].marks } }, two)
    expect(await grpc.values(topic)).to.deep.equal(['0', '1', '2'])
  })

  it('refuses other records with the marks of stored ones, also in a transaction', async () => {
    await create()
    const stored = { key: 'k', value: 'v', headers: [{ key: 'h', value: '1' }], timestampMs: 5 }
    const others = [{ key: 'l' }, { value: 'w' }, { headers: [{ key: 'h' }] }, { headers: [] }, { timestampMs: 6 }]
    const { opened } = await grpc.ask('Produce', { open: { topic } })
    for (const producer of [opened, await grpc.ask('InitTransactions', { transactionalId: topic })]) {
      const send = (record: object) =>
        grpc.all('Produce', { open: { topic, ...producer } }, { append: { partitionCount: 1, records: [{}, record] } })
      expect(await send(stored)).to.deep.equal(await send(stored))
      for (const other of others) {
        const { message } = await failureOf(send({ ...stored, ...other }))
        expect(message).to.contain('has stored other records').and.not.contain('may be stored')
      }
    }
    await grpc.all(
      'Produce',
      { open: { topic, ...opened } },
      { append: { partitionCount: 1, records: [{}, stored] } },
      ...[1, 2, 3, 4, 5].map((number) => append(number)),
    )
    const tooOld = grpc.all('Produce', { open: { topic, ...opened } }, append(9))
    expect((await failureOf(tooOld)).message).to.contain('has stored other records')
  })

  it('says that a repeat may be stored if its records are deleted', async () => {
    await create()
    const [{ opened }] = await grpc.all('Produce', { open: { topic } }, append(0))
    const client = await connect(fixture.broker.url)
    await client.admin().deleteRecords(topic, 0, 'latest')
    await client.close()
    const failure = await failureOf(grpc.all('Produce', { open: { topic, ...opened } }, append(1)))
    expect(failure.message).to.contain('may be stored')
    expect(failure).to.nested.include({ 'trailers.streambus-may-be-stored': 'true' })
  })

  it('answers more than five appends in order, and those before a bad one', async () => {
    await create()
    const numbers = [...Array(20).keys()]
    const call = grpc.open('Produce', { open: { topic } }, ...numbers.map((number) => append(number)), append(20, 0))
    expect((await failureOf(call.ended)).message).to.contain('partition_count is 0')
    expect(call.messages.slice(1).map(({ appended }) => appended.places.offsets[0])).to.deep.equal(numbers)
  })

  it('stores more than a connection may have in flight, and nothing of a request that is too large', async () => {
    await create(4, { 'max.message.bytes': '60000' })
    const records = [0, 1, 2, 3].map((partition) => ({ partition, value: 'x'.repeat(50_000) }))
    const refusal = await failureOf(grpc.ask('Send', { topic, records: [...records, records[3]] }))
    expect(refusal).to.include({ status: 8, name: 'MESSAGE_TOO_LARGE' })
    expect((await grpc.ask('Send', { topic, records })).places.offsets).to.deep.equal([0, 0, 0, 0])
  })

  it('reads from the middle of a batch, with a filter, and to the ends of an earlier call', async () => {
    const { topicId } = await create(2)
    await grpc.fill(topic, ['1', '2', '3', '4'])
    expect(await grpc.values(topic, { start: { from: '-1' } })).to.deep.equal(['4'])
    expect(await grpc.values(topic, { filter: 'value < 3' })).to.deep.equal(['1', '2'])
    expect(await grpc.values(topic, { start: { offsets: { topicId, next: { 0: 1 } } }, ends: { 0: 3 } })).to.deep.equal(
      ['2', '3'],
    )
    expect(await failureOf(grpc.read(topic, { filter: 'value.total >', partitions: [1] }))).to.include({
      status: 3,
      name: 'INVALID_FILTER',
    })
    expect(await failureOf(grpc.read(topic, { start: { from: '9' } }))).to.include({ status: 11 })
    expect(await failureOf(grpc.read(topic, { start: { offsets: { topicId: 'other' } } }))).to.include({ status: 5 })
  })

  it('unpacks batches, and splits them into deliveries', async () => {
    await create(3)
    const client = await connect(fixture.broker.url)
    const values = Array.from({ length: 300 }, (_, index) => `${index}`.padEnd(5000))
    await client
      .producer({ compression: 'gzip', batchBytes: 1 << 20 })
      .sendBatch(values.map((value) => ({ topic, key: 'k', value })))
    await client.close()
    const call = grpc.open('Subscribe', { topic, untilEnd: true })
    const counts = (await call.finish()).map(({ delivery }) => delivery?.records.length ?? 0)
    expect(call.records.map(({ value }) => value)).to.deep.equal(values)
    expect(Math.max(...counts)).to.equal(52)
  })

  it('follows partitions that are added, and ends when the topic is deleted', async () => {
    await create()
    const call = grpc.open('Subscribe', { topic })
    await call.take('started')
    await grpc.ask('AlterTopic', { name: topic, partitions: 2 })
    await grpc.fill(topic, ['new'], 1)
    expect(await call.take('delivery')).to.include({ partition: 1, nextOffset: 1 })
    await grpc.ask('DeleteTopic', { name: topic })
    expect(await failureOf(call.ended)).to.include({ status: 14 })
    expect(await failureOf(grpc.read(topic))).to.include({ status: 5, name: 'UNKNOWN_TOPIC_OR_PARTITION' })
  })

  it('shows only committed transactions, and fences an older producer', async () => {
    await create()
    const id = { transactionalId: topic }
    let last = await grpc.ask('InitTransactions', id)
    for (const number of [0, 1, 2]) {
      await grpc.all('Produce', { open: { topic, ...last } }, append(number))
      const end = { ...id, ...last, commit: number === 1 }
      last = await grpc.ask('EndTransaction', end)
      expect(await grpc.ask('EndTransaction', end)).to.deep.equal(last)
    }
    expect(await grpc.values(topic)).to.deep.equal(['1'])
    await grpc.ask('InitTransactions', id)
    expect(await failureOf(grpc.ask('InitTransactions', { ...id, ...last }))).to.include({ name: 'PRODUCER_FENCED' })
    expect(await failureOf(grpc.ask('Produce', { open: { topic, producer: '1-x' } }))).to.include({
      name: 'UNKNOWN_PRODUCER_ID',
    })
  })

  it('reports a write to a transaction that the broker has aborted as ABORTED', async () => {
    await create()
    const id = { transactionalId: topic }
    const producer = await grpc.ask('InitTransactions', id)
    const call = grpc.open('Produce', { open: { topic, ...producer } }, append(0))
    await call.take('appended')
    const client = await connect(fixture.broker.url)
    const open = async () => (await client.admin().listTransactions(id)).transactions
    await client.admin().abortTransaction((await open())[0]!)
    await until(async () => (await open()).length === 0)
    await client.close()
    expect(await failureOf(call.send(append(1)).ended)).to.include({ status: 10, name: 'TRANSACTION_ABORTABLE' })
  })

  it('gets, puts and lists keys', async () => {
    await create(2, { 'key.index': 'latest' })
    await until(async () => (await failureOf(grpc.ask('ListKeys', { topic }))).status === 0)
    const put = (key: string, condition = {}) =>
      grpc.ask('PutKey', { topic, record: { key, value: key }, ...condition })
    const { offset } = await put('a', { ifExists: false })
    expect(await failureOf(put('a', { ifExists: false }))).to.include({ status: 10, name: 'KEY_CHANGED' })
    expect(await failureOf(put('a', { ifOffset: -1 }))).to.include({ status: 3 })
    await Promise.all([put('a', { ifOffset: offset }), put('b'), put('c')])
    await grpc.ask('PutKey', { topic, record: { key: 'b' } })
    expect(await grpc.ask('GetKey', { topic, key: 'b' })).to.deep.equal({})
    expect((await grpc.ask('GetKey', { topic, key: 'c' })).record.value).to.equal('c')
    const first = await grpc.ask('ListKeys', { topic, limit: 1 })
    const second = await grpc.ask('ListKeys', { topic, after: first.next })
    expect([...first.records, ...second.records].map(({ key }) => key)).to.deep.equal(['a', 'c'])
  })

  it('appends to a stream once, and follows it until it is closed', async () => {
    const name = { path: 'chats/1' }
    await grpc.ask('CreateStream', { name, contentType: 'application/json', lifetime: { ttlSeconds: 600 } })
    const live = grpc.all('ReadStream', { name, live: true })
    const first = { name, body: '[1,2]', writer: { id: 'w' } }
    const { state } = await grpc.ask('AppendStream', first)
    expect(await grpc.ask('AppendStream', first)).to.deep.equal({ state, duplicate: true })
    expect(await failureOf(grpc.ask('AppendStream', { ...first, body: '9' }))).to.include({ name: 'STREAM_CONFLICT' })
    await grpc.ask('AppendStream', { name, body: '3', close: true })
    expect((await live).flatMap(({ parts }) => parts)).to.deep.equal(['1', '2', '3'])
    const fork = await grpc.ask('CreateStream', {
      name: { path: 'fork' },
      forkPath: name.path,
      forkOffset: state.nextOffset,
    })
    expect(fork.state.lifetime).to.deep.equal({ ttlSeconds: 600 })
    expect((await grpc.all('ReadStream', { name: { path: 'fork' } })).flatMap(({ parts }) => parts)).to.deep.equal([
      '1',
      '2',
    ])
    await grpc.ask('DeleteStream', { name })
    expect(await failureOf(grpc.ask('DescribeStream', { name }))).to.include({ status: 5 })
  })

  it('changes nothing of a topic if one part of the change is wrong', async () => {
    const created = await create(2, { 'retention.ms': '60000' })
    expect(await failureOf(create())).to.include({ status: 6 })
    expect(await grpc.ask('CreateTopic', { name: topic, ifNotExists: true })).to.deep.equal(created)
    const change = grpc.ask('AlterTopic', { name: topic, partitions: 1, configs: { 'retention.ms': '' } })
    expect(await failureOf(change)).to.include({ name: 'INVALID_PARTITIONS' })
    expect((await grpc.ask('DescribeTopic', { name: topic })).configs).to.include({ 'retention.ms': '60000' })
  })

  it('lists topics in pages, with every change so far', async () => {
    for (const name of ['z3', 'z1', 'z2', 'z4']) await grpc.ask('CreateTopic', { name })
    expect((await grpc.ask('ListTopics')).names).to.include('z1')
    await grpc.ask('DeleteTopic', { name: 'z1' })
    expect((await grpc.ask('ListTopics')).names).not.to.include('z1')
    expect(await grpc.ask('ListTopics', { after: 'z', limit: 2 })).to.deep.equal({ names: ['z2', 'z3'], next: 'z3' })
    expect(await grpc.ask('ListTopics', { after: 'z3' })).to.deep.equal({ names: ['z4'], next: '' })
  })
})
