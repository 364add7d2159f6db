/**
 * Work queues over HTTP and gRPC, against a real broker.
 * Runs on: the test process, with the broker's workers.
 */
import { expect } from 'chai'
import { createToken } from '#src/broker/gateway/token-hashing.js'
import { type Broker, startBroker } from '#src/broker/start-broker.js'
import { failureOf, GrpcClient } from '../support/grpc-client.js'
import { HttpClient, valuesOf } from '../support/http-client.js'
import { until } from '../support/until.js'

describe('queues over HTTP and gRPC', () => {
  const [admin, team] = [createToken(), createToken()]
  let broker: Broker
  let http: HttpClient
  let grpc: GrpcClient
  let count = 0
  let queue: string
  let path: string

  before(async () => {
    const tokenEntries = JSON.stringify([
      { name: 'admin', roles: ['admin'], tokenHash: `sha256:${admin.tokenHash}` },
      { name: 'team', roles: ['produce', 'consume'], topics: ['*'], tokenHash: `sha256:${team.tokenHash}` },
    ])
    broker = await startBroker({
      port: 0,
      grpcPort: 0,
      shards: 1,
      temporary: true,
      tokenEntries,
      maxFetchWaitMs: 300_000,
    })
    http = new HttpClient(broker.port, admin.token)
    grpc = new GrpcClient(broker.grpcAddress!)
  })
  beforeEach(() => {
    path = `/v1/queues/${(queue = `jobs-${++count}`)}`
    grpc.headers = { authorization: `Bearer ${admin.token}` }
  })
  after(async () => {
    grpc.close()
    await broker.close()
  })

  const add = async (jobs: unknown): Promise<string[]> =>
    (await http.ok(`POST ${path}/jobs`, jobs)).items.map(({ id }) => id)
  const take = async (body = {}): Promise<any[]> => (await http.ok(`POST ${path}/take`, body)).items
  const settle = async ({ receipt }: any, outcome: string, more = {}): Promise<string[]> =>
    (await http.ok(`POST ${path}/settle`, { settle: [{ receipt, outcome, ...more }] })).stale
  const why = (id: string): Promise<any> => http.ok(`GET ${path}/jobs/${id}`)

  it('creates the queue at the first job, and hands out each job with its record', async () => {
    const binary = { key: '/w==', keyEncoding: 'base64', value: '/g==', encoding: 'base64' }
    expect(await add([{ key: 'ann', value: { n: 1 }, headers: { a: 'b' } }, binary])).to.deep.equal(['0:0', '0:1'])
    const [first, second] = await take({ max: 5 })
    expect(first).to.deep.include({ id: '0:0', attempt: 1, key: 'ann', value: { n: 1 }, headers: { a: 'b' } })
    expect(second).to.include({ id: '0:1', ...binary })
    expect(await settle(first, 'done')).to.deep.equal([])
    const again = { waitMs: 0, settle: [first, second].map(({ receipt }) => ({ receipt, outcome: 'done' })) }
    expect(await http.ok(`POST ${path}/take`, again)).to.deep.include({ items: [], stale: [first.receipt] })
    expect(await http.ok(`GET ${path}`)).to.include({ done: 2, running: 0, deadLetterTopic: `${queue}.dead` })
    expect((await http.ok(`GET /v1/queues?prefix=${queue}`)).items[0]).to.include({ group: queue, done: 2 })
  })

  it('creates the queue at the first take, which waits for a job', async () => {
    const taking = take()
    await until('a worker', async () => (await (await http.send(`GET ${path}`)).json()).workers === 1)
    await add({ value: 1 })
    expect(valuesOf(await taking)).to.deep.equal([1])
  })

  it('returns ids in the order of the request, across partitions and for another topic', async () => {
    await http.ok(`PUT ${path}?topic=${queue}-log`, { partitions: 3 })
    const jobs = 'abcdefgh'.split('').map((key) => ({ key, value: key }))
    const ids = (await http.ok(`POST ${path}/jobs?topic=${queue}-log`, jobs)).items.map(({ id }) => id)
    const taken: any[] = []
    while (taken.length < 8) taken.push(...(await http.ok(`POST ${path}/take?topic=${queue}-log`, { max: 8 })).items)
    expect(ids.map((id) => taken.find((job) => job.id === id).value).join('')).to.equal('abcdefgh')
    expect(new Set(taken.map(({ partition }) => partition)).size).to.be.above(1)
  })

  it('holds a job until it is due, and takes a time in the past for now', async () => {
    const dueMs = Date.now() + 86_400_000
    const [later, dated] = await add([
      { value: 'later', delay: '3d' },
      { value: 'dated', at: new Date(dueMs).toISOString() },
      { value: 'past', at: '2020-01-01' },
    ])
    const jobs = await take({ max: 5 })
    expect(jobs.map(({ value, headers }) => [value, headers])).to.deep.equal([['past', {}]])
    expect(await why(later!)).to.include({ reason: 'delayed' })
    expect(await why(dated!)).to.include({ reason: 'delayed', atMs: dueMs })
  })

  it('refuses a delay that it would not keep, and stores none of those jobs', async () => {
    const refusal = (job: object) => http.problem(`POST ${path}/jobs`, [{ value: 0 }, { value: 1, ...job }])
    await http.ok('POST /v1/topics', { name: queue })
    expect(await refusal({ delay: '5s' })).to.match(/INVALID_TIMESTAMP .* takes no delayed jobs/)
    expect(await refusal({ delay: 'soon' })).to.contain('delay is "soon"')
    expect(await refusal({ delay: -1 })).to.contain('delay is -1')
    expect(await refusal({ at: 1_900_000_000 })).to.contain('at is 1900000000')
    expect(await refusal({ at: '2030-02-30' })).to.contain('at is "2030-02-30"')
    expect(await refusal({ at: '2030-01-01', delay: 1 })).to.contain('both delay and at')
    expect(await refusal({ timestamp: 1 })).to.contain('"timestamp" is unknown')
    expect(await http.problem(`POST /v1/topics/${queue}/records`, { value: 1, delay: 1 })).to.contain('is unknown')
    expect((await http.ok(`GET /v1/topics/${queue}/records`)).items).to.deep.equal([])
  })

  it('gives a job back uncounted, retries it after a delay, and makes it a dead letter', async () => {
    const [id] = await add([{ value: 'poison' }])
    await settle((await take())[0], 'giveBack')
    await settle((await take())[0], 'retry', { delay: 0, reason: 'busy' })
    const [job] = await take()
    expect(job).to.include({ id, attempt: 2 })
    await settle(job, 'reject', { reason: 'no such address' })
    const [letter] = (await http.ok(`GET /v1/topics/${queue}.dead/records?live=long-poll`)).items
    expect([letter.value, letter.headers['dead-letter-reason']]).to.deep.equal(['poison', 'no such address'])
    const [slow] = await add({ value: 'slow' })
    await settle((await take())[0], 'retry', { delay: '1h', reason: 'busy' })
    expect(await why(slow!)).to.include({ reason: 'backoff', error: 'busy' })
  })

  it("repeats a numbered take, renews locks, and refuses another queue's receipt", async () => {
    await add([{ value: 1 }, { value: 2 }])
    const [job] = await take({ worker: 'w', number: 1 })
    expect(await take({ worker: 'w', number: 1 })).to.deep.equal([job])
    const renew = (body: object) => http.ok(`POST ${path}/renew`, body)
    expect(await renew({ worker: 'w' })).to.deep.equal({ count: 1, stale: [] })
    expect(await renew({ receipts: [job.receipt] })).to.deep.equal({ count: 1, stale: [] })
    const done = { settle: [{ receipt: job.receipt, outcome: 'done' }] }
    expect(await http.problem('POST /v1/queues/other/settle', done)).to.match(/^400 .* is not from queue "other"/)
    await http.ok(`POST ${path}/settle`, { worker: 'w', leave: true })
    expect(await renew({ receipts: [job.receipt] })).to.deep.equal({ count: 0, stale: [job.receipt] })
  })

  it('changes, resets and deletes a queue, but deletes no consumer group', async () => {
    await add({ value: 1 })
    const { settings } = await http.ok(`PATCH ${path}`, { settings: { 'share.delivery.count.limit': 2 } })
    expect(settings).to.include({ 'share.delivery.count.limit': '2', 'queue.backoff': '1s..1m' })
    expect(await http.problem(`POST ${path}/reset`, { to: '-10' })).to.contain('to is "-10"')
    for (const [to, waiting] of Object.entries({ latest: 0, '-1h': 1 })) {
      await http.ok(`POST ${path}/reset`, { to })
      expect(await http.ok(`GET ${path}`)).to.include({ waiting })
    }
    await http.ok(`DELETE ${path}`)
    expect(await http.problem(`GET ${path}`)).to.match(/^404/)
    await http.ok('PUT /v1/groups/readers/offsets', { topic: queue, to: 'earliest' })
    expect(await http.problem('DELETE /v1/queues/readers')).to.match(/^4/)
    await http.ok('GET /v1/groups/readers')
  })

  it('shares a queue between gRPC and HTTP', async () => {
    const opened = await grpc.ask('OpenQueue', { queue, worker: true, settings: { 'queue.order': 'key' } })
    expect(opened).to.include({ maxDelayMs: 366 * 86_400_000 })
    const keys = Array.from({ length: 250 }, (_, index) => `key-${index}`)
    const ids = await add([...keys, keys[0]].map((key) => ({ key, value: 7, headers: { a: null } })))
    const worker = { queue, worker: 'w' }
    const { jobs } = await grpc.ask('TakeJobs', { ...worker, maxJobs: 1000, waitMs: 20_000, number: 1 })
    expect(jobs.map(({ record }) => record.key)).to.deep.equal(keys)
    expect(jobs[1]).to.include({ id: '0:1', attempt: 1 })
    expect(jobs[1].record).to.deep.include({ value: '7', offset: 1, headers: [{ key: 'a' }] })
    expect(await grpc.ask('ExplainJob', { queue, id: ids.at(-1) })).to.include({ reason: 'behindKey', behind: '0:0' })
    expect(await grpc.ask('RenewJobs', worker)).to.deep.equal({ jobs: 250 })
    const [{ receipt }] = jobs
    expect(await failureOf(grpc.ask('SettleJobs', { ...worker, settlements: [{ receipt }] }))).to.include({ status: 3 })
    const done = { receipt, outcome: 'OUTCOME_DONE' }
    const { stale } = await grpc.ask('SettleJobs', { ...worker, settlements: [done, done], leave: true })
    expect(stale).to.deep.equal([receipt])
    expect((await grpc.ask('DescribeQueue', { queue })).summary).to.include({ done: 1, waiting: 250, running: 0 })
    const { queues } = await grpc.ask('ListQueues', { limit: 2 ** 32 - 1 })
    expect(queues.map(({ name }) => name)).to.contain(queue)
  })

  it('refuses a worker that would run without its order, and warns of other settings', async () => {
    await grpc.ask('OpenQueue', { queue, worker: true })
    grpc.headers = { authorization: `Bearer ${team.token}` }
    const open = (settings: object) => grpc.ask('OpenQueue', { queue, worker: true, settings })
    expect((await open({ 'queue.backoff': '5s' })).warning.message).to.contain('keeps queue.backoff=1s..1m')
    expect(await failureOf(open({ 'queue.order': 'key' }))).to.include({ status: 7 })
    const ordered = { settings: { 'queue.order': 'key' } }
    expect(await new HttpClient(broker.port, team.token).problem(`PUT ${path}`, ordered)).to.match(/^403 .*order=none/)
  })

  it("counts takes against the consumer's quota, and never holds a renewal back", async () => {
    await add({ value: 'x'.repeat(500_000) })
    const worker = new HttpClient(broker.port, team.token)
    const limit = (values: object) => http.ok('PATCH /v1/quotas', { user: 'team', values })
    await limit({ consumer_byte_rate: 1024 })
    await worker.ok(`POST ${path}/take`, { worker: 'w' })
    expect(await worker.problem(`POST ${path}/take`)).to.match(/^429 .*consumer_byte_rate/)
    await limit({ request_percentage: 0.001 })
    await worker.ok(`POST ${path}/jobs`, { value: 1 })
    const renewed = await worker.send(`POST ${path}/renew`, { worker: 'w' })
    expect([renewed.headers.get('streambus-quota'), await renewed.json()]).to.eql([null, { count: 1, stale: [] }])
    expect((await worker.send(`GET ${path}`)).headers.get('streambus-quota')).to.match(/^request_percentage/)
  })

  it('notices a topic that was created again: old receipts are stale, and a waiting take ends', async () => {
    await add({ value: 'old' })
    const [old] = await take()
    const waiting = grpc.ask('TakeJobs', { queue, worker: 'idle', waitMs: 300_000 })
    await until('the take', async () => (await http.ok(`GET ${path}`)).workers === 2)
    await http.ok(`DELETE /v1/topics/${queue}`)
    await http.ok('POST /v1/topics', { name: queue })
    expect(await add({ value: 'new' })).to.deep.equal([old.id])
    expect((await waiting).jobs).to.deep.equal([])
    const { jobs } = await grpc.ask('TakeJobs', { queue, worker: 'w', waitMs: 20_000 })
    expect(jobs[0]).to.nested.include({ attempt: 1, 'record.value': '"new"' })
    expect(await settle(old, 'done')).to.deep.equal([old.receipt])
    await grpc.ask('SettleJobs', { queue, worker: 'w', leave: true })
    expect((await take())[0]).to.include({ value: 'new', attempt: 1 })
  })

  it('opens new queues for two callers at once', async () => {
    for (let index = 0; index < 30; index++) {
      const open = () => http.ok(`PUT ${path}-${index}`, {})
      const [first, second] = await Promise.all([open(), new Promise(setImmediate).then(open)])
      expect(second).to.deep.equal(first)
    }
  })

  it('leaves no topic behind if it refuses a queue', async () => {
    const settings = { 'errors.deadletterqueue.topic.name': 'bad name' }
    expect(await failureOf(grpc.ask('OpenQueue', { queue, worker: true, settings }))).to.include({ status: 3 })
    expect((await grpc.ask('ListTopics')).names).not.to.include(queue)
  })
})
