/**
 * Runs the built tests in mocha processes and returns what they came to: counts, failed tests, what each file took. A
 * process that stays alive after its last test (a worker, socket or timer was left open) is ended after a grace time
 * and counts as a failure.
 */
import { spawn } from 'node:child_process'
import { closeSync, existsSync, mkdirSync, openSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs'
import { join, relative, resolve } from 'node:path'
import { root } from './prepare.mjs'

const graceMs = 15_000
const pollMs = 250

/** `npm test` leaves out nothing in these folders of test/. */
const wholeFolders = ['tidy', 'support', 'vectors']

/**
 * Names every folder that `npm test` doesn't run whole, with the script that does.
 * @param {string[]} folders of test/
 * @param {Record<string, string>} scripts of package.json
 */
export function leftOutNote(folders, scripts) {
  const left = folders.filter((folder) => !wholeFolders.includes(folder))
  const width = Math.max(...left.map((folder) => folder.length))
  const lines = left.map((folder) => {
    const naming = Object.keys(scripts).find((name) => scripts[name].split(' ').includes(`test/${folder}`))
    const names = [`test:${folder}`, naming, folder === 'simulation' ? 'simulate' : folder]
    const script = names.find((name) => name in scripts)
    return `  test/${folder.padEnd(width)}  ${script ? `npm run ${script}` : `npm test -- test/${folder}`}`
  })
  return ['These have more tests, which take longer or need other programs (see test/README.md):', ...lines].join('\n')
}

/** @returns {string[]} built test files of source files or folders such as `test/unit/journal` */
export function findTests(paths) {
  return paths.flatMap((path) => {
    const built = join(root, 'build', path.replace(/\.ts$/, '.js'))
    if (!existsSync(built)) return []
    if (statSync(built).isFile()) return [built]
    const names = readdirSync(built, { recursive: true }).filter((name) => name.endsWith('.test.js'))
    return names.sort().map((name) => join(built, name))
  })
}

/** These are TypeScript, so they can only be loaded after the build. */
const built = {
  groups: () => import('../build/tools/tests/file-groups.js'),
  budgets: () => import('../build/tools/tests/budgets.js'),
  scheduler: () => import('../build/tools/tests/scheduler.js'),
  table: () => import('../build/tools/tests/time-table.js'),
}

/**
 * @typedef {{ file?: string, title: string, error: string }} Failure
 * @typedef {{ seconds: number, cpuSeconds: number }} Times
 * @typedef {{ passed: number, failed: number, skipped: number }} Counts
 * @typedef {Counts & { failures: Failure[], skips: Record<string, number>, times: Record<string, Times> }} Results
 */

/** @returns {Results} */
const noResults = () => ({ passed: 0, failed: 0, skipped: 0, failures: [], skips: {}, times: {} })

/** @param {Results} sum @param {Results} results are added to it */
function addResults(sum, results) {
  for (const key of ['passed', 'failed', 'skipped']) sum[key] += results[key]
  sum.failures.push(...results.failures)
  Object.assign(sum.skips, results.skips)
  Object.assign(sum.times, results.times)
}

/**
 * Runs tests in some processes at a time. The output of processes with failures comes last.
 * @param {{ specs: string[], args?: string[] }} options as for `runMocha`
 * @returns {Promise<Results>} the sums
 */
export async function runInLanes({ specs, args }) {
  const [{ groupsOf }, { readBudgets }] = await Promise.all([built.groups(), built.budgets()])
  const groups = groupsOf(specs, readBudgets())
  if (groups.length === 1) return runMocha({ specs, args })
  const sum = noResults()
  let failures = ''
  const runGroup = async (group) => {
    let output = ''
    const results = await runMocha({ specs: group, args, onOutput: (text) => (output = text) })
    addResults(sum, results)
    if (results.failed > 0) failures += output
    // With --grep, many processes have no test to run.
    else if (results.passed + results.skipped > 0) process.stdout.write(output)
  }
  const { schedule } = await built.scheduler()
  await schedule(groups.map(({ files, seconds }) => ({ seconds, load: 'shared', run: () => runGroup(files) })))
  process.stdout.write(failures)
  return sum
}

let runCount = 0

/**
 * @param {{ specs: string[], args?: string[], onOutput?: (text: string) => void }} options
 *   `specs`: files or globs below build/; `onOutput`: gets the output at the end
 * @returns {Promise<Results>} a process that broke counts as one failure more
 */
export async function runMocha({ specs, args = [], onOutput }) {
  const path = join(root, 'build', `test-results-${process.pid}-${runCount++}.json`)
  mkdirSync(join(root, 'build'), { recursive: true })
  rmSync(path, { force: true })
  const mocha = join(root, 'node_modules/mocha/bin/mocha.js')
  const reporter = join(root, 'tools/mocha-reporter.cjs')
  // A file, not a pipe: a process that a test left behind would hold a pipe open.
  const output = onOutput ? openSync(`${path}.out`, 'w') : undefined
  const isOf = (suites) => specs.some((spec) => new RegExp(`[/\\\\]test[/\\\\](${suites})[/\\\\]`).test(spec))
  // These tests first download and build their programs.
  const patience = isOf('kafka|engines') ? ['--timeout', '400000'] : []
  // A machine's own list of certificates costs each Node.js that starts 60 ms. The tests start hundreds, and only these
  // suites download packages.
  const { NODE_EXTRA_CA_CERTS: _, ...withoutCertificates } = process.env
  const inherited = isOf('browser|compat|kafka|schemas') ? process.env : withoutCertificates
  const child = spawn(process.execPath, [mocha, '--reporter', reporter, ...patience, ...args, ...specs], {
    cwd: root,
    stdio: onOutput ? ['ignore', output, output] : 'inherit',
    // The cache saves each broker that a test starts a quarter of its start.
    env: {
      NODE_COMPILE_CACHE: join(root, 'build/compile-cache'),
      STREAMBUS_SEED: '1',
      ...inherited,
      STREAMBUS_TEST_RESULTS: path,
    },
  })
  const exit = await waitForExit(child, path)
  let lastLines = ''
  if (onOutput) {
    closeSync(output)
    const text = readFileSync(`${path}.out`, 'utf8')
    onOutput(text)
    lastLines = text.trimEnd().split('\n').filter(Boolean).slice(-8).join('\n')
    rmSync(`${path}.out`)
  }
  const results = existsSync(path) ? JSON.parse(readFileSync(path, 'utf8')) : noResults()
  if (exit !== 0 && results.failed === 0) {
    results.failed = 1
    results.failures.push(brokenProcess(path, specs, exit, lastLines))
  }
  for (const name of [path, `${path}.running`]) rmSync(name, { force: true })
  return results
}

/** @returns {Failure} what is known of a process that failed although none of its tests did */
function brokenProcess(path, specs, exit, lastLines) {
  const files = specs.map((spec) => relative(join(root, 'build'), resolve(root, spec))).join(', ')
  if (exit === leftOpen) return { title: `a test left something open (${exit}); one of ${files}`, error: '' }
  const running = `${path}.running`
  const place = existsSync(running)
    ? `in or after ${readFileSync(running, 'utf8')}`
    : `outside of a test; one of ${files}`
  return { title: `mocha's process ended with ${exit} ${place}`, error: lastLines }
}

const leftOpen = `the process was still alive ${graceMs / 1000} s after its last test`

/** @returns {Promise<number | string>} the exit code, the signal, or `leftOpen` when the process had to be ended */
function waitForExit(child, results) {
  return new Promise((resolve) => {
    let endedAtMs
    let reason
    const timer = setInterval(() => {
      if (!existsSync(results)) return
      endedAtMs ??= performance.now()
      if (performance.now() - endedAtMs < graceMs) return
      reason = leftOpen
      clearInterval(timer)
      child.kill('SIGKILL')
    }, pollMs)
    child.on('exit', (code, signal) => {
      clearInterval(timer)
      resolve(reason ?? code ?? signal)
    })
  })
}

/** The line that ends every run. */
function countLine({ passed, failed, skipped }) {
  return `${passed} passed, ${failed} failed, ${skipped} skipped`
}

/** Lines of a summary, at most: whoever reads only the end of a log sees all of it. */
const summaryLines = 32

/**
 * Which tests failed, why, and how to run them again. The more failed, the less is said of each.
 * @param {Results} results
 */
export function failureSummary({ failures }) {
  const linesEach = Math.max(1, Math.min(10, Math.floor(summaryLines / failures.length)))
  const described = failures.slice(0, summaryLines).flatMap(({ file, title, error }) => {
    const lines = error.split('\n').flatMap((line) => (line.trim() === '' ? [] : `    ${line}`))
    return [`  ${file === undefined ? title : `${file}: ${title}`}`, ...lines.slice(0, linesEach - 1)]
  })
  const left = failures.length - summaryLines
  const files = [...new Set(failures.flatMap(({ file }) => file ?? []))]
  return [
    `Failed tests: ${failures.length}`,
    ...described.map((line) => line.trimEnd()),
    ...(left > 0 ? [`  and ${left} more`] : []),
    ...(files.length > 0 ? [`Run them again: npm test -- ${files.slice(0, 10).join(' ')}`] : []),
  ].join('\n')
}

/**
 * The time of each suite's files, or of the files that took longest.
 * @param {Results} results @param {'suites' | 'files'} rows
 * @returns {Promise<string>}
 */
export async function describeTimes({ times }, rows) {
  const [{ suiteOf }, { sumOf, timeTable }] = await Promise.all([built.groups(), built.table()])
  const files = Object.entries(times)
  const timesOf = (suite) => sumOf(files.flatMap(([file, one]) => (suiteOf(file) === suite ? [one] : [])))
  const suites = [...new Set(files.map(([file]) => suiteOf(file)))].map((suite) => [suite, timesOf(suite)])
  return (rows === 'files' ? timeTable(files, 40) : timeTable(suites)).join('\n')
}

/**
 * Says what was skipped and what failed, and counts the tests. CI looks for lines that begin with "left out:".
 * @param {Results} results
 * @returns {string[]}
 */
export function endingLines(results) {
  const skips = Object.entries(results.skips).map(
    ([file, count]) => `left out: ${count} of ${file}, for want of a program or a right`,
  )
  return [...skips, ...(results.failed > 0 ? [`\n${failureSummary(results)}\n`] : []), countLine(results)]
}
