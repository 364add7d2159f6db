/**
 * The command lines of the long runs: how a run is chosen, that each prints its options and refuses an unknown one, and
 * that a signal leaves no broker behind.
 * Runs on: the test process, and a few processes of its own.
 */
import { expect } from 'chai'
import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, readFileSync } from 'node:fs'
import { setTimeout as pass } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { chooseRun } from '../../tools/runs/choose-run.js'
import { families } from '../../tools/runs/run-table.js'

const root = fileURLToPath(new URL('../../../', import.meta.url))
const programs = [
  ...Object.entries(families).flatMap(([script, { runs, defaultRun }]) =>
    Object.entries(runs)
      .filter(([, { options }]) => options === undefined)
      .map(([name, { program }]) => [name === defaultRun ? `${script} --` : `${script} -- ${name}`, program]),
  ),
  ['soak', 'test/chaos/soak.js'],
  ['trace:sync', 'test/chaos/trace-sync.js'],
  ['test:hosts', 'test/hosts/run-hosts.js'],
  ['test:streams', 'test/streams/run-suite.js'],
]

/** Loads a program into this process, where the modules that all programs share load only once. */
async function load(program: string, option: string): Promise<{ code?: number; out: string; err: string }> {
  const ended: { code?: number; out: string; err: string } = { out: '', err: '' }
  const { argv, exit } = process
  const { log, error } = console
  const exited = new Error('The program has exited.')
  process.argv = [process.execPath, program, option]
  process.exit = (code) => {
    ended.code = Number(code)
    throw exited
  }
  console.log = (text: string) => (ended.out += text)
  console.error = (text: string) => (ended.err += text)
  try {
    await import(`../../${program}?${option}`)
  } catch (thrown) {
    if (thrown !== exited) throw thrown
  } finally {
    Object.assign(process, { argv, exit })
    Object.assign(console, { log, error })
  }
  return ended
}

function dispatch(...args: string[]): { status: number | null; stdout: string; stderr: string } {
  return spawnSync(process.execPath, ['build/tools/runs/main.js', ...args], { cwd: root, encoding: 'utf8' })
}

describe('long runs', () => {
  it('are chosen by name, and get the options that follow it', () => {
    expect(chooseRun('chaos', ['transactions', '--minutes', '1'])).to.deep.equal({
      kind: 'run',
      program: 'test/chaos/cluster/mixed-faults.js',
      options: ['--bank', '--minutes', '1'],
    })
    expect(dispatch('simulate', 'groups', '--seeds', '1', '--seed', '7').stdout).to.contain('1 seeds from 7, 0 failed')
  })

  it('start the default run when no name is given', () => {
    expect(chooseRun('fuzz', [])).to.deep.equal({ kind: 'run', program: 'test/fuzz/fuzz.js', options: [] })
    expect(chooseRun('simulate', ['--seed', '7'])).to.deep.equal(chooseRun('simulate', ['broker', '--seed', '7']))
  })

  it('are listed with --help, and when there is no default', () => {
    expect(chooseRun('fuzz', ['--help'])).to.include({ kind: 'list' })
    const listed = dispatch('chaos')
    expect(listed.status).to.equal(0)
    for (const name of Object.keys(families['chaos'].runs)) expect(listed.stdout).to.contain(`\n  ${name} `)
  })

  it('refuse a wrong or missing name, and list the right ones', () => {
    const refused = dispatch('simulate', 'set')
    expect(refused).to.include({ status: 1, stdout: '' })
    expect(refused.stderr).to.match(/^simulate has no run "set"\n.*\n {2}sets /s)
    for (const args of [['--rounds', '3'], ['constructor']]) expect(chooseRun('chaos', args).kind).to.equal('error')
  })

  for (const [command, program] of programs) {
    it(`${command} prints its options with --help, and names one that it does not have`, async () => {
      const asked = await load(program, '--help')
      const wrong = await load(program, '--no-such')
      expect(asked).to.include({ code: 0, err: '' })
      expect(asked.out).to.match(new RegExp(`^npm run ${command}[ :]`))
      expect(wrong).to.deep.equal({ code: 1, out: '', err: `Unknown option '--no-such'\n\n${asked.out}` })
    })
  }

  for (const signal of ['SIGINT', 'SIGTERM'] as const) {
    it(`take the broker along when they are told to end: ${signal}`, async function () {
      if (process.platform !== 'linux') this.skip()
      const child = spawn(process.execPath, ['build/test/chaos/soak.js', '--minutes', '0.2'], { cwd: root })
      const gone = once(child, 'exit')
      let out = ''
      child.stdout.on('data', (bytes: Buffer) => (out += bytes.toString()))
      // A broker that finds nobody to tell that it is ready ends by itself.
      const broker = await until(() => (out.includes(' 10 %') ? childOf(child.pid!) : undefined))
      child.kill(signal)
      await gone
      for (let tries = 0; tries < 1000 && existsSync(`/proc/${broker}`); tries++) await pass(20)
      const isLeft = existsSync(`/proc/${broker}`)
      if (isLeft) process.kill(Number(broker), 'SIGKILL')
      expect(isLeft, 'the broker is left').to.equal(false)
    })
  }
})

function childOf(pid: number): string | undefined {
  const children = readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').trim()
  return children === '' ? undefined : children.split(' ')[0]
}

async function until<T>(look: () => T | undefined): Promise<T> {
  for (;;) {
    const found = look()
    if (found !== undefined) return found
    await pass(20)
  }
}
