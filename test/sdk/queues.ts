/**
 * Scenarios with a work queue.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { createToken } from '#src/broker/gateway/token-hashing.js'
import { string } from '#src/client/index.js'
import { GrpcClient } from '../support/grpc-client.js'
import { until } from '../support/until.js'
import type { Driver, Sdk } from './sdk.js'
import { numbers, Stage } from './stage.js'

export const hourMs = 3_600_000

/** Each job is `KEY VALUE`. A number as the value says how long its first attempt takes. */
export function add(stage: Stage, jobs: readonly string[]): Promise<string[]> {
  const queue = stage.client.queue('jobs', { value: string })
  const added = jobs.map((job) => job.split(' ')).map(([key, value]) => queue.add(value!, { key }))
  return Promise.all(added.map(async (job) => (await job).id))
}

export const untilEnded = (worker: Driver, count: number): Promise<void> =>
  worker.until(`${count} jobs have ended`, () => new Set(worker.lines('end').map(([id]) => id)).size >= count)

export async function delayedJobs(sdk: Sdk): Promise<void> {
  const stage = await Stage.broker(1)
  const dueMs = Date.now() + hourMs
  const adder = sdk.drive(`add ${stage.grpc} jobs`)
  const refused = sdk.drive(`add ${stage.grpc} tasks`)
  adder.child.stdin.write(`a hour ${hourMs}\nb dated @${dueMs}\nc past @1700000000000\nd soon 500\ne now -5\n`)
  refused.child.stdin.end('a never 1000\n')
  await adder.finish()
  expect(adder.stdout).to.match(/^added 0:0 delayed\nadded 0:1 delayed\n(added .*\n){3}unfinished 5\n$/)
  expect([await refused.ended, refused.stdout]).to.deep.equal([1, 'error INVALID_TIMESTAMP\n'])
  expect(await stage.read('tasks'), 'a delay is never ignored').to.deep.equal([])
  expect((await stage.read('jobs')).map(({ header }) => header('from'))).to.deep.equal(Array(5).fill('driver'))
  expect(await stage.client.queue('jobs').why('0:1')).to.include({ reason: 'delayed', atMs: dueMs })
  const worker = sdk.drive(`work ${stage.grpc} jobs 5 60000`)
  await untilEnded(worker, 3)
  await worker.finish()
  expect(worker.values('begin')).to.have.members(['past', 'soon', 'now'])
}

export async function failingJobs(sdk: Sdk): Promise<void> {
  const stage = await Stage.broker(1)
  const queue = stage.client.queue('jobs')
  const [, , , later, slow] = await add(stage, ['a poison', 'a next', 'b reject', 'c later', `d ${hourMs}`])
  const worker = sdk.drive(`work ${stage.grpc} jobs 3 2000`)
  await untilEnded(worker, 2)
  await worker.until('both letters are stored', async () => (await queue.describe()).dead === 2)
  await worker.finish()
  const begun = (key: string) => worker.lines('begin').flatMap((one) => (one[2] === key ? `${one[3]} ${one[1]}` : []))
  expect(begun('a'), 'a failing job holds its key').to.deep.equal(['poison 1', 'poison 2', 'poison 3', 'next 1'])
  expect([...begun('b'), ...begun('c')]).to.deep.equal(['reject 1', 'later 1'])
  expect(worker.stdout, 'an attempt fails at its timeout').to.contain(`end ${slow} 2 `)
  expect(worker.stderr).to.contain('longer than its timeout')
  const letters = (await stage.read('dead')).map(({ key, value, header }) => {
    return `${key} ${value} ${header('dead-letter-attempts')} ${/the job is \w+/.exec(header('dead-letter-reason'))}`
  })
  expect(letters).to.have.members(['a poison 3 the job is poison', 'b reject 1 the job is useless'])
  const { atMs, error } = await queue.why(later!)
  expect(error).to.contain('the job is early')
  expect(atMs).to.be.above(Date.now() + hourMs / 2)
  expect(await queue.describe(), 'a worker that stops leaves').to.include({ workers: 0, done: 2, retrying: 1 })
}

