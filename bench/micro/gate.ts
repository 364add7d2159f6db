/**
 * `npm run bench -- gate`: times single functions beside those of earlier versions, and fails if one became slower.
 * Runs on: main. Touches: two processes, a temporary folder.
 *
 * Stored figures can't do this job, even as ratios to a fixed loop. On another machine with the same processor name,
 * the very code that they were taken from was 8 to 106 % above them.
 */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { numberText } from '../report/tables.js'
import { count, parseOptions, UsageError, usageOf } from '../runner/options.js'
import { buildCases, findCommit } from './earlier-version.js'
import { compare, type Comparison, measureForGate, verdictOf } from './gate-judge.js'
import { casesFolder, chosenNames, onlyOption } from './run-micro.js'
import { startTimer } from './timer.js'

/** Each case is compared with the first of these that has it, so small losses can't add up unseen. */
const baselines = ['0.3.0', '0.6.0']

const options = {
  against: { default: '', about: `a release or a commit, instead of ${baselines.join(' and ')}` },
  rounds: count(15, 'how often each case is timed'),
  tolerance: count(20, 'how many percent slower a case may be'),
  only: onlyOption,
}

export async function runGate(args: readonly string[]): Promise<number> {
  if (args.includes('--help')) {
    console.log(usageOf('gate', options))
    return 0
  }
  const { against, rounds, tolerance, only } = parseOptions(options, args).options
  const startMs = performance.now()
  const timer = await startTimer(casesFolder)
  timer.close()
  const left = new Set(chosenNames(timer.names, only))
  const slower: string[] = []
  const scratch = mkdtempSync(join(tmpdir(), 'streambus-gate-'))
  process.on('exit', () => rmSync(scratch, { recursive: true, force: true }))
  for (const version of against === '' ? baselines : [against]) {
    if (left.size === 0) break
    const commit = findCommit(version)
    if (commit === undefined) {
      if (against !== '') throw new UsageError(`--against is "${version}"; use a release, such as 0.6.0, or a commit`)
      console.log(`This clone lacks ${version}, so nothing is compared with it. Run: git fetch --unshallow`)
      continue
    }
    const folder = await buildCases(commit, join(scratch, commit))
    for (const one of await measureForGate([...left], tolerance, (names) => measure(folder, names, rounds))) {
      const verdict = verdictOf(one.ratio, tolerance)
      print(one, `${one.ratio.toFixed(2)} x the time of ${version}  ${verdict === 'same' ? '' : verdict.toUpperCase()}`)
      if (verdict === 'slower') slower.push(one.name)
      left.delete(one.name)
    }
  }
  const uncompared = left.size === 0 ? [] : await measure(casesFolder, [...left], rounds)
  for (const one of uncompared) print(one, 'NOT COMPARED: no baseline has it')
  console.log(`${rounds} rounds in ${((performance.now() - startMs) / 1000).toFixed(1)} s`)
  if (slower.length > 0) console.error(`gate: slower by more than ${tolerance} %: ${slower.join('; ')}`)
  return slower.length > 0 ? 1 : 0
}

/** Leaves out the cases that the version in `folder` doesn't have. */
async function measure(folder: string, names: readonly string[], rounds: number): Promise<Comparison[]> {
  const [earlier, now] = await Promise.all([startTimer(folder), startTimer(casesFolder)])
  try {
    const common = names.filter((name) => earlier.names.includes(name))
    return await compare(earlier, now, common, rounds)
  } finally {
    earlier.close()
    now.close()
  }
}

function print({ name, rate }: Comparison, remark: string): void {
  console.log(`${name.padEnd(50)} ${numberText(rate).padStart(9)}/s  ${remark}`.trimEnd())
}
