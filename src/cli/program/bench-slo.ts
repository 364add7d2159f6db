/**
 * `bench slo | report | diff`.
 * Runs on: main. Touches: nothing until one is run.
 */
import { type Command, Option } from 'commander'
import { asCount, asFraction, asRate } from '../arguments.js'
import { type CliEnvironment, invocationOf } from '../environment.js'
import { examples } from './examples.js'
import { localHelp } from './help-style.js'

export function addBenchSlo(bench: Command, environment: CliEnvironment): void {
  const slo = bench
    .command('slo')
    .description('run the loads of a profile and compare them with its objectives')
    .requiredOption('--profile <FILE>', 'loads and objectives; docs/reference/bench-profile.md describes them')
    .option('--save <FILE>', 'save the results as JSON, for bench report and bench diff')
    .option('--junit <FILE>', 'write JUnit XML, for CI')
    .option('--html <FILE>', 'write a self-contained page with plots')
    .option('--own-broker', "start a broker for this run, configured by the profile's broker section")
    .addOption(new Option('--front-end <NAME>', 'front end of this broker').choices(['auto', 'uws', 'ws']))
    .option('--only <TEXT>', 'run only loads whose name contains this')
    .option('--repeat <N>', 'run each load N times, whatever the profile says', asCount)
    .option('--seconds <N>', 'measure each run for this long, whatever the profile says', asRate)
    .option('--warm-up <SECONDS>', 'warm up for this long, whatever the profile says', asFraction)
    .option('--loosen <FACTOR>', 'multiply every limit by this factor, for a busy machine', asRate)
    .action(async (options, command) => {
      const { benchSlo } = await import('../bench/bench-slo.js')
      environment.end(await benchSlo(invocationOf(command, environment), options))
    })
  const report = localHelp(bench.command('report'))
    .argument('<FILE>', 'results saved by bench slo --save')
    .description('print saved results, or write them in another format')
    .option('--junit <FILE>', 'write JUnit XML, for CI')
    .option('--html <FILE>', 'write a self-contained page with plots')
    .action(async (file, options, command) => {
      const { benchReport } = await import('../bench/bench-report.js')
      environment.end(benchReport(invocationOf(command, environment), file, options))
    })
  const diff = localHelp(bench.command('diff'))
    .argument('<BEFORE>', 'results saved by bench slo --save')
    .argument('<AFTER>', 'newer results')
    .description('compare two results: what got better or worse, and how certain that is')
    .option('--all', 'show all figures, not only changes')
    .option(
      '--fail-on-regression <PERCENT>',
      'exit with 1 if a figure is certainly worse by more than this',
      asFraction,
    )
    .action(async (before, after, options, command) => {
      const { benchDiff } = await import('../bench/bench-diff.js')
      environment.end(benchDiff(invocationOf(command, environment), before, after, options))
    })
  examples(slo, environment, [
    ['bench slo --profile bench/profiles/short.yaml --own-broker', 'with its own broker; leaves nothing behind'],
    [
      'bench slo --profile slo.yaml --save now.json --junit slo.xml --html slo.html',
      'against the broker of --server, in CI',
    ],
  ])
  examples(report, environment, [['bench report now.json --html slo.html']])
  examples(diff, environment, [
    ['bench diff before.json now.json'],
    ['bench diff before.json now.json --fail-on-regression 10', 'for CI'],
  ])
}
