/**
 * What calls do with options that they don't have, what errors show of the caller, and what the console shows of a
 * client.
 * Runs on: the test process.
 */
import { inspect } from 'node:util'
import { expect } from 'chai'
import { topicConfigRows } from '#core/base/config/topic-config.js'
import { type Client, connect, json, type TopicConfigs } from '#src/client/index.js'
import { errorOf } from '../../support/failures.js'
import { FakeBroker } from '../../support/fake-broker.js'

describe('options of the client', () => {
  let broker: FakeBroker
  let client: Client

  before(async () => {
    broker = await FakeBroker.start()
    client = await connect({ server: broker.address })
  })

  beforeEach(() => {
    broker.topics.clear()
    broker.addTopic('t')
  })

  after(async () => {
    await client.close()
    await broker.stop()
  })

  it('may be the address alone', () => {
    expect(client.server).to.equal(broker.address)
  })

  /** JavaScript programs have no compiler that refuses them. */
  const anything = (value: unknown) => value as never
  const calls: readonly (readonly [unknown, string, () => unknown])[] = [
    [{ sever: 'a' }, 'Did you mean server?', () => connect(anything({ sever: 'a' }))],
    [{ brokers: [] }, "Use servers: ['HOST:PORT', ...]", () => connect(anything({ brokers: ['a:1'] }))],
    [{ servername: 'a' }, 'serverName', () => connect({ tls: anything({ servername: 'a' }) })],
    [{ linger: 1 }, 'Did you mean lingerMs?', () => client.producer(anything({ linger: 1 }))],
    [{ groupId: 'g' }, "Use group: 'NAME'", () => client.consumer(anything({ topic: 't', groupId: 'g' }))],
    [{ fromBeginning: 1 }, "from: 'latest'", () => client.consumer(anything({ topic: 't', fromBeginning: true }))],
    [{ heartbeatInterval: 3 }, 'the broker sets it', () => client.consumer(anything({ heartbeatInterval: 3 }))],
    [{ eachMessage: 1 }, 'eachRecord', () => client.consumer({ topic: 't' }).run(anything({ eachMessage: () => {} }))],
    [{ messages: [] }, 'sendBatch()', () => client.producer().send(anything({ topic: 't', messages: [] }))],
    [
      { timestamp: 1 },
      'Use timestampMs',
      () => client.producer().send(anything({ topic: 't', value: '', timestamp: 1 })),
    ],
    [
      { timeoutMs: 1 },
      'AbortSignal.timeout',
      () => client.producer().send({ topic: 't', value: '' }, anything({ timeoutMs: 1 })),
    ],
    [{ timeoutMs: 1 }, 'AbortSignal.timeout', () => client.admin().listTopics(anything({ timeoutMs: 1 }))],
    [
      { numPartitions: 1 },
      'Use partitions',
      () => client.admin().createTopic(anything({ name: 'u', numPartitions: 1 })),
    ],
    [{ partition: 1 }, 'partitions', () => client.admin().listOffsets('t', 'latest', anything({ partition: 1 }))],
    [{ name: 1 }, 'Did you mean names?', () => client.admin().listTopics(anything({ name: 1, names: [] }))],
    [{ signl: 1 }, 'Did you mean signal?', () => client.admin().listTransactions(anything({ signl: 1 }))],
    [{ count: 1 }, 'partitions', () => client.admin().addPartitions('t', anything({ count: 1 }))],
    [
      { Key: 1 },
      'Did you mean key?',
      () =>
        client
          .topic('t')
          .producer()
          .send(anything({ value: 1, Key: 1 })),
    ],
    [{ topic: 1 }, 'partitions', () => client.topic('t').consumer(anything({ topic: 'u' }))],
    [{ onDecodeEror: 1 }, 'onDecodeError?', () => client.topic('t').consumer(anything({ onDecodeEror: 1 }))],
    [{ ifoffset: 1 }, 'Did you mean ifOffset?', () => client.topic('t').put('k', 1, anything({ ifoffset: 1 }))],
    [{ ttlSecond: 1 }, 'Did you mean ttlSeconds?', () => client.stream('s').create(anything({ ttlSecond: 1 }))],
    [
      { dryrun: 1 },
      'Did you mean dryRun?',
      () => client.admin().resetOffsets('g', 'latest', anything({ dryrun: true })),
    ],
    [{ dryRun: 1 }, '{ last: n }', () => client.admin().resetOffsets('g', anything({ last: 1, dryRun: true }))],
    [{ config: 1 }, 'Use configs', () => client.admin().createTopic(anything({ name: 'u', config: {} }))],
    [{ dryRun: 1 }, 'signal', () => client.admin().deleteTopic('t', anything({ dryRun: true }))],
    [{ dealy: 1 }, 'Did you mean delay?', () => client.queue('q').add(1, anything({ dealy: 1 }))],
    [{ validator: 1 }, 'validate', () => json(anything({ validator: () => {} }))],
    [{ offset: 1 }, 'topic, key', () => client.producer().send(anything({ topic: 't', value: '', offset: 1 }))],
    [{ values: 1 }, 'Did you mean value?', () => client.topic('t', anything({ values: 1 }))],
    [{ timeout: 1 }, 'Did you mean timeoutMs?', () => client.close(anything({ timeout: 1 }))],
  ]
  for (const [wrong, remedy, call] of calls) {
    it(`are refused if unknown, with what to write instead: ${JSON.stringify(wrong)}`, async () => {
      const error = await errorOf(call)
      expect(error.name).to.equal('USAGE')
      expect(error.message).to.include(Object.keys(wrong as object)[0])
      expect(error.remedy).to.include(remedy)
      expect([...broker.topics.keys()]).to.deep.equal(['t'])
      expect(broker.values('t')).to.deep.equal([])
    })
  }

  it('of records are refused also after a good record', async () => {
    const producer = client.producer()
    await producer.send({ topic: 't', value: 'good' })
    const record = anything({ topic: 't', value: 'bad', delay: 5000 })
    for (const call of [
      () => producer.send(record),
      () => producer.write(record),
      () => producer.sendBatch([{ topic: 't', value: 'before' }, record]),
    ]) {
      expect((await errorOf(call)).message).to.include('a record has no option "delay"')
    }
    expect(broker.values('t')).to.deep.equal(['good'])
  })

  it('of close leave the producer open, with its records', async () => {
    const producer = client.producer({ lingerMs: 60_000 })
    producer.write({ topic: 't', value: 'queued' })
    expect((await errorOf(() => producer.close(anything({ timeoutMs: 1 })))).name).to.equal('USAGE')
    await producer.close()
    expect(broker.values('t')).to.deep.equal(['queued'])
  })

  it('of records include those of a record that the program has received', async () => {
    const producer = client.producer()
    const typed = client.topic<number>('t')
    await producer.send({ topic: 't', key: 'k', value: '1' })
    const record = (await client.consumer({ topic: 't' }).records().next()).value!
    const decoded = await typed.decode(record)
    await producer.send(record)
    await producer.sendBatch([record.copy(), anything(record.toJSON())])
    await typed.producer().send(decoded)
    await typed.producer().send(anything({ ...decoded, id: '0:0', value: 2 }))
    expect((await errorOf(() => typed.encode(anything({ ...decoded, Key: 'a' })))).remedy).to.include('key?')
    const spread = anything({ ...(record as object), topic: 't', value: 'without its key' })
    expect((await errorOf(() => producer.send(spread))).remedy).to.include('lacks its key')
    expect(broker.values('t')).to.deep.equal(['1', '1', '1', '1', '1', '2'])
  })

  it('are named briefly in an error', async () => {
    const { message } = await errorOf(() => client.producer({ ['x'.repeat(1000)]: 1 }))
    expect(message).to.have.length.below(200)
  })

  it('that are undefined count as left out', () => {
    client.producer(anything({ groupId: undefined }))
  })

  it('must be an object', async () => {
    expect((await errorOf(() => client.consumer(anything('t')))).remedy).to.include('topic')
    expect((await errorOf(() => connect(anything(9400)))).message).to.include('9400')
  })

  it('of a topic have all names of its configuration, and take numbers', async () => {
    const named: Required<TopicConfigs> = {
      'backup.enable': 'true',
      'remote.storage.enable': 'false',
      'local.retention.bytes': 1,
      'local.retention.ms': 1,
      'remote.log.copy.disable': 'false',
      'remote.log.delete.on.disable': 'false',
      'cleanup.policy': 'delete',
      'delay.max.ms': 1,
      'errors.deadletterqueue.group.enable': 'false',
      'delete.retention.ms': 1,
      'max.compaction.lag.ms': 1,
      'min.compaction.lag.ms': 1,
      'min.cleanable.dirty.ratio': 0.5,
      flush: 'commit',
      'flush.ms': 1,
      'index.interval.bytes': 1,
      'key.index': 'none',
      kind: 'log',
      'max.streams.per.principal': 1,
      'max.message.bytes': 1,
      'message.timestamp.type': 'CreateTime',
      'message.timestamp.before.max.ms': 1,
      'message.timestamp.after.max.ms': 1,
      migrating: 'false',
      'min.insync.replicas': 1,
      'retention.bytes': 1,
      'retention.ms': 1,
      'schema.validation': 'none',
      'segment.bytes': 1,
      'segment.index.bytes': 1,
      'segment.ms': 1,
    }
    expect(Object.keys(named).sort()).to.deep.equal(Object.keys(topicConfigRows).sort())
    await client.admin().createTopic({ name: 'new', configs: { 'retention.ms': 3_600_000 } })
  })

  it('create a topic once if it may exist', async () => {
    const admin = client.admin()
    const topic = { name: 'orders', ifNotExists: true }
    expect(await admin.createTopic(topic)).to.deep.equal(await admin.createTopic(topic))
    expect((await errorOf(() => admin.createTopic({ name: 'orders' }))).name).to.equal('TOPIC_ALREADY_EXISTS')
    const both = [
      admin.createTopic({ name: 'race', ifNotExists: true }),
      admin.createTopic({ name: 'race', ifNotExists: true }),
    ]
    const [first, second] = await Promise.all(both)
    expect(first).to.deep.equal(second)
  })
})

