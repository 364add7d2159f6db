/**
 * Signals end a worker's process after its jobs, and `queue work` ends its commands with their attempts.
 * Runs on: the test process with a broker in it; workers as processes of their own.
 */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'chai'
import { QueueFixture, untilCounts } from '../support/queue-fixture.js'
import { until } from '../support/until.js'
import { type Program, WorkerPrograms } from '../support/worker-programs.js'

describe('stopping a worker', () => {
  const fixture = new QueueFixture()
  const programs = new WorkerPrograms(fixture)
  before(() => fixture.start())
  afterEach(() => programs.killAll())
  after(() => fixture.stop())

  async function queueWith(count: number) {
    const queue = fixture.newQueue()
    await Promise.all(Array.from({ length: count }, (_, index) => queue.add(index)))
    return queue
  }

  async function stopped(before: string, job = 'await sleep(100)'): Promise<[number | string, string]> {
    const queue = await queueWith(1)
    const worker = programs.node(`${before}
      void client.queue('${queue.name}').work(async () => {
        const signalled = new Promise((resolve) => process.once('SIGUSR2', resolve))
        console.log('started')
        await signalled
        ${job}
      })`)
    await worker.prints('started')
    worker.child.kill('SIGTERM')
    worker.child.kill('SIGUSR2')
    const end = await worker.ended
    expect(await queue.describe()).to.include({ done: 1, workers: 0 })
    return [end, worker.text.replace('started\n', '').trim()]
  }

  it('finishes a job that outlasts the wait for records', async () => {
    const closing = "process.on('SIGTERM', async () => { await client.close(); process.exit(7) })"
    expect(await stopped(closing, 'await sleep(5500)')).to.deep.equal([7, ''])
  })

  it('ends the process beside signal-exit 3 and 4', async () => {
    for (const onExit of ["require('signal-exit-3')", "require('signal-exit').onExit"]) {
      expect(await stopped(`${onExit}(() => console.log('bye'))`)).to.deep.equal(['SIGTERM', 'bye'])
    }
  })

  it("ends the process beside a listener that doesn't close the client, after that listener's work", async () => {
    const listener = `process.on('SIGTERM', async () => {
      await sleep(1500)
      for (let round = 0; round < 20; round++) await client.queue('farewells').add(round)
      console.log('added')
    })`
    expect(await stopped(listener)).to.deep.equal([0, 'added'])
  })

  it('takes a signal that comes twice at once as one, and a later one as "now"', async () => {
    const queue = await queueWith(1)
    const worker = programs.node(`await client.queue('${queue.name}').work(async () => {
      process.kill(process.pid, 'SIGINT')
      await sleep(10)
      process.kill(process.pid, 'SIGINT')
      block(700)
      await sleep(700)
      console.log('alive')
      await sleep(600_000)
    })`)
    await worker.prints('alive')
    worker.child.kill('SIGINT')
    expect(await worker.ended).to.equal('SIGINT')
  })

  it("adds, works and closes under the fake timers of a program's tests", async () => {
    const queue = fixture.newQueue()
    const program = programs.node(`require('node:test').mock.timers.enable({ now: Date.now() })
      const queue = client.queue('${queue.name}')
      await queue.add(1)
      const started = Promise.withResolvers()
      const working = queue.work(() => (started.resolve(), queue.describe()))
      await started.promise
      await Promise.all([client.close(), working])
      process.exit(0)`)
    expect(await program.ended).to.equal(0)
    expect(await queue.describe()).to.include({ done: 1 })
  })

  describe('`queue work`', () => {
    const work = (name: string, options: string, script: string) =>
      programs.cli('queue', 'work', name, ...options.split(' '), '--', 'sh', '-c', script)
    const pidOf = async (worker: Program) => (await worker.prints('pid '), /pid (\d+)/.exec(worker.text)![1])
    const untilGone = (pid: string) =>
      until(`process ${pid} is gone`, () => {
        try {
          return /\) Z /.test(readFileSync(`/proc/${pid}/stat`, 'utf8'))
        } catch {
          return true
        }
      })

    it('finishes a job when its command exits, and ends what that has left behind', async () => {
      const queue = await queueWith(1)
      const worker = work(queue.name, '-n 1', 'sleep 600 & echo pid $!')
      await untilGone(await pidOf(worker))
      expect(await worker.ended).to.equal(0)
      expect(await queue.describe()).to.include({ done: 1 })
    })

    for (const signal of ['SIGKILL', 'SIGHUP'] as const) {
      it(`ends its commands when ${signal} ends it`, async () => {
        const worker = work((await queueWith(1)).name, '-n 1', 'sleep 0.2; sleep 600 & echo pid $!; wait')
        const pid = await pidOf(worker)
        worker.child.kill(signal)
        await untilGone(pid)
      })
    }

    it('ends its commands at a second Ctrl-C, and gives their jobs back', async () => {
      const queue = await queueWith(1)
      const worker = work(queue.name, '--attempts 1', 'trap "" TERM; echo pid $$; exec sleep 600')
      const pid = await pidOf(worker)
      await until(() => (worker.child.kill('SIGINT'), worker.text.includes('go back')))
      expect(await worker.ended).to.equal(130)
      await untilGone(pid)
      expect((await fixture.take(queue))[0]).to.include({ attempt: 1 })
    })

    it('gives a job back if the signal that stops it has reached the command too', async () => {
      const queue = await queueWith(1)
      const worker = work(queue.name, '--attempts 1', 'echo pid $$; exec sleep 600')
      const pid = await pidOf(worker)
      worker.child.kill('SIGTERM')
      await worker.prints('finishing 1 job')
      process.kill(Number(pid), 'SIGTERM')
      expect(await worker.ended).to.equal(0)
      expect((await fixture.take(queue))[0]).to.include({ attempt: 1 })
    })

    it('begins the next attempt only when the command of the last one is gone', async () => {
      const { name } = await queueWith(1)
      const script = 'trap "" TERM; while :; do echo attempt $JOB_ATTEMPT; sleep 0.02; done'
      const worker = work(name, '--time-limit 300ms --backoff 0 -n 2', script)
      await worker.ended
      expect(worker.text.match(/(?<=^attempt )\d$/gm)!.join('')).to.match(/^1+2+$/)
    })

    it('runs no more jobs than --max-jobs, although they end together', async () => {
      const queue = await queueWith(30)
      const gate = join(fixture.folder, 'gate')
      const script = `echo pid $$; until [ -e ${gate} ]; do sleep 0.05; done`
      const worker = work(queue.name, '--concurrency 8 --max-jobs 10', script)
      const pids = await until(() => ((found) => found?.length === 8 && found)(worker.text.match(/(?<=pid )\d+/g)))
      worker.child.kill('SIGSTOP')
      writeFileSync(gate, '')
      for (const pid of pids) await untilGone(pid)
      worker.child.kill('SIGCONT')
      await worker.ended
      expect(await queue.describe()).to.include({ done: 10, waiting: 20, running: 0 })
    })

    for (const [when, count, script] of [
      ['the reader of its log is gone', 60, 'sleep 0.3; echo log >&2'],
      ['pipes outlast their commands', 60, 'setsid sleep 1.5 >/dev/null &'],
      ['commands end one by one', 200, 'sleep 0.$(($$ % 70 + 10))'],
    ] as const) {
      it(`fails no job for want of open files when ${when}`, async () => {
        const queue = await queueWith(count)
        const line = `ulimit -n 64; exec "$0" bin/streambus.js --server ${fixture.server} queue work ${queue.name} "$@"`
        const words = `--attempts 1 --concurrency 60 -n ${count} -- sh -c`.split(' ')
        const worker = programs.start('sh', ['-c', line, process.execPath, ...words, script])
        worker.child.stderr!.destroy()
        expect(await worker.ended).to.equal(0)
        await untilCounts(queue, { done: count })
      })
    }
  })
})
