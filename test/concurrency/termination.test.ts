/**
 * Workers that are terminated while they use koffi or zlib. Each case is a process, because a failure aborts it.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { spawnSync } from 'node:child_process'
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname } from 'node:path'
import { fileURLToPath } from 'node:url'
import { compileFunction } from 'node:vm'
import { TerminationLock } from '#core/threads/mailbox/termination-lock.js'
import { findWorkers } from '#src/broker/worker-files.js'

const folder = dirname(fileURLToPath(new URL('./libc-worker.js', import.meta.url)))

function expectCleanEnd(code: string): void {
  const program = `import { on, once } from 'node:events'
    import { workersIn } from './build/src/broker/test-hooks.js'
    async function workerThatIs(state, name = 'libc-worker', workerData = {}) {
      const worker = workersIn(${JSON.stringify(folder)})(name, { execArgv: [], workerData })
      for await (const [message] of on(worker, 'message')) if (message === state) return worker
    }
    ${code}`
  const { status, stderr } = spawnSync(process.execPath, ['--input-type=module', '-e', program], {
    encoding: 'utf8',
    timeout: 60_000,
  })
  expect(status, stderr).to.equal(0)
}

describe('a worker inside koffi', () => {
  it('can be terminated without aborting the process', () => {
    expectCleanEnd(`for (const state of ['loading', 'loaded', 'loaded', 'loaded']) {
      await (await workerThatIs(state)).terminate()
    }
    if (process.listeners('exit').some(({ name }) => name === 'closeAll')) throw new Error('a listener is left')`)
  })

  it('lets its program exit without aborting the process', () => {
    expectCleanEnd(`await Promise.all(['loaded', 'loaded', 'loaded'].map((state) => workerThatIs(state)))
      process.exit(0)`)
  })
})

describe('a worker inside zlib', () => {
  it('can be terminated without aborting the process, or blocking main', () => {
    expectCleanEnd(`for (const use of ['gzipSync', 'gunzipSync', 'gunzip', 'createGzip', 'brotliDecompressSync']) {
      const gate = new Int32Array(new SharedArrayBuffer(4))
      const ended = (await workerThatIs('between', 'zlib-worker', { use, gate })).terminate()
      await new Promise((resolve) => setTimeout(resolve, 20))
      Atomics.store(gate, 0, 1)
      Atomics.notify(gate, 0)
      await ended
    }`)
  })

  it('lets its program exit without aborting the process', () => {
    expectCleanEnd(`await workerThatIs('between', 'zlib-worker', { use: 'gzipSync' })
      process.exit(0)`)
  })

  for (const end of ['await pool.stop()', 'process.exit(0)']) {
    it(`survives "${end}" in the job pool`, () => {
      const jobs = mkdtempSync(`${tmpdir()}/streambus-termination-`)
      const file = JSON.stringify(new URL('./zlib-worker.js', import.meta.url))
      writeFileSync(`${jobs}/jobs.js`, `module.exports = async (job) => (await import(${file})).default(job)`)
      try {
        expectCleanEnd(`const { JobPool } = await import('./build/src/broker/jobs/job-pool.js')
          const pool = new JobPool(${JSON.stringify(jobs)})
          const { port1, port2: port } = new MessageChannel()
          pool.run({ kind: 'compact', use: 'gzipSync', port }, { transferList: [port] }).catch(() => undefined)
          await once(port1, 'message')
          ${end}`)
      } finally {
        rmSync(jobs, { recursive: true })
      }
    })
  }

  it("gets its lock from the single executable's pool too", async () => {
    const job = "module.exports.default = () => require('node:worker_threads').workerData.terminationLock"
    const require = (name) => process.getBuiltinModule(name) ?? { textAsset: () => job }
    const module = {}
    const source = readFileSync('tools/executable/embedded/piscina.cjs', 'utf8')
    compileFunction(source, ['require', 'module'])(require, module)
    const pool = new module.exports.Piscina({ filename: 'jobs.js', workerData: { terminationLock: 'lock' } })
    expect(await pool.run({})).to.equal('lock')
  })

  it('is guarded in every bundle that loads zlib', () => {
    const has = (name: string, code: RegExp) => code.test(readFileSync(`${findWorkers()}/${name}`, 'utf8'))
    const users = readdirSync(findWorkers()).filter((name) => name.endsWith('.js') && has(name, /"(node:)?zlib"/))
    expect(users).to.include('archive.js')
    expect(users.filter((name) => !has(name, /\bguardZlibWith\(/))).to.deep.equal([])
  })
})

describe('a termination lock', () => {
  it('is held until the last holder is done', () => {
    const lock = new TerminationLock()
    expect(lock.hold(() => [lock.hold(() => 'inner'), lock.isHeld])).to.deep.equal(['inner', true])
    expect(lock.isHeld).to.equal(false)
  })

  it('is free again after work that throws', () => {
    const lock = new TerminationLock()
    expect(() => lock.hold(() => JSON.parse(''))).to.throw(SyntaxError)
    expect(lock.hold(() => 'done')).to.equal('done')
  })

  it('stays closed, also when it was closed while a worker held it', () => {
    const lock = new TerminationLock()
    lock.hold(() => new TerminationLock(lock.memory).close(1))
    expect(lock.hold(() => 'done')).to.equal(undefined)
  })
})