describe('errors of the client', () => {
  let broker: FakeBroker
  let client: Client

  before(async () => {
    broker = await FakeBroker.start()
    client = await connect(broker.address)
    broker.addTopic('t')
  })

  after(async () => {
    await client.close()
    await broker.stop()
  })

  it('show the line that waits for them', async () => {
    const gone = await FakeBroker.start()
    const { address: nowhere } = gone
    await gone.stop()
    const calls = {
      send: async function callerOfSend() {
        await client.producer().send({ topic: 'oders', value: 'x' })
      },
      sendWithSignal: async function callerOfSendWithSignal() {
        await client.producer().send({ topic: 'oders', value: 'x' }, { signal: AbortSignal.timeout(10_000) })
      },
      sendBatch: async function callerOfSendBatch() {
        await client.producer().sendBatch([{ topic: 'oders', value: 'x' }])
      },
      flush: async function callerOfFlush() {
        const producer = client.producer()
        producer.write({ topic: 'oders', value: 'x' })
        await producer.flush()
      },
      admin: async function callerOfDescribe() {
        await client.admin().describeTopic('oders')
      },
      records: async function callerOfRecords() {
        for await (const _ of client.consumer({ topic: 'oders' }).records());
      },
      run: async function callerOfRun() {
        await client.consumer({ topic: 'oders' }).run({ eachRecord: () => {} })
      },
      connect: async function callerOfConnect() {
        await connect(nowhere)
      },
    }
    for (const call of Object.values(calls)) {
      expect((await errorOf(call)).stack, call.name).to.include(call.name)
    }
  })
})

describe('the console', () => {
  it('shows what a client is connected to, and neither token nor key', async () => {
    const broker = await FakeBroker.start()
    broker.token = 'very secret'
    const client = await connect({ server: broker.address, token: 'very secret\n' })
    broker.addTopic('t')
    const parts = {
      client,
      producer: client.producer(),
      consumer: client.consumer({ topic: 't' }),
      admin: client.admin(),
    }
    expect(inspect(client)).to.equal(`Client { server: '${broker.address}', state: 'connected' }`)
    expect(inspect(parts.producer)).to.match(/^Producer \{ server: '.*', state: 'connected', bufferedBytes: 0 \}$/)
    expect(inspect(parts.consumer)).to.match(/^Consumer \{ topic: 't', state: 'reading', positions: \{.*\} \}$/)
    const hidden = { depth: 20, showHidden: true, customInspect: false }
    expect(inspect(parts, hidden)).to.not.include('very secret')
    await client.close()
    expect(inspect(client)).to.include("state: 'closed'")
    await broker.stop()
  })
})
