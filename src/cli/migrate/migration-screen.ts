/**
 * Shows a running migration. On a terminal, events scroll by and the verdict on switching stays at the bottom.
 * Elsewhere the verdict is printed when it changes, and every ten seconds while its figures change.
 * Runs on: main. Touches: stderr.
 */
import { jsonText, visibleInLine } from '#core/base/text/safe-text.js'
import type { Progress } from '#src/tools/migrate/progress.js'
import type { Route } from '#src/tools/migrate/route.js'
import type { Invocation } from '../environment.js'
import { notice, printStderr } from '../output.js'
import { coloursFor } from '#src/terminal/colours.js'
import { widthOf } from '#src/terminal/text-width.js'
import { behindOf, problemText, type Rates, verdictLines } from './migration-lines.js'

const repeatMs = 10_000
const rateWindowMs = 10_000
/** A leader change ends within this time, and is not worth reporting. */
const passingMs = 2000
const maxProblems = 10_000

export class MigrationScreen {
  private readonly invocation: Invocation
  private readonly route: Route
  private readonly finishCommand: string | undefined
  private readonly isLive: boolean
  private readonly samples: { readonly atMs: number; readonly bytes: number; readonly behind: number }[] = []
  /** When each problem's message first appeared, or Infinity once it has been printed. */
  private problems = new Map<string, number>()
  private copiedBytes = 0
  private moved = new Set<string>()
  private footer: readonly string[] = []
  private printed = { phase: '', text: '', atMs: 0 }

  /** `finishCommand` is undefined in `migrate finish` itself. */
  constructor(invocation: Invocation, route: Route, finishCommand?: string) {
    this.invocation = invocation
    this.route = route
    this.finishCommand = finishCommand
    this.isLive = process.stderr.isTTY === true && process.env['TERM'] !== 'dumb' && !invocation.isJson
  }

  readonly report = (event: string): void => {
    const { footer, invocation } = this
    this.draw([])
    notice(invocation, invocation.isJson ? event : `${clockText()} ${visibleInLine(event)}`)
    this.draw(footer)
  }

  show(progress: Progress): void {
    const nowMs = performance.now()
    this.copiedBytes = progress.copiedBytes
    this.reportChanges(progress, nowMs)
    const lines = verdictLines(this.route, progress, this.ratesOf(progress, nowMs), this.finishCommand).map(
      visibleInLine,
    )
    const { phase } = progress
    const text = lines.join('\n')
    const { printed } = this
    if (this.isLive) {
      const colours = coloursFor(process.stderr)
      const colour = {
        copying: colours.reset,
        blocked: colours.red,
        'caught-up': colours.yellow,
        ready: colours.green,
        finished: colours.green,
      }[phase]
      this.draw(['', colours.bold(colour(lines[0]!)), ...lines.slice(1)])
    } else if (phase !== printed.phase || (text !== printed.text && nowMs - printed.atMs >= repeatMs)) {
      this.printed = { phase, text, atMs: nowMs }
      const groups = progress.groups.map(({ name, state, isActiveOnSource }) => ({ name, state, isActiveOnSource }))
      printStderr(this.invocation.isJson ? jsonText({ progress: { ...progress, groups } }) : `${clockText()} ${text}`)
    }
  }

  /** Replaces a verdict that has become too old to act on. */
  showStall(): void {
    const { source, target } = this.route
    const message = `${source.name} or ${target.name} is slow to answer`
    const problems = [{ subjects: [], message, remedy: '', isPassing: true }]
    this.show({ phase: 'copying', topics: [], groups: [], problems, copiedBytes: this.copiedBytes })
  }

  /** Leaves the last verdict on the screen. */
  end(): void {
    this.footer = []
  }

  private reportChanges({ problems, groups, topics }: Progress, nowMs: number): void {
    const hadAny = [...this.problems.values()].includes(Number.POSITIVE_INFINITY)
    const now = new Map<string, number>()
    for (const problem of problems.slice(0, maxProblems)) {
      const sinceMs = this.problems.get(problem.message) ?? nowMs
      const isDue = sinceMs <= nowMs - (problem.isPassing ? passingMs : 0)
      if (isDue) this.report(problemText(problem))
      now.set(problem.message, isDue ? Number.POSITIVE_INFINITY : sinceMs)
    }
    if (hadAny && problems.length === 0) this.report('nothing holds the copy up any more')
    this.problems = now
    if (topics.length === 0) return
    const moved = groups.filter(({ state }) => state === 'moved').map(({ name }) => name)
    for (const name of moved.filter((one) => !this.moved.has(one))) {
      this.report(`group ${name} runs on ${this.route.target.name}, or is further there; those offsets are left alone`)
    }
    for (const name of moved) this.moved.add(name)
  }

  private ratesOf(progress: Progress, atMs: number): Rates | undefined {
    const { samples } = this
    if (progress.topics.length === 0 || progress.topics.some(({ isCounted }) => !isCounted)) samples.length = 0
    else samples.push({ atMs, bytes: progress.copiedBytes, behind: behindOf(progress) })
    while (samples.length > 2 && atMs - samples[1]!.atMs > rateWindowMs) samples.shift()
    const [first, last] = [samples[0], samples.at(-1)]
    if (first === undefined || last === undefined || first === last) return undefined
    const seconds = (last.atMs - first.atMs) / 1000
    return {
      bytesPerSecond: (last.bytes - first.bytes) / seconds,
      gainPerSecond: (first.behind - last.behind) / seconds,
    }
  }

  private draw(lines: readonly string[]): void {
    if (!this.isLive) return
    const columns = process.stderr.columns || 80
    const rows = this.footer.reduce((sum, line) => sum + Math.max(1, Math.ceil(widthOf(line) / columns)), 0)
    process.stderr.write(`${rows > 0 ? `\u001b[${rows}A\r\u001b[J` : ''}${lines.map((line) => `${line}\n`).join('')}`)
    this.footer = lines
  }
}

function clockText(): string {
  return new Date().toTimeString().slice(0, 8)
}
