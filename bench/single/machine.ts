/**
 * The machine as a subject: its limits, each measured in a process of its own.
 * Runs on: main. Touches: processes.
 */
import { join } from 'node:path'
import { releaseVersion } from '#core/version.js'
import type { RunResult } from '#src/tools/bench/run-result.js'
import type { LimitAnswer } from '../limits/main.js'
import { runTool } from '../support/processes.js'
import { cannotMeasure, type Request, runResultOf, type Subject } from './subject.js'

export const machineName = 'This machine'
const besidesSeconds = 30

export class MachineSubject implements Subject {
  readonly isUp = true
  private readonly options: { readonly root: string; readonly folder: string }

  constructor(options: { readonly root: string; readonly folder: string }) {
    this.options = options
  }

  start(): Promise<void> {
    return Promise.resolve()
  }

  async measure(request: Request): Promise<RunResult> {
    const { row, seconds } = request
    if (row.load.kind !== 'limit') return cannotMeasure(row.load)
    const program = join(this.options.root, 'build/bench/limits/main.js')
    const args = [program, JSON.stringify(row.load.limit), this.options.folder, String(seconds)]
    const startedAt = new Date().toISOString()
    const out = await runTool(process.execPath, args, { timeoutMs: (seconds * 3 + besidesSeconds) * 1000 })
    const answer = JSON.parse(out) as LimitAnswer
    return runResultOf({ request, subject: 'this machine', release: releaseVersion, startedAt, seconds, ...answer })
  }

  beginRound(): void {}

  stop(): Promise<void> {
    return Promise.resolve()
  }
}
