/**
 * Workers as processes of their own, for tests that signal, freeze or block them.
 * Runs on: the test process. Touches: the processes that it starts, files in the fixture's folder.
 */
import { type ChildProcess, spawn, type SpawnOptions } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import type { QueueFixture } from './queue-fixture.js'
import { until } from './until.js'

export interface Program {
  readonly child: ChildProcess
  /** What it has printed so far, on both streams. */
  text: string
  /** Its exit code or signal. */
  readonly ended: Promise<number | string>
  prints(words: string): Promise<unknown>
}

export class WorkerPrograms {
  private readonly fixture: QueueFixture
  private readonly running = new Set<ChildProcess>()
  private count = 0

  constructor(fixture: QueueFixture) {
    this.fixture = fixture
  }

  /** The code has `client`, `sleep`, `block`, `require`, and `go`, which resolves at SIGUSR2. Returns its file. */
  write(code: string): string {
    const file = join(this.fixture.folder, `program-${this.count++}.mjs`)
    const start = `
      import { createRequire } from 'node:module'
      import { setTimeout as sleep } from 'node:timers/promises'
      import { connect } from ${JSON.stringify(pathToFileURL('dist/client/index.js'))}
      const require = createRequire(${JSON.stringify(resolve('package.json'))})
      const block = (timeMs) => void Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, timeMs)
      const go = new Promise((resolve) => process.on('SIGUSR2', resolve))
      const client = await connect(${JSON.stringify(this.fixture.server)})
      `
    writeFileSync(file, start + code)
    return file
  }

  node(code: string): Program {
    return this.start(process.execPath, [this.write(code)])
  }

  cli(...words: string[]): Program {
    return this.start(process.execPath, ['bin/streambus.js', '--server', this.fixture.server, ...words])
  }

  /** It gets a process group of its own, as in a terminal. */
  start(command: string, words: string[], options: SpawnOptions = {}): Program {
    const child = spawn(command, words, { detached: true, ...options })
    this.running.add(child)
    const program: Program = {
      child,
      text: '',
      ended: new Promise((done) =>
        child.on('exit', (code, signal) => (this.running.delete(child), done(code ?? signal!))),
      ),
      prints: (words) =>
        until(`the program prints "${words}"`, () => program.text.includes(words)).catch((cause) => {
          throw new Error(`the program has printed: ${program.text}`, { cause })
        }),
    }
    for (const stream of [child.stdout, child.stderr]) stream!.on('data', (bytes) => (program.text += bytes))
    return program
  }

  killAll(): void {
    for (const { pid } of this.running) process.kill(-pid!, 'SIGKILL')
    this.running.clear()
  }
}
