/**
 * A dead letter that its topic refuses is stored without its content, so that every job and record ends.
 * Runs on: the test process, with the broker's workers.
 */
import { expect } from 'chai'
import type { ProducerRecord } from '#src/client/index.js'
import { pendingDeadLetters, sendBack } from '#src/client/processing/dead-letter-reader.js'
import { GrpcClient } from '../support/grpc-client.js'
import { errorOf, QueueFixture, quiet, untilCounts } from '../support/queue-fixture.js'
import { until } from '../support/until.js'

const manyHeaders = Array.from({ length: 9995 }, (_, index) => [`h${index}`, ''] as const)
type Case = readonly [name: string, record: Partial<ProducerRecord>, configs: Record<string, string>, why: string]
const cases: readonly Case[] = [
  ['9,995 headers', { key: 'k', headers: manyHeaders }, {}, '10,000 headers'],
  [
    "more than the topic's limit",
    { key: 'k', value: `"${'x'.repeat(5000)}"` },
    { 'max.message.bytes': '4096' },
    'max.message.bytes',
  ],
  ['no key, for a compacted topic', {}, { 'cleanup.policy': 'compact' }, 'without a key'],
  ['no schema, for a topic that checks them', { key: 'k' }, { 'schema.validation': 'id' }, 'schema'],
]

describe('a dead letter that its topic refuses', () => {
  const fixture = new QueueFixture()
  let count = 0
  before(() => fixture.start({ grpcPort: 0 }))
  after(() => fixture.stop())

  async function lettersOf(topic: string) {
    const letters = []
    for await (const { record, ...letter } of pendingDeadLetters(fixture.client, topic)) {
      letters.push({ ...letter, valueBytes: record.value?.length ?? 0 })
    }
    return letters
  }

  async function prepare([, record, configs]: Case): Promise<string> {
    const topic = `topic-${count++}`
    await fixture.client.admin().createTopic({ name: topic })
    await fixture.client.admin().createTopic({ name: `${topic}.dead`, configs })
    await fixture.client.producer({ compression: 'gzip' }).send({ topic, value: '1', ...record })
    return topic
  }

  async function expectLetter(topic: string, why: string): Promise<void> {
    const [letter, ...others] = await until('the letter', async () => {
      const letters = await lettersOf(`${topic}.dead`)
      return letters.length > 0 && letters
    })
    expect(others).to.deep.equal([])
    expect(letter).to.include({ topic, partition: 0, offset: 0, valueBytes: 0 })
    expect(letter!.reason).to.contain('no luck')
    expect(letter!.omitted).to.contain(why)
  }

  const huge: Case = ['20 MB that gzip makes small', { key: 'k', value: `"${'x'.repeat(2e7)}"` }, {}, 'larger']
  for (const one of [...cases, huge]) {
    it(`ends a job with ${one[0]}, which can be sent back`, async () => {
      const queue = fixture.client.queue(await prepare(one))
      let runCount = 0
      const working = queue.work({ ...quiet, retry: false, orderBy: 'key' }, () => {
        if (++runCount === 1) throw new Error('no luck')
      })
      await untilCounts(queue, { dead: 1, dying: 0, problem: '' })
      await expectLetter(queue.name, one[3])
      expect(await queue.redrive()).to.deep.equal({ sent: 1, missing: 0 })
      await untilCounts(queue, { done: 1 })
      expect(await queue.redrive()).to.deep.equal({ sent: 0, missing: 0 })
      await Promise.all([queue.close(), working])
    })
  }

  it('cuts the reason if even that is too long, and adds no empty job for a deleted one', async () => {
    const queue = fixture.client.queue(await prepare(['', {}, { 'max.message.bytes': '1024' }, '']))
    const working = queue.work({ ...quiet, retry: false }, () => Promise.reject(new Error('no luck'.repeat(200))))
    await expectLetter(queue.name, 'MESSAGE_TOO_LARGE')
    await fixture.client.admin().deleteRecords(queue.name, 0, 1)
    expect(await queue.redrive({ toTopic: true })).to.deep.equal({ sent: 0, missing: 1 })
    await Promise.all([queue.close(), working])
  })

  function consume(topic: string, eachRecord: (record: any) => void): () => Promise<unknown> {
    const consumer = fixture.client.consumer({ topic, group: `of-${topic}`, onWarning() {} })
    const running = consumer.run({ deadLetters: `${topic}.dead`, retry: false, endOnSignal: false, eachRecord })
    return () => Promise.all([consumer.close(), running])
  }
  const fail = (): never => {
    throw new Error('no luck')
  }

  for (const one of cases) {
    it(`lets a consumer group pass a record with ${one[0]}`, async () => {
      const topic = await prepare(one)
      const close = consume(topic, fail)
      await expectLetter(topic, one[3])
      await close()
    })
  }

  it("sends a group's letter back with the original content, once that fits", async () => {
    const topic = await prepare(cases[1]!)
    const sizes: number[] = []
    const close = consume(topic, (record) => sizes.push(record.value.length) === 1 && fail())
    await expectLetter(topic, 'max.message.bytes')
    const send = () => sendBack(fixture.client, `${topic}.dead`, { onDone() {}, isEnough: () => false })
    expect((await errorOf(send())).message).to.match(/^a letter stays.*max\.message\.bytes is 4096/)
    await fixture.client.admin().alterTopicConfig(`${topic}.dead`, { 'max.message.bytes': 8192 })
    await send()
    await until('the second run', () => sizes.length === 2)
    expect(sizes).to.deep.equal([5002, 5002])
    await close()
  })

  it('lets a member over gRPC pass such a record', async () => {
    const topic = await prepare(cases[1]!)
    const grpc = new GrpcClient(fixture.broker.grpcAddress!)
    try {
      const retry = { attempts: 1, deadLetterTopic: `${topic}.dead` }
      const call = grpc.open('Consume', { join: { group: `of-${topic}`, topics: [topic], retry } })
      await call.take('joined')
      const { id } = await call.send({ heartbeat: {} }).take('lease', (lease) => lease.topic === topic)
      await call.take('delivery', ({ lease, records }) => lease === id && records.length > 0)
      call.send({ nack: { lease: id, offset: 0, reason: 'no luck' } })
      await expectLetter(topic, 'max.message.bytes')
    } finally {
      grpc.close()
    }
  })
})
