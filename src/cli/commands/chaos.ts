/**
 * `chaos list` and `chaos run`.
 * Runs on: main. Touches: a cluster, stdout, stderr, the files of the report and the histories.
 */
import { accessSync, constants, mkdirSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { visible } from '#core/base/text/safe-text.js'
import { builtInScenarios } from '#src/tools/chaos/built-in-scenarios.js'
import { type ChaosReport, outcomeText } from '#src/tools/chaos/chaos-report.js'
import { Experiment } from '#src/tools/chaos/experiment.js'
import { exportHistories } from '#src/tools/chaos/history.js'
import { reportPage } from '#src/tools/chaos/report-page.js'
import { findScenario } from '#src/tools/chaos/scenario-file.js'
import { Testbed } from '#src/tools/chaos/testbed.js'
import type { Invocation } from '../environment.js'
import { notice, onInterrupt, printJson, printLine, printTable } from '../output.js'
import { connectOptionsOf } from '../target.js'
import { coloursFor } from '#src/terminal/colours.js'

interface RunOptions {
  readonly html?: string
  readonly history?: string
  readonly p99?: number
  readonly allowOutage?: boolean
}

export function listScenarios({ isJson }: Invocation): void {
  if (isJson) return printJson(builtInScenarios)
  const rows = builtInScenarios.map(({ name, description }) => [name, description])
  printTable(['SCENARIO', 'WHAT HAPPENS'], rows)
}

/** Returns whether the objective held. */
export async function runScenario(invocation: Invocation, name: string, options: RunOptions): Promise<boolean> {
  const found = findScenario(name, invocation.typed)
  const scenario = { ...found, p99Ms: options.p99 ?? found.p99Ms }
  const { html = `chaos-${scenario.name}.html`, history, allowOutage = false } = options
  prepareFolder('--html', dirname(html))
  if (history !== undefined) prepareFolder('--history', history)
  const say = (text: string) => notice(invocation, text)
  const onProgress = (timeMs: number, text: string) => say(`${(timeMs / 1000).toFixed(1).padStart(6)} s  ${text}`)
  const testbed = await Testbed.open(connectOptionsOf(invocation.target()))
  let isEvidence = false
  try {
    const experiment = await Experiment.begin(testbed, { scenario, allowsOutage: allowOutage, onProgress })
    const stopListening = onInterrupt(() => experiment.stop('you interrupted the run'))
    say(`Running ${scenario.name} on ${testbed.brokerConnections.length} brokers. ${scenario.description}`)
    const report = await experiment.run().finally(stopListening)
    isEvidence = experiment.hasFoundDamage
    printReport(invocation, report)
    writeFileSync(html, reportPage(report))
    if (history !== undefined) exportHistories(experiment.workload.histories, history)
    say(`Report: ${html}${history === undefined ? '' : `, histories: ${history}`}`)
    return report.isHeld
  } finally {
    if (isEvidence || !(await testbed.deleteTopic())) {
      say(`The run's topic is still there. To delete it: ${invocation.typed} topic delete ${testbed.topicName}`)
    }
    await testbed.close()
  }
}

/** Called before the run, so that an unwritable folder doesn't force a second round of faults for one report. */
function prepareFolder(flag: string, folder: string): void {
  try {
    mkdirSync(folder, { recursive: true })
    accessSync(folder, constants.W_OK)
  } catch (cause) {
    const remedy = `Name another place with ${flag}.`
    throw new StreamBusError('USAGE', `can't write to ${folder}: ${(cause as Error).message}`, { cause, remedy })
  }
}

function printReport({ isJson }: Invocation, report: ChaosReport): void {
  if (isJson) return printJson(report)
  const { green, red } = coloursFor(process.stdout)
  const rows = report.checks.map(({ what, measured, limit, verdict }) => [what, measured, limit, verdict])
  printLine('')
  printTable(['OBJECTIVE', 'MEASURED', 'LIMIT', 'VERDICT'], rows)
  printLine(`\n${(report.isHeld ? green : red)(visible(outcomeText(report)))}`)
}
