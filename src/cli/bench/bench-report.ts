/**
 * `bench report`: prints saved results again, or writes them in another format.
 * Runs on: main. Touches: the files, stdout.
 */
import type { Invocation } from '../environment.js'
import { ExitCode } from '../exit-code.js'
import { printStderr } from '../output.js'
import { checkOutputs, type OutputFiles, writeOutputs } from '#src/tools/bench/slo/outputs.js'
import { isGood, readReport } from '#src/tools/bench/slo/slo-report.js'
import { printReport } from './print-report.js'

/** Returns the same exit code as the original run. */
export function benchReport(invocation: Invocation, path: string, files: OutputFiles): number {
  const report = readReport(path)
  checkOutputs(files)
  printReport(invocation, report)
  for (const written of writeOutputs(files, report)) printStderr(`wrote ${written}`)
  return isGood(report) ? ExitCode.done : ExitCode.failed
}
