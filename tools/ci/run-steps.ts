/**
 * Runs the steps of CI side by side, as far as their loads allow. Every step runs, even if another has failed.
 */
import { spawn } from 'node:child_process'
import { appendFileSync, mkdirSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import type { Times } from '../tests/time-table.js'
import type { Load, Part } from './part-table.js'

export interface Outcome extends Times {
  readonly command: string
  readonly passed: boolean
  /** All that the step printed. */
  readonly output: string
  /** The file that keeps the output of a step that failed. */
  readonly logFile: string
}

/** The suites of all parts share the processes of one step, which starts the longest files first. */
function suiteCommands(parts: readonly Part[]): string[] {
  const suites = parts.flatMap(({ suites = [] }) => suites)
  return suites.length === 0 ? [] : [`npm test -- ${suites.join(' ')} --fgrep "(long)" --invert`]
}

export function commandsOf(parts: readonly Part[]): string[] {
  return [...suiteCommands(parts), ...parts.flatMap(({ steps }) => Object.values(steps).flat())]
}

/**
 * The first and the timed steps have the machine to themselves. Between them, the suites run beside two lanes: one of
 * waiting steps and one of busy ones, which both go on with the computing steps. Busy steps never overlap each other,
 * because some of them write the same declaration files.
 */
export async function runSteps(root: string, parts: readonly Part[]): Promise<Outcome[]> {
  const outcomes: Outcome[] = []
  const logFolder = join(root, 'build/ci-logs')
  rmSync(logFolder, { recursive: true, force: true })
  mkdirSync(logFolder, { recursive: true })
  let started = 0
  const queueOf = (load: Load): string[] => [...new Set(parts.flatMap(({ steps }) => steps[load] ?? []))]
  const lane = async (...queues: string[][]): Promise<void> => {
    for (const queue of queues) {
      for (let command = queue.shift(); command !== undefined; command = queue.shift()) {
        outcomes.push(await runStep(root, command, join(logFolder, `${++started}.log`)))
      }
    }
  }
  const computing = queueOf('computing')
  await lane(queueOf('first'))
  await Promise.all([lane(suiteCommands(parts)), lane(queueOf('waiting'), computing), lane(queueOf('busy'), computing)])
  await lane(queueOf('timed'))
  return outcomes
}

async function runStep(root: string, command: string, logFile: string): Promise<Outcome> {
  const startMs = performance.now()
  console.log(`==> ${command}`)
  appendFileSync(logFile, `==> ${command}\n`)
  const timesFile = `${logFile}.times`
  const script = `(${command.replace(/^npm /, 'npm -s ')}); code=$?; times >"$0"; exit $code`
  const child = spawn('sh', ['-c', script, timesFile], {
    cwd: root,
    // Everything is built already, and another build would replace the files of the steps beside this one.
    env: { ...process.env, CI_PREPARED_CLONE: root },
    stdio: ['ignore', 'pipe', 'pipe'],
  })
  for (const stream of [child.stdout, child.stderr]) {
    stream.on('data', (bytes: Buffer) => {
      process.stdout.write(bytes)
      appendFileSync(logFile, bytes)
    })
  }
  const passed = await new Promise<boolean>((resolve) => {
    child.on('close', (code) => resolve(code === 0))
    // A process that the step left behind may hold the pipes open for ever.
    child.on('exit', (code) => setTimeout(resolve, 2000, code === 0).unref())
  })
  child.stdout.destroy()
  child.stderr.destroy()
  const seconds = (performance.now() - startMs) / 1000
  console.log(`==> ${command}: ${passed ? 'passed' : 'FAILED'} in ${seconds.toFixed(1)} s`)
  const output = readFileSync(logFile, 'utf8')
  if (passed) rmSync(logFile)
  return { command, passed, output, logFile, seconds, cpuSeconds: takeCpuSeconds(timesFile) }
}

/** Adds up what the shell's `times` has written, such as `1m2.5s 0m0.3s`. A killed shell has written nothing. */
function takeCpuSeconds(timesFile: string): number {
  const times = [...readFileSync(timesFile, { encoding: 'utf8', flag: 'a+' }).matchAll(/(\d+)m([\d.,]+)s/g)]
  rmSync(timesFile)
  return times.reduce(
    (sum, [, minutes, seconds = '']) => sum + 60 * Number(minutes) + Number(seconds.replace(',', '.')),
    0,
  )
}
