/**
 * A dead letter goes back once, whoever sends it and however often.
 * Runs on: the test process, with the broker's workers.
 */
import { expect } from 'chai'
import { Api, readSendBackResponse, writeSendBackRequest } from '#core/wire/protocol/codecs.generated.js'
import { queueLimits } from '#core/base/config/queue-limits.js'
import { createToken } from '#src/broker/gateway/token-hashing.js'
import { call } from '#src/client/call.js'
import { type Client, connect, type Queue } from '#src/client/index.js'
import { pendingDeadLetters, sendBack } from '#src/client/processing/dead-letter-reader.js'
import { failureOf, GrpcClient } from '../support/grpc-client.js'
import { HttpClient } from '../support/http-client.js'
import { errorOf, QueueFixture, quiet, untilCounts } from '../support/queue-fixture.js'
import { until } from '../support/until.js'

const sendBackCall = call(Api.SendBack, writeSendBackRequest, readSendBackResponse)
const upTo = (count: number): number[] => Array.from({ length: count }, (_, index) => index)
const sum = (counts: readonly number[]): number => counts.reduce((one, other) => one + other, 0)

describe('sending dead letters back', () => {
  const fixture = new QueueFixture()
  const [admin, reader, blind] = [createToken(), createToken(), createToken()]
  let http: HttpClient
  let grpc: GrpcClient
  let other: Client

  before(async () => {
    const tokenEntries = JSON.stringify([
      { name: 'admin', roles: ['admin'], tokenHash: `sha256:${admin.tokenHash}` },
      { name: 'reader', roles: ['consume'], topics: ['*'], tokenHash: `sha256:${reader.tokenHash}` },
      {
        name: 'blind',
        roles: ['consume'],
        topics: ['own.dead'],
        groups: ['*'],
        tokenHash: `sha256:${blind.tokenHash}`,
      },
    ])
    await fixture.start({ tokenEntries, grpcPort: 0 }, admin.token)
    http = new HttpClient(fixture.broker.port, admin.token)
    grpc = new GrpcClient(fixture.broker.grpcAddress!)
    grpc.headers = { authorization: `Bearer ${admin.token}` }
    other = await connect({ server: fixture.server, token: admin.token })
  })
  after(async () => {
    grpc.close()
    await other.close()
    await fixture.stop()
  })

  /** Returns a queue whose jobs 0 to `count` - 1 are dead letters. */
  async function withLetters(count: number, queue: Queue<any> = fixture.newQueue()): Promise<Queue<any>> {
    await Promise.all(upTo(count).map((value) => queue.add(value, { key: `k${value}` })))
    await rejectAll(queue, count)
    await untilCounts(queue, { dead: count })
    return queue
  }

  async function rejectAll(queue: Queue, count: number): Promise<void> {
    for (let left = count; left > 0;) {
      const jobs = await fixture.take(queue, { maxJobs: left })
      await fixture.settle(
        queue,
        jobs.map((job) => ({ ...job, outcome: 2 })),
      )
      left -= jobs.length
    }
  }

  /** Returns a function that ends the work once the queue is empty, and resolves with the values of all runs. */
  function work({ name }: Queue): () => Promise<number[]> {
    const values: number[] = []
    const ending = new AbortController()
    const queue = fixture.client.queue<number>(name)
    const working = queue.work(
      { ...quiet, concurrency: 100, signal: ending.signal },
      ({ value }) => void values.push(value),
    )
    return async () => {
      await untilCounts(queue, { waiting: 0, running: 0, dying: 0 })
      ending.abort()
      await working
      return values.sort((one, another) => one - another)
    }
  }

  async function pages(ask: (after: string) => Promise<any>): Promise<{ sent: number; missing: number }> {
    const total = { sent: 0, missing: 0 }
    let after = ''
    do {
      const { sent = 0, missing = 0, next } = await ask(after)
      total.sent += sent
      total.missing += missing
      after = next
    } while (after)
    return total
  }
  const overHttp = ({ name }: Queue, fields = {}) =>
    pages((after) => http.ok(`POST /v1/queues/${name}/redrive`, { ...fields, after }))
  const overGrpc = ({ name }: Queue, fields = {}) =>
    pages((after) => grpc.ask('RedriveQueue', { queue: name, ...fields, after }))
  const byAll = async (queue: Queue, fields = {}): Promise<number> => {
    const calls = [
      queue.redrive(fields),
      other.queue(queue.name).redrive(fields),
      overHttp(queue, fields),
      overGrpc(queue, fields),
    ]
    return sum((await Promise.all(calls)).map(({ sent }) => sent))
  }
  const named = async (topic: string, offsets: number[], toTopic = false) =>
    (await other.connection.request(sendBackCall({ topic, partition: 0, offsets, readOffset: 0, toTopic }))).outcomes

  async function recordsOf(topic: string) {
    const records = []
    for await (const record of other.consumer({ topic, untilEnd: true }).records()) records.push(record.copy())
    return records
  }

  it('runs each job once when clients, HTTP and gRPC send the same letters at once', async () => {
    const queue = await withLetters(700)
    const finish = work(queue)
    expect(await byAll(queue)).to.equal(700)
    expect(await finish()).to.deep.equal(upTo(700))
    expect(await byAll(queue)).to.equal(0)
    expect(await queue.describe()).to.include({ done: 700, dead: 700, waiting: 0 })
  })

  it('ignores a repeated request, also after the job has failed again', async () => {
    const queue = await withLetters(1)
    expect(await named(`${queue.name}.dead`, [0, 7, -1])).to.deep.equal(['sent', 'gone', 'gone'])
    await rejectAll(queue, 1)
    await untilCounts(queue, { dead: 2 })
    expect(await named(`${queue.name}.dead`, [0, 1])).to.deep.equal(['gone', 'gone'])
    expect(await queue.describe()).to.include({ waiting: 0, dying: 0 })
    expect(await named(`${queue.name}.dead`, [2])).to.deep.equal(['sent'])
  })

  it('refuses a request that names more than 200 letters', async () => {
    const queue = await withLetters(1)
    expect((await errorOf(named(`${queue.name}.dead`, upTo(201)))).message).to.contain('expected at most 200')
    expect(await fixture.letters(queue)).to.have.length(1)
  })

  it('takes a letter that was written twice for one', async () => {
    const queue = await withLetters(1)
    const [{ topic, key, value, headers }] = await recordsOf(`${queue.name}.dead`)
    await other.producer().send({ topic, key, value, headers })
    expect(await named(topic, [0])).to.deep.equal(['sent'])
    expect(await work(queue)()).to.deep.equal([0])
    expect(await named(topic, [1])).to.deep.equal(['gone'])
    expect(await fixture.letters(queue)).to.deep.equal([])
  })

  it('obeys the marks of release 0.27, which are copies that name their letter', async () => {
    const queue = await withLetters(2)
    const [{ topic, key, value, headers }] = await recordsOf(`${queue.name}.dead`)
    const mark = [...headers, ['dead-letter-again', queue.name], ['dead-letter-again-offset', '0']] as const
    await other.producer().send({ topic, key, value, headers: mark })
    expect(await byAll(queue)).to.equal(1)
    expect(await work(queue)()).to.deep.equal([1])
  })

  it('only marks the letter of a job that a reset has opened', async () => {
    const queue = await withLetters(2)
    await fixture.settle(queue, [], { isLeaving: true })
    await queue.reset('earliest')
    expect(await byAll(queue)).to.equal(2)
    expect(await work(queue)()).to.deep.equal([0, 1])
    expect(await fixture.letters(queue)).to.deep.equal([])
  })

  it('keeps the letter of a deleted topic apart from that of a new job at its offset', async () => {
    const queue = await withLetters(1)
    const [{ timestampMs }] = await recordsOf(queue.name)
    await other.admin().deleteTopic(queue.name)
    await other.admin().createTopic({ name: queue.name })
    await other.producer().send({ topic: queue.name, value: '7', timestampMs: timestampMs + 1 })
    await rejectAll(queue, 1)
    await untilCounts(queue, { dead: 2 })
    expect(await overHttp(queue)).to.deep.equal({ sent: 1, missing: 1 })
    expect((await fixture.letters(queue)).map(({ value }) => value)).to.deep.equal(['0'])
  })

  it('needs only the right to read, and changes nothing without it', async () => {
    const queue = await withLetters(1, fixture.client.queue('own'))
    const [mayRead, mayNot] = await Promise.all(
      [reader, blind].map(({ token }) => connect({ server: fixture.server, token })),
    )
    try {
      const refused = [
        mayRead!.queue('own').redrive({ toTopic: true }),
        sendBack(mayNot!, 'own.dead', { onDone() {}, isEnough: () => false }),
      ]
      for (const error of await Promise.all(refused.map(errorOf)))
        expect(error.name).to.equal('TOPIC_AUTHORIZATION_FAILED')
      expect(await recordsOf('own.dead')).to.have.length(1)
      expect(await queue.describe()).to.include({ waiting: 0, dying: 0 })
      expect(await mayRead!.queue('own').redrive()).to.deep.equal({ sent: 1, missing: 0 })
      expect(await mayRead!.queue('own').redrive()).to.deep.equal({ sent: 0, missing: 0 })
      expect(await work(queue)()).to.deep.equal([0])
      // The broker writes no marks into another topic for somebody who may only read it.
      const [{ key, value, headers }] = await recordsOf('own.dead')
      await other.admin().createTopic({ name: 'copies' })
      await other.producer().send({ topic: 'copies', key, value, headers })
      const error = await errorOf(sendBack(mayRead!, 'copies', { onDone() {}, isEnough: () => false }))
      expect(error.name).to.equal('TOPIC_AUTHORIZATION_FAILED')
    } finally {
      await Promise.all([mayRead!.close(), mayNot!.close()])
    }
  })

  it('adds a deleted job to its topic once', async () => {
    const queue = await withLetters(300)
    await other.admin().deleteRecords(queue.name, 0, 300)
    expect(await overGrpc(queue)).to.deep.equal({ sent: 0, missing: 300 })
    expect(await byAll(queue, { toTopic: true })).to.equal(300)
    expect(await work(queue)()).to.deep.equal(upTo(300))
    expect(await fixture.letters(queue)).to.deep.equal([])
  })

  it('finds the job that a broker added before it died, and only marks its letter', async () => {
    const queue = await withLetters(2)
    await other.admin().deleteRecords(queue.name, 0, 2)
    const producer = other.producer()
    for (const { topic, headers, offset } of await recordsOf(`${queue.name}.dead`)) {
      const announcement = { again: queue.name, 'again-offset': String(offset - 1), 'again-from': '0:2' }
      const added = Object.entries(announcement).map(([name, text]) => [`dead-letter-${name}`, text] as const)
      await producer.send({ topic, value: null, headers: [...headers, ...added] })
    }
    const { value: letter } = await pendingDeadLetters(other, `${queue.name}.dead`).next()
    await producer.send({ topic: queue.name, value: '0', headers: { 'dead-letter-added': letter!.id } })
    expect(await queue.redrive({ toTopic: true })).to.deep.equal({ sent: 2, missing: 0 })
    expect(await work(queue)()).to.deep.equal([0, 1])
  })

  it('pages through several partitions, with a filter, and leaves letters that come meanwhile', async () => {
    const queue = fixture.newQueue()
    await other.admin().createTopic({ name: `${queue.name}.dead`, partitions: 3 })
    await withLetters(40, queue)
    const working = queue.work({ ...quiet, retry: false }, () => Promise.reject(new Error('again')))
    const { lettersPerPage } = queueLimits
    Object.assign(queueLimits, { lettersPerPage: 4 })
    try {
      expect(await overGrpc(queue, { filter: 'value >= 10' })).to.deep.equal({ sent: 30, missing: 0 })
      await untilCounts(queue, { dead: 70 })
      expect(await overHttp(queue)).to.deep.equal({ sent: 40, missing: 0 })
      await untilCounts(queue, { dead: 110 })
    } finally {
      Object.assign(queueLimits, { lettersPerPage })
    }
    await Promise.all([queue.close(), working])
    for (const [fields, words] of [
      [{ after: 'x' }, 'after is "x"'],
      [{ filter: 'value ==' }, 'filter'],
    ] as const) {
      expect((await failureOf(grpc.ask('RedriveQueue', { queue: queue.name, ...fields }))).message).to.contain(words)
    }
    expect(await failureOf(grpc.ask('RedriveQueue', { queue: 'none' }))).to.include({ status: 5 })
  })

  it('lets a consumer group handle a record once, however many send its letter back', async () => {
    await other.admin().createTopic({ name: 'orders' })
    await other.producer().sendBatch(upTo(500).map((value) => ({ topic: 'orders', value: String(value) })))
    const handled: number[] = []
    let failedCount = 0
    const consumer = other.consumer({ topic: 'orders', group: 'shop', onWarning() {} })
    const running = consumer.run({
      deadLetters: 'orders.dead',
      retry: false,
      endOnSignal: false,
      eachRecord(record) {
        if (record.header('dead-letter-again') !== undefined) return void handled.push(Number(record.text()))
        failedCount++
        throw new Error('not yet')
      },
    })
    await until('the letters', async () => failedCount === 500 && (await recordsOf('orders.dead')).length === 500)
    let sentCount = 0
    const options = { onDone: () => sentCount++, isEnough: () => false }
    await Promise.all([fixture.client, other, other].map((client) => sendBack(client, 'orders.dead', options)))
    expect(sentCount).to.equal(500)
    expect(await recordsOf('orders.dead')).to.have.length(1000)
    await until('the second run', () => handled.length === 500)
    expect(handled).to.deep.equal(upTo(500))
    await Promise.all([consumer.close(), running])
  })
})
