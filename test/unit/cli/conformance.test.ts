/**
 * What `conformance` prints for people; the run itself is tested in test/unit/conformance.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { once } from 'node:events'
import { createServer } from 'node:net'
import picocolors from 'picocolors'
import { linesOf, summaryOf } from '#src/cli/commands/conformance.js'
import type { Verdict } from '#src/tools/conformance/run-conformance.js'
import { freePort } from '#src/tools/bench/free-port.js'
import { runCli } from '../../support/run-cli.js'

const passed: Verdict = { id: 'a', about: 'keeps the limits', status: 'passed' }
const failed: Verdict = {
  id: 'b',
  about: 'sends Ping',
  status: 'failed',
  expected: 'Ping',
  came: 'a\u001b[2J',
  see: 'docs',
}
const notRun: Verdict = { id: 'c', about: 'stops', status: 'not run' }

describe('conformance', () => {
  it('prints what was expected, what came, and where it is documented', () => {
    const lines = [passed, failed, notRun].flatMap((verdict) => linesOf(verdict, picocolors.createColors(false)))
    expect(lines.map((line) => line.trim())).to.deep.equal([
      'passed   keeps the limits',
      'FAILED   sends Ping',
      'expected: Ping',
      String.raw`received: a\x1b[2J`,
      'see docs',
      'not run  stops',
    ])
  })

  it('sums up under the name that the client gave itself', () => {
    const report = { isPassed: false, clientName: 'mine 1.0', checks: [passed, failed, notRun] }
    expect(summaryOf(report)).to.equal('mine 1.0: 1 passed, 1 failed, 1 not run')
    expect(summaryOf({ ...report, checks: [notRun] })).to.equal('No client connected.')
  })

  it('names its own option when the port is taken', async () => {
    const port = await freePort()
    const server = createServer().listen(port, '127.0.0.1')
    await once(server, 'listening')
    const { exitCode, stderr } = await runCli(['conformance', '--listen', String(port)])
    server.close()
    expect(exitCode).to.equal(1)
    expect(stderr).to.include(`port is ${port}`).and.include('--listen')
  })
})
