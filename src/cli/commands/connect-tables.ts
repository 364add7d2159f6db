/**
 * `connect verify | recopy | accept`: compares a connector's topics with their tables, and closes its gaps.
 * Runs on: main. Touches: the store, stdout, stderr; verify also the connector's database.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { countText } from '#core/base/text/quantities.js'
import { visibleInLine } from '#core/base/text/safe-text.js'
import { ProgressLine, progressText, showsProgress } from '#src/terminal/progress-line.js'
import { problemsOf } from '#src/tools/connect/check-config.js'
import { failure, gapText, reasonOf, type Repair, repairCommand, type Task } from '#src/tools/connect/connector.js'
import type { Manager } from '#src/tools/connect/manager.js'
import { chosenTables, repair } from '#src/tools/connect/postgres/repairs.js'
import { type Verdict, type VerifyListener, verifyTable } from '#src/tools/connect/postgres/verify.js'
import type { Invocation } from '../environment.js'
import { ExitCode } from '../exit-code.js'
import { countOf, notice, printJson, printLine, printOutcome } from '../output.js'
import { type ConnectCommandOptions, withManager } from './connect.js'

export interface Target {
  readonly name: string
  readonly tables: readonly string[]
}

interface Shown {
  readonly kind: string
  /** The row itself, if it has no key. */
  readonly key: string
  readonly columns: readonly string[]
}

const steps = { table: 'reading the table', topic: 'reading the topic', comparison: 'comparing' }
const quietMs = 10_000

/** Shows `textOf` in a terminal's last line, and elsewhere now and then. */
async function withProgress<Result>(
  invocation: Invocation,
  textOf: (seconds: number) => string,
  work: () => Promise<Result>,
): Promise<Result> {
  const startMs = performance.now()
  const line = new ProgressLine((seconds) => visibleInLine(textOf(seconds)))
  const timer = showsProgress()
    ? undefined
    : setInterval(() => notice(invocation, visibleInLine(textOf((performance.now() - startMs) / 1000))), quietMs)
  return work().finally(() => {
    clearInterval(timer)
    line.end()
  })
}

export function runRepair(
  invocation: Invocation,
  action: Repair['action'],
  { name, tables }: Target,
  options: ConnectCommandOptions & { readonly newSlot?: boolean },
): Promise<number> {
  return withManager(invocation, options, async (manager) => {
    let doing = 'asking the connector'
    const wish = { action, tables, hasNewSlot: options.newSlot }
    const { gaps, rowCount } = await withProgress(
      invocation,
      () => doing,
      () => repair(manager, name, wish, (text) => (doing = text)),
    )
    const texts = gaps.map((gap) => gapText({ store: manager.context.store, name }, gap))
    const what = tables.length === 0 ? `the tables of ${name}` : tables.join(', ')
    const done =
      action === 'recopy' ? `sent ${countOf(rowCount, 'row')} that differed in ${what}` : `accepted the gaps of ${what}`
    const left = texts.length === 0 ? 'no gap is left there' : `${countOf(texts.length, 'gap')} left there:`
    printOutcome(invocation, [`${done}; ${left}`, ...texts].map(visibleInLine).join('\n  '), {
      rows: rowCount,
      gaps: texts,
    })
    return texts.length === 0 ? ExitCode.done : ExitCode.failed
  })
}

