/**
 * One SDK's tasks and its driver, as README.md describes them.
 * Runs on: the test process. Touches: child processes, the SDK's build folders.
 */
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { type Command, Program, run } from '../kafka/program.js'
import { root } from '../tidy/source-tree.js'

export const languages = ['go', 'java', 'python', 'rust'] as const

/** A first build downloads and compiles all dependencies. */
export const buildTimeoutMs = 1_200_000

export type Env = Readonly<Record<string, string>>
type Mistake = Readonly<Record<'name' | 'file' | 'find' | 'replace', string>>

export class Sdk {
  private readonly folder: string

  constructor(language: string, checkout = root) {
    this.folder = join(checkout, 'sdk', language)
  }

  task(name: string, env: Env = {}): Promise<string> {
    return run(this.command(name), { env })
  }

  /**
   * Starts the driver with these space-separated arguments. Start at most two of one SDK at a time: a JVM loads its
   * classes within the SDK's time limit for connecting.
   */
  drive(words: string, env: Env = {}): Driver {
    return new Driver(this.command(`driver ${words}`), { env })
  }

  /** Appends the driver's output to a file. Unlike pipes, a shared file keeps the order among several drivers. */
  driveInto(file: string, words: string): Driver {
    return new Driver(['sh', '-c', 'exec "$@" >>"$0"', file, ...this.command(`driver ${words}`)])
  }

  /** Copies the SDK with its build output into an empty folder, plants a mistake there, and builds the driver. */
  async withMistake(name: string, checkout: string): Promise<Sdk> {
    const mistakes: Mistake[] = JSON.parse(readFileSync(join(this.folder, 'mistakes.json'), 'utf8'))
    const mistake = mistakes.find((one) => one.name === name)
    if (mistake === undefined) throw new Error(`mistakes.json lacks ${name}`)
    mkdirSync(join(checkout, 'sdk'))
    await run(['cp', '-a', this.folder, join(root, 'sdk/proto'), join(checkout, 'sdk')])
    for (const shared of ['node_modules', 'LICENSE', 'NOTICE']) symlinkSync(join(root, shared), join(checkout, shared))
    const copy = new Sdk(basename(this.folder), checkout)
    const file = join(copy.folder, mistake.file)
    const parts = readFileSync(file, 'utf8').split(mistake.find)
    if (parts.length !== 2) throw new Error(`${mistake.file} must contain this exactly once: ${mistake.find}`)
    writeFileSync(file, parts.join(mistake.replace))
    await copy.task('build')
    return copy
  }

  private command(words: string): Command {
    return [join(this.folder, 'tasks.sh'), ...words.split(' ')]
  }
}

export class Driver extends Program {
  /** The values that `send` has passed on, by line. */
  readonly sent: string[] = []

  /** Returns the other words of each whole line that begins with `kind`. */
  lines(kind: string): string[][] {
    const whole = this.stdout.split('\n').slice(0, -1)
    return whole.filter((line) => line.startsWith(`${kind} `)).map((line) => line.split(' ').slice(1))
  }

  /** Returns the values of the lines `record`, `begin` or `end`. */
  values(kind: string): string[] {
    return this.lines(kind).map((words) => words.at(-1)!)
  }

  send(values: readonly string[]): void {
    this.child.stdin.write(values.map((value) => `key-${this.sent.push(value) % 97} ${value}\n`).join(''))
  }

  untilAnswered(count = this.sent.length): Promise<void> {
    return this.until(`${count} answers`, () => this.lines('stored').length + this.lines('failed').length >= count)
  }

  untilValues(kind: string, count: number): Promise<void> {
    return this.until(`${count} different values in "${kind}" lines`, () => new Set(this.values(kind)).size >= count)
  }

  /** Ends the input, and throws unless the driver stops cleanly. */
  async finish(): Promise<void> {
    this.child.stdin.end()
    const code = await this.ended
    if (code !== 0) throw new Error(`exit code ${code}: ${this.report}`)
  }
}
