/**
 * Work queues through the JavaScript client, on a real broker.
 * Runs on: the test process with a broker in it.
 */
import { once } from 'node:events'
import { type AddressInfo, createConnection, createServer, type Socket } from 'node:net'
import { hostname } from 'node:os'
import { expect } from 'chai'
import { Api } from '#core/wire/protocol/codecs.generated.js'
import { connect, string } from '#src/client/index.js'
import { errorOf, QueueFixture, quiet, untilCounts } from '../support/queue-fixture.js'
import { until } from '../support/until.js'
import { warningsOf } from '../support/warnings.js'

describe('work queues', () => {
  const fixture = new QueueFixture()
  before(() => fixture.start())
  after(() => fixture.stop())

  it('gives each job to one of its workers, on one partition', async () => {
    const queue = fixture.newQueue()
    const done: number[][] = [[], []]
    let release = () => {}
    const bothBusy = new Promise<void>((resolve) => (release = resolve))
    const working = done.map((own) =>
      queue.work({ ...quiet, concurrency: 7 }, async ({ value }) => {
        own.push(value)
        if (done.every(({ length }) => length > 0)) release()
        await bothBusy
      }),
    )
    const added = await Promise.all(Array.from({ length: 3000 }, (_, index) => queue.add(index)))
    expect(added.map(({ id }) => id)).to.deep.equal(added.map((_, index) => `0:${index}`))
    await untilCounts(queue, { done: 3000, waiting: 0, running: 0 })
    expect(done.flat().sort((one, other) => one - other)).to.deep.equal(added.map((_, index) => index))
    await Promise.all([queue.close(), ...working])
    expect(await queue.describe()).to.include({ workers: 0 })
  })

  it('runs a delayed job when it is due, and lets others pass it', async () => {
    const queue = fixture.newQueue()
    const far = await queue.add('far', { delay: '366d' })
    await queue.add('soon', { delay: 400, headers: { own: 'kept' } })
    await queue.add('past', { at: new Date(Date.now() - 30 * 86_400_000) })
    const seen: [string, number, string | undefined][] = []
    const working = queue.work(quiet, ({ value, timestampMs, record }) => {
      seen.push([value, Date.now() - timestampMs, record.header('own')?.toString()])
    })
    await untilCounts(queue, { done: 2, delayed: 1 })
    expect(seen.map(([value]) => value).sort()).to.deep.equal(['past', 'soon'])
    for (const [, lateMs] of seen) expect(lateMs).to.be.within(0, 120_000)
    expect(seen.find(([value]) => value === 'soon')![2]).to.equal('kept')
    expect(await queue.why(far.id)).to.include({ reason: 'delayed', text: 'due in 366 days' })
    await Promise.all([queue.close(), working])
  })

  it('retries with a backoff, makes a dead letter, and sends it back to this queue alone', async () => {
    const queue = fixture.newQueue()
    const { id } = await queue.add({ to: 'nobody' }, { key: 'k' })
    const attempts: [number, number][] = []
    let isFixed = false
    const working = queue.work({ ...quiet, retry: { attempts: 3, backoff: '40ms..1m' } }, (job, { attempt }) => {
      expect(job.id).to.equal(id)
      attempts.push([attempt, Date.now()])
      if (!isFixed) throw new Error('no such address', { cause: new Error('550') })
    })
    await untilCounts(queue, { dead: 1 })
    expect(attempts[1]![1] - attempts[0]![1]).to.be.at.least(40)
    expect(attempts[2]![1] - attempts[1]![1]).to.be.at.least(80)
    const letter = { key: 'k', value: '{"to":"nobody"}', reason: 'Error: no such address (550)', attempts: 3 }
    expect(await fixture.letters(queue)).to.deep.equal([letter])
    isFixed = true
    expect(await queue.redrive()).to.deep.equal({ sent: 1, missing: 0 })
    await untilCounts(queue, { done: 1 })
    expect(attempts.map(([attempt]) => attempt)).to.deep.equal([1, 2, 3, 1])
    expect(await fixture.letters(queue)).to.deep.equal([])
    expect((await queue.describe()).partitions[0]).to.include({ endOffset: 1 })
    await Promise.all([queue.close(), working])
  })

  it('shows the new letter of a job that fails again as soon as it is sent back', async () => {
    const queue = fixture.newQueue()
    await queue.add(1)
    const working = queue.work({ ...quiet, retry: false }, () => Promise.reject(new Error('again')))
    for (let dead = 1; dead <= 5; dead++) {
      await untilCounts(queue, { dead })
      expect(await queue.redrive()).to.deep.equal({ sent: 1, missing: 0 })
    }
    await Promise.all([queue.close(), working])
  })

  it('fails a job for good if it says so or is no JSON, and cuts a long reason', async () => {
    const queue = fixture.newQueue()
    await queue.add('bad')
    await fixture.client.queue(queue.name, { value: string }).add('not JSON')
    const working = queue.work(quiet, () => {
      throw Object.assign(new Error('\u{1f600}'.repeat(2000)), { retriable: false })
    })
    await untilCounts(queue, { dead: 2 })
    const [first, second] = await fixture.letters(queue)
    expect(first).to.include({ attempts: 1, reason: `Error: ${'\u{1f600}'.repeat(496)}\ufffd` })
    expect(second).to.include({ attempts: 1, value: 'not JSON' })
    expect(second!.reason).to.contain("can't be decoded")
    await Promise.all([queue.close(), working])
  })

  it('ends an attempt at its time limit, and obeys retryAfterMs', async () => {
    const queue = fixture.newQueue()
    const { id } = await queue.add(1)
    let isAborted = false
    const working = queue.work({ ...quiet, timeoutMs: 30, retry: { backoff: '0' } }, (_, { attempt, signal }) => {
      if (attempt > 1) throw Object.assign(new Error('slow down'), { retryAfterMs: 3_600_000 })
      return new Promise(() => signal.addEventListener('abort', () => (isAborted = true)))
    })
    await untilCounts(queue, { retrying: 1 })
    expect(isAborted).to.equal(true)
    const why = await queue.why(id)
    expect(why).to.include({ reason: 'backoff', attempts: 2, error: 'Error: slow down' })
    expect(why.atMs! - Date.now()).to.be.within(3_400_000, 3_600_001)
    await Promise.all([queue.close(), working])
  })

  it('runs the jobs of a key one at a time and in order, also those added before the first worker', async () => {
    const queue = fixture.newQueue({ partitions: 2 })
    await Promise.all(Array.from({ length: 600 }, (_, index) => queue.add(index, { key: `k${index % 6}` })))
    await until(async () => (await queue.describe()).jobs.length > 0)
    const [busy, finished] = [new Set<string>(), new Map<string, number[]>()]
    let overlaps = 0
    const options = { ...quiet, concurrency: 10, orderBy: 'key', retry: { backoff: '1ms' } } as const
    const working = [1, 2].map(() =>
      queue.work(options, async ({ key, value }, { attempt }) => {
        if (busy.has(key!)) overlaps++
        busy.add(key!)
        await new Promise(setImmediate)
        busy.delete(key!)
        if (value % 50 === 0 && attempt === 1) throw new Error('once')
        finished.set(key!, [...(finished.get(key!) ?? []), value])
      }),
    )
    await untilCounts(queue, { done: 600 })
    expect(overlaps).to.equal(0)
    for (const [key, values] of finished) {
      expect(values).to.deep.equal(Array.from({ length: 100 }, (_, index) => 6 * index + Number(key.slice(1))))
    }
    await Promise.all([queue.close(), ...working])
  })

  it('takes only committed jobs, and cuts them out of compressed batches', async () => {
    const queue = fixture.newQueue()
    await queue.create()
    const producer = fixture.client.producer({ transactionalId: queue.name, compression: 'gzip' })
    const send = (values: number[], isAborted: boolean) =>
      producer.transaction(async (tx) => {
        await Promise.all(values.map((value) => tx.send({ topic: queue.name, value: String(value) })))
        if (isAborted) throw new Error('abort')
      })
    await errorOf(send([-1, -2], true))
    await send([1, 2, 3, 4, 5], false)
    const [first, second] = [await fixture.take(queue, { maxJobs: 2 }), await fixture.take(queue, { maxJobs: 9 })]
    expect([first, second].map((jobs) => jobs.map(({ text }) => text).join())).to.deep.equal(['1,2', '3,4,5'])
    await producer.close()
  })

  it('gives a repeated take the same jobs, and lets a stale lock change nothing', async () => {
    const queue = fixture.newQueue()
    await Promise.all([queue.add(1), queue.add(2)])
    const [job] = await fixture.take(queue, { number: 1 })
    expect(await fixture.take(queue, { number: 1 })).to.deep.equal([job])
    expect(await fixture.settle(queue, [{ ...job, outcome: 1, delayMs: 0 }])).to.deep.equal([])
    const [again] = await fixture.take(queue, { number: 2 })
    expect(again).to.include({ offset: 0, attempt: 2 })
    expect(await fixture.take(queue, { number: 1, waitMs: 0 }), 'a take that comes late').to.deep.equal([])
    expect(await fixture.settle(queue, [job, again, again])).to.deep.equal([0, 2])
    await untilCounts(queue, { done: 1, waiting: 1 })
  })

  it('gives back without an attempt what does not fit into a take', async () => {
    const queue = fixture.newQueue()
    await Promise.all([1, 2, 3].map((digit) => queue.add(String(digit).repeat(5000))))
    expect(await fixture.take(queue, { maxJobs: 3, maxBytes: 1 })).to.have.length(1)
    const rest = await fixture.take(queue, { maxJobs: 3 })
    expect(rest.map(({ offset, attempt }) => [offset, attempt])).to.deep.equal([
      [1, 1],
      [2, 1],
    ])
  })

  it('refuses requests beyond the limits, and names the value', async () => {
    const queue = fixture.newQueue()
    await queue.create()
    const job = { partition: 0, offset: 0, count: 1, lock: 1, outcome: 0, delayMs: -1, reason: '' }
    const cases: [Promise<unknown>, string][] = [
      [fixture.take(queue, { maxJobs: 1001 }), 'maxJobs is 1001; expected 1 to 1000'],
      [fixture.take(queue, { lockMs: 999 }), 'lockMs is 999; expected 1000 to 43200000'],
      [fixture.take(queue, { worker: 'w'.repeat(101) }), 'has 101 characters; expected 1 to 100'],
      [fixture.settle(queue, Array(1001).fill(job)), 'the number of settlements is 1001'],
      [fixture.settle(queue, [{ ...job, delayMs: 86_400_001 }]), 'delayMs is 86400001'],
      [fixture.settle(queue, [{ ...job, outcome: 5 }]), 'outcome is 5'],
      [fixture.client.queue('q'.repeat(250), { topic: queue.name }).create(), 'has 250 characters; expected 1 to 249'],
      [queue.add(1, { delay: '367d' }), 'has delay.max.ms=31622400000'],
      [queue.configure({ 'queue.backoff': '2d' }), 'queue.backoff is "2d"'],
      [queue.configure({ 'share.delivery.count.limit': 1001 }), 'is "1001"; expected 1 to 1000'],
      [queue.configure({ attempts: 3 }), 'queue setting attempts is unknown'],
      [queue.configure({ 'errors.deadletterqueue.topic.name': queue.name }), 'its dead letters would come back'],
      [queue.configure({ 'errors.deadletterqueue.topic.name': '__consumer_offsets' }), 'only the broker writes'],
    ]
    const errors = await Promise.all(cases.map(([asked]) => errorOf(asked)))
    for (const [index, [, text]] of cases.entries()) expect(errors[index].message).to.contain(text)
  })

  it('explains the usual mistakes', async () => {
    const queue = fixture.newQueue()
    await fixture.client.admin().createTopic({ name: 'plain' })
    const cases: [() => Promise<unknown>, string][] = [
      [() => queue.describe(), `there is no queue "${queue.name}"`],
      [() => queue.add(1, { delay: '5' }), 'delay is "5"; expected'],
      [() => queue.add(1, { delay: Number.NaN }), 'delay is NaN'],
      [() => queue.add(1, { at: 1_900_000_000 }), 'not seconds'],
      [() => queue.add(1, { at: new Date(Number.NaN) }), 'at is Invalid Date'],
      [() => queue.add(1, { at: new Date(), delay: 1 }), 'both delay and at'],
      [() => queue.add(undefined), "can't be encoded"],
      [() => (queue as any).add('mail', { to: 'ann' }), 'takes no job name, has no option "to"'],
      [() => (queue as any).add('mail', 'ann'), 'takes no job name, got ann'],
      [() => (queue as any).add('mail', {}, { delay: 5 }), 'add() got three arguments'],
      [() => queue.work({ retry: { backoff: { delay: 5 } as never } }, () => {}), 'retry.backoff is an object'],
      [() => queue.close({ timeoutMs: '5s' as never }), 'timeoutMs is 5s; expected'],
      [() => fixture.client.close({ timeoutMs: Number.NaN }), 'timeoutMs is NaN; expected'],
      [() => fixture.client.admin().createTopic({ name: 'half', partitions: 2.5 }), 'partitions is 2.5'],
      [() => queue.work({ onError: 'skip' as never }, () => {}), 'onError is "skip"; expected a function'],
      [() => queue.work({ endOnSignal: 'false' as never }, () => {}), 'endOnSignal is "false"'],
      [() => queue.work({ signal: new AbortController() as never }, () => {}), 'expected an AbortSignal'],
      [() => queue.why('7'), 'expected PARTITION:OFFSET'],
      [() => queue.work({ concurrency: 0 }, () => {}), 'concurrency is 0'],
      [() => queue.work({ retry: { backoff: 'often' } }, () => {}), 'queue.backoff is "often"'],
      [() => (queue as any).work(() => {}, { concurrency: 2 }), 'got the handler first'],
      [() => fixture.client.queue('plain').add(1, { delay: '1s' }), 'topic plain takes no delayed jobs'],
      [() => fixture.client.queue('plain').why('0:0'), 'there is no job 0:0'],
    ]
    for (const [act, text] of cases) expect((await errorOf(act())).message).to.contain(text)
    await fixture.client.admin().alterTopicConfig('plain', { 'delay.max.ms': '366d' } as never)
    await fixture.client.queue('plain').add(1, { delay: '1d' })
    await untilCounts(fixture.client.queue('plain'), { delayed: 1, waiting: 0 })
  })

  it("passes the broker's own remedy on", async () => {
    const queue = fixture.newQueue()
    const remedyOf = async (call: Promise<unknown>) => (await errorOf(call)).remedy
    expect(await remedyOf(queue.describe())).to.contain('`streambus queue list`')
    await queue.add(1)
    await fixture.take(queue, { waitMs: 5000 })
    expect(await remedyOf(queue.why('0:9'))).to.equal('Use the id that adding the job returned.')
    expect(await remedyOf(queue.configure({ attempts: 3 }))).to.contain('docs/using/queues.md')
    expect(await errorOf(queue.configure({ 'queue.order': 'key' }))).to.include({
      message: `queue "${queue.name}": queue.order can't change while 1 job is open`,
      remedy: 'Let workers with the present order finish them first.',
    })
    expect(await remedyOf(fixture.client.admin().deleteGroup(queue.name))).to.contain('Stop its workers.')
  })

  it('names the host and the process that run a job', async () => {
    const queue = fixture.newQueue()
    const { id } = await queue.add(1)
    const text = await new Promise((resolve) => void queue.work(async () => resolve((await queue.why(id)).text)))
    expect(text).to.contain(`${hostname().slice(-38)}-pid${process.pid}-`)
    await queue.close()
  })

  it('keeps the names of queues and consumer groups apart', async () => {
    const queue = fixture.newQueue()
    await queue.add(1)
    const read = async (group: string) => {
      for await (const record of fixture.client.consumer({ topic: queue.name, group, untilEnd: true }).records())
        void record
    }
    expect((await errorOf(read(queue.name))).message).to.contain('is a queue or share group')
    await read('readers')
    expect((await fixture.client.admin().listGroups()).map(({ group }) => group)).to.deep.equal(['readers'])
    const other = fixture.client.queue('readers', { topic: queue.name })
    expect((await errorOf(other.work(quiet, () => {}))).message).to.contain('is a consumer group')
    const names = (await fixture.client.admin().listTopics()).map(({ name }) => name)
    expect(names).not.to.include('readers.dead')
  })

  it('counts the jobs that the topic deletes, and can add a dead letter again', async () => {
    const queue = fixture.newQueue()
    await Promise.all([1, 2, 3].map((value) => queue.add(value)))
    await fixture.settle(queue, [{ ...(await fixture.take(queue))[0], outcome: 2 }])
    await untilCounts(queue, { dead: 1 })
    await fixture.client.admin().deleteRecords(queue.name, 0, 2)
    expect(await queue.why('0:1')).to.include({ reason: 'deleted' })
    expect(await queue.redrive()).to.deep.equal({ sent: 0, missing: 1 })
    // This ends the scan that waits at the end of the log.
    await queue.add(4)
    expect((await untilCounts(queue, { expired: 1 })).warnings.join()).to.contain('lost 1 of its unfinished jobs')
    expect((await fixture.take(queue, { maxJobs: 5 })).map(({ text }) => text)).to.deep.equal(['3', '4'])
    expect(await queue.redrive({ toTopic: true })).to.deep.equal({ sent: 1, missing: 0 })
    expect((await fixture.take(queue))[0]).to.include({ text: '1', offset: 4 })
  })

  it('stores the jobs that were added when the client closes, and finishes those under way', async () => {
    const { name } = fixture.newQueue()
    const adder = await connect(fixture.server)
    const added = [1, 2].map((value) => adder.queue(name).add(value))
    await adder.close()
    expect(await Promise.all(added)).to.have.length(2)
    const worker = await connect(fixture.server)
    let closing: Promise<void> | undefined
    await worker.queue(name).work(quiet, async () => {
      closing = worker.close()
      await new Promise(setImmediate)
    })
    await closing
    expect(await fixture.client.queue(name).describe()).to.include({ done: 1, waiting: 1, running: 0, workers: 0 })
  })

  it('keeps locks, attempts, backoffs and delays through a restart', async () => {
    const queue = fixture.newQueue()
    await Promise.all([queue.add('done'), queue.add('held'), queue.add('failed'), queue.add('late', { delay: '1h' })])
    const jobs = []
    while (jobs.length < 3) jobs.push(...(await fixture.take(queue, { maxJobs: 3, lockMs: 600_000 })))
    await fixture.settle(queue, [jobs[0], { ...jobs[2], outcome: 1, delayMs: 3_600_000, reason: 'busy' }])
    await fixture.restart()
    await untilCounts(queue, { done: 1, running: 1, retrying: 1, delayed: 1, waiting: 0 })
    expect(await queue.why('0:2')).to.include({ reason: 'backoff', error: 'busy', attempts: 1 })
    expect(await fixture.settle(queue, [jobs[1]])).to.deep.equal([])
  })

  it('lets an idle worker stop without its broker, and doubts no job that is confirmed', async () => {
    const queue = fixture.newQueue()
    await queue.add(1)
    const sockets: Socket[] = []
    const relay = createServer((near) => {
      const far = createConnection(fixture.broker.port, '127.0.0.1')
      for (const socket of [near, far]) sockets.push(socket.on('error', () => {}))
      near.pipe(far).pipe(near)
    })
    await once(relay.listen(0, '127.0.0.1'), 'listening')
    const client = await connect(`127.0.0.1:${(relay.address() as AddressInfo).port}`)
    const { connection } = client
    const request = connection.request.bind(connection)
    let [isConfirmed, isCut, lateCount] = [false, false, 0]
    connection.request = async (call, options) => {
      if (isCut && call.api === Api.SettleJobs && options?.signal?.aborted !== true) lateCount++
      const answer = await request(call, options)
      isConfirmed ||= call.api === Api.SettleJobs
      return answer
    }
    const own = client.queue(queue.name)
    const working = own.work(quiet, () => {})
    await until('the outcome is confirmed', () => isConfirmed)
    relay.close()
    for (const socket of sockets) socket.destroy()
    await until('the client notices', () => (isCut = !connection.isReady))
    const warnings = await warningsOf(() => Promise.all([own.close(), working]))
    await client.close()
    expect(lateCount).to.equal(0)
    expect(warnings.join()).not.to.contain('not confirmed')
  })
})
