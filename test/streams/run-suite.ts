/**
 * `npm run test:streams`: the conformance suite of Durable Streams, on each installed front end and on three brokers.
 * Runs on: a process of its own. Touches: broker and vitest processes, a temporary folder.
 */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { LocalCluster } from '#src/tools/local-cluster/local-cluster.js'
import { installedProject } from '../../bench/support/installed-project.js'
import { createBrokers, endOf, kill } from '../support/broker-processes.js'
import { frontEnds } from '../support/gateway-fixture.js'
import { checkOptions, chosenOption, endWith } from '../support/options.js'
import { electionConfig } from '../support/test-clusters.js'
import { brokerConfig } from './workload.js'

const targets = [...frontEnds, 'cluster'] as const
type Target = (typeof targets)[number]
/** Three cases last as long as a long poll. */
const config = { ...brokerConfig, maxFetchWaitMs: 2000, ...electionConfig({}) }
/** These cases allow the broker and themselves a second or less, so they run apart from the others. */
const timedCases = 'TTL|Expir|expir|large payload appropriately|offset=now.*long-poll|long-poll.*offset=now'
/**
 * Six more are about webhooks, which the suite leaves out by default. Timed cases run one by one: some have half a
 * second to renew a TTL, and would spend it waiting for the others' requests.
 */
const kinds = {
  untimed: { pattern: `^(?!.*(${timedCases}))`, count: 288, atOnce: 20 },
  timed: { pattern: timedCases, count: 44, atOnce: 1 },
}
type Kind = keyof typeof kinds

interface Case {
  readonly fullName: string
  readonly status: string
  readonly failureMessages: readonly string[]
}

checkOptions(`npm run test:streams -- [options]
  --only TARGET   one of ${targets.join(', ')}
  --cases KIND    only the timed ones, which need a quiet machine, or the untimed ones`)
const suite = installedProject('test/streams/suite')
const folder = mkdtempSync(join(tmpdir(), 'streambus-streams-'))
const started = new Map<Target, LocalCluster>()

async function runCases(target: Target, kind: Kind): Promise<Case[]> {
  const { pattern, atOnce } = kinds[kind]
  const report = join(folder, `${target}.json`)
  rmSync(report, { force: true })
  const options = [
    '--pool=threads',
    '--no-cache',
    '--testTimeout=60000',
    `--maxConcurrency=${atOnce}`,
    '--reporter=json',
  ]
  const args = ['node_modules/vitest/vitest.mjs', 'run', ...options, `--outputFile=${report}`, '-t', pattern]
  const env = { ...process.env, STREAM_SERVERS: started.get(target)!.servers.join(',') }
  await once(spawn(process.execPath, args, { cwd: suite, env, stdio: ['ignore', 'ignore', 'inherit'] }), 'exit')
  if (!existsSync(report)) throw new Error(`vitest wrote no report for ${target}`)
  const { testResults }: { testResults: { assertionResults: Case[] }[] } = JSON.parse(readFileSync(report, 'utf8'))
  return testResults.flatMap(({ assertionResults }) => assertionResults)
}

async function start(target: Target): Promise<void> {
  const shape = target === 'cluster' ? { config } : { size: 1, config: { ...config, frontEnd: target } }
  started.set(target, await createBrokers({ folder: join(folder, target), ...shape }))
  await started.get(target)!.startAll()
}

async function judge(target: Target, kind: Kind): Promise<void> {
  const { count } = kinds[kind]
  let passed = 0
  for (const { status, fullName, failureMessages } of await runCases(target, kind)) {
    if (status === 'passed') passed++
    if (status === 'failed') console.log(`${target}: ${fullName}\n  ${failureMessages[0]?.split('\n', 2).join('\n')}`)
  }
  console.log(`${target}: ${passed} of ${count} ${kind} cases passed`)
  if (passed !== count) process.exitCode = 1
}

/** Lets all of them end before it throws, so that no broker is closed while it is in use. */
async function onEach(work: (target: Target) => Promise<void>): Promise<void> {
  const runs = chosenOption('--only', targets).map(work)
  await Promise.allSettled(runs)
  await Promise.all(runs)
}

await endWith(async () => {
  try {
    await onEach(start)
    for (const kind of chosenOption('--cases', ['untimed', 'timed'] as const)) {
      await onEach((target) => judge(target, kind))
    }
  } finally {
    const brokers = [...started.values()].flatMap((cluster) => cluster.brokers)
    for (const broker of brokers.filter(({ pid }) => pid === undefined)) {
      console.error(endOf(broker))
      process.exitCode = 1
    }
    await kill(...brokers)
    rmSync(folder, { recursive: true, force: true })
  }
})
