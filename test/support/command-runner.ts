/**
 * Runs commands of the command line in processes that are used again, because starting Node.js and loading the product
 * costs several times as much as most commands.
 * Runs on: the test process. Touches: child processes, which end when idle, or with the tests.
 */
import { type ChildProcess, spawn } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { fileURLToPath } from 'node:url'

export interface Command {
  readonly args: readonly string[]
  readonly env: NodeJS.ProcessEnv
  readonly cwd: string
  readonly stdin: string
  /** The runner prints this and the exit code on both streams after the command's output. */
  readonly endMark: string
}

export interface CommandResult {
  readonly exitCode: number | null
  readonly stdout: string
  readonly stderr: string
}

const mainFile = fileURLToPath(new URL('./command-runner-main.js', import.meta.url))
const idleMs = 10_000
const idleTimers = new Map<ChildProcess, NodeJS.Timeout>()

globalThis.after?.(() => idleTimers.keys().forEach(endIdle))

export function runCommand(command: Omit<Command, 'endMark'>): Promise<CommandResult> {
  const runner = takeRunner()
  const endMark = randomUUID()
  const ending = new RegExp(`${endMark}(\\d+)\\n$`)
  const output = { stdout: '', stderr: '' }
  return new Promise((resolve, reject) => {
    const finish = (exitCode: number | null): void => {
      for (const name of ['stdout', 'stderr'] as const) runner[name]!.removeAllListeners('data')
      runner.off('close', finish).off('error', reject)
      resolve({ exitCode, stdout: output.stdout.replace(ending, ''), stderr: output.stderr.replace(ending, '') })
    }
    for (const name of ['stdout', 'stderr'] as const) {
      runner[name]!.on('data', (text: string) => {
        output[name] += text
        const end = ending.exec(output.stderr)
        if (end === null || !ending.test(output.stdout)) return
        finish(Number(end[1]))
        idleTimers.set(runner, setTimeout(endIdle, idleMs, runner))
      })
    }
    // A command that crashes or calls process.exit() ends its runner.
    runner.on('close', finish).on('error', reject)
    runner.send({ ...command, endMark })
  })
}

function takeRunner(): ChildProcess {
  for (const [runner, timer] of idleTimers) {
    clearTimeout(timer)
    idleTimers.delete(runner)
    if (runner.connected) return runner
  }
  const runner = spawn(process.execPath, [mainFile], { stdio: ['ignore', 'pipe', 'pipe', 'ipc'] })
  for (const stream of [runner.stdout!, runner.stderr!]) stream.setEncoding('utf8')
  return runner
}

function endIdle(runner: ChildProcess): void {
  clearTimeout(idleTimers.get(runner))
  idleTimers.delete(runner)
  runner.kill()
}
