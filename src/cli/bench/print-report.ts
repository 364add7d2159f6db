/**
 * Prints a report: the table or JSON on stdout, and the missed objectives on stderr.
 * Runs on: main. Touches: stdout, stderr.
 */
import type { Invocation } from '../environment.js'
import { printJson, printLine, printTable, printStderr } from '../output.js'
import { visibleInLine } from '#core/base/text/safe-text.js'
import { complaints, objectiveHeads, objectiveRows, outcomeText, widenedText } from '#src/tools/bench/slo/slo-text.js'
import type { SloReport } from '#src/tools/bench/slo/slo-report.js'

export function printReport({ isJson }: Pick<Invocation, 'isJson'>, report: SloReport): void {
  if (isJson) printJson(report)
  else {
    const { objectives } = report
    if (objectives.length > 0) printTable(objectiveHeads, objectiveRows(report))
    const widened = widenedText(report)
    if (widened !== undefined) printLine(widened)
    printLine(outcomeText(report))
  }
  for (const line of complaints(report)) printStderr(visibleInLine(line))
}