export function runVerify(
  invocation: Invocation,
  { name, tables }: Target,
  options: ConnectCommandOptions & { readonly show: number },
): Promise<number> {
  return withManager(invocation, options, async (manager) => {
    const chosen = (await chosenTables(manager, name, tables)).filter(({ isOutbox }) => !isOutbox)
    if (chosen.length === 0)
      throw failure(`connector ${name} has no such table to compare`, 'An outbox has events, not rows.')
    await requireAccess(manager, name)
    const results: (Verdict & { keys: Shown[] })[] = []
    const verify = async (task: Task): Promise<void> => {
      for (const { sqlName } of chosen) {
        const result = await verifyOne(invocation, task, sqlName, options.show)
        results.push(result)
        if (!invocation.isJson) printVerdict(task, result)
      }
    }
    await manager
      .withTask(name, (_, task) => verify(task), new AbortController().signal)
      .catch((error: unknown) => {
        if (StreamBusError.is(error) || error instanceof TypeError) throw error
        throw failure(
          `verify can't read the database of ${name}: ${reasonOf(error).replace(/\.$/, '')}`,
          'Try again when it can.',
        )
      })
    const differing = results.filter((result) => differenceCountOf(result) > 0).length
    if (invocation.isJson) printJson({ isEqual: differing === 0, tables: results })
    else
      printLine(
        differing === 0
          ? `no difference in ${countOf(results.length, 'table')}`
          : `${differing} of ${countOf(results.length, 'table')} with differences`,
      )
    return differing === 0 ? ExitCode.done : ExitCode.failed
  })
}

/** Anyone who may write the stored configuration could otherwise send this process's variables to any host. */
async function requireAccess(manager: Manager, name: string): Promise<void> {
  const [problem] = problemsOf((await manager.get(name)).config, manager.context.allowed)
  if (problem === undefined) return
  throw failure(
    `verify reads the database of ${name}, whose ${problem.join(' ').replace('a worker with ', '')}`,
    "Run it with its worker's --config, or --allow-host and --allow-env, and with the same variables.",
  )
}

async function verifyOne(
  invocation: Invocation,
  task: Task,
  table: string,
  show: number,
): Promise<Verdict & { keys: Shown[] }> {
  const keys: Shown[] = []
  let stepOf: Parameters<VerifyListener['onStep']>[0] = () => 'starting'
  let [lastStep, stepSeconds] = ['', 0]
  const textOf = (seconds: number): string => {
    const step = stepOf()
    if (typeof step === 'string') return `${table}: ${step}`
    if (step.step !== lastStep) [lastStep, stepSeconds] = [step.step, seconds - 0.2]
    const count = { done: step.done, total: step.total, unit: step.step === 'topic' ? 'offsets' : 'rows' }
    return `${table}: ${steps[step.step]}, ${progressText(count, seconds - stepSeconds)}`
  }
  const listener: VerifyListener = {
    onStep: (step) => (stepOf = step),
    onDifference(kind, { key, inTable, inTopic, columns }) {
      if (keys.length < show) keys.push({ kind, key: (key ?? inTable ?? inTopic!).slice(0, 1000), columns })
    },
  }
  return { ...(await withProgress(invocation, textOf, () => verifyTable(task, table, listener))), keys }
}

function differenceCountOf({ missing, extra, changed, oversized }: Verdict): number {
  return missing + extra + changed + oversized
}

function printVerdict(task: Task, verdict: Verdict & { keys: Shown[] }): void {
  const { table, topic, rows, missing, extra, changed, oversized, foreign, keys } = verdict
  const counts = {
    'missing from the topic': missing,
    'only in the topic': extra,
    changed,
    'too large for a record': oversized,
  }
  const found = Object.entries(counts).flatMap(([what, count]) => (count === 0 ? [] : `${countText(count)} ${what}`))
  const lines = keys.map(({ kind, key, columns }) => `${kind.padEnd(7)}  ${key}  ${columns.join(', ')}`.trimEnd())
  if (keys.length < missing + extra + changed)
    lines.push(`and ${countText(missing + extra + changed - keys.length)} more; --show N names N of them`)
  if (foreign > 0) lines.push(`${countOf(foreign, 'record')} of other writers left out`)
  if (missing > 0 && verdict.isTrimmed)
    lines.push(`${topic} has deleted its oldest records; with cleanup.policy=compact, it keeps every row`)
  if (missing + extra + changed > 0) lines.push(`To send what differs, run: ${repairCommand(task, 'recopy', table)}`)
  printLine(
    [`${table}: ${countOf(rows, 'row')}, ${found.join(', ') || 'equal'}`, ...lines].map(visibleInLine).join('\n  '),
  )
}
