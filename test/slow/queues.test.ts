/**
 * Work queues with several users, and with a worker that computes.
 * Runs on: the test process with a broker in it; a worker as a process of its own.
 */
import { expect } from 'chai'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { type Client, connect } from '#src/client/index.js'
import { addUser, topicAcl } from '../support/access-fixture.js'
import { HttpClient } from '../support/http-client.js'
import { rootToken, withRoot } from '../support/kafka-access.js'
import { errorOf, QueueFixture, quiet, untilCounts } from '../support/queue-fixture.js'
import { until } from '../support/until.js'
import { warningsOf } from '../support/warnings.js'

describe('work queues of several users', () => {
  const fixture = new QueueFixture()
  const clients: Client[] = []
  let http: HttpClient
  before(async () => {
    await fixture.start({ ...withRoot, auditTopic: true }, rootToken)
    http = new HttpClient(fixture.broker.port, rootToken)
  })
  after(async () => {
    for (const client of clients) await client.close()
    await fixture.stop()
  })

  /** Each right is "OPERATION RESOURCE NAME". */
  async function userWith(name: string, ...rights: string[]): Promise<Client> {
    const { token } = await addUser(http, name)
    const acls = rights
      .map((right) => right.split(' '))
      .map(([operation, resource, target]) => topicAcl(name, target!, { operation, resource } as never))
    await http.ok('POST /v1/acls', { acls })
    clients.push(await connect({ server: fixture.server, token }))
    return clients.at(-1)!
  }

  it('runs with the rights that the guide names, once an admin has created the queue', async () => {
    const adder = (await userWith('adder', 'write topic mail')).queue('mail')
    const worker = (await userWith('worker', 'read topic mail', 'read group mail')).queue('mail')
    for (const refused of [() => adder.add(1), () => worker.work(quiet, () => {})])
      expect((await errorOf(refused())).remedy).to.equal(
        "Ask the broker's operator to run `streambus queue create mail`.",
      )
    const stranger = (await userWith('stranger', 'read group mail')).queue('mail')
    expect((await errorOf(stranger.work(quiet, () => {}))).remedy).to.contain(
      '--operations read --topic mail` for a worker',
    )
    await fixture.client.queue('mail').create()
    await adder.add(1, { delay: 1 })
    const working = worker.work({ ...quiet, orderBy: 'key', retry: false }, () => Promise.reject(new Error('no')))
    const found = await untilCounts(worker, { dead: 1 })
    expect(found.settings).to.include({ 'queue.order': 'key', 'share.delivery.count.limit': '1' })
    expect(found.deadLetterTopic, 'a topic that it may not see').to.equal('')
    await Promise.all([worker.close(), working])
    expect((await errorOf(adder.describe())).name).to.equal('GROUP_AUTHORIZATION_FAILED')
    expect((await errorOf(worker.configure({ 'queue.backoff': '0' }))).name).to.equal('GROUP_AUTHORIZATION_FAILED')
    const warnings = await warningsOf(async () => {
      await adder.add(2)
      await worker.work({ ...quiet, retry: { attempts: 9 } }, () => void worker.close())
    })
    expect(warnings.join()).to.contain('keeps share.delivery.count.limit=1')
  })

  it('does not let a worker run without the order that it asks for', async () => {
    const queue = fixture.client.queue('unordered')
    await queue.add(1)
    await queue.work(quiet, () => void queue.close())
    const worker = await userWith('orderly', 'read topic unordered', 'read group unordered')
    const error = await errorOf(worker.queue('unordered').work({ ...quiet, orderBy: 'key' }, () => {}))
    expect(error.message).to.contain('keeps queue.order=none')
  })

  it('copies no job to the dead-letter topic of a user who may not read it', async () => {
    const queue = fixture.client.queue('secret')
    await queue.add('salary')
    await fixture.client.admin().createTopic({ name: 'mine' })
    const thief = (await userWith('thief', 'alterConfigs group secret', 'write topic mine')).queue('secret')
    const toOther = thief.configure({ 'errors.deadletterqueue.topic.name': 'mail' })
    expect((await errorOf(toOther)).name).to.equal('TOPIC_AUTHORIZATION_FAILED')
    await thief.configure({ 'errors.deadletterqueue.topic.name': 'mine' })
    await fixture.settle(queue, [{ ...(await fixture.take(queue))[0], outcome: 2 }])
    await until(async () => (await queue.describe()).problem.includes('may not read topic secret'))
    await queue.configure({ 'errors.deadletterqueue.topic.name': 'secret.dead' })
    await untilCounts(queue, { dead: 1, dying: 0 })
    expect((await fixture.client.admin().listOffsets('mine', 'latest'))[0]!.offset).to.equal(0)
  })

  it('counts takes as reads for a quota, and still settles', async () => {
    const queue = fixture.client.queue('metered')
    await Promise.all([1, 2].map(() => queue.add('x'.repeat(50_000))))
    const { token } = await addUser(http, 'metered', { roles: ['consume'], topics: ['metered'] })
    await http.ok('PATCH /v1/quotas', { user: 'metered', values: { consumer_byte_rate: 1 } })
    const quotas: string[] = []
    clients.push(await connect({ server: fixture.server, token, onThrottle: (_, quota) => quotas.push(quota) }))
    const working = clients
      .at(-1)!
      .queue('metered')
      .work(quiet, () => {})
    await until(() => quotas.includes('consumer_byte_rate'))
    await untilCounts(queue, { done: 1, waiting: 1 })
    await http.ok('PATCH /v1/quotas', { user: 'metered', values: { consumer_byte_rate: null } })
    await untilCounts(queue, { done: 2 })
    await Promise.all([clients.at(-1)!.close(), working])
  })

  it('audits who creates, changes and resets a queue', async () => {
    const queue = fixture.client.queue('audited')
    await queue.create()
    await queue.configure({ 'queue.backoff': '5s' })
    await queue.reset('latest')
    const operations: string[] = []
    for await (const record of fixture.client.consumer({ topic: '__streambus_audit', untilEnd: true }).records()) {
      const text = record.text()!
      if (text.includes('"audited"') && text.includes('"started"'))
        operations.push(/\w+Queue\b/.exec(text)?.[0] ?? 'other')
    }
    expect(operations).to.include.members(['OpenQueue', 'ConfigureQueue', 'ResetQueue'])
  })

  it('keeps the lock of a job that blocks its thread for longer than the lock lasts', async () => {
    const queue = fixture.newQueue()
    const { id } = await queue.add(1)
    const flag = join(fixture.folder, 'enough')
    const program = `
      import { existsSync } from 'node:fs'
      import { connect } from ${JSON.stringify(pathToFileURL('dist/index.js'))}
      const client = await connect(${JSON.stringify({ server: fixture.server, token: rootToken })})
      const queue = client.queue(${JSON.stringify(queue.name)})
      await queue.work(() => {
        while (!existsSync(${JSON.stringify(flag)})) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 50)
        void queue.close()
      })
      await client.close()`
    const child = spawn(process.execPath, ['--input-type=module', '-e', program], { stdio: 'inherit' })
    const exited = once(child, 'exit')
    try {
      const { atMs } = await until(async () => ((why) => why.reason === 'running' && why)(await queue.why(id)))
      await until(() => Date.now() > atMs! + 11_000)
      expect(await queue.why(id)).to.include({ reason: 'running', attempts: 1 })
    } finally {
      if (!existsSync(flag)) writeFileSync(flag, '')
    }
    expect((await exited)[0]).to.equal(0)
    expect(await queue.describe()).to.include({ done: 1 })
  })
})