/** A lost answer to a take must cost no attempt, and a lost settlement no repeat. */
export async function orderThroughOutages(sdk: Sdk): Promise<void> {
  const stage = await Stage.broker(1)
  const cuts = 4
  const proxy = await stage.proxy(cuts, (cut) => ({ cutAfterBytesDown: 1000 + 170 * cut }))
  const ids = await add(
    stage,
    numbers(0, 60).map((index) => `key-${Number(index) % 6} 5`),
  )
  const worker = sdk.drive(`work ${proxy.address} jobs 4 60000`)
  await untilEnded(worker, ids.length)
  expect(proxy.faultCount).to.equal(cuts)
  ids.push(...(await add(stage, ['key-0 300', 'key-0 300'])))
  await worker.until('the long job begins', () => worker.values('begin').includes('300'))
  await stage.restart()
  await worker.until('the last job begins', () => worker.stdout.includes(`begin ${ids.at(-1)} `))
  await worker.finish()
  const running = new Map<string, string>()
  const lastOffsets = new Map<string, number>()
  let most = 0
  for (const [kind, id, attempt, key] of worker.stdout.split('\n').map((line) => line.split(' '))) {
    if (kind === 'end') running.delete(key!)
    if (kind !== 'begin') continue
    expect([attempt, running.get(key!)], `job ${id} runs once, and alone for its key`).to.deep.equal(['1', undefined])
    expect(ids.indexOf(id!), 'the order of a key').to.be.above(lastOffsets.get(key!) ?? -1)
    lastOffsets.set(key!, ids.indexOf(id!))
    most = Math.max(most, running.set(key!, id!).size)
  }
  expect(most, 'the concurrency').to.be.within(1, 4)
  expect(await stage.client.queue('jobs').describe(), 'a stop finishes its jobs').to.include({ done: ids.length })
}

export async function refusedOrder(sdk: Sdk): Promise<void> {
  const [admin, team] = [createToken(), createToken()]
  const tokenEntries = JSON.stringify([
    { name: 'admin', roles: ['admin'], tokenHash: `sha256:${admin.tokenHash}` },
    { name: 'team', roles: ['produce', 'consume'], topics: ['*'], tokenHash: `sha256:${team.tokenHash}` },
  ])
  const stage = await Stage.broker(1, { tokenEntries }, { token: admin.token })
  const grpc = Object.assign(new GrpcClient(stage.grpc), { headers: { authorization: `Bearer ${admin.token}` } })
  const settings = { 'errors.deadletterqueue.topic.name': 'dead' }
  await grpc.ask('OpenQueue', { queue: 'jobs', worker: true, settings }).finally(() => grpc.close())
  await add(stage, ['a 0'])
  const worker = sdk.drive(`work ${stage.grpc} jobs 1 60000`, { STREAMBUS_TOKEN: team.token })
  expect([await worker.ended, worker.stdout]).to.deep.equal([1, 'error GROUP_AUTHORIZATION_FAILED\n'])
  expect(worker.stderr).to.contain('queue.order=none')
}

export async function redrivenJobs(sdk: Sdk): Promise<void> {
  const stage = await Stage.broker(1)
  const queue = stage.client.queue('jobs')
  await add(stage, ['a wrapped', 'b reject'])
  const worker = sdk.drive(`work ${stage.grpc} jobs 2 60000`)
  await worker.until('both letters are stored', async () => (await queue.describe()).dead === 2)
  const letter = (await stage.read('dead')).find(({ key }) => key === 'a')!
  expect(letter.header('dead-letter-reason'), 'a reason names the cause').to.contain('the disk is full')
  await worker.finish()
  for (const sent of [1, 0]) {
    const redrive = sdk.drive(`redrive ${stage.grpc} jobs key=="b"`)
    await redrive.finish()
    expect(redrive.stdout).to.equal(`redriven ${sent} 0\n`)
  }
  expect(await queue.describe()).to.include({ waiting: 1 })
}

export async function deletedTopic(sdk: Sdk): Promise<void> {
  const stage = await Stage.broker(1)
  const admin = stage.client.admin()
  const adder = sdk.drive(`add ${stage.grpc} jobs`)
  const addOne = (line: string): Promise<void> => {
    const count = adder.lines('added').length
    adder.child.stdin.write(`${line}\n`)
    return adder.until(`${line} is added`, () => adder.lines('added').length > count)
  }
  await addOne('a first 0')
  await admin.deleteTopic('jobs')
  await addOne('a second 0')
  const worker = sdk.drive(`work ${stage.grpc} jobs 1 60000`)
  await worker.until('the job is done', async () => (await stage.client.queue('jobs').describe()).done === 1)
  await admin.deleteTopic('jobs')
  await worker.until('the worker creates the topic', () => admin.describeTopic('jobs').then(Boolean, () => false))
  await addOne('a third 0')
  await worker.untilValues('end', 2)
  await worker.finish()
  expect(worker.values('begin')).to.deep.equal(['second', 'third'])
  await admin.deleteTopic('jobs')
  await admin.createTopic({ name: 'jobs', partitions: 1 })
  adder.child.stdin.end('a delayed 1800000\n')
  expect([await adder.ended, adder.lines('error')]).to.deep.equal([1, [['INVALID_TIMESTAMP']]])
  expect(await stage.read('jobs'), 'a delay is never ignored').to.deep.equal([])
}

