/**
 * The examples of tests with a broker of their own, run as their page says, with mocha and with vitest.
 * Runs on: the test process; each example as a process of its own.
 */
import { expect } from 'chai'
import { spawn } from 'node:child_process'

interface Outcome {
  readonly exitCode: number | null
  readonly output: string
}

/** Without npx, which takes longer to start than the tests take. */
function run(program: string, ...args: readonly string[]): Promise<Outcome> {
  const child = spawn(process.execPath, [`node_modules/${program}`, ...args], {
    env: { ...process.env, NO_COLOR: '1', CI: '1' },
  })
  let output = ''
  child.stdout.on('data', (bytes: Buffer) => (output += String(bytes)))
  child.stderr.on('data', (bytes: Buffer) => (output += String(bytes)))
  child.stdin.end()
  return new Promise((resolve) => child.on('close', (exitCode) => resolve({ exitCode, output })))
}

describe('examples/testing', () => {
  it('passes with mocha, and its process ends', async () => {
    const { exitCode, output } = await run('mocha/bin/mocha.js', '--no-config', 'examples/testing/orders.mocha.mjs')
    expect(output).to.include('2 passing')
    expect(exitCode).to.equal(0)
  })

  it('passes with vitest, and its process ends', async () => {
    const config = 'examples/testing/vitest.config.mjs'
    // A cache would be a new folder in examples/, and the next command would build again.
    const { exitCode, output } = await run('vitest/vitest.mjs', 'run', '--no-cache', '--config', config)
    expect(output).to.match(/Tests\s+2 passed/)
    expect(exitCode).to.equal(0)
  })
})
