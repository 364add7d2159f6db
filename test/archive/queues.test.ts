/**
 * Queues in backups and on a standby.
 * Runs on: the test process with brokers in it. Touches: a temporary folder.
 */
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { gunzipSync } from 'node:zlib'
import { expect } from 'chai'
import { queueLimits } from '#core/base/config/queue-limits.js'
import { connect } from '#src/client/index.js'
import { pendingDeadLetters } from '#src/client/processing/dead-letter-reader.js'
import type { WorkOptions } from '#src/client/queue-types.js'
import { type ArchivedBroker, ArchiveStage, failureOf } from '../support/archive-fixture.js'
import { until } from '../support/until.js'

const quiet = { endOnSignal: false, onError: () => undefined, concurrency: 10 } as const
const countsOf = async ({ client }: ArchivedBroker, name = 'mails') => {
  const { waiting, delayed, running, retrying, dying, done, dead, expired } = await client.queue(name).describe()
  return { waiting, delayed, running, retrying, dying, done, dead, expired }
}
const nothing = { waiting: 0, delayed: 0, running: 0, retrying: 0, dying: 0, done: 0, dead: 0, expired: 0 }
/** What is left of `fill` after a restore. */
const restored = { ...nothing, waiting: 2, delayed: 1, retrying: 1, done: 1, dead: 1 }

/** Leaves a job in each state, and returns a function that stops the worker. */
async function fill(broker: ArchivedBroker): Promise<() => Promise<void>> {
  const client = await connect(broker.broker.url)
  const mails = client.queue<string>('mails')
  for (const value of ['done', 'dead', 'retrying']) await mails.add(value)
  await mails.add('delayed', { delay: '3d' })
  for (const value of ['running', 'behind']) await mails.add(value, { key: 'ann' })
  let finish = (): void => undefined
  const finished = new Promise<void>((resolve) => (finish = resolve))
  const working = mails.work({ ...quiet, orderBy: 'key', retry: { attempts: 7, backoff: '1h' } }, ({ value }) => {
    if (value === 'dead' || value === 'retrying')
      throw Object.assign(new Error('refused'), { retriable: value !== 'dead' })
    return value === 'done' || finished
  })
  working.catch(() => undefined)
  const filled = JSON.stringify({ ...restored, waiting: 1, running: 1 })
  await until('a job in each state', async () => JSON.stringify(await countsOf(broker)) === filled)
  // A queue crosses a leap in the restore only if it had read all jobs. It stores that with its next change.
  await until('the last job is read', async () => (await mails.why('0:5')).reason === 'behindKey')
  await mails.configure({ 'queue.order': 'key' })
  return async () => {
    finish()
    await client.close({ timeoutMs: 1 }).catch(() => undefined)
  }
}

/** Works until `count` jobs are done, and returns each with its attempt. */
async function work({ client }: ArchivedBroker, count: number, name = 'mails', options: WorkOptions = {}) {
  const seen: string[] = []
  const stop = new AbortController()
  await client.queue(name).work({ ...quiet, ...options, signal: stop.signal }, ({ value }, { attempt }) => {
    if (seen.push(`${value} ${attempt}`) >= count) stop.abort()
  })
  return seen
}

const takeOver = (next: ArchivedBroker) =>
  until('the takeover', () =>
    next.restore({ takeOver: true }).then(
      () => next.broker.image().topicByName('mails'),
      () => false,
    ),
  )

async function expectRestored(broker: ArchivedBroker): Promise<void> {
  const mails = broker.client.queue('mails')
  expect(await countsOf(broker)).to.deep.equal(restored)
  expect((await mails.describe()).settings).to.include({ 'queue.order': 'key', 'share.delivery.count.limit': '7' })
  expect(await mails.why('0:2'))
    .to.include({ reason: 'backoff', attempts: 1 })
    .and.property('error')
    .includes('refused')
  expect(await mails.why('0:3')).to.include({ reason: 'delayed' })
  expect(await mails.why('0:5')).to.include({ reason: 'behindKey' })
  await mails.add('new', { key: 'ann', delay: 1 })
  expect(await work(broker, 3)).to.deep.equal(['running 1', 'behind 1', 'new 1'])
}

