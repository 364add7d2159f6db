/**
 * `bench produce | consume | e2e | fanout`; slo, report and diff are in bench-slo.ts.
 * Runs on: main. Touches: nothing until one is run.
 */
import type { Command } from 'commander'
import type { LoadOptions } from '#src/tools/bench/load-options.js'
import { asCount, asFraction, asRate } from '../arguments.js'
import { type CliEnvironment, invocationOf } from '../environment.js'
import { connectOptionsOf } from '../target.js'
import { addBenchSlo } from './bench-slo.js'
import { examples } from './examples.js'

export function addBench(program: Command, environment: CliEnvironment): void {
  const bench = program.command('bench').description('measure throughput and latency, and check that nothing is lost')
  const run = async (command: Command, kind: LoadOptions['kind']): Promise<void> => {
    const { runBench } = await import('../bench/bench-command.js')
    const invocation = invocationOf(command, environment)
    const exitCode = await runBench(
      connectOptionsOf(invocation.target()),
      loadOptions(kind, command.opts()),
      invocation.isJson,
    )
    if (exitCode !== 0) environment.end(exitCode)
  }
  const produce = pacing(producing(common(bench.command('produce'))))
    .description('measure how fast records are stored, or latency at a fixed rate')
    .option('--rate <N>', 'send N records a second; latency counts from when each was due', asRate)
    .option('--replay', 'send batches encoded in advance, to measure the broker alone')
    .action((options: { replay?: true }, command: Command) => run(command, options.replay ? 'replay' : 'produce'))
  const consume = common(bench.command('consume'))
    .description('measure how fast stored records are read')
    .option('--decode', 'decode each record, not only batches')
    .option('--fill <N>', 'store N records first, unless the topic has them', asCount)
    .option('--record-bytes <SIZE>', 'size of these values', '100')
    .action((_options, command: Command) => run(command, 'consume'))
  const endToEnd = pacing(producing(common(bench.command('e2e'))))
    .description('measure latency from producer to consumer')
    .option('--rate <N>', 'send N records a second (default: 1000)', asRate)
    .option('--one-at-a-time', 'send each record when the one before has arrived')
    .action((_options, command: Command) => run(command, 'e2e'))
  const fanOut = pacing(producing(common(bench.command('fanout'))))
    .description('measure latency to many subscribers')
    .option('--rate <N>', 'send N records a second (default: 1000)', asRate)
    .option('--subscribers <N>', 'number of subscribers; each receives every record', asCount, 10)
    .action((_options, command: Command) => run(command, 'fanout'))
  examples(produce, environment, [
    ['bench produce --partitions 4 --seconds 5', 'flat out'],
    ['bench produce --rate 10000', 'latency at 10,000 records/s'],
    ['bench produce --threads 2 --record-bytes 50..200 --compression lz4'],
  ])
  examples(consume, environment, [['bench consume --decode --fill 1000000 --seconds 5']])
  examples(endToEnd, environment, [
    ['bench e2e --rate 1000 --seconds 5'],
    ['bench e2e --one-at-a-time --seconds 5', 'the lowest latency possible'],
  ])
  examples(fanOut, environment, [['bench fanout --subscribers 100 --connections 10 --rate 500 --seconds 5']])
  addBenchSlo(bench, environment)
}

function common(command: Command): Command {
  return command
    .option('--topic <NAME>', 'topic to use; created if needed (default: bench-N for N partitions)')
    .option('--topics <N>', 'use N topics, named NAME-0, NAME-1 and so on', asCount, 1)
    .option('--partitions <N>', 'partitions of created topics', asCount, 1)
    .option('--flush <MODE>', 'flush mode of created topics: commit, interval or os (default: commit)')
    .option('--delete-topics', 'delete created topics at the end')
    .option('--threads <N>', 'client threads', asCount, 1)
    .option('--connections <N>', 'connections in total (default: one per thread)', asCount)
    .option('--seconds <N>', 'measure for this long', asFraction, 10)
    .option('--warm-up <SECONDS>', 'run the load for this long before measuring', asFraction, 0)
    .option('--no-broker-metrics', "don't read the broker's metrics")
    .option('--name <TEXT>', 'name of the row in the result')
}

function producing(command: Command): Command {
  return command
    .option('--record-bytes <SIZE>', 'size of values: 100, 50..200, or weighted 100:0.9,1000:0.1', '100')
    .option('--keys <N>', 'use N keys in turn to choose partitions (default: no keys)', asCount)
    .option('--compression <CODEC>', 'none, gzip, snappy, lz4 or zstd; values are then words, not random bytes', 'none')
    .option('--batch-bytes <N>', 'send a batch at this size', asCount, 262_144)
    .option('--linger <MS>', 'or at this age (default: 1; with --one-at-a-time: 0)', asFraction)
    .option('--no-verify', "don't check afterwards that acknowledged records can be read")
}

function pacing(command: Command): Command {
  return command
    .option('--step <MS>', 'with --rate, send records in steps of this length', asRate, 1)
    .option(
      '--max-lateness <MS>',
      'discard the run if the client itself is later than this (P99; default: 1, or half of the measured P99)',
      asRate,
    )
}

interface CliOptions extends Omit<LoadOptions, 'kind' | 'lingerMs' | 'stepMs' | 'warmUpSeconds' | 'maxLatenessMs'> {
  readonly linger?: number
  readonly step?: number
  readonly warmUp?: number
  readonly maxLateness?: number
}

/** Maps the options to the library's names, which include their units. */
function loadOptions(kind: LoadOptions['kind'], options: CliOptions): LoadOptions {
  const { linger, step, warmUp, maxLateness, ...same } = options
  return { kind, ...same, lingerMs: linger, stepMs: step, warmUpSeconds: warmUp, maxLatenessMs: maxLateness }
}
