/**
 * Workers that are terminated while they load or use koffi. Each case is a process, because a failure aborts it.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { spawnSync } from 'node:child_process'
import { dirname } from 'node:path'
import { fileURLToPath } from 'node:url'
import { TerminationLock } from '#core/threads/mailbox/termination-lock.js'

const folder = dirname(fileURLToPath(new URL('./libc-worker.js', import.meta.url)))

function expectCleanEnd(code: string): void {
  const program = `import { on } from 'node:events'
    import { workersIn } from './build/src/broker/test-hooks.js'
    async function workerThatIs(state) {
      const worker = workersIn(${JSON.stringify(folder)})('libc-worker', { execArgv: [] })
      for await (const [message] of on(worker, 'message')) if (message === state) return worker
    }
    ${code}`
  const { status, stderr } = spawnSync(process.execPath, ['--input-type=module', '-e', program], { encoding: 'utf8' })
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
    expectCleanEnd(`await Promise.all(['loaded', 'loaded', 'loaded'].map(workerThatIs))
      process.exit(0)`)
  })
})

describe('a termination lock', () => {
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