/** It waits for a lock to run out. */
export async function frozenWorker(sdk: Sdk): Promise<void> {
  const stage = await Stage.broker(1)
  const queue = stage.client.queue('jobs')
  const frozen = sdk.drive(`work ${stage.grpc} jobs 1 60000`)
  await frozen.until('it waits for a job', async () => (await queue.describe().catch(() => {}))?.workers === 1)
  frozen.child.kill('SIGSTOP')
  const [first] = await add(stage, ['a old', 'a new'])
  await until('the frozen worker has the job', async () => (await queue.why(first!)).reason === 'running')
  const heir = sdk.drive(`work ${stage.grpc} jobs 1 60000`)
  await untilEnded(heir, 2)
  await heir.finish()
  await add(stage, ['a last'])
  frozen.child.kill('SIGCONT')
  await frozen.until('it does the last job', () => frozen.values('end').includes('last'))
  await frozen.finish()
  expect(frozen.values('begin'), 'a job starts only under its lock').to.deep.equal(['last'])
}

/** Together, the jobs block their thread for longer than a lock lasts. */
export async function blockingJobs(sdk: Sdk): Promise<void> {
  const stage = await Stage.broker(1)
  const queue = stage.client.queue('jobs')
  const env = { DRIVER_ONE_THREAD: 'on' }
  const jobs = numbers(0, 13).map((key) => `${key} block-1000`)
  const ids = await add(stage, jobs)
  const worker = sdk.drive(`work ${stage.grpc} jobs ${ids.length} 5000`, env)
  await worker.until('all jobs are done', async () => (await queue.describe()).done === ids.length)
  await worker.finish()
  expect(worker.lines('begin').map(([id, attempt]) => `${id} ${attempt}`)).to.have.members(ids.map((id) => `${id} 1`))
  await add(stage, ['a 0', `b block-${hourMs}`])
  const stuck = sdk.drive(`work ${stage.grpc} jobs 2 ${hourMs}`, env)
  await stuck.until('the quick job is reported', async () => (await queue.describe()).done === ids.length + 1)
}

/** It waits for a lock to run out, which takes ten seconds. */
export async function killedWorker(sdk: Sdk): Promise<void> {
  const stage = await Stage.broker(1)
  const queue = stage.client.queue('jobs')
  const [kept, lost] = await add(stage, [`a ${hourMs}`, `b ${hourMs}`])
  const begin = async (id: string): Promise<Driver> => {
    const worker = sdk.drive(`work ${stage.grpc} jobs 1 ${hourMs}`)
    await worker.until(`job ${id} begins`, () => worker.stdout.includes(`begin ${id} `))
    return worker
  }
  await begin(kept!)
  ;(await begin(lost!)).child.kill('SIGKILL')
  const heir = await begin(lost!)
  await heir.finish()
  expect(heir.lines('end')).to.deep.equal([[lost, '2', 'b', `${hourMs}`]])
  expect(await queue.why(kept!), 'a live worker renews its lock').to.include({ reason: 'running', attempts: 1 })
}

export async function jobsThroughFailovers(sdk: Sdk): Promise<void> {
  const { stage, cluster } = await Stage.cluster(1)
  const worker = sdk.drive(`work ${stage.grpc} jobs 8 60000`)
  let count = 0
  // Each broker is killed once, so the worker loses both its own broker and the queue's coordinator.
  for (const broker of cluster.brokers) {
    const jobs = numbers(0, 200).map((index) => `key-${Number(index) % 20} 10`)
    count += (await add(stage, jobs)).length
    await untilEnded(worker, count - 180)
    await broker.kill()
    await untilEnded(worker, count)
    await broker.start()
  }
  await until('all jobs are settled', async () => (await stage.client.queue('jobs').describe()).done === count)
  await worker.finish()
}
