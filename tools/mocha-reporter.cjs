/**
 * Mocha's own `dot` (or `spec`, with STREAMBUS_TEST_REPORTER=spec) output, and what the run came to as JSON in the file
 * that STREAMBUS_TEST_RESULTS names: counts, failed tests, what each file took. The file appears when the last test has
 * ended, before mocha's process does. Until then, NAME.running names the test that runs: a crash leaves it behind.
 */
const { readFileSync, rmSync, writeFileSync } = require('node:fs')
const { SourceMap } = require('node:module')
const { relative, sep } = require('node:path')
const { fileURLToPath } = require('node:url')
const { reporters, Runner } = require('mocha')

const isSpec = process.env.STREAMBUS_TEST_REPORTER === 'spec'
const events = Runner.constants

module.exports = class ResultReporter extends (isSpec ? reporters.Spec : reporters.Dot) {
  constructor(runner, options) {
    super(runner, options)
    runner.on(events.EVENT_TEST_FAIL, (_, error) => mapStacks(error))
    const path = process.env.STREAMBUS_TEST_RESULTS
    if (!path) return
    const failures = []
    const skips = {}
    const times = {}
    let start
    runner.on(events.EVENT_SUITE_BEGIN, (suite) => {
      if (suite.parent?.root) start = { ms: performance.now(), cpu: cpuSeconds() }
    })
    runner.on(events.EVENT_SUITE_END, (suite) => {
      if (!suite.parent?.root) return
      const of = (times[sourceOf(suite.file)] ??= { seconds: 0, cpuSeconds: 0 })
      of.seconds += (performance.now() - start.ms) / 1000
      of.cpuSeconds += cpuSeconds() - start.cpu
    })
    runner.on(events.EVENT_TEST_BEGIN, (test) => {
      writeFileSync(`${path}.running`, `${sourceOf(test.file)}: ${test.fullTitle()}`)
    })
    runner.on(events.EVENT_TEST_FAIL, (test, error) => {
      failures.push({ file: sourceOf(test.file), title: test.fullTitle(), error: briefly(error) })
    })
    runner.on(events.EVENT_TEST_PENDING, (test) => {
      skips[sourceOf(test.file)] = (skips[sourceOf(test.file)] ?? 0) + 1
    })
    runner.once(events.EVENT_RUN_END, () => {
      const { passes, failures: failed, pending } = this.stats
      rmSync(`${path}.running`, { force: true })
      writeFileSync(path, JSON.stringify({ passed: passes, failed, skipped: pending, failures, skips, times }))
      setTimeout(() => console.error(`Still open: ${process.getActiveResourcesInfo().join(', ')}`), 10_000).unref()
    })
  }
}

/**
 * Makes the stacks of an error and its causes name lines of the sources. Node.js's own source maps would be read for
 * every module that loads and applied to every error that a test provokes.
 */
function mapStacks(error, depth = 0) {
  if (typeof error?.stack !== 'string' || depth > 10) return
  const stack = error.stack.replace(/(file:\/\/\S+\.js):(\d+):(\d+)/g, (place, url, line, column) => {
    try {
      const map = new SourceMap(JSON.parse(readFileSync(new URL(`${url}.map`), 'utf8')))
      const { originalSource, originalLine, originalColumn } = map.findEntry(line - 1, column - 1)
      if (originalSource === undefined) return place
      return `${fileURLToPath(new URL(originalSource, url))}:${originalLine + 1}:${originalColumn + 1}`
    } catch {
      // The file has no map.
      return place
    }
  })
  Reflect.set(error, 'stack', stack)
  mapStacks(error.cause, depth + 1)
}

/** Processor time of this process and, on Linux, of the children that have ended. */
function cpuSeconds() {
  const { user, system } = process.cpuUsage()
  return (user + system) / 1e6 + childrenSeconds()
}

const ticksPerSecond = 100

function childrenSeconds() {
  if (process.platform !== 'linux') return 0
  const fields = readFileSync('/proc/self/stat', 'utf8')
    .replace(/^.*\) /s, '')
    .split(' ')
  return (Number(fields[13]) + Number(fields[14])) / ticksPerSecond
}

/** `build/test/unit/x.test.js` is built from `test/unit/x.test.ts`. */
function sourceOf(file) {
  const parts = relative(process.cwd(), file ?? '').split(sep)
  return parts
    .slice(parts[0] === 'build' ? 1 : 0)
    .join('/')
    .replace(/\.js$/, '.ts')
}

/** The first lines of the message, and the first line of a test that the error passed. */
function briefly(error) {
  const text = String(error?.message || error)
  const lines = text.split('\n').slice(0, 8)
  const place = /\(?([^\s(]*[/\\]test[/\\][^\s)]+)\)?/.exec(String(error?.stack ?? '').slice(text.length))
  if (place) lines.push(`at ${relative(process.cwd(), place[1].replace(/^file:\/\//, ''))}`)
  return lines.map((line) => line.slice(0, 1000)).join('\n')
}
