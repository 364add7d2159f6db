/**
 * `npm run test:streams`: the conformance suite of Durable Streams, on both front ends and on three brokers.
 * Runs on: a process of its own. Touches: broker and vitest processes, a temporary folder.
 */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { installedProject } from '../../bench/support/installed-project.js'
import { checkOptions, chosenOption, endWith } from '../support/options.js'
import { type Brokers, oneBroker, threeBrokers } from './brokers.js'

const targets = ['uws', 'ws', 'cluster'] as const
type Target = (typeof targets)[number]
/** Six more are about webhooks, which the suite leaves out by default. */
const caseCount = 332
/** Three cases last as long as a long poll. */
const config = { maxFetchWaitMs: 2000 }
/** These cases allow the broker and themselves a second or less. */
const timedCases = /TTL|Expir|large payload appropriately|offset=now.*long-poll|long-poll.*offset=now/i

interface Case {
  readonly fullName: string
  readonly status: string
  readonly failureMessages: readonly string[]
}

checkOptions(`npm run test:streams -- [options]
  --only TARGET   one of ${targets.join(', ')}`)
const suite = installedProject('test/streams/suite')
const folder = mkdtempSync(join(tmpdir(), 'streambus-streams-'))
const started = new Map<Target, Brokers>()

async function runCases(target: Target, pattern: string): Promise<Case[]> {
  const report = join(folder, `${target}.json`)
  rmSync(report, { force: true })
  const options = ['--pool=threads', '--no-cache', '--testTimeout=60000', '--maxConcurrency=20', '--reporter=json']
  const args = ['node_modules/vitest/vitest.mjs', 'run', ...options, `--outputFile=${report}`, '-t', pattern]
  const env = { ...process.env, STREAM_SERVERS: started.get(target)!.servers.join(',') }
  await once(spawn(process.execPath, args, { cwd: suite, env, stdio: ['ignore', 'ignore', 'inherit'] }), 'exit')
  if (!existsSync(report)) throw new Error(`vitest wrote no report for ${target}`)
  const { testResults }: { testResults: { assertionResults: Case[] }[] } = JSON.parse(readFileSync(report, 'utf8'))
  return testResults.flatMap(({ assertionResults }) => assertionResults)
}

async function startAndRun(target: Target): Promise<Case[]> {
  const own = join(folder, target)
  const starting = target === 'cluster' ? threeBrokers(own, config) : oneBroker(own, { ...config, frontEnd: target })
  started.set(target, await starting)
  return runCases(target, '.')
}

/** A timed case that failed beside the other runs gets one more attempt, alone. */
async function finalResultOf(target: Target, first: Case): Promise<Case> {
  if (first.status !== 'failed' || !timedCases.test(first.fullName)) return first
  console.log(`${target}: running a timed case again, alone: ${first.fullName}`)
  console.log(`  ${first.failureMessages[0]}`)
  const cases = await runCases(target, `${first.fullName.replace(/[^\w ]/g, '\\$&')}$`)
  return cases.find(({ fullName }) => fullName === first.fullName) ?? first
}

async function judge(target: Target, cases: readonly Case[]): Promise<void> {
  const isClose = cases.filter(({ status }) => status === 'failed').length <= 10
  let passed = 0
  for (const first of cases) {
    const { status, fullName, failureMessages } = isClose ? await finalResultOf(target, first) : first
    if (status === 'passed') passed++
    if (status === 'failed') console.log(`${target}: ${fullName}\n  ${failureMessages[0]?.split('\n', 2).join('\n')}`)
  }
  console.log(`${target}: ${passed} of ${caseCount} cases passed`)
  if (passed !== caseCount) process.exitCode = 1
}

await endWith(async () => {
  const chosen = chosenOption('--only', targets)
  try {
    const runs = chosen.map(startAndRun)
    await Promise.allSettled(runs)
    for (const [index, target] of chosen.entries()) await judge(target, await runs[index]!)
  } finally {
    await Promise.all([...started.values()].map((brokers) => brokers.close()))
    rmSync(folder, { recursive: true, force: true })
  }
})
