/**
 * `npm run bench:gate`: times single functions beside those of earlier versions, and fails when one became slower.
 * Runs on: a process of its own. Touches: a temporary folder.
 *
 * Stored figures can't do this job, even as ratios to a fixed loop. On another machine with the same processor name,
 * the very code that they were taken from was 8 to 106 % above them.
 */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { parseArgs } from 'node:util'
import { buildCases, findCommit } from './earlier-version.js'
import { compare, type Comparison, measureForGate, verdictOf } from './gate-judge.js'
import { startTimer } from './timer.js'

/** Each case is compared with the first of these that has it, so small losses can't add up unseen. */
const baselines = ['0.3.0', '0.6.0']

const { values } = parseArgs({
  options: {
    against: { type: 'string' },
    rounds: { type: 'string', default: '15' },
    tolerance: { type: 'string', default: '20' },
    only: { type: 'string', default: '' },
  },
})
const rounds = wholeNumber('--rounds', values.rounds)
const tolerancePercent = wholeNumber('--tolerance', values.tolerance)
const ownFolder = fileURLToPath(new URL('.', import.meta.url))

function refuse(message: string): never {
  console.error(`error: ${message}`)
  process.exit(2)
}

function wholeNumber(option: string, text: string): number {
  return /^[1-9]\d{0,4}$/.test(text) ? Number(text) : refuse(`${option} is "${text}"; use a whole number of at least 1`)
}

async function chosenNames(): Promise<Set<string>> {
  const timer = await startTimer(ownFolder)
  timer.close()
  const names = timer.names.filter((name) => name.includes(values.only))
  if (names.length === 0) refuse(`no case contains "${values.only}"; there are:\n${timer.names.join('\n')}`)
  return new Set(names)
}

/** Leaves out the cases that the version in `folder` doesn't have. */
async function measure(folder: string, names: readonly string[]): Promise<Comparison[]> {
  const [earlier, now] = await Promise.all([startTimer(folder), startTimer(ownFolder)])
  try {
    const common = names.filter((name) => earlier.names.includes(name))
    return await compare(earlier, now, common, rounds)
  } finally {
    earlier.close()
    now.close()
  }
}

function print({ name, rate }: Comparison, remark: string): void {
  console.log(`${name.padEnd(50)} ${Number(rate.toPrecision(3)).toLocaleString('en-US').padStart(11)}/s  ${remark}`)
}

const startMs = performance.now()
const left = await chosenNames()
const slower: string[] = []
const scratch = mkdtempSync(join(tmpdir(), 'streambus-gate-'))
process.on('exit', () => rmSync(scratch, { recursive: true, force: true }))
for (const version of values.against === undefined ? baselines : [values.against]) {
  if (left.size === 0) break
  const commit = findCommit(version)
  if (commit === undefined) {
    if (version === values.against) refuse(`--against is "${version}"; use a release, such as 0.6.0, or a commit`)
    console.log(`This clone lacks ${version}, so nothing is compared with it. Run: git fetch --unshallow`)
    continue
  }
  const folder = await buildCases(commit, join(scratch, commit))
  for (const one of await measureForGate([...left], tolerancePercent, (names) => measure(folder, names))) {
    const verdict = verdictOf(one.ratio, tolerancePercent)
    print(
      one,
      `${one.ratio.toFixed(2)} x the time of ${version}${verdict === 'same' ? '' : `  ${verdict.toUpperCase()}`}`,
    )
    if (verdict === 'slower') slower.push(one.name)
    left.delete(one.name)
  }
}
if (left.size > 0) for (const one of await measure(ownFolder, [...left])) print(one, 'NOT COMPARED: no baseline has it')
console.log(`${rounds} rounds in ${((performance.now() - startMs) / 1000).toFixed(1)} s`)
if (slower.length > 0) console.error(`bench:gate: slower by more than ${tolerancePercent} %: ${slower.join('; ')}`)
process.exitCode = slower.length > 0 ? 1 : 0
