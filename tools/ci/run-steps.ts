/**
 * Runs the steps of CI side by side, as far as their loads allow. Every step runs, even if another has failed.
 */
import { spawn } from 'node:child_process'
import { cpus } from 'node:os'
import type { Load, Part } from './part-table.js'

export interface Outcome {
  readonly command: string
  readonly passed: boolean
  /** The end of what the step printed. */
  readonly output: string
}

/**
 * Waiting steps have time bounds, so they get a processor before busy ones do. Computing steps get what is left.
 */
const niceness: Readonly<Record<Load, number>> = { first: 0, waiting: 0, busy: 5, computing: 19, timed: 0 }
const keptOutputLength = 32_768

/**
 * Two lanes of computing steps fill the pauses of all others, until the timed steps get the machine to themselves.
 * Busy steps never overlap each other, because some of them write the same declaration files.
 */
export async function runSteps(root: string, parts: readonly Part[]): Promise<Outcome[]> {
  const outcomes: Outcome[] = []
  const run = async (load: Load, laneCount = 1): Promise<void> => {
    const queue = parts.flatMap(({ steps }) => steps[load] ?? [])
    const lane = async (): Promise<void> => {
      for (let command = queue.shift(); command !== undefined; command = queue.shift()) {
        outcomes.push(await runStep(root, command, load))
      }
    }
    await Promise.all(Array.from({ length: laneCount }, lane))
  }
  const computing = run('computing', 2)
  await run('first')
  await Promise.all([run('waiting'), run('busy'), computing])
  await run('timed')
  return outcomes
}

async function runStep(root: string, command: string, load: Load): Promise<Outcome> {
  const startMs = performance.now()
  const idleBeforeMs = idleMs()
  console.log(`==> ${command}`)
  const child = spawn('nice', ['-n', String(niceness[load]), 'sh', '-c', command.replace(/^npm /, 'npm -s ')], {
    cwd: root,
    // Everything is built already, and another build would replace the files of the steps beside this one.
    env: { ...process.env, CI_PREPARED_CLONE: root },
    stdio: ['ignore', 'pipe', 'pipe'],
  })
  let output = ''
  for (const stream of [child.stdout, child.stderr]) {
    stream.setEncoding('utf8').on('data', (text: string) => {
      process.stdout.write(text)
      output = (output + text).slice(-keptOutputLength)
    })
  }
  const passed = await new Promise<boolean>((resolve) => {
    child.on('close', (code) => resolve(code === 0))
    // A process that the step left behind may hold the pipes open for ever.
    child.on('exit', (code) => setTimeout(resolve, 2000, code === 0).unref())
  })
  child.stdout.destroy()
  child.stderr.destroy()
  const tookMs = performance.now() - startMs
  const idle = `the machine was ${Math.round((100 * (idleMs() - idleBeforeMs)) / tookMs)} % idle`
  console.log(`==> ${command}: ${passed ? 'passed' : 'FAILED'} in ${(tookMs / 1000).toFixed(1)} s; ${idle}`)
  return { command, passed, output }
}

/** Returns how long the average processor has been idle since the machine started. */
function idleMs(): number {
  const all = cpus()
  return all.reduce((sum, { times }) => sum + times.idle, 0) / all.length
}
