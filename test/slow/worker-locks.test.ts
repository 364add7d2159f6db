/**
 * Workers that block their thread, hang or freeze. The cases wait for real locks to run out, so they run side by side.
 * Runs on: the test process with a broker in it; workers as processes of their own.
 */
import { expect } from 'chai'
import { QueueFixture, quiet, untilCounts } from '../support/queue-fixture.js'
import { until } from '../support/until.js'
import { WorkerPrograms } from '../support/worker-programs.js'

describe("a worker's locks", () => {
  const fixture = new QueueFixture()
  const programs = new WorkerPrograms(fixture)

  /** Together the jobs block the thread for longer than their time limit and their lock. */
  async function blockInTurn(job: string): Promise<void> {
    const queue = fixture.newQueue()
    await Promise.all(Array.from({ length: 16 }, (_, index) => queue.add(index)))
    const worker = programs.node(`await client.queue('${queue.name}').work({ concurrency: 16, timeoutMs: 4000 },
      async (job, { attempt }) => { ${job}; console.log('attempt', attempt) })`)
    await untilCounts(queue, { done: 16 })
    await until(() => worker.text.length >= 160)
    expect(worker.text).to.equal('attempt 1\n'.repeat(16))
  }

  const cases: Record<string, () => Promise<void>> = {
    'hold for jobs that block the thread in turn': () => blockInTurn('block(1000)'),
    'hold for jobs that wait, and then block it in turn': () =>
      blockInTurn('await sleep(100); block(1000); await sleep(1)'),

    async "leave a group's handlers their time when they block it in turn"() {
      await fixture.client.admin().createTopic({ name: 'pages', partitions: 8 })
      const producer = fixture.client.producer()
      await Promise.all(
        [0, 1, 2, 3, 4, 5, 6, 7].map((partition) => producer.send({ topic: 'pages', partition, value: '' })),
      )
      const member = programs.node(`await client.consumer({ topic: 'pages', group: 'render', untilEnd: true }).run({
        concurrency: 8, timeoutMs: 4000, retry: false,
        eachRecord: async () => { await sleep(100); block(1000); await sleep(1) } })
        await client.close()`)
      expect([await member.ended, member.text]).to.deep.equal([0, ''])
    },

    async 'are given up for a finished job before its neighbour blocks'() {
      const queue = fixture.newQueue()
      await Promise.all([queue.add(100), queue.add(600_000)])
      programs.node(`await client.queue('${queue.name}').work({ concurrency: 2 }, ({ value }) => block(value))`)
      await untilCounts(queue, { done: 1, running: 1 })
    },

    async 'run out when the thread hangs'() {
      const queue = fixture.newQueue()
      const { id } = await queue.add(1)
      programs.node(`await client.queue('${queue.name}').work({ timeoutMs: 100 }, () => block(600_000))`)
      await until(async () => (await queue.why(id)).error === 'its worker died or hung')
    },

    async 'are checked after a freeze, before a job of an old answer starts'() {
      const queue = fixture.newQueue()
      const frozen = programs.node(
        `await client.queue('${queue.name}').work({ orderBy: 'key' }, (job) => console.log(job.value))`,
      )
      await untilCounts(queue, { workers: 1 })
      frozen.child.kill('SIGSTOP')
      const first = await queue.add('v1', { key: 'k' })
      await queue.add('v2', { key: 'k' })
      await until(async () => (await queue.why(first.id)).reason === 'running')
      const working = queue.work(quiet, () => {})
      await untilCounts(queue, { done: 2 })
      await Promise.all([queue.close(), working])
      frozen.child.kill('SIGCONT')
      await queue.add('v3', { key: 'k' })
      await frozen.prints('v3')
      expect(frozen.text).to.equal('v3\n')
    },

    async 'fire the signal of a job that has lost them'() {
      const queue = fixture.newQueue()
      await queue.add(1)
      const frozen = programs.node(`await client.queue('${queue.name}').work(async (_, { signal }) => {
        console.log('started')
        await sleep(600_000, undefined, { signal }).catch(() => console.log(signal.reason.message)) })`)
      await frozen.prints('started')
      frozen.child.kill('SIGSTOP')
      await until(async () => (await fixture.take(queue, { lockMs: 600_000, waitMs: 1000 })).length > 0)
      frozen.child.kill('SIGCONT')
      await frozen.prints('job 0:0 has lost its lock')
    },
  }
  const outcomes = new Map<string, Promise<void>>()

  before(async () => {
    await fixture.start()
    for (const [name, run] of Object.entries(cases)) outcomes.set(name, run())
    for (const outcome of outcomes.values()) outcome.catch(() => {})
  })
  after(async () => {
    programs.killAll()
    await fixture.stop()
  })
  for (const name of Object.keys(cases)) it(name, () => outcomes.get(name))
})
