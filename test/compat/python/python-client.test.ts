/**
 * The example client in Python passes the conformance run.
 * Runs on: the test process, Python.
 */
import { expect } from 'chai'
import { type ChildProcess, spawn, spawnSync } from 'node:child_process'
import { runConformance } from '#src/tools/conformance/run-conformance.js'
import { root } from '../../tidy/source-tree.js'

describe('the example client in Python', () => {
  it('passes the conformance run', async function () {
    if (spawnSync('python3', ['--version']).status !== 0) {
      console.log('    left out: there is no python3')
      return this.skip()
    }
    let program: ChildProcess | undefined
    const report = await runConformance({
      port: 0,
      onListening: (port) => {
        const args = ['-B', 'examples/python/copy_tasks.py', String(port)]
        program = spawn('python3', args, { cwd: root, stdio: ['ignore', 'inherit', 'inherit'] })
      },
    })
    expect(report.checks.filter(({ status }) => status !== 'passed')).to.deep.equal([])
    expect(program!.exitCode ?? (await new Promise((resolve) => program!.once('exit', resolve)))).to.equal(0)
  })
})