describe('queues in the archive', () => {
  const stage = new ArchiveStage()
  const archiveOf = (name: string) => `${stage.folder}/${name}-archive`
  const formatsIn = (name: string) =>
    readdirSync(`${archiveOf(name)}/objects`).flatMap((file) =>
      file.startsWith('.') ? [] : readFileSync(`${archiveOf(name)}/objects/${file}`)[4],
    )
  after(() => stage.close())

  it('get a new letter for a job that was sent back between the cut of the queue and that of its letters', async () => {
    const old = await stage.start('between')
    const mails = old.client.queue<string>('mails')
    const failAll = async (dead: number) => {
      const working = mails.work({ ...quiet, retry: false }, () => Promise.reject(new Error('no')))
      await until(async () => (await countsOf(old)).dead === dead)
      await Promise.all([mails.close(), working])
    }
    await mails.add('mended')
    await failAll(1)
    await mails.redrive()
    await work(old, 1)
    await mails.add('in between')
    await failAll(2)
    // A mark that the queue knows nothing of is what such a point has.
    const [letter] = await Array.fromAsync(pendingDeadLetters(old.client, 'mails.dead'), (one) => one.record.copy())
    const headers = [...letter!.headers, { key: 'dead-letter-again', value: 'mails' }]
    await old.client.producer().send({ topic: 'mails.dead', value: null, headers, timestampMs: Date.now() + 600_000 })
    expect(await mails.redrive()).to.include({ sent: 0 })
    await old.point()
    await old.close()

    const next = await stage.start('after', { archiveUrl: archiveOf('between') })
    await takeOver(next)
    await until(async () => (await countsOf(next)).dead === 3)
    expect(await next.client.queue('mails').redrive()).to.deep.equal({ sent: 1, missing: 0 })
    expect(await work(next, 1)).to.deep.equal(['in between 1'])
  })

  it('come back in a new cluster across its leap, from a point that older releases refuse', async () => {
    const old = await stage.start('old')
    await old.admin.createTopic({ name: 'plain' })
    await old.point()
    expect(formatsIn('old')).not.to.include(2)
    const stop = await fill(old)
    await old.point()
    expect(formatsIn('old')).to.include(2)
    await old.close()
    await stop()

    const next = await stage.start('next', { archiveUrl: archiveOf('old') })
    await takeOver(next)
    expect(await next.end('mails')).to.be.above(1e9)
    await next.close()
    const restarted = await stage.start('next', { archiveUrl: archiveOf('old') })
    await expectRestored(restarted)
    expect(await restarted.client.queue('mails').redrive()).to.deep.equal({ sent: 1, missing: 0 })
    expect(await work(restarted, 1)).to.deep.equal(['dead 1'])
  })

  it('count no leap as waiting', async () => {
    const lost = await stage.start('lost')
    const numbers = Array.from({ length: 2 * queueLimits.idleOpenJobs }, (_, number) => number)
    await Promise.all(numbers.map((number) => lost.client.queue('mails').add(number)))
    await lost.point()
    await lost.close()
    const heir = await stage.start('heir', { archiveUrl: archiveOf('lost') })
    await takeOver(heir)
    expect(await countsOf(heir)).to.deep.equal({ ...nothing, waiting: numbers.length })
    expect(await heir.admin.listQueues()).to.have.nested.property('0.waiting', numbers.length)
    expect(await work(heir, numbers.length)).to.have.members(numbers.map((number) => `${number} 1`))
    await until('the queue crosses the leap', async () => (await countsOf(heir)).waiting === 0)
    expect(await countsOf(heir)).to.deep.equal({ ...nothing, done: numbers.length })
  })

  it('come back from the stored archive of format 2', async () => {
    const files = JSON.parse(String(gunzipSync(readFileSync('test/vectors/archive-v2/with-queues.json.gz'))))
    for (const [path, base64] of Object.entries<string>(files)) {
      mkdirSync(dirname(`${archiveOf('stored')}/${path}`), { recursive: true })
      writeFileSync(`${archiveOf('stored')}/${path}`, base64, 'base64')
    }
    const reader = await stage.start('reader')
    await reader.point()
    await reader.restore({ from: archiveOf('stored'), topics: ['mails'], configs: { 'retention.ms': '-1' } })
    // The backoff and the delay end some time after the archive was written.
    const { waiting, delayed, retrying, ...rest } = await countsOf(reader)
    expect(waiting + delayed + retrying).to.equal(4)
    expect(rest).to.deep.equal({ running: 0, dying: 0, done: 1, dead: 1, expired: 0 })
    expect(await reader.client.queue('mails').why('0:2')).to.include({ attempts: 1 })
  })

  it('come back with a deleted topic, with more open jobs than one request holds, and not in a copy', async () => {
    const one = await stage.start('one')
    const jobs = one.client.queue<number>('jobs', { partitions: 2 })
    await jobs.configure({ 'queue.order': 'key', 'queue.backoff': '1h' })
    const numbers = Array.from({ length: 200 }, (_, number) => number)
    await Promise.all(numbers.map((number) => jobs.add(number, { key: `key-${number % 100}` })))
    const stop = new AbortController()
    const failing = jobs.work({ ...quiet, signal: stop.signal }, ({ value }) => {
      throw new Error(`${value} `.padEnd(900, '.'))
    })
    await until('the failures', async () => (await countsOf(one, 'jobs')).retrying === 100)
    stop.abort()
    await failing
    const before = await jobs.describe()
    await one.point()
    await one.restore({ topics: ['jobs'], as: 'copy' })
    await one.admin.deleteTopic('jobs')
    await one.restore({ topics: ['jobs'] })
    const after = await jobs.describe()
    expect(after).to.deep.include({ topics: ['jobs'], retrying: 100, waiting: 100, jobs: before.jobs })
    expect(after.partitions).to.deep.equal(before.partitions)
  })

  it("leave a name alone that has become a consumer group's, and say so", async () => {
    const [source, other] = await Promise.all([stage.start('source'), stage.start('other')])
    await source.client.queue('taken').add('job')
    await other.admin.createTopic({ name: 'plain' })
    await other.admin.resetOffsets('taken', 'earliest', { topic: 'plain' })
    await Promise.all([source.point(), other.point()])
    await other.restore({ from: archiveOf('source'), topics: ['taken'] })
    expect(other.logs.join()).to.match(/queue taken was not restored: .*consumer group/)
  })

  it('move with a switch, and a former primary forgets what the other region has finished or deleted', async () => {
    const start = (name: string, peer: string) => stage.start(name, { peerArchiveUrl: archiveOf(peer) })
    const [eu, us] = await Promise.all([start('eu', 'us'), start('us', 'eu')])
    const switchOver = async (from: ArchivedBroker, to: ArchivedBroker) => {
      await until('the switch begins', async () => {
        await to.manage('now').catch(() => undefined)
        return (await failureOf(from.manage('switch'))) === 'no error'
      })
      await until('a primary', () => to.status().region.role === 'primary')
      await until('a standby', () => from.status().region.role === 'standby')
    }
    const stop = await fill(eu)
    await eu.client.queue('gone').add('job')
    await eu.point()
    await us.manage('follow')
    await switchOver(eu, us)
    await stop()
    await expectRestored(us)
    await us.admin.deleteGroup('gone')
    await us.admin.resetOffsets('gone', 'earliest', { topic: 'gone' })
    await switchOver(us, eu)
    expect(await countsOf(eu)).to.deep.equal({ ...restored, waiting: 0, done: 4 })
    expect((await eu.admin.listGroups()).map(({ group }) => group)).to.deep.equal(['gone'])
    expect(await failureOf(eu.client.queue('gone').describe())).to.include('is a consumer group')
    expect(await us.client.queue('mails').configure({})).to.include({ 'share.isolation.level': 'read_committed' })
    await eu.client.queue('mails').add('back')
    expect(await work(eu, 1)).to.deep.equal(['back 1'])
  })

  it('come back in a forced promotion, with a letter for each job that the point counts as dead', async () => {
    const start = (name: string, peer: string) => stage.start(name, { peerArchiveUrl: archiveOf(peer) })
    const [east, west] = await Promise.all([start('east', 'west'), start('west', 'east')])
    const jobs = east.client.queue<number>('jobs')
    const stop = new AbortController()
    const working = jobs.work({ ...quiet, retry: false, signal: stop.signal }, () =>
      Promise.reject(new Error('refused')),
    )
    const adding = (async () => {
      for (let number = 0; !stop.signal.aborted; number++) await jobs.add(number)
    })()
    const ended = Promise.allSettled([working, adding])
    await until('letters', async () => (await countsOf(east, 'jobs').catch(() => nothing)).dead > 10)
    const { timeMs } = await east.point()
    await west.manage('follow')
    await until('the standby catches up', () => west.status().region.followedMs >= timeMs)
    // The standby takes a point that was cut while jobs were added and failed.
    await west.manage('promote')
    await until('a primary', () => west.status().region.role === 'primary')
    stop.abort()
    await east.close()
    await ended
    const seen = new Set<string>()
    const again = new AbortController()
    const finishing = west.client
      .queue('jobs')
      .work({ ...quiet, signal: again.signal }, (job) => seen.add(`${job.value}`))
    const added = (await west.read('jobs')).map(([, value]) => value)
    await until('each job has run here, or is a letter', async () => {
      const letters = new Set((await west.read('jobs.dead')).map(([, value]) => value))
      return added.every((value) => seen.has(value!) || letters.has(value))
    })
    again.abort()
    await finishing
    expect(added).to.have.length.above(10)
    expect(await countsOf(west, 'jobs')).to.include({ expired: 0 })
  })
})
