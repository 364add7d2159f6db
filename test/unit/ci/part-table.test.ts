/**
 * The parts of CI leave nothing out, and name only what exists.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { parse } from 'yaml'
import { commandsOf, gate, parts } from '../../../tools/ci/part-table.js'
import { chooseRun } from '../../../tools/runs/choose-run.js'
import { families } from '../../../tools/runs/run-table.js'
import { isQuick } from '../../../tools/tests/quick-tests.js'
import { exists, listFiles, readText } from '../../tidy/source-tree.js'

describe('the parts of CI', () => {
  const { scripts } = JSON.parse(readText('package.json'))
  const calls = Object.values(parts)
    .flatMap(commandsOf)
    .flatMap((command) => [...command.matchAll(/npm run (\S+)(?: -- (.*))?/g)])
  const paths = Object.values(parts).flatMap(({ tests = [] }) => tests.map((path) => `test/${path}`))

  it('name only scripts and tests that exist', () => {
    expect(calls.map(([, script]) => script).filter((script) => !(script in scripts))).to.deep.equal([])
    expect(paths.filter((path) => !exists(path))).to.deep.equal([])
  })

  it('have a short form of every long run', () => {
    const started = calls.flatMap(([, script, args]) => (script in families ? chooseRun(script, args.split(' ')) : []))
    const programs = Object.values(families).flatMap(({ runs }) => Object.values(runs).map(({ program }) => program))
    expect([...new Set(started.map(({ program }) => program))]).to.have.members([...new Set(programs)])
  })

  it('run every file of tests', () => {
    const all = [...paths, ...calls.map(([, script]) => script.replace(':', '/'))]
    const isRun = (file: string) => isQuick(file) || all.some((path) => `${file}/`.startsWith(`${path}/`))
    expect(listFiles(['.test.ts'], 'test').filter((file) => !isRun(file))).to.deep.equal([])
  })

  it('keep steps with bounds on speed, and budgets of time, out of the gate', () => {
    expect(gate.alone).to.equal(undefined)
    expect(commandsOf(gate).filter((command) => /--(seconds|minutes)/.test(command))).to.deep.equal([])
  })

  it('each have a hosted job', () => {
    const [plan] = parse(readText('.github/workflows/ci.yml')).jobs.plan.steps
    expect(JSON.parse(plan.env.ALL)).to.deep.equal(Object.keys(parts))
  })
})
