/**
 * A client program in a process of its own, and what it has printed.
 * Runs on: the test process. Touches: child processes, all of which end with it.
 */
import { type ChildProcessWithoutNullStreams, spawn, spawnSync } from 'node:child_process'
import { until } from '../support/cluster-fixture.js'

export type Command = readonly [program: string, ...args: string[]]

export interface ProgramOptions {
  readonly cwd?: string
  readonly env?: Readonly<Record<string, string>>
}

/** Longer than a session of 45 s, which a group may have to sit out after a failover. */
export const patienceMs = 120_000

const running = new Set<Program>()
process.on('exit', () => void killPrograms())

export class Program {
  stdout = ''
  stderr = ''
  /** The exit code; null after a signal. */
  readonly ended: Promise<number | null>
  readonly child: ChildProcessWithoutNullStreams

  constructor([program, ...args]: Command, { cwd, env }: ProgramOptions = {}) {
    this.child = spawn(program, args, { cwd, env: { ...process.env, ...env } })
    this.child.stdout.setEncoding('utf8').on('data', (text: string) => (this.stdout += text))
    this.child.stderr.setEncoding('utf8').on('data', (text: string) => (this.stderr += text))
    this.child.on('error', (error) => (this.stderr += error.message))
    // `ended` reports a program that ends before it has read its input.
    this.child.stdin.on('error', () => undefined)
    running.add(this)
    this.ended = new Promise<number | null>((resolve) => this.child.on('close', resolve)).finally(() =>
      running.delete(this),
    )
  }

  get isRunning(): boolean {
    return running.has(this)
  }

  /** For the message of a failed test. */
  get report(): string {
    return `${this.child.spawnargs.join(' ')}\n${this.stdout.slice(-1500)}\n${this.stderr.slice(-3000)}`
  }

  /** Fails with the program's last output if it ends first, or takes too long. */
  async until(what: string, condition: () => unknown): Promise<void> {
    const isMet = async (): Promise<unknown> => {
      if (await condition()) return true
      if (!this.isRunning) throw new Error(`the program ended before this: ${what}`)
      return false
    }
    await until(what, isMet, patienceMs).catch((error: Error) => {
      throw new Error(`${error.message}\n${this.report}`)
    })
  }

  stop(signal: NodeJS.Signals = 'SIGTERM'): Promise<number | null> {
    this.child.kill(signal)
    return this.ended
  }
}

export async function killPrograms(): Promise<void> {
  await Promise.all(Array.from(running, (program) => program.stop('SIGKILL')))
}

/** Runs a program to its end and returns what it printed. Throws if it fails. */
export async function run(command: Command, options: ProgramOptions & { input?: string } = {}): Promise<string> {
  const program = new Program(command, options)
  program.child.stdin.end(options.input)
  const code = await program.ended
  if (code !== 0) throw new Error(`exit code ${code}: ${program.report}`)
  return program.stdout
}

/** Call it in a test or hook: skips it, and says why. */
export function skipWithout(test: Mocha.Context, ...programs: string[]): void {
  const missing = programs.find((program) => !isInstalled(program))
  if (missing === undefined) return
  console.log(`    left out: ${missing} is not installed`)
  test.skip()
}

export function isInstalled(program: string): boolean {
  return spawnSync('sh', ['-c', `command -v ${program}`]).status === 0
}
